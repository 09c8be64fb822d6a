#!/usr/bin/perl
# Counts in a file that it writes only through mmap. Once a number is flushed, it is confirmed in the
# host's own log, with the time. So a number that the volume loses is confirmed twice.
use strict;
use Fcntl qw(:DEFAULT O_SYNC);

my ($READ, $MMAP, $MSYNC, $BYTES) = (0, 9, 26, 1 << 20);
open(my $file, "+<", "/srv/tally/mapped") or die $!;
sysread($file, my $text, $BYTES);
my $at = index($text, "\0");
my $map = syscall($MMAP, 0, $BYTES, 3, 1, fileno($file), 0);
sysopen(my $log, "/var/log/tally.log", O_WRONLY | O_APPEND | O_CREAT | O_SYNC) or die $!;
pipe(my $from, my $to);

for (;; $at += 8) {
  my $number = $at / 8 + 1;
  syswrite($to, sprintf("%07d\n", $number));
  syscall($READ, fileno($from), $map + $at, 8) == 8 or die $!;
  syscall($MSYNC, $map, $BYTES, 4) == 0 or die $!;
  open(my $uptime, "<", "/proc/uptime");
  syswrite($log, "$number " . <$uptime>);
  select(undef, undef, undef, 0.2);
}

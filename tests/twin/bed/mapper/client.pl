#!/usr/bin/perl
# Plays dmsetup and the thin tools: it hands the call to server_main.ts, and prints the answer.
use IO::Socket::UNIX;

undef $/;
my $call = "@ARGV";
my $needs_table = $call =~ /(^| )(create|reload|load) / && $call !~ /--table/;
my $input = $needs_table || $call =~ m{/dev/stdin} ? <STDIN> : "";
open(my $name, "<", "/etc/hostname") or die $!;

my $server = IO::Socket::UNIX->new("/given/mapper/socket") or die $!;
print $server join("\0", $0 =~ s{.*/}{}r, <$name> =~ s/\n//r, readlink("/proc/self/ns/mnt"), $input, @ARGV);
shutdown($server, 1);

my ($code, $out, $err) = split("\0", <$server>);
print $out;
print STDERR $err;
exit($code // 1);

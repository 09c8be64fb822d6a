# Holds the loop device of one mapping, and obeys the lines of its input. The server cannot do that
# itself: closing the device writes to the server's own file system.
my ($LOOP_CLR_FD, $LOOP_GET_STATUS64, $LOOP_SET_CAPACITY) = (0x4C01, 0x4C05, 0x4C07);
my ($LOOP_CONFIGURE, $LOOP_CTL_GET_FREE, $LO_FLAGS_AUTOCLEAR) = (0x4C0A, 0x4C82, 4);
my ($path, $mode) = @ARGV;
$| = 1;
$SIG{$_} = "IGNORE" for qw(INT TERM PIPE);

open(my $control, "<", "/dev/loop-control") or die $!;
open(my $file, $mode eq "ro" ? "<" : "+<", $path) or die $!;
my ($device, $loop);
do {
  $device = "/dev/loop" . (0 + ioctl($control, $LOOP_CTL_GET_FREE, 0));
  open($loop, "+<", $device) or die $!;
} until ioctl($loop, $LOOP_CONFIGURE, my $config = pack("I x56 I x240", fileno($file), $LO_FLAGS_AUTOCLEAR))
  or !$!{EBUSY} && die $!;
print "$device\n";

while (my $order = <STDIN>) {
  if ($order eq "resize\n") {
    stat($file) && ioctl($loop, $LOOP_SET_CAPACITY, 0) or die $!;
    print "resized\n";
  } else {
    # The kernel detaches the device when its last user closes it, and says at once if that is us.
    ioctl($loop, $LOOP_CLR_FD, 0);
    print ioctl($loop, $LOOP_GET_STATUS64, my $status = "\0" x 232) ? "busy\n" : "free\n";
  }
}
close($file);

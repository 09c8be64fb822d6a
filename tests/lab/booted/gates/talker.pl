# The service of the test's server. One process writes rising numbers. The other one never touches the
# disk, so it goes on sending while those writes hang: on the server's interface, and on a macvlan.
use strict;
use warnings;
use IO::Handle;
use IO::Socket::INET;
use Socket qw(:DEFAULT inet_pton pack_sockaddr_in6);

my ($router) = @ARGV;
system('ip link add inner link eth0 address 02:71:00:00:00:01 up type macvlan') == 0 or die;
system('ip address add 198.51.100.1/24 dev inner') == 0 or die;
my ($index) = `ip -oneline link show eth0` =~ /^(\d+)/;

open(my $file, '+<', '/number') or die $!;
my $found = readline($file) + 0;
pipe(my $reader, my $writer) or die $!;
if (!fork) {
    for (my $number = $found + 1;; $number++) {
        sysseek($file, 0, 0) && syswrite($file, sprintf("%10d\n", $number)) && $file->sync or die $!;
        syswrite($writer, pack('V', $number));
        select(undef, undef, undef, 0.2);
    }
}

socket(my $udp, AF_INET, SOCK_DGRAM, 0) && socket(my $udp6, AF_INET6, SOCK_DGRAM, 0) or die $!;
setsockopt($udp, SOL_SOCKET, SO_BROADCAST, 1);
$_->blocking(0) for $reader, $udp, $udp6;
my ($confirmed, $sequence) = (0, 0);
while (1) {
    while (sysread($reader, my $bytes, 4)) { $confirmed = unpack('V', $bytes); }
    my $numbers = pack('A14 V3', 'gate-test-data', $found, $confirmed, ++$sequence);
    send($udp, $numbers, 0, pack_sockaddr_in(9, inet_aton('192.0.2.255')));
    send($udp, 'inner', 0, pack_sockaddr_in(9, inet_aton('198.51.100.255')));
    send($udp6, 'six', 0, pack_sockaddr_in6(9, inet_pton(AF_INET6, 'ff02::1'), $index));
    IO::Socket::INET->new(PeerAddr => "$router:9", Blocking => 0);
    select(undef, undef, undef, 0.1);
}

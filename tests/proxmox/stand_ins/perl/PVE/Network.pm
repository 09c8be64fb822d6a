package PVE::Network;
use strict;
use warnings;

# Like the real function, it removes the link's filters even if there is no rate to limit.
sub tap_plug {
    my ($link, $bridge) = @_;
    die "bridge '$bridge' is neither a linux nor an OVS bridge!\n" if !-d "/sys/class/net/$bridge/bridge";
    local $ENV{PATH} = '/sbin:/bin:/usr/sbin:/usr/bin';
    delete local @ENV{qw(IFS CDPATH ENV BASH_ENV)};
    system(qw(ip link set), $link, 'master', $bridge) == 0 or die "can't enslave '$link' to '$bridge'\n";
    system("tc qdisc del dev $link $_ 2> /dev/null") for qw(ingress root);
    return;
}

1;

# A virtual machine or container of this host: its definition and its process.
package PVE::StandIn::Guest;
use strict;
use warnings;
use IO::Socket::UNIX;
use PVE::INotify;
use PVE::StandIn::Tree;

sub new {
    my ($class, $kind, $vmid) = @_;
    die "400 Parameter verification failed.\nvmid: invalid format\n" if $vmid !~ /^[1-9]\d{2,8}$/;
    return bless { kind => $kind, vmid => $vmid, name => uc($kind) . " $vmid" }, $class;
}

sub PVE::QemuServer::check_running { return __PACKAGE__->new('vm', $_[0])->runs }
sub PVE::LXC::check_running { return __PACKAGE__->new('ct', $_[0])->runs }

sub is_vm { return $_[0]{kind} eq 'vm' }

sub path {
    my ($self, $node) = @_;
    my $folder = $self->is_vm ? 'qemu-server' : 'lxc';
    return 'nodes/' . ($node // PVE::INotify::nodename()) . "/$folder/$self->{vmid}.conf";
}

sub definition {
    my $path = $_[0]->path;
    return PVE::StandIn::Tree::get($path) // die "Configuration file '$path' does not exist\n";
}

sub value {
    my ($self, $key) = @_;
    my ($current) = split(/^\[/m, $self->definition);
    return ($current // '') =~ /^\Q$key\E:\s*(\S+)/m ? $1 : undef;
}

sub set_lock {
    my ($self, $lock) = @_;
    my $text = $self->definition =~ s/^lock:.*\n//mr;
    PVE::StandIn::Tree::put($self->path, defined($lock) ? "lock: $lock\n$text" : $text);
}

sub need_no_lock {
    my ($self) = @_;
    my $lock = $self->value('lock');
    die uc($self->{kind}) . " is locked ($lock)\n" if $lock;
}

sub is_ha {
    my ($self) = @_;
    my $resources = PVE::StandIn::Tree::get('ha/resources.cfg') // '';
    my ($section) = $resources =~ /^$self->{kind}: ?$self->{vmid}\h*\n((?:\h+\S.*\n?)*)/m;
    return defined($section) && $section !~ /^\s*state\s+ignored/m;
}

sub socket_path {
    my ($self) = @_;
    my $vmid = $self->{vmid};
    return $self->is_vm ? "/run/qemu-server/$vmid.qmp" : "\0/var/lib/lxc/$vmid/command";
}

sub runs {
    my ($self) = @_;
    my $read = sub { open(my $file, '<', $_[0]) or return ''; local $/; return <$file> // '' };
    return index($read->('/proc/net/unix'), " @/var/lib/lxc/$self->{vmid}/command\n") >= 0
        if !$self->is_vm;
    my $pid_file = "/run/qemu-server/$self->{vmid}.pid";
    my ($pid) = $read->($pid_file) =~ /^(\d+)/ or return 0;
    return index($read->("/proc/$pid/cmdline"), "$pid_file\0") >= 0;
}

# Sends one command to the guest's process, and returns the answer.
sub tell {
    my ($self, $command) = @_;
    my $socket = IO::Socket::UNIX->new(Peer => $self->socket_path) or return '';
    local $SIG{PIPE} = 'IGNORE';
    readline($socket);
    print {$socket} qq({"execute":"$command"}\n);
    return readline($socket) // '';
}

sub launch {
    my ($self, @options) = @_;
    my ($current) = split(/^\[/m, $self->definition);
    for my $device (($current // '') =~ m{^\w+:\s*(/dev/[^,\s]+)}mg) {
        next if -e $device;
        print "kvm: Could not open '$device': No such file or directory\n";
        die "start failed: QEMU exited with code 1\n";
    }
    push(@options, '-pidfile', "/var/run/qemu-server/$self->{vmid}.pid") if $self->is_vm;
    system('pve-guest', '-kind', $self->{kind}, '-id', $self->{vmid}, @options) == 0
        or die "start failed: QEMU exited with code 1\n";
}

# Returns true if the guest has ended within the given number of seconds.
sub ends_within {
    my ($self, $seconds) = @_;
    select(undef, undef, undef, 0.05) while $self->runs && ($seconds -= 0.05) > 0;
    return !$self->runs;
}

sub halt {
    my ($self) = @_;
    $self->tell('quit');
    $self->ends_within(60) or die "$self->{name} did not stop\n";
}

1;

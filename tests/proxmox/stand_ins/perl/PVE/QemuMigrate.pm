# The live migration of a virtual machine, in the order of Proxmox VE's steps. A test can hold it
# before the tunnel, and make the resume fail by creating /run/pve-stand-in/no-resume.
package PVE::QemuMigrate;
use strict;
use warnings;
use PVE::RPCEnvironment;

sub migrate {
    my ($class, $guest, $node) = @_;
    # The test writes down how to enter each host, which takes the place of SSH.
    open(my $way, '<', "/etc/pve-stand-in/shared/ssh.$node")
        or die "Can't connect to destination address using public key\n";
    my $self = bless { guest => $guest, node => $node, rem_ssh => [split(/\n/, do { local $/; <$way> })] }, $class;
    $self->{vm_was_paused} = $guest->tell('query-status') =~ /"paused"/;
    $guest->set_lock('migrate');
    if (!eval { $self->phase2; 1 }) {
        print "ERROR: online migrate failure - $@";
        $guest->set_lock(undef);
        $self->on_target('$guest->halt');
        die "migration problems\n";
    }
    rename('/etc/pve/' . $guest->path, '/etc/pve/' . $guest->path($node))
        or die "failed to move config file to node '$node': $!\n";
    my $is_cut = -e '/run/pve-stand-in/no-resume';
    $self->on_target('$guest->tell("cont")') if !$is_cut && !$self->{vm_was_paused};
    $guest->halt;
    die "migration problems\n" if $is_cut;
    $self->on_target('select(undef, undef, undef, 0.05) until eval { $guest->set_lock(undef); 1 }');
}

sub phase2 {
    my ($self) = @_;
    my $vmid = $self->{guest}{vmid};
    my @options = ('-kind', 'vm', '-id', $vmid, '-pidfile', "/var/run/qemu-server/$vmid.pid");
    $self->cmd_quiet([@{ $self->{rem_ssh} }, 'pve-guest', @options, '-incoming', 1]);
    PVE::RPCEnvironment::pass_gate();
    $self->start_remote_tunnel({});
    $self->{guest}->tell('migrate');
    $self->on_target('$guest->tell("stop")');
}

sub start_remote_tunnel { print "ssh tunnel ver 1\n" }

sub cmd_quiet {
    my ($self, $command) = @_;
    system(@$command) == 0 or die "command '@$command' failed: exit code " . ($? >> 8) . "\n";
}

sub on_target {
    my ($self, $code) = @_;
    my $program = "my \$guest = PVE::StandIn::Guest->new('vm', $self->{guest}{vmid}); $code";
    $self->cmd_quiet([@{ $self->{rem_ssh} }, 'perl', '-MPVE::StandIn::Guest', '-e', $program]);
}

1;

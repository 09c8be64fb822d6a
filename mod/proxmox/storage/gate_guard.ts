/**
 * Attaches a guest's network gate to each of its links before Proxmox VE connects that link. It does
 * so at a start, a hot-plug and a container's reboot, all without pentad. See `mod/ha/gate/DESIGN.md`.
 *
 * @module
 */
import { HERE } from "../../host/ffi/abi.ts";
import { quotePerl } from "../internals/probes.ts";

/** A plugin with this function attaches gates. */
export const GATE_GUARD_NAME = "guards_links";

/** Returns the Perl code for a daemon that lists its gates in `folder`. */
export function renderGateGuard(folder: string): string {
  return String.raw`
# The numbers are BPF_PROG_GET_FD_BY_ID, BPF_PROG_ATTACH, BPF_TCX_INGRESS and BPF_F_BEFORE.
sub attach_gate {
    my ($link) = @_;
    my ($kind, $vmid) = $link =~ /\A(tap|veth)(\d+)i\d+\z/ or return;
    my $failure = "Cannot connect $link: its network gate cannot be attached";
    my $remedy = 'Fix: run systemctl status pentad, and try again';
    my $path = ${quotePerl(folder)} . ($kind eq 'tap' ? '/vm:' : '/ct:') . $vmid;
    open(my $file, '<', $path) or $!{ENOENT} ? return : die "$failure ($!). $remedy\n";
    my ($id) = <$file> =~ /\A(\d+)/;
    my ($index) = PVE::Tools::file_read_firstline("/sys/class/net/$link/ifindex") =~ /(\d+)/;

    my $program = syscall(${HERE.SYS_bpf}, 13, my $wanted = pack('L', $id), 4);
    die "$failure ($!). $remedy\n" if $program < 0;
    my $place = pack('L4', $index, $program, 46, 8);
    my $error = syscall(${HERE.SYS_bpf}, 8, $place, 16) == 0 || $!{EEXIST} ? '' : "$!";
    POSIX::close($program);
    die "$failure ($error). $remedy\n" if $error;
}

my $guarded_plug;
sub ${GATE_GUARD_NAME} { return $guarded_plug && PVE::Network->can('tap_plug') == $guarded_plug; }

if (my $plug = eval { require PVE::Network; PVE::Network->can('tap_plug') }) {
    no warnings qw(once redefine);
    *PVE::Network::tap_plug = $guarded_plug = sub { attach_gate($_[0]); goto &$plug; };
}
`;
}

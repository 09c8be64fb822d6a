/**
 * Keeps the move of a running drive from losing writes. Proxmox VE lets QEMU switch to the new volume,
 * and names it in the definition a second later. If the host or its quorum were lost in between, the
 * guest would next start from the old volume. So the guest is paused for that second.
 *
 * @module
 */

/** The guest stays paused if its definition cannot be written for this long. */
const WRITE_SECONDS = 600;

/** Perl: `guard_move` has an effect only in the process of a move's task, which ends with the move. */
export const MOVE_GUARD = String.raw`
my $is_guarded;

sub guard_move {
    my ($vmid) = $0 =~ /^task UPID:.*?:qmmove:(\d+):/ or return;
    my ($send, $write) = (PVE::QMPClient->can('cmd'), PVE::QemuConfig->can('write_config'));
    my $monitor = PVE::QemuServer::Monitor->can('mon_cmd');
    return if $is_guarded++ || !$send || !$write || !$monitor;
    my $is_paused;
    my $resume = sub {
        $monitor->($vmid, 'cont') if $is_paused;
        $is_paused = 0;
    };
    no warnings qw(once redefine);
    *PVE::QMPClient::cmd = sub {
        my $name = $_[2]{execute};
        if ($name =~ /job-complete$/ && $monitor->($vmid, 'query-status')->{running}) {
            print "pausing the guest until its definition names the new volume\n";
            $is_paused = 1;
            $monitor->($vmid, 'stop');
        }
        my $result = $send->(@_);
        # A job that can be cancelled has not switched.
        $resume->() if $name =~ /job-cancel$/;
        return $result;
    };
    *PVE::QemuConfig::write_config = sub {
        my $deadline = time() + ($is_paused ? ${WRITE_SECONDS} : 0);
        until (eval { $write->(@_); 1 }) {
            die $@ if time() >= $deadline;
            sleep(1);
        }
        # Proxmox VE would answer an error by deleting the volume that the definition now names.
        eval { $resume->(); 1 } or warn "cannot resume the guest: $@";
        return;
    };
}
`;

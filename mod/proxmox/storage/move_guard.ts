/**
 * Corrects the move of a running drive, for which the plugin's interface has no method. It follows
 * the commands that go to QEMU, whose protocol is more stable than the functions that send them.
 *
 * - QEMU sees no holes in a block device, and would fill the new volume with zeros.
 * - Proxmox VE lets QEMU switch to the new volume, and names it in the definition a second later. If
 *   the host or its quorum were lost in between, the guest would next start from the old volume. So
 *   the guest is paused for that second.
 *
 * @module
 */
import { DEVICE_PREFIX } from "../../base/volumes/volume.ts";
import { QEMU_FOLDER } from "../guests/presence.ts";
import { REMEDY, renderRefusal } from "../internals/refusal.ts";

/** The guest stays paused if its definition cannot be written for this long. */
const WRITE_SECONDS = 600;
/**
 * QEMU's driver `zeroinit` drops a request that has only zeros, unless something has been written
 * behind it. With a buffer this small, the first pass makes small requests, one at a time.
 */
const BUFFER_BYTES = 256 * 1024;
/** Lets later passes copy as many scattered changes at once as QEMU does by default. */
const GRANULARITY_BYTES = BUFFER_BYTES / 16;

const THIN_COPY = String.raw`
# For each of QEMU's nodes that must stay thin: whether it drops zeros.
my %drops_zeros;

# True for a volume, and for the empty device to which one moves. A clone may copy other drives too.
sub must_stay_thin {
    my ($path, $is_empty) = @_;
    return index($path // '', $is_empty && $0 =~ /:qmmove:/ ? '/dev/' : '${DEVICE_PREFIX}') == 0;
}

sub prepare_node {
    my ($node) = @_;
    my $bottom = $node;
    $bottom = $bottom->{file} while ref($bottom->{file});
    my $is_empty = $node->{driver} eq 'zeroinit';
    return if !must_stay_thin($bottom->{filename}, $is_empty);
    $node->{'detect-zeroes'} = 'on' if $is_empty;
    $drops_zeros{ $node->{'node-name'} } = $is_empty;
}

# The target is a node from machine version 10, and a path before that.
sub prepare_mirror {
    my ($job) = @_;
    my $is_thin = $drops_zeros{ $job->{target} };
    my ($prefix, $path) = $job->{target} =~ m{^([^/]*)(.*)};
    if (must_stay_thin($path, $prefix eq 'zeroinit:')) {
        $is_thin = $prefix eq 'zeroinit:';
        my $file = { driver => 'zeroinit', 'x-next' => $path };
        my $node = { driver => 'raw', 'detect-zeroes' => 'on', file => $file };
        $job->{target} = 'json:' . JSON::PP->new->canonical->encode($node);
    }
    return if !defined($is_thin);
    die "Cannot copy a running drive: Proxmox VE has changed, and would fill the volume with zeros. "
        . "Fix: ${REMEDY} [proxmox.host-changed]\n" if !$is_thin;
    $job->{'buf-size'} = ${BUFFER_BYTES};
    $job->{granularity} = ${GRANULARITY_BYTES};
}
`;

const PAUSE = String.raw`
my $paused_guest;

# A pause waits for a flush, which may take longer than the default limit.
sub ask_qemu { return PVE::QMPClient->new->cmd($_[0], { execute => $_[1] }, ${WRITE_SECONDS}); }

sub resume_guest {
    ask_qemu($paused_guest, 'cont') if $paused_guest;
    undef($paused_guest);
}

sub pause_until_written {
    my ($guest) = @_;
    return if !ask_qemu($guest, 'query-status')->{running};
    my $write = PVE::QemuConfig->can('write_config');
    no warnings qw(once redefine);
    *PVE::QemuConfig::write_config = sub {
        my $deadline = time() + ($paused_guest ? ${WRITE_SECONDS} : 0);
        until (eval { $write->(@_); 1 }) {
            die $@ if time() >= $deadline;
            sleep(1);
        }
        # Proxmox VE would answer an error by deleting the volume that the definition now names.
        eval { resume_guest(); 1 } or warn "cannot resume the guest: $@";
        return;
    };

    print "pausing the guest until its definition names the new volume\n";
    $paused_guest = $guest;
    ask_qemu($guest, 'stop');
}
`;

/** Perl: each activation calls `guard_move`, because a move activates its source and its target. */
export const MOVE_GUARD = String.raw`${THIN_COPY}${PAUSE}
my $guarded_pid;
my $send_command;
my $has_mirror;

sub follow_command {
    my ($client, $guest, $command) = @_;
    # A task that inherits this function from a daemon may concern other storages.
    return $send_command->(@_) if $guarded_pid != $$;

    my $name = $command->{execute};
    prepare_node($command->{arguments}) if $name eq 'blockdev-add';
    if ($name =~ /-mirror$/) {
        prepare_mirror($command->{arguments});
        $has_mirror = 1;
    }
    # Clones and migrations cancel their jobs instead.
    pause_until_written($guest) if $has_mirror && $name =~ /job-complete$/;

    my $result = $send_command->(@_);
    # A job that can be cancelled has not switched.
    resume_guest() if $name =~ /job-cancel$/;
    return $result;
}

sub guard_move {
    # Only its title gives away a move whose commands no longer pass through here.
    if ($0 =~ /^task UPID:.*?:qmmove:(\d+):/ && -e "${QEMU_FOLDER}/$1.pid") {
        ${renderRefusal("move a running drive", "liveMove")}
    }

    $guarded_pid = $$;
    $send_command ||= PVE::QMPClient->can('cmd') or return;
    no warnings qw(once redefine);
    *PVE::QMPClient::cmd = \&follow_command;
}
`;

/**
 * Chooses the cache mode as QEMU opens a volume, for which the plugin's interface has no method. The
 * definition has a mode that is safe on every host. This code replaces it with direct I/O if the
 * volume's mapping copies each write, and takes direct I/O away if it does not.
 * `mod/proxmox/drives/DESIGN.md` has the argument.
 *
 * Like `move_guard.ts`, it edits what goes to QEMU: the command line, and the monitor's commands.
 *
 * @module
 */
import { DEVICE_PREFIX } from "../../base/volumes/volume.ts";
import { IO_URING_SINCE } from "../../ha/agents/vm/write_through.ts";
import { COPYING_TARGET } from "../../host/linux/disk/copying_target.ts";
import { MIGRATION_DIRECTORY } from "../guests/migration_calls.ts";

const RULE = String.raw`
my %CACHED_MODES = (none => 'writeback', directsync => 'writethrough');
# A mapping that is open cannot be replaced, so each stays open until QEMU has it.
our @held_mappings;

sub is_copying {
    my ($path) = @_;
    open(my $mapping, '<', $path) or return 0;
    push(@held_mappings, $mapping);
    return scalar(read_output(qw(dmsetup table), $path) =~ /^0 \d+ ${COPYING_TARGET} /);
}

# Returns the values of cache and aio. A guest must know if its drive has a write cache.
sub choose_modes {
    my ($path, $cache, $aio, $may_have_cache) = @_;
    return ($cache, $aio) if index($path, '${DEVICE_PREFIX}') != 0;
    ($cache, $aio) = choose_cache($path, $cache, $aio, $may_have_cache);
    return ($cache, $aio eq 'threads' && needs_io_uring() ? prefer_io_uring() : $aio);
}

# With threads, such a QEMU can confirm a write that only this host's page cache has.
sub needs_io_uring {
    my ($major) = read_output(qw(kvm --version)) =~ /QEMU emulator version (\d+)/ or return 0;
    return $major >= ${IO_URING_SINCE};
}

sub choose_cache {
    my ($path, $cache, $aio, $may_have_cache) = @_;
    if ($CACHED_MODES{$cache}) {
        return is_copying($path) ? ($cache, $aio) : ($CACHED_MODES{$cache}, 'threads');
    }
    return ($cache, $aio) if $cache ne 'writethrough';
    return ($cache, 'threads') if $aio ne 'threads' || !is_copying($path);
    return ($may_have_cache ? 'none' : 'directsync', prefer_io_uring());
}

# io_uring is the default of Proxmox VE, but a host can forbid it.
sub prefer_io_uring {
    open(my $setting, '<', '/proc/sys/kernel/io_uring_disabled') or return 'io_uring';
    return <$setting> == 2 ? 'threads' : 'io_uring';
}
`;

const FORMATS = String.raw`
# Edits the argument of -drive, which machines before version 10 have.
sub adapt_drive {
    my ($drive, $may_have_cache) = @_;
    my %options = $drive =~ /([\w.-]+)=([^,]*)/g;
    my $path = $options{file} // $options{'file.file.filename'};
    return $drive if !$path || !$options{cache} || !$options{aio};
    my ($cache, $aio) = choose_modes($path, @options{qw(cache aio)}, $may_have_cache->($options{id}));
    return $drive =~ s/,cache=\K\w+/$cache/r =~ s/,aio=\K\w+/$aio/r;
}

# Edits a chain of block nodes. Returns whether the device on it gets a write cache.
sub adapt_nodes {
    my ($top, $has_cache, $may_have_cache) = @_;
    my @nodes = ($top);
    push(@nodes, $nodes[-1]{file}) while ref($nodes[-1]{file});
    my $file = $nodes[-1];
    return $has_cache if !$file->{filename} || !$file->{cache} || !$file->{aio};

    my $given = $has_cache ? 'none' : 'directsync';
    $given = $CACHED_MODES{$given} if !$file->{cache}{direct};
    $given = 'unsafe' if $file->{cache}{'no-flush'};
    (my $cache, $file->{aio}) = choose_modes($file->{filename}, $given, $file->{aio}, $may_have_cache);
    return $has_cache if $cache eq $given;

    my $is_direct = $CACHED_MODES{$cache} ? JSON::PP::true : JSON::PP::false;
    $_->{cache}{direct} = $is_direct for grep { $_->{cache} } @nodes;
    return $cache eq 'none' || $cache eq 'writeback';
}
`;

const START = String.raw`
# Returns a test for the ID of a drive. A guest that is resumed has already asked its drives whether
# they have a write cache, so only those get one that the source of its migration has listed.
sub permit_caches {
    my @command = @_;
    return sub { 1 } if !grep { /^-(?:incoming|loadstate)$/ } @command;
    my ($vmid) = join(' ', @command) =~ / -id (\d+) /;
    my %is_listed;
    my @tickets = (grep { $_ eq '-incoming' } @command) ? glob("${MIGRATION_DIRECTORY}/$vmid.ticket.*[0-9]") : ();
    for my $path (@tickets) {
        open(my $ticket, '<', $path) or next;
        $is_listed{"drive-$_"} = 1 for split(' ', <$ticket> // '');
    }
    return sub { $is_listed{ $_[0] // '' } };
}

sub adapt_command {
    my @command = @_;
    my $may_have_cache = permit_caches(@command);
    my $codec = JSON::PP->new->canonical;
    for my $at (grep { index($command[$_], '${DEVICE_PREFIX}') >= 0 } 1 .. $#command) {
        $command[$at] = adapt_drive($command[$at], $may_have_cache) if $command[$at - 1] eq '-drive';
        next if $command[$at - 1] ne '-blockdev' || $command[$at] !~ /^\{/;

        my $top = $codec->decode($command[$at]);
        my $id = $top->{'node-name'} // '';
        my ($device) = grep { $command[$_] =~ /,drive=\Q$id\E,.*,write-cache=off/ } 0 .. $#command;
        my $has_cache = adapt_nodes($top, !defined($device), $may_have_cache->($id));
        $command[$device] =~ s/,write-cache=\Koff/on/ if $has_cache && defined($device);
        $command[$at] = $codec->encode($top);
    }
    return @command;
}

# For the source of a live migration. If this fails, the guest is only slower on the target.
sub announce_caches {
    my ($class, $migration, $ticket) = @_;
    eval {
        my @keys = map { "$_->{device} " . ($_->{qdev} // '') }
            grep { $_->{inserted}{cache}{writeback} && index($_->{inserted}{file}, '${DEVICE_PREFIX}') >= 0 }
            @{ PVE::QemuServer::Monitor::mon_cmd($migration->{vmid}, 'query-block') };
        @keys = map { /\b((?:ide|sata|scsi|virtio)\d+)\b/ } @keys;
        # The ticket must not come back once the target has withdrawn it.
        my $write = "echo @keys | dd of=$ticket conv=nocreat status=none";
        $migration->cmd_quiet([@{ $migration->{rem_ssh} }, $write]) if @keys;
    };
}
`;

const MONITOR = String.raw`
# QEMU's node does not show which of the two cached modes the definition has.
sub mentions_writeback {
    my ($guest) = @_;
    my $definition = eval { PVE::QemuConfig->load_config(ref($guest) ? $guest->{id} : $guest) } or return 1;
    my @lines = (values %$definition, values %{ $definition->{pending} // {} });
    return scalar(grep { ($_ // '') =~ /\bcache=writeback/ } @lines);
}

# Edits the commands that attach a drive to a running machine, or move one.
sub adapt_request {
    my ($guest, $name, $arguments) = @_;
    if ($name eq 'blockdev-add') {
        adapt_nodes($arguments, mentions_writeback($guest), 0);
    } elsif ($name eq 'human-monitor-command') {
        $arguments->{'command-line'} =~ s/^drive_add \S+ "\K(.*)(?="$)/adapt_drive("$1", sub { 1 })/e;
    } elsif ($name eq 'drive-mirror' && $arguments->{target} =~ m{^json:.*"(${DEVICE_PREFIX}[\w.-]+)"}) {
        # The target would get the mode of its source.
        $arguments->{target} =~ s/^json:\{\K/"cache":{"direct":false},/ if !is_copying("$1");
    }
}

my %is_wrapped;

sub wrap_function {
    my ($package, $name, $wrapper) = @_;
    my $original = $package->can($name);
    return if !$original || $is_wrapped{$name}++;
    no strict 'refs';
    no warnings 'redefine';
    *{"${"${package}"}::$name"} = sub { local @held_mappings; return $wrapper->($original, @_) };
}

sub adapt_modes {
    wrap_function('PVE::QemuServer', 'run_command', sub {
        my ($run, $command, @options) = @_;
        my $is_start = ref($command) eq 'ARRAY' && grep { $_ eq '-daemonize' } @$command;
        return $run->($is_start ? [adapt_command(@$command)] : $command, @options);
    });
    wrap_function('PVE::QMPClient', 'cmd', sub {
        my ($send, $client, $guest, $command, @options) = @_;
        adapt_request($guest, $command->{execute}, $command->{arguments});
        return $send->($client, $guest, $command, @options);
    });
}
`;

/** Perl: each activation calls `adapt_modes`, because QEMU opens only volumes that are active. */
export const DIRECT_MODES = `${RULE}${FORMATS}${START}${MONITOR}`;

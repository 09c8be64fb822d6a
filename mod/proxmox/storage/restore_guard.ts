/**
 * The part of the storage plugin that refuses a restore which may not fit. No method of a storage is
 * early enough: a machine's definition is overwritten before the first one is called, and a
 * container's is deleted if an allocation fails. So the check precedes the call of Proxmox VE's API.
 *
 * @module
 */
import { STORAGE_ID } from "../../base/volumes/volume.ts";

/** The web interface gives up after 30 s, so an archive without a log is counted only this long. */
const COUNT_SECONDS = 15;

export const RESTORE_GUARD = String.raw`
use List::Util ();

# Stands for a size that is not known, and exceeds all others.
my $UNKNOWN = 2**53;
# True in the task of a restore that has passed the check. Its volumes must not be refused any more.
our $is_replacing;
my $guarded_calls = 0;

sub guards_restore { return $guarded_calls == 2; }

# Returns how much data the log of vzdump reports, plus what its rounding may have dropped.
sub parse_backup_log {
    my ($log) = @_;
    return $1 if $log =~ /Total bytes written: (\d+)/;
    my $read = sub {
        my ($words, $error) = @_;
        return $log =~ /$words ([\d.]+) ([KMGTP])iB/ ? ($1 + $error) * 1024**index(' KMGTP', $2) : 0;
    };
    my $bytes = int($read->('INFO: transferred', 0.005) - $read->('backup is sparse:', -0.005));
    return $bytes > 0 ? $bytes : 0;
}

# Returns how much data an archive has, without compression; nothing if that is unknown.
sub measure_backup {
    my ($config, $archive) = @_;
    my $storage = $archive =~ /^([\w.-]+):/ && $config->{ids}{$1};
    return scalar(PVE::Storage::volume_size_info($config, $archive)) if $storage && $storage->{type} eq 'pbs';

    my $path = PVE::Storage::abs_filesystem_path($config, $archive);
    my ($stem, $compression) = $path =~ /\A(.*)\.(?:vma|tar)\.(zst|gz|lzo|bz2)\z/ or return -s $path;
    my $bytes = eval { parse_backup_log(PVE::Tools::file_get_contents("$stem.log")) };
    return $bytes if $bytes;

    my $program = { zst => 'zstd', gz => 'gzip', lzo => 'lzop', bz2 => 'bzip2' }->{$compression};
    my $deadline = time() + ${COUNT_SECONDS};
    ($bytes) = read_output(['timeout', ${COUNT_SECONDS}, $program, '-dc', $path], ['wc', '-c']) =~ /(\d+)/;
    return time() < $deadline ? $bytes : undef;
}

# A pipe cannot be read twice, so the present definition stands in for the one in it.
sub read_backup_definition {
    my ($config, $archive, $vmid) = @_;
    return PVE::Tools::file_get_contents("/etc/pve/qemu-server/$vmid.conf") if $archive eq '-';
    return PVE::Storage::extract_vzdump_config($config, $archive) if $archive =~ /^[\w.-]+:/;

    # That function takes no path.
    my $path = PVE::Storage::abs_filesystem_path($config, $archive);
    return PVE::Storage::extract_vzdump_config_vma($path) if $path =~ /\.vma(\.\w+)?\z/;
    return PVE::Storage::extract_vzdump_config_tar($path, qr{^(\./etc/vzdump/pct\.conf)$});
}

# Returns the storage and the size of a drive, or of a parameter such as "pentad:8".
sub parse_target {
    my ($value) = @_;
    my ($storage) = $value =~ /(?:^|,)(?:volume=|file=)?([\w.-]+):/;
    my $bytes = $value =~ /(?:^|:)([\d.]+)(?:,|$)/ ? $1 * 1024**3
        : $value =~ /\bsize=([\d.]+)([KMGT]?)/ ? $1 * 1024**index(' KMGT', $2) : 0;
    return { storage => $storage, bytes => $bytes || $UNKNOWN };
}

# Returns the storage and the size of each volume that the restore fills.
sub list_targets {
    my ($config, $parameters, $archive) = @_;
    my $chosen = $parameters->{storage} // ($parameters->{restore} ? 'local' : undef);
    my @mounts = grep { !m{(^|,|volume=)/} } @$parameters{ grep { /^(rootfs|mp\d+)$/ } keys %$parameters };
    return map { +{ %$_, storage => $_->{storage} // $chosen } } map { parse_target($_) } @mounts if @mounts;
    return if $chosen && $chosen !~ /${STORAGE_ID.source}/;

    my $definition = eval { read_backup_definition($config, $archive, $parameters->{vmid}) } // '';
    my @targets;
    for (split(/\n/, $definition =~ s/^\[.*//msr)) {
        my ($kind, $value) = /^(rootfs|mp|ide|sata|scsi|virtio|efidisk|tpmstate)\d*:\s*(.*)/ or next;
        my $is_saved = /\bbackup=/ ? /\bbackup=(?:1|on|yes|true)/i : $kind ne 'mp';
        push(@targets, parse_target($value)) if $is_saved && !/\bmedia=cdrom/;
    }
    return map { +{ %$_, storage => $chosen // $_->{storage} // '' } } @targets ? @targets : parse_target('');
}

# Returns the most that the restore writes to the pool of each storage of this type.
sub inspect_restore {
    my ($parameters, $archive) = @_;
    my $environment = PVE::RPCEnvironment::get();
    my $user = $environment->get_user();
    my $config = PVE::Storage::config();
    $environment->check_any($user, "/vms/$parameters->{vmid}", ['VM.Allocate', 'VM.Backup']);
    PVE::Storage::check_volume_access($environment, $user, $config, $parameters->{vmid}, $archive);

    # A plain storage may share its pool with one of this type.
    my (%pools, %sizes);
    for my $target (list_targets($config, $parameters, $archive)) {
        my $storage = $config->{ids}{ $target->{storage} } or next;
        my $pool = $pools{ $target->{storage} } = eval { name_pool($storage) } // '';
        $sizes{$pool} += $target->{bytes};
    }
    my @own = grep { /${STORAGE_ID.source}/ } keys %pools or return;

    my $data = eval { measure_backup($config, $archive) } || $UNKNOWN;
    return map {
        my $bytes = List::Util::min($data, $sizes{ $pools{$_} });
        ($_, $bytes < $UNKNOWN ? int($bytes) : 0);
    } @own;
}

# Dies if the call would replace a guest, and might then lack the room.
sub check_restore {
    my ($parameters) = @_;
    my $archive = $parameters->{restore} ? $parameters->{ostemplate} : $parameters->{archive};
    return 0 if !$archive || !$parameters->{force};

    # Proxmox VE reports a missing permission or a damaged archive itself.
    my %needs = eval { inspect_restore($parameters, $archive) };
    my %body = (vmid => $parameters->{vmid} + 0);
    request('POST', 'restore-check', { %body, storage => $_, size_bytes => $needs{$_} }) for sort keys %needs;
    return 1;
}

# This runs once the program has loaded all its modules. One that loads the storages later has no API.
{
    no warnings 'void';
    INIT {
        for my $class (qw(PVE::API2::Qemu PVE::API2::LXC)) {
            my $method = eval { $class->map_method_by_name('create_vm') } or next;
            my $create = $method->{code} or next;
            $method->{code} = sub {
                local $is_replacing = check_restore($_[0]);
                return $create->(@_);
            };
            $guarded_calls++;
        }
    }
}
`;

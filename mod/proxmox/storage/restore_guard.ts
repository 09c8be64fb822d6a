/**
 * The part of the storage plugin that refuses a restore which cannot fit. No method of a storage is
 * early enough: a machine's definition is overwritten before the first one is called, and a
 * container's is deleted if an allocation fails. So the check precedes the call of Proxmox VE's API.
 *
 * @module
 */
import { STORAGE_ID } from "../../base/volumes/volume.ts";

export const RESTORE_GUARD = String.raw`
# True in the task of a restore that has passed the check. Its volumes must not be refused any more.
our $is_replacing;
my $guarded_calls = 0;

sub guards_restore { return $guarded_calls == 2; }

# Returns how much data the log of vzdump reports, less what its rounding may have added.
sub parse_backup_log {
    my ($log) = @_;
    return $1 if $log =~ /Total bytes written: (\d+)/;
    my $read = sub {
        my ($words, $error) = @_;
        return $log =~ /$words ([\d.]+) ([KMGTP])iB/ ? ($1 + $error) * 1024**index(' KMGTP', $2) : 0;
    };
    my $bytes = int($read->('INFO: transferred', -0.005) - $read->('backup is sparse:', 0.005));
    return $bytes > 0 ? $bytes : 0;
}

# Returns the least that the data of an archive takes in a pool. A backup server does not tell.
sub measure_backup {
    my ($path, $is_pool_compressed) = @_;
    my ($stem, $compression) = $path =~ /\A(.*)\.(?:vma|tar)\.(zst|gz|lzo|bz2)\z/;
    return $is_pool_compressed ? 0 : -s $path if !$compression;
    return -s $path if $is_pool_compressed;

    my $bytes = eval { parse_backup_log(PVE::Tools::file_get_contents("$stem.log")) };
    return $bytes if $bytes;

    # The web interface gives up after 30 s, so only the beginning of a large archive is counted.
    my $program = { zst => 'zstd', gz => 'gzip', lzo => 'lzop', bz2 => 'bzip2' }->{$compression};
    ($bytes) = read_output(['timeout', 15, $program, '-dc', $path], ['wc', '-c']) =~ /(\d+)/;
    return $bytes > -s $path ? $bytes : -s $path;
}

# The general function of Proxmox VE takes no path.
sub read_backup_definition {
    my ($config, $archive) = @_;
    return PVE::Storage::extract_vzdump_config($config, $archive) if $archive =~ /^[\w.-]+:/;
    my $path = PVE::Storage::abs_filesystem_path($config, $archive);
    return PVE::Storage::extract_vzdump_config_vma($path, $path =~ /\.vma\.(\w+)\z/);
}

# Returns the least that the restore writes to each storage of this type, and those storages.
sub inspect_restore {
    my ($parameters, $archive) = @_;
    my $environment = PVE::RPCEnvironment::get();
    my $user = $environment->get_user();
    my $config = PVE::Storage::config();
    $environment->check_any($user, "/vms/$parameters->{vmid}", ['VM.Allocate', 'VM.Backup']);
    PVE::Storage::check_volume_access($environment, $user, $config, $parameters->{vmid}, $archive);

    my $default = $parameters->{storage};
    my @mounts = map { $parameters->{$_} } grep { /^(rootfs|mp\d+)$/ } keys %$parameters;
    my @targets = @mounts ? map { /(?:^|volume=)([\w.-]+):/ ? $1 : $default // '' } @mounts
        : $default // read_backup_definition($config, $archive) =~ /^#qmdump#map:[^:]+:[^:]+:([^:]*):/mg;
    my %is_target = map { $_ => 1 } @targets;
    my @own = grep { /${STORAGE_ID.source}/ } sort keys %is_target;
    return (0, @own) if !@own || keys %is_target > 1;

    my $is_zfs = $config->{ids}{ $own[0] }{pool};
    my $bytes = eval { measure_backup(PVE::Storage::abs_filesystem_path($config, $archive), $is_zfs) };
    return (int($bytes || 0), @own);
}

# Dies if the call would replace a guest, and then lack the room.
sub check_restore {
    my ($parameters) = @_;
    my $archive = $parameters->{restore} ? $parameters->{ostemplate} : $parameters->{archive};
    return 0 if !$archive || !$parameters->{force};

    # Proxmox VE reports a missing permission or a damaged archive itself.
    my ($bytes, @targets) = eval { inspect_restore($parameters, $archive) };
    my %body = (vmid => $parameters->{vmid} + 0, size_bytes => $bytes);
    request('POST', 'restore-check', { %body, storage => $_ }) for @targets;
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

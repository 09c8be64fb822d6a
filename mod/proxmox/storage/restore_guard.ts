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

# Returns the size of the archive, which its data takes at least, and the storages that get this data.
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
        : $default // PVE::Storage::extract_vzdump_config($config, $archive) =~ /^#qmdump#map:[^:]+:[^:]+:([^:]*):/mg;
    my %is_target = map { $_ => 1 } @targets;
    my $bytes = keys %is_target == 1 && eval { -s PVE::Storage::abs_filesystem_path($config, $archive) };
    return ($bytes || 0, sort keys %is_target);
}

# Dies if the call would replace a guest, and then lack the room.
sub check_restore {
    my ($parameters) = @_;
    my $archive = $parameters->{restore} ? $parameters->{ostemplate} : $parameters->{archive};
    return 0 if !$archive || !$parameters->{force};

    # Proxmox VE reports a missing permission or a damaged archive itself.
    my ($bytes, @targets) = eval { inspect_restore($parameters, $archive) };
    my %body = (vmid => $parameters->{vmid} + 0, size_bytes => $bytes);
    request('POST', 'volumes/restore-check', { %body, storage => $_ }) for grep { /${STORAGE_ID.source}/ } @targets;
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

/**
 * The storage plugin for Proxmox VE. It asks the daemon for every change to a volume.
 * `mod/storage/volumes/DESIGN.md` describes what happens there.
 *
 * @module
 */
import { POOL_NAME } from "../../base/cluster/disk_place.ts";
import {
  BASE_SNAPSHOT,
  DEVICE_PREFIX,
  STORAGE_ID,
  STORAGE_TYPE,
  VOLUME_NAME,
} from "../../base/volumes/volume.ts";
import { MIGRATION_DIRECTORY, PLUGIN_PACKAGE } from "../guests/migration_calls.ts";
import { quotePerl } from "../internals/probes.ts";
import { DIRECT_MODES } from "./direct_modes.ts";
import { renderGateGuard } from "./gate_guard.ts";
import { MOVE_GUARD } from "./move_guard.ts";
import { PATHS } from "./plugin_paths.ts";
import { SNAPSHOTS } from "./plugin_snapshots.ts";
import { STREAMS } from "./plugin_streams.ts";
import { RESTORE_GUARD } from "./restore_guard.ts";

/** The newest version of the interface that was tested. */
const API_VERSION = 15;

const CLIENT = String.raw`
my $json = JSON::PP->new->utf8;

sub fail {
    my ($problem) = @_;
    my $title = $problem->{title} // 'Cannot create the volume';
    die "$title: $problem->{why}. Fix: $problem->{remedy} [$problem->{code}]\n";
}

# Waits for a daemon that restarts, as the rest of Proxmox VE does.
sub connect_daemon {
    for (1 .. 50) {
        my $socket = IO::Socket::UNIX->new(Peer => $SOCKET);
        return $socket if $socket;
        last if $!{EACCES};
        select(undef, undef, undef, 0.2);
    }
    die "Cannot reach pentad on $SOCKET. Fix: run systemctl status pentad\n";
}

sub request {
    my ($method, $path, $body) = @_;
    my $socket = connect_daemon();
    my $text = $body ? $json->encode($body) : '';
    my $length = length($text);
    print $socket "$method /v1/$path HTTP/1.0\r\nHost: pentad\r\nContent-Length: $length\r\n\r\n$text";
    my $reply = do { local $/; <$socket> } // '';
    my ($status, $content) = $reply =~ /\AHTTP\S+ (\d+).*?\r\n\r\n(.+)\z/s
        or die "pentad stopped before it had answered. Fix: try again\n";
    my $answer = $json->decode($content);
    fail($answer) if $status >= 400;
    return $answer;
}

sub call {
    my ($volume, $verb, %body) = @_;
    __PACKAGE__->parse_volname($volume);
    delete $body{snapshot} if !$body{snapshot};
    request('POST', "volumes/$volume/$verb", \%body);
    return 1;
}

# A device keeps its name when its volume is renamed. The match satisfies Perl's taint mode.
sub find_device {
    my ($volume) = @_;
    my ($path) = request('GET', "volumes/$volume/device")->{path} =~ m{\A(${DEVICE_PREFIX}[\w.-]+)\z};
    return $path;
}

sub volumes { return grep { !$_->{deleted} } @{ request('GET', 'volumes')->{volumes} }; }
`;

const DECLARATION = String.raw`
sub api {
    my $version = PVE::Storage::APIVER();
    return $version < ${API_VERSION} ? $version : ${API_VERSION};
}

sub type { return '${STORAGE_TYPE}'; }

sub plugindata {
    return {
        content => [{ images => 1, rootdir => 1 }, { images => 1, rootdir => 1 }],
        format => [{ raw => 1 }, 'raw'],
        'sensitive-properties' => {},
    };
}

sub properties { return {}; }

sub options {
    my %optional = map { $_ => { optional => 1 } } qw(nodes shared disable content bwlimit);
    my %fixed = map { $_ => { optional => 1, fixed => 1 } } qw(vgname thinpool pool);
    return { %fixed, %optional };
}

sub name_pool {
    my ($config) = @_;
    my $given = join(' ', grep { $config->{$_} } qw(vgname thinpool pool));
    return "$config->{vgname}/$config->{thinpool}" if $given eq 'vgname thinpool';
    return $config->{pool} if $given eq 'pool' && $config->{pool} =~ /${POOL_NAME.source}/;
    die "specify either --vgname and --thinpool, or a ZFS dataset such as --pool rpool/data\n";
}

# Otherwise a migration would copy each volume onto itself, and then delete it.
sub check_config {
    my ($class, @arguments) = @_;
    return { %{ $class->SUPER::check_config(@arguments) }, shared => 1 };
}

sub on_add_hook {
    my ($class, $id, $config) = @_;
    die "the ID of this storage must be pentad, or start with pentad-\n" if $id !~ /${STORAGE_ID.source}/;
    name_pool($config);
    $class->status($id, $config) if !$config->{nodes} || $config->{nodes}{ PVE::INotify::nodename() };
    return;
}

sub activate_storage { return 1; }

sub read_output {
    my @command = @_;
    my $line = '';
    PVE::Tools::run_command(\@command, noerr => 1, outfunc => sub { $line .= shift }, errfunc => sub { });
    return $line;
}

sub status {
    my ($class, $id, $config) = @_;
    my $pool = name_pool($config);
    if ($config->{pool}) {
        my ($free, $used) = read_output(qw(zfs list -Hp -o), 'type,available,used', $pool)
            =~ /^filesystem\s+(\d+)\s+(\d+)/ or die "this host has no ZFS dataset $pool\n";
        return ($free + $used, $free + 0, $used + 0, 1);
    }
    my $line = read_output(qw(lvs --noheadings --nosuffix --units b -o), 'segtype,lv_size,data_percent', $pool);
    my ($total, $percent) = $line =~ /thin-pool\s+(\d+)\s*([\d.]*)/
        or die "this host has no thin pool $pool\n";
    my $used = int($total * ($percent || 0) / 100);
    return ($total + 0, $total - $used, $used, 1);
}

sub volume_has_feature {
    my ($class, $config, $feature, $id, $volume, $snapshot) = @_;
    my @features = $snapshot ? qw(clone copy)
        : ($class->parse_volname($volume))[5] ? qw(clone copy sparseinit)
        : qw(copy rename snapshot sparseinit template);
    return (grep { $_ eq $feature } @features) ? 1 : undef;
}

sub volume_qemu_snapshot_method { return 'storage'; }
`;

const VOLUMES = String.raw`
sub parse_volname {
    my ($class, $volume) = @_;
    my ($name, $vmid) = $volume =~ /(${VOLUME_NAME.source})/
        or die "'$volume' is not the name of a volume, such as vm-100-disk-0\n";
    return ('images', $name, $vmid, undef, undef, scalar($name =~ /^base-/), 'raw');
}

sub describe_image {
    my ($volume) = @_;
    my ($year, $month, @rest) = ($volume->{created_at} // '') =~ /^(\d+)-(\d+)-(\d+)T(\d+):(\d+):(\d+)/;
    return {
        volid => "$volume->{storage}:$volume->{name}",
        format => 'raw',
        size => $volume->{size_bytes},
        vmid => $volume->{vmid},
        $year ? (ctime => Time::Local::timegm(reverse(@rest), $month - 1, $year)) : (),
    };
}

sub list_images {
    my ($class, $id, $config, $vmid, $wanted) = @_;
    my %is_wanted = map { $_ => 1 } @{ $wanted // [] };
    my @images = map { describe_image($_) } grep { $_->{storage} eq $id } volumes();
    return [grep { $wanted ? $is_wanted{ $_->{volid} } : !$vmid || $_->{vmid} == $vmid } @images];
}

# All storages of this type share their names.
sub find_free_diskname {
    my ($class, $id, $config, $vmid) = @_;
    my %is_taken = map { $_->{name} => 1 } volumes();
    my $number = 0;
    $number++ while $is_taken{"vm-$vmid-disk-$number"} || $is_taken{"base-$vmid-disk-$number"};
    return "vm-$vmid-disk-$number";
}

sub add_volume {
    my ($id, $config, %fields) = @_;
    my $operation = request('POST', 'volumes', {
        %fields,
        storage => $id,
        pool => name_pool($config),
        $is_replacing ? (replacement => \1) : (),
        $config->{nodes} ? (nodes => [sort keys %{ $config->{nodes} }]) : (),
    });
    until ($operation->{ended_at}) {
        select(undef, undef, undef, 0.2);
        $operation = request('GET', "operations/$operation->{id}");
    }
    fail($operation->{problem}) if $operation->{problem};
}

sub alloc_image {
    my ($class, $id, $config, $vmid, $format, $volume, $kib) = @_;
    die "this storage has only the format raw\n" if $format ne 'raw';
    $volume ||= $class->find_free_diskname($id, $config, $vmid);
    die "the name must start with vm-$vmid-\n" if ($class->parse_volname($volume))[1] !~ /^vm-$vmid-/;
    add_volume($id, $config, name => $volume, size_bytes => 512 * POSIX::ceil(2 * $kib));
    return $volume;
}

sub clone_image {
    my ($class, $config, $id, $origin, $vmid, $snapshot) = @_;
    call($origin, 'prepare-clone') if !$snapshot;
    my $volume = $class->find_free_diskname($id, $config, $vmid);
    my $source = { volume => $origin, snapshot => $snapshot || '${BASE_SNAPSHOT}' };
    add_volume($id, $config, name => $volume, clone_of => $source);
    return $volume;
}

sub free_image {
    my ($class, $id, $config, $volume) = @_;
    my $name = ($class->parse_volname($volume))[1];
    return if grep { $_->{name} eq $name && $_->{storage} ne $id } volumes();
    request('DELETE', "volumes/$name");
    return;
}

sub rename_volume {
    my ($class, $config, $id, $volume, $vmid, $name) = @_;
    $name ||= $class->find_free_diskname($id, $config, $vmid);
    call($volume, 'rename', to => $name);
    return "$id:$name";
}

# The next activation is read-only.
sub create_base {
    my ($class, $id, $config, $volume) = @_;
    my $base = $volume =~ s/^vm-/base-/r;
    call($volume, 'deactivate');
    call($volume, 'rename', to => $base);
    return $base;
}

sub volume_size_info {
    my ($class, $config, $id, $volume) = @_;
    my ($image) = @{ $class->list_images($id, $config, undef, ["$id:$volume"]) }
        or die "there is no volume '$id:$volume'\n";
    return wantarray ? ($image->{size}, 'raw', 0, undef) : $image->{size};
}

# pentad leaves a ticket on the target of a live migration until QEMU has started there.
sub activate_volume {
    my ($class, $id, $config, $volume, $snapshot) = @_;
    adapt_modes();
    guard_move();
    my @arriving = map { m{/(\d+)\.ticket} ? $1 + 0 : () } glob('${MIGRATION_DIRECTORY}/*.ticket.*[0-9]');
    return call($volume, 'activate', snapshot => $snapshot, arriving => \@arriving);
}

sub map_volume {
    my ($class, $id, $config, $volume, $snapshot) = @_;
    $class->activate_volume($id, $config, $volume, $snapshot);
    return scalar($class->filesystem_path($config, $volume, $snapshot));
}

sub deactivate_volume {
    my ($class, $id, $config, $volume, $snapshot) = @_;
    return call($volume, 'deactivate', snapshot => $snapshot);
}

# For the task of a live migration. Returns the function to call once the memory has been sent.
sub begin_migration {
    my ($class, $vmid) = @_;
    my $report = sub { request('POST', "volumes/vm:$vmid/migration", { phase => shift }) };
    $report->('sending');
    return sub { $report->('sent') };
}
`;

/** Returns the Perl module for a daemon whose API listens on `socket`, and that has its `gates` there. */
export function renderPlugin(socket: string, gates = "/run/pentad/gates"): string {
  return `# pentad writes this file. Changes are lost.
package ${PLUGIN_PACKAGE};

use strict;
use warnings;
use base 'PVE::Storage::Plugin';
use IO::Socket::UNIX;
use JSON::PP ();
use POSIX ();
use PVE::INotify;
use PVE::Tools;
use Time::Local ();

my $SOCKET = ${quotePerl(socket)};
${CLIENT}${DIRECT_MODES}${MOVE_GUARD}${RESTORE_GUARD}${DECLARATION}${PATHS}${VOLUMES}${SNAPSHOTS}${STREAMS}
${renderGateGuard(gates)}
1;
`;
}

/** The part of the storage plugin for snapshots and growth. @module */
import { SNAPSHOT_NAME } from "../../base/volumes/snapshot.ts";

export const SNAPSHOTS = String.raw`
sub volume_resize {
    my ($class, $config, $id, $volume, $bytes) = @_;
    return call($volume, 'resize', size_bytes => $bytes + 0);
}

# A container's backup reads its snapshot at once, so the other host needs none.
sub volume_snapshot {
    my ($class, $config, $id, $volume, $snapshot) = @_;
    return call($volume, 'snapshot', snapshot => $snapshot, local => $snapshot eq 'vzdump' ? \1 : \0);
}

sub volume_rollback_is_possible {
    my ($class, $config, $id, $volume, $snapshot) = @_;
    return call($volume, 'rollback', snapshot => $snapshot, dry_run => \1);
}

sub volume_snapshot_rollback {
    my ($class, $config, $id, $volume, $snapshot) = @_;
    return call($volume, 'rollback', snapshot => $snapshot);
}

sub volume_snapshot_delete {
    my ($class, $config, $id, $volume, $snapshot) = @_;
    die "'$snapshot' is not the name of a snapshot\n" if $snapshot !~ /${SNAPSHOT_NAME.source}/;
    request('DELETE', 'volumes/' . ($class->parse_volname($volume))[1] . "/snapshots/$snapshot");
    return;
}
`;

/** Changes the snapshots in the records of several volumes with one commit. @module */
import type { Snapshot } from "../../base/volumes/snapshot.ts";
import { printVolume, volumePath } from "../../base/volumes/volume.ts";
import { writeWhole } from "../../operations/write_whole.ts";
import { commitPlanned } from "../members/edit_tree_file.ts";
import type { LocalVolume } from "./local_volume.ts";

export type VolumeGroup = readonly [LocalVolume, ...LocalVolume[]];

/** Changes a snapshot that is still in the same state, and drops it once no node has it. */
export function editSnapshot(
  group: VolumeGroup,
  { id, name, state }: Pick<Snapshot, "id" | "name" | "state">,
  event: string,
  change: (snapshot: Snapshot) => Partial<Snapshot>,
): Promise<void> {
  return editSnapshotLists(
    group,
    `the snapshot ${name} ${event}`,
    ({ record, disk: { nodes } }) =>
      record.snapshots
        .map((each) => each.id === id && each.state === state ? { ...each, ...change(each) } : each)
        .filter((each) =>
          each.state !== "deleting" || nodes.some((node) => each.awaited.includes(node))
        ),
  );
}

/** `list` may be called again when a record has changed. */
export async function editSnapshotLists(
  group: VolumeGroup,
  event: string,
  list: (volume: LocalVolume) => readonly Snapshot[],
): Promise<void> {
  const [{ parts: { member }, record }] = group;
  const more = group.length > 1 ? ` and ${group.length - 1} more` : "";
  const reason = `volume ${record.name}${more}: ${event}`;
  const paths = group.map(({ diskName }) => volumePath(diskName));
  await commitPlanned(member, reason, () => {
    const expect = paths.map((path) => ({ path, version: member.entry(path)?.version ?? 0 }));
    const operations = group.flatMap((volume) => {
      const bytes = printVolume({ ...volume.record, snapshots: list(volume) });
      return writeWhole(volumePath(volume.diskName), bytes, true);
    });
    return { expect, operations };
  });
}

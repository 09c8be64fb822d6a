/** Deletes a volume. Its record stays until each node has deleted its copy. @module */
import { diskPath } from "../../base/cluster/replicated_disk.ts";
import { printVolume, volumePath } from "../../base/volumes/volume.ts";
import { without } from "../../base/cluster/disk_facts.ts";
import { homeOf, isToBeMade } from "../../base/cluster/disk_place.ts";
import { writeWhole } from "../../api/transact.ts";
import { whyNotActivate } from "../../storage/mod.ts";
import type { Operation } from "../../streams.ts";
import { deleteVolume } from "../copies/volumes.ts";
import { commitPlanned } from "../members/edit_tree_file.ts";
import { type LocalVolume, waitUntil } from "./local_volume.ts";
import { claimFromPeer } from "./ownership.ts";
import { ThinSnapshot } from "./thin_snapshot.ts";

export async function removeVolume(volume: LocalVolume): Promise<void> {
  const { diskName, parts: { member }, disk: { devices } } = volume;
  if (!await volume.release()) throw volume.busy(`it is in use on ${volume.self}`);
  await claimFromPeer(volume);
  const refusal = whyNotActivate(volume.view({ mapping: "none", isOpen: false }));
  if (refusal !== null) throw volume.busy(refusal);
  const remains = Object.fromEntries(
    Object.entries(devices).filter(([, place]) => !isToBeMade(place)),
  );
  const isReached = volume.drbd?.isReached === true;
  const path = volumePath(diskName);
  await commit(volume, "deleted", () => [
    { op: "remove", path: diskPath(diskName) },
    ...writeWhole(path, printVolume({ ...volume.record, claim: null, remains }), true),
  ]);
  // A restore needs the room next.
  if (isReached || Object.keys(remains).length < 2) {
    await waitUntil(() => member.entry(path) === null);
  }
}

/** True if this node has to delete its copy of the volume, or a record that names none. */
export function hasRemains({ record: { remains }, self }: LocalVolume): boolean {
  return remains !== null && (Object.hasOwn(remains, self) || Object.keys(remains).length === 0);
}

export async function removeRemains(volume: LocalVolume): Promise<void> {
  const { self, diskName, record: { snapshots, remains }, parts } = volume;
  const place = remains?.[self] ?? "";
  // Somebody may have added a disk of that name since. And a device of the user's is never deleted.
  if (!volume.hasCopy && homeOf(place, diskName) !== null) {
    if (!await volume.release()) throw volume.busy(`it was deleted, but is in use on ${self}`);
    await parts.copies.settle(diskName);
    for (const snapshot of snapshots) {
      await volume.mapSnapshot(snapshot.name).remove();
      await new ThinSnapshot(place, snapshot.id).remove();
    }
    await deleteVolume(place);
  }
  const path = volumePath(diskName);
  await commit(volume, `deleted on ${self}`, () => {
    if (parts.member.entry(path) === null || !hasRemains(volume)) return [];
    const left = without(volume.record.remains ?? {}, self);
    if (Object.keys(left).length === 0) return [{ op: "remove", path }];
    return writeWhole(path, printVolume({ ...volume.record, remains: left }), true);
  });
}

/** Commits what `plan` makes of the volume's present record. */
async function commit(volume: LocalVolume, event: string, plan: () => Operation[]): Promise<void> {
  const { member } = volume.parts;
  const path = volumePath(volume.diskName);
  const reason = `volume ${volume.record.name}: ${event}`;
  await commitPlanned(member, reason, () => {
    const expect = [{ path, version: member.entry(path)?.version ?? 0 }];
    const operations = plan();
    return operations.length > 0 ? { expect, operations } : null;
  });
}

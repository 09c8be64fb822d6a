/** Opens, writes back and deletes the snapshots of a volume. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { findComplete, listHolders, type Snapshot } from "../../base/volumes/snapshot.ts";
import { chooseManager } from "../copies/thin_pools.ts";
import { confirmSize, storeSize } from "./growth.ts";
import type { LocalVolume } from "./local_volume.ts";
import { acquire } from "./ownership.ts";
import { editSnapshot, editSnapshotLists } from "./snapshot_edits.ts";
import { ThinSnapshot } from "./thin_snapshot.ts";

/** One that does not exist counts as deleted, so that Proxmox VE can clean up after a failure. */
export async function deleteSnapshot(volume: LocalVolume, name: string): Promise<void> {
  const snapshot = findComplete(volume.record, name);
  if (snapshot === undefined) return;
  if (volume.record.rollback === snapshot.id) {
    throw volume.busy(`the rollback to "${name}" is not complete; repeat it first`);
  }
  if (!await volume.mapSnapshot(name).remove()) {
    throw volume.busy(`its snapshot "${name}" is being read`);
  }
  await markDeleted(volume, snapshot);
}

export async function openSnapshot(volume: LocalVolume, name: string): Promise<void> {
  const { bytes, local } = await locate(volume, findComplete(volume.record, name), name);
  const mapping = volume.mapSnapshot(name);
  if ((await mapping.inspect()).mapping !== "none") return;
  await mapping.create({ device: await local.open(), bytes }, "--readonly");
}

/** Throws if a rollback would fail. Proxmox VE asks before it stops the guest. */
export async function checkRollback(volume: LocalVolume, name: string): Promise<Snapshot> {
  const { record } = volume;
  const snapshot = await locate(volume, findComplete(record, name), name);
  await volume.expectInSync("a rollback", [volume.self]);
  await snapshot.local.checkWriteBack(volume.extent, record.snapshots.at(-1)?.id !== snapshot.id);
  return snapshot;
}

export async function rollBack(volume: LocalVolume, name: string): Promise<void> {
  const { id } = await checkRollback(volume, name);
  await acquire(volume);
  await confirmSize(volume);
  await volume.edit(`rolling back to ${name}`, () => ({ rollback: id }));
  await finishRollback(volume);
}

/** Completes the rollback that the record names, if any. The volume must have been acquired. */
export async function finishRollback(volume: LocalVolume): Promise<void> {
  const { rollback, snapshots } = volume.record;
  if (rollback === null) return;
  const { name, bytes, local } = await locate(
    volume,
    snapshots.find(({ id }) => id === rollback),
    rollback,
  );
  // The differences are looked up in this node's copy.
  await volume.expectInSync("a rollback", [volume.self]);
  await local.writeBack({ ...volume.extent, bytes });
  if (bytes !== volume.record.bytes) await storeSize(volume, bytes);
  await volume.edit(`rolled back to ${name}`, () => ({ rollback: null, bytes }));
}

/** Does this node's part in deleting a snapshot. */
export async function removeOwnSnapshot(volume: LocalVolume, snapshot: Snapshot): Promise<void> {
  const { self } = volume;
  await volume.mapSnapshot(snapshot.name).remove();
  await new ThinSnapshot(volume.place, snapshot.id).remove();
  await editSnapshot([volume], snapshot, `was deleted on ${self}`, ({ awaited }) => ({
    awaited: awaited.filter((node) => node !== self),
  }));
}

/** A node that never had the snapshot is not waited for, so backups leave nothing while it is off. */
export function markDeleted(volume: LocalVolume, snapshot: Snapshot): Promise<void> {
  return editSnapshot([volume], snapshot, "is deleted", (now) => ({
    state: "deleting",
    awaited: listHolders(now, volume.disk.nodes),
  }));
}

/** Records which snapshots this host really has. */
export async function markLacking(volume: LocalVolume): Promise<void> {
  const { self, place, record: { snapshots } } = volume;
  const present = await chooseManager(place).snapshots.listIds(place);
  const mistaken = snapshots.filter(({ id, state, lacking = [] }) =>
    state === "complete" && lacking.includes(self) === present.includes(id)
  );
  if (mistaken.length === 0) return;

  await editSnapshotLists(
    [volume],
    `${self} has listed its snapshots`,
    ({ record }) =>
      record.snapshots.map((each) => {
        if (!mistaken.some(({ id }) => id === each.id)) return each;
        const others = each.lacking?.filter((node) => node !== self) ?? [];
        return { ...each, lacking: present.includes(each.id) ? others : [...others, self] };
      }),
  );
}

/** Throws unless this host has the snapshot. */
async function locate(
  volume: LocalVolume,
  snapshot: Snapshot | undefined,
  name: string,
): Promise<Snapshot & { readonly local: ThinSnapshot }> {
  if (snapshot === undefined) {
    throw new ProblemError("storage.no-volume", `${volume.record.name} has no snapshot "${name}"`);
  }
  const local = new ThinSnapshot(volume.place, snapshot.id);
  if (await local.exists()) return { ...snapshot, local };

  const [holder] = listHolders(snapshot, [volume.peer]);
  const where = holder === undefined ? "is on neither host" : `is only on ${holder}`;
  const why = `${volume.record.name}: the snapshot "${snapshot.name}" ${where}`;
  throw new ProblemError("storage.snapshot-elsewhere", why);
}

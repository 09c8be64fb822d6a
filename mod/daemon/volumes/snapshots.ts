/** Takes, opens, writes back and deletes the snapshots of a volume. @module */
import { type Snapshot, SNAPSHOTS_MAX } from "../../base/volumes/snapshot.ts";
import type { Volume } from "../../base/volumes/volume.ts";
import { toHex } from "../../base/codec/bytes.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { type LocalVolume, waitUntil } from "./local_volume.ts";
import { acquire } from "./ownership.ts";
import { ThinSnapshot } from "./thin_snapshot.ts";

const FAULT_MAX = 200;

/** The volume must be active. With `isLocal`, only this node takes the snapshot. */
export async function takeSnapshot(
  volume: LocalVolume,
  name: string,
  isLocal: boolean,
): Promise<void> {
  const { self, record, mapping } = volume;
  if (findComplete(record, name) !== undefined) {
    throw volume.busy(`it has a snapshot "${name}" already`);
  }
  if (record.snapshots.length >= SNAPSHOTS_MAX) {
    throw volume.busy(`it has ${SNAPSHOTS_MAX} snapshots, which is the maximum`);
  }
  const awaited = isLocal ? [self] : volume.disk.nodes;
  const id = toHex(crypto.getRandomValues(new Uint8Array(6)));
  const snapshot: Snapshot = {
    name,
    id,
    bytes: record.bytes,
    state: "taking",
    taker: self,
    awaited,
  };
  const find = () => volume.record.snapshots.find((each) => each.id === id);
  try {
    volume.taking = id;
    await mapping.suspend();
    await volume.expectInSync("a snapshot", awaited);
    await volume.edit(
      `taking the snapshot ${name}`,
      ({ snapshots }) => ({ snapshots: [...snapshots, snapshot] }),
    );
    const isPeerLost = () => !isLocal && volume.drbd?.isReached !== true;
    await waitUntil(() => find()?.awaited.length === 0 || isPeerLost());
    const { fault, awaited: silent = awaited } = find() ?? {};
    if (fault !== undefined) throw volume.unready(fault);
    if (silent.length > 0) {
      throw volume.unready(`${silent.join(" and ")} did not take the snapshot in time`);
    }
    // Otherwise the other node may have taken over, and written to its copy first.
    await volume.expectInSync("a snapshot", awaited);
    await editSnapshot(volume, snapshot, "is complete", () => ({ state: "complete" }));
  } finally {
    volume.taking = null;
    await mapping.resume();
  }
}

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
  await volume.edit(`rolled back to ${name}`, () => ({ rollback: null, bytes }));
}

/** Returns the snapshots for which this node has something to do. */
export function listPending(volume: LocalVolume): readonly Snapshot[] {
  return volume.record.snapshots.filter((each) =>
    each.state !== "complete" && (each.awaited.includes(volume.self) || isOrphan(volume, each))
  );
}

/** Does this node's part in taking or deleting a snapshot. */
export async function settleSnapshot(volume: LocalVolume, snapshot: Snapshot): Promise<void> {
  if (isOrphan(volume, snapshot)) return await markDeleted(volume, snapshot);
  const { self } = volume;
  const local = new ThinSnapshot(volume.place, snapshot.id);
  let fault: string | undefined;
  if (snapshot.state === "taking") {
    await local.take().catch((error) => fault = `${self}: ${messageOf(error)}`.slice(0, FAULT_MAX));
  } else {
    await volume.mapSnapshot(snapshot.name).remove();
    await local.remove();
  }
  await editSnapshot(volume, snapshot, `was dealt with on ${self}`, (now) => ({
    awaited: now.awaited.filter((node) => node !== self),
    fault: now.fault ?? fault,
  }));
}

/** True if the request that began the snapshot has ended without completing it. */
function isOrphan({ self, taking }: LocalVolume, { state, taker, id }: Snapshot): boolean {
  return state === "taking" && taker === self && taking !== id;
}

function markDeleted(volume: LocalVolume, snapshot: Snapshot): Promise<void> {
  const awaited = volume.disk.nodes;
  return editSnapshot(volume, snapshot, "is deleted", () => ({ state: "deleting", awaited }));
}

/** Changes a snapshot that is still in the same state, and drops it once no node has it. */
function editSnapshot(
  volume: LocalVolume,
  { id, name, state }: Snapshot,
  event: string,
  change: (snapshot: Snapshot) => Partial<Snapshot>,
): Promise<void> {
  return volume.edit(`the snapshot ${name} ${event}`, (record) => ({
    snapshots: record.snapshots
      .map((each) => each.id === id && each.state === state ? { ...each, ...change(each) } : each)
      .filter((each) => each.state !== "deleting" || each.awaited.length > 0),
  }));
}

function findComplete({ snapshots }: Volume, name: string): Snapshot | undefined {
  return snapshots.find((each) => each.name === name && each.state === "complete");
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
  throw volume.unready(
    `${volume.self} lacks the snapshot "${snapshot.name}"; migrate the guest to ${volume.peer} first`,
  );
}

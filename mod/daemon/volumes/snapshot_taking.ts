/**
 * Takes one snapshot of several volumes. Their guest is paused meanwhile, so each phase is one commit
 * or one process, however many volumes there are. All of them get the same snapshot ID.
 *
 * @module
 */
import { POOL_FULL_PERCENT } from "../../base/cluster/disk_facts.ts";
import { toHex } from "../../base/codec/bytes.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { findComplete, type Snapshot, SNAPSHOTS_MAX } from "../../base/volumes/snapshot.ts";
import { ThinSnapshot } from "./thin_snapshot.ts";
import { findPool, whyPoolUnfit } from "../copies/thin_pools.ts";
import { confirmSize } from "./growth.ts";
import { type LocalVolume, waitUntil } from "./local_volume.ts";
import { Mapping } from "./mappings.ts";
import { editSnapshot, editSnapshotLists, type VolumeGroup } from "./snapshot_edits.ts";

const FAULT_MAX = 200;

/**
 * The volumes must be active, and have the same peer. Either all get the snapshot, or none does. With
 * `isLocal`, only this node takes it.
 */
export async function takeTogether(
  group: VolumeGroup,
  name: string,
  isLocal: boolean,
): Promise<void> {
  const [first] = group;
  const { self, peer } = first;
  const id = toHex(crypto.getRandomValues(new Uint8Array(6)));
  const mappings = group.map(({ mapping }) => mapping);
  for (const volume of group) await checkTaking(volume, name);

  try {
    for (const volume of group) volume.taking = id;
    await Mapping.suspendAll(mappings);
    const inSync = await Promise.all(group.map((volume) => volume.isInSync()));
    const isShared = !isLocal && inSync.every(Boolean) && isPeerOnline(first);
    const snapshot = { name, id, state: "taking", taker: self } as const;
    const nodes = isShared ? { awaited: [peer] } : { awaited: [], lacking: [peer] };
    await editSnapshotLists(
      group,
      `taking the snapshot ${name}`,
      ({ record: { snapshots, bytes } }) => [...snapshots, { ...snapshot, ...nodes, bytes }],
    );

    const fault = await takeOwnCopies(group, id);
    if (fault !== undefined) throw first.unready(fault);
    for (const volume of group) await awaitPeer(volume, id);

    // Otherwise the other node may have taken over, and written to its copy first.
    for (const volume of group) await volume.expectInSync("a snapshot", [self, ...nodes.awaited]);
    await editSnapshot(group, snapshot, "is complete", () => ({ state: "complete" }));
  } finally {
    for (const volume of group) volume.taking = null;
    await Mapping.resumeAll(mappings);
  }
}

/** Does this node's part in a snapshot that the other one is taking. */
export async function joinSnapshot(group: VolumeGroup, snapshot: Snapshot): Promise<void> {
  const [{ self }] = group;
  const fault = await takeOwnCopies(group, snapshot.id);
  await editSnapshot(group, snapshot, `was dealt with on ${self}`, (now) => ({
    awaited: now.awaited.filter((node) => node !== self),
    fault: now.fault ?? fault,
  }));
}

async function checkTaking(volume: LocalVolume, name: string): Promise<void> {
  if (findComplete(volume.record, name) !== undefined) {
    throw volume.busy(`it has a snapshot "${name}" already`);
  }
  if (volume.record.snapshots.length >= SNAPSHOTS_MAX) {
    throw volume.busy(`it has ${SNAPSHOTS_MAX} snapshots, which is the maximum`);
  }
  await volume.expectInSync("a snapshot", [volume.self]);
  await confirmSize(volume);
}

/** DRBD may be connected to a host whose daemon has stopped. */
function isPeerOnline({ peer, parts: { runtime: { spec, board } } }: LocalVolume): boolean {
  const member = spec.members.find(({ name }) => name === peer);
  return [...board.members].some(([id, { state }]) => id === member?.id && state === "online");
}

/** Returns why that has failed, if it has. */
async function takeOwnCopies(group: VolumeGroup, id: string): Promise<string | undefined> {
  const [{ self }] = group;
  try {
    // The pools are measured in the background, so only one that was full is worth a look.
    for (const { disk, place } of group) {
      const pool = (disk.identities[self]?.pool?.percent ?? 0) >= POOL_FULL_PERCENT &&
        await findPool(place);
      const why = pool && whyPoolUnfit(pool);
      if (why) throw new Error(why);
    }
    await ThinSnapshot.takeAll(group.map(({ place }) => new ThinSnapshot(place, id)));
    return undefined;
  } catch (error) {
    return `${self}: ${messageOf(error)}`.slice(0, FAULT_MAX);
  }
}

async function awaitPeer(volume: LocalVolume, id: string): Promise<void> {
  const find = () => volume.record.snapshots.find((each) => each.id === id);
  await waitUntil(() => find()?.awaited.length === 0 || volume.drbd?.isReached !== true);
  const { fault, awaited } = find() ?? {};
  if (fault !== undefined) throw volume.unready(fault);
  if (awaited?.length !== 0) {
    throw volume.unready(`${volume.peer} did not take the snapshot in time`);
  }
}

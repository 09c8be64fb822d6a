/** The snapshot of a template's volume from which its clones are made. @module */
import { findComplete, listHolders } from "../../base/volumes/snapshot.ts";
import { BASE_SNAPSHOT } from "../../base/volumes/volume.ts";
import type { LocalVolume } from "./local_volume.ts";
import { takeTogether } from "./snapshot_taking.ts";
import { deleteSnapshot } from "./snapshots.ts";

/** The volume is read-only, so a host that lacks the snapshot can simply get a new one. */
export async function provideBaseSnapshot(volume: LocalVolume): Promise<void> {
  const { record, disk: { current } } = volume;
  const snapshot = findComplete(record, BASE_SNAPSHOT);
  const holders = snapshot?.bytes === record.bytes ? listHolders(snapshot, current) : [];
  if (holders.length === current.length) return;

  await deleteSnapshot(volume, BASE_SNAPSHOT);
  await takeTogether([volume], BASE_SNAPSHOT, false);
}

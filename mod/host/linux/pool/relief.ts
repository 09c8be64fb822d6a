/** Applies the rules of retention to a pool that is too full to be mounted. @module */
import { readNotes, recordShortage } from "../../../base/snapshots/notes.ts";
import { chooseVictim, findPressure } from "../../../base/snapshots/retention.ts";
import { growPool } from "./creation.ts";
import { dropSnapshots, editNotes } from "./snapshots.ts";

/** Frees only what the mount needs, because the service is down meanwhile. */
export async function relievePool(volume: string): Promise<void> {
  await growPool(volume);
  let state = await editNotes(volume, ({ notes }) => notes);
  while (findPressure(state) === "critical") {
    const at = Date.now();
    const victim = chooseVictim(state, { pins: readNotes(state).rewrites.pins, now: at });
    if (victim === null) return;

    const isUndo = victim === state.snapshots.findLast(({ origin }) => origin === "restore");
    await dropSnapshots(volume, [victim.id]);
    state = await editNotes(volume, (left) => {
      const shortage = { at, isUndo, poolBytes: left.poolBytes };
      return JSON.stringify(recordShortage(readNotes(left), shortage));
    });
  }
}

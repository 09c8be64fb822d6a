/** Which nodes make a clone from their own snapshot, and which copy it. */
import assert from "node:assert/strict";
import { problem } from "../../../mod/base/problem/problem.ts";
import { printVolume, volumePath } from "../../../mod/base/volumes/volume.ts";
import { newDisk } from "../../../mod/operations/disks/new_disk.ts";
import { writeDisk } from "../../../mod/operations/disks/stored.ts";
import { findOrigin } from "../../../mod/operations/volumes/origin.ts";
import { Draft } from "../../../mod/operations/draft.ts";

const NAME = "base-100-disk-0";
const BOTH = ["a", "b"];

Deno.test("only a node that is up, is current and has the snapshot makes a clone", () => {
  const files = new Draft({ entry: () => null, read: () => null, list: () => [] });
  const listCloners = ({ present = BOTH, current = BOTH, lacking = [] as string[] }) => {
    const disk = newDisk({ size: "1M" }, { members: BOTH, others: [], now: 0 });
    writeDisk(files, NAME, { ...disk, current });
    const snapshot = { name: "first", id: "0123456789ab", bytes: 512, taker: "a", awaited: [] };
    const snapshots = [{ ...snapshot, state: "complete", lacking }] as const;
    const rest = { storage: "pentad", bytes: 512, claim: null, rollback: null, remains: null };
    files.write(volumePath(NAME), printVolume({ ...rest, name: NAME, snapshots }));
    const wanted = { storage: "pentad", volume: NAME, snapshot: "first" };
    return Object.keys(findOrigin(files, wanted, present).origin?.places ?? {});
  };

  assert.deepEqual(listCloners({}), BOTH);
  for (const change of [{ present: ["b"] }, { current: ["b"] }, { lacking: ["a"] }]) {
    assert.deepEqual(listCloners(change), ["b"]);
  }
  assert.throws(() => listCloners({ present: ["a"], lacking: ["a"] }), /no host that is up/);

  const unknown = { storage: "pentad", volume: NAME, snapshot: "second" };
  assert.throws(() => findOrigin(files, unknown, BOTH), {
    problem: problem("storage.no-volume", `there is no snapshot "second" of pentad:${NAME}`),
  });
});

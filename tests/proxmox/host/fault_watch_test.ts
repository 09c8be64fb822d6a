// deno-lint-ignore-file no-await-in-loop -- one look follows the other
import assert from "node:assert/strict";
import { FaultWatch, RECHECK_MS, START_MS } from "../../../mod/proxmox/host/fault_watch.ts";

const { healthy, faulty } = RECHECK_MS;

/** The time, the stamp of all files, what a check would find, and what status shows afterwards. */
type Look = readonly [now: number, stamp: string | null, found: string | null, shown: string];

const STORIES: Readonly<Record<string, readonly Look[]>> = {
  "the watch checks the host after an update, and again after the repair": [
    [0, "a", "", ""],
    [1, "a", "", ""],
    [2, "b", "mask", ""],
    [3, "b", "mask", "mask"],
    [4, "c", "", "mask"],
    [5, "c", "", ""],
  ],
  "a host that seems unchanged is checked rarely": [
    [0, "a", "", ""],
    [1, "a", "", ""],
    [healthy, "a", "mask", ""],
    [healthy + 1, "a", "mask", "mask"],
  ],
  "units have time to start, but not for ever": [
    [0, null, "unit", ""],
    [1, null, "unit", ""],
    [START_MS, null, "unit", ""],
    [START_MS + 1, null, "unit", "unit"],
  ],
  "a host that keeps changing is checked": [[0, "a", "unit", ""], [1, "b", "unit", ""], [
    faulty,
    "c",
    "unit",
    "unit",
  ]],
  "a check that fails keeps the last result, and is repeated": [
    [0, "a", "mask", ""],
    [1, "a", "mask", "mask"],
    [1 + faulty, "a", "mask", "mask"],
    [1 + 2 * faulty, "a", null, "mask"],
    [1 + 3 * faulty, "a", "", ""],
  ],
};

for (const [name, looks] of Object.entries(STORIES)) {
  Deno.test(name, async () => {
    let [stamp, found]: (string | null)[] = [null, null];
    let events = 0;
    const watch = new FaultWatch({
      stamp: () => Promise.resolve(stamp ?? null),
      check: () =>
        found === null
          ? Promise.reject(new Error("Killed"))
          : Promise.resolve(found ? [{ what: found, fix: "" }] : []),
    }, () => events++);
    for (const look of looks) {
      [, stamp, found] = look;
      await watch.look(look[0]);
      assert.equal(watch.faults.map(({ what }) => what).join(), look[3], `at ${look[0]}`);
    }
    assert.equal(events, 1);
  });
}

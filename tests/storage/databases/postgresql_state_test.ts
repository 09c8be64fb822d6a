/** Which position an answer of PostgreSQL names. */
import assert from "node:assert/strict";
import { parseData } from "../../../mod/daemon/databases/postgresql/state.ts";

const BEFORE = { timeline: "00000002", history: "1\t0/10\tno target\n" };
const AFTER = { timeline: "00000003", history: `${BEFORE.history}\n2\t0/50\tno target\n` };
const SERVER = {
  id: "7",
  oldest: "0000000000000000",
  segmentBytes: 1024,
  checkpoint: "0/20",
  isFollower: true,
};

Deno.test("the end of a PostgreSQL log lies in its own timeline, even if the files are newer", () => {
  const cases = [
    [{ ...BEFORE, end: "0/40" }, 2],
    [{ ...AFTER, end: "0/40" }, 2],
    [{ ...AFTER, end: "0/50" }, 3],
    [{ ...AFTER, end: "0/60" }, 3],
    [{ ...AFTER, end: null }, undefined],
  ] as const;
  for (const [answer, epoch] of cases) {
    assert.equal(parseData(JSON.stringify({ ...SERVER, ...answer })).position?.epoch, epoch);
  }
});

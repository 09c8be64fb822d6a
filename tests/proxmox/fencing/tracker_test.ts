/** Which node reports the fencing of a host, and when. */
import assert from "node:assert/strict";
import { bootId, nodeId, resourceId } from "../../../mod/base/id.ts";
import {
  type ManagerStatus,
  type NodeEntry,
  UNASSIGNED,
} from "../../../mod/ha/files/manager_status.ts";
import { FENCE_DELAY_MS, FenceTracker } from "../../../mod/proxmox/fencing/tracker.ts";

const HOST = nodeId(3);
const SHUTDOWN = { how: "freeze", boot: bootId("0123456789abcdef") } as const;

function makeStatus(entry: Partial<NodeEntry>, hasWaitingGuest = false): ManagerStatus {
  const usual = { maintenance: false, armed: true, confirmed: false, unguarded: false };
  const node: NodeEntry = {
    state: "online",
    proof: null,
    shutdown: null,
    why: null,
    ...usual,
    ...entry,
  };
  const guest = { ...UNASSIGNED, node: HOST, state: hasWaitingGuest ? "fence" : "freeze" } as const;
  return { nodes: new Map([[HOST, node]]), services: new Map([[resourceId("vm:100"), guest]]) };
}

const ONLINE = makeStatus({});
const SILENT = makeStatus({ state: "fence" }, true);
const DEAD = makeStatus({ state: "dead", proof: "wait" });

/** A status that the node `a` or `b` writes, or a number of milliseconds that pass. */
type Step = readonly ["a" | "b", ManagerStatus] | number;

/** Returns what the two nodes report, each report with the number of its step. */
function play(steps: readonly Step[], first = ONLINE): string[] {
  const trackers = Object.entries({ a: new FenceTracker(), b: new FenceTracker() });
  for (const [, tracker] of trackers) assert.deepEqual(tracker.onStatus(first, true, 0), []);

  let now = 0;
  return steps.flatMap((step, at) => {
    if (typeof step === "number") now += step;
    return trackers.flatMap(([name, tracker]) => {
      const reports = typeof step === "number"
        ? tracker.takeOverdue(now)
        : tracker.onStatus(step[1], step[0] === name, now);
      return reports.map(({ isFenced }) => `${at} ${name} ${isFenced ? "fenced" : "trying"}`);
    });
  });
}

const SHORT = FENCE_DELAY_MS - 1;
const TABLE: Record<string, readonly [readonly Step[], readonly string[]]> = {
  "a quick proof": [
    [["a", SILENT], SHORT, ["a", DEAD], FENCE_DELAY_MS, ["a", DEAD]],
    ["2 a trying", "2 a fenced"],
  ],
  "a late proof": [
    [["a", SILENT], SHORT, ["a", SILENT], 1, FENCE_DELAY_MS, ["a", DEAD]],
    ["3 a trying", "5 a fenced"],
  ],
  "a new manager in between": [
    [["a", SILENT], ["b", SILENT], FENCE_DELAY_MS, ["b", DEAD]],
    ["2 a trying", "3 b fenced"],
  ],
  "two short outages": [
    [["a", SILENT], SHORT, ["a", ONLINE], SHORT, ["a", SILENT], SHORT, ["a", ONLINE], SHORT],
    [],
  ],
  "a second death": [
    [["a", SILENT], ["a", DEAD], ["a", ONLINE], ["b", SILENT], ["b", DEAD]],
    ["1 a trying", "1 a fenced", "4 b trying", "4 b fenced"],
  ],
  "a clean stop": [
    [["a", SILENT], ["a", makeStatus({ state: "dead", proof: "clean-stop" })], FENCE_DELAY_MS],
    [],
  ],
  "a reboot whose last words are lost": [
    [["a", makeStatus({ state: "fence", shutdown: SHUTDOWN })], FENCE_DELAY_MS, ["a", DEAD]],
    [],
  ],
  "a power cut in maintenance": [
    [["a", makeStatus({ state: "fence", maintenance: true })], FENCE_DELAY_MS, ["a", DEAD]],
    [],
  ],
  "a power cut in maintenance, with a guest left": [
    [["a", makeStatus({ state: "fence", maintenance: true }, true)], ["a", DEAD]],
    ["1 a trying", "1 a fenced"],
  ],
};

Deno.test("each fencing is reported once, and a planned or short absence never", () => {
  for (const [name, [steps, expected]] of Object.entries(TABLE)) {
    assert.deepEqual(play(steps), expected, name);
  }
});

Deno.test("a daemon that starts reports only what it decides from then on", () => {
  assert.deepEqual(play([FENCE_DELAY_MS, ["a", DEAD]], DEAD), []);
  assert.deepEqual(play([FENCE_DELAY_MS, ["a", DEAD]], SILENT), ["1 a fenced"]);
});

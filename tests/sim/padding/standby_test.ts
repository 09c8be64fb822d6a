/** A node that shuts down has its follower released first, so that no commit waits for it. */
import assert from "node:assert/strict";
import { type DatabasePlan, drawDatabase, playDatabase } from "../harness/mod.ts";

/** Simulated followers lag for a few writes now and then, and a new writer records its epoch. */
const USUAL_WAIT_MS = 500;

/** Reboots these hosts in turn. The first is the writer, and each leaves all roles to the other. */
function playReboots(hosts: readonly number[], more: Partial<DatabasePlan>) {
  const lines: string[] = [];
  const { violations, longestWaitMs } = playDatabase({
    ...drawDatabase(1),
    shape: { nodes: 2, witness: true, home: true, profile: "standard" },
    instances: 2,
    released: [],
    companions: [],
    world: {},
    faults: [],
    writerFaults: [],
    mutings: [],
    reboots: hosts.map((node, at) => ({ node, at: 40_000 * (at + 1), ms: 20_000 })),
    safetyMs: 40_000 * (hosts.length + 1),
    ...more,
  }, (line) => lines.push(line));
  assert.deepEqual(violations, []);
  return { longestWaitMs, log: lines.join("\n") };
}

for (const engine of ["postgresql", "mariadb"] as const) {
  Deno.test(`no commit of ${engine} waits for a host that reboots, or for its return`, () => {
    for (let seed = 1; seed <= 4; seed++) {
      const { longestWaitMs, log } = playReboots([1, 0, 0], { engine, seed });
      assert.ok(longestWaitMs < USUAL_WAIT_MS, `seed ${seed}: ${longestWaitMs} ms\n${log}`);
      const [before = ""] = log.split("nodeB ha nodeB is shutting down");
      assert.notEqual(before, log);
      assert.match(before, /nodeB is shutting down; current[^]* nodeB stopped following /);
      assert.match(log, /no longer waits for nodeB/);
    }
  });
}

Deno.test("with an older version in either role, a reboot makes commits wait, and loses none", () => {
  for (const older of [0, 1]) {
    assert.ok(playReboots([1], { released: [older] }).longestWaitMs > USUAL_WAIT_MS);
  }
});

Deno.test("nothing confirmed is lost if the writer dies during the release, or while the standby is away", () => {
  for (const afterMs of [6000, 100, 200, 300]) {
    playReboots([], {
      shape: { nodes: 3, witness: false, profile: "fast" },
      reboots: [{ node: 1, at: 5000, ms: 7000 }],
      faults: [{ fault: "power", node: 0, at: 5000 + afterMs, ms: 20_000 }],
      safetyMs: 25_000,
    });
  }
});

/** Seeds that once broke a guarantee, each with its cause; they are replayed in every run. */
import assert from "node:assert/strict";
import {
  drawCopies,
  drawCrowd,
  drawGroups,
  drawPlan,
  drawTieBreak,
  play,
  playCopies,
  playTieBreak,
  withTail,
} from "./harness/mod.ts";

const THREE = { nodes: 3, witness: false, profile: "fast" } as const;
const PAIR = { nodes: 2, witness: true, profile: "fast" } as const;

const KEPT = [
  {
    seed: 2172,
    shape: THREE,
    was: "a large snapshot over a lossy link started over whenever the leader was not heard from",
  },
  {
    seed: 1200111,
    shape: THREE,
    was:
      "the checker rejected a valid proof, because a node that got the beat rejoined with a new id",
  },
] as const;

for (const { seed, shape, was } of KEPT) {
  Deno.test(`seed ${seed} of ${shape.nodes} nodes: ${was}`, () => {
    assert.deepEqual(play(drawPlan(seed, shape)).violations, []);
  });
}

Deno.test("seed 535 of a pair with tail files: the checker rejected a loss that force-single accepts", () => {
  assert.deepEqual(play(withTail(drawPlan(535, PAIR), "all")).violations, []);
});

Deno.test("crowd 10730 of 5 nodes: a manager that lacked the newest decisions blocked itself from getting them", () => {
  const shape = { nodes: 5, witness: false, profile: "fast" } as const;
  assert.deepEqual(play(drawCrowd(10730, shape)).violations, []);
});

const KEPT_GROUPS = [
  {
    seed: 2597,
    shape: THREE,
    was: "a starting resource's dependency exited while the daemon was paused",
  },
  {
    seed: 5002,
    shape: THREE,
    was: "a resource started although its dependency was on a dead node",
  },
  {
    seed: 5156,
    shape: THREE,
    was: "one failed migration kept a VM away from its group",
  },
  {
    seed: 6994,
    shape: THREE,
    was: "a node that returned was assumed to run the resources in its last report",
  },
  {
    seed: 20230,
    shape: PAIR,
    was: "a start no longer waited for its dependency on a silent node",
  },
  {
    seed: 50377,
    shape: THREE,
    was: "a resource stopped while the VM that depends on it was migrating",
  },
  {
    seed: 6245,
    shape: THREE,
    was: "a stop did not wait for a resource on a node that was cut off",
  },
] as const;

for (const { seed, shape, was } of KEPT_GROUPS) {
  Deno.test(`groups ${seed} of ${shape === PAIR ? "a pair" : "3 nodes"}: ${was}`, () => {
    assert.deepEqual(play(drawGroups(seed, shape)).violations, []);
  });
}

const TRIO = { nodes: 2, disks: 3, witness: true, profile: "fast" } as const;
const MOVED = { nodes: 2, disks: 2, witness: true, profile: "fast", apart: true } as const;

const KEPT_DISKS = [
  {
    seed: 5074,
    shape: TRIO,
    was: "a restarted daemon could not re-register on a disk whose target had forgotten it",
  },
  {
    seed: 3085,
    shape: TRIO,
    was: "a node that reached a disk late could not re-register, because it ran new resources",
  },
  {
    seed: 577741713,
    shape: { nodes: 2, disks: 3, witness: true, habits: true, profile: "fast" },
    was: "a restarted daemon that lost its key on two disks stayed unregistered on one for ever",
  },
  {
    seed: 120,
    shape: MOVED,
    was: "a node used a cluster spec that another leader had dropped",
  },
] as const;

for (const { seed, shape, was } of KEPT_DISKS) {
  Deno.test(`seed ${seed} of ${shape.disks} shared disks: ${was}`, () => {
    assert.deepEqual(playTieBreak(drawTieBreak(seed, shape)).violations, []);
  });
}

Deno.test("copies 10067 of 2 nodes: a writer without a lease stayed frozen, so the copies never reconnected", () => {
  assert.deepEqual(playCopies(drawCopies(10067, PAIR)).violations, []);
});

Deno.test("copies 30884 of 2 nodes: DRBD's events came after its request, so an old copy counted as current", () => {
  assert.deepEqual(playCopies(drawCopies(30884, PAIR)).violations, []);
});

Deno.test("copies 34125 of 3 nodes: the target's handler was killed, and the source waited forever", () => {
  assert.deepEqual(
    playCopies(drawCopies(34125, { ...PAIR, nodes: 3, witness: false })).violations,
    [],
  );
});

Deno.test("a writer that was replaced by hand is reported, and the copies reconnect", () => {
  const times = Array.from({ length: 9 }, (_, index) => 8200 + 200 * index);
  const plan = {
    ...drawCopies(4, PAIR),
    ...{ world: {}, faults: [], isForced: false, safetyMs: 16_000 },
    // The other node must ask before the writer does.
    copyFaults: [
      { at: 8000, fault: "line", node: 0, ms: 6000 },
      ...times.map((at) => ({ at, fault: "take", node: 0, ms: 3000 } as const)),
    ] as const,
  };
  assert.deepEqual(playCopies(plan).violations, []);
});

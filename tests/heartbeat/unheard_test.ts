/**
 * Five nodes with any combination of working connections: a node that was proven dead to one of
 * them holds no lease, whether it is alive or not.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { EPOCH, type Instant, instant } from "../../mod/base/time.ts";
import { proofOf } from "../../mod/ha/manager/death.ts";
import { Guard } from "../../mod/ha/node/lease.ts";
import type { MemberHealth } from "../../mod/streams.ts";
import { runsOf } from "../support/runs.ts";
import { cluster, type Node, SEED, TIMING, World } from "./world.ts";

const { beatMs, deadMs, leaseMs, fenceWaitMs } = TIMING;
const NODES = 5;
const HISTORIES = runsOf(200);

/**
 * Which node hears which (one bit for each direction), for how long, and which node restarts first.
 */
const PHASE = fc.record({
  ways: fc.integer({ min: 0, max: 2 ** (NODES * NODES) - 1 }),
  /** Connections are symmetric. */
  even: fc.boolean(),
  ms: fc.constantFrom(beatMs / 2, 3 * beatMs, deadMs, leaseMs, deadMs + fenceWaitMs + 2 * beatMs),
  again: fc.option(fc.integer({ min: 1, max: NODES }), { freq: 6 }),
});
type Phase = typeof PHASE extends fc.Arbitrary<infer T> ? T : never;

/** The periods in which a run of a node held its lease. */
function tenures({ facts }: Node): (readonly [from: Instant, until: Instant])[] {
  const lease = new Guard();
  const found: [Instant, Instant][] = [];
  for (const fact of facts) {
    if (fact.fact !== "heartbeat.proof") continue;
    const at = instant(fact.at);
    if (lease.check(at) === "lapsed") lease.clean();
    if (lease.prove(fact.provenAt, leaseMs, at) === "began") found.push([at, lease.until]);
    const last = found.at(-1);
    if (last !== undefined && lease.held) last[1] = lease.until;
  }
  return found;
}

/** Replays a history; returns how often a living node was proven dead. */
function play(phases: readonly Phase[]): number {
  const world = new World(cluster(NODES)).startAll();
  const lives = world.spec.members.map(({ id }) => world.node(id));
  world.run(5 * beatMs);
  for (const { ways, even, ms, again } of phases) {
    if (again !== null) lives.push(world.start(again, lives.length));
    world.lose = ({ from, to }) => {
      const [a, b] = even && from > to ? [to, from] : [from, to];
      return Math.floor(ways / 2 ** (NODES * (a - 1) + b - 1)) % 2 === 1;
    };
    world.run(ms);
  }
  const held = lives.flatMap((node) => tenures(node).map((tenure) => ({ node, tenure })));
  let proven = 0;
  for (const { id, facts } of lives) {
    for (const fact of facts) {
      if (fact.fact !== "heartbeat.member" || !isDead(fact.health)) continue;
      const { node: of, state, silentUntil } = fact.health;
      if (state === "unheard") proven++;
      for (const { node, tenure: [from, until] } of held) {
        const owns = node.id === of && from <= silentUntil && until > silentUntil;
        const what = `node ${of} is dead to node ${id} by ${silentUntil}, and holds its guard`;
        assert.ok(!owns, `${what} from ${from} to ${until}`);
      }
    }
  }
  return proven;
}

function isDead(health: MemberHealth): boolean {
  const rest = { unguarded: false, words: null, confirmed: true, offAt: null };
  const known = { health, fencedSince: EPOCH, armed: true, storageFenced: false };
  return proofOf({ ...known, ...rest }, TIMING) !== null;
}

Deno.test("no node out of five holds its guard while another has proof of its death", async () => {
  let proven = 0;
  await fc.assert(
    fc.property(fc.array(PHASE, { minLength: 2, maxLength: 6 }), (phases) => {
      proven += play(phases);
    }),
    { seed: SEED, numRuns: HISTORIES },
  );
  assert.ok(proven > HISTORIES / 10, `${proven} times one was proven dead that lives`);
});

/** Generates, from a seed, the plan of a run about a replicated database. @module */
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { timingOf } from "../../../../mod/base/timing.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import { drawLingering, type Lingering } from "../host/lingering.ts";
import type { WorldOptions } from "../../../../mod/sim/options.ts";
import { drawFaults, type Fault } from "../runs/faults.ts";
import type { SimEngine } from "./servers.ts";

/** When a writer begins to linger: at once, or after a switchover has led to this request. */
const MOMENTS = ["rest", "rest", "rest", "rest", "hand-over", "claim", "begin"] as const;

export interface WriterFault extends Lingering {
  readonly during: typeof MOMENTS[number];
}

/** For `ms`, the server on this host cannot send, although its daemon can. */
export interface Muting {
  readonly at: Millis;
  readonly node: number;
  readonly ms: Millis;
}

/** The host shuts down in order, and boots again after `ms`. */
export interface Reboot {
  readonly at: Millis;
  readonly node: number;
  readonly ms: Millis;
}

export interface DatabasePlan {
  readonly seed: number;
  readonly shape: ClusterShape;
  readonly engine: SimEngine;
  /** How many of the nodes have an instance. */
  readonly instances: number;
  /** The indexes of the hosts that run release 0.1.0. */
  readonly released: readonly number[];
  /** What is grouped with the database. A program has no fence, so nothing may move early. */
  readonly companions: readonly ("address" | "program")[];
  readonly world: Partial<WorldOptions>;
  readonly faults: readonly Fault[];
  readonly writerFaults: readonly WriterFault[];
  readonly mutings: readonly Muting[];
  readonly reboots: readonly Reboot[];
  readonly safetyMs: Millis;
}

/** Faults begin after this time, when all instances are current. */
const CALM_MS: Millis = 4500;
const LONGEST_MS: Millis = 5000;
/** Time between two faults of the writer. The second may hit the heir while its predecessor runs. */
const APART_MS = [2500, 7000] as const;

export function drawDatabase(seed: number): DatabasePlan {
  const prng = new Prng(seed * 64 + 60);
  const nodes = prng.pick([2, 2, 2, 2, 3, 3, 3, 3, 3, 4]) ?? 3;
  const shape: ClusterShape = { nodes, witness: nodes === 2, home: nodes === 2, profile: "fast" };
  const engine = prng.chance(0.3) ? "mariadb" : "postgresql";
  const instances = engine === "postgresql" && nodes > 2 && prng.chance(0.7) ? 3 : 2;
  const released = prng.chance(0.2) ? [prng.between(0, instances - 1)] : [];
  const companions = [
    ...prng.chance(0.3) ? ["address" as const] : [],
    ...prng.chance(0.05) ? ["program" as const] : [],
  ];
  const writerFaults = drawWriterFaults(prng, shape);
  const safetyMs = (writerFaults.at(-1)?.at ?? CALM_MS) + LONGEST_MS;
  const faults = drawFaults(prng, {
    nodes,
    witness: false,
    resources: 1,
    count: prng.between(0, 3),
    from: CALM_MS,
    to: safetyMs,
    longest: LONGEST_MS,
  });
  const mutings = Array.from({ length: prng.between(0, 1) }, () => ({
    at: prng.between(CALM_MS, safetyMs),
    node: prng.between(0, instances - 1),
    ms: prng.between(500, LONGEST_MS / 2),
  }));
  // Confirmations must not depend on the watchdog. The companions and the release may.
  const isLate = released.length + companions.length === 0 && prng.chance(0.9);
  const world: Partial<WorldOptions> = {
    netLoss: prng.chance(0.2) ? prng.fraction() * 0.05 : 0.001,
    databaseCommitMs: [0.3, prng.chance(0.2) ? prng.between(10, 100) : 6],
    rebootMs: [500, 2000],
    ...isLate && { watchdogLateMs: [0, LONGEST_MS] },
  };
  // Shortly before a fault of the writer, which may then strike at any step of the release.
  const reboots = writerFaults.filter(() => prng.chance(0.25)).map(({ at }) => ({
    at: at - prng.between(0, 600),
    node: prng.between(0, instances - 1),
    ms: prng.between(500, LONGEST_MS),
  }));
  return {
    seed,
    shape,
    engine,
    instances,
    released,
    companions,
    world,
    faults,
    writerFaults,
    mutings,
    reboots,
    safetyMs,
  };
}

function drawWriterFaults(prng: Prng, { profile }: ClusterShape): readonly WriterFault[] {
  const first = CALM_MS + prng.between(0, 500);
  const times = prng.chance(0.6) ? [first] : [first, first + prng.between(...APART_MS)];
  return times.map((at) => {
    const lingering = drawLingering(prng, at, timingOf(profile).leaseMs);
    const during = prng.pick(MOMENTS) ?? "rest";
    // A request is over within a tenth of a second.
    return during === "rest"
      ? { ...lingering, during }
      : { ...lingering, during, afterMs: prng.between(0, 120), cutMs: 0 };
  });
}

/**
 * Generates, from a seed, the plan for a run that tests a replicated disk: faults of nodes and
 * network (`faults.ts`), faults of the copies, and DRBD commands that an administrator runs
 * manually.
 *
 * @module
 */
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { timingOf } from "../../../../mod/base/timing.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import { type Accident, ACCIDENTS } from "../copies/accidents.ts";
import type { Reboot } from "../copies/reboots.ts";
import { drawLingering, type Lingering } from "../host/lingering.ts";
import type { WorldOptions } from "../../../../mod/sim/options.ts";
import { drawFaults, type Fault } from "./faults.ts";

/**
 * A fault to inject into a replicated disk. The kinds are:
 *
 * - `line`: for `ms`, the replication link is down, although the nodes can still reach each other.
 * - `helper-killed`, `helper-fails`: the helper that queries the daemon exits without a reply, and
 *   the other copy stays unreachable for longer than the daemon may take to notice.
 * - `gap`: when the target of the next resynchronization is complete, but its source has not
 *   reported that yet, the two are cut off from each other for `ms`. `gap-power`: the source also
 *   loses power, once it has continued alone.
 * - `disconnect`: an administrator runs `drbdadm disconnect` on the node.
 * - `take`: an administrator runs `drbdadm primary` on the node, and `drbdadm secondary` after
 *   `ms`.
 * - `force`: the copies are cut off from each other for `ms`, and an administrator runs `drbdadm
 *   primary --force` on the secondary. `resume`: an administrator runs `drbdadm resume-io` on a
 *   writer that is cut off.
 */
export interface CopyFault {
  readonly at: Millis;
  readonly fault: typeof KINDS[number] | typeof FORCED[number];
  readonly node: number;
  readonly ms: Millis;
}

export interface CopyPlan {
  readonly seed: number;
  readonly shape: ClusterShape;
  readonly world: Partial<WorldOptions>;
  readonly faults: readonly Fault[];
  readonly copyFaults: readonly CopyFault[];
  readonly accidents?: readonly Accident[];
  readonly reboots?: readonly Reboot[];
  /** If present, the resources have `recover_on=storage`, and these faults strike the writer. */
  readonly lingerings?: readonly Lingering[];
  /**
   * True if an administrator overrides pentad with manual DRBD commands in this run, in which case
   * the disk's copies are allowed to diverge.
   */
  readonly isForced: boolean;
  readonly safetyMs: Millis;
}

/** Faults begin after this time, when the cluster has formed. */
const CALM_MS = 5000;
/** How long accidents happen in a run that has them. */
const ACCIDENTS_MS = 60_000;
const LONGEST_MS = 15_000;
/**
 * Range for the minimum time that the disk's copies stay disconnected when an administrator
 * overrides pentad with a manual DRBD command.
 */
const FORCED_MS = [6000, 15_000] as const;
const KINDS = [
  ...["line", "helper-killed", "helper-fails", "gap", "gap-power", "disconnect", "take"] as const,
] as const;
const FORCED = ["force", "resume"] as const;

/** In one out of this many runs, an administrator overrides pentad with manual DRBD commands. */
const FORCED_EACH = 5;

export function drawCopies(seed: number, shape: ClusterShape): CopyPlan {
  const prng = new Prng(seed * 64 + 40 + shape.nodes);
  const safetyMs = prng.between(12_000, 30_000);
  const window = { from: CALM_MS, to: safetyMs };
  const { nodes, witness } = shape;
  const faults = drawFaults(prng, {
    ...{ nodes, witness, resources: 1, longest: LONGEST_MS, count: prng.between(1, 8) },
    ...window,
  });
  const copyFaults = Array.from({ length: prng.between(0, 6) }, (): CopyFault => {
    const near = prng.pick(faults.map(({ at }) => at));
    // Place most faults close to another one, because a copy of the disk is most at risk while the
    // cluster is still reacting to an earlier fault.
    const at = near !== undefined && prng.chance(0.6)
      ? Math.min(near + prng.between(0, 5000), safetyMs)
      : prng.between(window.from, window.to);
    return {
      ...{ at, fault: prng.pick(KINDS) ?? "line", node: prng.between(0, 1) },
      ms: Math.round(LONGEST_MS * prng.fraction() * prng.fraction()),
    };
  });
  const isForced = seed % FORCED_EACH === 0;
  const force: CopyFault = {
    ...{ at: prng.between(CALM_MS, safetyMs), fault: prng.pick(FORCED) ?? "force", node: 0 },
    ms: prng.between(...FORCED_MS),
  };
  const world: Partial<WorldOptions> = {
    netLoss: prng.chance(0.3) ? prng.fraction() * 0.1 : 0.001,
    databaseCommitMs: [0.3, prng.chance(0.3) ? prng.between(10, 200) : 6],
    databaseCrashDurable: prng.fraction(),
    rebootMs: [500, 8000],
  };
  return {
    ...{ seed, shape, world, faults, isForced, safetyMs },
    copyFaults: [...copyFaults, ...isForced ? [force] : []].sort((a, b) => a.at - b.at),
  };
}

/** Returns the plan of a run with accidents, and with enough outages to make copies old. */
export function drawAccidents(seed: number, shape: ClusterShape): CopyPlan {
  const prng = new Prng(seed * 64 + 50 + shape.nodes);
  const drawn = () => ({
    at: prng.between(6000, ACCIDENTS_MS),
    node: prng.between(0, 1),
    ms: prng.between(500, 12_000),
  });
  const copyFaults = Array.from({ length: 4 }, () => ({ ...drawn(), fault: "line" } as const));
  const accidents = Array.from(
    { length: prng.between(2, 7) },
    () => ({ ...drawn(), accident: prng.pick(ACCIDENTS) ?? "empty" }),
  );
  return {
    ...drawCopies(seed, shape),
    copyFaults,
    accidents,
    isForced: false,
    safetyMs: ACCIDENTS_MS,
  };
}

/** Returns the plan of a run in which hosts reboot in order, one or both, amid the usual faults. */
export function drawReboots(seed: number, shape: ClusterShape): CopyPlan {
  const prng = new Prng(seed * 64 + 60 + shape.nodes);
  const plan = drawCopies(seed, shape);
  const times = Array.from({ length: 5 }, () => prng.between(CALM_MS, ACCIDENTS_MS - CALM_MS));
  const reboots = times.flatMap((at) =>
    (prng.pick([[0], [1], [0, 1]]) ?? []).map((node): Reboot => ({
      at: at + prng.between(0, 1000),
      node,
      ms: prng.between(500, 5000),
      image: prng.pick([null, null, null, "running", "sealed"] as const) ?? null,
    }))
  );
  const copyFaults = plan.isForced ? [] : plan.copyFaults;
  return { ...plan, copyFaults, reboots, isForced: false, safetyMs: ACCIDENTS_MS };
}

/** Returns the plan of a run in which the disk is taken over while its old writer still runs. */
export function drawRecovery(seed: number, shape: ClusterShape): CopyPlan {
  const prng = new Prng(seed * 64 + 55 + shape.nodes);
  const plan = drawCopies(seed, shape);
  const { leaseMs } = timingOf(shape.profile);
  const lingering = drawLingering(prng, prng.between(leaseMs, 2 * leaseMs), leaseMs);
  const safetyMs = lingering.at + 3 * leaseMs;
  const some = <T extends { readonly at: Millis }>(all: readonly T[]) =>
    all.filter(() => prng.chance(0.25))
      .map((fault) => ({ ...fault, at: prng.between(lingering.at - leaseMs / 2, safetyMs) }));
  return {
    ...plan,
    // With a shared disk as the witness, the manager would wait for the storage proof.
    shape: { ...shape, home: shape.witness },
    world: {
      ...plan.world,
      rebootMs: [500, 2000],
      // Acknowledged writes must not depend on the watchdog.
      ...prng.chance(0.7) && { watchdogLateMs: [leaseMs, 4 * leaseMs] },
    },
    // `exit` would also end the old writer's program, which cannot exit while its write is blocked.
    faults: some(plan.faults).filter(({ fault }) => fault !== "exit" && !fault.startsWith("disk-")),
    copyFaults: plan.isForced ? [] : some(plan.copyFaults),
    lingerings: [lingering],
    isForced: false,
    safetyMs,
  };
}

/** Formats a replication fault as text. */
export function printCopyFault({ at, fault, node, ms }: CopyFault): string {
  return `at ${(at / 1000).toFixed(2)} s: copies ${fault} node=${node} ms=${ms}`;
}

/**
 * Generates, from a seed, the plan for a run that tests shared disks: node and network faults
 * (`faults.ts`), and disk faults.
 *
 * @module
 */
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import { drawFaults, type Fault } from "./faults.ts";
import type { WorldOptions } from "../../../../mod/sim/options.ts";
import type { WitnessMove } from "./witness_moves.ts";

/**
 * One fault of a disk, or of the path to the disk from host `node`; if `node` is null, from all
 * hosts.
 */
export interface DiskFault {
  readonly at: Millis;
  /**
   * `hung`, `failing`: state of the path. `reset`: the target loses power, and with it all
   * registrations and its generation counter. `clear`: an administrator removes all registrations.
   * `misdirected`, `duplicated`, `torn`: the next heartbeat on the disk is written to another
   * node's slot, to both slots, or only in part, but is reported as written. `stale`: hosts read
   * heartbeats as they were when the fault began.
   *
   * The others are only for a witness that is not a disk. `restarted`: it has lost the content of
   * its slots. `full`: it accepts no change. `restored`: it is replaced by a copy that is `ms` old.
   */
  readonly fault:
    | "hung"
    | "failing"
    | "reset"
    | "clear"
    | "misdirected"
    | "duplicated"
    | "torn"
    | "stale"
    | "restarted"
    | "full"
    | "restored";
  readonly disk: number;
  readonly node: number | null;
  readonly ms: Millis;
}

/**
 * A cluster and its number of shared disks. With `habits`, the simulated SCSI targets have the
 * quirks of real storage arrays, which vary with the seed.
 */
export type TieBreakShape = ClusterShape & { readonly disks: number; readonly habits?: boolean };

/**
 * A resource, and the indexes of the shared disks that it uses; an empty list means all of them.
 * If `storage` is true, another node may take it over once its node can no longer write to them.
 */
export interface DiskResource {
  readonly storage: boolean;
  readonly disks: readonly number[];
}

/** The plan of a run that tests shared disks: everything that is drawn from its seed. */
export interface TieBreakPlan {
  readonly seed: number;
  readonly shape: TieBreakShape;
  readonly world: Partial<WorldOptions>;
  readonly resources: readonly DiskResource[];
  readonly faults: readonly Fault[];
  readonly diskFaults: readonly DiskFault[];
  /**
   * The witness changes that an administrator makes. There are none if several disks together form
   * the witness.
   */
  readonly moves: readonly WitnessMove[];
  /** True if the simulated SCSI targets support PREEMPT AND ABORT. */
  readonly aborts: boolean;
  readonly safetyMs: Millis;
}

/** Faults begin after this time, when the cluster has formed. */
const CALM_MS = 6000;
const LONGEST_MS = 12_000;
const LOST_MS = 8000;
const WIPES: readonly DiskFault["fault"][] = ["reset", "clear"];
const FLAWS = ["misdirected", "duplicated", "torn", "stale"] as const;

const NO_DISK: DiskResource = { storage: false, disks: [] };

/** Draws a plan for a cluster with shared disks. */
export function drawTieBreak(seed: number, shape: TieBreakShape): TieBreakPlan {
  const { nodes, disks } = shape;
  const prng = new Prng(seed * 64 + nodes * 8 + disks * 2 + (shape.witness ? 1 : 0));
  const safetyMs = prng.between(14_000, 34_000);
  const lasting = prng.chance(0.5);
  const resources = Array.from({ length: prng.between(1, 3) }, (): DiskResource => {
    const own = Array.from({ length: disks }, (_, at) => at).filter(() => prng.chance(0.6));
    // Let a resource's takeover rely on locking its old node out of the disks (SCSI PREEMPT) only
    // if the SCSI target never loses its reservation keys: the lockout holds only as long as the
    // target remembers it.
    return { storage: lasting && prng.chance(0.7), disks: own };
  });
  const window = { from: CALM_MS, to: safetyMs };
  const faults = drawFaults(prng, {
    ...{ nodes, witness: true, resources: resources.length, longest: LONGEST_MS },
    ...{ ...window, count: prng.between(1, 9) },
  });
  const kinds = ["hung", "hung", "failing", ...lasting ? [] : ["reset", "clear"] as const] as const;
  const diskFaults = Array.from({ length: prng.between(0, 6) }, (): DiskFault => {
    const near = prng.pick(faults.map(({ at }) => at));
    // A disk fault is most dangerous while the cluster is still reacting to another fault.
    const at = near !== undefined && prng.chance(0.6)
      ? Math.min(near + prng.between(0, 3000), safetyMs)
      : prng.between(window.from, window.to);
    return {
      at,
      fault: prng.pick(kinds) ?? "hung",
      disk: prng.between(0, disks - 1),
      node: prng.chance(0.7) ? prng.between(0, nodes - 1) : null,
      ms: Math.round(LONGEST_MS * prng.fraction() * prng.fraction()),
    };
  }).sort((a, b) => a.at - b.at);
  const world: Partial<WorldOptions> = {
    netLoss: prng.chance(0.3) ? prng.fraction() * 0.1 : 0.001,
    timerLateMs: [0, prng.chance(0.2) ? prng.between(10, 60) : 5],
    diskCallMs: [0.2, prng.chance(0.3) ? prng.between(4, 20) : 4],
    diskSlow: prng.chance(0.3) ? 0.05 : 0.002,
    diskHungExecuted: prng.fraction(),
    diskCrashExecuted: prng.fraction(),
    diskCrashTorn: prng.fraction(),
    rebootMs: [500, 8000],
    watchdogPresent: prng.chance(0.9),
  };
  const more = drawMore(new Prng(seed * 64 + nodes * 8 + disks + 32), { shape, ...window });
  const { lost } = more;
  // If the plan cuts a node off or makes it hang (`lost`), omit the faults that erase SCSI
  // reservation keys. Such a node is locked out of the disks immediately only if the takeover of
  // its resources relies on that lockout, which requires that the disks never lose their keys.
  const kept = lost === null
    ? diskFaults
    : diskFaults.filter(({ fault }) => !WIPES.includes(fault));
  const habits = shape.habits === true ? drawHabits(seed) : {};
  return {
    ...{ seed, shape, world: { ...world, ...habits }, safetyMs, aborts: more.aborts },
    moves: shape.apart === true ? drawMoves(seed, { disks, faults, ...window }) : [],
    resources: lost === null ? resources : resources.map((each) => ({ ...each, storage: true })),
    faults: byTime([...faults, ...lost === null ? [] : [lost.fault]]),
    diskFaults: byTime([...kept, ...more.flaws, ...lost?.ways ?? []]),
  };
}

/**
 * Chooses at random which real-world quirks the simulated SCSI targets have: all processes of a
 * host share one I_T nexus, the generation counter also counts registrations that are not listed,
 * and a PREEMPT by the reservation holder removes no registration.
 */
function drawHabits(seed: number): Partial<WorldOptions> {
  const prng = new Prng(seed * 64 + 62);
  if (prng.chance(0.25)) return {};
  return {
    diskOwnNexuses: false,
    diskCounts: prng.between(1, 4),
    diskSpares: prng.chance(0.4),
  };
}

/**
 * Duration of a long witness outage, which is enough for the cluster to remove the witness's vote.
 */
const OUTAGE_MS = 80_000;

/** Draws a plan for a two-node cluster whose witness is not a disk. */
export function drawRemote(seed: number, shape: TieBreakShape): TieBreakPlan {
  const prng = new Prng(seed * 64 + 61);
  const isLong = prng.chance(0.3);
  const safetyMs = isLong ? prng.between(80_000, 160_000) : prng.between(14_000, 34_000);
  const window = { from: CALM_MS, to: safetyMs };
  const resources = Array.from({ length: prng.between(1, 3) }, () => NO_DISK);
  const faults = drawFaults(prng, {
    ...{ nodes: shape.nodes, witness: true, resources: resources.length, longest: LONGEST_MS },
    ...{ ...window, count: prng.between(1, isLong ? 14 : 9) },
  });
  const kinds = ["hung", "failing", "failing", "restarted", "full", "restored"] as const;
  const diskFaults = Array.from({ length: prng.between(0, 8) }, (): DiskFault => {
    const near = prng.pick(faults.map(({ at }) => at));
    const at = near !== undefined && prng.chance(0.6)
      ? Math.min(near + prng.between(0, 3000), safetyMs)
      : prng.between(window.from, window.to);
    const longest = isLong && prng.chance(0.4) ? OUTAGE_MS : LONGEST_MS;
    return {
      ...{ at, fault: prng.pick(kinds) ?? "hung", disk: 0 },
      node: prng.chance(0.6) ? prng.between(0, shape.nodes - 1) : null,
      ms: Math.round(longest * prng.fraction()),
    };
  });
  return {
    ...{ seed, shape, safetyMs, aborts: true, moves: [], resources, faults },
    diskFaults: byTime(diskFaults),
    world: {
      netLoss: prng.chance(0.3) ? prng.fraction() * 0.1 : 0.001,
      diskCallMs: [0.5, prng.chance(0.5) ? prng.between(4, 60) : 4],
      diskSlow: prng.chance(0.3) ? 0.05 : 0.002,
      diskHungExecuted: prng.fraction(),
      diskCrashExecuted: prng.fraction(),
      diskCrashTorn: 0,
      diskOwnNexuses: prng.chance(0.5),
      rebootMs: [500, 8000],
      watchdogPresent: prng.chance(0.9),
    },
  };
}

/** Chooses random witness changes, which are most dangerous around the time of a node fault. */
function drawMoves(
  seed: number,
  { disks, faults, from, to }: {
    readonly disks: number;
    readonly faults: readonly Fault[];
    readonly from: Millis;
    readonly to: Millis;
  },
): WitnessMove[] {
  const prng = new Prng(seed * 64 + 63);
  return Array.from({ length: prng.between(1, 6) }, (): WitnessMove => {
    const near = prng.pick(faults.map(({ at }) => at));
    const at = near !== undefined && prng.chance(0.7)
      ? near + prng.between(-400, 400)
      : prng.between(from, to);
    const disk = prng.chance(0.2) ? null : prng.between(0, disks - 1);
    return { at: Math.min(Math.max(at, from), to), disk };
  });
}

/**
 * Additional faults in a run: corrupted disk blocks, SCSI targets that do not support PREEMPT AND
 * ABORT, and a node that becomes unreachable.
 */
interface More {
  readonly aborts: boolean;
  readonly flaws: readonly DiskFault[];
  /**
   * The faults that make the other nodes lose contact with one node; null if there are none. Either
   * the node is cut off from the others and, for a shorter time, from the shared disks, so that it
   * regains the disks first and finds the others' request there to stop its resources. Or it hangs
   * but its resources keep running, so that only locking it out of the disks stops their writes.
   */
  readonly lost: { readonly fault: Fault; readonly ways: readonly DiskFault[] } | null;
}

function drawMore(
  prng: Prng,
  { shape: { nodes, disks }, from, to }: {
    readonly shape: TieBreakShape;
    readonly from: Millis;
    readonly to: Millis;
  },
): More {
  const flaws = Array.from({ length: prng.between(0, 6) }, (): DiskFault => ({
    at: prng.between(from, to),
    fault: prng.pick(FLAWS) ?? "torn",
    disk: prng.between(0, disks - 1),
    node: prng.chance(0.7) ? prng.between(0, nodes - 1) : null,
    ms: Math.round(LONGEST_MS * prng.fraction() * prng.fraction()),
  }));
  const node = prng.between(0, nodes - 1);
  const at = prng.between(from, Math.max(from, to - LOST_MS));
  const late = prng.between(0, 300);
  const severed = {
    fault: { at, fault: "isolate", node, ms: LOST_MS } as const,
    ways: Array.from({ length: disks }, (_, disk): DiskFault => ({
      ...{ at: at + late, fault: "hung", disk, node },
      ms: prng.between(1500, LOST_MS / 2),
    })),
  };
  const frozen = { fault: { at, fault: "hang", node, ms: LOST_MS / 2 } as const, ways: [] };
  const lost = prng.chance(0.5) ? severed : frozen;
  return { aborts: prng.chance(0.7), flaws, lost: prng.chance(0.4) ? lost : null };
}

function byTime<T extends { readonly at: Millis }>(faults: readonly T[]): T[] {
  return [...faults].sort((a, b) => a.at - b.at);
}

/** Formats a witness change as text. */
export function printMove({ at, disk }: WitnessMove): string {
  return `at ${(at / 1000).toFixed(2)} s: witness ${disk === null ? "none" : `disk ${disk}`}`;
}

/** Formats a disk fault as text. */
export function printDiskFault({ at, fault, disk, node, ms }: DiskFault): string {
  const where = node === null ? "for all" : `for node=${node}`;
  return `at ${(at / 1000).toFixed(2)} s: disk ${disk} ${fault} ${where} ms=${ms}`;
}

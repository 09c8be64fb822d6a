/**
 * The plan of a run, which is drawn from a seed before the run begins: the cluster, the parameters
 * of the simulated world, the faults, and what clients and administrators do.
 *
 * @module
 */
import { drawnResource } from "./resources.ts";
import { Prng } from "../../../../mod/base/prng.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import { drawFaults, drawStoreFaults, type Fault } from "./faults.ts";
import type { DcFault } from "./crowd.ts";
import type { CrowdRule } from "./crowd_decisions.ts";
import type { MemberOrder } from "./membership.ts";
import type { WorldOptions } from "../../../../mod/sim/options.ts";

/** The plan of a run: everything that is drawn from its seed. */
export interface RunPlan {
  readonly seed: number;
  readonly shape: ClusterShape;
  readonly world: Partial<WorldOptions>;
  readonly resources: number;
  /** Number of virtual machines, in addition to `resources`; they may be live-migrated. */
  readonly machines: number;
  readonly clients: number;
  /** Number of clients that all write the same files. */
  readonly contenders: number;
  /** Number of clients whose operations are recorded for the linearizability checker. */
  readonly registers: number;
  /**
   * Number of programs that write files through the FUSE mount. If this and `lockers` are 0,
   * nothing is mounted.
   */
  readonly scribes: number;
  /** Number of programs that increment a counter file on the FUSE mount under a file lock. */
  readonly lockers: number;
  readonly safetyMs: number;
  readonly faults: readonly Fault[];
  /**
   * Administrator commands, with their times: changes to a resource's wanted state, moves, and so
   * on.
   */
  readonly orders: readonly { readonly at: number; readonly order: string }[];
  /** Members that join, leave or stop, and leadership transfers. */
  readonly members: readonly MemberOrder[];
  /** Number of hosts in addition to the initial members. */
  readonly spares: number;
  /**
   * Index of the host that must continue alone, because all others are lost at the end; null if no
   * host is lost.
   */
  readonly force: number | null;
  /** True if nothing fails, so that no node has a reason to stand for election. */
  readonly calm: boolean;
  /**
   * Affinity and ordering rules; used only in runs that test such rules on many resources
   * (`crowd.ts`).
   */
  readonly rules: readonly CrowdRule[];
  /**
   * Faults that hit the HA manager in the middle of its work; used only in runs that test affinity
   * and ordering rules on many resources (`crowd.ts`).
   */
  readonly dc: readonly DcFault[];
  /** Properties of the resources, by index. */
  readonly properties: readonly Readonly<Record<string, string>>[];
  /**
   * The shutdown policy, which decides what happens to resources whose host shuts down; null
   * selects the default policy.
   */
  readonly policy: string | null;
  /** True if resources have instances and followers (`../instances/`). */
  readonly hasInstances?: true;
}

/** Faults begin after this time, when the cluster has formed. */
export const CALM_MS = 6000;
const SAFETY_MS = [20_000, 60_000] as const;

/** Draws a plan from a seed. */
export function drawPlan(seed: number, shape: ClusterShape): RunPlan {
  const prng = new Prng(seed * 4 + (shape.witness ? 1 : 0) + (shape.nodes > 2 ? 2 : 0));
  const safetyMs = prng.between(...SAFETY_MS);
  const resources = prng.between(0, 3);
  const world = drawWorld(prng, new Prng(seed * 4 + 3));
  const members = drawMembers(new Prng(seed * 4 + 2), shape, safetyMs);
  const spares = members.some(({ order }) => order === "join") ? 1 : 0;
  const ask = {
    nodes: shape.nodes + spares,
    witness: shape.witness,
    resources,
    count: prng.between(1, 14),
    from: CALM_MS,
    to: safetyMs,
    longest: 20_000,
  };
  const store = new Prng(seed * 4 + 1_000_003);
  // In half of the runs the databases fail as well, even while members join and leave.
  const suffers = store.chance(0.5);
  const faults = [
    ...drawFaults(prng, ask),
    ...(suffers ? drawStoreFaults(store, ask) : []),
  ].sort((a, b) => a.at - b.at);
  const clients = prng.between(2, 30);
  const contenders = prng.chance(0.5) ? prng.between(2, 6) : 0;
  const wanted = drawOrders(prng, { resources, safetyMs, nodes: shape.nodes });
  // If one node of a two-node cluster stops, the other node needs an election, which it wins with
  // the witness's vote or once the stopped node is back. Such a run therefore cannot be expected to
  // be free of elections.
  const isQuiet = shape.nodes > 2 || members.every(({ order }) => order !== "stop");
  const calm = members.length > 0 && isQuiet && seed % 8 === 0;
  const worst = new Prng(seed * 4 + 3_000_003);
  const isForced = spares === 0 && !calm && worst.chance(0.08);
  // Never disarm HA in a run that ends with one node continuing alone: HA can be rearmed only if
  // every node holds its lease, and the other nodes are gone for good.
  const modes = isForced ? [] : drawModes(new Prng(seed * 4 + 4_000_003), safetyMs);
  const orders = [...wanted, ...modes].sort((a, b) => a.at - b.at);
  const rest = {
    // Never force a node to continue alone in a run with fence devices, because one of them could
    // power on a host that is supposed to be lost for good.
    force: isForced && shape.switches !== true ? worst.between(0, shape.nodes - 1) : null,
    seed,
    shape,
    resources,
    machines: 0,
    clients,
    contenders,
    registers: 2,
    ...drawPrograms(new Prng(seed * 4 + 2_000_003)),
    safetyMs,
    orders,
    members,
    spares,
    calm,
    rules: [],
    dc: [],
    properties: Array.from({ length: resources }, () => ({ max_restart: "2", max_relocate: "2" })),
    policy: null,
  };
  // Disable packet loss in a run without faults, because it would act as a fault: a lost TCP
  // segment can take up to 400 ms to be retransmitted, and a two-node cluster has no majority
  // during that time.
  return calm ? { ...rest, world: { netLoss: 0 }, faults: [] } : { ...rest, world, faults };
}

/** Chooses random administrator commands. */
function drawOrders(
  prng: Prng,
  { resources, safetyMs, nodes }: {
    readonly resources: number;
    readonly safetyMs: number;
    readonly nodes: number;
  },
): RunPlan["orders"] {
  if (resources === 0) return [];
  let at = CALM_MS;
  return Array.from({ length: prng.between(0, 8) }, () => {
    // Some commands come in a burst, so that one arrives while another is still being carried out.
    if (!prng.chance(0.4)) at = prng.between(CALM_MS, safetyMs);
    else at = Math.min(safetyMs, at + prng.between(0, 400));
    const id = drawnResource(prng.between(0, resources - 1));
    const node = `node${"ABCDEFGH".charAt(prng.between(0, nodes - 1))}`;
    const order = prng.pick([
      `migrate ${id} ${node}`,
      `maintenance ${node} on`,
      `maintenance ${node} off`,
      `state ${id} stopped`,
      `state ${id} started`,
    ]);
    return { at, order: order ?? "" };
  }).sort((a, b) => a.at - b.at);
}

/**
 * Chooses random times at which HA is disarmed. In a third of all clusters, HA is disarmed for a
 * while, once or several times, as faults continue.
 */
function drawModes(prng: Prng, safetyMs: number): RunPlan["orders"] {
  if (!prng.chance(0.33)) return [];
  return Array.from({ length: prng.between(1, 3) }, () => {
    const at = prng.between(CALM_MS, safetyMs);
    const ms = prng.chance(0.3) ? prng.between(0, 300) : prng.between(300, 20_000);
    return [{ at, order: "disarm" }, { at: Math.min(safetyMs, at + ms), order: "arm" }];
  }).flat();
}

/**
 * Chooses random parameters of the simulated world; those for the replicated log are drawn from the
 * separate generator `log`.
 */
export function drawWorld(prng: Prng, log: Prng): Partial<WorldOptions> {
  return {
    netLoss: prng.chance(0.3) ? prng.fraction() * 0.1 : 0.001,
    netDuplicate: prng.chance(0.3) ? prng.fraction() * 0.1 : 0.001,
    netReplay: prng.chance(0.3) ? prng.fraction() * 0.05 : 0.0005,
    netDelayMs: [0.1, prng.chance(0.2) ? prng.between(5, 40) : 2],
    timerLateMs: [0, prng.chance(0.2) ? prng.between(10, 60) : 5],
    databaseCommitMs: [0.3, prng.chance(0.2) ? prng.between(10, 60) : 6],
    processStartFails: prng.chance(0.2) ? 0.2 : 0.005,
    processStopHangs: prng.chance(0.2) ? 0.3 : 0.02,
    databaseCrashDurable: prng.fraction(),
    diskCrashTorn: prng.fraction(),
    rebootMs: [500, 8000],
    watchdogPresent: prng.chance(0.9),
    ...drawLog(log),
  };
}

/**
 * Chooses at random how many programs use the FUSE mount; only one in five simulated clusters has
 * it mounted.
 */
function drawPrograms(prng: Prng): Pick<RunPlan, "scribes" | "lockers"> {
  if (!prng.chance(0.2)) return { scribes: 0, lockers: 0 };
  return { scribes: prng.between(0, 3), lockers: prng.between(1, 3) };
}

/**
 * Chooses random membership changes. Half of all clusters of three or more nodes have members
 * that join and leave, and half of all clusters have leadership transfers.
 */
function drawMembers(prng: Prng, shape: ClusterShape, safetyMs: number): MemberOrder[] {
  const orders: MemberOrder[] = [];
  const at = () => prng.between(CALM_MS, safetyMs);
  if (shape.nodes >= 3 && prng.chance(0.5)) {
    const times = Array.from({ length: prng.between(1, 4) }, at).sort((a, b) => a - b);
    for (const [place, time] of times.entries()) {
      orders.push({ at: time, order: place % 2 === 0 ? "join" : "leave", to: null });
    }
  }
  if (shape.nodes >= 2 && prng.chance(0.5)) {
    for (let left = prng.between(1, 5); left > 0; left--) {
      const to = prng.chance(0.5) ? null : prng.between(0, shape.nodes - 1);
      orders.push({ at: at(), order: "transfer", to });
    }
  }
  if (prng.chance(0.3)) {
    for (let left = prng.between(1, 3); left > 0; left--) {
      orders.push({ at: at(), order: "stop", to: prng.between(0, shape.nodes - 1) });
    }
  }
  return orders.sort((a, b) => a.at - b.at);
}

/**
 * Chooses at random how much of its log a node keeps. In half of all clusters it keeps so little
 * that a node that was away needs a snapshot.
 */
function drawLog(prng: Prng): Partial<WorldOptions> {
  if (!prng.chance(0.5)) return {};
  return {
    logTailBytes: prng.between(0, 1500),
    logTailEntries: prng.between(0, 8),
    // Do not make the limit on the log's size any lower. On a slow network, the leader would
    // discard the entries that follow a snapshot before the snapshot has reached the follower.
    logTailBytesMax: prng.between(20_000, 80_000),
    snapshotChunkBytes: prng.between(200, 2000),
  };
}

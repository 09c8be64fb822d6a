/**
 * The faults of a simulated cluster. Their schedule is generated from the seed before the run
 * begins, so that it can be printed, reproduced, and reduced to the faults that trigger a bug.
 *
 * @module
 */
import type { ResourceId } from "../../../../mod/base/id.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { Lie } from "../store/bad_places.ts";
import { SHARED_DISK, type SimCluster } from "../../../../mod/sim/cluster.ts";
import { IO_ERROR } from "../../../../mod/sim/host/database.ts";
import type { TailMoment } from "../tail/host_tail.ts";
import { storeOf } from "../store/mod.ts";

/** One fault, which begins at `at`. If it has a duration `ms`, it ends after that time. */
export type Fault =
  & { readonly at: Millis }
  & (
    | { readonly fault: "crash"; readonly node: number }
    | { readonly fault: "crash-in-step"; readonly node: number; readonly calls: number }
    | { readonly fault: "power"; readonly node: number; readonly ms: Millis }
    | {
      readonly fault: "power-in-step";
      readonly node: number;
      readonly ms: Millis;
      readonly calls: number;
    }
    /**
     * All hosts lose power as soon as the next write is acknowledged, and come back at
     * different times. Only this fault shows whether a majority had the write on disk or merely in
     * memory: if just one host fails, the others still have the write in memory.
     */
    | { readonly fault: "blackout" }
    | { readonly fault: "pause"; readonly node: number; readonly ms: Millis }
    | { readonly fault: "hang"; readonly node: number; readonly ms: Millis }
    | { readonly fault: "isolate"; readonly node: number; readonly ms: Millis }
    | {
      readonly fault: "one-way";
      readonly node: number;
      readonly to: number;
      readonly ms: Millis;
    }
    | { readonly fault: "loss"; readonly node: number; readonly loss: number; readonly ms: Millis }
    | { readonly fault: "slow"; readonly node: number; readonly delay: number; readonly ms: Millis }
    | { readonly fault: "disk-hung"; readonly node: number; readonly ms: Millis }
    | { readonly fault: "disk-failing"; readonly node: number; readonly ms: Millis }
    /**
     * A bit flips in a database that is not in use; with `seal`, the companion file that is used to
     * detect rollbacks is damaged too.
     */
    | { readonly fault: "damage"; readonly node: number; readonly seal: boolean }
    /** The database is copied, and the copy is put back `ms` later. */
    | { readonly fault: "rollback"; readonly node: number; readonly ms: Millis }
    /**
     * A host's own disk fails with EIO. All writes fail for `ms`; if `ms` is 0, only one sync
     * fails, and its data may be durable or not. With `read`, the existing data can no longer be
     * read.
     */
    | {
      readonly fault: "io-error";
      readonly node: number;
      readonly read: boolean;
      readonly ms: Millis;
    }
    /**
     * A database commit is acknowledged, but is lost or overwrites the wrong row. The daemon
     * crashes `ms` later, so that it reads the damaged data when it restarts.
     */
    | { readonly fault: "lie"; readonly node: number; readonly lie: Lie; readonly ms: Millis }
    /** Nothing can be written to a host's own disk for `ms`, because it is full. */
    | { readonly fault: "full"; readonly node: number; readonly ms: Millis }
    /** The power fails during the next write to the tail file, or its next change of epoch. */
    | {
      readonly fault: "power-in-tail";
      readonly node: number;
      readonly during: TailMoment;
      readonly ms: Millis;
    }
    /** The next write to the tail file fails, but the database still works. */
    | { readonly fault: "tail-error"; readonly node: number }
    | { readonly fault: "exit"; readonly resource: number; readonly node?: number }
    | { readonly fault: "sick"; readonly resource: number; readonly node: number }
  );

/** Database faults, which are drawn separately from all other faults. */
type StoreKind = "damage" | "rollback" | "full" | "io-error" | "lie";
/** Faults of the tail file, which `tail_plan.ts` draws. */
type TailKind = "power-in-tail" | "tail-error";
type Kind = Exclude<Fault["fault"], StoreKind | TailKind>;
const STORE_KINDS = ["damage", "rollback", "full", "io-error", "lie", "lie"] as const;
/** Maximum number of database faults in one run. */
const STORE_FAULTS_MAX = 4;

/** How often each kind of fault is drawn, relative to the others. */
const WEIGHTS: Readonly<Record<Kind, number>> = {
  crash: 3,
  "crash-in-step": 3,
  power: 3,
  "power-in-step": 3,
  blackout: 3,
  pause: 3,
  hang: 3,
  isolate: 5,
  "one-way": 2,
  loss: 2,
  slow: 2,
  "disk-hung": 2,
  "disk-failing": 1,
  exit: 2,
  sick: 1,
};
const DISK_KINDS: readonly Kind[] = ["disk-hung", "disk-failing"];

/** What {@link drawFaults} may draw: the number of faults, their targets and their times. */
export interface FaultOptions {
  readonly nodes: number;
  readonly witness: boolean;
  readonly resources: number;
  readonly count: number;
  /** The earliest time at which a fault begins. */
  readonly from: Millis;
  /** The latest time at which a fault begins. */
  readonly to: Millis;
  /** The longest duration of a fault; most are much shorter. */
  readonly longest: Millis;
}

/** Draws a schedule of faults, sorted by time. */
export function drawFaults(prng: Prng, options: FaultOptions): Fault[] {
  const kinds = (Object.keys(WEIGHTS) as Kind[])
    .filter((kind) => options.witness || !DISK_KINDS.includes(kind))
    .filter((kind) => options.resources > 0 || (kind !== "exit" && kind !== "sick"));
  const total = kinds.reduce((sum, kind) => sum + WEIGHTS[kind], 0);
  const drawKind = (): Kind => {
    let left = prng.fraction() * total;
    for (const kind of kinds) {
      left -= WEIGHTS[kind];
      if (left < 0) return kind;
    }
    return "crash";
  };
  const faults: Fault[] = [];
  for (let i = 0; i < options.count; i++) {
    const at = prng.between(options.from, options.to);
    // Schedule some faults close together, so that the second one hits while the cluster is still
    // recovering from the first.
    const near = faults.at(-1);
    const when = near !== undefined && prng.chance(0.4) ? near.at + prng.between(0, 6000) : at;
    faults.push({ ...drawOne(prng, drawKind(), options), at: Math.min(when, options.to) } as Fault);
  }
  return faults.sort((a, b) => a.at - b.at);
}

/**
 * Chooses random database faults. A disk that lies (acknowledges writes but loses them) does no
 * harm until the database is read again. In a two-node cluster with a witness, the node with this
 * disk may at that point be the only one that had all committed data, and only an administrator
 * could get the cluster going again. This fault is therefore never chosen for a cluster with a
 * witness; scripted scenarios cover that case.
 */
export function drawStoreFaults(prng: Prng, options: FaultOptions): Fault[] {
  const { nodes, witness, from, to, longest } = options;
  const drawn = Array.from({ length: prng.between(1, STORE_FAULTS_MAX) }, (): Fault => {
    const at = prng.between(from, to);
    const node = prng.between(0, nodes - 1);
    const fault = prng.pick(STORE_KINDS) ?? "damage";
    if (fault === "damage") return { at, fault, node, seal: prng.chance(0.25) };
    const ms = Math.round(longest * prng.fraction() * prng.fraction());
    if (fault === "io-error") {
      const read = prng.chance(0.3);
      return { at, fault, node, read, ms: prng.chance(0.5) ? 0 : ms };
    }
    if (fault !== "lie") return { at, fault, node, ms };
    return { at, fault, node, lie: prng.chance(0.5) ? "dropped" : "misdirected", ms };
  });
  return drawn.filter(({ fault }) => fault !== "lie" || !witness);
}

/**
 * True if this node's database may be damaged now. Committed data must survive somewhere, so a
 * database is damaged only while all others are intact. In a pair, the seal file (which keeps a
 * copy of the node's term and vote) is not damaged together with the database, because the node
 * could not find out from any other node how it had voted. In a pair with a witness, only the
 * follower's database is damaged, because the leader may have committed data alone.
 */
function maySpare(cluster: SimCluster, at: number, seal: boolean): boolean {
  const members = cluster.all.filter(({ spec }) => spec !== null);
  // Never damage the database of a cluster's only member, because its data exists nowhere else.
  if (members.length < 2 || !members.every(({ host }) => storeOf(host).isWhole)) return false;
  if (cluster.nodes.length > 2) return true;
  if (seal) return false;
  if (cluster.spec.witness === null) return true;
  const { role, leader } = cluster.node(at).runtime?.node.config.view() ?? {};
  const other = cluster.nodes.find((_, index) => index !== at);
  const leads = other?.runtime?.node.config.view().role === "leader";
  return role === "follower" && leader === other?.id && leads === true;
}

function drawOne(prng: Prng, fault: Kind, options: FaultOptions): Record<string, unknown> {
  const { nodes, resources, longest } = options;
  const node = prng.between(0, nodes - 1);
  // Short faults matter as much as long ones: they end while the cluster is still reacting to them.
  const ms = Math.round(longest * prng.fraction() * prng.fraction());
  switch (fault) {
    case "crash-in-step":
      return { fault, node, calls: prng.between(0, 40) };
    case "power":
      return { fault, node, ms };
    case "power-in-step":
      return { fault, node, ms, calls: prng.between(0, 40) };
    case "one-way":
      return { fault, node, to: (node + prng.between(1, Math.max(1, nodes - 1))) % nodes, ms };
    case "loss":
      return { fault, node, loss: Math.round(100 * prng.fraction()) / 100, ms };
    case "slow":
      return { fault, node, delay: Math.round(20 + 3000 * prng.fraction() ** 3), ms };
    case "exit":
      return { fault, resource: prng.between(0, resources - 1) };
    case "sick":
      return { fault, resource: prng.between(0, resources - 1), node };
    case "crash":
      return { fault, node };
    case "blackout":
      return { fault };
    default:
      return { fault, node, ms };
  }
}

/** Formats one fault as text, for example `at 12.30 s: isolate node=1 ms=4000`. */
export function printFault({ at, fault, ...rest }: Fault): string {
  const args = Object.entries(rest).map(([key, value]) => `${key}=${value}`).join(" ");
  return `at ${(at / 1000).toFixed(2)} s: ${fault} ${args}`.trimEnd();
}

/** What {@link strike} needs besides the cluster and the fault. */
export interface Struck {
  readonly resources: readonly ResourceId[];
  /** Calls `run` once, when the next write has been acknowledged. */
  readonly onAcknowledged: (run: () => void) => void;
}

/** Injects a fault now. */
export function strike(cluster: SimCluster, fault: Fault, struck: Struck): void {
  const { resources, onAcknowledged } = struck;
  const { network, disks, plant } = cluster.site;
  const later = "ms" in fault ? (run: () => void) => cluster.world.after(fault.ms, run) : null;
  const host = "node" in fault ? cluster.node(fault.node).host : null;
  switch (fault.fault) {
    case "crash":
      return host?.crashDaemon();
    case "crash-in-step":
      return host?.crashDaemonAfter(fault.calls);
    case "power":
      return host?.powerCut(fault.ms);
    case "power-in-step":
      return host?.powerCutAfter(fault.calls, fault.ms);
    case "blackout":
      return onAcknowledged(() => {
        for (const node of cluster.all) node.host.powerCut();
      });
    case "pause":
      return host?.pauseDaemon(fault.ms);
    case "hang":
      return host?.hang(fault.ms);
    case "isolate":
      return isolate(cluster, fault);
    case "one-way": {
      const way = { from: fault.node, to: fault.to };
      network.cut(way);
      later?.(() => network.mend(way));
      return;
    }
    case "loss":
    case "slow":
      return degrade(cluster, fault);
    case "disk-hung":
    case "disk-failing":
      disks.setPath(fault.node, SHARED_DISK, fault.fault === "disk-hung" ? "hung" : "failing");
      later?.(() => disks.setPath(fault.node, SHARED_DISK, "ok"));
      return;
    case "power-in-tail":
    case "tail-error":
      return armTail(cluster, fault);
    case "damage":
      return damage(cluster, fault);
    case "rollback":
      return rollBack(cluster, fault);
    case "io-error":
      return failDisk(cluster, fault);
    case "lie":
      if (!maySpare(cluster, fault.node, false)) return;
      if (host !== null) storeOf(host).lie(fault.lie);
      later?.(() => host?.crashDaemon());
      return;
    case "full":
      if (host === null) return;
      storeOf(host).failCommits("database or disk is full");
      later?.(() => storeOf(host).failCommits(null));
      return;
    case "exit":
      return plant.crashProcess(
        resources[fault.resource] ?? ("none:none" as ResourceId),
        fault.node,
      );
    case "sick":
      return plant.sicken(
        resources[fault.resource] ?? ("none:none" as ResourceId),
        fault.node,
        "drawn by the seed",
      );
  }
}

function armTail(cluster: SimCluster, fault: Extract<Fault, { fault: TailKind }>): void {
  const { host } = cluster.node(fault.node);
  const { tail } = storeOf(host);
  if (fault.fault === "tail-error") tail.failsOnce = true;
  else tail.trap = { during: fault.during, strike: () => host.powerCut(fault.ms) };
}

/** Flips a bit in the node's database or in its tail file, and makes a new daemon read it. */
function damage(cluster: SimCluster, { node, seal }: Extract<Fault, { fault: "damage" }>): void {
  if (!maySpare(cluster, node, seal)) return;
  const { host } = cluster.node(node);
  const { tail } = storeOf(host);
  const isInTail = !seal && tail.prng.chance(0.5) && tail.damage();
  if (!isInTail) storeOf(host).damage("a row fails its CRC-32", { seal });
  host.crashDaemon();
}

/** Cuts a node off: nothing that it sends arrives, and it receives nothing. */
function isolate(cluster: SimCluster, { node, ms }: Extract<Fault, { fault: "isolate" }>): void {
  const { network } = cluster.site;
  for (const other of cluster.all.keys()) {
    if (other === node) continue;
    for (const [from, to] of [[node, other], [other, node]] as const) {
      network.cut({ from, to });
      cluster.world.after(ms, () => network.mend({ from, to }));
    }
  }
}

/** After `ms`, restores the node's database to its state at the beginning of the fault. */
function rollBack(cluster: SimCluster, { node, ms }: Extract<Fault, { fault: "rollback" }>): void {
  const { host } = cluster.node(node);
  const putBack = storeOf(host).copy();
  cluster.world.after(ms, () => {
    if (!maySpare(cluster, node, false)) return;
    // A database must not be replaced while a daemon uses it.
    host.crashDaemon();
    putBack();
  });
}

function failDisk(
  cluster: SimCluster,
  { node, read, ms }: Extract<Fault, { fault: "io-error" }>,
): void {
  if (!maySpare(cluster, node, false)) return;
  const { host } = cluster.node(node);
  if (read) {
    storeOf(host).damage(IO_ERROR);
    return host.crashDaemon();
  }
  if (ms === 0) return storeOf(host).failOnce();
  storeOf(host).failCommits(IO_ERROR, "damaged");
  cluster.world.after(ms, () => storeOf(host).failCommits(null));
}

function degrade(cluster: SimCluster, fault: Extract<Fault, { fault: "loss" | "slow" }>): void {
  const { network, world } = cluster.site;
  const { netLoss, netDelayMs } = world.options;
  const [worse, usual] = fault.fault === "loss"
    ? [{ loss: fault.loss }, { loss: netLoss }]
    : [{ delayMs: [0, fault.delay] as const }, { delayMs: netDelayMs }];
  for (const other of cluster.all.keys()) {
    if (other === fault.node) continue;
    for (const [from, to] of [[fault.node, other], [other, fault.node]] as const) {
      network.degrade({ from, to }, worse);
      world.after(fault.ms, () => network.degrade({ from, to }, usual));
    }
  }
}

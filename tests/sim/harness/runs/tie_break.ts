/**
 * One simulated run that tests shared disks. Nodes, network and disks fail at random while
 * resources write to the disks, and invariants are checked. Then everything is repaired, and the
 * cluster must settle with every node registered on every disk.
 *
 * @module
 */
import { type ResourceId, resourceId } from "../../../../mod/base/id.ts";
import { Admin } from "../../../../mod/sim/admin.ts";
import { Checks, type Violation } from "../../../../mod/sim/checks.ts";
import { SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { strike } from "./faults.ts";
import { type Area, BLOCK_BYTES } from "../../../../mod/sim/disks/disk.ts";
import type { DiskFault, TieBreakPlan } from "./tie_break_plan.ts";
import { WitnessMoves } from "./witness_moves.ts";
import { Writers } from "./writers.ts";
import { useFaultyStores } from "../store/mod.ts";
import { slotOffset } from "../../../../mod/storage/layout/layout.ts";

/** How long a healed cluster may take to settle. */
const LIVENESS_MS = 60_000;
/**
 * How long a healed cluster may take to settle if its witness is not a disk. This is longer,
 * because the cluster may first have to remove the witness's vote and then grant it again.
 */
const REMOTE_LIVENESS_MS = 180_000;
const LOOK_MS = 500;

/** The result of a run. */
export interface TieBreakResult {
  readonly violations: readonly Violation[];
  readonly trace: number;
  readonly simulatedMs: number;
  readonly takeovers: number;
  /**
   * Number of takeovers in which the old node counted as dead because it had been locked out of the
   * shared disks (SCSI PREEMPT).
   */
  readonly byStorage: number;
  /** How many times a node got the witness vote. */
  readonly votes: number;
  /** How many times a node lost its SCSI reservation key on a shared disk. */
  readonly losses: number;
  /** How many times a node saw that a SCSI target had lost all registered reservation keys. */
  readonly forgotten: number;
  readonly pills: number;
  /**
   * How many times a node was locked out of a disk with a plain SCSI PREEMPT instead of PREEMPT AND
   * ABORT, or another node had to wait because the locked-out node's commands might still take
   * effect.
   */
  readonly unproven: number;
  readonly written: number;
  readonly refused: number;
  /**
   * Number of node, network and disk faults, by kind. A fault that corrupts a disk block is counted
   * twice: when it is injected (`disk torn`) and when it takes effect (`block torn`).
   */
  readonly struck: Readonly<Record<string, number>>;
}

/** Runs a plan and returns the result. `hear` receives each line of the log. */
export function playTieBreak(
  plan: TieBreakPlan,
  hear: (line: string) => void = quiet,
): TieBreakResult {
  return new TieBreakRun(plan, hear).play();
}

function quiet(): void {
  // The default log handler, which discards every line.
}

class TieBreakRun {
  readonly #plan: TieBreakPlan;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #writers: Writers;
  readonly #admin: Admin;
  readonly #witness: WitnessMoves;
  readonly #ids: readonly ResourceId[];
  /** The counters that are reported in the run's result. */
  readonly #counts = {
    takeovers: 0,
    byStorage: 0,
    votes: 0,
    losses: 0,
    forgotten: 0,
    pills: 0,
    unproven: 0,
  };
  readonly #met: Record<string, number> = {};

  constructor(plan: TieBreakPlan, hear: (line: string) => void) {
    this.#plan = plan;
    const { seed, world: options } = plan;
    const shape = { ...plan.shape, aborts: plan.aborts };
    const line = (node: SimNode, stream: string, text: string) =>
      hear(`${(this.#cluster.world.now / 1000).toFixed(3)} ${node.name} ${stream} ${text}`);
    const counts = this.#counts;
    this.#cluster = new SimCluster(seed, {
      shape,
      options,
      events: {
        onFact: (node, fact) => {
          this.#checks.onFact(node, fact);
          if (fact.fact === "storage.witness" && fact.held) counts.votes++;
          if (fact.fact === "storage.lost") counts.losses++;
          if (fact.fact !== "ha.takeover") return;
          counts.takeovers++;
          if (fact.proof === "storage") counts.byStorage++;
        },
        onSaying: (node, { stream, text, routine, because }) => {
          if (because?.code === "storage.forgotten") counts.forgotten++;
          if (because?.code === "storage.pill-read") counts.pills++;
          if (because?.code === "storage.no-abort") counts.unproven++;
          if (!routine) line(node, stream, text);
        },
        onLife: (node, what) => line(node, "host", what),
      },
    });
    useFaultyStores(this.#cluster.site);
    this.#checks = new Checks(this.#cluster);
    this.#admin = new Admin(this.#cluster);
    this.#witness = new WitnessMoves(this.#cluster);
    this.#ids = plan.resources.map((_, at) => resourceId(`exec:r${at}`));
    const disks = new Map(plan.resources.map((resource, at) => {
      const places = resource.disks.length > 0 || plan.shape.home === true
        ? resource.disks
        : this.#allDisks();
      const paths = places.map((place) => this.#cluster.disks[place]?.path ?? "");
      return [this.#ids[at] ?? resourceId("exec:none"), paths] as const;
    }));
    this.#writers = new Writers(this.#cluster, this.#checks, disks);
    for (const [at, { storage }] of plan.resources.entries()) {
      if (storage) this.#checks.writers.add(this.#ids[at] ?? resourceId("exec:none"));
    }
    this.#cluster.site.plant.onChange((id, host, runs) =>
      line(this.#cluster.node(host), "plant", `${id} ${runs ? "runs" : "is gone"}`)
    );
  }

  play(): TieBreakResult {
    const { world } = this.#cluster;
    const { faults, diskFaults, moves, safetyMs } = this.#plan;
    this.#cluster.bootAll();
    world.after(0, () => this.#define());
    const struck = { resources: this.#ids, onAcknowledged: (run: () => void) => run() };
    for (const fault of faults) {
      this.#count(fault.fault);
      world.at(fault.at, () => strike(this.#cluster, fault, struck));
    }
    for (const fault of diskFaults) world.at(fault.at, () => this.#strike(fault));
    for (const move of moves) world.at(move.at, () => this.#witness.order(move));
    this.#runUntil(safetyMs);
    this.#heal();
    const isRemote = this.#plan.shape.home === true;
    const end = safetyMs + (isRemote ? REMOTE_LIVENESS_MS : LIVENESS_MS);
    while (world.now < end && this.#unrest() !== null) this.#runUntil(world.now + LOOK_MS);
    const unrest = this.#unrest();
    if (unrest !== null) this.#checks.fail("a healed cluster comes to rest", unrest);
    const { written, refused } = this.#writers;
    const { violations } = this.#checks;
    return {
      ...{ violations, trace: world.trace, simulatedMs: world.now, written, refused },
      ...this.#counts,
      struck: this.#struck(),
    };
  }

  #count(what: string, times = 1): void {
    this.#met[what] = (this.#met[what] ?? 0) + times;
  }

  #struck(): Record<string, number> {
    for (const { path } of this.#cluster.disks) {
      const disk = this.#cluster.site.disks.disk(path);
      for (const [what, times] of Object.entries(disk?.met ?? {})) {
        this.#count(`block ${what}`, times);
      }
    }
    return this.#met;
  }

  #runUntil(time: number): void {
    const { world } = this.#cluster;
    while (world.now < time && this.#checks.violations.length === 0) {
      world.runUntil(Math.min(time, world.now + LOOK_MS));
      this.#witness.nudge();
    }
  }

  #allDisks(): number[] {
    return this.#cluster.disks.map((_, at) => at);
  }

  #define(): void {
    for (const [at, id] of this.#ids.entries()) {
      const { storage = false, disks = [] } = this.#plan.resources[at] ?? {};
      const uuids = disks.map((place) => this.#cluster.disks[place]?.uuid ?? "");
      this.#admin.set(id, {
        ...{ max_restart: "2", max_relocate: "2", recover_on: storage ? "storage" : "death" },
        ...(uuids.length > 0 ? { luns: uuids.join(",") } : {}),
      });
    }
    this.#admin.apply();
  }

  #strike({ fault, disk, node, ms }: DiskFault): void {
    const { site, all, world } = this.#cluster;
    const path = this.#cluster.disks[disk]?.path ?? "";
    const struck = node === null ? all : [this.#cluster.node(node)];
    const target = site.disks.disk(path);
    this.#count(`disk ${fault}`);
    switch (fault) {
      case "reset":
      case "clear":
        return target?.reservations.wipe({ power: fault === "reset" });
      case "misdirected":
      case "duplicated":
      case "torn":
        return target?.flaw(fault, this.#slots, site.disks.prng);
      case "stale":
        target?.stale(this.#slots, new Set(struck.map(({ host }) => host.index)));
        world.after(ms, () => target?.stale(null));
        return;
      case "restarted":
        return target?.forget(this.#slots);
      case "full":
        if (target === null) return;
        target.isFull = true;
        world.after(ms, () => target.isFull = false);
        return;
      case "restored": {
        const copy = target?.copy();
        if (copy === undefined) return;
        const hosts = all.map(({ host }) => host.index);
        world.after(ms, () => {
          if (target?.restore(copy, hosts) === true) this.#count("witness went back");
        });
        return;
      }
    }
    for (const { host } of struck) {
      site.disks.setPath(host.index, path, fault);
      world.after(ms, () => site.disks.setPath(host.index, path, "ok"));
    }
  }

  /** The area of a disk that holds the nodes' heartbeats. */
  get #slots(): Area {
    const ids = this.#cluster.all.map(({ id }) => id);
    return {
      from: slotOffset(Math.min(...ids)),
      to: slotOffset(Math.max(...ids)) + BLOCK_BYTES,
    };
  }

  /** Repairs everything and powers all hosts on. */
  #heal(): void {
    const { site, all } = this.#cluster;
    for (const { path } of this.#cluster.disks) {
      const disk = site.disks.disk(path);
      disk?.stale(null);
      if (disk !== null) disk.isFull = false;
    }
    site.network.heal();
    site.disks.heal();
    for (const { host } of all) {
      host.powerOn();
      for (const id of this.#ids) site.plant.sicken(id, host.index, null);
    }
  }

  /** Why the cluster has not settled yet; null if it has. */
  #unrest(): string | null {
    if (this.#checks.violations.length > 0) return null;
    for (const { name, runtime } of this.#cluster.all) {
      if (runtime === null) return `${name} is not running`;
      if (runtime.board.view?.quorate !== true) return `${name} has no quorum`;
      if (runtime.board.position?.writable !== true) return `${name} cannot write`;
      if (!runtime.node.ha.view().guard.held) return `${name} does not hold its lease`;
      if (this.#plan.shape.home === true && runtime.spec.witness === null) {
        return `${name} has no witness, although both nodes can reach it`;
      }
      const [worst] = runtime.node.storage.view().degraded;
      if (worst !== undefined) return `${name}: ${worst}`;
    }
    const unmoved = this.#witness.unrest();
    if (unmoved !== null) return unmoved;
    const shown = this.#cluster.node(0).runtime?.node.ha.view().resources ?? [];
    for (const id of this.#ids) {
      const runs = this.#cluster.site.plant.running().get(id)?.size ?? 0;
      const known = shown.find((each) => each.id === id);
      // A resource that failed on every node has been abandoned, which is a valid final state.
      if (runs !== 1 && known?.state !== "error") return `${id} is running on ${runs} nodes`;
    }
    return null;
  }
}

/**
 * One simulated run. In the safety phase, the cluster has to cope with clients, commands and
 * faults. In the liveness phase, everything is repaired, and the cluster must settle completely.
 *
 * @module
 */
import { type ResourceId, resourceId } from "../../../../mod/base/id.ts";
import { Admin } from "../../../../mod/sim/admin.ts";
import { runResources } from "./resources.ts";
import { Checks, type Violation } from "../../../../mod/sim/checks.ts";
import { Clients } from "./clients.ts";
import { Contenders } from "./contenders.ts";
import { SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { Crowd } from "./crowd.ts";
import { strike, type Struck } from "./faults.ts";
import { Forced } from "./forced.ts";
import { InstanceChecks } from "../instances/checks.ts";
import { Membership } from "./membership.ts";
import { Mounts } from "../fuse/mounts.ts";
import { noTailCounts, type TailCounts } from "../tail/host_tail.ts";
import { RESTART_MS } from "../../../../mod/base/timing.ts";
import { CALM_MS, type RunPlan } from "./plan.ts";
import { fenceAll } from "./power_faults.ts";
import { type Recorded, Registers } from "./registers.ts";
import { mountTree } from "../fuse/mounted_tree.ts";
import { storeOf, useFaultyStores } from "../store/mod.ts";

/** The result of a run. */
export interface RunResult extends Readonly<TailCounts> {
  readonly violations: readonly Violation[];
  /** Hash of everything that happened in the run; equal runs have equal hashes. */
  readonly trace: number;
  readonly simulatedMs: number;
  readonly events: number;
  readonly acknowledged: number;
  readonly starts: number;
  readonly takeovers: number;
  /** Number of snapshots that nodes installed from other nodes. */
  readonly snapshots: number;
  /** Number of databases that were lost and recovered from the other nodes. */
  readonly recoveries: number;
  /** How many times a program has incremented the number in a file under a lock. */
  readonly sections: number;
  /** How many times a fault hit an HA manager in the middle of its work. */
  readonly struck: number;
  /** The clients' recorded operations and their results, for the linearizability checker. */
  readonly history: readonly Recorded[];
}

/** How long a healed cluster may take to settle. */
const LIVENESS_MS = 60_000;
/**
 * Maximum packet loss of a healed network. With higher loss, the leader would change too often for
 * a snapshot transfer to finish, because the simulation sends snapshots in hundreds of tiny chunks.
 */
const HEALED_LOSS_MAX = 0.02;
/** Number of additional clients to start after one node was forced to continue alone. */
const CLIENTS_ALONE = 3;
/** How often to check for clients that have waited too long. */
const NUDGE_MS = 500;

/** Runs a plan and returns the result. `hear` receives each line of the log. */
export function play(plan: RunPlan, hear: (line: string) => void = quiet): RunResult {
  return new Run(plan, hear).play();
}

function quiet(): void {
  // The default log handler, which discards every line.
}

class Run {
  readonly #plan: RunPlan;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #clients: Clients;
  readonly #contenders: Contenders;
  readonly #registers: Registers;
  readonly #mounts: Mounts;
  readonly #ids: readonly ResourceId[];
  readonly #admin: Admin;
  readonly #membership: Membership;
  readonly #forced: Forced;
  readonly #crowd: Crowd;
  readonly #instances: InstanceChecks | null;
  /** The highest term right after the cluster formed. */
  #calmTerm = 0;
  /** Number of leadership handovers; each one may start a new term. */
  #handed = 0;
  #starts = 0;
  #takeovers = 0;
  #snapshots = 0;
  #recoveries = 0;

  constructor(plan: RunPlan, hear: (line: string) => void) {
    this.#plan = plan;
    const { seed, shape, world } = plan;
    const line = (node: SimNode, stream: string, text: string) =>
      hear(`${(this.#cluster.world.now / 1000).toFixed(3)} ${node.name} ${stream} ${text}`);
    this.#cluster = new SimCluster(seed, {
      shape,
      options: world,
      spares: plan.spares,
      events: {
        onFact: (node, fact) => {
          this.#checks.onFact(node, fact);
          this.#clients.onFact(node, fact);
          this.#contenders.onFact(node, fact);
          this.#registers.onFact(node, fact);
          this.#membership.onFact(node, fact);
          this.#forced.onFact(node, fact);
          this.#crowd.onFact(node, fact);
          if (fact.fact === "ha.takeover") this.#takeovers++;
        },
        onSaying: (node, saying) => {
          const { stream, text, routine, because } = saying;
          if (stream === "config" && text.startsWith("snapshot=")) this.#snapshots++;
          if (stream === "config" && text === "recovered") this.#recoveries++;
          // Count leadership transfers, which happen on command or when the leader is in
          // maintenance.
          if (because?.code === "config.hands-over") this.#handed++;
          if (!routine) line(node, stream, text);
          this.#crowd.onSaying(node, saying);
        },
        onLife: (node, what) => {
          this.#instances?.onLife(node);
          line(node, "host", what);
        },
      },
    });
    useFaultyStores(this.#cluster.site);
    if (plan.scribes + plan.lockers > 0) mountTree(this.#cluster);
    this.#checks = new Checks(this.#cluster);
    for (const node of this.#cluster.all) {
      storeOf(node.host).tail.onViolation = (what) => {
        this.#checks.fail("a log is recovered as it was written", `${node.name}: ${what}`);
      };
    }
    this.#clients = new Clients(this.#cluster, this.#checks);
    this.#contenders = new Contenders(this.#cluster, this.#checks, plan.contenders);
    this.#mounts = new Mounts(this.#cluster, this.#checks, plan);
    this.#registers = new Registers(this.#cluster, plan.registers, CALM_MS);
    this.#admin = new Admin(this.#cluster);
    this.#membership = new Membership(this.#cluster, this.#admin);
    this.#forced = new Forced(this.#cluster, this.#checks, this.#admin);
    this.#forced.onDone = () => this.#goOn();
    this.#ids = runResources(plan);
    const { rules, dc, policy } = plan;
    const whole = { checks: this.#checks, admin: this.#admin, ids: this.#ids };
    const parts = { ...whole, rules, dc, policy };
    this.#crowd = new Crowd(this.#cluster, parts, this.#strikes());
    this.#instances = plan.hasInstances ? new InstanceChecks(this.#cluster, parts) : null;
    this.#cluster.site.plant.onChange((id, host, runs) => {
      if (runs) this.#starts++;
      line(this.#cluster.node(host), "plant", `${id} ${runs ? "runs" : "is gone"}`);
    });
  }

  play(): RunResult {
    const { world } = this.#cluster;
    const { faults, orders, members, safetyMs, clients } = this.#plan;
    this.#cluster.bootAll();
    world.after(0, () => this.#define());
    const struck = this.#strikes();
    for (const fault of faults) world.at(fault.at, () => strike(this.#cluster, fault, struck));
    for (const { at, order } of orders) world.at(at, () => this.#order(order));
    for (const each of members) world.at(each.at, () => this.#membership.obey(each));
    world.at(CALM_MS, () => this.#calmTerm = this.#term());
    for (let i = 0; i < clients; i++) {
      world.at(500 + i * safetyMs / clients, () => this.#clients.begin());
    }
    this.#runUntil(safetyMs);
    const { force } = this.#plan;
    if (force !== null) this.#forced.begin(this.#cluster.node(force));
    this.#heal();
    // A host that fails during an announced restart waits for the prolonged lease when it is back.
    const restarts = this.#plan.members.some((each) => "how" in each && each.how === "restart");
    const end = safetyMs + LIVENESS_MS + (restarts ? RESTART_MS : 0);
    while (world.now < end && this.#unrest() !== null) {
      this.#arm();
      this.#runUntil(world.now + NUDGE_MS);
    }
    const unrest = this.#unrest();
    if (unrest !== null) this.#checks.fail("a healed cluster comes to rest", unrest);
    else {
      this.#clients.verify(this.#present());
      if (this.#forced.survivor === null) this.#verifyWhole();
    }
    return {
      violations: this.#checks.violations,
      trace: world.trace,
      simulatedMs: world.now,
      events: world.events,
      acknowledged: this.#clients.acknowledged,
      starts: this.#starts,
      takeovers: this.#takeovers,
      snapshots: this.#snapshots,
      recoveries: this.#recoveries,
      sections: this.#mounts.sections,
      struck: this.#crowd.struck,
      ...this.#tailCounts(),
      history: this.#forced.survivor === null ? this.#registers.history : [],
    };
  }

  #tailCounts(): TailCounts {
    const sums = noTailCounts();
    for (const key of Object.keys(sums) as (keyof TailCounts)[]) {
      for (const { host } of this.#cluster.all) sums[key] += storeOf(host).tail.counts[key];
    }
    return sums;
  }

  #strikes(): Struck {
    const onAcknowledged = (run: () => void) => this.#clients.onAcknowledged(run);
    return { resources: this.#ids, onAcknowledged };
  }

  #runUntil(time: number): void {
    const { world } = this.#cluster;
    while (world.now < time && this.#checks.violations.length === 0) {
      world.runUntil(Math.min(time, world.now + NUDGE_MS));
      this.#clients.nudge();
      this.#contenders.nudge();
      this.#registers.nudge();
      this.#mounts.nudge();
      this.#membership.nudge();
      this.#forced.nudge();
    }
  }

  /** Repairs everything and powers all hosts on. */
  #heal(): void {
    const { site, all } = this.#cluster;
    this.#clients.calm();
    this.#contenders.calm();
    this.#registers.calm();
    this.#mounts.calm();
    this.#crowd.calm();
    site.network.heal(HEALED_LOSS_MAX);
    site.disks.heal();
    site.power.heal();
    site.plant.migrationsFail = false;
    for (const node of all) {
      if (node.spec !== null) node.host.powerOn();
      storeOf(node.host).failCommits(null);
      storeOf(node.host).tail.trap = null;
      for (const id of this.#ids) site.plant.sicken(id, node.host.index, null);
    }
  }

  /** Arms HA again if it was left disarmed, because the cluster could not settle otherwise. */
  #arm(): void {
    const modes = this.#present().map(({ runtime }) => runtime?.node.ha.view().mode);
    if (modes.includes("disarmed")) this.#admin.order("arm");
  }

  /** Why the cluster has not settled yet; null if it has. */
  #unrest(): string | null {
    if (this.#checks.violations.length > 0) return null;
    const moving = this.#membership.unrest() ?? this.#forced.unrest();
    if (moving !== null) return moving;
    const runtimes = this.#present().map(({ runtime }) => runtime);
    for (const { name, runtime } of this.#present()) {
      if (runtime === null) return `${name} is not running`;
      if (runtime.board.view?.quorate !== true) return `${name} has no quorum`;
      if (runtime.board.position?.writable !== true) return `${name} cannot write`;
      if (!runtime.node.ha.view().guard.held) return `${name} does not hold its lease`;
    }
    const open = this.#clients.open() + this.#contenders.open() + this.#registers.open();
    // A client that asked a host that is lost for good never gets an answer.
    if (open > 0 && this.#forced.survivor === null) {
      return `${open} clients are still waiting for an answer`;
    }
    if (this.#mounts.open() > 0) {
      return `${this.#mounts.open()} programs are still waiting for an answer`;
    }
    const views = runtimes.map((runtime) => runtime?.node.config.view());
    if (views.some((view) => view?.recovering !== null)) return "a replica is still recovering";
    if (new Set(views.map((view) => `${view?.applied} ${view?.stateCrc}`)).size !== 1) {
      return "replicas are not equal";
    }
    return this.#resourceUnrest();
  }

  #resourceUnrest(): string | null {
    const ha = this.#present()[0]?.runtime?.node.ha.view();
    if (ha !== undefined && this.#instances !== null) {
      return this.#crowd.unrest(ha) ?? this.#instances.unrest(ha, this.#present());
    }
    const nodes = ha?.nodes ?? [];
    const able = nodes.filter((node) => node.state === "online" && !node.maintenance).length;
    for (const id of this.#ids) {
      const runs = this.#cluster.site.plant.running().get(id)?.size ?? 0;
      const shown = ha?.resources.find((each) => each.id === id);
      // An ignored resource is managed manually, so it does not matter whether it runs.
      if (shown?.wanted === "ignored") continue;
      const wanted = shown?.wanted === "started";
      // A resource that failed on every node has been abandoned, which is a valid final state.
      const given = shown?.state === "error" || this.#crowd.excuses(id, ha?.resources ?? []);
      if (wanted && !given && runs !== 1 && able > 0) {
        return `${id} is running on ${runs} nodes, but is shown as ${shown?.state}: ` +
          `${shown?.reason}`;
      }
      if (!wanted && runs !== 0) return `${id} is running, but should be stopped`;
    }
    return ha === undefined ? null : this.#crowd.unrest(ha);
  }

  /** The nodes that must be running at the end. */
  #present(): readonly SimNode[] {
    const { survivor } = this.#forced;
    return survivor === null ? this.#membership.present() : [survivor];
  }

  /**
   * Called when one node continues alone. Earlier changes may be lost, but all changes that are
   * acknowledged from now on must be kept.
   */
  #goOn(): void {
    const { survivor } = this.#forced;
    if (survivor !== null) {
      this.#clients.forgive(survivor);
      this.#mounts.forgive(survivor);
    }
    this.#crowd.forget();
    for (let more = 0; more < CLIENTS_ALONE; more++) this.#clients.begin();
  }

  #verifyWhole(): void {
    this.#contenders.verify();
    this.#mounts.verify();
    this.#verifyCalm();
  }

  #term(): number {
    const terms = this.#cluster.nodes.map((node) => node.runtime?.node.config.view().term ?? 0);
    return Math.max(...terms);
  }

  /** Checks that, in a run without faults, new terms were caused only by leadership handovers. */
  #verifyCalm(): void {
    const risen = this.#term() - this.#calmTerm;
    const handed = this.#handed;
    const { stranded } = this.#membership;
    if (!this.#plan.calm || risen <= handed + stranded) return;
    const what =
      `${risen} terms began, with ${handed} leadership handovers and ${stranded} failed ones`;
    this.#checks.fail("a healthy leader is not disturbed", what);
  }

  #order(order: string): void {
    const [verb, id, state] = order.split(" ");
    if (verb === "remove") this.#admin.remove(resourceId(id ?? ""));
    else if (verb === "instances") {
      this.#admin.set(resourceId(id ?? ""), { instances: state ?? "" });
    } else if (verb === "chase") {
      return this.#crowd.chase(resourceId(id ?? ""), resourceId(state ?? ""));
    } else if (verb !== "state") return this.#admin.order(order);
    else for (const each of (id ?? "").split(",")) this.#set(resourceId(each), state ?? "started");
    this.#admin.apply();
  }

  #set(id: ResourceId, state: string): void {
    this.#admin.set(id, { ...this.#plan.properties[this.#ids.indexOf(id)], state });
  }

  #define(): void {
    const { shape, safetyMs } = this.#plan;
    if (shape.switches === true) fenceAll(this.#cluster, this.#admin, safetyMs);
    for (const [at, id] of this.#ids.entries()) {
      this.#set(id, "started");
      const [kind, number] = id.split(":");
      const { name } = this.#cluster.node(at % this.#plan.shape.nodes);
      const path = `nodes/${name}/qemu-server/${number}.conf`;
      if (kind === "vm") this.#admin.write(path, "memory: 64\n");
    }
    if (this.#ids.length > 0) this.#crowd.define(() => this.#admin.apply());
  }
}

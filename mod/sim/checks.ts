/**
 * Checks invariants as events happen: both in what the nodes report and in the true state of the
 * simulated hosts, which no node can see.
 *
 * @module
 */
import { formatCrc } from "../base/codec/checksum.ts";
import { memberOf, voters } from "../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../base/id.ts";
import { type Instant, type Millis } from "../base/time.ts";
import { RESTART_MS, timingOf } from "../base/timing.ts";
import { parseStatus, STATUS_FILE } from "../ha/files/manager_status.ts";
import type { Fact } from "../streams.ts";
import type { SimCluster, SimNode } from "./cluster.ts";
import { InstanceLimits } from "./instances/limits.ts";

/** Allows for rounding in conversions between the clocks of hosts and virtual time. */
const ROUNDING_MS = 0.01;

/** A violated invariant. */
export interface Violation {
  /** Virtual time in milliseconds at which the violation was found. */
  readonly at: number;
  readonly rule: string;
  readonly what: string;
}

/** Checks the invariants of one simulated cluster. */
export class Checks {
  readonly violations: Violation[] = [];
  /**
   * Resources that are allowed to run on two hosts at once, provided that only the instance started
   * last can write.
   */
  readonly writers = new Set<ResourceId>();
  readonly limits = new InstanceLimits();
  readonly #cluster: SimCluster;
  readonly #leaders = new Map<number, NodeId>();
  /** CRC chain of the committed log, by log index, as first reported by any node. */
  readonly #chains = new Map<number, number>();
  /** Rolling CRC of the configuration tree, by applied log index, as first reported by any node. */
  readonly #crcs = new Map<number, number>();
  /**
   * Content hash of the tree and its locks, by applied log index, as first reported by any node.
   */
  readonly #contents = new Map<number, number>();
  /**
   * Nodes whose content a scenario changed on purpose; reports that they have diverged are
   * expected.
   */
  readonly #drifted = new Set<SimNode>();
  /**
   * Virtual time at which host `from` sent the newest heartbeat that host `to` received. The key is
   * `to from`.
   */
  readonly #got = new Map<string, Millis>();
  readonly #leaseAt = new Map<NodeId, Instant>();
  /**
   * The node that an administrator forced to continue alone; null if there is none. Nodes that are
   * missing from its cluster spec belong to another cluster, so they are not compared with it.
   */
  #era: SimNode | null = null;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    const { plant } = cluster.site;
    plant.onChange((id, host, runs) => runs && this.#onStart(id, host));
    plant.onPast = (id, host) => {
      this.fail("outdated memory is never resumed", `${id} on host ${host}`);
    };
    cluster.site.udp.onReceive = ({ from, to }, sentAt) => {
      const key = `${to} ${from}`;
      this.#got.set(key, Math.max(this.#got.get(key) ?? 0, sentAt));
    };
    for (const node of cluster.all) {
      node.host.watchdog.onPet = () => this.#onPet(node);
    }
  }

  /** Virtual time at which this node sent the newest heartbeat that any other host received. */
  lastHeard({ host }: SimNode): Millis {
    const others = this.#cluster.all.filter((each) => each.host !== host);
    const got = others.map((each) =>
      this.#got.get(`${each.host.index} ${host.index}`) ?? -Infinity
    );
    return Math.max(...got);
  }

  /** Checks each fact (notification) that a node emits. */
  onFact(node: SimNode, fact: Fact): void {
    if (fact.fact === "config.position") this.#onPosition(node, fact.position);
    else if (fact.fact === "config.applied") this.limits.onApplied(fact.changes);
    else if (fact.fact === "ha.takeover") this.#onTakeover(node, fact);
    else if (fact.fact === "heartbeat.proof") this.#onProof(node, fact.provenAt);
    else if (fact.fact === "heartbeat.lease") this.#onLease(node, fact.provenAt);
    else if (fact.fact === "ha.guard" && fact.state === "held") this.#onHeldUntil(node, fact);
    else if (fact.fact === "config.diverged" && this.#drifted.size === 0) {
      this.fail("replicas are equal", `${node.name} reports that node ${fact.node} diverged`);
    }
  }

  /**
   * Verifies a node's claim that a majority has received its heartbeats from `provenAt` or later.
   */
  #onProof(node: SimNode, provenAt: Instant): void {
    const share = this.#shareThatGot(node, provenAt);
    if (share > 1 / 2) return;
    this.fail(
      "a proof is true",
      `${node.name}: a majority received nothing that it sent at ${provenAt} or later`,
    );
  }

  /**
   * Checks the node's claim to a lease: at least half of the voters must have received a packet
   * that it sent at `provenAt` or later, so that no majority can have missed all of them.
   */
  #onLease(node: SimNode, provenAt: Instant): void {
    this.#leaseAt.set(node.id, provenAt);
    if (this.#shareThatGot(node, provenAt) >= 1 / 2) return;
    this.fail(
      "a lease is true",
      `${node.name}: a majority missed everything that it sent at ${provenAt} or later`,
    );
  }

  /**
   * Returns the fraction of voters that received a packet that the node sent at `provenAt` or
   * later. If there is a shared disk or another witness, returns 1, because the node's claim may
   * then rest on the disk or the witness instead of on heartbeats.
   */
  #shareThatGot(node: SimNode, provenAt: Instant): number {
    const spec = node.runtime?.spec ?? this.#cluster.spec;
    if (spec.witness !== null || this.#cluster.disks.length > 0) return 1;
    const ids = voters(spec).map(({ id }) => id);
    const sentAt = node.host.clock.worldTime(provenAt);
    const heard = ids.filter((id) => {
      // A voter has two hosts if it was cloned.
      const hosts = this.#cluster.all.filter((each) => each.id === id).map(({ host }) => host);
      // No host has this voter's ID any more: it has left, and may have rejoined under another ID.
      // Which heartbeats it received is unknown, so assume that it received all of them.
      if (hosts.length === 0) return true;
      return hosts.some((host) => {
        const got = this.#got.get(`${host.index} ${node.host.index}`) ?? -Infinity;
        return host === node.host || got >= sentAt - ROUNDING_MS;
      });
    });
    return heard.length / ids.length;
  }

  #onHeldUntil(node: SimNode, { until, because }: Extract<Fact, { fact: "ha.guard" }>): void {
    const { leaseMs } = timingOf((node.runtime ?? this.#cluster).spec.profile);
    const provenAt = this.#leaseAt.get(node.id) ?? -Infinity;
    const longerMs = because.code === "ha.restart-announced" ? RESTART_MS : 0;
    if (until <= provenAt + leaseMs + longerMs + ROUNDING_MS) return;
    if (this.#isMarkedSoleOwner(node)) return;
    this.fail(
      "a lease ends soon enough after the heartbeat that proved it",
      `${node.name} holds its lease for too long`,
    );
  }

  /** True if the node's own replica grants it the right, and no newer one relies on its lease. */
  #isMarkedSoleOwner(node: SimNode): boolean {
    const entryOn = ({ runtime }: SimNode) => {
      const bytes = runtime?.node.config.read(STATUS_FILE) ?? null;
      return bytes === null ? undefined : parseStatus(bytes)?.nodes.get(node.id);
    };
    const appliedOn = ({ runtime }: SimNode) => runtime?.node.config.applied ?? 0;
    const newer = this.#cluster.all.filter((each) => appliedOn(each) > appliedOn(node));
    return entryOn(node)?.sole === "granted" && newer.every((each) => entryOn(each)?.unguarded);
  }

  fail(rule: string, what: string): void {
    this.violations.push({ at: this.#cluster.world.now, rule, what });
  }

  /**
   * Called when an administrator makes this node continue alone. Log entries that only the other
   * nodes had may then be lost.
   */
  allowLoss(node: SimNode): void {
    this.#era = node;
    this.#chains.clear();
    this.#crcs.clear();
    this.#contents.clear();
    this.#leaders.clear();
  }

  /** Called when a fault changes this node's database on purpose. */
  allowDrift(node: SimNode): void {
    this.#drifted.add(node);
  }

  #onPosition(
    node: SimNode,
    { term, committed, applied, crc32 }: Extract<Fact, { fact: "config.position" }>["position"],
  ): void {
    const view = node.runtime?.node.config.view();
    const era = this.#era?.runtime?.spec ?? null;
    if (view === undefined || (era !== null && memberOf(era, node.id) === undefined)) return;
    if (view.role === "leader" && view.term === term) {
      const other = this.#leaders.get(term) ?? node.id;
      this.#leaders.set(term, other);
      if (other !== node.id) {
        this.fail("one leader per term", `nodes ${other} and ${node.id} lead term ${term}`);
      }
    }
    if (view.recovering !== null && (view.role === "leader" || view.role === "candidate")) {
      this.fail(
        "a recovering replica does not stand for election",
        `${node.name} is ${view.role} of term ${term}`,
      );
    }
    if (view.committed === committed) {
      this.#same(this.#chains, "committed logs are equal", {
        node,
        index: committed,
        crc: view.committedChain,
      });
    }
    this.#same(this.#crcs, "replicas are equal", { node, index: applied, crc: crc32 });
    if (view.applied !== applied || this.#drifted.has(node)) return;
    this.#same(this.#contents, "contents are equal", { node, index: applied, crc: view.content });
  }

  #same(
    known: Map<number, number>,
    rule: string,
    { node, index, crc }: { node: SimNode; index: number; crc: number },
  ): void {
    const before = known.get(index);
    if (before === undefined) known.set(index, crc);
    else if (before !== crc) {
      const what = `${node.name} has ${formatCrc(crc)} at ${index}, but another node had`;
      this.fail(rule, `${what} ${formatCrc(before)}`);
    }
  }

  /** Checks the main guarantee: a resource runs on one host at a time, or keeps to its limit. */
  #onStart(id: ResourceId, host: number): void {
    const hosts = this.#cluster.site.plant.running().get(id) ?? new Set();
    if (hosts.size <= this.limits.of(id) || this.writers.has(id)) return;
    const names = [...hosts].map((each) => this.#cluster.node(each).name).join(" and ");
    this.fail("runs once", `${id} runs on ${names}, started on ${this.#cluster.node(host).name}`);
  }

  /**
   * Checks that the former owner of a resource had lost its lease, by its own clock, before the
   * takeover.
   */
  #onTakeover(node: SimNode, { id, from, proof }: Extract<Fact, { fact: "ha.takeover" }>): void {
    const dead = this.#cluster.all.find((each) => each.id === from);
    const { keeper, clock, powered } = dead?.host ?? {};
    const until = keeper?.lease ?? null;
    if (!powered || until === null || clock === undefined || until <= clock.now()) return;
    if (proof === "clean-stop" || proof === "confirmed" || proof === "storage") return;
    // The former owner may have come back with a new lease. In that case it knows which resources
    // it still owns, so the takeover is a violation only if the resource is still running there.
    const runs = this.#cluster.site.plant.running().get(id);
    if (runs?.has(dead?.host.index ?? -1)) {
      this.fail("no start before proof of death", `${node.name} took ${id} from ${dead?.name}`);
    }
  }

  /** Checks that a node never sends a watchdog keepalive without holding its lease. */
  #onPet(node: SimNode): void {
    const { keeper, clock } = node.host;
    if (keeper.lease === null || keeper.lease <= clock.now()) {
      this.fail("no watchdog keepalive without a lease", `${node.name} reset its watchdog`);
    }
  }
}

/**
 * An administrator who adds a spare host to the cluster, removes it again, and transfers
 * leadership. Each goal is pursued until it is reached, as a real administrator would do: a node is
 * drained before it is removed, and if its resources cannot be moved, it is confirmed dead once its
 * host is off.
 *
 * @module
 */
import type { NodeId } from "../../../../mod/base/id.ts";
import { perNode } from "../../../../mod/base/instances.ts";
import type { ShutdownHow } from "../../../../mod/base/cluster/shutdown.ts";
import type { NodeRuntime } from "../../../../mod/runtime/mod.ts";
import type { Fact, Request } from "../../../../mod/streams.ts";
import type { Admin } from "../../../../mod/sim/admin.ts";
import { memberAt, type SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { restartDaemon } from "../../../../mod/sim/restart.ts";
import { admitSpare, dismiss } from "../host/spares.ts";

/** Time before an unanswered request is retried. */
const PATIENCE_MS = 3000;
/**
 * How long the resources of a leaving node may take to move away and stop. Then the node is removed
 * anyway.
 */
const EMPTY_MS = 12_000;

/** A command, and the virtual time at which it is given. */
export interface MemberOrder {
  readonly at: number;
  /**
   * `join` and `leave` are for the spare host. `transfer` moves the leadership to the member with
   * index `to`, or, if `to` is null, to the best candidate. `stop` stops the member with index `to`
   * cleanly, and its daemon is started again.
   */
  readonly order: "join" | "leave" | "transfer" | "stop";
  readonly to: number | null;
  /**
   * How to stop the member. By default only its daemon stops. If its whole host is shut down, the
   * host is booted again afterwards.
   */
  readonly how?: ShutdownHow;
}

export class Membership {
  readonly #cluster: SimCluster;
  readonly #admin: Admin;
  #wanted = false;
  #lastId: NodeId | null = null;
  #askedAt = -Infinity;
  #leaveSince: number | null = null;
  /**
   * The daemon that was told to stop on the host that is being removed, and whether it has no
   * resources left.
   */
  #stopping: { readonly incarnation: NodeRuntime; empty: boolean } | null = null;
  /** Daemons that were told to stop, and how. */
  readonly #stops = new WeakMap<NodeRuntime, ShutdownHow>();
  #tags = 0;
  /**
   * How many times a leader stopped without being able to hand over leadership, or a node stopped
   * and left no majority behind.
   */
  stranded = 0;

  constructor(cluster: SimCluster, admin: Admin) {
    this.#cluster = cluster;
    this.#admin = admin;
  }

  /** Carries out a command, or starts carrying it out. */
  obey({ order, to, how = "stop" }: MemberOrder): void {
    if (order === "transfer") return this.#transfer(to);
    if (order === "stop") return this.#stop(this.#cluster.node(to ?? 0), how);
    this.#wanted = order === "join";
    this.#leaveSince = null;
    this.#askedAt = -Infinity;
    this.nudge();
  }

  onFact(node: SimNode, fact: Fact): void {
    const { incarnation } = node;
    const how = incarnation === null ? undefined : this.#stops.get(incarnation);
    if (fact.fact === "config.yielded" && how !== undefined) {
      // The daemon is in the middle of reporting that it has given up leadership, so defer stopping
      // it to a separate simulation event.
      this.#cluster.world.after(0, () => {
        if (node.incarnation !== incarnation) return;
        if (this.#strands(node)) this.stranded++;
        if (how === "reboot" || how === "poweroff") node.host.powerCut();
        else node.host.crashDaemon();
      });
    }
    if (fact.fact !== "ha.empty" || node.incarnation !== this.#stopping?.incarnation) return;
    this.#stopping.empty = true;
  }

  /**
   * Takes the next step in adding the simulation's extra host to the cluster, or in removing it.
   * Called periodically.
   */
  nudge(): void {
    const [spare] = this.#cluster.spares;
    const runtime = this.#writable();
    if (spare === undefined || runtime === null) return;
    const { spec } = runtime;
    const member = spec.members.find(({ name }) => name === spare.name);
    const isNew = member !== undefined && member.id > (this.#lastId ?? 0);
    if (!this.#wanted) return this.#goOut(spare, runtime, { id: member?.id ?? null, isNew });
    if (isNew) {
      this.#lastId = member.id;
      admitSpare(this.#cluster, spare, { id: member.id, spec });
    } else if (member === undefined && this.#isTime()) {
      const { links, peer } = memberAt(this.#cluster.all.indexOf(spare));
      const change = { change: "add-learner", name: spare.name, links, peer } as const;
      this.#ask(runtime, { request: "config.change-spec", tag: this.#tag(), change });
    }
  }

  /**
   * Describes why the simulation's extra host has not finished joining or leaving the cluster; null
   * if it has.
   */
  unrest(): string | null {
    const [spare] = this.#cluster.spares;
    const runtime = this.#writable();
    if (spare === undefined || runtime === null) return null;
    const member = runtime.spec.members.find(({ name }) => name === spare.name);
    if (!this.#wanted) return member === undefined ? null : `${spare.name} is still a member`;
    if (member?.role !== "voter") return `${spare.name} has no vote yet`;
    return spare.id === member.id ? null : `${spare.name} does not know its new id yet`;
  }

  /** The nodes that must be members at the end of the run. */
  present(): readonly SimNode[] {
    return this.#wanted ? this.#cluster.all : this.#cluster.nodes;
  }

  #transfer(to: number | null): void {
    const { all } = this.#cluster;
    const runtime = all.find((node) => node.runtime !== null)?.runtime;
    const target = to === null ? null : all[to]?.id ?? null;
    runtime?.request({ request: "config.transfer", tag: this.#tag(), to: target });
  }

  #stop(node: SimNode, how: ShutdownHow): void {
    const { runtime } = node;
    if (runtime === null) return;
    if (how === "restart") return restartDaemon(this.#cluster, node);
    this.#stops.set(runtime, how);
    runtime.request({ request: "ha.shutdown", tag: this.#tag(), how });
  }

  /**
   * True if the stopping node is the leader and has no follower, or if the remaining nodes are not
   * a majority.
   */
  #strands(node: SimNode): boolean {
    const members = this.#cluster.all.filter(({ spec }) => spec !== null);
    const rest = members.filter((each) => each !== node && each.runtime !== null);
    const leads = node.runtime?.node.config.view().role === "leader";
    const follows = rest.some((each) => each.runtime?.node.config.view().leader === node.id);
    return (leads && !follows) || 2 * rest.length <= members.length;
  }

  #goOut(
    spare: SimNode,
    runtime: NodeRuntime,
    { id, isNew }: { readonly id: NodeId | null; readonly isNew: boolean },
  ): void {
    const { world } = this.#cluster;
    const referred = (node: NodeId | null) =>
      perNode(runtime.node.ha.view().resources).some((each) => each.node === node && node !== null);
    if (id === null) {
      // The removed host is no longer a member, but a resource may still be assigned to it. Switch
      // the host off, so that its death can be confirmed.
      if (!referred(this.#lastId) || !this.#isTime()) return;
      if (spare.spec !== null) dismiss(spare);
      this.#askedAt = world.now;
      return this.#admin.order(`confirm-dead ${this.#lastId}`);
    }
    this.#leaveSince ??= world.now;
    const late = world.now - this.#leaveSince > EMPTY_MS;
    const empty = isNew || late || (!referred(id) && this.#isEmpty(spare));
    if (!this.#isTime()) return;
    if (empty) {
      const change = { change: "remove", node: id } as const;
      return this.#ask(runtime, { request: "config.change-spec", tag: this.#tag(), change });
    }
    this.#askedAt = world.now;
    if (referred(id)) return this.#admin.order(`maintenance ${spare.name} on`);
    const incarnation = spare.runtime;
    if (incarnation === null || this.#stopping?.incarnation === incarnation) return;
    this.#stopping = { incarnation, empty: false };
    incarnation.request({ request: "ha.shutdown", tag: this.#tag() });
  }

  #isEmpty(spare: SimNode): boolean {
    return this.#stopping?.empty === true && this.#stopping.incarnation === spare.incarnation;
  }

  #isTime(): boolean {
    return this.#cluster.world.now - this.#askedAt >= PATIENCE_MS;
  }

  #ask(runtime: NodeRuntime, request: Request): void {
    this.#askedAt = this.#cluster.world.now;
    runtime.request(request);
  }

  #tag(): string {
    return `members:${++this.#tags}`;
  }

  #writable(): NodeRuntime | null {
    const found = this.#cluster.nodes.find(({ runtime }) =>
      runtime?.board.position?.writable === true && runtime.board.view?.quorate === true
    );
    return found?.runtime ?? null;
  }
}

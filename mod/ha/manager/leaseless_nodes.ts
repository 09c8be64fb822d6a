/**
 * Members that send heartbeats but hold no lease. A node that reaches only some members may reach
 * the manager and still lack a majority: it has stopped its resources and starts none. The manager
 * itself holds no lease while an attempt to kill its resources is still pending.
 *
 * @module
 */
import type { BootId, NodeId } from "../../base/id.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { MemberHealth } from "../../streams.ts";
import type { Situation } from "./plan_input.ts";

/**
 * A node that has lost its lease three times within ten minutes counts as unstable, because it will
 * probably lose it again.
 */
const UNSTEADY = { times: 3, withinMs: 10 * 60_000 };

/**
 * True if the node is sending heartbeats but has held no lease for as long as it takes to declare a
 * silent node down.
 */
export function isLeaseless({ mode, leaseless, timing }: Situation, node: NodeId): boolean {
  return mode === "armed" && leaseless(node) >= timing.deadMs;
}

/** Tracks how long online members have held no lease, and how often they lost it. */
export class LeaselessNodes {
  readonly #since = new Map<NodeId, Instant>();
  /** Nodes that held their lease when they were last heard from. */
  readonly #holders = new Set<NodeId>();
  readonly #departed = new Map<NodeId, BootId>();
  /** When each node lost its lease, or fell silent, newest last. */
  readonly #losses = new Map<NodeId, readonly Instant[]>();

  /** Called when a node has shut down in order, so that the end of this incarnation is no loss. */
  noteDeparture(node: NodeId, boot: BootId): void {
    this.#departed.set(node, boot);
    this.#holders.delete(node);
  }

  /** Called before {@link note} during an announced restart, whose lease is prolonged, and not lost. */
  noteRestart(node: NodeId): void {
    this.#holders.delete(node);
  }

  /** Records a member's state and the lease status in its newest heartbeat. */
  note({ node, state, vitals, boot }: MemberHealth, now: Instant): void {
    const isOnline = state === "online" && vitals !== null;
    this.set(node, isOnline && vitals.guardMarginMs <= 0, now);
    if (this.#departed.get(node) === boot) return;
    this.#count(node, isOnline && vitals.guardMarginMs > 0, now);
  }

  #count(node: NodeId, holds: boolean, now: Instant): void {
    if (holds) return void this.#holders.add(node);
    if (!this.#holders.delete(node)) return;
    const before = this.#losses.get(node) ?? [];
    this.#losses.set(node, [...before, now].slice(-UNSTEADY.times));
  }

  /**
   * Called when this node's own lease has ended. The others may well have kept theirs: if they have
   * fallen silent since `since`, or do so next, that is not held against them.
   */
  excuse(since: Instant): void {
    this.#holders.clear();
    for (const [node, losses] of this.#losses) {
      this.#losses.set(node, losses.filter((at) => at < since));
    }
  }

  /** True if the node keeps losing its lease, for example because of a loose cable. */
  isUnsteady(node: NodeId, now: Instant): boolean {
    const [first, ...later] = this.#losses.get(node) ?? [];
    return first !== undefined && later.length + 1 >= UNSTEADY.times &&
      now - first < UNSTEADY.withinMs;
  }

  /** Forgets how often a node has lost its lease. Called when an administrator sends a resource there. */
  trust(node: NodeId): void {
    this.#losses.delete(node);
  }

  /** Records whether a node is known to hold no lease. */
  set(node: NodeId, isLeaseless: boolean, now: Instant): void {
    if (!isLeaseless) this.#since.delete(node);
    else if (!this.#since.has(node)) this.#since.set(node, now);
  }

  /** Forgets a member's reported lease status. Called for members that cannot hold a lease. */
  forget(node: NodeId): void {
    this.#since.delete(node);
  }

  /** Returns how long the node has held no lease; 0 if it holds one. */
  for(node: NodeId, now: Instant): Millis {
    const since = this.#since.get(node);
    return since === undefined ? 0 : now - since;
  }
}

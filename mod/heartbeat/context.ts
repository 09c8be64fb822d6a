/**
 * State that the parts of the heartbeat core share within one step: this node's identity, the time,
 * and the effects produced so far.
 *
 * @module
 */
import { type ClusterSpec, haveSameVotes, memberOf, nameOf } from "../base/cluster/cluster.ts";
import type { NodeId } from "../base/id.ts";
import type { Reason } from "../base/reason.ts";
import { type Instant, latest } from "../base/time.ts";
import { type Timing, timingOf } from "../base/timing.ts";
import type { Fact, Request } from "../streams.ts";
import { Descriptions, type Turn } from "./voting_specs.ts";
import type { HeartbeatEffect, HeartbeatOptions } from "./events.ts";

/**
 * The shared state of one heartbeat core. The core begins and ends each step; its parts add
 * effects.
 */
export class HeartbeatContext {
  readonly self: NodeId;
  readonly #descriptions: Descriptions;
  #timing: Timing;
  #now: Instant;
  #countedSince: Instant;
  #effects: HeartbeatEffect[] = [];

  constructor({ self, spec, profile }: HeartbeatOptions, now: Instant) {
    this.self = self;
    this.#descriptions = new Descriptions(self, spec);
    this.#timing = timingOf(profile);
    this.#now = now;
    this.#countedSince = now;
  }

  get spec(): ClusterSpec {
    return this.#descriptions.newest;
  }

  /** The cluster specs used to count votes; a majority of each is needed. */
  get specs(): readonly ClusterSpec[] {
    return this.#descriptions.inForce;
  }

  /**
   * When the current cluster specs took effect: at the start of this incarnation, or when an old
   * spec last stopped applying. A peer's silence before this time does not count toward proving it
   * dead, because under the old spec it could have renewed its lease through different voters.
   */
  get countedSince(): Instant {
    return this.#countedSince;
  }

  get timing(): Timing {
    return this.#timing;
  }

  get now(): Instant {
    return this.#now;
  }

  /**
   * False if this host is not listed in its own copy of the cluster spec, because it has not joined
   * yet or was removed.
   */
  get isMember(): boolean {
    return memberOf(this.spec, this.self) !== undefined;
  }

  setSpec(spec: ClusterSpec, index: number, turn: Turn): void {
    this.#recount(() => this.#descriptions.set(spec, index, turn));
    this.#timing = timingOf(spec.profile);
  }

  setOpen(specs: readonly ClusterSpec[]): void {
    this.#recount(() => this.#descriptions.setOpen(specs));
  }

  /**
   * True if a node that has committed the log up to index `committed` still counts votes under an
   * outdated cluster spec.
   */
  isBehind(committed: number): boolean {
    return this.#descriptions.isBehind(committed);
  }

  /** True if a majority is known to count votes under the newest cluster spec. */
  isAgreed(witnessHeld: boolean): boolean {
    return this.#descriptions.isAgreed(witnessHeld);
  }

  /** Records that `node` has committed the log up to `index`. */
  hearCommitted(node: NodeId, index: number): void {
    this.#recount(() => this.#descriptions.hear(node, index));
  }

  #recount(change: () => void): void {
    const before = this.specs;
    change();
    const counts = (old: ClusterSpec) =>
      this.specs.some((spec) => spec === old || haveSameVotes(spec, old));
    if (!before.every(counts)) this.#countedSince = this.#now;
  }

  /** A member's name, for display. */
  name(node: NodeId): string {
    return nameOf(this.spec, node);
  }

  /**
   * Starts a step. The core's time never goes backwards, even if `now` is earlier: a heartbeat sent
   * in the middle of a long step may already have advanced it.
   */
  begin(now: Instant): void {
    this.#now = latest(this.#now, now);
    this.#effects = [];
  }

  /** Ends the current step, and returns the effects that it produced, in order. */
  end(): HeartbeatEffect[] {
    return this.#effects;
  }

  send(link: number, to: string, bytes: Uint8Array): void {
    this.#effects.push({ kind: "datagram", link, to, bytes });
  }

  tell(fact: Fact): void {
    this.#effects.push({ kind: "tell", fact });
  }

  ask(request: Request): void {
    this.#effects.push({ kind: "ask", request });
  }

  say(text: string, because: Reason | null): void {
    const saying = { stream: "heartbeat", text, routine: because === null, because } as const;
    this.#effects.push({ kind: "say", saying });
  }
}

/**
 * One peer: its incarnations, its links, its newest heartbeat, and when any member last heard from
 * it.
 *
 * @module
 */
import type { Member } from "../base/cluster/cluster.ts";
import type { BootId, NodeId } from "../base/id.ts";
import { after, earliest, EPOCH, type Instant, latest, type Millis } from "../base/time.ts";
import type { MemberState, Vitals } from "../streams.ts";
import { vitalsOf } from "./beat.ts";
import { Lateness } from "./lateness.ts";
import { Link } from "./link.ts";
import { type Incarnation, Incarnations } from "./incarnations.ts";
import {
  ALIVE_MS_MAX,
  type Beat,
  bootTag,
  descriptionIn,
  type Echo,
  HELD_MS_MAX,
  SEQ_ECHO_MAX,
} from "./wire.ts";

/**
 * The echo for a peer that this node has never heard from: it names an incarnation and a heartbeat
 * that cannot exist.
 */
export const NEVER_HEARD = {
  boot: "00000000",
  seq: 0,
  heldMs: HELD_MS_MAX,
  links: 0,
  accepted: false,
};

/** What another member reports about a node. */
export interface Told {
  /**
   * When the reporting member last received a sign of life from the node that it reports on or, if
   * it never did, when it began to monitor that node. The actual time may be earlier, but not
   * later.
   */
  readonly quietSince: Instant;
  /**
   * The node's current incarnation according to the reporting member, as the shortened boot ID used
   * in heartbeats; null if unknown.
   */
  readonly incarnation: string | null;
}

/** One member as this node knows it. */
export class Peer {
  readonly incarnations = new Incarnations();
  readonly lateness = new Lateness();
  /** When this node began to monitor the peer. */
  readonly since: Instant;
  state: MemberState = "unknown";
  /** The times when contact with the peer was lost, newest last. */
  readonly lostAt: Instant[] = [];
  /**
   * A second incarnation of the peer that sends heartbeats alongside its current one; null if there
   * is none.
   */
  twin: BootId | null = null;
  /**
   * True once the peer's current incarnation has reported that it receives our heartbeats, which
   * takes a moment after the peer starts.
   */
  greeted = false;
  /**
   * True if the peer's newest heartbeat acknowledges ours with the `accepted` flag cleared. This
   * node then cannot renew its lease through that peer, either by heartbeats or by disk pulses.
   */
  refuses = false;
  /** When any member last received a sign of life from the peer, by our clock. */
  lastHeard: Instant;
  /** The length of the peer's silence that this node last published. */
  toldSilentMs: Millis = -Infinity;
  /** The lengths of the peer's silence that takeovers are waiting for. */
  readonly awaitedSilences = new Set<Millis>();
  /** When we last read the peer's disk pulse. */
  lastPulse: Instant = EPOCH;
  /**
   * The peer's newest reports about other nodes are known to have been accurate at this time, by
   * our clock.
   */
  reportedAt: Instant = EPOCH;
  /**
   * When any member last had a sign of life that is known to be from the peer's current
   * incarnation, by our clock.
   */
  currentHeardAt: Instant = EPOCH;
  /** True if the current incarnation has reported that it has stopped its resources for good. */
  hasDeparted = false;
  /** A genuine incarnation that waits for the current one to end; null if there is none. */
  waiting: BootId | null = null;
  /** When a candidate last had to wait, although it had echoed a recent heartbeat. */
  waitedAt: Instant | null = null;
  /** The peer's newest heartbeat. */
  beat: Beat | null = null;
  vitals: Vitals | null = null;
  /**
   * Seconds by which the peer's wall clock is ahead of ours; null if it does not report its time.
   */
  clockAhead: number | null = null;
  /** True if the peer sends heartbeats, but has heard nothing from this node for a whole lease. */
  deaf = false;
  /** Send time of our newest heartbeat that the peer is known to have heard. */
  #heardUsAt: Instant = EPOCH;
  #member: Member;
  #links: readonly Link[];
  /**
   * The newest sign of life that this node received itself: a heartbeat from an accepted
   * incarnation, or a disk pulse.
   */
  #firstHand: Instant = EPOCH;
  #told: ReadonlyMap<number, Told> = new Map();

  constructor(member: Member, now: Instant) {
    this.#member = member;
    this.#links = member.links.map(() => new Link());
    this.since = now;
    this.lastHeard = now;
  }

  get member(): Member {
    return this.#member;
  }

  get links(): readonly Link[] {
    return this.#links;
  }

  /** The boot ID of the peer's current incarnation; null if none has been verified yet. */
  get boot(): BootId | null {
    return this.incarnations.current?.boot ?? null;
  }

  /**
   * Applies the member's entry from a new cluster spec. A link whose address has changed is reset,
   * along with its statistics.
   */
  update(member: Member): void {
    const before = this.#member;
    this.#links = member.links.map((address, at) =>
      address === before.links[at] ? this.#links[at] ?? new Link() : new Link()
    );
    this.#member = member;
  }

  /** Accepts an incarnation whose heartbeats are known not to be replays. */
  adopt(boot: BootId, now: Instant): void {
    this.incarnations.adopt(boot, now);
    this.greeted = false;
    this.hasDeparted = false;
    // The new incarnation may run an older version.
    if (this.vitals?.shortWatchdog) this.vitals = { ...this.vitals, shortWatchdog: false };
    this.waiting = null;
    for (const link of this.#links) link.reset();
  }

  /**
   * Called when a heartbeat from the peer's current incarnation has arrived. `sentAt` is when we
   * sent the newest of our heartbeats that the peer had received at that point; null if that was
   * long ago, or if it heard none.
   *
   * A heartbeat from a deaf peer (one that does not hear us) does not count as a first-hand sign of
   * life. In turn, this node stops confirming the peer's heartbeats, so the peer can keep its lease
   * only through other nodes. A peer counts as deaf only after `leaseMs`, because until then our
   * last confirmation may still be valid. A peer whose disk pulse we read is not deaf, because it
   * hears us through the disk.
   */
  recordArrival(sentAt: Instant | null, now: Instant, leaseMs: Millis): void {
    this.heardCurrent(now);
    this.#heardUsAt = latest(this.#heardUsAt, sentAt ?? EPOCH);
    this.deaf = now - latest(this.#heardUsAt, this.lastPulse) >= leaseMs;
    if (this.deaf) this.alive(now);
    else this.sign(now);
  }

  /** Records that some member received a sign of life from the peer at time `at`. */
  alive(at: Instant): void {
    this.lastHeard = latest(this.lastHeard, at);
  }

  /** Records that some member received a sign of life from the current incarnation at time `at`. */
  heardCurrent(at: Instant): void {
    this.currentHeardAt = latest(this.currentHeardAt, at);
  }

  /** Records that the incarnation `boot` has stopped its resources for good. */
  recordDeparture(boot: BootId): void {
    if (boot === this.boot) this.hasDeparted = true;
  }

  /** Records that this node itself received a sign of life from the peer at time `at`. */
  sign(at: Instant): void {
    this.alive(at);
    this.#firstHand = latest(this.#firstHand, at);
  }

  /** Records that we read the peer's disk pulse at time `at`. */
  pulse(at: Instant): void {
    this.sign(at);
    this.lastPulse = latest(this.lastPulse, at);
  }

  /**
   * When this node itself last received a sign of life from the peer or, if it never did, when it
   * began to monitor the peer.
   */
  get missedSince(): Instant {
    return latest(this.#firstHand, this.since);
  }

  /**
   * True if the peer's heartbeats include the index of the newest cluster spec in its log. Versions
   * after the first release send this.
   */
  get namesDescription(): boolean {
    return this.beat !== null && descriptionIn(this.beat, this.#member.id) !== null;
  }

  /** Stores the newest heartbeat from the peer's current incarnation. */
  storeBeat(beat: Beat): void {
    this.beat = beat;
    this.vitals = vitalsOf(beat, this.#member.id);
  }

  /**
   * Stores what the peer's newest heartbeat, which has just arrived, reports about other nodes. The
   * heartbeat was sent no earlier than `sentAt`, so its reports are known to be accurate as of that
   * time. If newer reports are already stored, nothing changes.
   */
  storeReports(beat: Beat, sentAt: Instant, now: Instant): void {
    if (sentAt <= this.reportedAt) return;
    this.reportedAt = earliest(sentAt, now);
    this.#told = new Map(beat.echoes.map(({ node, aliveMs, boot, accepted }) => {
      const incarnation = accepted ? boot : null;
      return [node, { quietSince: after(now, -aliveMs), incarnation }];
    }));
  }

  /** What the peer's newest report says about a node; null if it does not name the node. */
  toldOf(node: NodeId): Told | null {
    return this.#told.get(node) ?? null;
  }

  /**
   * Returns the echo (acknowledgement) for this peer in our next heartbeat. If `proves` is set, the
   * peer may use the echo to renew its lease. Until an incarnation of the peer is accepted,
   * successive calls echo each of its known incarnations in turn.
   */
  echo(now: Instant, deadMs: Millis, proves: boolean): Echo {
    return this.#echoOf(this.incarnations.toEcho(now, deadMs), now, deadMs, proves);
  }

  /**
   * Returns an additional echo for the incarnation that waits; null if none does. It proves
   * nothing, but shows that incarnation that this node is alive, so that it starts no tie-break.
   */
  echoOfWaiting(now: Instant, deadMs: Millis): Echo | null {
    const waiting = this.waiting === null ? null : this.incarnations.candidate(this.waiting);
    if (waiting === null || now - waiting.at >= deadMs) return null;
    return { ...this.#echoOf(waiting, now, deadMs, false), sign: false };
  }

  #echoOf(incarnation: Incarnation | null, now: Instant, deadMs: Millis, proves: boolean): Echo {
    const quiet = now - this.missedSince;
    return {
      node: this.#member.id,
      ...incarnation === null ? NEVER_HEARD : {
        boot: bootTag(incarnation.boot),
        seq: Math.min(SEQ_ECHO_MAX, incarnation.seq),
        heldMs: Math.min(HELD_MS_MAX, Math.floor(now - incarnation.at)),
        links: this.#links.reduce((bits, _link, at) => {
          const heardOn = now - (incarnation.linkAt.get(at) ?? EPOCH) < deadMs;
          return heardOn ? bits + 2 ** at : bits;
        }, 0),
        accepted: proves && incarnation === this.incarnations.current,
      },
      sign: this.#firstHand > EPOCH,
      // Round the age of the peer's last sign of life down. That makes it look more recent, which
      // is safe: the others only wait longer before declaring the peer dead.
      aliveMs: Math.min(ALIVE_MS_MAX, Math.floor(quiet)),
    };
  }

  /** Number of links that work in both directions. */
  linksUp(): number {
    return this.#links.filter((link) => link.up).length;
  }
}

/**
 * All peers, their states, and the resulting view. States are re-evaluated whenever this node
 * sends or receives a heartbeat, and changes are reported.
 *
 * @module
 */
import { type ClusterSpec, memberOf, voters, witnessVotes } from "../base/cluster/cluster.ts";
import type { NodeId } from "../base/id.ts";
import { type Reason, reason } from "../base/reason.ts";
import { earliest, EPOCH, type Instant, latest } from "../base/time.ts";
import type { MemberState, View } from "../streams.ts";
import type { HeartbeatContext } from "./context.ts";
import type { HeartbeatView } from "./events.ts";
import { LOSS_WINDOW } from "./loss.ts";
import { ViewTracker } from "./view_tracker.ts";
import { Peer, type Told } from "./peer.ts";
import type { Proof } from "./proof.ts";
import { neededVotes, votesOf } from "./quorum.ts";
import { bootTag, buildIn } from "./wire.ts";
import { NO_SILENCE, type Silence, silenceOf, type Watch } from "./silence.ts";

/** The period over which losses of contact with a peer are counted for display. */
const LOSSES_MS = 600_000;
const LOSSES_MAX = 99;
/** By how many heartbeat intervals a silence must grow to be reported between two heartbeats. */
const SILENCE_GAIN_MIN = 0.1;

/** The table of all other members. */
export class Roster {
  /** True while this node holds the witness vote. */
  witnessHeld = false;
  /**
   * When this node got the witness vote, or the earlier time since which the other voter is known
   * not to have used it.
   */
  witnessSince: Instant = EPOCH;
  readonly #context: HeartbeatContext;
  readonly #proof: Proof;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #membership = new ViewTracker();
  #wider: NodeId | null = null;

  constructor(context: HeartbeatContext, proof: Proof) {
    this.#context = context;
    this.#proof = proof;
    // Fill the peer table, but report nothing yet: the first view is reported when the core runs.
    this.track();
  }

  /** All members but this node. */
  get peers(): ReadonlyMap<NodeId, Peer> {
    return this.#peers;
  }

  get view(): View {
    return this.#membership.view;
  }

  /** Adds, updates and removes peers so that they match the newest spec. */
  track(): void {
    const { spec, self, now } = this.#context;
    for (const member of spec.members) {
      const known = this.#peers.get(member.id);
      if (known !== undefined) known.update(member);
      else if (member.id !== self) this.#peers.set(member.id, new Peer(member, now));
    }
    for (const node of [...this.#peers.keys()]) {
      if (memberOf(spec, node) === undefined) this.#peers.delete(node);
    }
  }

  /** Re-evaluates all peers and the view, and reports them. */
  refreshAll(): void {
    for (const peer of this.#peers.values()) this.refresh(peer);
    this.refreshView();
    // Report every member at every heartbeat, even if its state is unchanged, because its load, its
    // memory use and the length of any silence keep changing.
    for (const peer of this.#peers.values()) {
      if (peer.state !== "unknown") this.#tellMember(peer, null);
    }
  }

  /**
   * Called when a member's report has arrived, or this node has written to the witness under its
   * vote. Either may lengthen the proven silence of lost peers. They are reported again right away,
   * so that a takeover that is waiting for a long enough silence need not wait for our next
   * heartbeat. Small gains are not reported, so that the work does not grow with the cluster.
   */
  tellSilences(): void {
    const { now, timing: { deadMs, fenceWaitMs, beatMs } } = this.#context;
    for (const peer of this.#peers.values()) {
      const isAwaited = now - peer.missedSince < deadMs + fenceWaitMs + 2 * beatMs;
      if (!isAwaited || (peer.state !== "down" && peer.state !== "unheard")) continue;
      const { ms } = this.#silence(peer);
      const isDue = peer.awaitedSilences.values().some((due) =>
        peer.toldSilentMs < due && ms >= due
      );
      if (isDue || ms - peer.toldSilentMs >= beatMs * SILENCE_GAIN_MIN) {
        this.#tellMember(peer, null);
      }
    }
  }

  /** Re-evaluates one peer: first its links, then its state. */
  refresh(peer: Peer): void {
    const { now, timing } = this.#context;
    peer.links.forEach((link, at) => {
      this.#sayLoss(peer, at);
      if (!link.refresh(now, timing.deadMs)) return;
      const because = this.#whyLink(peer, at);
      const fact = { fact: "heartbeat.link", peer: peer.member.id, link: at, up: link.up } as const;
      this.#context.tell({ ...fact, because });
      this.#sayLink(peer, at, because);
    });
    const before = peer.state;
    peer.state = this.#stateOf(peer);
    // A peer that has just restarted is "unknown", which does not count as a loss of contact.
    if (before === "online" && peer.state !== "online" && peer.state !== "unknown") {
      peer.lostAt.splice(0, peer.lostAt.length - LOSSES_MAX + 1);
      peer.lostAt.push(now);
    }
    if (peer.state !== before) this.#tellMember(peer, this.#whyState(peer));
    this.#lookForTwin(peer);
  }

  /**
   * Logs that one of several links to a peer is down, or is up again. The failure of the last
   * working link is not logged here, because it is logged as a change of the peer's state.
   */
  #sayLink({ member, links }: Peer, at: number, because: Reason): void {
    const link = links[at];
    if (link === undefined) return;
    const isOut = !link.up && links.some(({ up }) => up);
    if (!isOut && !link.toldOut) return;
    link.toldOut = isOut;
    if (!isOut && !link.up) return;
    const word = isOut ? "is down" : "is up again";
    this.#context.say(`link ${at} to ${member.name} (${member.links[at]}) ${word}`, because);
  }

  /** Logs that a link has started or stopped losing heartbeats. */
  #sayLoss({ member, links }: Peer, at: number): void {
    const link = links[at];
    if (link === undefined || link.toldLossy === (link.lossy !== null)) return;
    link.toldLossy = link.lossy !== null;
    const [from, to, address = "?"] = [
      member.name,
      this.#context.name(this.#context.self),
      member.links[at],
    ];
    const percent = Math.round(100 * (link.lossy ?? 0));
    const because = link.lossy === null
      ? reason("heartbeat.loss-ended", { from, to })
      : reason("heartbeat.lossy", { from, to, percent, beats: LOSS_WINDOW });
    const word = link.lossy === null ? "are arriving again" : "are being lost";
    this.#context.say(`heartbeats from ${from} over ${address} ${word}`, because);
  }

  /**
   * Reports that two incarnations of one node are running, because two hosts have the same
   * identity, or that one of them is gone.
   */
  #lookForTwin(peer: Peer): void {
    const { now, timing } = this.#context;
    const twin = peer.incarnations.twin(now, timing.deadMs);
    if (twin === peer.twin) return;
    peer.twin = twin;
    const { id: node, name } = peer.member;
    const because = twin === null
      ? reason("heartbeat.twin-gone", { node: name })
      : reason("heartbeat.twin", { node: name, boot: peer.boot ?? "?", other: twin });
    this.#context.tell({ fact: "heartbeat.twin", node, twin });
    this.#context.say(
      twin === null ? `${name} is no longer running twice` : `${name} is running twice`,
      because,
    );
  }

  refreshView(): void {
    const { self, specs, isMember } = this.#context;
    const online = [...this.#peers.values()].filter((peer) => peer.state === "online");
    const ids = [...online.map((peer) => peer.member.id), ...(isMember ? [self] : [])];
    const reports = online.flatMap((peer) => peer.beat ?? []);
    const changed = this.#membership.refresh(specs, ids, reports, this.witnessHeld);
    const wider = this.#widerThan(ids, online);
    if (!changed && wider === this.#wider) return;
    this.#wider = wider;
    const view = { ...this.#membership.view, ...(wider !== null && { wider }) };
    const members = view.online.map((id) => this.#context.name(id)).join(" ");
    const { epoch, present, expected, needed, quorate } = view;
    const because = reason("heartbeat.view", { epoch, members, present, expected, needed });
    this.#context.tell({ fact: "heartbeat.view", view, because });
    if (changed) {
      this.#context.say(`view=${epoch}, votes=${present}/${expected}, quorate=${quorate}`, because);
    }
  }

  /**
   * A voter that reaches every member that we reach and at least one more voter; null if there is
   * none.
   */
  #widerThan(ours: readonly NodeId[], online: readonly Peer[]): NodeId | null {
    // Consider only voters that are alive but that this node cannot reach ("isolated" or
    // "unheard"). A voter that is starting will soon reach us too, and one that has just died will
    // soon be unreachable from every node.
    const missed = voters(this.#context.spec).map(({ id }) => id).filter((id) => {
      const state = this.#peers.get(id)?.state;
      return !ours.includes(id) && (state === "isolated" || state === "unheard");
    });
    if (missed.length === 0) return null;
    const found = online.find(({ member: { id, role }, beat }) => {
      const theirs = beat?.online ?? [];
      const more = missed.some((each) => theirs.includes(each));
      return role === "voter" && more && ours.every((each) => each === id || theirs.includes(each));
    });
    return found?.member.id ?? null;
  }

  /** All peers and their links, for display. */
  show(): HeartbeatView["peers"] {
    const { now, timing: { deadMs } } = this.#context;
    return [...this.#peers.values()].map((peer) => ({
      node: peer.member.id,
      lastHeard: peer.lastHeard,
      twin: peer.twin,
      clockAhead: peer.clockAhead,
      online: (peer.beat?.online ?? []) as readonly NodeId[],
      isUpgraded: peer.namesDescription,
      build: peer.beat === null ? null : buildIn(peer.beat, peer.member.id),
      losses: peer.lostAt.filter((at) => now - at < LOSSES_MS).length,
      links: peer.links.map((link, at) => ({
        link: at,
        up: link.up,
        heard: link.hears(now, deadMs),
        heardBack: link.isHeard(now, deadMs),
        rttMs: link.rttMs,
        lost: link.lost,
        // If nothing arrives on a link, the fraction of lost heartbeats is unknown.
        lossy: link.hears(now, deadMs) ? link.lossy : null,
      })),
    }));
  }

  #whyLink(peer: Peer, at: number): Reason {
    const { now, timing } = this.#context;
    const [node, link] = [peer.member.name, peer.links[at]];
    if (link?.up === true) return reason("heartbeat.link-up", { node, link: at });
    if (link?.hears(now, timing.deadMs) === true) {
      return reason("heartbeat.link-one-way", { node, link: at });
    }
    const ms = Math.round(link?.silence(now) ?? 0);
    return reason("heartbeat.link-down", { node, link: at, ms });
  }

  #stateOf(peer: Peer): MemberState {
    const { now, timing: { deadMs } } = this.#context;
    if (peer.linksUp() > 0) return "online";
    if (now - peer.lastHeard >= deadMs) return "down";
    const begun = latest(peer.since, peer.incarnations.adoptedAt);
    if (!peer.greeted && now - begun < deadMs) return "unknown";
    // The peer is alive (by its disk pulse, one direction of a link, or a member's report), but no
    // link works both ways. It is "unheard" if a majority, including this node, has received no
    // sign of life from it, because it then cannot keep its lease. Otherwise it is "isolated".
    const missed = now - peer.missedSince >= deadMs;
    return missed && this.#silence(peer).ms >= deadMs ? "unheard" : "isolated";
  }

  #whyState(peer: Peer): Reason {
    const { now, timing } = this.#context;
    const node = peer.member.name;
    switch (peer.state) {
      case "online":
        return reason("heartbeat.heard", { node, links: peer.linksUp(), all: peer.links.length });
      case "isolated":
        return this.#whyIsolated(peer);
      case "unheard":
        return reason("heartbeat.unheard", { node, ms: Math.round(this.#silence(peer).ms) });
      case "unknown":
        return reason("heartbeat.started", { node });
      default: {
        const ms = Math.round(now - peer.lastHeard);
        return reason("heartbeat.silent", { node, ms, max: timing.beatLossMax });
      }
    }
  }

  /**
   * Explains why a peer counts as alive although no link to it works both ways: we hear it, we read
   * its disk pulse, or another member reports it.
   */
  #whyIsolated(peer: Peer): Reason {
    const { now, timing: { deadMs } } = this.#context;
    const node = peer.member.name;
    const link = peer.links.findIndex((each) => each.hears(now, deadMs));
    if (link >= 0) return reason("heartbeat.link-one-way", { node, link });
    const silences = peer.links.map((each) => each.silence(now));
    const ms = Math.round(Math.min(now - peer.since, ...silences));
    const pulse = now - peer.lastPulse < deadMs;
    return reason(pulse ? "heartbeat.isolated" : "heartbeat.heard-elsewhere", { node, ms });
  }

  /** Reports a member's health; `because` is null for a periodic update, which is not logged. */
  #tellMember(peer: Peer, because: Reason | null): void {
    const { state, lastHeard, vitals } = peer;
    const isLost = state === "down" || state === "unheard";
    const boot = isLost && !this.#isLast(peer) ? null : peer.boot;
    const node = peer.member.id;
    const { ms: silentMs, until: silentUntil } = isLost ? this.#silence(peer) : NO_SILENCE;
    peer.toldSilentMs = silentMs;
    const returning = this.#isReturning(peer) && { isReturning: true } as const;
    const health = { node, state, boot, lastHeard, silentMs, silentUntil, vitals, ...returning };
    const why = because ?? this.#whyState(peer);
    this.#context.tell({ fact: "heartbeat.member", health, because: why });
    if (because !== null) this.#context.say(`${peer.member.name} is ${state.toUpperCase()}`, why);
  }

  /** The accepted incarnation must be silent, because a clone of a living one would wait for ever. */
  #isReturning({ currentHeardAt, waitedAt }: Peer): boolean {
    const { now, timing: { beatMs } } = this.#context;
    return now - currentHeardAt > 2 * beatMs && waitedAt !== null && now - waitedAt < 2 * beatMs;
  }

  /**
   * True if the peer's last incarnation known to this node is also the last one that can have run
   * resources. A later incarnation would have needed a majority to run any, and at least one voter
   * in that majority would report it to this node.
   */
  #isLast({ member: { id }, boot }: Peer): boolean {
    if (boot === null) return false;
    const incarnation = bootTag(boot);
    return this.#context.specs.every((spec) => {
      let votes = votesOf(spec, this.#context.self);
      for (const { by, told } of this.#toldOf(id)) {
        if (told.incarnation === incarnation) votes += votesOf(spec, by.member.id);
      }
      if (this.witnessHeld && witnessVotes(spec)) votes++;
      return votes >= neededVotes(spec);
    });
  }

  /**
   * Returns how long a majority, excluding this peer, is known to have received no sign of life
   * from it. This node can vouch for the silence up to now, every other member up to when it sent
   * its newest report, and the witness (while this node holds its vote) up to our last write there.
   * The members that still hear the peer are then too few to keep its lease. A report is never
   * dated by its arrival, because a delayed report says nothing about the time that it spent in
   * transit.
   */
  #silence(peer: Peer): Silence {
    const { specs, now } = this.#context;
    return specs.reduce((least, spec) => {
      const { ms, until } = this.#silenceBy(spec, peer);
      return { ms: Math.min(least.ms, ms), until: earliest(least.until, until) };
    }, { ms: Infinity, until: now });
  }

  #silenceBy(spec: ClusterSpec, { member: { id }, missedSince, lastPulse }: Peer): Silence {
    const { self, now, countedSince, timing: { deadMs } } = this.#context;
    const watches: Watch[] = [{ votes: votesOf(spec, self), since: missedSince, until: now }];
    for (const { by, told } of this.#toldOf(id)) {
      const votes = votesOf(spec, by.member.id);
      watches.push({ votes, since: told.quietSince, until: by.reportedAt });
    }
    const until = this.#proof.witnessAt;
    if (this.witnessHeld && witnessVotes(spec) && now - until < deadMs) {
      // If we have never seen the peer's disk pulse change, it might have been renewing its lease
      // through the witness until `witnessSince`. So the witness can confirm the peer's silence
      // only from that time on.
      const since = lastPulse === EPOCH ? latest(missedSince, this.witnessSince) : missedSince;
      watches.push({ votes: 1, since, until });
    }
    // Count a peer's silence only from the time when the current cluster specs took effect.
    const counted = watches.map((each) => ({ ...each, since: latest(each.since, countedSince) }));
    return silenceOf(counted, neededVotes(spec));
  }

  /**
   * Returns what the other members report about a node. Old reports of its silence are ignored,
   * because the node may have come back since.
   */
  #toldOf(id: NodeId): { readonly by: Peer; readonly told: Told }[] {
    const { now, timing: { deadMs } } = this.#context;
    return [...this.#peers.values()].flatMap((by) => {
      const told = by.member.id === id || now - by.reportedAt >= deadMs ? null : by.toldOf(id);
      return told === null ? [] : [{ by, told }];
    });
  }
}

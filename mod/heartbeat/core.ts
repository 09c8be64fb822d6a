/**
 * The heartbeat core: which members are alive, how many votes they have, and whether a majority
 * still hears this node. Read `DESIGN.md` in this directory first.
 *
 * @module
 */
import { type ClusterSpec, memberOf } from "../base/cluster/cluster.ts";
import type { Core } from "../base/core.ts";
import { MEMBERS_MAX, type NodeId } from "../base/id.ts";
import { reason } from "../base/reason.ts";
import { after, earliest, EPOCH, type Instant, latest, type Millis } from "../base/time.ts";
import type { Fact, Position, Vitals } from "../streams.ts";
import { beatOf } from "./beat.ts";
import { HeartbeatContext } from "./context.ts";
import type {
  HeartbeatEffect,
  HeartbeatEvent,
  HeartbeatOptions,
  HeartbeatView,
  Refusal,
} from "./events.ts";
import { Gate, type Opened, type PlainPacket } from "./packet_gate.ts";
import { NEVER_HEARD, type Peer } from "./peer.ts";
import { Proof } from "./proof.ts";
import { Roster } from "./roster.ts";
import { Refusers, silenceNeededMs } from "./succession.ts";
import {
  ALIVE_MS_MAX,
  type Beat,
  bootTag,
  descriptionEcho,
  descriptionIn,
  type Echo,
  encodePacket,
  type Header,
  hostBootEcho,
  hostBootIn,
  OWN_ECHOES,
  wallSecondsIn,
} from "./wire.ts";

/** The receiver of a report deducts its time in transit from both ends of the silence. */
const TRANSIT_MS: Millis = 10;

/** The state machine of the heartbeat core. */
export class HeartbeatCore implements Core<HeartbeatEvent, HeartbeatEffect> {
  readonly #options: HeartbeatOptions;
  readonly #context: HeartbeatContext;
  readonly #gate: Gate;
  readonly #roster: Roster;
  readonly #proof = new Proof();
  readonly #refusers = new Refusers();
  #vitals: Vitals | null = null;
  #position: Position | null = null;
  #seq = 0;
  #sent = 0;
  #nextBeat: Instant;
  /** When to send heartbeats between the regular ones, to vouch for a silence without delay. */
  #extraBeats: readonly Instant[] = [];
  #provenAt: Instant = EPOCH;
  #leaseAt: Instant = EPOCH;
  /**
   * The newest cluster spec in this node's log: its index, and whether it is known to be committed.
   */
  #description = { index: 0, settled: false };
  #agreed = false;
  #rewound = false;
  /** Until this instant, heartbeats may still come at the interval of an earlier profile. */
  #steadyFrom: Instant = EPOCH;

  constructor(options: HeartbeatOptions, now: Instant) {
    this.#options = options;
    this.#nextBeat = now;
    this.#context = new HeartbeatContext(options, now);
    this.#gate = new Gate(options);
    this.#roster = new Roster(this.#context, this.#proof);
  }

  step(event: HeartbeatEvent, now: Instant): HeartbeatEffect[] {
    this.#context.begin(now);
    if (event.kind === "fact" && event.fact.fact === "config.position") {
      // `config.position` arrives with every commit. Only store the log position for the next
      // heartbeat: no other state depends on it, so nothing needs to be re-evaluated.
      this.#position = event.fact.position;
      return this.#context.end();
    }
    switch (event.kind) {
      case "tick":
        this.#onTick();
        break;
      case "datagram": {
        const opened = this.#gate.open(event.link, event.bytes, this.#roster.peers);
        if (opened !== null) this.#onBeat(opened);
        break;
      }
      case "fact":
        this.#onFact(event.fact);
        break;
      case "request":
        if (event.request.request === "heartbeat.await-silence") this.#awaitSilence(event.request);
        break;
    }
    this.#prove();
    return this.#context.end();
  }

  deadline(): Instant {
    return earliest(this.#nextBeat, ...this.#extraBeats);
  }

  /**
   * Sends a heartbeat that falls due while this node is busy with a long processing step. The
   * heartbeat carries the state from before that step. Packets that have arrived since then are
   * still waiting in the sockets, so nothing is concluded from their absence. Once the step has
   * lasted a whole lease period, the node counts as hung and sends no more heartbeats, so that the
   * others notice.
   */
  meanwhile(began: Instant, now: Instant): HeartbeatEffect[] {
    const { isMember, timing: { leaseMs } } = this.#context;
    if (now < this.#nextBeat || now - began >= leaseMs || !isMember) return [];
    this.#context.begin(now);
    this.#planNext();
    this.#beat();
    return this.#context.end();
  }

  /** Returns the counters and link states, for display. */
  view(): HeartbeatView {
    const { received } = this.#gate;
    const peers = this.#roster.show();
    return { received, sent: this.#sent, refused: this.#gate.refused(), peers };
  }

  /**
   * Returns the longest heartbeat delay measured after `since`, and the peer that it was measured
   * for; null if no heartbeat has arrived since then.
   */
  mostLateAfter(since: Instant): { readonly node: NodeId; readonly ms: Millis } | null {
    const all = [...this.#roster.peers].flatMap(([node, { lateness }]) => {
      const ms = lateness.worstAfter(since);
      return ms === null ? [] : [{ node, ms }];
    });
    return all.sort((a, b) => b.ms - a.ms)[0] ?? null;
  }

  /** Why the most recent packet was dropped; null if it was accepted. */
  get verdict(): Refusal | null {
    return this.#gate.verdict;
  }

  /** Decrypts a packet from this cluster for a packet capture; null if that is not possible. */
  plain(packet: Uint8Array): PlainPacket | null {
    return this.#gate.plain(packet);
  }

  #onTick(): void {
    const { now, isMember } = this.#context;
    if (now < this.deadline()) return;
    if (this.#roster.witnessHeld && this.#extraBeats.some((at) => at <= now)) {
      this.#context.ask({ request: "storage.pulse-now" });
    }
    this.#extraBeats = this.#extraBeats.filter((at) => at > now);
    if (now >= this.#nextBeat) this.#planNext();
    this.#roster.refreshAll();
    this.#tellAgreed();
    // A node that is not a member sends no heartbeats, but still watches the others.
    if (isMember) this.#beat();
  }

  #awaitSilence({ node, silentMs }: { readonly node: NodeId; readonly silentMs: Millis }): void {
    const peer = this.#roster.peers.get(node);
    if (peer === undefined) return;
    peer.awaitedSilences.add(silentMs);
    const at = after(peer.lastHeard, silentMs + TRANSIT_MS);
    if (at > this.#context.now) this.#extraBeats = [...this.#extraBeats, at];
  }

  /**
   * Schedules the next heartbeat a whole number of intervals after the previous one; heartbeats
   * that were missed are skipped.
   */
  #planNext(): void {
    const { now, timing: { beatMs } } = this.#context;
    const missed = Math.floor((now - this.#nextBeat) / beatMs);
    this.#nextBeat = after(this.#nextBeat, (missed + 1) * beatMs);
  }

  /** Sends one heartbeat to every member on every link. */
  #beat(): void {
    const { self, boot } = this.#options;
    const { spec, now, timing: { deadMs, leaseMs } } = this.#context;
    const { peers, view } = this.#roster;
    const seq = ++this.#seq;
    // A peer can renew its lease only with an echo (our acknowledgement of its heartbeat) that is
    // marked `accepted`. A peer that has missed the last change of voters gets no such echo: it
    // would count our vote under the old cluster spec, whereas the others use the new spec to
    // decide whether it is dead.
    const proves = (peer: Peer) => (
      // A peer that does not hear us must not renew its lease through us, so clear the `accepted`
      // flag in our echo for it. Once its last heartbeat is older than a lease period, the echo
      // cannot renew the lease anyway. Then set the flag again, because it also tells the other
      // nodes which incarnation of the peer we last recognized as current.
      !(peer.deaf && now - (peer.incarnations.current?.at ?? now) < leaseMs) &&
      !this.#context.isBehind(peer.beat?.index ?? 0)
    );
    const usual = [...peers.values()].map((peer) => peer.echo(now, deadMs, proves(peer)));
    const echoes = [...this.#echoesOfWaiting(), ...usual]
      .map((echo) => this.#refusers.allows(echo) ? echo : { ...echo, ...NEVER_HEARD });
    const { position, vitals } = { position: this.#position, vitals: this.#vitals };
    echoes.push(descriptionEcho(self, {
      index: this.#description.index,
      wallSeconds: this.#options.wall?.at(now) ?? 0,
      lowSpace: vitals?.lowSpace === true,
      shortWatchdog: vitals?.shortWatchdog === true,
      build: this.#options.build,
    }));
    const { hostBoot } = this.#options;
    const hasRoom = echoes.length < MEMBERS_MAX;
    if (hostBoot !== undefined && hasRoom) echoes.push(hostBootEcho(self, hostBoot));
    const beat = beatOf({ spec, self, view, echoes, position, vitals });
    this.#proof.recordSent(seq, now);
    const key = this.#gate.ownKey();
    const online = `${view.online.length}/${spec.members.length}`;
    for (const { member } of peers.values()) {
      member.links.forEach((to, link) => {
        this.#sent++;
        this.#context.send(link, to, encodePacket(key, { sender: self, boot, link, seq }, beat));
      });
      const names = `${this.#context.name(self)}→${member.name}`;
      this.#context.say(`${names} seq=${seq}, vote=${beat.vote}, online=${online}`, null);
    }
  }

  /**
   * Returns the echoes for incarnations that wait, as many as fit. They go first in a heartbeat,
   * because the other members take the last echo of a node for our report about it.
   */
  #echoesOfWaiting(): Echo[] {
    const { now, timing: { deadMs } } = this.#context;
    const peers = [...this.#roster.peers.values()];
    const room = Math.max(0, MEMBERS_MAX - OWN_ECHOES - peers.length);
    return peers.flatMap((peer) => peer.echoOfWaiting(now, deadMs) ?? []).slice(0, room);
  }

  /**
   * True if a genuine candidate has to wait, because the accepted incarnation may still be running
   * resources on another host.
   */
  #mustWait(peer: Peer, { boot }: Header, beat: Beat): boolean {
    const { now, timing } = this.#context;
    const { id, name } = peer.member;
    const accepted = peer.beat === null ? null : hostBootIn(peer.beat, id);
    const ms = silenceNeededMs(accepted, hostBootIn(beat, id), timing);
    if (peer.hasDeparted || now - peer.currentHeardAt >= ms) return false;
    if (peer.echoOfWaiting(now, timing.deadMs) === null) {
      this.#context.say(`${name} has to wait`, reason("heartbeat.waiting", { node: name, ms }));
    }
    peer.waiting = boot;
    peer.waitedAt = now;
    return true;
  }

  /** Notes whether a peer, which has just echoed this incarnation, accepts it or a twin of it. */
  #noteVerdict(peer: Peer, { boot }: Header, beat: Beat, echo: Echo): void {
    if (echo.accepted) return this.#refusers.acceptedBy(bootTag(boot));
    const { now, timing: { deadMs } } = this.#context;
    const current = beat.echoes.findLast(({ node }) => node === echo.node) ?? echo;
    if (current.boot === echo.boot || current.heldMs >= deadMs) return;
    // Heartbeats of an incarnation that has ended may still arrive for a while, and a peer that was
    // paused reads them late. It had caught up when it first echoed us, which made us accept it.
    if (now - current.heldMs - peer.incarnations.adoptedAt < deadMs) return;
    if (!this.#refusers.refusedBy(bootTag(boot))) return;
    const because = reason("heartbeat.clone", { node: peer.member.name });
    this.#context.say("another host is running as this node", because);
  }

  #onBeat({ peer, header, beat }: Opened): void {
    const { self, boot } = this.#options;
    const { now, timing: { deadMs } } = this.#context;
    peer.incarnations.pauseMs = deadMs / 2;
    const gapMs = header.boot === peer.boot ? now - (peer.incarnations.current?.at ?? now) : 0;
    const newest = peer.incarnations.recordPacket(header.boot, header.link, header.seq, now);
    const echo = beat.echoes.find((each) => each.node === self && each.boot === bootTag(boot));
    const sentAt = echo === undefined ? null : this.#proof.sentAt(echo.seq);
    const fresh = sentAt !== null && now - sentAt < deadMs;
    if (echo !== undefined && echo.seq > this.#seq) return this.#onRewound(peer, echo);
    if (header.boot !== peer.boot) {
      if (!fresh || sentAt <= peer.incarnations.adoptedAt) {
        const other = beat.echoes.find((each) => each.node === self)?.boot ?? NEVER_HEARD.boot;
        if (other !== NEVER_HEARD.boot && other !== bootTag(boot)) {
          peer.incarnations.strays(header.boot);
        }
        return;
      }
      if (this.#mustWait(peer, header, beat)) return;
      const why = peer.boot === null ? "heartbeat.started" : "heartbeat.rebooted";
      peer.adopt(header.boot, now);
      this.#context.say(`${peer.member.name} is alive`, reason(why, { node: peer.member.name }));
    }
    peer.links[header.link]?.recordArrival(header.seq, now);
    peer.recordArrival(sentAt, now, this.#context.timing.leaseMs);
    if (echo?.accepted === true && sentAt !== null) {
      this.#proof.recordAck(peer.member.id, sentAt);
      const description = descriptionIn(beat, peer.member.id);
      if (description !== null) this.#proof.recordAckUnder(peer.member.id, { sentAt, description });
    }
    // Ignore the payload of an out-of-order heartbeat: a newer one has already been processed.
    if (newest) {
      peer.storeBeat(beat);
      // `heldMs` is the time since the peer last received a heartbeat from us, so it reveals delays
      // on the way from us to the peer.
      this.#recordLateness(peer, Math.max(gapMs, echo?.heldMs ?? 0));
      const there = wallSecondsIn(beat, peer.member.id);
      const here = this.#options.wall?.at(now);
      peer.clockAhead = there === null || here === undefined ? null : there - here;
      peer.refuses = echo?.accepted === false;
      if (echo !== undefined && fresh) this.#noteVerdict(peer, header, beat, echo);
      this.#context.hearCommitted(peer.member.id, beat.index);
      this.#onEcho(peer, header.link, echo, fresh ? sentAt : null);
      // The peer sent its heartbeat `heldMs` after receiving ours, which gives a lower bound for
      // its send time. Subtract 1 ms, because `heldMs` is rounded.
      if (echo !== undefined && sentAt !== null) {
        peer.storeReports(beat, after(sentAt, Math.max(0, echo.heldMs - 1)), now);
      }
      this.#gossip(peer, beat);
    }
    this.#roster.refresh(peer);
    this.#roster.refreshView();
    this.#roster.tellSilences();
  }

  #recordLateness(peer: Peer, gapMs: Millis): void {
    const { now, timing: { beatMs } } = this.#context;
    if (now >= this.#steadyFrom) peer.lateness.record(Math.max(0, gapMs - beatMs), now);
  }

  /**
   * Called when a peer echoes a heartbeat that this incarnation has yet to send. This host is then
   * a virtual machine whose memory was restored from a snapshot, or which is running twice. If the
   * daemon continued, it would reuse nonces for different heartbeats and rely on a lease that has
   * expired.
   */
  #onRewound({ member: { name } }: Peer, { seq }: Echo): void {
    if (this.#rewound) return;
    this.#rewound = true;
    const because = reason("heartbeat.rewound", { node: name, theirs: seq, ours: this.#seq });
    this.#context.tell({ fact: "heartbeat.rewound", because });
  }

  /**
   * Processes the peer's echo of one of our heartbeats. `sentAt` is when we sent that heartbeat;
   * null if that was long ago, or if we never sent it.
   */
  #onEcho(peer: Peer, link: number, echo: Echo | undefined, sentAt: Instant | null): void {
    const { now } = this.#context;
    if (echo === undefined || sentAt === null) {
      for (const each of peer.links) each.notHeardBack();
      return;
    }
    peer.links[link]?.sample(Math.max(0, now - sentAt - echo.heldMs));
    // Until the peer has accepted this incarnation, its echo only measures the round trip.
    if (!echo.accepted) return;
    peer.greeted = true;
    peer.links.forEach((each, at) => {
      if (Math.floor(echo.links / 2 ** at) % 2 === 1) each.heardBack(now);
      else each.notHeardBack();
    });
  }

  /**
   * Records the signs of life of other nodes that the peer `from` reports having received
   * first-hand, each backdated to when the peer received it.
   */
  #gossip(from: Peer, beat: Beat): void {
    const { now, timing: { deadMs } } = this.#context;
    for (const { node, boot, heldMs, sign, aliveMs } of beat.echoes) {
      const third = this.#roster.peers.get(node as NodeId);
      if (third === undefined || third === from || !sign || aliveMs === ALIVE_MS_MAX) continue;
      third.alive(after(now, -aliveMs));
      // If a node can send but not receive, its heartbeats do not reset `aliveMs` (the reported age
      // of its last sign of life). They still show that it is alive, so also use `heldMs` (the
      // reported age of its last heartbeat).
      const known = third.boot !== null && boot === bootTag(third.boot);
      if (known && heldMs < deadMs) third.alive(after(now, -heldMs));
      if (known) third.heardCurrent(after(now, -heldMs));
    }
  }

  #onFact(fact: Fact): void {
    switch (fact.fact) {
      case "join.keys":
        return this.#gate.setKeys(fact.keys);
      case "config.spec":
        return this.#onSpec(fact);
      case "config.open":
        this.#context.setOpen(fact.specs);
        return this.#roster.refreshView();
      case "config.description":
        // Not `% 2 ** 32`: that yields a boxed number, and V8 would then box the `index` of all
        // objects with a similar layout, and recompile the write path again and again.
        this.#description = { index: fact.index >>> 0, settled: fact.settled };
        return;
      case "ha.departed":
        return this.#roster.peers.get(fact.node)?.recordDeparture(fact.boot);
      case "ha.vitals":
        this.#vitals = fact.vitals;
        return;
      case "storage.pulse": {
        // A pulse that carries a shutdown marker is not a sign of life, because its node has
        // stopped.
        const peer = this.#roster.peers.get(fact.node);
        if (fact.words !== "none" || peer === undefined) return;
        peer.pulse(fact.seenAt);
        if (peer.boot === fact.boot) peer.heardCurrent(fact.seenAt);
        // Our next pulse echoes this one, possibly before our next heartbeat. The peer concludes
        // from the echo that it is not being fenced, so it must stop being DOWN here first.
        if (peer.state === "down") this.#roster.refresh(peer);
        return;
      }
      case "storage.echo":
        if (this.#roster.peers.get(fact.by)?.refuses === false) {
          this.#proof.recordAck(fact.by, fact.issuedAt);
        }
        return;
      case "storage.witness":
        if (fact.held && !this.#roster.witnessHeld) {
          this.#roster.witnessSince = fact.unusedSince ?? this.#context.now;
        }
        this.#roster.witnessHeld = fact.held;
        if (!fact.held) this.#proof.forgetWitness();
        return this.#roster.refreshView();
      case "storage.witness-heard":
        if (!this.#roster.witnessHeld) return;
        this.#proof.witnessHeard(fact.issuedAt);
        return this.#roster.tellSilences();
      default:
        return;
    }
  }

  #onSpec({ spec, index, forced }: Extract<Fact, { fact: "config.spec" }>): void {
    const { now, timing: before } = this.#context;
    const { witnessHeld } = this.#roster;
    this.#context.setSpec(spec, index, { forced: forced === true, witnessHeld });
    if (spec.profile !== before.profile) {
      // Members that already use a faster profile expect the next heartbeat sooner, so send it now
      // instead of at the end of the old interval.
      this.#nextBeat = earliest(this.#nextBeat, now);
      this.#steadyFrom = after(now, before.deadMs);
    }
    this.#roster.track();
    this.#tellAgreed();
    this.#roster.refreshView();
  }

  #tellAgreed(): void {
    const agreed = this.#context.isAgreed(this.#roster.witnessHeld);
    if (agreed === this.#agreed) return;
    this.#agreed = agreed;
    this.#context.tell({ fact: "heartbeat.agreed", agreed });
  }

  #prove(): void {
    const { specs, self, now } = this.#context;
    const proven = specs.reduce((least, spec) => (
      earliest(least, this.#proof.provenAt(spec, self, now))
    ), now);
    if (proven > this.#provenAt) {
      this.#provenAt = proven;
      this.#context.tell({ fact: "heartbeat.proof", provenAt: proven });
    }
    const lease = latest(proven, this.#unmissedAt());
    if (lease <= this.#leaseAt) return;
    this.#leaseAt = lease;
    const majority = this.#context.now - this.#provenAt < this.#context.timing.leaseMs;
    this.#context.tell({ fact: "heartbeat.lease", provenAt: lease, majority });
  }

  /**
   * Send time of our newest heartbeat that voters with half of the votes have received, so that
   * every possible majority includes one of them ({@link Proof.unmissedAt}). Returns `EPOCH`
   * (never) if renewing the lease currently needs a full majority, for example during a membership
   * change.
   */
  #unmissedAt(): Instant {
    const { specs: [spec, ...others], self } = this.#context;
    const { index, settled } = this.#description;
    if (spec === undefined || others.length > 0 || !settled || !this.#speaksForAll(spec)) {
      return EPOCH;
    }
    return this.#proof.unmissedAt(spec, self, index);
  }

  /**
   * True if all other voters are known to run a version after the first release. Only then can half of
   * the votes renew the lease, because a leader of the first release can commit a new voter without a
   * majority of the current voters. A voter that this incarnation has never heard from has an
   * unknown version. It is tolerated if the cluster has no learner, because only a learner can
   * become a new voter.
   */
  #speaksForAll(spec: ClusterSpec): boolean {
    const hasLearner = spec.members.some(({ role }) => role === "learner");
    return [...this.#roster.peers.values()].every((peer) => (
      memberOf(spec, peer.member.id)?.role !== "voter" ||
      (peer.boot === null ? !hasLearner : peer.namesDescription)
    ));
  }
}

/**
 * This node's handling of the witness vote: when to claim it, hold it and release it.
 * `witness_disks.ts` selects the disks that carry the vote; `race.ts` claims it.
 *
 * @module
 */
import { SOLE_COPY_WEIGHT } from "../../base/cluster/vitals.ts";
import type { NodeId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { after, earliest, EPOCH, type Instant, latest, NEVER } from "../../base/time.ts";
import type { MemberHealth, MemberState, WitnessRegister } from "../../streams.ts";
import { claim, claimAt, ejectNode, judge, opponent, partner, type Scales } from "./arbiter.ts";
import { mergeWeights, slowText, verdictText } from "./arbiter.ts";
import type { StorageContext } from "../context.ts";
import { EarlyVote } from "./early_vote.ts";
import type { Ballot } from "../layout/layout.ts";
import type { Lun } from "../disk/lun.ts";
import { type Panel, panelOf } from "./witness_disks.ts";
import type { Procedure, Procedures } from "../procedure.ts";
import { race, type RaceEnd, shortText } from "./race.ts";
import type { Seat, SwapPlace } from "./register.ts";

/** Two nodes that can reach each other again notice that within this many heartbeats. */
const REUNION_BEATS = 2;

/** Claims, holds and releases the witness vote. */
export class Witness {
  readonly early: EarlyVote;
  readonly #context: StorageContext;
  readonly #procedures: Procedures;
  readonly #luns: readonly Lun[];
  readonly #lose: (lun: Lun) => void;
  #held = false;
  /**
   * The disks that this node has won, by uuid, each with the issue time of the newest pulse that
   * this node has written there since.
   */
  readonly #won = new Map<string, Instant>();
  #ballot: Ballot | null = null;
  #epoch = 0;
  #heardAt: Instant = EPOCH;
  #register: WitnessRegister | null = null;
  /** The other voter, whose health is tracked in `#peerState`. */
  #peer: NodeId | null;
  #peerState: MemberState = "unknown";
  #silentSince: Instant = EPOCH;
  #claiming = false;
  readonly #clearing = new Set<Lun>();
  /**
   * Disks from which the tie-break loser's registration has been removed, whether or not they are
   * witness disks.
   */
  readonly #cleared = new Set<Lun>();
  /**
   * True once this node is shutting down: it must not take the witness vote from the other node.
   */
  #retired = false;
  #notBefore: Instant = EPOCH;
  /** When a witness that is not a disk was last out of reach. */
  #unreachableAt: Instant = EPOCH;
  #oursKnown: number | null = null;
  #theirs: number | null = null;
  #said = "";

  /**
   * The callback `lose` is called when this node has lost the tie-break on a disk, unless that
   * disk's `Lun` object reports the loss itself.
   */
  constructor(
    parts: { readonly context: StorageContext; readonly procedures: Procedures },
    luns: readonly Lun[],
    lose: (lun: Lun) => void,
  ) {
    this.#context = parts.context;
    this.#procedures = parts.procedures;
    this.#luns = luns;
    this.#lose = lose;
    this.early = new EarlyVote(parts.context);
    this.#peer = opponent(this.#context);
  }

  get held(): boolean {
    return this.#held;
  }

  /**
   * True if this node is claiming the witness vote, or is about to: other disk calls must not delay
   * the claim.
   */
  get isRacing(): boolean {
    const { timing: { beatMs } } = this.#context;
    return this.#claiming || this.deadline() <= after(this.#context.now(), beatMs / 4);
  }

  /** The witness disks; null if none of them has been seen yet. */
  panel(): Panel | null {
    const labels = this.#luns.flatMap(({ uuid, group }) => uuid === null ? [] : [{ uuid, group }]);
    return panelOf(this.#context.spec.witness?.disk ?? null, labels);
  }

  /**
   * The nodes that reach enough of the witness to win a tie-break. Another node's access shows only
   * in its pulses, so a node that does not reach the witness itself returns none.
   */
  reachedBy(): readonly NodeId[] {
    const panel = this.panel();
    if (panel === null) return [];
    const live = this.#seated(panel).filter((lun) =>
      lun.liveKey !== null && this.#context.strangerOn(lun) === null
    );
    if (live.length < panel.needed) return [];
    const now = this.#context.now();
    const writes = (node: NodeId, { pulse, idleMs }: Lun) => {
      // The other node writes once in each idle interval, and this node reads as seldom.
      const limitMs = 2 * idleMs + this.#context.timing.deadMs;
      // A pulse that this node reads for the first time may be the last one of a dead node.
      if (this.#peerState === "down" && pulse.movedAt(node) === EPOCH) return false;
      return now - (pulse.seen().get(node)?.since ?? -Infinity) <= limitMs;
    };
    const others = this.#context.peers().filter((node) =>
      live.filter((lun) => writes(node, lun)).length >= panel.needed
    );
    return [this.#context.self, ...others];
  }

  /** True if the disk is one of the witness disks. */
  isSeat(lun: Lun): boolean {
    return lun.uuid !== null && this.panel()?.order.includes(lun.uuid) === true;
  }

  /**
   * True if other nodes removed this node from so many witness disks that the remaining ones are
   * not a majority.
   */
  get beaten(): boolean {
    const panel = this.panel();
    if (panel === null) return false;
    const taken = this.#seated(panel).filter((lun) => lun.absence === "ejected").length;
    return panel.order.length - taken < panel.needed;
  }

  /** True if each of several witness disks has our key, or has had it removed. */
  get isSettled(): boolean {
    const panel = this.panel();
    if (panel === null || panel.order.length < 2) return false;
    const isKnown = (lun: Lun) => lun.liveKey !== null || lun.absence === "ejected";
    return this.#seated(panel).filter(isKnown).length === panel.order.length;
  }

  /**
   * True if no other node can have taken over this node's resources, because our reservation key
   * has been on a majority of the witness disks since `lostAt`, or since before any running
   * resource started. Always false unless a takeover needs the witness vote, as it does between two
   * voters.
   */
  isKept(lostAt: Instant): boolean {
    const panel = this.panel();
    if (panel === null || opponent(this.#context) === null) return false;
    const kept = (lun: Lun) => lun.keptSince(lostAt) || lun.keptSince(null);
    return this.#seated(panel).filter(kept).length >= panel.needed;
  }

  /**
   * The disks to which the witness register would be written now; null if too few of them answer.
   * `held`: the write needs the witness vote.
   */
  place(held: boolean): SwapPlace | null {
    const panel = this.panel();
    if (panel === null) return null;
    const ours = held && this.#held;
    const seats = this.#seats(panel).filter(({ uuid }) => !ours || this.#won.has(uuid));
    if (seats.length < panel.needed) return null;
    const ballot = ours ? this.#ballot : null;
    const isHeld = () => this.#held || this.early.isOpen;
    return { seats, needed: panel.needed, isHeld, isContested: held && !ours, ballot };
  }

  /**
   * Called when the heartbeat core reports a member's health; only the other voter's health
   * matters.
   */
  onMember(health: MemberHealth): void {
    if (health.node === partner(this.#context)) this.#context.calm = health.state === "online";
    if (health.node !== opponent(this.#context)) return;
    if (health.state === "down" && this.#peerState !== "down") {
      this.#silentSince = this.#context.now();
      this.#notBefore = EPOCH;
      this.#said = "";
    }
    this.#peerState = health.state;
    this.early.onPeer(health);
    this.#context.inTieBreak = health.state === "down";
    if (health.state !== "down") this.#cleared.clear();
    if (health.vitals !== null) this.#theirs = health.vitals.diskLocks;
    this.onLocks();
    this.#releaseUnneeded(health.node);
  }

  /**
   * Called when the number of our disk locks (the weight of our running resources in the tie-break)
   * changes. While the peer is online, it learns the number from our heartbeats.
   */
  onLocks(): void {
    if (this.#peerState === "online") this.#oursKnown = this.#context.content.diskLocks;
  }

  /**
   * Called when the cluster spec changes: three voters need no witness, another disk may have become
   * the witness, and another node may have taken the place of the other voter.
   */
  onSpec(): void {
    const peer = opponent(this.#context);
    if (partner(this.#context) === null) this.#context.calm = true;
    if (peer !== this.#peer) {
      // The other voter has changed, so forget whether the previous one was silent.
      this.#peer = peer;
      this.#peerState = "unknown";
      this.#context.inTieBreak = false;
      this.early.onPeer(null);
      this.early.close();
    }
    if (peer === null) this.release(reason("storage.witness-released"));
    this.#drop((uuid) => this.panel()?.order.includes(uuid) === true);
  }

  /** Called when this node has updated the witness register. */
  onRegister(register: WitnessRegister): void {
    this.#register = register;
    const peer = opponent(this.#context);
    if (peer !== null) this.#releaseUnneeded(peer);
  }

  /**
   * Called when Raft commits require both nodes of the pair again. This node keeps the witness vote
   * until it hears from the peer, because it would otherwise reclaim the vote immediately.
   */
  onShared(): void {
    const peer = opponent(this.#context);
    if (peer !== null) this.#releaseUnneeded(peer);
  }

  /**
   * Called when a pulse was written to this disk while this node was registered. Once that has
   * happened on a majority of the witness disks, the witness counts as having heard from this node.
   */
  onPulsed(lun: Lun, issuedAt: Instant): void {
    const { uuid } = lun;
    const panel = this.panel();
    if (!this.#held || uuid === null || panel === null || !this.#won.has(uuid)) return;
    this.#won.set(uuid, issuedAt);
    const issues = [...this.#won.values()].sort((a, b) => b - a);
    const heardAt = issues[panel.needed - 1] ?? EPOCH;
    if (heardAt <= this.#heardAt) return;
    this.#heardAt = heardAt;
    this.#context.tell({ fact: "storage.witness-heard", issuedAt: heardAt });
  }

  /**
   * Called when the disk or our registration on it was lost: having won the disk no longer counts.
   */
  onLost(lun: Lun, because: Reason): void {
    this.#cleared.delete(lun);
    if (lun.isHome) this.early.close();
    if (lun.uuid !== null) this.#drop((uuid) => uuid !== lun.uuid, because);
  }

  /**
   * Called on a clean shutdown: this node keeps the witness vote if it holds it, but no longer
   * claims it.
   */
  retire(): void {
    this.#retired = true;
  }

  /** Releases the witness vote. */
  release(because: Reason): void {
    if (!this.#held) return;
    this.#context.votedAt = this.#context.now();
    this.#held = false;
    this.#won.clear();
    this.#ballot = null;
    this.#context.tell({ fact: "storage.witness", held: false, register: null, because });
    this.#context.say("witness vote released", because);
  }

  /**
   * Claims the witness vote when a claim is due. If this node already holds the vote, removes the
   * tie-break loser's registration from the remaining disks.
   */
  tick(): void {
    if (this.#luns.some(({ isWitness, state }) => isWitness && state === "lost")) {
      this.#unreachableAt = this.#context.now();
    }
    if (this.#held) {
      this.#context.votedAt = this.#context.now();
      this.#sayStanding();
      this.#clearRest();
    }
    this.#askEarly();
    if (this.#context.now() < this.#claimDeadline()) return;
    const panel = this.panel();
    if (panel === null) return;
    const seats = this.#seats(panel);
    const [first] = seats;
    if (first === undefined || seats.length < panel.needed) {
      this.#notBefore = after(this.#context.now(), this.#context.timing.beatMs);
      return this.#failed(shortText(seats.length, panel));
    }
    this.#claiming = true;
    this.#procedures.start(first.index, this.#claim(panel, seats));
  }

  /** When this node should next turn to the witness. */
  deadline(): Instant {
    const early = this.early.deadline();
    const isPossible = early !== NEVER && this.#findEarlySeat() !== null;
    return earliest(this.#claimDeadline(), isPossible ? early : NEVER);
  }

  #askEarly(): void {
    const seat = this.#context.now() < this.early.deadline() ? null : this.#findEarlySeat();
    if (seat === null) return;
    const onRegister = (register: WitnessRegister) => this.#register = register;
    this.#procedures.start(seat.index, this.early.open(seat, onRegister));
  }

  /** Only the node that would win the tie-break asks early, and only a witness that is not a disk. */
  #findEarlySeat(): Seat | null {
    const [scales, panel] = [this.#scales(), this.panel()];
    if (scales === null || panel === null || this.#held || this.#retired) return null;
    if (judge(scales).first !== scales.self) return null;
    return this.#seats(panel).find((seat) => this.#lun(seat)?.isHome) ?? null;
  }

  /** When this node should next try to claim the witness vote. */
  #claimDeadline(): Instant {
    const scales = this.#scales();
    const idle = this.#retired || this.#claiming;
    if (scales === null || this.#peerState !== "down" || idle) return NEVER;
    // Do not claim the vote again while this node holds it, even if the peer has registered again.
    // A registration alone does not help the peer, because the witness register determines which
    // nodes may commit.
    if (this.#held) return NEVER;
    const panel = this.panel();
    if (panel === null) return NEVER;
    const seated = this.#seated(panel);
    // If another node removed our key from a witness disk, we lost the race, and do not claim the
    // vote again until no resource is running here.
    if (seated.some(({ absence }) => absence === "ejected")) return NEVER;
    if (!seated.some(({ liveKey, reservation }) => liveKey !== null && reservation !== null)) {
      return NEVER;
    }
    const { headStartMs } = this.#context.timing;
    return latest(
      claimAt(scales, this.#silentSince, headStartMs),
      this.#notBefore,
      this.#reunionEnd,
    );
  }

  /**
   * If the witness has just come back, the other node is probably about to. A node whose lease has
   * ended has nothing to save by a quick claim, so it waits, and longer if it has nothing to resume.
   * Neither has a sole owner, whose claim would only end the pause of the other node.
   */
  get #reunionEnd(): Instant {
    const { lapse, standing, timing: { beatMs, deadMs } } = this.#context;
    if (lapse === null && !standing.isSoleOwner) return EPOCH;
    return after(this.#unreachableAt, lapse === "killed" ? deadMs : REUNION_BEATS * beatMs);
  }

  /**
   * Describes which node would win the tie-break if the network and the pulse failed now, and why.
   */
  verdict(): string {
    const scales = this.#scales();
    if (scales === null) {
      return "no tie-break: the witness votes only while the cluster has exactly two voters";
    }
    const panel = this.panel();
    if (panel === null) return "no tie-break: this node does not have the witness disk";
    const name = this.#context.name(scales.self);
    const seated = this.#seated(panel);
    const live = seated.filter(({ liveKey }) => liveKey !== null);
    if (live.length < panel.needed) {
      if (panel.order.length > 1) {
        return `${name} cannot win a tie-break: ${shortText(live.length, panel)}`;
      }
      const path = seated[0]?.path ?? "the witness disk";
      return `${name} cannot win a tie-break: it is not registered on ${path}`;
    }
    const strangers = live.flatMap((lun) => this.#context.strangerOn(lun) ?? []);
    if (live.length - strangers.length < panel.needed) {
      return `${name} cannot win a tie-break: ${strangers[0]}`;
    }
    const slow = live.find(({ aborts }) => !aborts);
    const text = verdictText(scales, { self: name, peer: this.#context.name(scales.peer) }) +
      (slow === undefined ? "" : slowText(slow.path, this.#context.timing.fenceWaitMs));
    if (panel.order.length === 1) return text;
    return `${text}; ${panel.needed} of ${panel.order.length} witness disks needed, ` +
      `${live.length} responding`;
  }

  /** The witness disks that are attached to this node, in the order in which they are claimed. */
  #seated({ order }: Panel): Lun[] {
    return order.flatMap((uuid) => this.#luns.find((lun) => lun.uuid === uuid) ?? []);
  }

  /** The witness disks that answer and on which this node is registered. */
  #seats(panel: Panel): Seat[] {
    return this.#seated(panel).flatMap((lun) => {
      const { liveKey: key, uuid } = lun;
      // If there is only one witness disk, try it even if it has not responded recently.
      if (key === null || uuid === null || (panel.order.length > 1 && !lun.answers)) return [];
      return [seatOf(lun, uuid, key)];
    });
  }

  #lun(seat: Seat): Lun | undefined {
    return this.#luns.find(({ index }) => index === seat.index);
  }

  /**
   * Of the witness disks that this node has won, forgets those for which `stays` returns false.
   * Releases the witness vote if those that remain are not a majority.
   */
  #drop(
    stays: (uuid: string) => boolean,
    because = reason("storage.witness-released"),
  ): void {
    for (const uuid of [...this.#won.keys()]) if (!stays(uuid)) this.#won.delete(uuid);
    if (this.#held && this.#won.size < (this.panel()?.needed ?? 1)) this.release(because);
  }

  #scales(): Scales | null {
    const peer = opponent(this.#context);
    if (peer === null) return null;
    const panel = this.panel();
    const pulses = panel === null ? [] : this.#seated(panel).map(({ pulse }) => pulse);
    const ours = pulses.map((pulse) => pulse.locksKnownTo(peer)).find((each) => each !== null);
    const seen = pulses.map((pulse) => pulse.seen().get(peer)).find((each) => each?.moved === true);
    return {
      self: this.#context.self,
      peer,
      ours: mergeWeights(ours, this.#oursKnown),
      theirs: mergeWeights(seen?.slot.diskLocks, this.#theirs),
      held: this.#held,
    };
  }

  *#claim(panel: Panel, seats: readonly Seat[]): Procedure<void> {
    this.#sayOrder();
    const epochs = (above: number) => this.#epoch = Math.max(this.#epoch, above) + 1;
    const wanted = () => this.#peerState === "down" && !this.#retired;
    const end = yield* race(this.#context, { panel, seats, epochs, wanted });
    this.#claiming = false;
    this.#notBefore = after(this.#context.now(), this.#context.timing.beatMs);
    if (end.end === "failed") return this.#failed(end.why);
    if (end.end === "ejected") {
      this.#failed("the other node claimed the vote first");
      const lun = this.#lun(end.seat);
      if (lun?.has(end.seat.key) === true) return lun.ejected(end.state, { raced: true });
      // The removal of our key from this disk was noticed earlier, and tolerated because it
      // affected only one disk. But this node was competing for that disk, so it has lost the
      // tie-break.
      if (lun?.absence === "ejected" && !this.beaten) this.#lose(lun);
      return;
    }
    const standing = end.won.filter(({ seat }) => seat.stands() && this.#isOfPanel(seat));
    if (standing.length < panel.needed) {
      return this.#failed("this node has lost the disk in the meantime");
    }
    this.#onWon({ ...end, won: standing });
    for (const { seat } of standing) this.#lun(seat)?.hurry();
  }

  #isOfPanel({ uuid }: Seat): boolean {
    return this.panel()?.order.includes(uuid) === true;
  }

  #onWon(end: Extract<RaceEnd, { end: "held" }>): void {
    const peer = opponent(this.#context);
    if (peer === null) return;
    const node = this.#context.name(peer);
    const plain = end.won.some(({ seat }) => !seat.aborts);
    const because = end.ejected
      ? reason(plain ? "storage.claimed-plain" : "storage.claimed", { node })
      : reason("storage.claim-alone");
    const { register, ballot } = end;
    this.#register = register;
    for (const { seat, state } of end.won) this.#lun(seat)?.observe(state, because);
    if (this.#held) return;
    this.#held = true;
    this.early.supersede();
    this.#context.votedAt = this.#context.now();
    this.#ballot = ballot;
    this.#heardAt = EPOCH;
    this.#cleared.clear();
    for (const { seat } of end.won) {
      this.#won.set(seat.uuid, EPOCH);
      const lun = this.#lun(seat);
      if (lun !== undefined) this.#cleared.add(lun);
    }
    this.#sayStanding();
    const unusedSince = latest(
      ...end.won.map(({ seat }) => this.#lun(seat)?.unusedSince(peer) ?? NEVER),
    );
    const idleMs = Math.max(...end.won.map(({ seat }) => this.#lun(seat)?.idleMs ?? 0));
    this.#context.tell({
      ...{ fact: "storage.witness", held: true, register, because },
      ...(unusedSince !== NEVER && { unusedSince }),
      ...(idleMs > 0 && { idleMs }),
    });
  }

  /**
   * Removes the tie-break loser's registration from all other disks: those that are not witness
   * disks, and those that the tie-break skipped. Only the winner does this.
   */
  #clearRest(): void {
    const peer = opponent(this.#context);
    if (peer === null || this.#peerState !== "down" || this.#luns.length < 2) return;
    for (const lun of this.#luns) {
      const key = lun.liveKey;
      if (key === null || lun.isWitness || this.#cleared.has(lun) || this.#clearing.has(lun)) {
        continue;
      }
      this.#clearing.add(lun);
      this.#procedures.start(lun.index, this.#clear(lun, seatOf(lun, lun.uuid ?? "", key), peer));
    }
  }

  *#clear(lun: Lun, seat: Seat, peer: NodeId): Procedure<void> {
    const judges = this.#isOfPanel(seat);
    const wanted = () => this.#held && this.#peerState === "down";
    const taken = judges ? yield* claim(this.#context, { ...seat, wanted }) : null;
    const gone = judges ? null : yield* ejectNode(this.#context, { ...seat, node: peer });
    const done = taken?.end === "held" || gone?.end === "gone";
    if (!done) yield { call: "pause", ms: this.#context.timing.beatMs };
    this.#clearing.delete(lun);
    if (!done || !this.#held || !seat.stands()) return;
    this.#cleared.add(lun);
    if (judges && this.#isOfPanel(seat)) this.#won.set(seat.uuid, EPOCH);
    if (taken?.end === "held") lun.observe(taken.state);
  }

  #sayStanding(): void {
    const set = this.#register?.set ?? [];
    const sole = set.length === 1 && set[0] === this.#context.self;
    this.#context.standing.onVote(this.#context.now(), sole);
  }

  #failed(why: string): void {
    this.early.close();
    if (this.#said === why) return;
    this.#said = why;
    this.#context.say(`claim lost: ${why}`, reason("storage.claim-lost", { why }));
  }

  #sayOrder(): void {
    const scales = this.#scales();
    if (scales === null || this.#said !== "" || judge(scales).first === scales.self) return;
    const [ours, theirs] = [scales.ours % SOLE_COPY_WEIGHT, scales.theirs % SOLE_COPY_WEIGHT];
    const ms = this.#context.timing.headStartMs;
    const node = this.#context.name(scales.peer);
    const because = judge(scales).why === "copy"
      ? reason("storage.sole-copy", { node })
      : reason("storage.head-start", { node, ours, theirs, ms });
    this.#context.say(`${node} did not claim the witness vote in time`, because);
  }

  /**
   * Releases the vote if the peer is back and commits require both nodes again, because nothing
   * then depends on the vote.
   */
  #releaseUnneeded(peer: NodeId): void {
    if (this.#register?.set.includes(peer) !== true) return;
    if (this.early.isPeerBack) this.early.close();
    if (!this.#held || this.#peerState !== "online") return;
    this.release(reason("storage.witness-released"));
  }
}

function seatOf(lun: Lun, uuid: string, key: string): Seat {
  const { index, aborts, pending, path } = lun;
  return { index, uuid, key, aborts, pending, path, stands: () => lun.liveKey === key };
}

/**
 * One shared disk as this node sees it: its state (opening, ready, lost or unregistered) and the
 * pulse cycle that monitors it. It runs only one sequence of disk calls at a time
 * (`#busy`).
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import {
  after,
  earliest,
  EPOCH,
  type Instant,
  latest,
  type Millis,
  NEVER,
} from "../../base/time.ts";
import type { ReservationState } from "../../host/ports.ts";
import type { LastWords } from "../../streams.ts";
import type { StorageContext } from "../context.ts";
import { Doubt } from "./lost_registration.ts";
import { enrol, type Enrolment, holdReservation, openDisk } from "./enrol.ts";
import { type Registration, removeLateKeys, reopenAt } from "./enrol.ts";
import { clearFormerSlots } from "./former_slots.ts";
import { Kept } from "./key_age.ts";
import { encodePulse, PRESENCE, type PulseSlot, slotOffset } from "../layout/layout.ts";
import type { Procedure, Procedures } from "../procedure.ts";
import { failureText, isConflict, isState, readReservations } from "../procedure.ts";
import { PendingAborts } from "./preempt.ts";
import { DiskPulse, isLive, isPresence, slotRanges } from "./pulse.ts";
import { SelfTest } from "./self_test.ts";
import { readSlots } from "./slots.ts";
import { isLossOfAll, isProtected, parseKey } from "../reservation_keys.ts";
import { reservationDigest, reservationText } from "../reservation_keys.ts";
import { type Absence, absenceReason } from "./reregistration.ts";

/**
 * The disk counts as answering if its last complete pulse cycle is no older than this many times
 * the interval between cycles.
 */
export const ANSWER_BEATS_MAX = 3;

/**
 * Poll interval for a witness that has no vote yet, in heartbeat intervals. It is short, so that
 * the witness gets its vote soon.
 */
const SETTLING_BEATS = 5;

/** What a disk reports to the storage core, and what it asks the core. */
export interface LunListener {
  /**
   * Called when a pulse issued at `issuedAt` was written and this node was still registered
   * afterwards.
   */
  onPulsed(lun: Lun, issuedAt: Instant): void;
  /**
   * Called when another node removed our registration. `raced` is true if this happened while we
   * were trying to remove the registration of that node, or if it cannot be undone for another reason.
   */
  onEjected(lun: Lun, raced: boolean): void;
  /**
   * True if the witness disks show that no other node has taken over this node's resources since it
   * lost its reservation key at `lostAt`.
   */
  isKept(lostAt: Instant): boolean;
  /** True if no witness disk can still show that: each has this node's key, or has had it removed. */
  isSettled(): boolean;
  /** True if this node holds the witness vote. */
  holdsVote(): boolean;
  /** Called for each valid pulse slot of another node that is read from the disk. */
  onSlot(slot: PulseSlot): void;
  /**
   * Called when the disk does not answer, or lost all registrations: a tie-break won on this disk
   * no longer counts.
   */
  onInterrupted(lun: Lun, because: Reason): void;
  /** True if another configured disk already has this uuid. */
  isDuplicate(lun: Lun, uuid: string): boolean;
}

/** One shared disk. */
export class Lun {
  readonly index: number;
  readonly path: string;
  /**
   * True if this object stands for a witness that is not a disk, whose location comes from the
   * cluster configuration rather than from this node's settings.
   */
  readonly isHome: boolean;
  readonly pulse: DiskPulse;
  readonly pending: PendingAborts;
  /** True if the last attempt to open this witness found an older copy of it. */
  isRolledBack = false;
  readonly #context: StorageContext;
  readonly #procedures: Procedures;
  readonly #listener: LunListener;
  #state: "opening" | "ready" | "lost" | "unregistered" = "opening";
  #detail = "this node has not opened the disk yet";
  #kind: string | null = null;
  #idleMs: Millis = 0;
  #uuid: string | null = null;
  #group: readonly string[] = [];
  #sizeBytes = 0;
  #reservation: ReservationState | null = null;
  /** The last reservation state in which our key was registered, and when it was read. */
  #sound: { readonly state: ReservationState; readonly at: Instant } | null = null;
  /** The key under which this daemon is registered, or was when the disk was lost. */
  #key: string | null = null;
  #generation: number;
  #aborts = false;
  readonly #test: SelfTest;
  readonly #doubt = new Doubt();
  #busy = false;
  /**
   * Why this node's reservation key is missing from the disk. Set only for as long as the node is
   * not allowed to register a new one.
   */
  #absence: Absence | null = null;
  /** When another node removed this daemon's key. */
  #lostAt: Instant = EPOCH;
  readonly #kept = new Kept();
  /** When the storage core was last told that this node's reservation key had been removed. */
  #mournedAt: Instant = EPOCH;
  #due: Instant = EPOCH;
  /** When the last pulse cycle started. */
  #cycledAt: Instant = EPOCH;
  #retired = false;
  #openedAt: Instant = EPOCH;
  #answeredAt: Instant = EPOCH;
  /** The shutdown marker that this node is known to have written to the disk. */
  #words: LastWords = "none";

  constructor(
    place: {
      readonly index: number;
      readonly path: string;
      readonly generation: number;
      readonly isHome?: boolean;
    },
    parts: {
      readonly context: StorageContext;
      readonly procedures: Procedures;
      readonly listener: LunListener;
    },
  ) {
    this.index = place.index;
    this.path = place.path;
    this.isHome = place.isHome === true;
    this.#test = new SelfTest(place.path);
    this.#generation = place.generation;
    this.#context = parts.context;
    this.#procedures = parts.procedures;
    this.#listener = parts.listener;
    this.pending = new PendingAborts(parts.context, () => this.isWitness);
    this.pulse = new DiskPulse(parts.context.self, parts.context.boot);
  }

  get state(): "opening" | "ready" | "lost" | "unregistered" {
    return this.#state;
  }

  get detail(): string {
    return this.#detail;
  }

  get kind(): string | null {
    return this.#kind;
  }

  /** True for a witness that is not a disk: it holds the third vote and no data. */
  get isWitness(): boolean {
    return this.isHome || this.#kind === "witness";
  }

  get uuid(): string | null {
    return this.#uuid;
  }

  /**
   * True if removing a node from this disk is final: the target aborts the node's pending commands
   * and refuses new ones.
   */
  get aborts(): boolean {
    return this.#aborts && !this.#test.isOpen;
  }

  /** The result of this disk's latest self-test. */
  get test(): SelfTest["last"] {
    return this.#test.last;
  }

  /**
   * The disks that decide the tie-break together with this one, according to its label; empty if it
   * decides alone.
   */
  get group(): readonly string[] {
    return this.#group;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** True if the cluster spec names this disk as the witness. */
  get #hasVote(): boolean {
    return this.#uuid !== null && this.#context.spec.witness?.disk === this.#uuid;
  }

  /**
   * True if no other node can have won a tie-break against us: this witness has no vote, or we are
   * one of two voters and our reservation key has stayed registered on a majority of the witness
   * disks.
   */
  #isKept(): boolean {
    if (this.isHome && this.#context.standing.wasSoleOwner(this.#lostAt)) return true;
    if (this.isHome && this.#context.standing.wasRestarting(this.#lostAt)) return true;
    return (this.isWitness && !this.#hasVote) || this.#listener.isKept(this.#lostAt);
  }

  /**
   * If this node has no reservation key on the disk and is not yet allowed to register one, the
   * reason why the key is missing; otherwise null.
   */
  get absence(): Absence | null {
    return this.#absence;
  }

  /** True if this node registered `key` here, even if the last read did not find it. */
  has(key: string): boolean {
    return this.#state === "ready" && this.#key === key;
  }

  /**
   * True if our key has been registered without a break since `at`; if `at` is null, since before
   * the resources that run here were started.
   */
  keptSince(at: Instant | null): boolean {
    return this.liveKey !== null && this.#kept.since(at);
  }

  /** True if a complete pulse cycle succeeded recently. */
  get answers(): boolean {
    return this.#context.now() - this.#answeredAt <= ANSWER_BEATS_MAX * this.paceMs;
  }

  /**
   * True if there is time for one more disk call before the next pulse is due, assuming that the
   * call takes no longer than the last pulse cycle did.
   */
  get hasTime(): boolean {
    const idle = !this.#busy && !this.#retired && this.answers && this.#state !== "lost";
    const cycleMs = this.#answeredAt - this.#cycledAt;
    return idle && after(this.#context.now(), cycleMs) <= this.#cycleDue;
  }

  /**
   * The interval between pulse cycles. A witness that is not a disk may be far away, serve many
   * clusters or cost money per request, and it is not needed while both voters hear each other.
   */
  get paceMs(): Millis {
    const { timing: { beatMs }, calm, livesByVote, content } = this.#context;
    const idle = this.isWitness && calm && !livesByVote && content.words === "none";
    if (!idle || this.#hasLivePulse) return beatMs;
    return Math.max(
      beatMs,
      this.#hasVote ? this.#idleMs : Math.min(this.#idleMs, SETTLING_BEATS * beatMs),
    );
  }

  /**
   * True while another node writes pulses here that count as signs of life, as the holder of the
   * witness vote does. A pulse is dated to when it is read. If that node died and its last pulse
   * were first read during the tie-break, it would seem to be back, and the claim would be put off
   * until after our own lease has expired.
   */
  get #hasLivePulse(): boolean {
    const recent = this.#context.now() - this.#context.timing.deadMs;
    return [...this.pulse.seen().values()].some(({ slot, since }) =>
      since > recent && isLive(slot)
    );
  }

  /** The disk's reservation state, as last read. */
  get reservation(): ReservationState | null {
    return this.#reservation;
  }

  get words(): LastWords {
    return this.#words;
  }

  /** This node's reservation key if it is believed to be registered on the disk; otherwise null. */
  get liveKey(): string | null {
    return this.#state === "ready" && this.#doubt.none ? this.#key : null;
  }

  /**
   * Since when the slot of `node` shows that it has not renewed its lease through this witness:
   * `EPOCH` for a presence, and otherwise the time when the pulse was first read. `NEVER` for a
   * disk, and for a slot that was never read.
   */
  unusedSince(node: NodeId): Instant {
    const seen = this.pulse.seen().get(node);
    if (!this.isWitness || seen === undefined) return NEVER;
    return isPresence(seen.slot) ? EPOCH : seen.since;
  }

  /** The interval between pulse cycles while no node needs the vote; 0 for a disk. */
  get idleMs(): Millis {
    return this.#idleMs;
  }

  deadline(): Instant {
    if (this.#busy || this.#retired) return NEVER;
    return earliest(this.#cycleDue, this.#testDue);
  }

  /**
   * When the next pulse cycle is due. If the other voter has gone silent since the last cycle, the
   * witness is polled at every beat instead of at its slower idle interval.
   */
  get #cycleDue(): Instant {
    if (!this.isWitness || this.#state !== "ready") return this.#due;
    return earliest(this.#due, after(this.#cycledAt, this.paceMs));
  }

  /** Stops using this disk, because the cluster now uses a witness at another location. */
  retire(): void {
    this.#retired = true;
    this.#state = "lost";
    this.#detail = "the cluster uses another witness";
  }

  /** Starts whichever task is due: opening the disk, a pulse cycle or a self-test. */
  tick(): void {
    if (this.#busy || this.#context.now() < this.deadline()) return;
    const key = this.liveKey;
    if (key !== null && this.#context.now() < this.#cycleDue) {
      return this.#run(this.#selfTest(key));
    }
    const opens = this.#state === "opening" || this.#state === "lost";
    this.#run(opens ? this.#open() : this.#cycle());
  }

  /**
   * When the next self-test is due; never during a tie-break, when any extra disk call would cause
   * a delay.
   */
  get #testDue(): Instant {
    const idle = this.liveKey !== null && !this.#context.inTieBreak;
    return idle ? this.#test.deadline : NEVER;
  }

  *#selfTest(key: string): Procedure<void> {
    this.#aborts = (yield* this.#test.run(this.#context, key)) ?? this.#aborts;
  }

  /** Makes the next pulse cycle due immediately, because there is something new to write. */
  hurry(): void {
    if (this.#doubt.none) this.#due = earliest(this.#due, this.#context.now());
  }

  /** Checks whether this node may now register again on a disk that lacks its key. */
  reconsider(): void {
    const absence = this.#absence;
    if (absence === null || this.#state !== "unregistered") return;
    const lostAt = this.#lostAt;
    const kept = this.#isKept();
    if (!this.#context.mayRegister({ absence, lostAt, kept })) {
      const { busy, clearedAt } = this.#context.standing;
      if (absence !== "ejected" || !busy) return;
      if (this.#mournedAt > clearedAt) return this.#giveUpIfStranded();
      // Another node removed this node's key and may have taken over its resources, so tell the
      // storage core that they must stop here.
      this.#mournedAt = this.#context.now();
      return this.#listener.onEjected(this, false);
    }
    this.#state = "opening";
    this.#detail = "this node is registering again";
    this.hurry();
  }

  /**
   * A node that still has most witness disks keeps its resources. But if those disks cannot vouch for
   * it either, the resources would run for ever on a disk that refuses their writes.
   */
  #giveUpIfStranded(): void {
    const { standing, calm, timing } = this.#context;
    const isHeard = calm && standing.isSound(this.#context.now(), timing);
    if (standing.hasLapsed || !isHeard || !this.#listener.isSettled()) return;
    this.#listener.onEjected(this, true);
  }

  /**
   * Called when our key was missing in two consecutive reads, regardless of which task made those
   * reads.
   */
  ejected(state: ReservationState, { raced = false } = {}): void {
    if (this.#state !== "ready") return;
    this.observe(state);
    this.#wait("ejected");
    this.#lostAt = this.#mournedAt = this.#context.now();
    this.#listener.onEjected(this, raced);
  }

  /**
   * Records that this node is not registered on the disk. It keeps reading the disk, but does not
   * write to it until `reregistration.ts` allows it to register again.
   */
  #wait(absence: Absence): void {
    const { detail, because } = absenceReason(absence, this.path);
    const news = this.#state !== "unregistered" || this.#absence !== absence;
    this.#state = "unregistered";
    this.#absence = absence;
    this.#detail = detail;
    this.#key = null;
    this.#doubt.clear();
    this.#due = after(this.#context.now(), this.#context.timing.beatMs);
    if (!news) return;
    this.#context.tell({ fact: "storage.disk", disk: this.index, state: "unregistered", because });
    if (absence !== "ejected") {
      this.#context.say(`${this.path}: ${detail}`, because, absence === "new");
    }
  }

  /** Stores the reservation state, and logs it if it changed. */
  observe(state: ReservationState, because: Reason | null = null): void {
    const before = this.#reservation;
    this.#reservation = state;
    if (before !== null && reservationDigest(before) === reservationDigest(state)) return;
    const text = reservationText(state, (node) => this.#context.name(node));
    this.#context.say(`scsi_res: ${text}`, because);
  }

  *#open(): Procedure<void> {
    this.#openedAt = this.#context.now();
    const opening = yield* openDisk(this.path, this.#context);
    this.isRolledBack = opening.end === "failed" && opening.isRolledBack === true;
    if (opening.end === "failed") return this.#fail(opening.why);
    const { uuid, group } = opening.label;
    if (this.#listener.isDuplicate(this, uuid)) {
      return this.#fail("this disk is listed twice in the settings");
    }
    if (this.#uuid !== null && this.#uuid !== uuid) {
      this.#key = null;
      this.#absence = null;
      this.#sound = null;
    }
    this.#kind = opening.kind;
    this.#idleMs = opening.idleMs;
    this.#uuid = uuid;
    this.#test.recall(this.#context, uuid);
    this.#group = group;
    this.#sizeBytes = opening.sizeBytes;
    yield* this.#enrol(uuid);
    if (this.isWitness && this.liveKey !== null) yield* clearFormerSlots(this.#context.spec);
  }

  *#enrol(uuid: string): Procedure<void> {
    const onRegistered = (registration: Registration) => this.#onRegistered(registration);
    const ask = {
      ...{ old: this.#key, gone: this.#absence, generation: this.#generation },
      outlived: this.#sound !== null && this.#sound.at < this.#context.standing.clearedAt,
      ...{ before: this.#sound?.state ?? null, uuid, onRegistered },
      loss: () => ({ lostAt: this.#lostAt, kept: this.#isKept() }),
    };
    this.#settle(yield* enrol(this.#context, ask));
  }

  #onRegistered({ key, state, ...how }: Registration): void {
    if (!how.kept) this.#kept.begin(how, this.#sound?.at ?? null, this.#context);
    this.#key = key;
    this.#sound = { state, at: this.#context.now() };
    this.#generation = parseKey(key)?.generation ?? this.#generation;
    [this.#absence, this.#lostAt, this.#mournedAt] = [null, EPOCH, EPOCH];
  }

  #settle(end: Enrolment): void {
    if (this.#retired) return;
    if (end.end === "failed") return this.#fail(end.why);
    if (end.end === "waits") {
      if (end.absence !== "new") this.observe(end.state);
      return this.#wait(end.absence);
    }
    const again = this.#state === "ready";
    this.#state = "ready";
    this.#doubt.clear();
    this.#due = this.#context.now();
    if (end.end === "ejected") return this.ejected(end.state);
    this.#sound = { state: end.state, at: this.#context.now() };
    this.#aborts = end.aborts ?? this.#aborts;
    this.#detail = `key 0x${end.key}${this.#aborts ? "" : ", no PREEMPT AND ABORT"}`;
    this.observe(end.state);
    if (again) return;
    this.#test.begin(this.#context, end.refusal);
    const disk = this.path;
    if (!this.#aborts) {
      this.#context.say(`${disk}: no PREEMPT AND ABORT`, reason("storage.no-abort", { disk }));
    }
    const because = reason("storage.ready", { disk });
    this.#context.tell({ fact: "storage.disk", disk: this.index, state: "ready", because });
  }

  *#cycle(): Procedure<void> {
    const issuedAt = this.#cycledAt = this.#context.now();
    this.#due = after(issuedAt, this.paceMs);
    const { content } = this.#context;
    const { words } = content;
    const isPresence = this.isWitness && !this.#context.livesByVote && words === "none";
    const repeated = isPresence ? null : this.#pulseToRepeat();
    let { refused } = this.#doubt;
    let landed = false;
    if (this.liveKey !== null && this.#uuid !== null) {
      const said = isPresence ? { ...content, cause: PRESENCE } : content;
      const slot = repeated ?? this.pulse.compose(said, issuedAt);
      const bytes = encodePulse(slot, this.#uuid);
      const result = yield { call: "write", offset: slotOffset(this.#context.self), bytes };
      refused = isConflict(result);
      landed = result.result === "done";
      if (!refused && !landed) return this.#fail(failureText(result));
    }
    const onSlot = (slot: PulseSlot) => this.#listener.onSlot(slot);
    const reader = { uuid: this.#uuid ?? "", pulse: this.pulse, onSlot };
    for (const range of slotRanges(this.#context.peers())) {
      const result = yield { call: "read", offset: range.offset, length: range.length };
      if (result.result !== "bytes") return this.#fail(failureText(result));
      readSlots(this.#context, reader, { bytes: result.bytes, range });
    }
    const state = yield* readReservations();
    if (!isState(state)) return this.#fail(failureText(state));
    this.#answeredAt = this.#context.now();
    yield* this.#judge(state, refused);
    if (landed && this.#state === "ready" && isProtected(state, this.#key)) {
      this.#words = words;
      // A `presence` pulse only shows that this node can reach the witness. The other nodes do not
      // count it as a sign of life, so it must not renew this node's lease either. The same goes
      // for a repeated pulse, which they may have counted already.
      if (!isPresence && repeated === null) this.#listener.onPulsed(this, issuedAt);
    }
  }

  /**
   * The pulse to write again unchanged; null if a new one is due. After the vote is released, the
   * last pulse must stay on the witness, because our lease may rest on it. But if this node died,
   * newer ones would outlast its heartbeats, and delay the other node's claim beyond its lease.
   */
  #pulseToRepeat(): PulseSlot | null {
    const { calm, content } = this.#context;
    const { last } = this.pulse;
    const isReleased = this.isWitness && calm && !this.#listener.holdsVote();
    return isReleased && content.words === "none" && last !== null && isLive(last) ? last : null;
  }

  /** Checks whether this node is still registered. */
  *#judge(state: ReservationState, refused: boolean): Procedure<void> {
    this.observe(state);
    if (this.#state === "unregistered") return yield* removeLateKeys(this.#context, state);
    const key = this.#key;
    if (this.#state !== "ready" || key === null) return;
    const there = state.keys.includes(key);
    if (there && !refused) {
      this.#doubt.clear();
      this.#sound = { state, at: this.#context.now() };
      if (!isProtected(state, key)) this.#settle(yield* holdReservation(key));
      return;
    }
    const { standing, timing } = this.#context;
    const lately = this.#context.now() - ANSWER_BEATS_MAX * this.paceMs;
    // A node that has just replaced its key and then ejects us leaves the same keys as a CLEAR.
    // Only having been heard throughout rules that out.
    const recent = this.#sound !== null && this.#sound.at >= lately &&
      standing.heardSince(this.#sound.at, timing);
    const all = isLossOfAll(this.#sound?.state ?? null, state, { recent, own: key });
    this.#due = after(this.#context.now(), this.#context.timing.beatMs);
    if (!this.#doubt.add({ forgotten: all, refused: there })) return;
    if (there) return this.#reopen();
    if (!this.#doubt.forgotten) return this.ejected(state);
    // The target lost all registrations, so our key was not removed by another node.
    this.#absence = "forgotten";
    const because = reason("storage.forgotten", { disk: this.path });
    this.#listener.onInterrupted(this, because);
    this.#key = null;
    this.#context.say(`scsi_res: ${this.path} lost all registrations`, because);
    yield* this.#enrol(this.#uuid ?? "");
  }

  /**
   * Called when our key is registered, but not for the I/O path (I_T nexus) that carries our
   * writes. Reopening the disk registers every path that exists now.
   */
  #reopen(): void {
    this.#fail("the disk rejects this node's writes even though its key is registered");
    this.#due = latest(this.#context.now(), reopenAt(this.#context, this.#openedAt));
  }

  #fail(why: string): void {
    const because = reason("storage.disk-lost", { disk: this.path, why });
    const news = this.#state !== "lost" || this.#detail !== why;
    this.#state = "lost";
    this.#detail = why;
    this.#doubt.clear();
    this.#due = reopenAt(this.#context);
    if (!news || this.#retired) return;
    this.#context.tell({ fact: "storage.disk", disk: this.index, state: "lost", because });
    this.#context.say(`disk lost: ${this.path}, reason=${why}`, because);
    this.#listener.onInterrupted(this, because);
  }

  #run(procedure: Procedure<void>): void {
    this.#busy = true;
    this.#procedures.start(this.index, this.#occupied(procedure));
  }

  *#occupied(procedure: Procedure<void>): Procedure<void> {
    yield* procedure;
    this.#busy = false;
  }
}

/**
 * The storage core: the shared disks. Passes events to the disks (`lun.ts`), the witness vote
 * (`witness.ts`) and the running procedures (sequences of disk calls), and starts a procedure for
 * each request.
 *
 * @module
 */
import type { Core } from "../base/core.ts";
import type { NodeId } from "../base/id.ts";
import { Prng } from "../base/prng.ts";
import { type Reason, reason } from "../base/reason.ts";
import { after, earliest, EPOCH, type Instant, latest } from "../base/time.ts";
import type { Fact, Request } from "../streams.ts";
import { StorageContext } from "./context.ts";
import type { StorageEffect, StorageEvent, StorageOptions, StorageView } from "./events.ts";
import { Fences } from "./fence.ts";
import type { PulseSlot } from "./layout/layout.ts";
import { opponent, partner } from "./tie_break/arbiter.ts";
import { Attendance } from "./tie_break/witness_reachability.ts";
import { DistressMessages } from "./disk/distress.ts";
import { Lun, type LunListener } from "./disk/lun.ts";
import { Mailbox } from "./mailbox.ts";
import { type Procedure, Procedures } from "./procedure.ts";
import { swap, type SwapPlace } from "./tie_break/register.ts";
import { GENERATION_MAX } from "./reservation_keys.ts";
import { Witness } from "./tie_break/witness.ts";

/**
 * Maximum number of queued compare-and-swap requests for the witness register; further ones are
 * refused immediately.
 */
export const SWAPS_MAX = 16;

type Swap = Extract<Request, { request: "storage.swap" }>;

/** The state machine of the storage core. */
export class StorageCore implements Core<StorageEvent, StorageEffect>, LunListener {
  readonly #context: StorageContext;
  readonly #procedures: Procedures;
  /** The disks from the settings, and the witness location if the witness is not a disk. */
  readonly #luns: Lun[];
  readonly #prng: Prng;
  readonly #attendance: Attendance;
  /** The index that the next disk or witness location will get; indexes are never reused. */
  #places: number;
  readonly #witness: Witness;
  readonly #mail: Mailbox;
  readonly #swaps: Swap[] = [];
  readonly #fences: Fences;
  readonly #distress: DistressMessages;
  readonly #alive = new Set<NodeId>();
  #swapping = false;
  #guardUntil: Instant = EPOCH;
  #leaseHeld = false;
  #stopping = false;
  /** True if the lease expired and the resources of this node are not yet known to have stopped. */
  #lapsed = false;

  constructor(options: StorageOptions, now: Instant) {
    this.#context = new StorageContext(options);
    this.#context.begin(now);
    this.#procedures = new Procedures(this.#context);
    this.#prng = new Prng(options.seed);
    this.#luns = options.disks.map((path, index) => this.#lun(path, index, false));
    this.#places = this.#luns.length;
    const parts = { context: this.#context, procedures: this.#procedures };
    this.#attendance = new Attendance(this.#context);
    const lose = ({ path }: Lun) => this.#lose(reason("storage.registration-lost", { disk: path }));
    this.#witness = new Witness(parts, this.#luns, lose);
    this.#mail = new Mailbox(this.#context);
    this.#fences = new Fences(this.#context, this.#procedures, this.#luns);
    this.#distress = new DistressMessages(this.#context, this.#procedures);
    this.#settleAt(options.home ?? null);
  }

  #lun(path: string, index: number, isHome: boolean): Lun {
    const place = { index, path, isHome, generation: this.#prng.between(1, GENERATION_MAX) };
    const parts = { context: this.#context, procedures: this.#procedures, listener: this };
    return new Lun(place, parts);
  }

  /** Sets the location of a witness that is not a disk; null if there is none. */
  #settleAt(path: string | null): void {
    const before = this.#luns.findIndex(({ isHome }) => isHome);
    const former = this.#luns[before];
    if (former !== undefined) {
      former.retire();
      this.#witness.onLost(former, reason("storage.witness-released"));
      this.#luns.splice(before, 1);
    }
    this.#attendance.reset();
    if (path !== null) this.#luns.push(this.#lun(path, this.#places++, true));
  }

  step(event: StorageEvent, now: Instant): StorageEffect[] {
    this.#context.begin(now);
    const guardMarginMs = Math.max(0, Math.min(this.#guardUntil - now, 0xffffffff));
    this.#context.content = { ...this.#context.content, guardMarginMs };
    if (event.kind === "fact") this.#fact(event.fact);
    else if (event.kind === "request") this.#request(event.request);
    else if (event.kind === "disk") this.#procedures.answer(event.tag, event.result);
    else if (event.kind === "home") this.#settleAt(event.path);
    this.#procedures.wake();
    for (const lun of this.#luns) {
      lun.reconsider();
      lun.tick();
    }
    this.#witness.tick();
    this.#distress.tick(this.#luns, this.#witness);
    this.#attendance.tick(this.#luns, partner(this.#context));
    this.#nextSwap();
    this.#watchSilence();
    return this.#context.take();
  }

  deadline(): Instant {
    let due = earliest(this.#procedures.deadline(), this.#witness.deadline());
    for (const lun of this.#luns) due = earliest(due, lun.deadline());
    return latest(due, this.#context.now());
  }

  /** Returns the state for the status page and `storage show`. */
  view(): StorageView {
    const now = this.#context.now();
    const pulses = this.#context.peers().flatMap((node) => {
      const slots = this.#luns.flatMap((lun) => lun.pulse.seen().get(node) ?? []);
      const newest = slots.filter(({ moved }) => moved).sort((a, b) => b.since - a.since)[0];
      if (newest === undefined) return [];
      return [{ node, seq: newest.slot.seq, ageMs: now - newest.since }];
    });
    const words = new Set(this.#luns.map((lun) => lun.words));
    return {
      disks: this.#luns.map((lun) => {
        const { path, uuid, kind, state, detail, group, reservation } = lun;
        const role = lun.isWitness || this.#witness.isSeat(lun) ? "witness" : "data";
        const heard = [...lun.pulse.seen()].filter(([, { moved }]) => moved)
          .map(([node, { since }]) => ({ node, ageMs: now - since }));
        const last = lun.test;
        const test = last && { ...last.test, ageMs: now - last.at, former: last.former };
        return { path, uuid, kind, role, state, detail, group, heard, reservation, test };
      }),
      degraded: this.#degraded(),
      witnessHeld: this.#witness.held,
      witnessReachedBy: this.#witness.reachedBy(),
      pulses,
      verdict: this.#witness.verdict(),
      words: words.size === 1 ? [...words][0] ?? "none" : "none",
    };
  }

  onPulsed(lun: Lun, issuedAt: Instant): void {
    this.#witness.onPulsed(lun, issuedAt);
  }

  onSlot(slot: PulseSlot): void {
    const because = this.#mail.read(slot);
    if (because !== null) this.#lose(because);
  }

  onEjected(lun: Lun, raced: boolean): void {
    const because = reason("storage.registration-lost", { disk: lun.path });
    this.#witness.onLost(lun, because);
    // Ignore the removal of this node's reservation key from a witness that has no vote, because
    // such a witness plays no part in tie-breaks.
    if (lun.isWitness && this.#context.spec.witness?.disk !== lun.uuid) return;
    this.#context.say(`scsi_res: key of this node removed from ${lun.path}`, because);
    // A witness that is not a disk holds no data, so no takeover rests on this ejection.
    if (lun.isHome && this.#context.standing.wasSoleOwner(this.#context.now())) return;
    if (lun.isHome && !raced && this.#context.standing.wasRestarting(this.#context.now())) return;
    // This node's SCSI reservation key was removed from a disk. With two voters, the node keeps its
    // resources as long as its key is on a majority of the witness disks, unless it was competing
    // for that disk in a tie-break. With more voters, it must stop them after a removal from any
    // one disk, because they could then be started elsewhere.
    const votes = opponent(this.#context) !== null && this.#witness.isSeat(lun);
    if (votes && !this.#witness.beaten && !raced) return;
    this.#lose(because);
  }

  /**
   * Reports that everything that runs here must stop. This node must not register its SCSI
   * reservation key again until all resource processes have exited (`ha.empty`).
   */
  #lose(because: Reason): void {
    this.#context.standing.onLapse();
    this.#context.tell({ fact: "storage.lost", because });
  }

  onInterrupted(lun: Lun, because: Reason): void {
    this.#witness.onLost(lun, because);
  }

  isSettled(): boolean {
    return this.#witness.isSettled;
  }

  isKept(lostAt: Instant): boolean {
    return this.#witness.isKept(lostAt);
  }

  holdsVote(): boolean {
    return this.#witness.held;
  }

  isDuplicate(lun: Lun, uuid: string): boolean {
    return this.#luns.some((other) => other.index < lun.index && other.uuid === uuid);
  }

  /**
   * Returns the current problems that are only reported and trigger no action, one sentence each.
   */
  #degraded(): string[] {
    const said = this.#luns.filter(({ state }) => state !== "ready")
      .map(({ path, state, detail }) => `${path} is ${state}: ${detail}`);
    for (const { path, test } of this.#luns) {
      if (test?.test.verdict === "cannot-fence") {
        said.push(
          `${path} cannot fence: the disk accepts writes from nodes that are not registered`,
        );
      }
    }
    for (const lun of this.#luns.filter((each) => this.#witness.isSeat(each))) {
      const stranger = this.#context.strangerOn(lun);
      if (stranger !== null) said.push(`${stranger}: no node can win a tie-break there`);
    }
    const panel = this.#witness.panel();
    if (panel === null || this.#context.spec.witness === null) return said;
    const missing = panel.order.filter((uuid) => !this.#luns.some((lun) => lun.uuid === uuid));
    return [...said, ...missing.map((uuid) => `this node does not have the witness disk ${uuid}`)];
  }

  #fact(fact: Fact): void {
    switch (fact.fact) {
      case "config.spec": {
        this.#context.setSpec(fact.spec);
        const members = new Set(this.#context.peers());
        for (const lun of this.#luns) lun.pulse.keep(members);
        return this.#witness.onSpec();
      }
      case "config.shared":
        return this.#witness.onShared();
      case "heartbeat.member":
        this.#mail.onMember(fact.health);
        this.#distress.onMember(fact.health);
        if (fact.health.state !== "down") this.#fences.heard(fact.health.node);
        return this.#witness.onMember(fact.health);
      case "heartbeat.proof":
        return this.#context.standing.onProof(fact.provenAt);
      case "ha.clear":
        if (fact.hasPaused) this.#context.lapse = "paused";
        return this.#context.standing.onEmpty(this.#context.now());
      case "ha.sole-owner":
        return this.#context.standing.onSoleOwner(fact.hasRight, this.#context.now());
      case "ha.restarted":
        return this.#context.standing.onRestarted(this.#context.now());
      case "ha.vitals":
        this.#context.standing.onResources(fact.vitals.resources);
        this.#context.content = {
          ...this.#context.content,
          diskLocks: fact.vitals.diskLocks,
        };
        return this.#witness.onLocks();
      case "ha.guard":
        return this.#lease(fact.state === "held", fact.until);
      case "ha.empty":
        if (fact.boot === this.#context.boot) this.#empty();
        return;
    }
  }

  #lease(held: boolean, until: Instant): void {
    this.#guardUntil = held ? until : EPOCH;
    this.#context.lapse = held ? null : "killed";
    if (held) {
      this.#lapsed = false;
      this.#leaseHeld = true;
      if (this.#context.content.words === "self-fenced") this.#leave("none", "");
    } else if (this.#leaseHeld) {
      this.#leaseHeld = false;
      this.#lapsed = true;
      this.#context.standing.onLapse();
    }
  }

  /**
   * Called when no resource runs here any more. If this node is stopping or its lease has expired,
   * it now writes its shutdown marker. It is also allowed to register its SCSI reservation key
   * again on disks from which the key was removed.
   */
  #empty(): void {
    if (this.#stopping) this.#leave("clean-stop", "ha.clean-stop");
    else if (this.#lapsed) this.#leave("self-fenced", "ha.guard-lapsed");
    this.#lapsed = false;
    this.#context.standing.onEmpty(this.#context.now());
  }

  #leave(words: "none" | "clean-stop" | "self-fenced", cause: string): void {
    if (this.#context.content.words === words) return;
    this.#context.content = { ...this.#context.content, words, cause };
    for (const lun of this.#luns) lun.hurry();
  }

  #request(request: Request): void {
    if (request.request === "ha.shutdown") {
      this.#stopping = true;
      this.#witness.retire();
    } else if (request.request === "storage.distress") this.#distress.keep(request.words);
    else if (request.request === "storage.pulse-now") this.#luns.forEach((lun) => lun.hurry());
    else if (request.request === "storage.swap") this.#enqueue(request);
    else if (request.request === "storage.await-record") {
      this.#witness.early.onWrites(request.path, request.areWritesWaiting);
    } else if (request.request === "storage.fence") {
      if (request.node !== this.#context.self) this.#mail.pill(request.node);
      this.#fences.fence(request.node, request.disks);
    }
  }

  #enqueue(ask: Swap): void {
    if (this.#swaps.length < SWAPS_MAX) this.#swaps.push(ask);
    else this.#context.tell({ fact: "storage.swapped", tag: ask.tag, ok: false, register: null });
  }

  /** Starts the next compare-and-swap on the witness register; only one runs at a time. */
  #nextSwap(): void {
    while (!this.#swapping) {
      const ask = this.#swaps.shift();
      if (ask === undefined) return;
      const place = this.#witness.place(ask.held);
      const first = place?.seats[0];
      if (place === null || first === undefined) {
        this.#context.tell({ fact: "storage.swapped", tag: ask.tag, ok: false, register: null });
        continue;
      }
      this.#swapping = true;
      this.#procedures.start(first.index, this.#swap(ask, place));
    }
  }

  *#swap(ask: Swap, place: SwapPlace): Procedure<void> {
    const end = yield* swap(ask, place);
    this.#swapping = false;
    const { ok, register, why } = end;
    this.#context.tell({ fact: "storage.swapped", tag: ask.tag, ok, register });
    // A compare-and-swap that expects a negative version is only a way to read the register. It
    // always fails, so do not log the failure.
    if (!ok && ask.expect < 0) return;
    if (!ok) return this.#context.say(`register: not written, ${why}`, null);
    const set = ask.register.set.map((id) => this.#context.name(id)).join("+");
    this.#context.say(`register: version=${ask.register.version}, set=${set}`, null);
    this.#witness.onRegister(ask.register);
  }

  /** Logs once when the pulse of another node has stopped changing. */
  #watchSilence(): void {
    const { deadMs } = this.#context.timing;
    for (const node of this.#context.peers()) {
      const disks = this.#luns.filter(({ isWitness }) => !isWitness);
      const moved = latest(...disks.map((lun) => lun.pulse.movedAt(node)));
      if (moved === EPOCH) continue;
      if (after(moved, deadMs) > this.#context.now()) this.#alive.add(node);
      else if (this.#alive.delete(node)) {
        const name = this.#context.name(node);
        const ms = Math.round(this.#context.now() - moved);
        const because = reason("storage.pulse-silent", { node: name, ms });
        this.#context.say(`no disk heartbeat from ${name} for ${ms} ms`, because);
      }
    }
  }
}

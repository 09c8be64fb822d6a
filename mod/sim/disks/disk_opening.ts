/**
 * One daemon's open handle to a shared disk; its calls are carried out one after another. It
 * represents the daemon's disk process, which may hang in the kernel and carry out a call long
 * after the daemon died.
 *
 * @module
 */
import type { DiskFailure, PreemptRequest } from "../../host/ports.ts";
import type { DiskPath, Opening, SimDisk, SimDisks } from "./disk.ts";
import type { Incarnation } from "../host/incarnation.ts";
import { draw, drawSlow } from "../options.ts";
import type { Nexus } from "./reservations.ts";
import { Happening } from "../world.ts";

/** One call: what it does to the disk, and how it is answered. */
export interface DiskCall {
  /** Carries out the call, at most once. Returns a function that gives the result to the daemon. */
  readonly execute: () => () => void;
  readonly fail: (failure: DiskFailure) => void;
  /** The bytes of a write, so that a crash can tear it. */
  readonly write?: { readonly offset: number; readonly bytes: Uint8Array };
}

/** One open handle to a disk, with its queue of calls. */
export class DiskOpening implements Opening {
  readonly host: number;
  readonly disk: SimDisk;
  readonly incarnation: Incarnation;
  readonly nexus: Nexus;
  readonly #disks: SimDisks;
  #queue: DiskCall[] = [];
  #answer: (() => void) | null = null;
  #closed = false;
  #begun = false;
  readonly #effect = new Happening(() => this.#execute());
  readonly #end = new Happening(() => this.#finish());

  constructor(disks: SimDisks, parts: { host: number; disk: SimDisk; incarnation: Incarnation }) {
    this.#disks = disks;
    this.host = parts.host;
    this.disk = parts.disk;
    this.incarnation = parts.incarnation;
    this.nexus = disks.nexus(parts.host, parts.disk);
    disks.watch(this);
  }

  get closed(): boolean {
    return this.#closed;
  }

  /**
   * True if this handle has been preempted, but the SCSI target is still executing a call that it
   * accepted before the preemption.
   */
  get lingers(): boolean {
    return this.#begun && this.disk.lingers(this.nexus, this.#disks.world.now);
  }

  /**
   * Carries out PREEMPT AND ABORT, or PREEMPT alone. After PREEMPT alone, commands that the victims
   * had already sent may take effect for a while.
   */
  preempt(nexus: Nexus, ask: PreemptRequest): DiskFailure | null {
    const { disk } = this;
    const abort = ask.abort !== false;
    if (abort && !disk.aborts) return NO_ABORT;
    const victims = disk.reservations.nexusesOf(ask.victim);
    const failure = disk.reservations.preempt(nexus, ask);
    if (failure !== null || abort) return failure;
    const { world, prng } = this.#disks;
    disk.linger(victims, world.now + draw(prng, world.options.diskLingerMs));
    this.#disks.ejected(disk, new Set(victims));
    return null;
  }

  /**
   * Called when another host has preempted this open handle without ABORT. The target may already
   * have accepted the current call.
   */
  ejected(): void {
    this.#begun = this.#queue.length > 0 && this.#answer === null;
  }

  /** Queues a call. It is answered exactly once, unless the path hangs or the daemon dies. */
  call(call: DiskCall): void {
    if (this.#closed) return this.#fail(call, CLOSED);
    this.#queue.push(call);
    if (this.#queue.length === 1) this.#begin();
  }

  /**
   * Called when the daemon closes the disk: calls that have not started are dropped, and every call
   * is answered.
   */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const [head, ...rest] = this.#queue;
    const answer = this.#answer;
    if (head !== undefined) {
      if (answer === null) this.#fail(head, CLOSED);
      else this.#disks.world.after(0, () => this.#tell(answer));
    }
    for (const each of rest) this.#fail(each, CLOSED);
    if (head !== undefined && this.#hangs()) this.#queue = [head];
    else {
      if (head !== undefined) this.#settle(head, "close");
      this.#retire();
    }
  }

  /**
   * Called when the daemon has died: its disk process carries out some of the queued calls, then
   * exits.
   */
  orphan(): void {
    if (this.#closed) return;
    this.#closed = true;
    const kept = this.#disks.prng.between(0, this.#queue.length);
    this.#queue.length = kept;
    if (kept === 0) this.#retire();
  }

  /**
   * Called when the host has lost power. The current call takes effect or not, at random. If the
   * path to the disk hangs, the call may still take effect later.
   */
  powerOff(): void {
    this.#closed = true;
    const [head] = this.#queue;
    if (head !== undefined && this.#hangs()) this.#queue = [head];
    else {
      if (head !== undefined) this.#settle(head, "power");
      this.#retire();
    }
  }

  pathChanged(state: DiskPath): void {
    const [head] = this.#queue;
    if (state === "hung") {
      this.#disks.world.cancel(this.#effect);
      this.#disks.world.cancel(this.#end);
    } else if (head !== undefined && !this.#effect.scheduled && !this.#end.scheduled) {
      this.#mended(head);
    }
  }

  #mended(head: DiskCall): void {
    const { world, prng } = this.#disks;
    if (this.#answer !== null) world.move(this.#end, world.now + this.#half());
    else if (prng.chance(world.options.diskHungExecuted)) this.#carryOut();
    else world.after(this.#half(), () => this.#over(head, () => this.#fail(head, LOST)));
  }

  #begin(): void {
    if (this.#queue.length > 0 && !this.#hangs()) this.#carryOut();
  }

  /** Schedules the effect of the first call in the queue, and then its answer. */
  #carryOut(): void {
    const { world } = this.#disks;
    const effect = world.now + this.#half();
    world.move(this.#effect, effect);
    world.move(this.#end, effect + this.#half());
  }

  #execute(): void {
    const [head] = this.#queue;
    if (head === undefined || this.#answer !== null) return;
    const { world } = this.#disks;
    world.note(this.host, this.nexus);
    const state = this.#disks.pathOf(this.host, this.disk.path);
    const { disk, host } = this;
    if (state === "failing") this.#answer = () => head.fail(FAILING);
    else if (!disk.isCurrent(host)) this.#answer = () => head.fail(RESTORED);
    else {
      this.#answer = head.execute();
      // The call may have incremented the witness's change counter. Record that this host has seen
      // the new value, so that it can detect a later rollback.
      disk.isCurrent(host);
    }
  }

  #finish(): void {
    const [head] = this.#queue;
    const answer = this.#answer;
    if (head === undefined || answer === null) return;
    this.#over(head, () => this.#tell(answer));
  }

  /** Completes one call and starts the next. */
  #over(head: DiskCall, tell: () => void): void {
    if (this.#queue[0] !== head) return;
    this.#queue.shift();
    this.#answer = null;
    this.#begun = false;
    if (!this.#closed) tell();
    else if (this.#queue.length === 0) return this.#retire();
    if (!this.#effect.scheduled && !this.#end.scheduled) this.#begin();
  }

  /** Decides at random whether a call in flight takes effect although its caller is gone. */
  #settle(head: DiskCall, why: "close" | "power"): void {
    const { world, prng } = this.#disks;
    if (this.#answer !== null || !prng.chance(world.options.diskCrashExecuted)) return;
    if (this.#disks.pathOf(this.host, this.disk.path) !== "ok") return;
    const { write } = head;
    const torn = write !== undefined && why === "power" && prng.chance(world.options.diskCrashTorn);
    if (!torn) head.execute();
    else if (this.disk.reservations.allows(this.nexus, "write")) {
      this.disk.tear(write.offset, write.bytes, prng);
    }
  }

  #retire(): void {
    this.#queue = [];
    this.#disks.world.cancel(this.#effect);
    this.#disks.world.cancel(this.#end);
    this.#disks.unwatch(this);
  }

  #hangs(): boolean {
    return this.#disks.pathOf(this.host, this.disk.path) === "hung";
  }

  #fail(call: DiskCall, failure: DiskFailure): void {
    this.#disks.world.after(0, () => this.#tell(() => call.fail(failure)));
  }

  #tell(answer: () => void): void {
    this.incarnation.deliver(answer);
  }

  #half(): number {
    const { diskCallMs, diskSlow, diskSlowMs } = this.#disks.world.options;
    const slow = { chance: diskSlow, range: diskSlowMs };
    return drawSlow(this.#disks.prng, diskCallMs, slow) / 2;
  }
}

const NO_ABORT: DiskFailure = {
  failure: "unsupported",
  detail: "The target does not support PREEMPT AND ABORT",
};
const CLOSED: DiskFailure = { failure: "io", detail: "The disk was closed" };
const LOST: DiskFailure = {
  failure: "io",
  detail: "The request was lost while the path to the disk was hung",
};
const RESTORED: DiskFailure = {
  failure: "differs",
  detail: "The witness was restored from an older copy",
};
const FAILING: DiskFailure = { failure: "io", detail: "The path to the disk has failed" };

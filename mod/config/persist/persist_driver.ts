/**
 * Writes the replicated configuration to the database (contract: `events.ts`). One commit is in
 * progress at a time; writes that arrive in the meantime are merged into the next one. An outgoing
 * frame is held back until all earlier writes are durable, unless the frame is marked `eager` or
 * those writes are marked `lazy`. A read of the history waits until everything that was applied
 * before it is in the database.
 *
 * Log entries overtake data that can be rebuilt from the log (`isDerived`), because clients wait
 * for the entries. Derived data touches many more pages of the database, so it is written in large
 * batches. If the database supports it, entries and derived data are written concurrently.
 *
 * A failed write is final: nothing is sent or written after it, and the process must exit.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { after, type Instant, NEVER } from "../../base/time.ts";
import type {
  ClockPort,
  Database,
  HistoryPage,
  HistoryRequest,
  TimerHandle,
} from "../../host/ports.ts";
import { appliedBytes, isDerived, isPlain, joinBatches, standsAlone } from "./batch.ts";
import type { ConfigEffect, ConfigEvent } from "../events.ts";

/**
 * Maximum time for which derived data (data that can be rebuilt from the log) is held back so that
 * it can be written in larger batches.
 */
export const LAZY_MS = 100;
/**
 * Maximum delay for writing derived data (data that can be rebuilt from the log) if the database
 * writes log entries concurrently, outside its transactions. It is longer than {@link LAZY_MS}
 * because only derived data then needs a transaction, and each transaction writes dozens of pages.
 */
export const LAZY_BESIDE_MS = 500;
/**
 * Once this many writes of derived data (data that can be rebuilt from the log) are waiting, they
 * start immediately.
 */
export const LATER_MAX = 512;
/**
 * Once this many bytes of derived data (data that can be rebuilt from the log) are waiting, they
 * are written immediately, and further commits wait for that write: SQLite's write-ahead log grows
 * by several times the size of a transaction, and may fill a small disk.
 */
export const LATER_BYTES_MAX = 4 * 1024 * 1024;
/** Maximum number of writes in one transaction. */
export const GROUP_MAX = 1024;
/**
 * Maximum number of outgoing frames that are held back until earlier writes are durable; further
 * frames are dropped, as they would be on a full connection.
 */
export const HELD_MAX = 8192;
/**
 * Maximum number of history reads that may be waiting at the same time; further ones are
 * refused.
 */
export const READS_MAX = 64;

/** The effects that the driver performs. */
export type PersistDriverEffect = Extract<
  ConfigEffect,
  { kind: "persist" | "frame" | "verify" }
>;

/** The ports and callbacks that the driver uses. */
export interface PersistDriverParts {
  readonly database: Database;
  readonly clock: ClockPort;
  readonly send: (to: NodeId, bytes: Uint8Array) => void;
  readonly feed: (event: ConfigEvent) => void;
  /** Called at most once, when the database has failed. No other callback follows. */
  readonly onFatal: (why: string) => void;
}

interface HeldFrame {
  readonly to: NodeId;
  readonly bytes: Uint8Array;
  /** Sequence number of the database write that must be durable before this frame is sent. */
  readonly behind: number;
}

/** Receives a page of the history, or the reason why it could not be read. */
type HistoryDone = (page: HistoryPage | { readonly failure: string }) => void;

interface Read {
  readonly ask: HistoryRequest;
  readonly done: HistoryDone;
  /** Sequence number of the database write that must be durable before this read begins. */
  readonly behind: number;
}

type Persist = Extract<ConfigEffect, { kind: "persist" }>;

/** Carries out the config core's effects that access the database or send frames. */
export class PersistDriver {
  readonly #parts: PersistDriverParts;
  readonly #timer: TimerHandle;
  /** The writes that are waiting, in the order in which they will be carried out. */
  #waiting: Persist[] = [];
  /** Deferred writes of data that can be rebuilt from the log. Log entries may overtake them. */
  #later: Persist[] = [];
  /** Total size in bytes of the deferred writes in `#later`. */
  #laterBytes = 0;
  #held: HeldFrame[] = [];
  #reads: Read[] = [];
  /** Reads of the configuration history that are in progress in the database. */
  readonly #reading = new Set<Read>();
  /** Sequence number of the oldest write in the commit in progress; null if there is none. */
  #committing: number | null = null;
  /**
   * While the database is writing derived data (data that can be rebuilt from the log) concurrently
   * with log entries, the sequence number of the oldest write in that batch; otherwise null.
   */
  #deriving: number | null = null;
  /**
   * Sequence number of the newest durable write. All earlier writes are durable too, except for
   * deferred writes of data that can be rebuilt from the log.
   */
  #durable = -1;
  /** All writes up to this sequence number are durable, including deferred ones. */
  #whole = -1;
  /** Sequence number of the newest database write. */
  #newest = -1;
  /** Sequence number of the newest write that must be durable before further frames are sent. */
  #barrier = -1;
  #lazyDue: Instant = NEVER;
  #stopped = false;
  #isBlocked = false;

  constructor(parts: PersistDriverParts) {
    this.#parts = parts;
    this.#timer = parts.clock.timer(() => this.#commitNext());
  }

  /**
   * Performs one effect: starts a database write or verification, or sends a frame, holding it back
   * if earlier writes are not durable yet.
   */
  perform(effect: PersistDriverEffect): void {
    if (this.#stopped) return;
    if (effect.kind === "persist") return this.#persist(effect);
    if (effect.kind === "verify") return this.#verify();
    const { to, bytes, eager } = effect;
    if (eager || this.#barrier <= this.#durable) this.#parts.send(to, bytes);
    else if (this.#held.length < HELD_MAX) this.#held.push({ to, bytes, behind: this.#barrier });
  }

  /** Reads the history, including everything that was applied before this call. */
  history(ask: HistoryRequest, done: HistoryDone): void {
    if (this.#stopped) return done({ failure: "the node is stopping" });
    if (this.#reads.length >= READS_MAX) {
      return done({ failure: "too many requests are already reading the history" });
    }
    this.#reads.push({ ask, done, behind: this.#newest });
    // History records are written lazily, so flush the deferred writes now instead of making the
    // reader wait for the flush timer.
    if (this.#later.length > 0) this.#lazyDue = this.#parts.clock.now();
    this.#commitNext();
    this.#readNext();
  }

  /** While commits wait for an administrator to repair the disk, readers get what it has. */
  setBlocked(isBlocked: boolean): void {
    this.#isBlocked = isBlocked;
    this.#readNext();
  }

  /**
   * Drops the waiting writes and frames, and tells the waiting readers that the node is stopping.
   * No callback follows. The database stays open.
   */
  close(): void {
    this.#stopped = true;
    // A closed database does not answer the reads that it is working on, so answer these too.
    const reads = [...this.#reading, ...this.#reads.splice(0)];
    this.#reading.clear();
    for (const { done } of reads) done({ failure: "the node is stopping" });
    this.#timer.set(NEVER);
    this.#waiting = [];
    this.#takeLater();
    this.#held = [];
  }

  /**
   * Starts an integrity check of the database. The check reads the state between two commits, so it
   * does not see writes that are still queued.
   */
  #verify(): void {
    this.#parts.database.verify((report) => {
      if (!this.#stopped) this.#parts.feed({ kind: "verified", report });
    });
  }

  #readNext(): void {
    if (this.#reads.length === 0) return;
    const upTo = this.#isBlocked ? Infinity : this.#whole;
    const ready = this.#reads.filter(({ behind }) => behind <= upTo);
    this.#reads = this.#reads.filter(({ behind }) => behind > upTo);
    for (const read of ready) {
      this.#reading.add(read);
      this.#parts.database.history(read.ask, (page) => {
        if (this.#reading.delete(read)) read.done(page);
      });
    }
  }

  #persist(effect: Persist): void {
    this.#newest = effect.number;
    if (!effect.lazy) this.#barrier = effect.number;
    if (effect.lazy && isDerived(effect.batch)) {
      this.#later.push(effect);
      this.#laterBytes += appliedBytes(effect.batch);
      if (this.#lazyDue === NEVER) {
        const { clock, database } = this.#parts;
        this.#lazyDue = after(clock.now(), database.appendsBeside ? LAZY_BESIDE_MS : LAZY_MS);
        this.#timer.set(this.#lazyDue);
      }
    } else {
      // Only appended log entries may overtake the deferred writes; any other write is queued
      // behind the deferred ones.
      if (!isPlain(effect.batch)) this.#waiting.push(...this.#takeLater());
      this.#waiting.push(effect);
    }
    this.#commitNext();
  }

  /** Starts the next commit if one is due and none is in progress. */
  #commitNext(): void {
    if (this.#stopped || this.#committing !== null) return;
    const isBusy = this.#deriving !== null;
    const isMuch = this.#laterBytes >= LATER_BYTES_MAX;
    if (isBusy && isMuch) return;
    const flush = !isBusy &&
      (isMuch || this.#later.length >= LATER_MAX || this.#parts.clock.now() >= this.#lazyDue);
    if (this.#waiting.length === 0 && !flush) return;
    // While a batch of deferred writes is in progress, only log entries may be written alongside
    // it.
    if (isBusy && !this.#waiting.every(({ batch }) => isPlain(batch))) return;
    const group = this.#waiting.splice(0, this.#groupSize());
    const alone = group.some(({ batch }) => standsAlone(batch));
    const due = flush && !alone && this.#waiting.length === 0 ? this.#takeLater(GROUP_MAX) : [];
    if (due.length > 0 && this.#later.length > 0) this.#lazyDue = this.#parts.clock.now();
    if (this.#later.length === 0 && this.#lazyDue !== NEVER) {
      this.#lazyDue = NEVER;
      this.#timer.set(NEVER);
    }
    const beside = this.#parts.database.appendsBeside === true &&
      group.every(({ batch }) => isPlain(batch));
    if (!beside) group.push(...due);
    // Commit the log entries first, because the state derived from the log may already include
    // their effects.
    if (group.length > 0) this.#commit(group, false);
    if (beside && due.length > 0) this.#commit(due, true);
  }

  /** Removes and returns up to `most` of the oldest deferred writes. */
  #takeLater(most = Infinity): Persist[] {
    const taken = this.#later.splice(0, most);
    this.#laterBytes = this.#later.reduce((sum, { batch }) => sum + appliedBytes(batch), 0);
    return taken;
  }

  /** Commits a group of writes. If `beside` is true, log entries may be written concurrently. */
  #commit(group: readonly Persist[], beside: boolean): void {
    let [oldest, newest] = [Infinity, -1];
    for (const { number } of group) {
      oldest = Math.min(oldest, number);
      newest = Math.max(newest, number);
    }
    if (beside) this.#deriving = oldest;
    else this.#committing = oldest;
    const batch = joinBatches(group.map((each) => each.batch));
    const polled = group.every((each) => each.polled);
    this.#parts.database.commit(batch, (failure) => {
      if (beside) this.#deriving = null;
      else this.#committing = null;
      this.#onDone(failure, newest, beside);
    }, { polled });
  }

  /** How many of the waiting writes go into the next transaction. */
  #groupSize(): number {
    const alone = this.#waiting.findIndex(({ batch }) => standsAlone(batch));
    return alone < 0 ? GROUP_MAX : Math.min(GROUP_MAX, Math.max(1, alone));
  }

  #onDone(failure: string | null, newest: number, beside: boolean): void {
    if (this.#stopped) return;
    if (failure !== null) {
      this.close();
      return this.#parts.onFatal(failure);
    }
    let open = this.#committing ?? Infinity;
    for (const { number } of this.#waiting) open = Math.min(open, number);
    // A batch of deferred writes can finish before older log entries are durable. Do not count
    // those entries as durable yet, because that would release the frames that are waiting for
    // them.
    const reached = beside ? Math.min(newest, open - 1) : newest;
    this.#durable = Math.max(this.#durable, reached);
    const derived = Math.min(this.#later[0]?.number ?? Infinity, this.#deriving ?? Infinity);
    this.#whole = Math.min(this.#newest, open - 1, derived - 1);
    const upTo = this.#durable;
    this.#release(upTo);
    this.#readNext();
    // Start the next write first, so that the disk stays busy while the core handles the completed
    // write.
    this.#commitNext();
    if (!this.#stopped) this.#parts.feed({ kind: "persisted", upTo });
  }

  /**
   * Sends the frames that were held back until the writes up to sequence number `upTo` were
   * durable.
   */
  #release(upTo: number): void {
    if (this.#held.length === 0) return;
    const first = this.#held.findIndex(({ behind }) => behind > upTo);
    // The frames are in the order of the writes that they wait for.
    const free = this.#held.splice(0, first < 0 ? this.#held.length : first);
    for (const { to, bytes } of free) this.#parts.send(to, bytes);
  }
}

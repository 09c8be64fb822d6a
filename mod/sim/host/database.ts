/**
 * A host's database. Durable data survives every crash. Commits are atomic, as in SQLite: one in
 * flight at a crash is, at random, either durable or absent.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import type { VerifyReport } from "../../base/cluster/verify_report.ts";
import type { Prng } from "../../base/prng.ts";
import type {
  DamageKind,
  DatabaseBatch,
  DatabaseBeginning,
  DatabaseContent,
  DatabaseDamage,
  DatabaseInstall,
  HistoryPage,
  HistoryRecord,
  HistoryRequest,
  LogBase,
  SealedSpec,
  StoredEntry,
  StoredLocks,
  StoredRecovery,
  StoredRequest,
  StoredRow,
  StoredSpec,
} from "../../host/ports.ts";
import { BadPlaces, type Lie } from "./bad_places.ts";
import type { World } from "../world.ts";
import { HostTail } from "../tail/host_tail.ts";

/**
 * Maximum number of transactions in the configuration change history. The real database limits the
 * size of its history in bytes instead.
 */
export const HISTORY_KEPT = 10_000;
/** SQLite's message for EIO. */
export const IO_ERROR = "disk I/O error";
/** Maximum number of transactions on one page of the configuration change history. */
const PAGE_MAX = 100;
const FROM_THE_BEGINNING: LogBase = { index: 0, term: 0, chain: 0 };

const NOTHING: DatabaseContent = {
  ...{ term: 0, vote: 0, diverged: false, base: FROM_THE_BEGINNING, spec: null, entries: [] },
  ...{ applied: { index: 0, term: 0, stateCrc: 0 }, rows: [], requests: [], locks: [] },
  ...{ recovery: null, sealed: null },
};

/** Options for damaging a simulated database. */
interface DamageOptions {
  readonly kind?: DamageKind;
  readonly seal?: boolean;
}

interface Seal {
  readonly term: number;
  readonly vote: number;
  readonly known: boolean;
  readonly nonce: number;
  readonly applied: number;
  readonly last: number;
  readonly sealed: SealedSpec | null;
}

/** The database on the host's own disk. */
export class DatabaseStore {
  readonly world: World;
  readonly prng: Prng;
  /** The file beside the database that holds the newest log entries. */
  readonly tail: HostTail;
  /** The epoch of the valid records in the tail file; null if no record is valid. */
  #epoch: number | null = null;
  #hard = { term: 0, vote: 0, diverged: false };
  #base = FROM_THE_BEGINNING;
  #spec: StoredSpec | null = null;
  #entries: StoredEntry[] = [];
  #applied = { index: 0, term: 0, stateCrc: 0 };
  #rows = new Map<number, StoredRow>();
  #requests = new Map<number, StoredRequest>();
  #locks = new Map<number, StoredLocks>();
  /** The configuration change history: past transactions, in log order. */
  #history = new Map<number, HistoryRecord>();
  #since = 0;
  #recovery: StoredRecovery | null = null;
  #damage: Pick<DatabaseDamage, "damaged" | "kind"> | null = null;
  readonly #bad: BadPlaces;
  #failure: { readonly why: string; readonly kind: DamageKind } | null = null;
  #failsOnce = false;
  /**
   * The content of the seal: a file next to the database that records its latest Raft position, so
   * that a rollback to an older copy of the database can be detected. Null if that file is missing
   * or damaged.
   */
  #seal: Seal | null = null;
  #lost = 0;

  constructor(world: World, name: string) {
    this.world = world;
    this.prng = world.prng(`database ${name}`);
    this.tail = new HostTail(world, name);
    this.#bad = new BadPlaces(world.prng(`lies ${name}`));
  }

  /**
   * Damages the database: from now on, opening it reports the damage `why`. With `seal`, the
   * companion file that is used to detect rollbacks is damaged too.
   */
  damage(why: string, { kind = "damaged", seal = false }: DamageOptions = {}): void {
    this.#damage = { damaged: why, kind };
    if (seal) this.#seal = null;
  }

  /**
   * Makes the disk acknowledge one of the next commits without writing it, or after writing it to
   * the wrong place in the database or in its tail file.
   */
  lie(lie: Lie): void {
    if (this.#epoch !== null && this.tail.prng.chance(0.5)) this.tail.lie(lie);
    else this.#bad.arm(lie);
  }

  /**
   * Changes a file in the configuration tree and keeps the checksums valid, as a bug might do.
   * Returns false if there is no file.
   */
  drift(): boolean {
    const row = [...this.#rows.values()].findLast(({ kind }) => kind === "file");
    if (row === undefined) return false;
    this.#rows.set(row.ino, { ...row, data: new TextEncoder().encode("not what was written") });
    return true;
  }

  /** Reports the first damage that a reader finds. */
  verify(): VerifyReport {
    const why = this.#damage?.damaged ?? this.#bad.found(this.#last());
    const damaged = why === null ? [] : [{ part: "tree", at: null, why } as const];
    const rows = {
      ...{ log: this.#entries.length, tree: this.#rows.size, locks: this.#locks.size },
      ...{ requests: this.#requests.size, history: this.#history.size },
    };
    return { rows, applied: this.#applied.index, damaged, count: damaged.length };
  }

  /**
   * True if the database has no damage, detected or not, and has recovered everything that it lost.
   */
  get isWhole(): boolean {
    return this.#damage === null && this.#recovery === null && this.#bad.isEmpty &&
      this.tail.isWhole && this.#failure?.kind !== "damaged";
  }

  /** Number of damaged databases that were set aside. */
  get lost(): number {
    return this.#lost;
  }

  /**
   * Copies the database, but neither its tail file nor its companion file for detecting rollbacks
   * (the seal). Returns a function that restores the copy.
   */
  copy(): () => void {
    const { content } = this.#tables();
    const history = new Map(this.#history);
    const since = this.#since;
    const epoch = this.#epoch;
    const { opens } = this.tail;
    return () => {
      this.#take(content);
      this.#epoch = epoch;
      this.#history = new Map(history);
      this.#since = since;
      // If the database has not changed since it was copied, restoring the copy is not a rollback:
      // it still matches the Raft position recorded in the companion file (the seal).
      const { term, vote, applied, last, nonce } = this.#state();
      const seal = this.#seal;
      const same = seal === null || seal.nonce === nonce && seal.term === term &&
          seal.vote === vote && seal.applied <= applied && seal.last <= last;
      // The real seal also counts how often the database was opened. That reveals a copy whose
      // epoch belongs to an earlier daemon, and which would ignore the newer records.
      if (!same || opens !== this.tail.opens) {
        this.#damage ??= { damaged: "it is older than its seal file", kind: "older" };
      }
      // Note the damage now, so that the database does not count as whole until it is opened.
      const found = epoch === null ? [] : this.tail.read(epoch, last);
      if (typeof found === "string") this.#damage ??= { damaged: found, kind: "damaged" };
    };
  }

  /**
   * Makes this database a copy of another one, including its companion file for detecting rollbacks
   * (the seal).
   */
  take(other: DatabaseStore): void {
    this.#take(other.#tables().content);
    this.#history = new Map(other.#history);
    this.#since = other.#since;
    this.#seal = other.#seal;
    this.#epoch = other.#epoch;
    this.tail.replace(other.tail);
  }

  /** Replaces the database with a new, empty one. It must not be open in any daemon. */
  wipe(): void {
    this.#take(NOTHING);
    this.tail.replace(null);
    this.#history.clear();
    this.#since = 0;
    this.#seal = null;
    this.#damage = null;
    this.#bad.clear();
  }

  /** Sets the current database aside and starts an empty one. */
  renew({ term, vote, sealed, recovery }: DatabaseBeginning): DatabaseContent | DatabaseDamage {
    if (this.#failure !== null) {
      const rescued = { term, vote, known: recovery.known, sealed };
      return { damaged: this.#failure.why, kind: "unwritable", rescued };
    }
    this.#lost++;
    this.#take({ ...NOTHING, term, vote, recovery });
    this.tail.replace(null);
    this.#history.clear();
    this.#since = 0;
    this.#damage = null;
    this.#bad.clear();
    this.#seal = { ...this.#state(), sealed };
    return this.content();
  }

  #take(content: DatabaseContent): void {
    const { term, vote, diverged, base, spec, entries, applied, rows, requests, locks } = content;
    this.#hard = { term, vote, diverged };
    this.#base = base;
    this.#spec = spec;
    this.#entries = [...entries];
    this.#applied = applied;
    this.#rows = new Map(rows.map((row) => [row.ino, row]));
    this.#requests = new Map(requests.map((each) => [each.index, each]));
    this.#locks = new Map(locks.map((each) => [each.key, each]));
    this.#recovery = content.recovery;
    this.#epoch = null;
  }

  #state(): Omit<Seal, "sealed"> {
    const { term, vote } = this.#hard;
    const { nonce = 0, known = true } = this.#recovery ?? {};
    return { term, vote, known, nonce, applied: this.#applied.index, last: this.#last() };
  }

  /** The last index of the log. */
  #last(): number {
    return this.#entries.at(-1)?.index ?? this.#base.index;
  }

  /**
   * Makes all commits fail with the error `why` from now on; if it is null, they succeed again.
   * `kind` is what opening the database then reports: a full disk does not count as damage, but
   * device errors do.
   */
  failCommits(why: string | null, kind: DamageKind = "unwritable"): void {
    this.#failure = why === null ? null : { why, kind };
  }

  /** The error that all commits fail with at present; null if there is none. */
  get lastingFailure(): string | null {
    return this.#failure?.why ?? null;
  }

  /** Makes only the next commit fail. */
  failOnce(): void {
    this.#failsOnce = true;
  }

  /**
   * Returns the injected error for the commit in progress; null if the commit succeeds. After an
   * I/O error, the commit's data might still have reached the disk.
   */
  failure(): string | null {
    const once = this.#failsOnce ? IO_ERROR : null;
    this.#failsOnce = false;
    return this.#failure?.why ?? once;
  }

  /** Returns a copy of the database's content, or a description of its damage. */
  content(): DatabaseContent | DatabaseDamage {
    if (this.#damage === null && this.#failure === null) this.#takeTail();
    const found = this.#bad.found(this.#last());
    if (found !== null) this.#damage ??= { damaged: found, kind: "damaged" };
    else this.#bad.forgetEnd();
    if (this.#damage === null && this.#failure === null) return this.#tables().content;
    const { term = 0, vote = 0, known = false, sealed = null } = this.#seal ?? {};
    const rescued = { term, vote, known, sealed };
    // Opening the database involves a write, so it fails if the database is not writable.
    if (this.#failure !== null) {
      return { damaged: this.#failure.why, kind: this.#failure.kind, rescued };
    }
    return { damaged: "", kind: "damaged", ...this.#damage, rescued };
  }

  /** Moves the entries that exist only in the tail file into the database. */
  #takeTail(): void {
    const found = this.#epoch === null ? [] : this.tail.recover(this.#epoch, this.#last());
    if (typeof found === "string") {
      this.#damage = { damaged: found, kind: "damaged" };
      return;
    }
    for (const entry of found) this.#put(entry);
    this.#epoch = null;
    this.tail.checkEnd(this.#last());
  }

  /** Returns the first epoch of a daemon that has opened the database; null if it uses no tail. */
  beginTail(): number | null {
    return this.#epoch = this.tail.begin();
  }

  /** Records a clean close: the database has all entries, so its tail file will not be read. */
  endTail(): void {
    this.#epoch = null;
    this.tail.invalidate();
  }

  #tables(): { readonly content: DatabaseContent } {
    const content = {
      ...this.#hard,
      base: this.#base,
      spec: this.#spec,
      entries: this.#entries.slice(),
      applied: this.#applied,
      rows: [...this.#rows.values()].sort((a, b) => a.ino - b.ino),
      requests: [...this.#requests.values()].sort((a, b) => a.index - b.index),
      locks: [...this.#locks.values()].sort((a, b) => a.key - b.key),
      recovery: this.#recovery,
      sealed: this.#seal?.sealed ?? null,
    };
    return { content };
  }

  /** Returns one page of the configuration change history. */
  history({ below, from, limit, undo, oldestFirst = false }: HistoryRequest): HistoryPage {
    const all = [...this.#history.values()];
    const asked = all.filter(({ index }) => index > from && index < below);
    if (!oldestFirst) asked.reverse();
    const size = Math.min(limit, PAGE_MAX);
    const records = asked.slice(0, size).map((each) => undo ? each : { ...each, undo: null });
    return {
      records,
      more: asked.length > size,
      since: this.#since,
      oldest: all[0]?.index ?? null,
    };
  }

  /** Applies one transaction atomically; with `epoch`, it also begins that epoch of the tail. */
  apply(batch: DatabaseBatch, epoch: number | null = null): void {
    const { hardState, truncateFrom, entries, applied, compact, install } = batch;
    const { recovery, sealed } = batch;
    this.#bad.note(batch, { entries: this.#entries, rows: this.#rows });
    if (truncateFrom !== undefined) this.#truncate(truncateFrom);
    for (const entry of entries ?? []) this.#put(entry);
    if (hardState !== undefined) this.#hard = hardState;
    if (applied !== undefined) this.#apply(applied);
    if (compact !== undefined) this.#begin(compact.base, compact.spec);
    if (install !== undefined) this.#install(install);
    if (recovery !== undefined) this.#recovery = recovery;
    this.#seal = { ...this.#state(), sealed: sealed ?? this.#seal?.sealed ?? null };
    if (epoch === null) return;
    this.#epoch = epoch;
    this.tail.invalidate();
    this.tail.counts.tailEpochs++;
  }

  #apply(applied: NonNullable<DatabaseBatch["applied"]>): void {
    const { index, term, stateCrc, rows, removed, locks = [], history, forget } = applied;
    this.#applied = { index, term, stateCrc };
    for (const ino of removed) this.#rows.delete(ino);
    for (const row of rows) this.#rows.set(row.ino, row);
    for (const each of locks) {
      if (each.body.length > 0) this.#locks.set(each.key, each);
      else this.#locks.delete(each.key);
    }
    for (const each of history) {
      const entry = this.#entries.findLast((stored) => stored.index === each.index);
      assert(entry !== undefined, "Every applied entry is in the log");
      const { request, problem, why } = each;
      this.#requests.set(each.index, { index: each.index, request, problem, why });
      this.#history.set(each.index, { ...each, body: entry.body });
    }
    for (const at of this.#requests.keys()) {
      if (at > forget) break;
      this.#requests.delete(at);
    }
    for (const at of this.#history.keys()) {
      if (this.#history.size <= HISTORY_KEPT) break;
      this.#history.delete(at);
      this.#since = at;
    }
  }

  #install(install: DatabaseInstall): void {
    const { base, spec, stateCrc, rows, requests, locks, keepLog, keepHistory } = install;
    // The snapshot replaces all content, including damaged content.
    this.#damage = null;
    this.#rows.clear();
    for (const row of rows) this.#rows.set(row.ino, row);
    this.#requests.clear();
    for (const each of requests) this.#requests.set(each.index, each);
    this.#locks.clear();
    for (const each of locks) this.#locks.set(each.key, each);
    if (!keepLog) this.#entries = [];
    if (!keepHistory) this.#history.clear();
    if (!keepHistory || base.index > this.#applied.index) this.#since = base.index;
    this.#applied = { index: base.index, term: base.term, stateCrc };
    this.#begin(base, spec);
  }

  #begin(base: LogBase, spec: StoredSpec | null): void {
    const kept = this.#entries.findIndex(({ index }) => index > base.index);
    this.#entries = kept < 0 ? [] : this.#entries.slice(kept);
    this.#base = base;
    this.#spec = spec;
  }

  #truncate(from: number): void {
    const at = this.#entries.findIndex(({ index }) => index >= from);
    if (at >= 0) this.#entries.length = at;
  }

  /** Stores a log entry. Replaces one with the same index, like a table whose key is the index. */
  #put(entry: StoredEntry): void {
    const last = this.#entries.at(-1);
    if (last === undefined || entry.index > last.index) this.#entries.push(entry);
    else {
      const at = this.#entries.findIndex(({ index }) => index >= entry.index);
      const same = this.#entries[at]?.index === entry.index;
      this.#entries.splice(at, same ? 1 : 0, entry);
    }
  }
}

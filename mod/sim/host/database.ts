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
import type { World } from "../world.ts";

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

/** The configuration change history, and the log index after which it is complete. */
export interface StoredHistory {
  readonly records: ReadonlyMap<number, HistoryRecord>;
  readonly since: number;
}

export const NO_HISTORY: StoredHistory = { records: new Map(), since: 0 };

export const NOTHING: DatabaseContent = {
  ...{ term: 0, vote: 0, diverged: false, base: FROM_THE_BEGINNING, spec: null, entries: [] },
  ...{ applied: { index: 0, term: 0, stateCrc: 0 }, rows: [], requests: [], locks: [] },
  ...{ recovery: null, sealed: null },
};

/** The database on the host's own disk, which has no faults. */
export class DatabaseStore {
  readonly world: World;
  readonly prng: Prng;
  protected hard = { term: 0, vote: 0, diverged: false };
  #base = FROM_THE_BEGINNING;
  #spec: StoredSpec | null = null;
  protected entries: StoredEntry[] = [];
  protected applied = { index: 0, term: 0, stateCrc: 0 };
  protected rows = new Map<number, StoredRow>();
  #requests = new Map<number, StoredRequest>();
  #locks = new Map<number, StoredLocks>();
  /** The configuration change history: past transactions, in log order. */
  #history = new Map<number, HistoryRecord>();
  #since = 0;
  protected recovery: StoredRecovery | null = null;
  #sealed: SealedSpec | null = null;

  constructor(world: World, name: string) {
    this.world = world;
    this.prng = world.prng(`database ${name}`);
  }

  /** Counts the rows. */
  verify(): VerifyReport {
    const rows = {
      log: this.entries.length,
      tree: this.rows.size,
      locks: this.#locks.size,
      requests: this.#requests.size,
      history: this.#history.size,
    };
    return { rows, applied: this.applied.index, damaged: [], count: 0 };
  }

  /** Returns a copy of the database's content. */
  content(): DatabaseContent | DatabaseDamage {
    return this.tables();
  }

  /** Sets the current database aside and starts an empty one. */
  renew({ term, vote, sealed, recovery }: DatabaseBeginning): DatabaseContent | DatabaseDamage {
    this.load({ ...NOTHING, term, vote, recovery, sealed }, NO_HISTORY);
    return this.content();
  }

  /** Returns the error for the commit in progress. On a sound disk, there is none. */
  failure(): string | null {
    return null;
  }

  /** Replaces everything that is stored. */
  protected load(content: DatabaseContent, history: StoredHistory): void {
    const { term, vote, diverged, base, spec, entries, applied, rows, requests, locks } = content;
    this.hard = { term, vote, diverged };
    this.#base = base;
    this.#spec = spec;
    this.entries = [...entries];
    this.applied = applied;
    this.rows = new Map(rows.map((row) => [row.ino, row]));
    this.#requests = new Map(requests.map((each) => [each.index, each]));
    this.#locks = new Map(locks.map((each) => [each.key, each]));
    this.recovery = content.recovery;
    this.#sealed = content.sealed;
    this.#history = new Map(history.records);
    this.#since = history.since;
  }

  protected copyHistory(): StoredHistory {
    return { records: new Map(this.#history), since: this.#since };
  }

  /** The last index of the log. */
  protected last(): number {
    return this.entries.at(-1)?.index ?? this.#base.index;
  }

  protected tables(): DatabaseContent {
    return {
      ...this.hard,
      base: this.#base,
      spec: this.#spec,
      entries: this.entries.slice(),
      applied: this.applied,
      rows: [...this.rows.values()].sort((a, b) => a.ino - b.ino),
      requests: [...this.#requests.values()].sort((a, b) => a.index - b.index),
      locks: [...this.#locks.values()].sort((a, b) => a.key - b.key),
      recovery: this.recovery,
      sealed: this.#sealed,
    };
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

  /** Applies one transaction atomically. Only a store with a tail file has a use for the epoch. */
  apply(batch: DatabaseBatch, _epoch: number | null = null): void {
    const { hardState, truncateFrom, entries, applied, compact, install } = batch;
    const { recovery, sealed } = batch;
    if (truncateFrom !== undefined) this.#truncate(truncateFrom);
    for (const entry of entries ?? []) this.put(entry);
    if (hardState !== undefined) this.hard = hardState;
    if (applied !== undefined) this.#apply(applied);
    if (compact !== undefined) this.#begin(compact.base, compact.spec);
    if (install !== undefined) this.#install(install);
    if (recovery !== undefined) this.recovery = recovery;
    this.#sealed = sealed ?? this.#sealed;
  }

  #apply(applied: NonNullable<DatabaseBatch["applied"]>): void {
    const { index, term, stateCrc, rows, removed, locks = [], history, forget } = applied;
    this.applied = { index, term, stateCrc };
    for (const ino of removed) this.rows.delete(ino);
    for (const row of rows) this.rows.set(row.ino, row);
    for (const each of locks) {
      if (each.body.length > 0) this.#locks.set(each.key, each);
      else this.#locks.delete(each.key);
    }
    for (const each of history) {
      const entry = this.entries.findLast((stored) => stored.index === each.index);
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
    this.rows.clear();
    for (const row of rows) this.rows.set(row.ino, row);
    this.#requests.clear();
    for (const each of requests) this.#requests.set(each.index, each);
    this.#locks.clear();
    for (const each of locks) this.#locks.set(each.key, each);
    if (!keepLog) this.entries = [];
    if (!keepHistory) this.#history.clear();
    if (!keepHistory || base.index > this.applied.index) this.#since = base.index;
    this.applied = { index: base.index, term: base.term, stateCrc };
    this.#begin(base, spec);
  }

  #begin(base: LogBase, spec: StoredSpec | null): void {
    const kept = this.entries.findIndex(({ index }) => index > base.index);
    this.entries = kept < 0 ? [] : this.entries.slice(kept);
    this.#base = base;
    this.#spec = spec;
  }

  #truncate(from: number): void {
    const at = this.entries.findIndex(({ index }) => index >= from);
    if (at >= 0) this.entries.length = at;
  }

  /** Stores a log entry. Replaces one with the same index, like a table whose key is the index. */
  protected put(entry: StoredEntry): void {
    const last = this.entries.at(-1);
    if (last === undefined || entry.index > last.index) this.entries.push(entry);
    else {
      const at = this.entries.findIndex(({ index }) => index >= entry.index);
      const same = this.entries[at]?.index === entry.index;
      this.entries.splice(at, same ? 1 : 0, entry);
    }
  }
}

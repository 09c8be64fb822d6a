/**
 * The database of the replicated configuration: the SQLite file itself, with synchronous calls.
 * Runs in a Worker.
 *
 * SQLite uses a write-ahead log with `synchronous=FULL`: a transaction is on the disk when COMMIT
 * returns. Every row has a CRC-32 of its values, which is checked at startup; rows of the history
 * are checked when they are read. A missing log entry shows up as a gap. A missing row of the tree
 * shows up in the CRC of the whole state, which the core compares with that of its peers. `open.ts`
 * opens and renews databases.
 *
 * @module
 */
import { DatabaseSync, type StatementSync } from "node:sqlite";
import type {
  DatabaseBatch,
  DatabaseBeginning,
  DatabaseContent,
  DatabaseDamage,
  DatabaseInstall,
  HistoryPage,
  HistoryRequest,
  LogBase,
  SealedSpec,
  StoredEntry,
  StoredLocks,
  StoredRequest,
  StoredRow,
  StoredSpec,
} from "../../ports.ts";
import { needsRebuild, rebuild, Vacuum } from "./vacuum.ts";
import { putMeta, putOrigin } from "./schema.ts";
import { openSealed, renewFile } from "./open.ts";
import { writeSeal } from "./generation_file.ts";
import { DiskReserve } from "./disk_reserve.ts";
import { DatabaseHistory, HISTORY_LIMITS, type HistoryLimits } from "./history.ts";
import { beginTail, endTail, putEpoch } from "./tail_epoch.ts";
import { RowWriter } from "./row_writer.ts";
import {
  EMPTY_META,
  entryCrc,
  locksCrc,
  type Meta,
  type Origin,
  readMeta,
  readOrigin,
  requestCrc,
  rowCrc,
} from "./rows.ts";

/**
 * The rows and remembered requests of a snapshot that is being installed. They may be unpacked one
 * by one while they are written.
 */
export interface InstalledState {
  readonly rows: Iterable<StoredRow>;
  readonly requests: Iterable<StoredRequest>;
}

/** Options for opening a database. */
export interface OpenOptions {
  readonly limits?: HistoryLimits;
  /** True if a database was created here before. If it is missing now, it is reported as lost. */
  readonly mustExist?: boolean;
}

/** The result of opening a database. */
export type OpenedFile =
  | { readonly file: DatabaseFile; readonly content: DatabaseContent }
  | DatabaseDamage;

/**
 * Number of transactions after which the seal file, which is used to detect a rolled-back database,
 * is rewritten.
 */
const SEAL_COMMITS = 256;

/** An open database file. */
export class DatabaseFile {
  readonly #database: DatabaseSync;
  readonly #path: string;
  readonly #statements: Statements;
  readonly #writers: Writers;
  readonly #reserve: DiskReserve;
  readonly #history: DatabaseHistory;
  readonly #vacuum: Vacuum;
  readonly #putMeta: (meta: Meta) => void;
  readonly #meta: Meta;
  #origin: Origin;
  #sealed: SealedSpec | null;
  #unsealed = 0;
  /** True if the last commit is in the database, but has yet to write the seal. */
  #isSealDue = false;
  /**
   * True if the seal file, which is used to detect rollbacks, is damaged, so this database could be
   * an older copy. That file is not rewritten until the node has decided whether data was lost.
   */
  #unproven: boolean;
  /** True after a failure, when the state cached in memory may differ from that on disk. */
  #broken = false;

  private constructor(
    parts: {
      readonly database: DatabaseSync;
      readonly path: string;
      readonly meta: Meta;
      readonly origin: Origin;
      readonly sealed: SealedSpec | null;
      readonly unproven: boolean;
    },
    limits: HistoryLimits,
  ) {
    const { database, path, meta, origin, sealed, unproven } = parts;
    this.#database = database;
    this.#path = path;
    this.#meta = meta;
    this.#origin = origin;
    this.#sealed = sealed;
    this.#unproven = unproven;
    this.#statements = prepare(database);
    this.#writers = {
      log: new RowWriter(database, "log", 4),
      tree: new RowWriter(database, "tree", 9),
      requests: new RowWriter(database, "request", 5),
    };
    this.#putMeta = putMeta(database);
    const reserve = new DiskReserve(database, path);
    this.#reserve = reserve;
    this.#history = new DatabaseHistory(database, limits, reserve);
    this.#vacuum = new Vacuum(database, path, reserve);
  }

  /** Opens or creates the database file, and reads everything except the history. */
  static open(path: string, options: OpenOptions = {}): OpenedFile {
    const { limits = HISTORY_LIMITS, mustExist = false } = options;
    const opening = openSealed(path, mustExist);
    if ("damaged" in opening) return opening;
    const { content } = opening;
    const unproven = content.unproven !== undefined;
    const file = new DatabaseFile({ ...opening, path, unproven }, limits);
    if (needsRebuild(opening.database)) file.#rebuild();
    return { file, content };
  }

  /**
   * Rebuilds a database file that an older version of pentad created, and trims its history if that
   * exceeds the size limit.
   */
  #rebuild(): void {
    const { begin, commit } = this.#statements;
    rebuild(this.#database, this.#path, () => {
      begin.run();
      this.#meta.since = Math.max(this.#meta.since, this.#history.shorten());
      this.#putMeta(this.#meta);
      commit.run();
    });
  }

  /**
   * Moves the old database aside, and creates an empty one that begins with the values of
   * `beginning`.
   */
  static renew(path: string, beginning: DatabaseBeginning, limits = HISTORY_LIMITS): OpenedFile {
    const fault = renewFile(path, beginning);
    return fault ?? DatabaseFile.open(path, { limits, mustExist: true });
  }

  /**
   * Commits one durable transaction. Throws if that fails; only {@link recover} may follow. If
   * the batch installs a snapshot, `installed` provides its rows and requests. `epoch` is the new
   * generation number of the journal that holds the newest log entries (`tail_format.ts`); null if
   * it does not change.
   */
  commit(
    batch: DatabaseBatch,
    { installed: state = batch.install, epoch = null }: {
      readonly installed?: InstalledState | undefined;
      readonly epoch?: number | null;
    } = {},
  ): void {
    const { truncateFrom, entries, hardState, applied, compact, install } = batch;
    this.#broken = true;
    this.#statements.begin.run();
    if (truncateFrom !== undefined) this.#cutLog(truncateFrom);
    if (entries) this.#putEntries(entries);
    if (hardState) Object.assign(this.#meta, hardState);
    if (applied) this.#apply(applied);
    if (compact) this.#compact(compact.base, compact.spec);
    if (install && state) this.#install(install, state);
    if (hardState ?? applied ?? compact ?? install) this.#putMeta(this.#meta);
    const { recovery, sealed } = batch;
    if (recovery !== undefined) {
      this.#origin = { ...this.#origin, recovery };
      putOrigin(this.#database, this.#origin);
    }
    if (epoch !== null) putEpoch(this.#database, epoch);
    this.#statements.commit.run();
    this.#broken = false;
    this.#isSealDue = true;
    if (sealed) this.#sealed = sealed;
    if (recovery !== undefined) this.#unproven = false;
    // Record the new term, vote or cluster spec in a second file (the seal file) before any other
    // node learns of it, so that a rollback of the database can be detected.
    if (hardState || sealed || recovery !== undefined || install) this.#seal();
    else this.#unsealed++;
    this.#isSealDue = false;
  }

  /**
   * Follows a commit that has thrown because the disk is full or read-only. Returns true if only its
   * seal was missing, which is now written. Otherwise it is undone, and must be repeated. After a
   * throw, this method may be called again.
   */
  recover(): boolean {
    if (this.#isSealDue) {
      this.#seal();
      this.#isSealDue = false;
      return true;
    }

    this.#rollBack();
    for (const writer of Object.values(this.#writers)) writer.discard();
    Object.assign(this.#meta, readMeta(this.#database) ?? EMPTY_META);
    this.#origin = readOrigin(this.#database);
    this.#history.reload();

    // After a checkpoint, the next transaction has the whole write-ahead log to itself.
    this.#database.exec("PRAGMA wal_checkpoint");
    return false;
  }

  /** SQLite ends a failed transaction by itself after some errors, but not after all. */
  #rollBack(): void {
    if (this.#database.isTransaction) this.#database.exec("ROLLBACK");
  }

  /** Called between commits. The next commit will report what is wrong with the disk, if anything. */
  refillReserve(): void {
    try {
      this.#reserve.refill();
    } catch {
      this.#rollBack();
    }
  }

  /**
   * Allows the caller to write log entries to a separate journal (`tail_format.ts`) until the
   * database is closed. Returns the epoch (generation number) that the journal's records must
   * carry; null if every commit must go directly to the database.
   */
  beginTail(): number | null {
    return beginTail(this.#database, this.#path);
  }

  /**
   * Called after a commit has been acknowledged. Rewrites the seal file (used to detect a
   * rolled-back database) if enough transactions have been committed since it was last written.
   */
  tendSeal(): void {
    if (this.#unsealed >= SEAL_COMMITS) this.#seal();
  }

  /**
   * Called between commits. Hands a few unused pages, left over from deleted rows, back to the file
   * system. Returns true if there may be more of them. Errors are ignored: the next commit will
   * report what is wrong with the disk.
   */
  vacuum(): boolean {
    try {
      return this.#vacuum.step();
    } catch {
      return false;
    }
  }

  /** Frees the pages that SQLite has cached. */
  dropCache(): void {
    this.#database.exec("PRAGMA shrink_memory");
  }

  #seal(closedAt: number | null = null): void {
    if (this.#unproven) return;
    const { term, vote, applied } = this.#meta;
    const { uuid, opens, recovery } = this.#origin;
    const known = recovery?.known ?? true;
    const sealed = this.#sealed;
    writeSeal(this.#path, { uuid, opens, term, vote, known, applied, closedAt, sealed });
    this.#unsealed = 0;
  }

  /** One page of the history, or why it cannot be read. */
  history(ask: HistoryRequest): HistoryPage | { readonly failure: string } {
    try {
      return { ...this.#history.read(ask), since: this.#meta.since };
    } catch (error) {
      return { failure: error instanceof Error ? error.message : String(error) };
    }
  }

  /**
   * Keeps {@link close} from recording a clean shutdown. After a failure the node may still append
   * entries to the tail file and acknowledge them, so the next daemon must read that file.
   */
  markFailed(): void {
    this.#broken = true;
  }

  /**
   * Closes the database. Unless it has failed, it must contain all log entries, and the last log
   * index is also recorded in a second file (the seal file), so that a rollback can be detected.
   */
  close(): void {
    if (this.#broken) return this.#database.close();
    const last = this.#database.prepare("SELECT max(idx) AS last FROM log").get()?.last;
    try {
      endTail(this.#database);
    } finally {
      this.#database.close();
    }
    this.#seal(Math.max(this.#meta.base, Number(last ?? 0)));
  }

  #cutLog(from: number): void {
    this.#statements.cutLog.run(from);
    this.#history.forgetExpected();
  }

  #putEntries(entries: readonly StoredEntry[]): void {
    for (const entry of entries) {
      const { index, term, body } = entry;
      this.#writers.log.put(index, term, body, entryCrc(entry));
      this.#history.expect(index, body);
    }
    this.#writers.log.flush();
  }

  #putRows(rows: Iterable<StoredRow>): void {
    for (const row of rows) {
      const { ino, parent, name, kind, mtime, version, writer, data } = row;
      const values = [ino, parent, name, kind, mtime, version, writer, data] as const;
      this.#writers.tree.put(...values, rowCrc(row));
    }
    this.#writers.tree.flush();
  }

  #putRequests(requests: Iterable<StoredRequest>): void {
    for (const each of requests) {
      const { index, request, problem, why } = each;
      this.#writers.requests.put(index, request, problem, why, requestCrc(each));
    }
    this.#writers.requests.flush();
  }

  #putLocks(each: StoredLocks): void {
    const { key, body } = each;
    if (body.length === 0) this.#statements.removeLocks.run(key);
    else this.#statements.putLocks.run(key, body, locksCrc(each));
  }

  #apply(applied: NonNullable<DatabaseBatch["applied"]>): void {
    const { index, term, stateCrc, content = null, rows, removed, history, forget } = applied;
    const { locks = [] } = applied;
    Object.assign(this.#meta, { applied: index, appliedTerm: term, stateCrc, content });
    for (const ino of removed) this.#statements.removeRow.run(ino);
    this.#putRows(rows);
    for (const each of locks) this.#putLocks(each);
    this.#putRequests(history);
    if (history.length > 0) this.#statements.cutRequests.run(forget);
    const dropped = this.#history.add(history, index, Math.floor(Date.now() / 1000));
    this.#meta.since = Math.max(this.#meta.since, dropped);
  }

  #compact(base: LogBase, spec: StoredSpec | null): void {
    this.#statements.compactLog.run(base.index);
    this.#begin(base, spec);
  }

  #install(install: DatabaseInstall, { rows, requests }: InstalledState): void {
    const { base, spec, stateCrc, content = null, keepLog, keepHistory } = install;
    this.#database.exec("DELETE FROM tree; DELETE FROM request; DELETE FROM locks;");
    for (const each of install.locks) this.#putLocks(each);
    this.#putRows(rows);
    this.#putRequests(requests);
    if (keepLog) this.#statements.compactLog.run(base.index);
    else this.#database.exec("DELETE FROM log");
    this.#history.forgetExpected();
    if (!keepHistory) this.#history.clear();
    // A snapshot that is ahead of the applied index skips transactions, which leaves a gap in the
    // history. A snapshot that only repairs the state skips none, so the history stays complete.
    if (!keepHistory || base.index > this.#meta.applied) this.#meta.since = base.index;
    Object.assign(this.#meta, { applied: base.index, appliedTerm: base.term, stateCrc, content });
    this.#begin(base, spec);
  }

  #begin(base: LogBase, spec: StoredSpec | null): void {
    Object.assign(this.#meta, { base: base.index, baseTerm: base.term, baseChain: base.chain });
    Object.assign(this.#meta, { specIndex: spec?.index ?? 0, spec: spec?.body ?? null });
  }
}

type Writers = Readonly<Record<"log" | "tree" | "requests", RowWriter>>;

type Statements = Readonly<
  Record<
    | "begin"
    | "commit"
    | "cutLog"
    | "compactLog"
    | "removeRow"
    | "putLocks"
    | "removeLocks"
    | "cutRequests",
    StatementSync
  >
>;

function prepare(database: DatabaseSync): Statements {
  return {
    begin: database.prepare("BEGIN IMMEDIATE"),
    commit: database.prepare("COMMIT"),
    cutLog: database.prepare("DELETE FROM log WHERE idx >= ?"),
    compactLog: database.prepare("DELETE FROM log WHERE idx <= ?"),
    removeRow: database.prepare("DELETE FROM tree WHERE ino = ?"),
    putLocks: database.prepare("INSERT OR REPLACE INTO locks VALUES (?, ?, ?)"),
    removeLocks: database.prepare("DELETE FROM locks WHERE key = ?"),
    cutRequests: database.prepare("DELETE FROM request WHERE idx <= ?"),
  };
}

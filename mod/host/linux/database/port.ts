/**
 * The Linux implementation of `DatabasePort`: runs SQLite in a Worker, and locks the state
 * directory against a second daemon.
 *
 * @module
 */
import { WORKERS } from "../../../base/build/workers.ts";
import { assert } from "../../../base/assert.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { STATE_FILES } from "../../../base/stored/state_files.ts";
import type {
  CommitOptions,
  Database,
  DatabaseBatch,
  DatabaseBeginning,
  DatabaseOpened,
  DatabasePort,
  HistoryRequest,
  StoredLocks,
  VerifyDone,
} from "../../ports.ts";
import { startWorker } from "../../ffi/priority.ts";
import { type CommitDone, CommitRouter } from "../../tail/commit_router.ts";
import { LogTail, type Transaction } from "../../tail/log_tail.ts";
import { HISTORY_LIMITS, type HistoryLimits } from "./history.ts";
import { packBatch, type PackedBatch } from "./packed_batch.ts";
import { type PackedState, packRequests, packRows } from "./packed_state.ts";
import { failureCode, stateFailureCode } from "../../database_failure.ts";
import { DatabaseFile } from "./store.ts";
import { LinuxTailFile } from "./tail_file.ts";
import { buffersOf, type DatabaseAnswer, type DatabaseRequest } from "./worker_messages.ts";
import { withoutLease } from "../fs/lease_thread.ts";

/** Name of the database in the state directory; SQLite's `-wal` file is beside it. */
export const DATABASE_NAME = STATE_FILES.database.path;
const LOCK_NAME = STATE_FILES.lock.path;

/** Up to this size, copying data to the Worker is faster than transferring its buffers. */
const COPIED_BYTES_MAX = 16 * 1024;

/** A lock on a state directory, which {@link takeDirectoryLock} returns. */
export interface DirectoryLock {
  release(): void;
}

/**
 * Locks a state directory for this process until it exits or releases the lock. Throws a
 * ProblemError (`node.already-running`) if another process holds the lock.
 */
export function takeDirectoryLock(directory: string): DirectoryLock {
  const path = `${directory}/${LOCK_NAME}`;
  // Never remove the lock file: otherwise two processes could each lock a different file of that
  // name.
  let file: Deno.FsFile;
  try {
    file = withoutLease(() =>
      Deno.openSync(path, { create: true, read: true, write: true, mode: 0o600 })
    );
  } catch (error) {
    const why = `"${path}" cannot be opened: ${error instanceof Error ? error.message : error}`;
    throw new ProblemError(stateFailureCode(why), why, { cause: error });
  }
  if (!file.tryLockSync(true)) {
    file.close();
    throw new ProblemError("node.already-running", `"${path}" is locked by another process`);
  }
  return {
    release: () => {
      file.close();
    },
  };
}

/** A database port that can report when all its databases are closed. */
export interface LinuxDatabasePort extends DatabasePort {
  /** Resolves once every closed database has released its files. Never rejects. */
  settled(): Promise<void>;
}

type HistoryDone = Parameters<Database["history"]>[1];

/** Options for opening a database. */
export interface LinuxDatabaseOptions {
  readonly limits?: HistoryLimits;
  /** True if a database was created here before. If it is missing now, it is reported as lost. */
  readonly mustExist?: boolean;
}

/** Returns the port for the database in a state directory. */
export function linuxDatabase(
  directory: string,
  { limits = HISTORY_LIMITS, mustExist = false }: LinuxDatabaseOptions = {},
): LinuxDatabasePort {
  const path = `${directory}/${DATABASE_NAME}`;
  const opening = { path, limits, mustExist };
  return {
    open: (done) => new WorkerDatabase({ ...opening, beginning: null }, done),
    renew: (beginning, done) => new WorkerDatabase({ ...opening, beginning }, done),
    settled: () => CLOSING.get(path) ?? Promise.resolve(),
  };
}

/** Creates the database of a new node. Throws a ProblemError if that fails. */
export function makeDatabase(directory: string): void {
  const opened = withoutLease(() => DatabaseFile.open(`${directory}/${DATABASE_NAME}`));
  if ("damaged" in opened) throw new ProblemError(failureCode(opened.damaged), opened.damaged);
  opened.file.close();
}

/**
 * Databases that are being closed, by path. When SQLite closes a database, it deletes the
 * write-ahead log by its name, even if a new database already uses that name. So a new database
 * with the same path is opened only after the old one has closed.
 */
const CLOSING = new Map<string, Promise<void>>();

/** Which database to open, and how. */
interface Opening {
  readonly path: string;
  readonly limits: HistoryLimits;
  readonly mustExist: boolean;
  readonly beginning: DatabaseBeginning | null;
}

class WorkerDatabase implements Database {
  readonly appendsBeside = true;
  #onBlocked: (why: string | null) => void = () => {};
  readonly #opening: Opening;
  readonly #done: DatabaseOpened;
  readonly #commits = new Map<number, CommitDone>();
  readonly #reads = new Map<number, HistoryDone>();
  readonly #router = new CommitRouter((transaction, done) => this.#send(transaction, done));
  #worker: Worker | null = null;
  #verify: VerifyDone | null = null;
  /**
   * The tail file, which holds the newest log entries; null if every commit goes directly to the
   * database.
   */
  #tailFile: LinuxTailFile | null = null;
  #number = 0;
  #opened = false;
  #closed = false;
  #gone: (() => void) | null = null;

  constructor(opening: Opening, done: DatabaseOpened) {
    this.#opening = opening;
    this.#done = done;
    void (CLOSING.get(opening.path) ?? Promise.resolve()).then(() => this.#start());
  }

  commit(batch: DatabaseBatch, done: CommitDone, options?: CommitOptions): void {
    assert(this.#opened && !this.#closed, "A batch is committed only while the database is open");
    this.#router.commit(batch, done, options);
  }

  onBlocked(listener: (why: string | null) => void): void {
    this.#onBlocked = listener;
  }

  poll(): void {
    this.#tailFile?.poll();
  }

  #send({ batch, epoch }: Transaction, done: CommitDone): void {
    const number = this.#number++;
    this.#commits.set(number, done);
    const { entries, applied, ...rest } = batch;
    const packed = entries ?? applied ? packBatch({ entries, applied }) : null;
    const state = packedState(batch);
    const transfer = state === null && (packed?.data.length ?? 0) < COPIED_BYTES_MAX
      ? undefined
      : buffersOf(bytesIn(packed, state));
    this.#post({ kind: "commit", number, batch: ownBytes(rest), packed, state, epoch }, transfer);
  }

  history(ask: HistoryRequest, done: HistoryDone): void {
    assert(this.#opened && !this.#closed, "The history is read only while the database is open");
    const number = this.#number++;
    this.#reads.set(number, done);
    this.#post({ kind: "history", number, ask });
  }

  verify(done: VerifyDone): void {
    assert(
      this.#opened && !this.#closed && this.#verify === null,
      "Only one verification runs at a time",
    );
    this.#verify = done;
    this.#post({ kind: "verify" });
  }

  /**
   * Closes the database. No callback is called after that, but batches already passed to `commit`
   * are still written.
   */
  close(): void {
    if (this.#closed) return;
    this.#router.close();
    this.#closed = true;
    this.#commits.clear();
    this.#reads.clear();
    this.#verify = null;
    const written = this.#tailFile?.written();
    if (this.#worker === null) return;
    const { path } = this.#opening;
    const gone = new Promise<void>((resolve) => this.#gone = resolve);
    const closing = Promise.all([gone, written]).then(() => {
      if (CLOSING.get(path) === closing) CLOSING.delete(path);
    });
    CLOSING.set(path, closing);
    this.#post({ kind: "close" });
  }

  #start(): void {
    if (this.#closed) return;
    const worker = startWorker(WORKERS.database, "database");
    this.#worker = worker;
    worker.onmessage = ({ data }: MessageEvent<DatabaseAnswer>) => this.#onAnswer(data);
    worker.onerror = (event) => {
      event.preventDefault();
      this.#onBroken(`the database worker failed: ${event.message}`);
    };
    this.#post({ kind: "open", ...this.#opening });
  }

  #onAnswer(answer: DatabaseAnswer): void {
    if (answer.kind === "closed") return this.#end();
    if (this.#closed) return;
    switch (answer.kind) {
      case "opened":
        return void this.#onOpened(answer);
      case "damaged":
        this.close();
        return this.#done(answer.damage);
      case "blocked":
        return this.#onBlocked(answer.why);
      case "committed": {
        const done = this.#commits.get(answer.number);
        this.#commits.delete(answer.number);
        return done?.(answer.failure);
      }
      case "history": {
        const done = this.#reads.get(answer.number);
        this.#reads.delete(answer.number);
        return done?.(answer.page);
      }
      case "verified":
        return this.#onVerified(answer.report);
    }
  }

  #onVerified(report: Parameters<VerifyDone>[0]): void {
    const done = this.#verify;
    this.#verify = null;
    done?.(report);
  }

  async #onOpened(
    { content, epoch }: Extract<DatabaseAnswer, { readonly kind: "opened" }>,
  ): Promise<void> {
    const tailFile = epoch === null ? null : await LinuxTailFile.open(this.#opening.path);
    if (this.#closed) return tailFile?.close();
    this.#opened = true;
    this.#tailFile = tailFile;
    const last = content.entries.at(-1)?.index ?? content.base.index;
    if (epoch !== null && tailFile !== null) this.#router.use(new LogTail(tailFile, epoch, last));
    this.#done(content);
  }

  #onBroken(why: string): void {
    const commits = [...this.#commits.values()];
    const reads = [...this.#reads.values()];
    const verify = this.#verify;
    const opened = this.#opened;
    const told = this.#closed;
    this.close();
    this.#end();
    if (told) return;
    const rescued = { term: 0, vote: 0, known: false, sealed: null };
    // The Worker failed, which does not mean that the database file is damaged.
    if (!opened) this.#done({ damaged: why, kind: "unwritable", rescued });
    for (const done of commits) done(why);
    for (const done of reads) done({ failure: why });
    verify?.({ failure: why });
  }

  #end(): void {
    this.#worker?.terminate();
    this.#worker = null;
    this.#gone?.();
  }

  #post(ask: DatabaseRequest, transfer?: Transferable[]): void {
    if (transfer === undefined) this.#worker?.postMessage(ask);
    else this.#worker?.postMessage(ask, transfer);
  }
}

/**
 * Returns `batch` without the rows and requests of any snapshot that it installs; those are packed
 * and sent separately.
 */
function ownBytes(batch: DatabaseBatch): DatabaseBatch {
  const { install } = batch;
  if (install === undefined) return batch;
  const short = { rows: [], requests: [], locks: install.locks.map(ownLocks) };
  return { ...batch, install: { ...install, ...short } };
}

function packedState({ install }: DatabaseBatch): PackedState | null {
  if (install === undefined) return null;
  return { rows: packRows(install.rows), requests: packRequests(install.requests) };
}

function ownLocks({ key, body }: StoredLocks): StoredLocks {
  return { key, body: body.slice() };
}

/** The arrays whose buffers are transferred to the Worker instead of copied. */
function* bytesIn(
  packed: PackedBatch | null,
  state: PackedState | null,
): Iterable<{ readonly buffer: ArrayBufferLike }> {
  if (packed !== null) yield* [packed.numbers, packed.data];
  if (state !== null) yield* [state.rows.numbers, state.rows.data, state.requests.indexes];
}

/**
 * Decides whether a batch goes to the tail file or into a database transaction, and keeps the two
 * kinds of write in an order that is safe at every crash. It does no I/O itself, so the Linux port
 * and the simulator both use it.
 *
 * @module
 */
import type { CommitOptions, Database, DatabaseBatch } from "../ports.ts";
import type { LogTail, Transaction } from "./log_tail.ts";

/** Receives null once a batch is durable, or the reason why it failed. */
export type CommitDone = Parameters<Database["commit"]>[1];

/**
 * Starts a database transaction. Transactions must become durable in the order of the calls, and
 * none may succeed after one has failed.
 */
export type Transact = (transaction: Transaction, done: CommitDone) => void;

/** Routes the commits of one open database. */
export class CommitRouter {
  readonly #send: Transact;
  /** Null if every commit goes directly to the database. */
  #tail: LogTail | null = null;
  /** Commits that wait for the current write to the tail file; null if none is in progress. */
  #behind: { readonly batch: DatabaseBatch; readonly done: CommitDone }[] | null = null;
  /**
   * Number of database transactions in progress that change the log or invalidate the tail file.
   * Later log entries must wait for these transactions.
   */
  #ordered = 0;
  #closed = false;

  constructor(send: Transact) {
    this.#send = send;
  }

  /** Appends log entries to this tail from now on. Must be called before the first commit. */
  use(tail: LogTail): void {
    this.#tail = tail;
  }

  /** Writes a batch durably, as `Database.commit` describes. */
  commit(batch: DatabaseBatch, done: CommitDone, options?: CommitOptions): void {
    if (this.#behind !== null) return void this.#behind.push({ batch, done });
    const isTaken = this.#ordered === 0 &&
      this.#tail?.append(batch, (ok) => this.#appended(ok, done), options);
    if (isTaken) this.#behind = [];
    else this.#transact(batch, done);
  }

  /**
   * Starts the transactions for the log entries that exist only in the tail file, and for the
   * batches that are queued behind a write to it. The file is closed once that write has ended.
   */
  close(): void {
    if (this.#tail?.isAhead) this.#transact({}, () => {});
    for (const { batch, done } of this.#behind ?? []) this.#transact(batch, done);
    if (this.#behind === null) this.#dropTail();
    this.#closed = true;
  }

  #appended(ok: boolean, done: CommitDone): void {
    if (this.#closed) return this.#dropTail();
    const behind = this.#behind ?? [];
    this.#behind = null;
    if (!ok && this.#tail !== null) {
      // The write failed, so commit the entries to the database instead. If that fails too, the
      // database reports what is wrong with the disk.
      this.#send(this.#tail.retire(), done);
      this.#dropTail();
    }
    for (const next of behind) this.commit(next.batch, next.done);
    if (ok) done(null);
  }

  #dropTail(): void {
    this.#tail?.close();
    this.#tail = null;
  }

  /**
   * Commits a batch to the database itself, along with all log entries that so far exist only in
   * the tail file.
   */
  #transact(batch: DatabaseBatch, done: CommitDone): void {
    const all = this.#tail?.transactions(batch) ?? [{ batch, epoch: null }];
    const isOrdered = !isDerived(batch) || all.some(({ epoch }) => epoch !== null);
    if (isOrdered) this.#ordered++;
    const onDone: CommitDone = (failure) => {
      if (isOrdered) this.#ordered--;
      done(failure);
    };
    for (const [at, each] of all.entries()) {
      this.#send(each, at === all.length - 1 ? onDone : () => {});
    }
  }
}

/**
 * True for a batch that only stores applied changes or compacts the log. It changes neither the end
 * of the log nor anything that this node's Raft vote depends on.
 */
function isDerived(batch: DatabaseBatch): boolean {
  return Object.keys(batch).every((part) => part === "applied" || part === "compact");
}

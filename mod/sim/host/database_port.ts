/**
 * One daemon process's access to its host's database. Commits take time and run one after another;
 * at a crash a random number of those in flight become durable, in order.
 *
 * @module
 */
import type {
  Database,
  DatabaseBatch,
  DatabaseBeginning,
  DatabaseContent,
  DatabaseDamage,
  DatabaseOpened,
  DatabasePort,
  HistoryPage,
  HistoryRequest,
  VerifyDone,
} from "../../host/ports.ts";
import type { CommitDone } from "../../host/tail/commit_router.ts";
import type { Transaction } from "../../host/tail/log_tail.ts";
import { type DatabaseStore, IO_ERROR } from "./database.ts";
import type { Incarnation } from "./incarnation.ts";
import { draw, drawSlow } from "../options.ts";
import { Happening } from "../world.ts";

/** How long a check of the whole database takes. */
const VERIFY_MS = 50;

interface Commit extends Transaction {
  readonly done: CommitDone;
}

/** Opens the host's database for one daemon process. */
export class SimDatabase implements DatabasePort {
  readonly #store: DatabaseStore;
  readonly #incarnation: Incarnation;

  constructor(store: DatabaseStore, incarnation: Incarnation) {
    this.#store = store;
    this.#incarnation = incarnation;
  }

  open(done: DatabaseOpened): Database {
    return this.connect(() => this.#store.content(), done);
  }

  renew(beginning: DatabaseBeginning, done: DatabaseOpened): Database {
    return this.connect(() => this.#store.renew(beginning), done);
  }

  protected connect(read: () => DatabaseContent | DatabaseDamage, done: DatabaseOpened): Database {
    return new OpenDatabase(this.#store, this.#incarnation, () => done(read()));
  }
}

/** A database that one daemon has opened. */
export class OpenDatabase implements Database {
  readonly #store: DatabaseStore;
  readonly #incarnation: Incarnation;
  readonly #commits: Commit[] = [];
  readonly #durable = new Happening(() => this.#onDurable());
  #failed: string | null = null;
  #closed = false;

  constructor(store: DatabaseStore, incarnation: Incarnation, open: () => void) {
    this.#store = store;
    this.#incarnation = incarnation;
    if (!incarnation.act()) return;
    incarnation.onEnd(() => this.#crash());
    store.world.after(
      draw(store.prng, store.world.options.databaseOpenMs),
      () =>
        incarnation.deliver(() => {
          if (!this.#closed) open();
        }),
    );
  }

  /** True once a transaction has failed. */
  get hasFailed(): boolean {
    return this.#failed !== null;
  }

  commit(batch: DatabaseBatch, done: CommitDone): void {
    this.transact({ batch, epoch: null }, done);
  }

  transact({ batch, epoch }: Transaction, done: CommitDone): void {
    if (this.#closed || !this.#incarnation.act()) return;
    this.#commits.push({ batch, epoch, done });
    if (this.#commits.length === 1) this.#begin();
  }

  history(ask: HistoryRequest, done: (page: HistoryPage) => void): void {
    if (this.#closed || !this.#incarnation.act()) return;
    const { world, prng } = this.#store;
    world.after(draw(prng, world.options.databaseCommitMs), () => {
      const page = this.#store.history(ask);
      this.#incarnation.deliver(() => {
        if (!this.#closed) done(page);
      });
    });
  }

  verify(done: VerifyDone): void {
    if (this.#closed || !this.#incarnation.act()) return;
    const { world } = this.#store;
    world.after(VERIFY_MS, () => {
      const report = this.#store.verify();
      this.#incarnation.deliver(() => {
        if (!this.#closed) done(report);
      });
    });
  }

  /** Writes the commits that are still waiting, but calls none of their callbacks. */
  close(): void {
    if (this.#closed || !this.#incarnation.alive) return;
    this.#closed = true;
    for (const { batch, epoch } of this.#commits.splice(0)) {
      if (this.#failure() === null) this.#store.apply(batch, epoch);
    }
    this.#store.world.cancel(this.#durable);
  }

  /**
   * Returns the error for the next transaction, or null. With tail files, a daemon has several
   * transactions in flight, so as on Linux, all of them fail once one has.
   */
  #failure(): string | null {
    if (this.#store.world.options.tailFileShare === 0) return this.#store.failure();
    return this.#failed ??= this.#store.failure();
  }

  #begin(): void {
    const { world, prng } = this.#store;
    const { databaseCommitMs, databaseSlow, databaseSlowMs } = world.options;
    const slow = { chance: databaseSlow, range: databaseSlowMs };
    world.move(this.#durable, world.now + drawSlow(prng, databaseCommitMs, slow));
  }

  #onDurable(): void {
    const commit = this.#commits[0];
    if (commit === undefined) return;
    const isFirst = this.#failed === null;
    const failure = this.#failure();
    // After a failed fsync, the data may or may not be on the disk.
    const isThere = failure === null ||
      (isFirst && failure === IO_ERROR && this.#store.prng.chance(0.5));
    if (isThere) this.#store.apply(commit.batch, commit.epoch);
    this.#commits.shift();
    this.#incarnation.deliver(() => {
      // Start the next commit inside this callback, which is held back as long as the daemon is
      // paused, because a paused daemon cannot start a commit.
      if (this.#commits.length > 0 && !this.#durable.scheduled) this.#begin();
      if (!this.#closed) commit.done(failure);
    });
  }

  /**
   * Makes a random number of the commits in flight durable, in order: none becomes durable unless
   * all before it do.
   */
  #crash(): void {
    const { world, prng } = this.#store;
    world.cancel(this.#durable);
    for (const { batch, epoch } of this.#commits.splice(0)) {
      if (this.#failure() !== null || !prng.chance(world.options.databaseCrashDurable)) break;
      this.#store.apply(batch, epoch);
    }
  }
}

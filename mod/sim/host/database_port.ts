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
  DatabaseOpened,
  DatabasePort,
  HistoryPage,
  HistoryRequest,
  VerifyDone,
} from "../../host/ports.ts";
import { type DatabaseStore, IO_ERROR } from "./database.ts";
import type { Incarnation } from "./incarnation.ts";
import { draw, drawSlow } from "../options.ts";
import { Happening } from "../world.ts";

/** How long a check of the whole database takes. */
const VERIFY_MS = 50;

interface Commit {
  readonly batch: DatabaseBatch;
  readonly done: (failure: string | null) => void;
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
    return new OpenDatabase(this.#store, this.#incarnation, () => done(this.#store.content()));
  }

  renew(beginning: DatabaseBeginning, done: DatabaseOpened): Database {
    return new OpenDatabase(
      this.#store,
      this.#incarnation,
      () => done(this.#store.renew(beginning)),
    );
  }
}

class OpenDatabase implements Database {
  readonly #store: DatabaseStore;
  readonly #incarnation: Incarnation;
  readonly #commits: Commit[] = [];
  readonly #durable = new Happening(() => this.#onDurable());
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

  commit(batch: DatabaseBatch, done: (failure: string | null) => void): void {
    if (this.#closed || !this.#incarnation.act()) return;
    this.#commits.push({ batch, done });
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
    for (const { batch } of this.#commits.splice(0)) {
      if (this.#store.failure() === null) this.#store.apply(batch);
    }
    this.#store.world.cancel(this.#durable);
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
    const failure = this.#store.failure();
    // After a failed fsync, the data may or may not be on the disk.
    const isThere = failure === null || (failure === IO_ERROR && this.#store.prng.chance(0.5));
    if (isThere) this.#store.apply(commit.batch);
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
    for (const { batch } of this.#commits.splice(0)) {
      if (this.#store.failure() !== null || !prng.chance(world.options.databaseCrashDurable)) break;
      this.#store.apply(batch);
    }
  }
}

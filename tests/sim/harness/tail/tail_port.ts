/**
 * One daemon's access to a database with a tail file. The daemon's own code (`host/tail`) routes
 * the commits; only the file and the transactions are simulated, and each takes its own time.
 *
 * @module
 */
import { assert } from "../../../../mod/base/assert.ts";
import type {
  CommitOptions,
  Database,
  DatabaseBatch,
  DatabaseContent,
  HistoryRequest,
  VerifyDone,
} from "../../../../mod/host/ports.ts";
import { type CommitDone, CommitRouter } from "../../../../mod/host/tail/commit_router.ts";
import {
  lastAfter,
  LogTail,
  type TailFile,
  type TailWrite,
  type Transaction,
} from "../../../../mod/host/tail/log_tail.ts";
import { draw, drawSlow } from "../../../../mod/sim/options.ts";
import type { Happening } from "../../../../mod/sim/world.ts";
import { IO_ERROR } from "../../../../mod/sim/host/database.ts";
import type { Incarnation } from "../../../../mod/sim/host/incarnation.ts";
import type { TailMoment } from "./host_tail.ts";
import type { OpenDatabase } from "../../../../mod/sim/host/database_port.ts";
import type { FaultyStore } from "../store/faulty_store.ts";

/** The host and the daemon that a database belongs to. */
export interface DatabaseOwner {
  readonly store: FaultyStore;
  readonly incarnation: Incarnation;
  /** False once the host has lost power. */
  readonly isPowered: () => boolean;
}

/** An open database that appends log entries beside its transactions. */
export class TailedDatabase implements Database {
  readonly appendsBeside = true;
  readonly #owner: DatabaseOwner;
  readonly #database: OpenDatabase;
  readonly #router = new CommitRouter((transaction, done) => this.#transact(transaction, done));
  /** The last index of the log after the newest acknowledged commit, and after each later one. */
  #ends: number[] = [];
  #file: SimTailFile | null = null;
  #closed = false;

  constructor(owner: DatabaseOwner, database: OpenDatabase) {
    this.#owner = owner;
    this.#database = database;
  }

  /** Called when the database has been opened, before the first commit. */
  begin({ entries, base }: DatabaseContent): void {
    const { store } = this.#owner;
    const last = entries.at(-1)?.index ?? base.index;
    store.tail.ends = this.#ends = [last];
    const epoch = store.beginTail();
    if (epoch === null) return;
    this.#file = new SimTailFile(this.#owner);
    this.#router.use(new LogTail(this.#file, epoch, last));
  }

  commit(batch: DatabaseBatch, done: CommitDone, options?: CommitOptions): void {
    if (this.#closed || !this.#owner.incarnation.alive) return;
    const before = this.#ends.at(-1) ?? 0;
    const end = lastAfter(before, batch);
    if (end !== before) this.#ends.push(end);
    this.#router.commit(batch, (failure) => {
      if (failure === null && end !== before) this.#ends.shift();
      done(failure);
    }, options);
  }

  poll(): void {
    if (!this.#closed) this.#file?.poll();
  }

  history(ask: HistoryRequest, done: Parameters<Database["history"]>[1]): void {
    this.#database.history(ask, done);
  }

  verify(done: VerifyDone): void {
    this.#database.verify(done);
  }

  close(): void {
    if (this.#closed || !this.#owner.incarnation.alive) return;
    this.#closed = true;
    this.#router.close();
    this.#database.close();
    if (this.#file === null) return;
    // On Linux, the database is not opened again until the last write to the file has ended.
    this.#file.endWrite();
    if (this.#owner.incarnation.alive && !this.#database.hasFailed) this.#owner.store.endTail();
  }

  #transact(transaction: Transaction, done: CommitDone): void {
    const { world } = this.#owner.store;
    if (transaction.epoch !== null) {
      springTrap(this.#owner, "epoch", world.options.databaseCommitMs[1]);
    }
    this.#database.transact(transaction, done);
  }
}

/** Lets the fault that waits for this moment strike within the next `ms`. */
function springTrap({ store, incarnation }: DatabaseOwner, moment: TailMoment, ms: number): void {
  const { tail, world } = store;
  const { trap } = tail;
  if (trap?.during !== moment) return;
  world.after(draw(tail.prng, [0, ms]), () => {
    if (tail.trap !== trap || !incarnation.alive) return;
    tail.trap = null;
    trap.strike();
  });
}

/** The tail file, as one daemon has opened it. */
class SimTailFile implements TailFile {
  readonly size: number;
  readonly #owner: DatabaseOwner;
  #flight: { readonly write: TailWrite; readonly end: Happening } | null = null;
  /** A polled write that has not been asked for yet; `report` is set once it has ended. */
  #polled: { report: (() => void) | null } | null = null;

  constructor(owner: DatabaseOwner) {
    this.#owner = owner;
    this.size = owner.store.tail.size;
    owner.incarnation.onEnd(() => this.endWrite());
  }

  write(write: TailWrite, done: (ok: boolean) => void): void {
    const { store: { world, tail }, incarnation } = this.#owner;
    if (!incarnation.act()) return;
    assert(this.#flight === null, "Only one write to the tail file is in progress at a time");
    const { tailWriteMs, databaseSlow, databaseSlowMs } = world.options;
    const ms = drawSlow(tail.prng, tailWriteMs, { chance: databaseSlow, range: databaseSlowMs });
    springTrap(this.#owner, "write", ms);
    const end = world.after(ms, () => {
      this.#flight = null;
      const ok = this.#complete(write);
      if (this.#polled !== null) this.#polled.report = () => done(ok);
      else incarnation.deliver(() => done(ok));
    });
    this.#flight = { write, end };
    this.#polled = write.polled ? { report: null } : null;
  }

  poll(): void {
    const report = this.#polled?.report;
    this.#polled = null;
    report?.();
  }

  close(): void {
    assert(this.#flight === null, "The tail file is not closed during a write");
  }

  /** Returns false if the write fails. A full disk does not fail it: the file is preallocated. */
  #complete(write: TailWrite): boolean {
    const { tail, lastingFailure } = this.#owner.store;
    if (!tail.failsOnce && lastingFailure !== IO_ERROR) {
      tail.put(write);
      tail.counts.tailAppends++;
      return true;
    }
    tail.failsOnce = false;
    tail.counts.tailFailed++;
    this.#interrupt(write);
    return false;
  }

  /** Ends the write in progress at once, without telling the daemon. */
  endWrite(): void {
    if (this.#flight === null) return;
    const { store: { world, tail }, isPowered } = this.#owner;
    const { write, end } = this.#flight;
    this.#flight = null;
    world.cancel(end);
    if (!isPowered()) this.#interrupt(write);
    // If the host keeps running, the kernel completes the write, provided that it had begun.
    else if (tail.prng.chance(0.5)) tail.put(write);
  }

  /** Leaves a write lost, torn or whole. */
  #interrupt(write: TailWrite): void {
    const { tail } = this.#owner.store;
    const fate = tail.prng.pick(["lost", "torn", "whole"]);
    if (fate === "torn") tail.tear(write);
    else if (fate === "whole") tail.put(write);
  }
}

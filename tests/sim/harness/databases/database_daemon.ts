/**
 * Runs the daemon's keeper of a database (`mod/storage/databases/keeper/`) on a simulated node. The
 * daemon can be frozen or killed wherever the keeper waits.
 *
 * @module
 */
import {
  DATABASES_FOLDER,
  type ReplicatedDatabase,
  withDiscarded,
} from "../../../../mod/base/cluster/replicated_database.ts";
import { ProblemError } from "../../../../mod/base/problem/problem.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { touches } from "../../../../mod/base/tree_paths.ts";
import { isSuspected, openDatabaseRecords } from "../../../../mod/runtime/mod.ts";
import {
  type DatabaseQuestion,
  InstanceKeeper,
  type KeptInstance,
  LEAVE_MS,
  perform,
  type RecordStore,
} from "../../../../mod/storage/mod.ts";
import type { Fact } from "../../../../mod/streams.ts";
import { RecordRequests, type Resume } from "../host/record_requests.ts";
import { KeeperOfRelease, openRecordsOfRelease } from "./release.ts";
import { ServerDriver, type ServerDriverParts } from "./server_driver.ts";
import { DATABASE } from "./servers.ts";
import { type KeeperParts, updateRecord } from "../../../../mod/storage/databases/keeper/parts.ts";
import { attempt, wait, type Work } from "../../../../mod/storage/databases/keeper/work.ts";

const TICK_MS: Millis = 100;

/** A driver's request, whose process waits for the exit status. */
export interface Question extends DatabaseQuestion {
  readonly answer: (status: number) => void;
}

export interface DatabaseDaemonParts extends ServerDriverParts {
  /** The requests that are waiting on this host. They outlive a daemon. */
  readonly questions: Set<Question>;
  /** True if the daemon is of release 0.1.0. */
  readonly isReleased: boolean;
  readonly isAlive: (node: string) => boolean;
}

interface Known {
  readonly database: ReplicatedDatabase;
  readonly version: number;
}

export class DatabaseDaemon {
  readonly store: RecordStore<ReplicatedDatabase>;
  readonly #parts: DatabaseDaemonParts;
  readonly #requests: RecordRequests;
  readonly #node: KeeperParts;
  readonly #local: KeptInstance;
  readonly #keeper: InstanceKeeper | KeeperOfRelease;

  constructor(parts: DatabaseDaemonParts) {
    this.#parts = parts;
    this.#requests = new RecordRequests("database", parts);
    this.store = (parts.isReleased ? openRecordsOfRelease : openDatabaseRecords)(
      parts.runtime,
      this.#requests,
    );

    const server = new ServerDriver(parts);
    const agent = { kill: () => server.demote(), masked: (text: string) => text };
    this.#local = { server, agent, observe: () => server.look() };
    this.#node = this.#describeNode();
    this.#keeper = new (parts.isReleased ? KeeperOfRelease : InstanceKeeper)(this.#node);
    this.#tick();
  }

  onFact(fact: Fact): void {
    this.#requests.onFact(fact);
    this.store.onFact(fact);
    if (fact.fact === "config.applied" && touches(fact, DATABASES_FOLDER)) this.wake();
  }

  /** Lets the keeper work once the node has finished its present step. */
  wake(): void {
    this.#requests.defer(() => this.#work());
  }

  read(): Known | null {
    const { record: database, version } = this.store.read(DATABASE);
    return database && { database, version };
  }

  /** Runs `pentad database overwrite` for this node, if its instance is set aside. */
  overwrite(): void {
    const { self } = this.#node;
    const work = updateRecord(
      this.#node,
      "an administrator overwrites it",
      (database) => database.rejected.includes(self) ? withDiscarded(database, self) : null,
    );
    this.#requests.defer(() => launch(attempt(perform(work))));
  }

  /** Begins a shutdown, and calls `done` once that may go on. */
  leave(done: () => void): void {
    this.#keeper.leave();
    this.store.leave();
    this.wake();
    this.#awaitRelease(done, LEAVE_MS);
  }

  #awaitRelease(done: () => void, leftMs: Millis): void {
    if ((!this.#keeper.isAwaited && this.store.isSettled) || leftMs <= 0) return done();
    this.#requests.after(TICK_MS, () => this.#awaitRelease(done, leftMs - TICK_MS));
  }

  #tick(): void {
    this.#requests.after(TICK_MS * this.#parts.world.options.pollScale, () => {
      this.#work();
      this.store.tendSoon();
      this.#tick();
    });
  }

  #work(): void {
    if (this.#parts.server.isFrozen) this.#keeper.onPaused();
    else if (this.read() !== null) launch(this.#keeper.work(this.#local));
  }

  #describeNode(): KeeperParts {
    const { world, node, runtime, questions, isAlive, say } = this.#parts;
    return {
      self: node.name,
      read: () => this.read() ?? { database: null, version: 0 },
      change: (next, version, reason) => perform(this.#change(next, version, reason)),
      barrier: () => perform(this.#barrier()),
      isAlive,
      isSuspected: (name) => isSuspected(runtime, name),
      addressOf: (name) => name,
      isLeftAlone: () => false,
      questions: () => [...questions],
      answer(question, status) {
        const open = [...questions].find((each) => each === question);
        if (open !== undefined && questions.delete(open)) open.answer(status);
      },
      say(text, code) {
        // Each change of the record is logged anyway.
        if (code !== "storage.database-current") say(text);
      },
      monotonicNow: () => world.now,
      wallNow: () => Math.round(world.now),
      pause: (ms) => ({ then: (resolve) => this.#requests.after(ms, resolve) }),
    };
  }

  *#change(next: ReplicatedDatabase, version: number, reason: string): Work<boolean> {
    const isStored = yield* awaitOutcome((done) =>
      this.store.change(DATABASE, { next, version, reason }, done)
    );
    if (isStored) this.#parts.say(`${reason}; current: ${Object.keys(next.current).toSorted()}`);
    return isStored;
  }

  *#barrier(): Work {
    yield* awaitOutcome((done) => this.store.barrier(DATABASE, done));
  }
}

function* awaitOutcome(request: (done: Resume) => void): Work<boolean> {
  const isDone = yield* wait<boolean | null>({ then: request });
  if (isDone === null) throw new ProblemError("config.no-quorum", "no majority has answered");
  return isDone;
}

/** Begins a procedure. An error that escapes from it is a bug, and ends the run. */
function launch(work: Work): void {
  perform(work).then(() => {}, (error) => {
    throw error;
  });
}

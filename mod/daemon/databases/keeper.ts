/**
 * Keeps this host's instance of one database in its role: either the writer, which waits for its
 * followers to receive each transaction, or a follower, which replicates from the writer. The
 * decisions are made in `mod/storage/copies/databases.ts`.
 *
 * @module
 */
import type { ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Millis } from "../../base/time.ts";
import { DATABASE_ANSWERS, type DatabaseEvent } from "../../ha/mod.ts";
import {
  judgeClaim,
  nextOfFollower,
  nextOfWriter,
  withSent,
  type WriterStep,
} from "../../storage/mod.ts";
import type { DatabaseAgent } from "./agent.ts";
import type { DatabaseServer, Instance } from "./server.ts";

/** How often to check a database instance when nothing changes in the cluster. */
const LOOK_MS: Millis = 1000;
/** Minimum and maximum delay before a failed step is retried. */
const PAUSE_MS = { min: 500, max: 10_000 } as const;
/**
 * Number of consecutive failures before an error is reported. A single failure is not worth
 * reporting, because the database server may just be exiting.
 */
const FAILURES_TOLD = 3;
const DEMOTE_MS: Millis = 60_000;
/**
 * Maximum number of attempts to update a database's record in the configuration tree when other
 * nodes change it concurrently.
 */
const TRIES_MAX = 8;

/**
 * A database's record in the configuration tree, and the record's version (0 if there is no
 * record).
 */
export interface KnownDatabase {
  readonly database: ReplicatedDatabase | null;
  readonly version: number;
}

/** A query from a resource driver that is waiting for the reply. */
export interface DatabaseQuestion {
  readonly id: string;
  readonly event: DatabaseEvent;
}

/** What an instance needs from its node. */
export interface DatabaseParts {
  readonly self: string;
  readonly read: () => KnownDatabase;
  /**
   * Updates the database's record in the configuration tree, provided that it still has the given
   * version. Throws a ProblemError if there is no majority.
   */
  readonly change: (
    next: ReplicatedDatabase,
    version: number,
    reason: string,
  ) => Promise<boolean>;
  /** Waits until this node has applied all changes committed so far. */
  readonly barrier: () => Promise<void>;
  /** True if any node receives signs of life from the given node. */
  readonly isAlive: (node: string) => boolean;
  readonly addressOf: (node: string) => string;
  readonly questions: () => readonly DatabaseQuestion[];
  readonly answer: (question: DatabaseQuestion, status: number) => void;
  /** Logs an event. `code` is null for events that are part of normal operation. */
  readonly say: (text: string, code: string | null) => void;
}

/** The database server on this host, and its agent. */
export interface LocalDatabase {
  readonly server: DatabaseServer;
  readonly agent: DatabaseAgent;
}

export class DatabaseKeeper {
  readonly #parts: DatabaseParts;
  #work: Promise<void> | null = null;
  #lookedAt = -Infinity;
  #seen = 0;
  /**
   * True if an update of the database's record that this node proposed got no reply, and may still
   * be committed. Initially true, because an earlier daemon may have left such an update behind.
   */
  #isUncertain = true;
  /** The number of consecutive failed steps. */
  #failures = 0;
  #againAt = -Infinity;
  /** The time since which the instance should have been following the writer, but has not been. */
  #idleSince: number | null = null;
  #isClosed = false;

  constructor(parts: DatabaseParts) {
    this.#parts = parts;
  }

  /** Does all the work that is possible now. Must be called frequently. */
  async work(local: LocalDatabase | null): Promise<void> {
    this.#refuseOld();
    if (local === null || this.#work !== null || this.#isClosed) return;
    this.#work = this.#goOn(local).finally(() => this.#work = null);
    await this.#work;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#work?.catch(() => {});
  }

  /**
   * Refuses promotion requests right away if this instance's data is old, without waiting for the
   * work in progress. Catching up may take a long time, and no other node can take over until the
   * request is answered.
   */
  #refuseOld(): void {
    const { self, read, questions, answer } = this.#parts;
    const { database } = read();
    if (this.#work === null || database === null || self in database.current) return;
    for (const question of questions()) {
      if (question.event === "claim") answer(question, DATABASE_ANSWERS.no);
    }
  }

  async #goOn(local: LocalDatabase): Promise<void> {
    try {
      for (const question of this.#parts.questions()) await this.#reply(question, local);
      const now = performance.now();
      const { version } = this.#parts.read();
      if (now - this.#lookedAt < LOOK_MS && version === this.#seen) return;
      if (now < this.#againAt) return;
      [this.#lookedAt, this.#seen] = [now, version];
      while (!this.#isClosed && await this.#doNext(local));
    } catch (error) {
      // A ProblemError means that the cluster has no majority. Ignore it: the work is retried until
      // a majority is restored.
      if (!(error instanceof ProblemError)) throw error;
    }
  }

  async #reply(question: DatabaseQuestion, local: LocalDatabase): Promise<void> {
    const { answer, say } = this.#parts;
    try {
      answer(question, DATABASE_ANSWERS[await this.#judge(question.event, local)]);
    } catch (error) {
      if (error instanceof ProblemError) throw error;
      say(error instanceof Error ? error.message : String(error), "storage.database-fault");
      answer(question, DATABASE_ANSWERS.failed);
    }
  }

  async #judge(event: DatabaseEvent, local: LocalDatabase): Promise<"yes" | "no"> {
    switch (event) {
      case "claim":
        return await this.#claim(local) ? "yes" : "no";
      case "hand-over":
        await this.#handOver(local);
        return "yes";
      case "find":
        return (await local.server.look()).role === "writer" ? "yes" : "no";
    }
  }

  /** Records this node as the database's writer, and prepares its instance for promotion. */
  async #claim({ server, agent }: LocalDatabase): Promise<boolean> {
    const { self, read, change, barrier, say } = this.#parts;
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      await barrier();
      const { database, version } = read();
      let instance = await server.look();
      if (instance.role === "down" && database !== null && self in database.current) {
        await server.prepare();
        instance = await server.look();
      }
      const { next, refusal } = judgeClaim(database, { ...instance, self, now: Date.now() });
      if (next === null) {
        say(refusal, "storage.database-refused");
        if (instance.role === "writer") await agent.kill();
        return false;
      }
      if (!await change(next, version, `${self} becomes the writer`)) continue;
      // Clear the list of synchronous followers: those that this instance waited for when it was
      // last the writer may be gone.
      await server.waitFor([]);
      return (await server.look()).run === instance.run;
    }
    throw new Error("Other nodes keep changing the database's record");
  }

  /**
   * Makes this node's instance a follower so that another instance can take over without data loss.
   */
  async #handOver({ server, agent }: LocalDatabase): Promise<void> {
    const { self, read, change, barrier } = this.#parts;
    if ((await server.look()).role !== "writer") return;
    const sent = await server.settle();
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      const { database, version } = read();
      if (database === null) break;
      const next = withSent(database, { self, sent, now: Date.now() });
      if (await change(next, version, `${self} hands over`)) break;
      await barrier();
    }
    await agent.must("demote", DEMOTE_MS);
  }

  /** Runs the next step; returns false if there is nothing more to do now. */
  async #doNext(local: LocalDatabase): Promise<boolean> {
    const { self, read } = this.#parts;
    const { database, version } = read();
    const check = database?.checks[self];
    if (database === null || check === undefined) return false;
    try {
      // Check the instance's initial setup once. Repeat a failed check only until the database has
      // its first writer: from then on the instances can swap roles, so the check no longer
      // applies.
      if (check === null || (check !== "" && database.generation === 0)) {
        const why = await local.server.fault(self in database.current) ?? "";
        if (why !== "") this.#againAt = performance.now() + PAUSE_MS.max;
        await this.#check(why);
        return false;
      }
      const instance = await local.server.look();
      const goesOn = instance.role === "writer" && database.writer === self
        ? await this.#write(database, { version, instance, local })
        : await this.#follow(database, instance, local);
      this.#failures = 0;
      if (!goesOn) await this.#check("");
      return goesOn;
    } catch (error) {
      if (error instanceof ProblemError) throw error;
      const pause = Math.min(PAUSE_MS.max, PAUSE_MS.min * 2 ** this.#failures++);
      this.#againAt = performance.now() + pause;
      const why = error instanceof Error ? error.message : String(error);
      if (this.#failures >= FAILURES_TOLD || check === null) await this.#check(why);
      return false;
    }
  }

  async #write(
    database: ReplicatedDatabase,
    { version, instance, local }: {
      readonly version: number;
      readonly instance: Instance;
      readonly local: LocalDatabase;
    },
  ): Promise<boolean> {
    const { self, isAlive } = this.#parts;
    this.#idleSince = null;
    const followers = new Map([...instance.followers].filter(([node]) => isAlive(node)));
    const scene = { self, now: Date.now(), isUncertain: this.#isUncertain };
    const step = nextOfWriter(database, { ...instance, ...scene, followers });
    if (step === null) return false;
    await this.#carryOut(step, { database, version }, local);
    return step.step !== "end";
  }

  async #carryOut(
    step: WriterStep,
    { database, version }: { readonly database: ReplicatedDatabase; readonly version: number },
    { server, agent }: LocalDatabase,
  ): Promise<void> {
    const { change, barrier, say } = this.#parts;
    switch (step.step) {
      case "renew":
        if (!await change(database, version, "cancel any pending changes")) await barrier();
        this.#isUncertain = false;
        return;
      case "store": {
        this.#isUncertain = true;
        const isStored = await change(step.next, version, step.why);
        this.#isUncertain = false;
        if (!isStored) return await barrier();
        const names = Object.keys(step.next.current).toSorted().join(" and ");
        return say(`${step.why}; current: ${names}`, "storage.database-current");
      }
      case "wait-for":
        return await server.waitFor(step.nodes);
      case "end":
        say(step.why, "storage.database-refused");
        return await agent.kill();
    }
  }

  async #follow(
    database: ReplicatedDatabase,
    { role, isFollowing }: Instance,
    { server, agent }: LocalDatabase,
  ): Promise<boolean> {
    const { self, addressOf } = this.#parts;
    const step = nextOfFollower(database, { self, role, isFollowing });
    if (step === null) this.#idleSince = null;
    if (step === null) return false;
    if (step.step === "keep-apart") {
      await agent.kill();
      return false;
    }
    if (step.isSecond) await agent.kill();
    const now = performance.now();
    this.#idleSince ??= now;
    await server.follow(addressOf(database.writer ?? ""), {
      sinceMs: now - this.#idleSince,
      isCurrent: self in database.current,
    });
    return false;
  }

  /**
   * Records why this instance cannot fulfil its role as writer or follower; an empty `why` means
   * that it can.
   */
  async #check(why: string): Promise<void> {
    const { self, read, change, say } = this.#parts;
    const { database, version } = read();
    if (database === null || database.checks[self] === why) return;
    if (why !== "") say(`${self} cannot run its instance: ${why}`, "storage.database-fault");
    const checks = { ...database.checks, [self]: why };
    await change({ ...database, checks }, version, why || `${self} can run its instance`);
  }
}

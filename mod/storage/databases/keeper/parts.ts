/** What the keeper of one database needs from its node. @module */
import type { ReplicatedDatabase } from "../../../base/cluster/replicated_database.ts";
import type { DatabaseEvent } from "../../../base/databases/database_events.ts";
import type { Millis } from "../../../base/time.ts";
import type { KeptInstance } from "./instance.ts";
import { type Pending, wait, type Work } from "./work.ts";

/**
 * Maximum number of attempts to update a database's record in the configuration tree when other
 * nodes change it concurrently.
 */
export const TRIES_MAX = 16;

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
  ) => Pending<boolean>;
  /** Waits until this node has applied all changes committed so far. */
  readonly barrier: () => Pending;
  /** True if any node receives signs of life from the given node. */
  readonly isAlive: (node: string) => boolean;
  /** True if that node has missed two heartbeats. Without it, a writer waits until the node is down. */
  readonly isSuspected?: (node: string) => boolean;
  readonly addressOf: (node: string) => string;
  /** True while an administrator works on this node: it is in maintenance, or HA is disarmed. */
  readonly isLeftAlone: () => boolean;
  readonly questions: () => readonly DatabaseQuestion[];
  readonly answer: (question: DatabaseQuestion, status: number) => void;
  /** Logs an event. `code` is null for events that are part of normal operation. */
  readonly say: (text: string, code: string | null) => void;
}

/** The node, and its clocks. */
export interface KeeperParts extends DatabaseParts {
  readonly monotonicNow: () => Millis;
  /** Returns the milliseconds since 1970. */
  readonly wallNow: () => number;
  readonly pause: (ms: Millis) => Pending;
}

/**
 * Applies `edit` to the newest record, and stores the result; returns false if there is no record,
 * or if `edit` returns null.
 */
export function* updateRecord(
  { read, change, barrier }: KeeperParts,
  reason: string,
  edit: (database: ReplicatedDatabase, version: number) => ReplicatedDatabase | null,
): Work<boolean> {
  for (let tries = 1; tries <= TRIES_MAX; tries++) {
    const { database, version } = read();
    const next = database === null ? null : edit(database, version);
    if (next === null) return false;
    if (yield* wait(change(next, version, reason))) return true;
    yield* wait(barrier());
  }
  throw new Error("Other nodes keep changing the database's record");
}

/** Returns the message of an error as the second half of a sentence, without passwords. */
export function reasonOf(error: unknown, { agent }: Pick<KeptInstance, "agent">): string {
  const message = agent.masked(error instanceof Error ? error.message : String(error));
  return message.replace(/^(A|Its?|Other|The|There)\b/, (word) => word.toLowerCase());
}

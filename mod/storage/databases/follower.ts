/** Decides what an instance of a replicated database does while it is not the writer. Pure. @module */
import { notesOf, type Position, withNotes } from "../../base/cluster/database_lineage.ts";
import type { ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import type { Millis } from "../../base/time.ts";
import { hasUnconfirmedTail, surplusOf } from "./lineage.ts";

/** How long a shutdown waits for the writer to release this node's follower. */
export const LEAVE_MS: Millis = 5000;

/** The state that a node uses to choose the next step for its instance. */
export interface FollowerScene {
  readonly self: string;
  readonly role: "writer" | "follower" | "down";
  readonly run: string;
  /** True if the instance receives transactions from the recorded writer. */
  readonly isFollowing: boolean;
  readonly isWriterAlive: boolean;
  /** True once the node is shutting down. */
  readonly isLeaving?: boolean;
}

/** The next step for an instance that must not be the writer. */
export type FollowerStep =
  /** Kill the server: it is a second writer, or it has data that following would overwrite. */
  | { readonly step: "end" }
  /** Answer the survey. */
  | { readonly step: "report"; readonly survey: number }
  /** Make sure that the server connects to no writer by itself. */
  | { readonly step: "detach" }
  /** Follow the recorded writer, if {@link judgeFollowing} allows it. */
  | { readonly step: "follow"; readonly writer: string }
  | { readonly step: "store"; readonly next: ReplicatedDatabase; readonly why: string };

/** Returns what this node's instance does unless it is the writer; null if it stays as it is. */
export function nextOfFollower(
  database: ReplicatedDatabase,
  { self, role, run, isFollowing, isWriterAlive, isLeaving }: FollowerScene,
): FollowerStep | null {
  const { writer, rejected, survey, claim } = database;
  const notes = notesOf(database, self);
  if (rejected.includes(self)) return role === "down" ? null : { step: "end" };
  if (role === "writer" && writer !== null) return { step: "end" };
  if (survey !== undefined) {
    return notes.report?.survey === survey ? null : { step: "report", survey };
  }
  if (writer === null || writer === self) return null;
  if (role === "follower" && isFollowing) {
    if (claim !== undefined) return null;
    if (isLeaving) return withdrawRun(database, self);
    if (notes.run === run) return null;
    const cleared = { isDiscarded: undefined, isPartial: undefined, isLeaving: undefined };
    const next = withNotes(database, self, { run, ...cleared });
    return { step: "store", next, why: `${self} follows ${writer}` };
  }
  const isSettled = claim === undefined && notesOf(database, writer).refusal === undefined;
  // A sole owner may have begun an epoch alone. It records that when it drops this follower.
  const mayBeOutdated = database.sole !== undefined && Object.hasOwn(database.current, self);
  if (isSettled && !mayBeOutdated && isWriterAlive && !isLeaving) return { step: "follow", writer };
  return role === "follower" ? { step: "detach" } : null;
}

function withdrawRun(database: ReplicatedDatabase, self: string): FollowerStep | null {
  if (notesOf(database, self).run === undefined) return null;
  const next = withNotes(database, self, { run: undefined, isLeaving: true });
  return { step: "store", next, why: `${self} is shutting down` };
}

/** True if a live writer on another node may be waiting for this node's server. */
export function isAwaitedByWriter(
  database: ReplicatedDatabase,
  { self, isAlive }: { readonly self: string; readonly isAlive: (node: string) => boolean },
): boolean {
  const { writer } = database;
  const { run, isLeaving = false } = notesOf(database, self);
  return writer !== null && writer !== self && isAlive(writer) && (run !== undefined || isLeaving);
}

/**
 * Judges an instance that is about to follow the writer, which may overwrite it. Returns null if it
 * may follow, and otherwise the record that sets it aside.
 */
export function judgeFollowing(
  database: ReplicatedDatabase,
  { self, position }: { readonly self: string; readonly position: Position },
): { readonly next: ReplicatedDatabase; readonly why: string } | null {
  const surplus = surplusOf(position, database.lineage);
  if (surplus === null) return null;
  const why = `the data on ${self} ${surplus}`;
  const { [self]: _, ...current } = database.current;
  const notes = { refusal: why, run: undefined, proven: undefined };
  const rejected = [...database.rejected, self].toSorted();
  return { why, next: { ...withNotes(database, self, notes), current, rejected } };
}

/**
 * Decides what an instance that is about to start does with the transactions that a crash left
 * unfinished. Those of a former writer keep it from following, but its server cannot tell which of
 * them were confirmed. So it drops them only if another instance has just shown that it has the
 * recorded data (`isCovered`): the record alone may name a writer that was emptied or restored.
 */
export function judgeTail(
  { current, claim, lineage }: ReplicatedDatabase,
  { self, isCovered }: { readonly self: string; readonly isCovered: boolean },
): "keep" | "drop" | "wait" {
  const isOld = !Object.hasOwn(current, self) && Object.keys(current).length > 0;
  if (!isOld || claim !== undefined || !hasUnconfirmedTail(lineage, self)) return "keep";
  return isCovered ? "drop" : "wait";
}

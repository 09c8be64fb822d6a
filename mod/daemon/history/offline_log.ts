/**
 * Finds the changes that a stopped node has in its log, but not in its tree and history. A node
 * acknowledges a write once it is in the log, and stores the result up to half a second later, so a
 * crash leaves such changes behind. They cannot be shown: the files do not record which of them
 * were committed.
 *
 * @module
 */
import { messageOf } from "../../base/problem/message_of.ts";
import { decodeEntry } from "../../config/mod.ts";
import type { DatabaseView } from "../../host/linux/database/read_only.ts";
import { entriesOnlyInTail, tailBytes } from "../../host/linux/database/tail_epoch.ts";
import { BACKUP_TABLE } from "../backup/file.ts";

/** Kinds of log entries whose absence cannot be seen in the tree or the history. */
const INVISIBLE: readonly string[] = ["noop", "locks", "locks-release"];

/** The end of a stopped node's log. */
export interface LogEnd {
  /** A warning about the changes that are not shown; null if there are none. */
  readonly notShown: string | null;
  /** Why the end of the log cannot be read; null if it can. */
  readonly fault: string | null;
}

/** Returns the content of a database's tail file, or the reason why it cannot be read. */
export function readTailFile(database: string): Uint8Array | string {
  try {
    return tailBytes(database);
  } catch (error) {
    return messageOf(error);
  }
}

/** Examines the log beyond the applied state. Never throws, so that the rest can still be read. */
export function logEnd(view: DatabaseView, tail: Uint8Array | string): LogEnd {
  let bodies: Uint8Array[] = [];
  let fault: string | null = null;
  try {
    // A backup is the applied state by definition: no daemon will ever apply the rest of its log.
    if (view.rowOf(BACKUP_TABLE) !== null) return { notShown: null, fault: null };
    bodies = view.unapplied();
    const state = view.tailState;
    if (state !== null) {
      if (typeof tail === "string") fault = tail;
      else bodies = bodies.concat(entriesOnlyInTail(tail, state).map(({ body }) => body));
    }
  } catch (error) {
    fault = messageOf(error);
  }
  const { length } = bodies.filter((body) => !INVISIBLE.includes(decodeEntry(body)?.kind ?? ""));
  return { notShown: length === 0 ? null : notShownText(length), fault };
}

function notShownText(count: number): string {
  const [entries, they] = count === 1
    ? ["1 newer log entry is", "it was"]
    : [`${count} newer log entries are`, "they were"];
  return `${entries} not shown, because the files do not record whether ${they} committed; ` +
    "start this node's daemon, or run the command on another node without --data";
}

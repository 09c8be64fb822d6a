/** Explains why a node died, if it was not stopped in an orderly way. Pure. @module */

import { firstOf } from "../../base/text/first_of.ts";

/** What a node records about its current run. */
export interface IncarnationNote {
  readonly form: 1;
  readonly boot: string;
  /** The kernel's boot id during the run: proc(5), boot_id. */
  readonly kernel: string;
  /** Start of the run: milliseconds since 1970. */
  readonly since: number;
  /** IDs of the resources that ran on this node. */
  readonly ran: readonly string[];
  /** True if the node was stopped in an orderly way. */
  readonly ended: boolean;
  /** Why the daemon gave up; null if it did not, or could no longer record the reason. */
  readonly why: string | null;
  /** The most recent unclean shutdown of the node before this run; null if none is known. */
  readonly death: Death | null;
}

/** An unclean shutdown of a node. */
export interface Death {
  /** When the node was last known to be alive: RFC 3339, UTC. */
  readonly at: string;
  readonly why: string;
  readonly ran: readonly string[];
}

/** The available evidence about how a node went down. */
export interface Traces {
  /** Boot id of the kernel that is running now. */
  readonly kernel: string;
  /** When the node was last known to be alive, in milliseconds since 1970. */
  readonly lastSeen: number;
  /**
   * What the keeper logged shortly before and after the node went down: one line each, without the
   * timestamp.
   */
  readonly keeper: readonly string[];
  /** True if a watchdog reports that it caused the last reset. */
  readonly wasReset: boolean;
  /** The message of a kernel panic since the node was last known to be alive; null if none is known. */
  readonly panic: string | null;
}

/** The cause that is reported for an unclean shutdown if there is no more specific evidence. */
export const UNKNOWN_END = "the host lost power, was reset, or its kernel crashed";

/** Explains how a run of the daemon ended; null if it was stopped in an orderly way. */
export function deathOf(note: IncarnationNote, traces: Traces): Death | null {
  if (note.ended) return null;
  return { at: new Date(traces.lastSeen).toISOString(), why: causeOf(note, traces), ran: note.ran };
}

function causeOf(
  { kernel, why }: IncarnationNote,
  { kernel: now, keeper, wasReset, panic }: Traces,
): string {
  if (kernel !== now && why === null) {
    return panic !== null
      ? `its host's kernel crashed: ${panic}`
      : wasReset
      ? "its watchdog reset the host"
      : UNKNOWN_END;
  }
  const bite = keeper.findIndex((line) => line.startsWith("bit daemon"));
  // The watchdog may have fired without a hang: the daemon deliberately lets it expire if it fails
  // to kill a resource's process.
  const left = keeper.slice(0, Math.max(0, bite)).findLast((line) =>
    /^(cannot end|undone)/.test(line)
  );
  const killed = keeper.findLast((line) => line.startsWith("killed "));
  const how = why !== null
    ? `its daemon gave up: ${why}`
    : keeper.some((line) => line.startsWith("ended hung daemon"))
    ? "its daemon hung, and was restarted"
    : bite < 0
    ? "its daemon crashed or was killed"
    : left?.startsWith("cannot end") === true
    ? `its resources could not be killed, so it let its watchdog fire (${left})`
    : "its daemon hung, and the watchdog killed it";
  return killed === undefined ? how : `${how}; the keeper ${killed}`;
}

/** Parses a node's record of its last run; null if the record is invalid. */
export function readNote(text: string): IncarnationNote | null {
  try {
    const note = JSON.parse(text) as Partial<IncarnationNote> | null;
    const isWhole = note?.form === 1 && typeof note.boot === "string" &&
      typeof note.kernel === "string" && typeof note.since === "number" &&
      typeof note.ended === "boolean" && Array.isArray(note.ran) &&
      note.ran.every((each) => typeof each === "string") &&
      (typeof note.why === "string" || note.why === null) && note.death !== undefined;
    return isWhole ? note as IncarnationNote : null;
  } catch {
    // A crash can leave a partial file. The cause of that crash is then unknown.
    return null;
  }
}

/** Describes where a failed node's resources are running now. */
export function whereabouts(
  ran: readonly string[],
  self: string,
  nodeOf: (id: string) => string | null,
): string {
  const moved = ran.map((id) => ({ id, node: nodeOf(id) }));
  const groups = Map.groupBy(moved, ({ node }) => node);
  return [...groups].map(([node, all]) => {
    const ids = firstOf(all.map(({ id }) => id), NAMED_MAX);
    return node === null
      ? `${ids} nowhere`
      : node === self
      ? `${ids} here again`
      : `${ids} on ${node}`;
  }).join("; ");
}

const NAMED_MAX = 8;

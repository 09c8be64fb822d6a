/**
 * Decides which log files of its predecessors a new writer gives to its archiver. Pure.
 *
 * A follower takes every segment for archived, and after a takeover nobody knows exactly which of the
 * last ones are. Many an `archive_command` refuses a file that the archive has, and the archiver then
 * never gets past it. So such a file steps back in the queue, and counts as archived once it has been
 * refused several times while the archive took other segments in between.
 *
 * @module
 */
import type { DataState } from "./state.ts";

const REFUSALS_MAX = 3;
export const SEGMENT = /^[0-9A-F]{24}$/;

/** The state of a server's archiver. */
export interface Archiver {
  /** The files that wait for it, in the order of their names. */
  readonly ready: readonly string[];
  /** The file of its last attempt, if that failed. */
  readonly failing: string | null;
  readonly lastArchived: string | null;
}

/** Files that get another status. */
export interface StatusChange {
  readonly status: "ready" | "done";
  readonly files: readonly string[];
}

export class ArchiveQueue {
  readonly #history: string;
  readonly #refusals = new Map<string, number>();
  /** The files that have stepped back, each with the archiver's last success at that time. */
  readonly #deferred = new Map<string, string | null>();

  constructor(timeline: number) {
    this.#history = nameHistory(timeline);
  }

  /** True once nothing from an earlier timeline is left to archive. */
  isSettled({ ready }: Archiver): boolean {
    return this.#deferred.size === 0 && ready.every((file) => file > this.#history);
  }

  step({ ready, failing, lastArchived }: Archiver): StatusChange | null {
    if (failing !== null) {
      // Histories go first. While the present one waits, the archive takes nothing at all.
      const isDown = ready.includes(this.#history) && !failing.endsWith(".history");
      if (isDown || failing >= this.#history || !ready.includes(failing)) return null;
      const refusals = (this.#refusals.get(failing) ?? 0) + 1;
      this.#refusals.set(failing, refusals);
      if (refusals < REFUSALS_MAX) this.#deferred.set(failing, lastArchived);
      return { status: "done", files: [failing] };
    }
    // An archive that is full still has room for a history.
    if (!SEGMENT.test(lastArchived?.replace(".partial", "") ?? "")) return null;
    const files = [...this.#deferred].filter(([, last]) => last !== lastArchived)
      .map(([file]) => file);
    for (const file of files) this.#deferred.delete(file);
    return files.length === 0 ? null : { status: "ready", files };
  }
}

/**
 * Returns those files that a restore needs from earlier timelines, from the segment `next` on. The
 * segment in which a timeline ends is continued under the name of the next.
 */
export function findInherited(
  files: readonly string[],
  next: string,
  { ended, segmentBytes }: Pick<DataState, "ended" | "segmentBytes">,
): readonly string[] {
  const parent = nameHistory(ended.at(-1)?.epoch ?? 0);
  const ranges = ended.map(({ epoch, origin, index }) => ({
    first: nameSegment(epoch, origin, segmentBytes),
    end: nameSegment(epoch, index, segmentBytes),
  }));
  return files.filter((file) => file >= next).filter((file) =>
    SEGMENT.test(file)
      ? ranges.some(({ first, end }) => first <= file && file < end)
      : /^[0-9A-F]{8}\.history$/.test(file) && file <= parent
  );
}

/** Names sort in the order in which a restore reads the files. */
export function nameSegment(timeline: number, index: number, segmentBytes: number): string {
  return [timeline, index / 2 ** 32, index % 2 ** 32 / segmentBytes].map(formatPart).join("");
}

export function nameHistory(timeline: number): string {
  return `${formatPart(timeline)}.history`;
}

function formatPart(value: number): string {
  return Math.floor(value).toString(16).toUpperCase().padStart(8, "0");
}

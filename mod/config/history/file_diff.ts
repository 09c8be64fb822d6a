/**
 * Changed paths in readable form: a unified diff of a text file, a summary of anything else. Pure
 * functions.
 *
 * @module
 */
import { decodeText } from "../../base/codec/bytes.ts";
import { crc32, formatCrc } from "../../base/codec/checksum.ts";
import type { StoredRow } from "../../host/ports.ts";
import { unifiedHunks } from "./line_diff.ts";
import type { PathDiff } from "./tree_at.ts";

/** Maximum number of characters in all the diffs in one API response. */
export const DIFF_CHARACTERS_MAX = 4 * 1024 * 1024;
/** Maximum number of bytes compared for one API response, counting both sides of all files. */
export const COMPARED_BYTES_MAX = 16 * 1024 * 1024;
/** Maximum number of paths in one API response. */
export const PATHS_MAX = 10_000;

/** Size and checksum of a file's content. */
export interface ContentSummary {
  readonly size: number;
  /** CRC-32, for example `0xa4f2c1e8`. */
  readonly crc32: string;
}

/** One changed path. */
export interface FileDiff {
  readonly path: string;
  readonly change: PathDiff["change"];
  /** What is at the path after the change; for a removed path, what was there before. */
  readonly kind: "file" | "directory";
  /** Null if there was no file at this path before the change. */
  readonly before: ContentSummary | null;
  readonly after: ContentSummary | null;
  /** True if the content before or after the change is not text. */
  readonly binary: boolean;
  /**
   * The unified diff; null if the path is a directory, if one side is not text, or if the API
   * response would become too long.
   */
  readonly diff: string | null;
}

/** The changed paths in one API response. */
export interface FileDiffs {
  readonly files: readonly FileDiff[];
  /** Number of paths that are left out because there are too many. */
  readonly omitted: number;
}

/**
 * Describes the changed paths. Diffs and paths that would exceed the size limits of an API response
 * are omitted.
 */
export function fileDiffs(changes: readonly PathDiff[]): FileDiffs {
  const files: FileDiff[] = [];
  let [characters, bytes] = [0, 0];
  for (const change of changes.slice(0, PATHS_MAX)) {
    bytes += (change.before?.data.length ?? 0) + (change.after?.data.length ?? 0);
    const room = bytes <= COMPARED_BYTES_MAX && characters < DIFF_CHARACTERS_MAX;
    const file = fileDiff(change, room);
    characters += file.diff?.length ?? 0;
    files.push(file);
  }
  return { files, omitted: Math.max(0, changes.length - PATHS_MAX) };
}

function fileDiff({ path, change, before, after }: PathDiff, withText: boolean): FileDiff {
  const kind = (after ?? before)?.kind ?? "file";
  const [old, young] = [textOf(before), textOf(after)];
  const binary = old === null || young === null;
  const plain = withText && !binary && kind === "file";
  return {
    ...{ path, change, kind, binary },
    before: summary(before),
    after: summary(after),
    diff: plain ? head(path, before, after) + unifiedHunks(old, young) : null,
  };
}

/** Returns the two header lines of a file's unified diff, as patch(1) reads them. */
function head(path: string, before: StoredRow | null, after: StoredRow | null): string {
  const side = (row: StoredRow | null, prefix: string) =>
    row?.kind === "file" ? `${prefix}/${path}` : "/dev/null";
  return `--- ${side(before, "a")}\n+++ ${side(after, "b")}\n`;
}

/** Returns a file's content as text: empty if `row` is not a file, null if the file is binary. */
function textOf(row: StoredRow | null): string | null {
  if (row?.kind !== "file") return "";
  return row.data.includes(0) ? null : decodeText(row.data);
}

function summary(row: StoredRow | null): ContentSummary | null {
  if (row?.kind !== "file") return null;
  return { size: row.data.length, crc32: formatCrc(crc32(row.data)) };
}

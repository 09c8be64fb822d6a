/**
 * The format of an exported tree: JSON lines. The first line is a header, every directory comes
 * before its contents, and the last line confirms that the export is complete.
 *
 * @module
 */

/** Media type of JSON lines, which is widely used though not registered. */
export const LINES_TYPE = "application/jsonl";
/** Maximum characters per line of an export: enough for a whole file in base64 plus its path. */
export const EXPORT_LINE_MAX = 2 * 1024 * 1024;

/** The first line of an export. */
export interface ExportHead {
  readonly schema: "pentad.export/1";
  /** The export shows the tree as it was after the transaction with this log index. */
  readonly at: number;
  readonly entries: number;
}

/** The line of an export that describes one file or directory. */
export interface ExportEntry {
  readonly path: string;
  readonly kind: "file" | "directory";
  /** Permission bits of the file or directory. */
  readonly mode: number;
  /** Time of the last modification, in seconds since 1970. */
  readonly mtime: number;
  /** Content in base64; empty for a directory. */
  readonly data: string;
}

/** The last line of an export; an export without it is incomplete. */
export interface ExportEnd {
  readonly end: true;
}

/** Headers of an HTTP response that contains an export. */
export const EXPORT_HEADERS = { "Content-Type": LINES_TYPE, "Cache-Control": "no-store" } as const;

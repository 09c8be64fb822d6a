/**
 * Lets a host merge what a program saves with the file that it replaces. That is for programs that
 * know only a part of a file, and would otherwise erase the rest.
 *
 * @module
 */
import type { Change } from "../../streams.ts";
import type { RowsView } from "../state/rows.ts";
import type { FileAlias } from "./aliases.ts";
import type { Errno } from "./protocol/requests.ts";

/** A file that is being renamed over `path`. */
export interface MergeRequest {
  readonly path: string;
  readonly written: Uint8Array;
  /** Returns a file's content, or null. The merge is repeated if that changes before the commit. */
  readonly read: (path: string) => Uint8Array | null;
  /** The names of the members. */
  readonly nodes: readonly string[];
}

export type MergeResult =
  /** The new content of `path` and of other files, and the reason that the history shows. */
  | { readonly files: ReadonlyMap<string, Uint8Array>; readonly why: string }
  | { readonly errno: Errno; readonly why: string };

/** A merger runs inside the config core, so it does no I/O, and each node needs its own. */
export interface FileMerger {
  /** Plain data from which a replay can create the same merger. */
  readonly settings: unknown;
  /** The files that must give up their names in the mount, because they cannot be merged at all. */
  readonly aliases?: readonly FileAlias[];
  /** Called after each applied entry; `changes` is null if the whole tree is new. */
  observe(tree: Pick<RowsView, "find">, changes: readonly Change[] | null): void;
  handles(from: string, to: string): boolean;
  /** Returns null if the file simply replaces the old one after all. */
  merge(request: MergeRequest): MergeResult | null;
}

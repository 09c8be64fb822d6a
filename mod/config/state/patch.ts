/**
 * Changes to one file that do not depend on its version. A program that appends a line or
 * overwrites a file does not care what other programs wrote in the meantime. So its node sends only
 * the difference (a patch), and the leader applies it to the file's latest content. The leader
 * converts each patch to ordinary operations, such as writes, before appending it to the log.
 *
 * @module
 */
import type { Operation, Proposal, Transaction } from "../../streams.ts";
import type { RowsView } from "./rows.ts";
import { FILE_BYTES_MAX } from "../wire/messages.ts";

/** A change to a file's content. */
export interface Patch {
  /** Number of bytes at the start of the old content that are kept, or null to keep all of it. */
  readonly keep: number | null;
  /** The final length of the file, or null to let the writes determine it. */
  readonly size: number | null;
  readonly writes: readonly { readonly offset: number; readonly data: Uint8Array }[];
  /** Data to append to the file, wherever its end is when the patch is applied. */
  readonly tail: Uint8Array;
  /**
   * The new modification time, in seconds since 1970, or null to use the time of the transaction.
   */
  readonly mtime: number | null;
}

/** The path, version and length that a file had when a patch to it was created. */
export interface Seen {
  readonly path: string;
  readonly version: number;
  readonly length: number;
}

/** A patch to one inode, and the version of the file that its author saw. */
export interface FilePatch extends Patch {
  readonly ino: number;
  readonly seen: Seen;
  /**
   * The lock session (one per mount; see `lock_table.ts`) of the node that made the patch; null if
   * the node held no file locks. If the session has ended since, another node may have taken the
   * locks and written to the file, so the patch must not be applied to a newer version.
   */
  readonly incarnation: string | null;
}

/**
 * A proposed transaction. If it has a patch, the leader can apply that to a newer version of the
 * file instead of refusing the transaction.
 */
export interface PatchProposal extends Proposal {
  readonly patch: FilePatch | null;
}

/** Returns the operations that apply a patch to a file of `length` bytes. */
export function operationsOf(patch: Patch, path: string, length: number): Operation[] {
  const { keep, writes, tail, mtime } = patch;
  const operations: Operation[] = [];
  const end = writes.reduce((last, { offset, data }) => Math.max(last, offset + data.length), 0);
  const size = patch.size ?? Math.max(length, end) + tail.length;
  let now = Math.min(keep ?? length, length, size);
  if (now < length) operations.push({ op: "truncate", path, size: now });
  for (const { offset, data } of writes) {
    operations.push({ op: "write", path, offset, data });
    now = Math.max(now, offset + data.length);
  }
  if (tail.length > 0) {
    operations.push({ op: "write", path, offset: now, data: tail });
    now += tail.length;
  }
  // O_TRUNC on a file that is already empty must still update its modification time.
  const idle = operations.length === 0 && mtime === null;
  if (now < size || idle) operations.push({ op: "truncate", path, size });
  if (mtime !== null) operations.push({ op: "utime", path, mtime });
  return operations;
}

/**
 * Returns the operations that apply a patch to the given version of a file, and the precondition
 * that the file still has that version.
 */
export function planOf(
  patch: Patch,
  { path, version, length }: Seen,
): Pick<Transaction, "expect" | "operations"> {
  return { expect: [{ path, version }], operations: operationsOf(patch, path, length) };
}

/**
 * The effect of one operation on a file, as a function from the old length to the new one; null if
 * the operation creates, removes or renames a path.
 */
type Step = ((length: number) => number) | null;

/**
 * Predicts how the entries that are in the leader's log, but not applied yet, will change the files
 * that they name. An entry may still be refused when it is applied. So a patch that relies on a
 * prediction expects the predicted version, and its author retries if the file never gets that
 * version.
 */
export class Forecast {
  /** The operations on each path whose log entries have not been applied yet, in log order. */
  readonly #steps = new Map<string, { readonly index: number; readonly step: Step }[]>();
  /** The log entries that have not been applied yet, in order, with the paths they change. */
  #noted: { readonly index: number; readonly paths: ReadonlySet<string> }[] = [];
  /** Later entries than those. Most are applied before any patch needs their paths. */
  #unread: { readonly index: number; readonly operations: readonly Operation[] }[] = [];

  /** Called when a transaction has been appended to the log at an index. */
  note(index: number, { operations }: Transaction): void {
    this.#unread.push({ index, operations });
  }

  #read(index: number, operations: readonly Operation[]): void {
    const paths = new Set<string>();
    for (const operation of operations) {
      const named = operation.op === "rename" ? [operation.path, operation.to] : [operation.path];
      for (const path of named) {
        const steps = this.#steps.get(path) ?? [];
        this.#steps.set(path, steps);
        steps.push({ index, step: stepOf(operation) });
        paths.add(path);
      }
    }
    this.#noted.push({ index, paths });
  }

  /** Called when everything up to an index has been applied, so that the tree shows the result. */
  applied(index: number): void {
    while (this.#unread[0] !== undefined && this.#unread[0].index <= index) this.#unread.shift();
    if (this.#noted.length === 0) return;
    const open = this.#noted.findIndex((noted) => noted.index > index);
    for (const { paths } of this.#noted.splice(0, open < 0 ? this.#noted.length : open)) {
      for (const path of paths) {
        const left = this.#steps.get(path)?.filter((each) => each.index > index) ?? [];
        if (left.length > 0) this.#steps.set(path, left);
        else this.#steps.delete(path);
      }
    }
  }

  /** Called when this node loses leadership: drops all predictions. */
  clear(): void {
    this.#steps.clear();
    this.#noted = [];
    this.#unread = [];
  }

  /**
   * Predicts the path, version and length that a patch's file will have when the patch is applied.
   * If that cannot be predicted, returns the path, version and length that the author saw.
   */
  place({ ino, seen }: FilePatch, rows: Pick<RowsView, "pathOf" | "row">): Seen {
    const row = rows.row(ino);
    const path = row === null ? null : rows.pathOf(ino);
    if (row === null || path === null) return seen;
    for (const { index, operations } of this.#unread.splice(0)) this.#read(index, operations);
    let now = { path, version: row.version, length: row.data.length };
    for (const { index, step } of this.#steps.get(path) ?? []) {
      // The file's state cannot be predicted past a pending create, remove or rename. If the path
      // ends up naming a different file, the patch is refused, and its sender rereads the tree.
      if (step === null) break;
      const length = step(now.length);
      // The tree refuses an entry that makes a file too long, so the file stays as it is.
      if (length <= FILE_BYTES_MAX) now = { path, version: index, length };
    }
    return now;
  }
}

function stepOf(operation: Operation): Step {
  switch (operation.op) {
    case "write": {
      const end = operation.offset + operation.data.length;
      return (length) => Math.max(length, end);
    }
    case "truncate": {
      const { size } = operation;
      return () => size;
    }
    case "utime":
      return (length) => length;
    default:
      return null;
  }
}

/**
 * Checks a transaction that writes records, before it is proposed. Replicas apply the log without
 * these checks, so that nodes of every version end with the same tree. Pure.
 *
 * @module
 */
import { type Problem, problem } from "../base/problem/problem.ts";
import { refuseRemoval } from "../base/record_removal.ts";
import { isRecordPath, RESOURCES_FILE } from "../base/tree_paths.ts";
import type { Operation, Transaction } from "../streams.ts";
import { recordAt, type RecordTree } from "./records.ts";

/** The words that `disk use` and `database use` put in the reason of their transaction. */
export const LOSS_ACCEPTED = "data loss accepted";

/** No kind parses a longer file, so there is no need to build one. */
const BYTES_MAX = 65_536;
/** The tree stores no longer file. */
const FILE_BYTES_MAX = 1024 * 1024;
const NOTHING = new Uint8Array(0);

type Reader = Pick<RecordTree, "read">;
type Expected = Transaction["expect"];

interface VersionedTree extends Reader {
  stat(path: string): { readonly version: number } | null;
}

/**
 * Checks a client's transaction against this node's tree. Returns why it is refused, or the
 * versions that it must expect.
 */
export function checkClientWrite(
  tree: VersionedTree,
  { expect, operations, reason }: Pick<Transaction, "expect" | "operations" | "reason">,
): { readonly problem: Problem } | { readonly expect: Expected } {
  const versionOf = (path: string) => tree.stat(path)?.version ?? 0;
  const outdated = expect.filter(({ path, version }) => versionOf(path) !== version);
  const needed = outdated.length === 0 ? refuseRemovals(tree, operations) : null;
  if (needed !== null) return { problem: needed };
  const written = recordsWritten(tree, operations);
  // A client that expects another version is told so, or gets the outcome of its earlier attempt.
  const isStale = outdated.some(({ path }) => written.has(path));
  const problem = refuseUnreadable(written) ??
    (isStale ? null : refuseRevival(tree, written, reason));
  if (problem !== null) return { problem };
  // This node may lag behind the log, so the verdict holds only for the versions that it has seen.
  const seen = [...written.keys()].map((path) => ({ path, version: versionOf(path) }));
  return { expect: [...expect, ...seen] };
}

/** Returns the content of each record that `operations` write and leave in place, by path. */
export function recordsWritten(
  tree: Reader,
  operations: readonly Operation[],
): ReadonlyMap<string, Uint8Array> {
  const files = new Map<string, Uint8Array>();
  if (!operations.some((each) => isRecordPath(targetOf(each)))) return files;
  const read = (path: string) => files.get(path) ?? tree.read(path) ?? NOTHING;
  for (const operation of operations) {
    const content = contentAfter(operation, read(operation.path));
    if (operation.op === "utime") continue;
    files.delete(operation.path);
    if (content !== null) files.set(targetOf(operation), content);
  }
  return new Map([...files].filter(([path]) => recordAt(path) !== null));
}

function targetOf(operation: Operation): string {
  return operation.op === "rename" ? operation.to : operation.path;
}

/** Returns null if the operation removes the file. A directory counts as an empty file. */
function contentAfter(
  operation: Operation,
  before: Uint8Array,
  bytesMax = BYTES_MAX,
): Uint8Array | null {
  switch (operation.op) {
    case "remove":
    case "rmdir":
      return null;
    case "create":
    case "mkdir":
      return NOTHING;
    case "rename":
    case "utime":
      return before;
    case "truncate":
      return resized(before, Math.min(operation.size, bytesMax));
    case "write": {
      const { offset, data } = operation;
      const size = Math.max(before.length, offset + data.length);
      const after = resized(before, Math.min(size, bytesMax));
      if (offset + data.length <= after.length) after.set(data, offset);
      return after;
    }
  }
}

function resized(bytes: Uint8Array, size: number): Uint8Array {
  const after = new Uint8Array(size);
  after.set(bytes.subarray(0, after.length));
  return after;
}

/** Refuses a record that does not parse, from a client or from a daemon. */
export function refuseUnreadable(written: ReadonlyMap<string, Uint8Array>): Problem | null {
  for (const [path, bytes] of written) {
    const found = recordAt(path);
    if (found === null || found.kind.parse(bytes) !== null) continue;
    return problem("config.bad-record", `"${path}" would not describe a ${found.kind.noun}`);
  }
  return null;
}

/** Refuses a client's write that makes an old copy current, unless it accepts the loss. */
export function refuseRevival(
  tree: Reader,
  written: ReadonlyMap<string, Uint8Array>,
  reason: string,
): Problem | null {
  if (reason.includes(LOSS_ACCEPTED)) return null;
  for (const [path, bytes] of written) {
    const found = recordAt(path);
    if (found === null) continue;
    const { kind, name } = found;
    const stored = tree.read(path);
    const before = stored === null ? null : kind.parse(stored);
    const after = kind.parse(bytes);
    // A damaged record can only be repaired by writing it, and there is nothing to compare with.
    if (after === null || (stored !== null && before === null)) continue;
    const [node] = kind.revived(before, after);
    if (node === undefined) continue;
    const why = `writing "${path}" would let ${node} use a copy that may be old; run pentad ` +
      `${kind.noun} use ${name} --on ${node} instead`;
    return problem("storage.would-lose", why);
  }
  return null;
}

/** Refuses a client's removal of a record whose resource the same transaction leaves defined. */
export function refuseRemovals(tree: Reader, operations: readonly Operation[]): Problem | null {
  const resources = () =>
    operations.filter(({ path }) => path === RESOURCES_FILE).reduce(
      (bytes, operation) => contentAfter(operation, bytes ?? NOTHING, FILE_BYTES_MAX),
      tree.read(RESOURCES_FILE),
    );
  for (const { op, path } of operations) {
    if ((op !== "remove" && op !== "rename") || !isRecordPath(path)) continue;
    const refusal = refuseRemoval(path, tree.read(path), resources);
    if (refusal !== null) return refusal;
  }
  return null;
}

/**
 * Lets the node itself edit a file in the configuration tree, without overwriting concurrent
 * changes.
 *
 * @module
 */
import { writeWhole } from "../../api/transact.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { Expectation, Operation } from "../../streams.ts";
import type { NodeRequests } from "../requests.ts";

/** Maximum number of attempts to edit a file while others write to it. */
const TRIES_MAX = 8;

/** The parts of a running member that an edit needs. */
export interface TreeParts {
  readonly runtime: NodeRuntime;
  readonly member: NodeRequests;
}

/**
 * An edit of a file. `edit` receives the current content (empty if there is no file) and returns the
 * new content, or null to change nothing.
 */
export interface FileEdit {
  readonly path: string;
  /** The file's folder, if the edit may have to create it. */
  readonly folder?: string;
  readonly edit: (bytes: Uint8Array) => Uint8Array | null;
  readonly reason: string;
}

/** Edits a file in the configuration tree. Throws a ProblemError if it cannot be written. */
export async function editFile(
  { runtime, member }: TreeParts,
  { path, folder, edit, reason }: FileEdit,
): Promise<void> {
  await commitPlanned(member, reason, () => {
    const entry = member.entry(path);
    const data = edit(runtime.node.config.read(path) ?? new Uint8Array(0));
    if (data === null) return null;
    const operations = [...writeWhole(path, data, entry !== null)];
    const expect = [{ path, version: entry?.version ?? 0 }];
    if (folder !== undefined && member.entry(folder) === null) {
      operations.unshift({ op: "mkdir", path: folder });
      expect.push({ path: folder, version: 0 });
    }
    return { expect, operations };
  });
}

/** Commits what `plan` returns, unless that is null. It is called again if a version has changed. */
export async function commitPlanned(
  member: NodeRequests,
  reason: string,
  plan: () => { expect: Expectation[]; operations: Operation[] } | null,
): Promise<void> {
  for (let tries = 1;; tries++) {
    const change = plan();
    if (change === null) return;
    const outcome = await member.change({ ...change, author: "root", reason });
    if (outcome.ok) return;
    const { code, why } = outcome.problem;
    if (code !== "config.version-mismatch" || tries >= TRIES_MAX) throw new ProblemError(code, why);
    // Another writer changed the file first. Wait until that change has reached this node before
    // retrying.
    await member.barrier();
  }
}

/**
 * Replaces a file if it still has this version; returns false if the version differs. Throws a
 * ProblemError if the outcome is unknown, or if there is no majority.
 */
export async function replaceFile(
  { member }: Pick<TreeParts, "member">,
  path: string,
  { bytes, version, reason }: {
    readonly bytes: Uint8Array;
    readonly version: number;
    readonly reason: string;
  },
): Promise<boolean> {
  const operations = writeWhole(path, bytes, version > 0);
  const expect = [{ path, version }];
  const outcome = await member.change({ expect, operations, author: "root", reason });
  if (outcome.ok) return true;
  const { code, why } = outcome.problem;
  if (code === "config.version-mismatch") return false;
  throw new ProblemError(code, why);
}

/**
 * Adapts a function that edits text so that it works on a file's bytes. Users also write to these
 * files, in any encoding. If the bytes are not UTF-8, `edit` receives one character per byte, so
 * that it can still find its own lines while all other lines stay unchanged. For this reason, it
 * may add only ASCII.
 */
export function inText(edit: (text: string) => string | null): FileEdit["edit"] {
  return (bytes) => {
    const text = decodeText(bytes);
    const next = edit(text ?? Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
    if (next === null) return null;
    return text === null ? Uint8Array.from(next, (each) => each.charCodeAt(0)) : encodeText(next);
  };
}

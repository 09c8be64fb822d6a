/** Changes the replicated tree on behalf of a client. @module */
import { decodeText, encodeText, fromHex, toHex } from "../base/codec/bytes.ts";
import { type ProblemCode, ProblemError } from "../base/problem/problem.ts";
import { sha256 } from "../base/codec/seal.ts";
import type { TextUpdate } from "../operations/files/resource_edits.ts";
import type { Outcome } from "../streams.ts";
import type { Call } from "./route.ts";
import type { ChangeRequest } from "./node/running_node.ts";
import { checkDefinitions } from "./definition_checks.ts";
import { writeWhole } from "../operations/write_whole.ts";
import { mustLeaveDecisions, readText } from "./node/tree_files.ts";

/**
 * Maximum number of attempts to change an HA file while other clients change it at the same time.
 */
export const UPDATE_TRIES_MAX = 8;
/** Number of hex digits in a request ID. */
const REQUEST_DIGITS = 16;

/**
 * How long a change waits for this node to gain a quorum; a node that has just started needs a
 * moment to contact the others.
 */
const QUORUM_MS = 2000;
const LOOK_MS = 100;

type AnyCall = Call<unknown, unknown>;

/**
 * Proposes the transaction that a client asks for. Returns the outcome if it is successful;
 * otherwise throws a ProblemError.
 */
export async function propose(
  call: AnyCall,
  ask: Pick<ChangeRequest, "expect" | "operations">,
): Promise<Extract<Outcome, { ok: true }>> {
  const { node, author, reason, requestId } = call;
  const { expect, operations } = ask;
  mustLeaveDecisions(operations);
  if (!node.stamp(LOOK_MS).quorate) await mustHaveQuorum(call);
  const outcome = await node.change({ expect, operations, author, reason, request: requestId });
  if (outcome.ok) return outcome;
  throw new ProblemError(outcome.problem.code, outcome.problem.why);
}

/**
 * Throws if another request with the same ID caused the transaction at `index`. The cluster has then
 * taken this one for a retry, and changed nothing.
 */
export async function mustOwn(call: AnyCall, index: number): Promise<void> {
  if (call.mayBeRetry) await call.shared.committed.claim(call, index);
}

export { readText, type TextUpdate, writeWhole };

/**
 * Reads a text file from the tree, changes it and writes it back. If another client changes the
 * file in the meantime, the write fails and is tried again with the new content. `update` throws a
 * ProblemError to refuse the change, and returns null or the same text to change nothing. It can also
 * return several files, which are written in one transaction: `path`, and any of the files in
 * `others`.
 */
export async function updateFile(
  call: AnyCall,
  path: string,
  update: (text: string) => string | readonly TextUpdate[] | null,
  others: readonly string[] = [],
): Promise<void> {
  const { node, author, reason } = call;
  await mustHaveQuorum(call);
  let isNewest = false;
  for (let tries = 0; tries < UPDATE_TRIES_MAX; tries++) {
    // Read the files' versions before their text. If another client writes in between, the versions
    // are then out of date, so the write is refused instead of overwriting that change.
    const before = new Map([path, ...others].map((each) => [each, node.entry(each)]));
    const updated = update(readText(call, path));
    const written = typeof updated === "string" ? [{ path, text: updated }] : updated ?? [];
    const files = written.filter((file) => !isStored(node, file));
    if (files.length === 0) {
      if (isNewest) return void (call.effect.changed ??= false);
      // There seems to be nothing to change, but this node's copy may be out of date, so catch up
      // with the cluster and check again.
      await node.barrier();
      isNewest = true;
      continue;
    }
    checkDefinitions(node, files);
    call.beforeWrite?.(files);
    const parent = path.slice(0, path.lastIndexOf("/"));
    const orphan = node.entry(parent) === null;
    const outcome = await node.change({
      request: tryId(call.requestId, tries),
      expect: [
        ...(orphan ? [{ path: parent, version: 0 }] : []),
        ...written.map((file) => ({
          path: file.path,
          version: before.get(file.path)?.version ?? 0,
        })),
      ],
      operations: [
        ...(orphan ? [{ op: "mkdir", path: parent } as const] : []),
        ...files.flatMap((file) => {
          const exists = (before.get(file.path) ?? null) !== null;
          return writeWhole(file.path, encodeText(file.text), exists);
        }),
      ],
      author,
      reason,
    });
    if (outcome.ok) {
      call.effect.changed = true;
      return await mustOwn(call, outcome.index);
    }
    if (outcome.problem.code !== "config.version-mismatch") {
      throw new ProblemError(outcome.problem.code, outcome.problem.why);
    }
    // Another client has changed the file; wait until this node has applied that change.
    await node.barrier();
  }
  throw new ProblemError(
    "api.busy",
    `other clients changed "${path}" during each of ${UPDATE_TRIES_MAX} attempts`,
  );
}

function isStored(node: AnyCall["node"], { path, text }: TextUpdate): boolean {
  const bytes = node.read(path);
  return bytes !== null && decodeText(bytes) === text;
}

/**
 * Calls `remove`, which throws the error `code` if there is nothing to remove. If the request might
 * be a retry, returns null instead of throwing that error, because an earlier attempt may have
 * succeeded.
 */
export function removeOnce<T>(
  { mayBeRetry }: Pick<AnyCall, "mayBeRetry">,
  code: ProblemCode,
  remove: () => T,
): T | null {
  try {
    return remove();
  } catch (error) {
    if (mayBeRetry && error instanceof ProblemError && error.problem.code === code) return null;
    throw error;
  }
}

/**
 * Throws if this node is not in contact with a majority, because the change could not be committed.
 * While a new leader is being elected there is still a majority, so the change waits for that
 * leader.
 */
export async function mustHaveQuorum({ node }: Pick<AnyCall, "node">): Promise<void> {
  const end = performance.now() + QUORUM_MS;
  // Use the node's cached status if it is recent. Under load it always is, which saves one call to
  // the node's thread per change.
  while (!node.stamp(LOOK_MS).quorate) {
    // If the node has failed or the host is not a member, let the node refuse the change: its error
    // message is more specific than one about a missing majority.
    const { failed, cluster } = node.overview();
    if (failed !== null || cluster === null) return;
    if (performance.now() >= end) {
      throw new ProblemError("config.no-quorum", "this node cannot reach a majority of the votes");
    }
    // deno-lint-ignore no-await-in-loop -- the loop polls
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/**
 * Returns the request ID for one attempt to update a file. Each attempt is a transaction of its
 * own, so it needs its own ID; if the client retries the whole request, the attempts reuse the same
 * IDs.
 */
export function tryId(requestId: string, tries: number): string {
  if (tries === 0) return requestId;
  const hash = sha256(fromHex(requestId) ?? new Uint8Array(0), encodeText(`try ${tries}`));
  return toHex(hash).slice(0, REQUEST_DIGITS);
}

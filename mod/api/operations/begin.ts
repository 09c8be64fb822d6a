/** The first step of an operation, and its cancellation: what clients ask for. @module */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { sha256 } from "../../base/codec/seal.ts";
import {
  addOperation,
  INDEX_FILE,
  isOpen,
  OPEN_MAX,
  openOperations,
  readOperation,
  type StoredOperation,
  titleOf,
  updateOperation,
} from "../../operations/journal.ts";
import type { AnyOperation } from "../../operations/operation.ts";
import type { Call } from "../route.ts";
import { mustHaveQuorum, mustOwn, tryId, UPDATE_TRIES_MAX } from "../transact.ts";
import { Attempt, commit, draftOf } from "./attempt.ts";
import { documentOf, type OperationDocument } from "./document.ts";

const TIMEOUT_S = 60;

type AnyCall = Call<unknown, unknown>;

export interface OperationRequest {
  readonly kind: AnyOperation;
  readonly input: Record<string, unknown>;
  readonly isDryRun: boolean;
  readonly timeoutS: number | undefined;
}

/** Takes the first step. If more follow, this node takes them in the background. */
export async function beginOperation(
  call: AnyCall,
  request: OperationRequest,
): Promise<OperationDocument> {
  const { node } = call;
  if (!request.isDryRun) await mustHaveQuorum(call);
  if (!request.isDryRun || node.stamp().quorate) await node.barrier();
  try {
    return await untilUndisturbed((tries) => tryToBegin(call, request, tries));
  } finally {
    // Also after an error, because a transaction with an unknown outcome may have been committed.
    call.shared.runner.wake();
  }
}

async function tryToBegin(
  call: AnyCall,
  request: OperationRequest,
  tries: number,
): Promise<OperationDocument | null> {
  const { kind, input, isDryRun } = request;
  const { node } = call;
  const digests = await listDigests(call, request);
  // Two operations choose ports and minors from listings. The later one must notice the other.
  const indexVersion = node.entry(INDEX_FILE)?.version;
  const circumstances = { waitedMs: 0, isOverdue: false, isRepeat: false, isDryRun };
  const attempt = await Attempt.start(node, circumstances);
  const { files } = attempt.cluster;
  files.read(INDEX_FILE);
  if (node.entry(INDEX_FILE)?.version !== indexVersion) return null;
  const fresh = newOperation(call, { ...request, digest: digests[0] }, attempt);
  // Not read through the draft, or each step of another operation would disturb this one.
  const open = openOperations(node);
  const earlier = isDryRun ? null : sameAs(digests, readOperation(node, fresh.id), open);
  if (earlier !== null) return documentOf(earlier);
  mustBeFree(fresh, open);
  const step = await attempt.take(kind.begin(input, attempt.cluster), false);
  const { notes } = attempt;
  const stored: StoredOperation = "state" in step
    ? { ...fresh, notes, state: step.state, progress: step.progress, result: step.preview ?? null }
    : { ...fresh, notes, status: "done", ended_at: fresh.started_at };
  const changed = isOpen(stored) || files.changed().length > 0;
  const result = ("state" in step ? step.firstPreview ?? step.preview : step.result) ?? null;
  const shown = { ...documentOf(stored), id: null, changed, result };
  if (isDryRun) return { ...shown, status: "planned" };
  if (!changed) return shown;
  if (isOpen(stored)) addOperation(files, stored, open);
  const detail = "state" in step ? step.progress : step.did;
  const index = await commit(node, files, {
    request: tryId(call.requestId, tries),
    author: call.author,
    reason: reasonOf(call, [titleOf(stored), ...(detail ? [detail] : [])].join(": ")),
  });
  if (index === null) return null;
  await mustOwn(call, index);
  if (!isOpen(stored)) return shown;
  call.shared.runner.run(stored.id, {
    isFresh: !call.mayBeRetry,
    request: { input, author: call.author },
  });
  return { ...shown, id: stored.id };
}

/**
 * Returns the digest that a request gets, and then any other by which it may be stored. Everybody can
 * read it, so that of a secret input needs the cluster's key. Version 0.4.0 stores the plain one.
 */
async function listDigests(
  { node }: AnyCall,
  { kind, input }: OperationRequest,
): Promise<readonly [string, ...string[]]> {
  const plain = toHex(sha256(encodeText(JSON.stringify([kind.name, input])))).slice(0, 32);
  return kind.hasSecrets ? [await node.concealDigest(plain), plain] : [plain];
}

function newOperation(
  { requestId, author }: AnyCall,
  { kind, input, timeoutS, digest }: OperationRequest & { readonly digest: string },
  { cluster: { status, now } }: Attempt,
): StoredOperation {
  return {
    id: requestId,
    kind: kind.name,
    subject: kind.subject(input),
    digest,
    locks: [...kind.locks(input)],
    author,
    node: status.node?.name ?? "",
    boot: status.node?.boot ?? "",
    status: "running",
    started_at: now,
    ended_at: null,
    timeout_s: timeoutS ?? kind.timeoutS ?? TIMEOUT_S,
    job_timeout_s: timeoutS,
    progress: "",
    notes: [],
    state: null,
    result: null,
    problem: null,
  };
}

/**
 * Returns the operation that a request repeats: the one with its ID, or a running one with its
 * input. So a user who lost the connection can run the same command again, and follows the first.
 */
function sameAs(
  digests: readonly string[],
  withId: StoredOperation | null,
  open: readonly StoredOperation[],
): StoredOperation | null {
  if (withId === null) {
    return open.find(({ digest, status }) => digests.includes(digest) && status === "running") ??
      null;
  }
  if (digests.includes(withId.digest)) return withId;
  const why = `the request id ${withId.id} belongs to "${titleOf(withId)}"`;
  throw new ProblemError("config.reused-request", why);
}

function mustBeFree(fresh: StoredOperation, open: readonly StoredOperation[]): void {
  const holder = open.find(({ locks }) => locks.some((lock) => fresh.locks.includes(lock)));
  if (holder !== undefined) {
    const why = `"${titleOf(holder)}" (${holder.id}) is ${holder.status}: ${holder.progress}`;
    throw new ProblemError("operation.busy", why);
  }
  if (open.length >= OPEN_MAX) {
    throw new ProblemError("operation.busy", `${OPEN_MAX} operations are open already`);
  }
}

/**
 * Makes the node that runs an operation undo it. With `force`, the operation ends where it is,
 * which frees its locks if undoing it gets stuck.
 */
export async function cancelOperation(
  call: AnyCall,
  id: string,
  force: boolean,
): Promise<OperationDocument> {
  const { node, author } = call;
  await mustHaveQuorum(call);
  await node.barrier();
  return await untilUndisturbed(async () => {
    const files = await draftOf(node);
    const before = mustExist(readOperation(files, id), id);
    if (!isOpen(before)) {
      throw new ProblemError("operation.ended", `"${titleOf(before)}" is ${before.status}`);
    }
    if (before.status === "undoing" && !force) return documentOf(before);
    const by = `${author} on ${node.stamp().node}`;
    const stored: StoredOperation = force
      ? {
        ...before,
        status: "failed",
        ended_at: Date.now(),
        problem: { code: "operation.not-undone", why: `${by} ended it while ${before.progress}` },
      }
      : {
        ...before,
        status: "undoing",
        problem: { code: "operation.cancelled", why: `${by} cancelled "${titleOf(before)}"` },
      };
    updateOperation(files, stored);
    const reason = reasonOf(call, `${titleOf(before)}: ${force ? "abandoned" : "cancelled"}`);
    if (await commit(node, files, { author, reason }) === null) return null;
    call.shared.runner.wake();
    return documentOf(stored);
  });
}

export function mustExist(stored: StoredOperation | null, id: string): StoredOperation {
  if (stored !== null) return stored;
  throw new ProblemError("operation.unknown", `there is no operation "${id}"`);
}

function reasonOf({ request, reason }: AnyCall, own: string): string {
  return request.headers.has("Pentad-Reason") ? `${own} (${reason})` : own;
}

/** Repeats `attempt` while it returns null, which means that another client came first. */
async function untilUndisturbed<Result>(
  attempt: (tries: number) => Promise<Result | null>,
): Promise<Result> {
  // Each round lets at least one client through, so as many as may be open can begin at once.
  const triesMax = UPDATE_TRIES_MAX + 2 * OPEN_MAX;
  for (let tries = 0; tries < triesMax; tries++) {
    const result = await attempt(tries);
    if (result !== null) return result;
  }
  throw new ProblemError("api.busy", `other clients changed the same files ${triesMax} times`);
}

/** Lets the daemon's services, which use promises, work with a `RecordStore`. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import type { OwnableRecord } from "../../base/replication/sole_owner.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import {
  LEAVE_MS,
  type MajorityRequests,
  type RecordStore,
  type RequestDone,
} from "../../storage/mod.ts";
import { replaceFile, type TreeParts } from "../members/edit_tree_file.ts";

const LOOK_MS = 10;

/** Returns the requests through which a store reaches the majority. */
export function majorityRequests(parts: Pick<TreeParts, "member">): MajorityRequests {
  return {
    change: (write, done) =>
      void replaceFile(parts, write.path, write).then(done, () => done(null)),
    barrier: (done) => void parts.member.barrier().then(() => done(true), () => done(null)),
    defer: (run) => queueMicrotask(run),
  };
}

/** Resolves with the outcome of a store's request. Throws a ProblemError if it has none. */
export async function awaitOutcome(request: (done: RequestDone) => void): Promise<boolean> {
  const isDone = await new Promise<boolean | null>(request);
  if (isDone === null) throw new ProblemError("config.no-quorum", "no majority has answered");
  return isDone;
}

/** Gives up the sole ownership before the daemon exits, if a majority answers in time. */
export async function releaseRecords<R extends OwnableRecord>(
  store: RecordStore<R>,
): Promise<void> {
  const deadline = performance.now() + LEAVE_MS;
  store.leave();
  while (!store.isSettled && performance.now() < deadline) await pause(LOOK_MS);
}

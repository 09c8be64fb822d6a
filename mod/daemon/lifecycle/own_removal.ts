/**
 * A node that leaves has already stopped its resources when it asks for its removal. The leader's
 * answer may be late or lost, and an administrator could then only guess whether the node is still a
 * member. So the node finds that out itself. Asking again is harmless, because node IDs are never reused.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";

export interface OwnRemoval {
  /** Asks the leader to remove this node. */
  request(): Promise<void>;
  /** Waits until this node has a quorum or knows of its removal, but not for long. */
  awaitContact(): Promise<void>;
  isRemoved(): boolean;
}

/** Resolves once this node is no longer a member. */
export async function completeOwnRemoval(removal: OwnRemoval): Promise<void> {
  try {
    await removal.request();
  } catch (error) {
    const isUnknown = error instanceof ProblemError &&
      error.problem.code === "config.unknown-outcome";
    if (!isUnknown || !await settleRemoval(removal)) throw error;
  }
}

/** Returns false if the outcome is still unknown: a refusal says nothing about the first request. */
async function settleRemoval(removal: OwnRemoval): Promise<boolean> {
  await removal.awaitContact();
  if (removal.isRemoved()) return true;

  try {
    await removal.request();
    return true;
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    return removal.isRemoved();
  }
}

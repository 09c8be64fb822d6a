/**
 * Tells a client which members were missing when its request found no majority. The config core
 * knows only that answers did not arrive, so the cause comes from the status.
 *
 * @module
 */
import { clauseOf, isProblemCode, type Problem, PROBLEMS } from "../../base/problem/problem.ts";
import type { NodeStatus } from "../../node/view.ts";

type Member = Pick<NodeStatus, "name" | "self" | "vote" | "state" | "failed">;

/** The states of a member that this node does not hear. */
const ABSENT: readonly string[] = ["unknown", "isolated", "unheard", "down"];

/** Names the absent voters first, in a problem that a missing majority may have caused. */
export function withAbsentVoters(problem: Problem, members: () => readonly Member[]): Problem {
  const { code, why } = problem;
  if (code !== "config.no-quorum" && code !== "config.unknown-outcome") return problem;
  try {
    const all = members();
    // A node that has failed hears no other member, and is the cause itself.
    if (all.some(({ self, state }) => self && state === "failed")) return problem;
    return { code, why: [...all.filter(isAbsentVoter).map(absenceOf), why].join("; ") };
  } catch {
    // The status is unavailable. The client must still learn that its change may have been made.
    return problem;
  }
}

function isAbsentVoter({ self, vote, state, failed }: Member): boolean {
  return !self && vote > 0 && (ABSENT.includes(state) || failed !== undefined);
}

function absenceOf({ name, state, failed }: Member): string {
  if (failed === undefined) return `${name} is ${state === "down" ? "down or cut off" : state}`;
  // A member that runs a newer version may report a code that this one does not know.
  const what = isProblemCode(failed) ? `: ${clauseOf(PROBLEMS[failed].title)}` : "";
  return `${name} has failed${what} (${failed})`;
}

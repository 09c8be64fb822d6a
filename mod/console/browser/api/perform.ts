/** Sends a change or its dry run, and follows the operation that it may begin. @module */
import { send, type SendOptions } from "./client.ts";
import { pause } from "./clock.ts";
import type { ChangeAnswer, Operation } from "./documents.ts";
import { ApiError, type ApiRequest, get, isTransient, type Problem, problemOf } from "./request.ts";

/** Before it answers, the daemon may fetch an image or count a service's files. */
const LIMIT_MS = 30 * 60_000;
const FOLLOW_MS = 700;
const FOLLOW_LIMIT_MS = 5000;

export interface Performance {
  /** The latest answer; null before the first one. */
  readonly answer: ChangeAnswer | null;
  readonly problem: Problem | null;
  readonly isOver: boolean;
}

export const BEGUN: Performance = { answer: null, problem: null, isOver: false };

export async function perform(
  request: ApiRequest,
  { headers, signal }: Required<Pick<SendOptions, "headers" | "signal">>,
  report: (performance: Performance) => void,
): Promise<void> {
  let answer: ChangeAnswer | null = null;
  try {
    // Without the signal: a request that is cut off would leave its outcome unknown.
    answer = await send<ChangeAnswer>(request, { headers, limitMs: LIMIT_MS });
    while (isOpen(answer) && !signal.aborted) {
      report({ answer, problem: null, isOver: false });
      await pause(FOLLOW_MS);
      answer = await latestOf(answer, signal);
    }
    if (answer.schema === "pentad.operation/1" && answer.problem !== null) {
      const title = answer.status === "undone" ? "It was not carried out" : "It has failed";
      throw new ApiError({ ...answer.problem, title });
    }
    report({ answer, problem: null, isOver: true });
  } catch (error) {
    if (!signal.aborted) report({ answer, problem: problemOf(error), isOver: true });
  }
}

export function isOpen(answer: ChangeAnswer | null): answer is Operation {
  return answer?.schema === "pentad.operation/1" && ["running", "undoing"].includes(answer.status);
}

/** The cluster completes an operation even if this node dies, or has no quorum for a while. */
async function latestOf(operation: Operation, signal: AbortSignal): Promise<Operation> {
  try {
    return await send(get(`/v1/operations/${operation.id}`), { signal, limitMs: FOLLOW_LIMIT_MS });
  } catch (error) {
    const problem = problemOf(error);
    if (isTransient(problem) || problem.code === "config.no-quorum") return operation;
    throw error;
  }
}

/** How an error of the data worker keeps its code on the way through the standard error. Pure. @module */
import { isProblemCode, type Problem, type ProblemCode, PROBLEMS } from "../problem/problem.ts";

/** Any other failure of a task has the code of its operation, as released versions report it. */
const KEPT_CODES =
  /^(backup\..+|storage\.pool-(damaged|inactive|full|read-only)|ha\.cannot-restore)$/;

/** Returns one line with the cause, the remedy and the code. */
export function formatWorkerProblem({ code, why }: Problem): string {
  return `${why}; ${PROBLEMS[code].remedy} (${code})`;
}

/** Returns the problem with which a worker's complaints end; null unless it keeps its code. */
export function parseWorkerProblem(complaints: string): Problem | null {
  const line = complaints.trim().split("\n").at(-1) ?? "";
  const [, code = ""] = /\(([a-z.-]+)\)$/.exec(line) ?? [];
  if (!isProblemCode(code) || !isKeptCode(code)) return null;

  const ending = formatWorkerProblem({ code, why: "" });
  return line.endsWith(ending) ? { code, why: line.slice(0, -ending.length) } : null;
}

export function isKeptCode(code: ProblemCode): boolean {
  return KEPT_CODES.test(code);
}

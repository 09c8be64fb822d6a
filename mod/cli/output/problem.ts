/**
 * Formats problems for standard error: four human-readable lines, or one object with `--json`.
 * Pure.
 *
 * @module
 */
import { formatProblem, PROBLEMS } from "../../base/problem/problem.ts";
import type { AdvisedProblem } from "../remedy.ts";
import { safeText } from "./print.ts";

/**
 * Formats a problem: what failed, why, how to fix it, and the error code. Control characters are
 * escaped.
 */
export function problemText(problem: AdvisedProblem, form: "text" | "json"): string {
  const { title: usual, remedy: general, exit } = PROBLEMS[problem.code];
  const { code, why, remedy = general, title = usual } = problem;
  if (form === "json") {
    return JSON.stringify({ schema: "pentad.problem/1", code, title, why, remedy, exit }) + "\n";
  }
  // Only an internal error has a multi-line reason, because it includes a stack trace.
  const lines = why.split("\n").map(safeText).join("\n         ");
  return formatProblem({ code, why: lines }, remedy, title) + "\n";
}

/** True if the arguments ask for JSON, even if they are otherwise invalid. */
export function wantsJson(argv: readonly string[]): boolean {
  const end = argv.indexOf("--");
  const options = end < 0 ? argv : argv.slice(0, end);
  return options.some((word, at) =>
    word === "--json" || word === "--output=json" || word === "-ojson" ||
    (word === "json" && ["-o", "--output"].includes(options[at - 1] ?? ""))
  );
}

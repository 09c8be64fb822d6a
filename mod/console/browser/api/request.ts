/** A request to the API as data, and the ways in which it can fail. @module */

export interface ApiRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly body?: Readonly<Record<string, unknown>>;
}

/** The four parts of an error. */
export interface Problem {
  readonly title: string;
  readonly why: string;
  readonly remedy: string;
  /** Null if no answer has arrived. */
  readonly code: string | null;
}

export class ApiError extends Error {
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(problem.why);
    this.problem = problem;
  }
}

export function get(path: string): ApiRequest {
  return { method: "GET", path };
}

export function problemOf(error: unknown): Problem {
  if (error instanceof ApiError) return error.problem;
  return {
    title: "The page has an error",
    why: String(error),
    remedy: "reload the page",
    code: "bug",
  };
}

const TRANSIENT = ["api.busy", "node.unreachable", "node.timeout", "config.unknown-outcome"];

/** True if the same request may succeed in a moment, or may have succeeded without an answer. */
export function isTransient({ code }: Problem): boolean {
  return code === null || TRANSIENT.includes(code);
}

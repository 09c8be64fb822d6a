/**
 * Maps system errors to specific problems: missing permissions, and full or read-only disks.
 *
 * @module
 */
import { type Problem, ProblemError } from "../../base/problem/problem.ts";
import { failureCode } from "../../host/database_failure.ts";

/**
 * Runs `body`. Converts errors caused by missing permissions, or by a full or read-only disk, into
 * a ProblemError with a specific code.
 */
export function asRoot<T>(body: () => T): T {
  try {
    return body();
  } catch (error) {
    const refusal = refusalOf(error);
    throw refusal === null ? error : new ProblemError(refusal.code, refusal.why, { cause: error });
  }
}

/**
 * Returns the problem to report if a write failed for lack of permission, or because the disk is
 * full or read-only; null for any other error.
 */
export function refusalOf(error: unknown): Problem | null {
  if (error instanceof ProblemError || !(error instanceof Error)) return null;
  const why = error.message;
  if (error instanceof Deno.errors.PermissionDenied) return { code: "install.not-root", why };
  const code = failureCode(why);
  if (code === "node.disk-full") return { code: "install.disk-full", why };
  return code === "node.disk-read-only" ? { code: "install.read-only", why } : null;
}

/** True if the system's error message says that the disk is full. */
export function saysFull(text: string): boolean {
  return failureCode(text) === "node.disk-full";
}

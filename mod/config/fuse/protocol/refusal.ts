/**
 * Maps each cause of a failure to the error that a program gets. The same cause always gives the
 * same error, preferably one that programs are familiar with. By contrast, Proxmox VE returns
 * EACCES for "no quorum", "busy", "timed out" and "denied" alike.
 *
 * @module
 */
import type { ProblemCode } from "../../../base/problem/problem.ts";
import type { Errno } from "./requests.ts";

/** The error for a change that may still be committed. */
export const UNKNOWN_OUTCOME: Errno = "ETIMEDOUT";
/**
 * The error for a change that definitely did not happen, because a limit was reached or time ran
 * out.
 */
export const BUSY: Errno = "EAGAIN";
/** The error for a change while this node has no quorum. */
export const NO_QUORUM: Errno = "EROFS";

const ERRNOS: Readonly<Partial<Record<ProblemCode, Errno>>> = {
  "api.busy": BUSY,
  "config.no-quorum": NO_QUORUM,
  "config.unknown-outcome": UNKNOWN_OUTCOME,
  // Every attempt conflicted with another transaction that changed the file first.
  "config.version-mismatch": BUSY,
  "config.not-found": "ENOENT",
  "config.exists": "EEXIST",
  "config.guest-exists": "EEXIST",
  "config.not-a-directory": "ENOTDIR",
  "config.is-a-directory": "EISDIR",
  "config.not-empty": "ENOTEMPTY",
  "config.bad-path": "EINVAL",
  "config.too-large": "EFBIG",
  "config.full": "ENOSPC",
};

/** Returns the error for a refused transaction; EIO for a problem that no program can cause. */
export function errnoOf(code: ProblemCode): Errno {
  return ERRNOS[code] ?? "EIO";
}

/**
 * True if another transaction may have caused this problem, so that a retry against the updated
 * configuration tree might succeed.
 */
export function isConflict(code: ProblemCode): boolean {
  return code === "config.version-mismatch" || code === "config.exists" ||
    code === "config.not-found";
}

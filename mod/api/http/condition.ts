/**
 * Conditional requests (RFC 9110 section 13): a client states which version of a path it expects.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";

/** The precondition on a path that a client states in its request headers. */
export type Condition =
  | { readonly kind: "none" }
  /** `If-None-Match: *`: the path must not exist. */
  | { readonly kind: "absent" }
  /** `If-Match: *`: the path must exist, in any version. */
  | { readonly kind: "present" }
  /** `If-Match: "412"`: the path must have this version. */
  | { readonly kind: "version"; readonly version: number };

/** The entity tag (ETag) of a version. */
export function etagOf(version: number): string {
  return `"${version}"`;
}

/** Parses the `If-Match` or `If-None-Match` header. Throws `api.bad-request` if it is invalid. */
export function conditionOf(headers: Headers): Condition {
  const match = headers.get("If-Match");
  const none = headers.get("If-None-Match");
  if (match !== null && none !== null) {
    throw new ProblemError(
      "api.bad-request",
      "a request cannot have both If-Match and If-None-Match",
    );
  }
  if (none !== null) {
    if (none.trim() === "*") return { kind: "absent" };
    throw new ProblemError(
      "api.bad-request",
      "in a write request, the only valid value of If-None-Match is *",
    );
  }
  if (match === null) return { kind: "none" };
  if (match.trim() === "*") return { kind: "present" };
  const version = /^"(\d{1,15})"$/.exec(match.trim())?.[1];
  if (version === undefined) {
    throw new ProblemError("api.bad-request", 'If-Match must be one strong ETag, such as "412"');
  }
  return { kind: "version", version: Number(version) };
}

/**
 * True if the client already has the newest version, according to the `If-None-Match` header of its
 * GET request.
 */
export function isFresh(headers: Headers, version: number): boolean {
  const tags = headers.get("If-None-Match")?.split(",").map((tag) =>
    tag.trim().replace(/^W\//, "")
  );
  return tags !== undefined && (tags.includes("*") || tags.includes(etagOf(version)));
}

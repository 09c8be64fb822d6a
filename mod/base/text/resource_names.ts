/** Suggests the most likely resource for a mistyped id. @module */
import { nearest } from "./nearest.ts";

/** Returns the id that differs from `id` only in letter case; undefined if there is none. */
export function caseVariant(id: string, ids: readonly string[]): string | undefined {
  const low = id.toLowerCase();
  return ids.find((each) => each !== id && each.toLowerCase() === low);
}

/**
 * Returns a "did you mean" suffix for an error message; empty if no existing resource is similar.
 */
export function askMeant(id: string, ids: readonly string[]): string {
  const kind = id.slice(0, id.indexOf(":") + 1);
  const names = ids.filter((each) => each.startsWith(kind)).map((each) => each.slice(kind.length));
  const name = nearest(id.slice(kind.length), names);
  const meant = caseVariant(id, ids) ?? (name === null ? null : kind + name);
  return meant === null ? "" : `; did you mean "${meant}"?`;
}

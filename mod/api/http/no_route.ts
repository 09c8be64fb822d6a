/**
 * The response to a request that no route matches: 404 if the path is wrong, 405 if only the method
 * is.
 *
 * @module
 */
import { problemResponse } from "./problem_json.ts";
import type { Route } from "../route.ts";

/** Maximum number of characters of the requested path that are echoed in the response. */
const ADDRESS_CHARACTERS_MAX = 200;

/**
 * Returns a 404 or 405 response (RFC 9110 sections 15.5.5 and 15.5.6); a 405 response includes
 * `Allow`.
 */
export function noRoute(
  { method, path }: { readonly method: string; readonly path: string },
  routes: readonly Route[],
  requestId: string,
): Response {
  const what = `${method} ${path.slice(0, ADDRESS_CHARACTERS_MAX)}`;
  const allowed = routes.filter((each) => fits(each.path, path)).map((each) => each.method);
  if (allowed.length === 0) {
    return problemResponse({ code: "api.no-such-route", why: `there is no ${what}` }, requestId);
  }
  // Every GET route also answers HEAD.
  const allow = allowed.flatMap((each) => each === "GET" ? [each, "HEAD"] : [each]).join(", ");
  const problem = {
    code: "api.method-not-allowed",
    why: `${what}: the allowed methods are ${allow}`,
  } as const;
  return problemResponse(problem, requestId, { Allow: allow });
}

/** True if a path matches a route's pattern, using the same rules as the router. */
export function fits(pattern: string, path: string): boolean {
  const wanted = pattern.split("/");
  const given = path.split("/");
  const open = wanted.at(-1) === "{path}";
  const fixed = open ? wanted.slice(0, -1) : wanted;
  if (open ? given.length < fixed.length : given.length !== fixed.length) return false;
  return fixed.every((part, at) => part.startsWith("{") ? given[at] !== "" : part === given[at]);
}

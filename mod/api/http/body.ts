/** Reads request bodies up to a size limit and validates them. @module */
import type * as z from "zod";
import { concat, decodeText } from "../../base/codec/bytes.ts";
import { nearest } from "../../base/text/nearest.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { Patience } from "./patience.ts";

/**
 * Maximum size of a request body in bytes: a file in the replicated tree holds at most 1 MiB, and
 * no JSON body needs more.
 */
export const BODY_BYTES_MAX = 1024 * 1024 + 4096;

/**
 * Time limit for receiving a body. Even the largest body takes longer only if the client stalls.
 */
export const BODY_LIMIT_MS = 30_000;

const PATIENCE = new Patience();
/** The bodies that {@link peekBody} has read. */
const PEEKED = new WeakMap<Request, Uint8Array>();

/** Like {@link readBody}, but leaves the body for a later call of that function. */
export async function peekBody(request: Request, limitMs: number): Promise<Uint8Array> {
  const body = await readBody(request, limitMs);
  PEEKED.set(request, body);
  return body;
}

/**
 * Reads the whole body. Stops and refuses the request as soon as the body is too large
 * (`api.too-large`) or takes longer than `limitMs` (`api.slow-request`).
 */
export async function readBody(
  request: Request,
  limitMs = BODY_LIMIT_MS,
  bytesMax = BODY_BYTES_MAX,
): Promise<Uint8Array> {
  const peeked = PEEKED.get(request);
  if (peeked !== undefined) return peeked;
  const stated = request.headers.get("Content-Length");
  if (Number(stated ?? 0) > bytesMax) throw tooLarge(bytesMax);
  const late = () =>
    new ProblemError("api.slow-request", `the body did not arrive within ${limitMs / 1000} s`);
  // A body with a Content-Length header cannot exceed that length, so it is safe to read it in one
  // call. Reading `request.body` instead would create a stream, which costs as much as everything
  // else the server does for a short request.
  if (stated !== null) return bounded(await PATIENCE.wait(whole(request), limitMs, late), bytesMax);
  if (request.body === null) return new Uint8Array(0);
  const reader = request.body.getReader();
  try {
    return await PATIENCE.wait(inParts(reader, bytesMax), limitMs, late);
  } catch (error) {
    // Cancel the read without waiting: the HTTP server discards the rest of the request body.
    reader.cancel().catch(() => {});
    throw error;
  }
}

function tooLarge(bytesMax: number): ProblemError {
  return new ProblemError("api.too-large", `the body must not exceed ${bytesMax} bytes`);
}

function bounded(body: Uint8Array, bytesMax: number): Uint8Array {
  if (body.length > bytesMax) throw tooLarge(bytesMax);
  return body;
}

async function whole(request: Request): Promise<Uint8Array> {
  try {
    return await request.bytes();
  } catch (error) {
    throw cutShort(error);
  }
}

async function inParts(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  bytesMax: number,
): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for (;;) {
    const { done, value } = await reader.read().catch((error) => Promise.reject(cutShort(error)));
    if (done) return concat(...parts);
    length += value.length;
    if (length > bytesMax) throw tooLarge(bytesMax);
    parts.push(value);
  }
}

function cutShort(cause: unknown): ProblemError {
  return new ProblemError("api.bad-request", "the body ended prematurely", { cause });
}

/** Returns the validated value of a JSON body; an empty body counts as `{}`. */
export async function readJson<T extends z.ZodType>(
  request: Request,
  schema: T,
  limitMs = BODY_LIMIT_MS,
): Promise<z.infer<T>> {
  const text = decodeText(await readBody(request, limitMs));
  if (text === null) throw new ProblemError("api.bad-request", "the body is not UTF-8");
  let value: unknown;
  try {
    value = text.trim() === "" ? {} : JSON.parse(text);
  } catch (error) {
    throw new ProblemError("api.bad-request", "the body is not JSON", { cause: error });
  }
  return check(schema, value, "the body");
}

/**
 * Returns the validated query parameters of a URL. Throws if a parameter is unknown, or if it is
 * given twice and its schema is not a list.
 */
export function readQuery<T extends z.ZodType>(url: string, schema: T): z.infer<T> {
  const at = url.indexOf("?");
  if (at < 0) return withoutQuery(schema);
  const text = url.slice(at + 1);
  if (!isUtf8(text)) {
    throw new ProblemError(
      "api.bad-request",
      "a percent-encoded character in the query is not UTF-8",
    );
  }
  const query: [string, string][] = [...new URLSearchParams(text)];
  const names = query.map(([name]) => name);
  const lists = listsIn(schema);
  const twice = names.find((name, place) => names.indexOf(name) !== place && !lists.has(name));
  if (twice !== undefined) {
    throw new ProblemError("api.bad-request", `parameter "${twice}" is given twice`);
  }
  const value: Record<string, unknown> = Object.fromEntries(query);
  for (const list of lists) {
    value[list] = query.filter(([name]) => name === list).map(([, text]) => text);
  }
  return check(schema, value, "the query");
}

/**
 * For each schema, the result of validating an empty query. The result never changes, so it is
 * computed once.
 */
const EMPTY = new WeakMap<z.ZodType, unknown>();

function withoutQuery<T extends z.ZodType>(schema: T): z.infer<T> {
  if (!EMPTY.has(schema)) {
    const none = Object.fromEntries([...listsIn(schema)].map((list) => [list, []]));
    EMPTY.set(schema, Object.freeze(check(schema, none, "the query")));
  }
  return EMPTY.get(schema) as z.infer<T>;
}

/** Names of the parameters that may be given several times. */
function listsIn(schema: z.ZodType): ReadonlySet<string> {
  const shape = "shape" in schema ? Object.entries(schema.shape as Record<string, z.ZodType>) : [];
  return new Set(shape.filter(([, { def }]) => def.type === "array").map(([name]) => name));
}

/**
 * True if the percent-escapes decode to valid UTF-8. URLSearchParams would silently replace invalid
 * bytes with U+FFFD.
 */
function isUtf8(escaped: string): boolean {
  try {
    decodeURIComponent(escaped);
    return true;
  } catch {
    return false;
  }
}

function check<T extends z.ZodType>(schema: T, value: unknown, where: string): z.infer<T> {
  const checked = schema.safeParse(value);
  if (checked.success) return checked.data;
  const known = "shape" in schema ? Object.keys(schema.shape as object) : [];
  const faults = checked.error.issues.slice(0, 8).map((issue) => {
    if (issue.code === "unrecognized_keys") {
      const key = issue.keys[0] ?? "";
      const meant = nearest(key, known);
      return `unknown field "${key.slice(0, 64)}"` + (meant ? `, did you mean "${meant}"?` : "");
    }
    const name = issue.path.join(".");
    const isFraction = issue.code === "invalid_type" && issue.expected === "int";
    const why = isFraction ? "must be a whole number" : issue.message;
    return (name === "" ? "" : `"${name}": `) + why;
  });
  throw new ProblemError("api.bad-request", `${where}: ${faults.join("; ")}`);
}

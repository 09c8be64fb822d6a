/**
 * `/v1/config/…`: reads and changes individual files and directories in the replicated tree.
 *
 * @module
 */
import { txnText } from "../../base/id.ts";
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Operation } from "../../streams.ts";
import { readBody } from "../http/body.ts";
import { type Condition, conditionOf, etagOf, isFresh } from "../http/condition.ts";
import { readEntries } from "../http/listing.ts";
import { mustRepeat } from "../repeated_change.ts";
import { type Call, json, type Route, route } from "../route.ts";
import type { TreeEntry } from "../node/running_node.ts";
import { ENTRY } from "../schemas.ts";
import { mustOwn, propose, writeWhole } from "../transact.ts";
import { decodeTreePath, rawBelow } from "../tree_path.ts";
import type { JsonReply } from "../http/first_answers.ts";

const PREFIX = "/v1/config";
const READ = z.strictObject({ read: z.enum(["local", "quorum"]).default("local") });
const PUT_QUERY = z.strictObject({ type: z.enum(["file", "directory"]).default("file") });
const CHANGED = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.change/1"),
    txn_id: z.string(),
    version: z.int(),
    crc32: z.int(),
  })
);
/** The JSON listing of a directory. */
export const LISTING = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.listing/1"),
    path: z.string(),
    version: z.int().nullable(),
    entries: z.array(ENTRY),
  })
);
const NEW_VERSION = { ETag: "The version that this change has made" };
const CONDITION_HEADERS = {
  "If-Match":
    'The ETag that was read ("412"), or * for any version; required to change an existing file',
  "If-None-Match": "Always *; required to create a file or directory",
};

export const configRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: `${PREFIX}/{path}`,
    summary: "Returns the content of a file, or the entries of a directory as JSON; the ETag is " +
      "the version",
    query: READ,
    headers: {
      "If-None-Match": "An ETag; the response is 304 if that version is still the newest",
    },
    answer: {
      status: 200,
      content: "application/octet-stream",
      also: LISTING,
      headers: { ETag: "The version; the root has none" },
    },
    problems: ["config.not-found", "config.bad-path", "config.no-quorum"],
    handle: readPath,
  }),
  route({
    method: "PUT",
    path: `${PREFIX}/{path}`,
    summary: "Writes a whole file, or creates a directory, in one transaction",
    query: PUT_QUERY,
    body: "bytes",
    headers: CONDITION_HEADERS,
    answer: { status: 200, content: CHANGED, mayCreate: true, headers: NEW_VERSION },
    problems: [
      ...["api.precondition-required", "config.version-mismatch", "config.no-quorum"] as const,
      ...["config.bad-path", "config.is-a-directory", "config.not-found"] as const,
      ...["config.not-a-directory", "config.too-large", "config.full"] as const,
      ...["config.guest-exists", "config.unknown-outcome", "config.decided"] as const,
      ...["config.bad-record", "storage.would-lose"] as const,
    ],
    handle: writePath,
  }),
  route({
    method: "DELETE",
    path: `${PREFIX}/{path}`,
    summary: "Removes a file or an empty directory, in one transaction",
    headers: CONDITION_HEADERS,
    answer: { status: 200, content: CHANGED, headers: NEW_VERSION },
    problems: [
      ...["api.precondition-required", "config.version-mismatch", "config.no-quorum"] as const,
      ...["config.bad-path", "config.not-found", "config.not-empty"] as const,
      "config.unknown-outcome",
    ],
    handle: removePath,
  }),
];

function pathOf(call: Pick<Call<unknown, unknown>, "request">): string {
  const raw = rawBelow(call.request.url, PREFIX);
  if (raw === null) {
    throw new ProblemError("api.no-such-route", "the path contains invalid percent-encoding");
  }
  return decodeTreePath(raw);
}

async function readPath(call: Call<z.infer<typeof READ>, unknown>): Promise<Response> {
  const path = pathOf(call);
  if (call.query.read === "quorum") await call.node.barrier();
  const content = await contentOf(call, path);
  if (content === null) throw missing(path);
  const { entry, data, entries } = content;
  const tag: Record<string, string> = entry === null ? {} : { ETag: etagOf(entry.version) };
  if (entry !== null && isFresh(call.request.headers, entry.version)) {
    return new Response(null, { status: 304, headers: tag });
  }
  if (data !== undefined) {
    const headers = { ...tag, "Content-Type": "application/octet-stream" };
    return new Response(new Uint8Array(data), { headers });
  }
  const version = entry?.version ?? null;
  return json({ schema: "pentad.listing/1", path, version, entries }, 200, tag);
}

/** Returns the content of a path and its version; null if the path does not exist. */
async function contentOf(call: Call<unknown, unknown>, path: string): Promise<Content | null> {
  const { node, request: { headers } } = call;
  for (;;) {
    const known = path === "" || !headers.has("If-None-Match") ? null : node.entry(path);
    // The client already has this version, so answer without the content.
    if (known !== null && isFresh(headers, known.version)) return { entry: known };
    // deno-lint-ignore no-await-in-loop -- repeated only if the tree has changed in between
    const [content] = path === "" ? [] : await node.contents([{ path }]);
    const { entry = null, data = null } = content ?? {};
    if (data !== null) return { entry, data };
    if (entry === null && path !== "") return null;
    // deno-lint-ignore no-await-in-loop
    const listing = await node.listing(path);
    // A file has replaced the directory after its entry was read, so start again.
    if (listing === null) continue;
    // deno-lint-ignore no-await-in-loop
    const entries = await readEntries(listing);
    const after = path === "" ? null : node.entry(path);
    // Respond only if the directory's version did not change while it was being listed. Otherwise
    // the client could use the returned version to overwrite a change that it never saw.
    if (after?.version === entry?.version) return { entry, entries };
  }
}

interface Content {
  /** The version and other properties of the path; null for the root. */
  readonly entry: TreeEntry | null;
  readonly data?: Uint8Array;
  readonly entries?: readonly TreeEntry[];
}

async function writePath(call: Call<z.infer<typeof PUT_QUERY>, unknown>): Promise<JsonReply> {
  const path = mustBeBelowRoot(pathOf(call));
  const directory = call.query.type === "directory";
  const data = await readBody(call.request, call.bodyMs);
  if (directory && data.length > 0) {
    throw new ProblemError("api.bad-request", "a directory cannot have content");
  }
  const stated = conditionOf(call.request.headers);
  // A directory cannot be overwritten, so its default precondition is that it must not exist.
  const condition: Condition = directory && stated.kind === "none" ? { kind: "absent" } : stated;
  if (condition.kind === "none") throw unconditional(path, call.node.entry(path));
  if (directory && condition.kind !== "absent") {
    throw new ProblemError("api.bad-request", "a directory can be created, but not replaced");
  }
  const isDirectory = () => !directory && call.node.entry(path)?.kind === "directory";
  // Create the error only when needed: capturing its stack trace takes longer than the rest of this
  // function.
  const taken = () => new ProblemError("config.is-a-directory", `"${path}" is a directory`);
  const create = condition.kind === "absent";
  if (!create && isDirectory()) throw taken();
  const operations: readonly Operation[] = directory
    ? [{ op: "mkdir", path }]
    : writeWhole(path, data, !create);
  try {
    return await change(call, { path, condition, operations, status: create ? 201 : 200 });
  } catch (error) {
    // Check whether the path is a directory only after the write has failed. Creating a file
    // usually succeeds, so this saves a call to the node.
    throw create && isDirectory() ? taken() : error;
  }
}

async function removePath(call: Call<unknown, unknown>): Promise<JsonReply> {
  const path = mustBeBelowRoot(pathOf(call));
  const condition = conditionOf(call.request.headers);
  const entry = await newestEntry(call, path);
  // The file may be missing because an earlier attempt of this request removed it. If so, propose
  // the removal again: the cluster recognizes the request ID and repeats the outcome.
  if (entry === null && !call.mayBeRetry) throw missing(path);
  if (condition.kind === "none") throw unconditional(path, entry);
  if (condition.kind === "absent") {
    throw new ProblemError(
      "api.bad-request",
      "If-None-Match cannot be used when removing a path",
    );
  }
  const operations: readonly Operation[] = [
    entry?.kind === "directory" ? { op: "rmdir", path } : { op: "remove", path },
  ];
  return await change(call, { path, condition, operations, status: 200 });
}

/**
 * Returns the metadata of a file or directory; null if the path does not exist. This node's copy of
 * the tree may be out of date, so if the path is missing, the node catches up with the cluster and
 * checks again.
 */
async function newestEntry(
  { node }: Call<unknown, unknown>,
  path: string,
): Promise<TreeEntry | null> {
  const entry = node.entry(path);
  if (entry !== null) return entry;
  await node.barrier();
  return node.entry(path);
}

interface PathChange {
  readonly path: string;
  readonly condition: Condition;
  readonly operations: readonly Operation[];
  readonly status: number;
}

/**
 * Proposes a change to a path. The client's precondition (If-Match or If-None-Match) is checked not
 * here but when the transaction is applied. A retry therefore gets the outcome of the first
 * attempt, even though that attempt has changed the path.
 */
async function change(call: Call<unknown, unknown>, asked: PathChange): Promise<JsonReply> {
  const { path, condition, operations, status } = asked;
  const expect = condition.kind === "version"
    ? [{ path, version: condition.version }]
    : condition.kind === "absent"
    ? [{ path, version: 0 }]
    : [];
  const applied = call.mayBeRetry ? call.node.stamp().version : 0;
  const { index, crc32 } = await propose(call, { expect, operations });
  if (index <= applied) await mustRepeat(call.node, index, operations);
  // This comes second, so that a request that the history refutes cannot claim the transaction.
  if (call.mayBeRetry) await mustOwn(call, index);
  // No value needs escaping, and `JSON.stringify` would add to the cost of every write.
  const values = `"txn_id":"${txnText(index)}","version":${index},"crc32":${crc32}`;
  return { text: `{"schema":"pentad.change/1",${values}}\n`, status, etag: etagOf(index) };
}

function mustBeBelowRoot(path: string): string {
  if (path !== "") return path;
  throw new ProblemError("config.bad-path", "the root directory cannot be changed");
}

function missing(path: string): ProblemError {
  return new ProblemError(
    "config.not-found",
    `there is no file or directory "${path}" on this node`,
  );
}

function unconditional(path: string, entry: TreeEntry | null): ProblemError {
  const why = entry === null
    ? `"${path}" does not exist yet: send If-None-Match: * to create it`
    : `"${path}" already exists, with version ${entry.version}`;
  return new ProblemError("api.precondition-required", why);
}

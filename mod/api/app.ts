/**
 * The local HTTP API as a function from request to response. It uses the node only through an
 * interface, so tests need no server: `createApp(node).request("/v1/status")`.
 *
 * @module
 */
import { Hono } from "hono";
import { encodeText, toHex } from "../base/codec/bytes.ts";
import { type Problem, problem, ProblemError } from "../base/problem/problem.ts";
import { equalSecrets, sha256 } from "../base/codec/seal.ts";
import { LOGIN_NAME } from "../console/state/logins.ts";
import { CommittedRequests, fingerprintOf } from "./committed_requests.ts";
import type { HostCheck } from "./diagnosis/host_check.ts";
import { withAbsentVoters } from "./http/absent_voters.ts";
import { accepts } from "./http/accept.ts";
import { BODY_LIMIT_MS, peekBody, readJson, readQuery } from "./http/body.ts";
import { mustMatchResponse, refuseUnknownCondition } from "./http/condition.ts";
import { nameOf, withEffect } from "./http/effect.ts";
import { EventPieces } from "./http/event_pieces.ts";
import { FirstAnswers, type JsonReply } from "./http/first_answers.ts";
import { noRoute } from "./http/no_route.ts";
import { readerFault } from "./http/readers.ts";
import { openapi } from "./openapi.ts";
import { OperationRunner } from "./operations/runner.ts";
import { problemOf, problemResponse } from "./http/problem_json.ts";
import {
  type Call,
  json,
  JSON_TYPE,
  mediaTypesOf,
  NOTHING,
  type Route,
  route,
  type Shared,
} from "./route.ts";
import { ROUTES } from "./routes/all.ts";
import type { RunningNode, Stamp } from "./node/running_node.ts";

/**
 * An idle event stream gets a keepalive at this interval, which keeps the connection open.
 */
const KEEP_ALIVE_MS = 15_000;
/**
 * If the client of an event stream accepts no data for this long, the server disconnects it: the
 * client is either gone or will never catch up.
 */
const STALL_MS = 60_000;
/**
 * Version of the API in its OpenAPI document; `pentad version` shows the version of the executable.
 */
const API_VERSION = "1";
/**
 * Maximum number of concurrent write requests. Read requests are never refused, so `pentad
 * status` answers under any load.
 */
export const CHANGES_MAX = 128;
const REASON_CHARACTERS_MAX = 200;
const NO_PARAMETERS = {};
const REQUEST_ID = /^[0-9a-f]{16}$/;

export interface AppOptions {
  /**
   * The token that every TCP request must contain. Absent on a Unix socket, where file permissions
   * decide who may send requests.
   */
  readonly token?: string;
  /** An optional token for TCP clients that may send read requests only. */
  readonly readToken?: string | undefined;
  /** True if no client may change anything. */
  readonly readOnly?: boolean;
  /** Identifies this run of the daemon in event IDs; random unless given. */
  readonly incarnation?: string;
  /** A signal that is aborted when the HTTP server closes. */
  readonly stopping?: AbortSignal;
  /** Shared by all sockets of a daemon. */
  readonly runner?: OperationRunner;
  readonly keepAliveMs?: number;
  /** The client of an event stream is disconnected if it accepts no data for this long. */
  readonly stallMs?: number;
  /** A request is refused if its body takes longer than this to arrive. */
  readonly bodyMs?: number;
  /** Shared by all sockets of a daemon. */
  readonly hostCheck?: HostCheck | null;
}

/** Creates the API of a node. */
export function createApp(node: RunningNode, options: AppOptions = {}): Hono {
  const { token, stopping = new AbortController().signal } = options;
  const incarnation = options.incarnation ?? toHex(crypto.getRandomValues(new Uint8Array(4)));
  const shared: Shared = {
    node,
    incarnation,
    pieces: new EventPieces(node, incarnation),
    author: token === undefined ? "root" : "token",
    stopping,
    keepAliveMs: options.keepAliveMs ?? KEEP_ALIVE_MS,
    bodyMs: options.bodyMs ?? BODY_LIMIT_MS,
    stallMs: options.stallMs ?? STALL_MS,
    committed: new CommittedRequests(),
    answers: new FirstAnswers(),
    runner: options.runner ?? new OperationRunner(node, stopping),
    hostCheck: options.hostCheck ?? null,
    streams: 0,
    watchers: 0,
    changes: 0,
  };
  const app = new Hono();
  if (token !== undefined || options.readOnly === true) {
    app.use("*", async (context, next) => {
      const { method, path, raw } = context.req;
      const fault = accessFault(raw.headers.get("Authorization"), options) ??
        (mayChange(raw.headers.get("Authorization"), options) ? null : readerFault(method, path));
      if (fault !== null) throw new ProblemError(fault.code, fault.why);
      await next();
    });
  }
  const routes = allRoutes();
  for (const each of routes) {
    const path = each.path.replace(/\/\{path\}$/, "/*").replace(/\{(\w+)\}/g, ":$1");
    const hasParameters = path.includes(":");
    app.on(each.method, path, async (context) => {
      const began = performance.now();
      const parameters = hasParameters ? context.req.param() : NO_PARAMETERS;
      const answer = await handle(each, { request: context.req.raw, parameters }, shared);
      return mark(answer, () => node.stamp(each.stampAgeMs ?? performance.now() - began));
    });
  }
  app.notFound((context) => {
    const { method, path, raw } = context.req;
    return mark(noRoute({ method, path }, routes, safeRequestId(raw)), () => node.stamp());
  });
  app.onError((error, context) => {
    const failure = withAbsentVoters(problemOf(error), () => node.overview().nodes);
    return mark(problemResponse(failure, safeRequestId(context.req.raw)), () => node.stamp());
  });
  return app;
}

/** All routes, including the one that returns the OpenAPI document. */
export function allRoutes(): readonly Route[] {
  const all: readonly Route[] = [
    ...ROUTES,
    route({
      method: "GET",
      path: "/v1/openapi.json",
      summary: "Returns this OpenAPI document",
      answer: { status: 200, content: "application/json" },
      handle: () => json(openapi(all, API_VERSION)),
    }),
  ];
  return all;
}

async function handle(
  each: Route,
  { request, parameters }: Pick<Call<unknown, unknown>, "request" | "parameters">,
  shared: Shared,
): Promise<Response | JsonReply> {
  const { id: requestId, own: mayBeRetry } = requestIdOf(request);
  const query = readQuery(request.url, each.query ?? NOTHING);
  mustAccept(request, each);
  const reason = reasonOf(request);
  const weight = each.method === "GET" ? 0 : 1;
  if (weight > 0 && each.headers?.["If-Match"] === undefined) refuseUnknownCondition(request);
  if (weight > 0 && shared.changes >= CHANGES_MAX) {
    throw new ProblemError("api.busy", `${CHANGES_MAX} changes are already in progress`);
  }
  shared.changes += weight;
  try {
    const body = each.body === undefined || each.body === "bytes"
      ? undefined
      : await readJson(request, each.body, shared.bodyMs);
    const { node, incarnation, stopping, keepAliveMs, bodyMs, stallMs, pieces } = shared;
    return await carryOut(each, {
      node,
      incarnation,
      author: weight === 0 ? shared.author : authorOf(request, shared.author),
      stopping,
      keepAliveMs,
      bodyMs,
      stallMs,
      pieces,
      shared,
      request,
      parameters,
      requestId,
      mayBeRetry,
      reason: reason ?? (weight === 0 ? "" : nameOf(each, { request, parameters, body })),
      effect: {},
      query,
      body,
    });
  } finally {
    shared.changes -= weight;
  }
}

/** Calls a route's handler, unless the request repeats a change that has been answered. */
async function carryOut(each: Route, call: Call<unknown, unknown>): Promise<Response | JsonReply> {
  const { request } = call;
  if (each.method === "GET") {
    const answer = await each.handle(call);
    if (answer instanceof Response) await mustMatchResponse(request, answer);
    return answer;
  }
  if (!call.mayBeRetry) return await withEffect(each, call);
  const raw = each.body === "bytes" ? await peekBody(request, call.bodyMs) : undefined;
  // The key alone does not identify a request: a dry run and the change after it may share one.
  const key = `${call.requestId} ${await fingerprintOf(call, raw)}`;
  return await call.shared.answers.answer(key, () => withEffect(each, call));
}

function mustAccept(request: Request, each: Route): void {
  const header = request.headers.get("accept");
  if (header === null || accepts(header, mediaTypesOf(each))) return;
  throw new ProblemError(
    "api.not-acceptable",
    `the response is available only as ${mediaTypesOf(each).join(" or ")}`,
  );
}

/**
 * Returns the ID of the request: the client's `Idempotency-Key`, which stays the same in a retry,
 * or else a new ID. `X-Request-Id` is not used, because clients and proxies reuse its value for
 * different requests, and a second change with the same ID would be dropped as a duplicate.
 */
function requestIdOf(request: Request): { id: string; own: boolean } {
  const given = request.headers.get("Idempotency-Key");
  if (given === null) return { id: randomId(), own: false };
  if (REQUEST_ID.test(given)) return { id: given, own: true };
  throw new ProblemError("api.bad-request", "a request id must be 16 lower-case hex digits");
}

function safeRequestId(request: Request): string {
  try {
    return requestIdOf(request).id;
  } catch {
    return randomId();
  }
}

/** Random hex digits for the next request IDs; fetching 8 bytes costs as much as fetching 512. */
let randomDigits = "";

function randomId(): string {
  if (randomDigits === "") randomDigits = toHex(crypto.getRandomValues(new Uint8Array(512)));
  const id = randomDigits.slice(0, 16);
  randomDigits = randomDigits.slice(16);
  return id;
}

/**
 * Returns who asks for a change. The console names its login in a header. Only root, on the Unix
 * socket, is believed: it could write any history anyway.
 */
function authorOf(request: Request, client: string): string {
  const login = request.headers.get("Pentad-Login");
  if (login === null) return client;
  if (client !== "root") throw new ProblemError("api.socket-only", "the header Pentad-Login");
  if (LOGIN_NAME.test(login)) return `console:${login}`;
  throw new ProblemError("api.bad-request", "Pentad-Login must be the name of a login");
}

function reasonOf(request: Request): string | null {
  const given = request.headers.get("Pentad-Reason");
  if (given === null) return null;
  if (given.length <= REASON_CHARACTERS_MAX && !/\p{Cc}/u.test(given)) return given;
  throw new ProblemError(
    "api.bad-request",
    "Pentad-Reason must be one line of at most 200 characters",
  );
}

/** The options that control a client's access. */
type Access = Pick<AppOptions, "token" | "readToken" | "readOnly">;

/**
 * Returns null if an `Authorization` header grants at least read access, and otherwise the reason
 * why it is rejected.
 */
export function accessFault(header: string | null, { token, readToken }: Access): Problem | null {
  if (token === undefined) return null;
  const fault = tokenFault(header, token);
  if (fault === null || readToken === undefined) return fault;
  return tokenFault(header, readToken) === null ? null : fault;
}

function mayChange(header: string | null, { token, readOnly = false }: Access): boolean {
  return !readOnly && (token === undefined || tokenFault(header, token) === null);
}

/**
 * Returns null if an `Authorization` header matches the token, and otherwise the reason why it does
 * not. Compares digests, so that the duration of the comparison reveals neither the length nor the
 * content of the token.
 */
function tokenFault(header: string | null, token: string): Problem | null {
  const sent = /^Bearer +(\S+) *$/i.exec(header ?? "")?.[1];
  if (sent !== undefined) {
    if (equalSecrets(sha256(encodeText(sent)), sha256(encodeText(token)))) return null;
  }
  const why = sent === undefined
    ? "the request contains no token"
    : "the token does not match the one in the settings";
  return problem("api.unauthorized", why);
}

/**
 * Adds headers that say which node answered, whether the node has a quorum, and which version of
 * the configuration it has.
 */
function mark(answer: Response | JsonReply, stamp: () => Stamp): Response {
  if (!(answer instanceof Response)) {
    const headers = stampHeaders(stamp);
    headers.ETag = answer.etag;
    headers["Content-Type"] = JSON_TYPE;
    return new Response(answer.text, { status: answer.status, headers });
  }
  // A client without a valid token learns nothing about the node.
  if (answer.status === 401) return answer;
  for (const [name, text] of Object.entries(stampHeaders(stamp))) answer.headers.set(name, text);
  return answer;
}

function stampHeaders(stamp: () => Stamp): Record<string, string> {
  try {
    const { node, quorate, version } = stamp();
    return {
      "Pentad-Node": node ?? "-",
      "Pentad-Quorate": String(quorate),
      "Pentad-Config-Version": String(version),
    };
  } catch {
    // The node's status is unavailable. That must not fail the request, because the status headers
    // are only informational.
    return { "Pentad-Node": "-" };
  }
}

/** Passes an admitted request on to the API, and its response back. @module */
import { readBody } from "../../api/http/body.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Role } from "../state/logins.ts";
import type { Api, ApiRequest, Session } from "./gate.ts";
import { Reply } from "./responses.ts";
import { SharedReads } from "./shared_reads.ts";
import { filterJson, filterLine } from "./viewer_filter.ts";

/** No other header of a client reaches the API; above all not `Pentad-Login`. */
const REQUEST_HEADERS = [
  "Accept",
  "Content-Type",
  "If-Match",
  "If-None-Match",
  "Idempotency-Key",
  "Last-Event-ID",
  "Pentad-Reason",
  "Pentad-Command",
];
const RESPONSE_HEADER = /^(content-type|etag|location|link|retry-after|pentad-.*)$/;
const STREAM_PATH = /^\/v1\/(events|capture|ha\/resources\/[^/]+\/logs)$/;
const SIMULATION_PATH = /^\/v1\/(simulate|nodes\/[^/]+\/ok-to-stop)$/;
/** This document is the same in every cluster, so it needs no filter. */
const OPENAPI_PATH = "/v1/openapi.json";

/**
 * How many requests of each kind may be open at the daemon. Each role has its own share, and
 * together they leave the command line room in the daemon's limits.
 */
export const OPEN_MAX = {
  view: { request: 16, stream: 16, simulation: 1 },
  change: { request: 64, stream: 16, simulation: 4 },
} as const;
type Kind = keyof typeof OPEN_MAX[Role];

const SHARED_READ_MS = 30_000;
/** Longer than any request takes; the longest one fetches a container's image. */
const REQUEST_MS = 1_800_000;
/** An open stream checks at this interval whether its session has ended. */
const RECHECK_MS = 2000;

/** A request that may be passed on. */
export interface Admitted {
  readonly request: Request;
  readonly url: URL;
  readonly session: Session;
  /** True if a viewer may use the route. */
  readonly isView: boolean;
  /** Throws if the session has ended since. */
  recheck(): Promise<unknown>;
}

export class Forwarder {
  readonly #api: Api;
  readonly #reads = new SharedReads<Reply>(() => performance.now());
  readonly #open = new Map<string, number>();

  constructor(api: Api) {
    this.#api = api;
  }

  async forward(admitted: Admitted): Promise<Response> {
    const { request, url: { pathname, search }, session, isView } = admitted;
    if (STREAM_PATH.test(pathname)) return await this.#stream(admitted);
    const path = pathname + search;
    const reply = request.method === "GET" && isView
      ? await this.#reads.get(`${session.role} ${path}`, () => this.#ask(admitted, true))
      : await this.#ask(admitted, false).finally(() => {
        if (request.method !== "GET" && !isView) this.#reads.forget();
      });
    return await reply.responseTo(request);
  }

  /** The daemon goes on if the client hangs up, so the request keeps its place until it has ended. */
  async #ask(admitted: Admitted, isShared: boolean): Promise<Reply> {
    const { request, url: { pathname }, session: { role } } = admitted;
    const release = this.#take(role, SIMULATION_PATH.test(pathname) ? "simulation" : "request");
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), isShared ? SHARED_READ_MS : REQUEST_MS);
    try {
      const response = await this.#api({
        ...apiRequestOf(admitted, late.signal),
        ...(isShared && { headers: {} }),
        body: request.method === "GET" ? undefined : await readBody(request),
      });
      const bytes = role === "view" && response.ok && pathname !== OPENAPI_PATH
        ? encodeText(filterJson(await response.text()))
        : await response.bytes();
      return new Reply(bytes, response.status, headersOf(response));
    } catch (error) {
      if (!late.signal.aborted) throw error;
      throw new ProblemError("node.timeout", "the daemon has not answered", { cause: error });
    } finally {
      clearTimeout(timer);
      release();
    }
  }

  async #stream(admitted: Admitted): Promise<Response> {
    const { request, url, session: { role } } = admitted;
    if (role === "view" && url.pathname === "/v1/capture") mustAskForLines(url);
    const release = this.#take(role, "stream");
    const ended = new AbortController();
    const timer = setInterval(() => admitted.recheck().catch(() => ended.abort()), RECHECK_MS);
    const end = () => {
      clearInterval(timer);
      release();
    };
    try {
      const signal = AbortSignal.any([request.signal, ended.signal]);
      const response = await this.#api(apiRequestOf(admitted, signal));
      const body = response.body ?? ReadableStream.from<Uint8Array>([]);
      const shown = role === "view" && response.ok ? filterLines(body) : body;
      const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
      shown.pipeTo(writable, { signal }).then(end, end);
      return new Response(readable, { status: response.status, headers: headersOf(response) });
    } catch (error) {
      end();
      throw error;
    }
  }

  /** Takes a place, and returns the function that gives it back. */
  #take(role: Role, kind: Kind): () => void {
    const key = `${role} ${kind}`;
    const count = (by: number) => void this.#open.set(key, (this.#open.get(key) ?? 0) + by);
    const most = OPEN_MAX[role][kind];
    if ((this.#open.get(key) ?? 0) >= most) {
      throw new ProblemError(
        "api.busy",
        `the console has reached its limit of ${most} open ${kind}s`,
      );
    }
    count(1);
    return () => count(-1);
  }
}

function apiRequestOf({ request, url, session }: Admitted, signal: AbortSignal): ApiRequest {
  const headers: Record<string, string> = {};
  for (const name of REQUEST_HEADERS) {
    const value = request.headers.get(name);
    if (value !== null) headers[name] = value;
  }
  if (session.name !== null) headers["Pentad-Login"] = session.name;
  return { method: request.method, path: url.pathname + url.search, headers, signal };
}

function headersOf({ headers }: Response): Record<string, string> {
  return Object.fromEntries([...headers].filter(([name]) => RESPONSE_HEADER.test(name)));
}

/** Packets cannot be filtered. */
function mustAskForLines({ searchParams }: URL): void {
  if (searchParams.getAll("format").join() === "lines") return;
  throw new ProblemError("console.view-only", "a viewer may capture only with format=lines");
}

function filterLines(body: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> {
  const decoder = new TextDecoder();
  let rest = "";
  return body.pipeThrough(
    new TransformStream({
      transform(chunk, controller) {
        const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
        rest = lines.pop() ?? "";
        if (lines.length > 0) {
          controller.enqueue(encodeText(lines.map(filterLine).join("\n") + "\n"));
        }
      },
    }),
  );
}

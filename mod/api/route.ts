/**
 * Describes a route as data: its input, its response and its problems. Both the HTTP server and the
 * OpenAPI document are generated from these descriptions, so neither can have a route that the
 * other lacks.
 *
 * @module
 */
import * as z from "zod";
import type { ProblemCode } from "../base/problem/problem.ts";
import type { TextUpdate } from "../operations/files/resource_edits.ts";
import type { CommittedRequests } from "./committed_requests.ts";
import type { HostCheck } from "./diagnosis/host_check.ts";
import type { EventPieces } from "./http/event_pieces.ts";
import type { FirstAnswers, JsonReply } from "./http/first_answers.ts";
import type { RunningNode } from "./node/running_node.ts";
import type { OperationRunner } from "./operations/runner.ts";

/** The media type of JSON: RFC 8259 section 11. */
export const JSON_TYPE = "application/json";

/** Data that all requests to one instance of the API share. */
export interface Shared {
  readonly node: RunningNode;
  /** Identifies this run of the daemon in event IDs. */
  readonly incarnation: string;
  /** The author of the transactions that clients request. */
  readonly author: string;
  /** Aborted when the server closes, which ends open event streams. */
  readonly stopping: AbortSignal;
  readonly keepAliveMs: number;
  /** A request is refused if its body takes longer than this to arrive. */
  readonly bodyMs: number;
  /** The client of an event stream is disconnected if it accepts no data for this long. */
  readonly stallMs: number;
  /** Formats chunks of the event log, and shares them between all readers. */
  readonly pieces: EventPieces;
  readonly committed: CommittedRequests;
  readonly answers: FirstAnswers;
  readonly runner: OperationRunner;
  /** Null if the API is served from files. */
  readonly hostCheck: HostCheck | null;
  /** Number of open streams of the event log. */
  streams: number;
  /** Number of open streams of changes to the replicated tree. */
  watchers: number;
  /** Number of change requests in progress. */
  changes: number;
}

/** One validated request. */
export interface Call<Query, Body> extends
  Omit<
    Shared,
    "committed" | "answers" | "runner" | "hostCheck" | "streams" | "watchers" | "changes"
  > {
  readonly shared: Shared;
  readonly request: Request;
  readonly parameters: Readonly<Record<string, string>>;
  readonly query: Query;
  readonly body: Body;
  /** ID of the request: 16 hex digits, from the client or generated here. */
  readonly requestId: string;
  /** True if the client chose the request ID itself, so that this may be a retry. */
  readonly mayBeRetry: boolean;
  /** The client's reason for a change, which the history records. */
  readonly reason: string;
  /** A handler that may leave everything as it is says here what happened. */
  readonly effect: { changed?: boolean };
  /** Called with the files that `updateFile` is about to write; a preview throws here. */
  readonly beforeWrite?: (files: readonly TextUpdate[]) => void;
}

/**
 * The node's thread regularly sends its status to the API thread. Unless the node's thread hangs,
 * the latest status is never older than this many milliseconds.
 */
export const REPORTED_MS = 3000;

/** The declaration of a route; `Query` and `Body` are the types that its schemas produce. */
export interface RouteSpec<Query extends z.ZodType, Body extends z.ZodType> {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** The path in OpenAPI notation; `{path}` at the end stands for any number of segments. */
  readonly path: string;
  readonly summary: string;
  readonly query?: Query;
  /**
   * The schema of the request body. The value `"bytes"` means that the handler reads the body
   * itself. If this field is absent, the request has no body.
   */
  readonly body?: Body | "bytes";
  /**
   * The request headers that the handler reads, with their descriptions. Unless `If-Match` is among
   * them, a change that has a precondition is refused.
   */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * Status and content of a successful response; the content is a schema for JSON, or a media type.
   */
  readonly answer: {
    readonly status: number;
    readonly content: z.ZodType | string;
    /** A second form that this route can respond with, instead of `content`. */
    readonly also?: z.ZodType | string;
    /** The headers that the handler sets, with their descriptions. */
    readonly headers?: Readonly<Record<string, string>>;
    /** True if the same content comes with status 202 while an operation goes on. */
    readonly mayContinue?: boolean;
    /** If the response is a stream: the schema of the data of one event, or of one line. */
    readonly items?: z.ZodType;
    /** True if the same content comes with status 201 when the request has created something. */
    readonly mayCreate?: boolean;
  };
  /**
   * Maximum age, in milliseconds, of the node status in the response headers; by default, the
   * status is no older than the request. Set it to {@link REPORTED_MS} to use the cached status, so
   * that the response need not wait for the node's thread.
   */
  readonly stampAgeMs?: number;
  /** True for a request other than GET that never changes the cluster, such as a test. */
  readonly changesNothing?: true;
  /** Problems that this route may report, in addition to those common to all routes. */
  readonly problems?: readonly ProblemCode[];
  handle(call: Call<z.infer<Query>, z.infer<Body>>): Promise<Response | JsonReply> | Response;
}

/** A route with its query and body types erased, so that all routes fit in one list. */
export type Route = RouteSpec<z.ZodType, z.ZodType>;

/**
 * Declares a route. Returns its argument, and exists only so that the handler's query and body
 * types are inferred.
 */
export function route<Query extends z.ZodType = z.ZodObject, Body extends z.ZodType = z.ZodObject>(
  spec: RouteSpec<Query, Body>,
): Route {
  return spec as unknown as Route;
}

/** The media types of a route's responses. */
export function mediaTypesOf({ answer: { content, also } }: Route): string[] {
  const forms = also === undefined ? [content] : [content, also];
  return forms.map((form) => typeof form === "string" ? form : JSON_TYPE);
}

/** A query or a body without any fields. */
export const NOTHING = z.strictObject({});

/** The field `warnings` of a route that goes ahead in spite of a risk; see `operations/warnings.ts`. */
export const WARNINGS = z.lazy(() =>
  z.array(z.strictObject({ code: z.string(), why: z.string() })).meta({
    description: "Risks for which the corresponding command would have refused the request",
  })
);

/** The response to a change when there is nothing else to report. */
export const DONE = z.strictObject({
  schema: z.literal("pentad.done/1"),
  done: z.literal(true),
  warnings: WARNINGS.optional(),
  operation: z.string().optional().describe("The operation in which a move waits for running jobs"),
});

/** Returns an HTTP response that contains `value` as JSON. */
export function json(
  value: unknown,
  status = 200,
  headers: Readonly<Record<string, string>> = {},
): Response {
  const text = JSON.stringify(value) + "\n";
  return new Response(text, { status, headers: { ...headers, "Content-Type": JSON_TYPE } });
}

/** Returns the response that {@link DONE} describes. */
export function done(status = 200): Response {
  return json({ schema: "pentad.done/1", done: true }, status);
}

/**
 * `/v1/ha/resources/{id}/reload` and `/logs`, which also take the ID of a group. Both pass on what a
 * service has printed, so read-only clients may use neither, and nothing of it is stored.
 *
 * @module
 */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { isThere } from "../../explain/mod.ts";
import { isTooOld, LOG_LINES_MAX, mustTakeCalls } from "../../operations/control/calls.ts";
import { SSE_HEADERS, sseStream } from "../http/sse_reader.ts";
import type { RunningNode } from "../node/running_node.ts";
import { type Call, json, type Route, route } from "../route.ts";
import { STREAMS_MAX } from "../routes/events.ts";
import { LogStream } from "./log_stream.ts";
import { nodesOf, type Place, resourcesNamed } from "./places.ts";
import { reload } from "./reload.ts";
import { type LogRange, RemoteLog } from "./remote_log.ts";

const LINES_DEFAULT = 100;
const PLACE = { id: z.string(), node: z.string() };
const NODE = z.string().max(100).optional();
const PROBLEMS = [
  "ha.no-such-resource",
  "ha.no-such-node",
  "ha.node-too-old",
  "ha.node-silent",
  "join.not-a-member",
] as const;

const LOG_QUERY = z.strictObject({
  lines: z.string().regex(/^\d{1,5}$/, "must be a whole number").transform(Number)
    .pipe(z.int().min(0).max(LOG_LINES_MAX)).default(LINES_DEFAULT)
    .meta({ description: "How many of the last lines of each log to begin with" }),
  follow: z.enum(["true", "false"]).default("false").meta({
    description: "Keep sending new lines, from whichever node runs the resource",
  }),
  node: NODE.meta({ description: "Read only the log on this node" }),
});

const LOG_ITEM = z.lazy(() =>
  z.union([
    z.strictObject({ id: z.string(), node: z.string().nullable(), text: z.string() }).meta({
      id: "LogItem",
      description: 'An event of type "line"; a "notice" that the resource has moved or stopped; ' +
        'or a "gap" in which lines may be missing. Control characters are written as \\xNN',
    }),
    z.strictObject({ logs: z.array(z.strictObject(PLACE)) }).meta({
      id: "LogsBegin",
      description: 'The first event, of type "begin"',
    }),
  ])
);

export const controlRoutes: readonly Route[] = [
  route({
    method: "POST",
    path: "/v1/ha/resources/{id}/reload",
    summary: "Makes a resource, or each member of a group that can, read its configuration again",
    body: z.strictObject({ node: NODE.meta({ description: "Only the instance on this node" }) }),
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.reload/1"),
          reloaded: z.array(z.strictObject({ ...PLACE, output: z.string() })),
          skipped: z.array(z.strictObject({ ...PLACE, why: z.string() })),
        })
      ),
    },
    problems: [...PROBLEMS, "ha.no-reload", "ha.reload-failed"],
    async handle({ node, parameters: { id = "" }, body }) {
      return json({ schema: "pentad.reload/1", ...await reload(node, id, body.node) });
    },
  }),
  route({
    method: "GET",
    path: "/v1/ha/resources/{id}/logs",
    summary: "Streams what a resource, or each member of a group, has logged on its node",
    query: LOG_QUERY,
    answer: { status: 200, content: "text/event-stream", items: LOG_ITEM },
    problems: [...PROBLEMS, "ha.no-logs", "api.busy"],
    handle: openStream,
  }),
];

async function openStream(call: Call<z.infer<typeof LOG_QUERY>, unknown>): Promise<Response> {
  const { node, shared, query, request } = call;
  const places = await placesOf(node, call.parameters.id ?? "", query.node);
  if (request.method === "HEAD") return new Response(null, { headers: SSE_HEADERS });
  if (shared.streams >= STREAMS_MAX) {
    throw new ProblemError("api.busy", `${STREAMS_MAX} event streams are already open`);
  }
  const follow = query.follow === "true";
  const logs = await openAll(node, places, { lines: query.lines, follow, ageMs: null });
  shared.streams++;
  const done = () => shared.streams--;
  const stream = new LogStream(node, { logs, follow, moves: query.node === undefined, done });
  return new Response(sseStream(call, stream), { headers: SSE_HEADERS });
}

/** A resource that runs nowhere may have left its last words on any node. */
async function placesOf(node: RunningNode, id: string, only?: string): Promise<readonly Place[]> {
  const resources = await resourcesNamed(node, id);
  const { nodes } = node.overview();
  const all = nodes.filter((each) => isThere(each.state) && !isTooOld(each)).map(({ name }) =>
    name
  );
  const places = resources.flatMap((resource) => {
    const own = only === undefined ? nodesOf(resource) : [only];
    return (own.length > 0 ? own : all).map((name) => ({ id: resource.id, node: name }));
  });
  for (const place of places) mustTakeCalls(nodes, place.node);
  return places;
}

/** Opens the logs that can be read; throws if none can, or if one that exists cannot. */
async function openAll(
  node: RunningNode,
  places: readonly Place[],
  range: LogRange,
): Promise<readonly RemoteLog[]> {
  const opened = await Promise.allSettled(places.map(async (place) => {
    const log = new RemoteLog(node, place);
    await log.open(range);
    return log;
  }));
  const logs = opened.flatMap((each) => each.status === "fulfilled" ? [each.value] : []);
  const errors = opened.flatMap((each) => each.status === "rejected" ? [each.reason] : []);
  const hasNone = (error: unknown) =>
    error instanceof ProblemError && error.problem.code === "ha.no-logs";
  if (logs.length > 0 && errors.every(hasNone)) return logs;
  for (const log of logs) log.close();
  throw errors.find((error) => !hasNone(error)) ?? errors[0] ??
    new ProblemError("ha.node-silent", "no node is online");
}

/** `/v1/status`, and health checks for load balancers and supervisors. @module */
import * as z from "zod";
import manifest from "../../../deno.json" with { type: "json" };
import { ProblemError } from "../../base/problem/problem.ts";
import {
  briefingOf,
  findNodeWait,
  markProtecting,
  notesOf,
  protectionSummary,
  warningsOf,
} from "../../explain/mod.ts";
import type { Advice, Overview, ResourceStatus, StatusDocument } from "../../node/view.ts";
import { readItems } from "../http/listing.ts";
import { jsonWithList } from "../http/long_json.ts";
import { exporterMetrics, exporterResources } from "../metrics/exporter_names.ts";
import { EXPOSITION_TYPE, linesOf, type Metric } from "../metrics/exposition.ts";
import { nodeMetrics, resourceMetrics, warningMetrics } from "../metrics/metrics.ts";
import type { RunningNode } from "../node/running_node.ts";
import { operationStatusOf } from "../operations/status.ts";
import { haFilesForStatus } from "../ha_files.ts";
import { notificationStatusOf } from "../notify/failures.ts";
import { groupsOf } from "../resource_groups.ts";
import { json, REPORTED_MS, type Route, route, type Shared } from "../route.ts";
import { ruleRemarksOf } from "../rule_remarks.ts";
import { STATUS } from "../schemas.ts";

export const statusRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/status",
    summary: "Returns the state of the whole cluster as this node sees it; works without quorum",
    query: z.lazy(() =>
      z.strictObject({
        advice: z.stringbool().default(false).meta({
          description: "Also return what needs attention, as pentad status prints it",
        }),
      })
    ),
    answer: { status: 200, content: STATUS },
    async handle({ shared, query }) {
      const status = await wholeStatus(shared);
      const { resources, ...document } = query.advice
        ? { ...status, advice: adviceOf(status), ...briefingOf(status) }
        : status;
      return await jsonWithList(withPlaceFor(document), "resources", resources);
    },
  }),
  route({
    method: "GET",
    path: "/metrics",
    summary: "Returns the state of the cluster as metrics for Prometheus; works without quorum",
    answer: { status: 200, content: EXPOSITION_TYPE },
    async handle({ node }) {
      const overview = node.overview();
      const resources = overview.cluster === null ? [] : await resourcesById(node);
      const metrics: readonly Metric[] = [
        ...nodeMetrics(overview, manifest.version),
        warningMetrics({ ...overview, resources, ...await notificationStatusOf(node, overview) }),
        ...exporterMetrics(overview),
        ...(overview.cluster === null ? [] : resourceMetrics(resources)),
        ...exporterResources(resources),
      ];
      const text = metrics.flatMap(linesOf).join("\n") + "\n";
      return new Response(text, { headers: { "Content-Type": EXPOSITION_TYPE } });
    },
  }),
  route({
    method: "GET",
    path: "/livez",
    summary: "Returns ok while this daemon is working",
    answer: { status: 200, content: "text/plain" },
    stampAgeMs: REPORTED_MS,
    handle: ({ node }) => {
      // Check that the thread that runs the node is alive: unless that thread has sent its status
      // recently, `stamp` blocks until it responds.
      node.stamp(REPORTED_MS);
      return new Response("ok\n");
    },
  }),
  route({
    method: "GET",
    path: "/readyz",
    summary: "Returns ok while this node is a member of a cluster with a quorum and a leader",
    answer: { status: 200, content: "text/plain" },
    problems: ["join.not-a-member", "config.no-quorum"],
    handle: ({ node }) => {
      const { cluster, quorate, votes, leader } = node.overview();
      if (cluster === null) {
        throw new ProblemError("join.not-a-member", "this host is not a member of a cluster");
      }
      const { present, expected, needed } = votes;
      if (!quorate) {
        const why = `${present} of ${expected} votes are present, ${needed} needed`;
        throw new ProblemError("config.no-quorum", why);
      }
      if (leader === null) throw new ProblemError("config.no-quorum", "no leader is known");
      return new Response("ok\n");
    },
  }),
  route({
    method: "GET",
    path: "/v1/nodes",
    summary: "Lists the nodes, as this node sees them",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.nodes/1"),
          nodes: STATUS.unwrap().shape.nodes,
        })
      ),
    },
    handle: ({ node }) => json({ schema: "pentad.nodes/1", nodes: node.overview().nodes }),
  }),
];

/** Returns the whole status document. */
export async function wholeStatus(shared: Shared): Promise<StatusDocument> {
  const { node } = shared;
  const overview = node.overview();
  const [judged, files, notifications, { protecting = [], ...operations }] = await Promise.all([
    resourcesById(node),
    haFilesForStatus(node, overview),
    notificationStatusOf(node, overview),
    operationStatusOf(shared, overview),
  ]);
  const resources = markProtecting({ ...overview, resources: judged }, protecting);
  const remarks = files === null ? [] : ruleRemarksOf(files, overview);
  const ha = { ...overview.ha, ...(remarks.length > 0 && { remarks }) };
  const groups = files === null ? [] : groupsOf(files);
  const protection = protectionSummary({ resources }, findNodeWait({ ...overview, resources }));
  return {
    ...overview,
    ...(protection !== null && { protection }),
    ha,
    ...(groups.length > 0 && { groups }),
    ...notifications,
    ...operations,
    resources,
  };
}

function adviceOf(status: StatusDocument): Advice[] {
  const notes = notesOf(status).map((note) => ({ ...note, grade: "note" as const }));
  return [...warningsOf(status), ...notes];
}

async function resourcesById(node: RunningNode): Promise<ResourceStatus[]> {
  const resources = await readItems<ResourceStatus>(await node.resources());
  return resources.sort((a, b) => a.id < b.id ? -1 : 1);
}

/**
 * Adds an empty `resources` list to the status document. It reserves the key's position in the JSON
 * output; the resources are filled in later.
 */
function withPlaceFor(overview: Overview): Readonly<Record<string, unknown>> {
  const members = Object.entries(overview).flatMap(([key, value]): [string, unknown][] =>
    key === "streams" ? [[key, value], ["resources", []]] : [[key, value]]
  );
  return Object.fromEntries(members);
}

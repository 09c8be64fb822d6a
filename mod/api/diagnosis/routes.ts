/** `/v1/explain` and `/v1/check`: what went wrong, and whether anything is wrong now. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { incidentSummary } from "../../explain/incident_summary.ts";
import { foldIncident, meaningOf } from "../../explain/mod.ts";
import { codeReport, EVENTS_MAX, incidentReport, REBOOT } from "../../explain/reports.ts";
import type { PastEvent } from "../../node/view.ts";
import { type Finding, ill } from "../../explain/finding.ts";
import { checkAbilities } from "../../operations/abilities/check.ts";
import { answerOf, groundOf } from "../operations/attempt.ts";
import { haFilesOf } from "../ha_files.ts";
import type { RunningNode } from "../node/running_node.ts";
import { groupsOf } from "../resource_groups.ts";
import { json, type Route, route } from "../route.ts";
import { wholeStatus } from "../routes/status.ts";
import { PAST_EVENT } from "../schemas.ts";
import { within } from "../../host/waiting.ts";

/** Less than a client waits for the check. */
const TRIALS_MS = 25_000;

const INCIDENTS = z.lazy(() => {
  const event = z.strictObject({
    ...PAST_EVENT.unwrap().shape,
    ms: z.number().meta({ description: "When it happened, in milliseconds since 1970" }),
  }).meta({ id: "IncidentEvent" });
  const incident = z.strictObject({
    id: z.int().meta({ description: "Identifies the incident on this node" }),
    events: z.array(event),
    cause: event,
    prevention: z.array(z.string()).meta({ description: "How to prevent or shorten the next one" }),
    summary: summarySchema().optional().meta({ description: "Only with summary=true" }),
  }).meta({ id: "Incident" });
  return z.strictObject({ schema: z.literal("pentad.incidents/1"), incidents: z.array(incident) });
});

function summarySchema() {
  const { node, stream, code } = PAST_EVENT.unwrap().shape;
  const seconds = z.number().nullable();
  return z.strictObject({
    because: z.string().meta({ description: "The cause, in one sentence" }),
    moved: z.string(),
    phases: z.string(),
    timeline: z.array(z.strictObject({ ms: z.number(), node, stream, code, sentence: z.string() })),
    takeovers: z.array(z.strictObject({
      id: z.string(),
      from: z.string(),
      to: z.string(),
      ms: z.number().meta({ description: "When the last of the four phases ended" }),
      proof: z.string().nullable(),
      detect_s: seconds,
      fence_s: seconds,
      claim_s: seconds,
      start_s: seconds,
    })),
  });
}

const CODE = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.code/1"),
    code: z.string(),
    meaning: z.string().meta({ description: "The message, with placeholders instead of values" }),
    means: z.string().nullable(),
    causes: z.string().nullable(),
    remedy: z.string().nullable(),
    events: z.array(PAST_EVENT).meta({ description: "The newest events with this code" }),
    now: z.array(z.strictObject({
      grade: z.enum(["bad", "warn"]),
      code: z.string(),
      what: z.string(),
      fix: z.string(),
    })).meta({ description: "The current warnings with this code" }),
  })
);

const CHECK = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.check/1"),
    version: z.string(),
    host: z.string(),
    time_ms: z.int().meta({ description: "The host's clock, in milliseconds since 1970" }),
    findings: z.array(
      z.strictObject({
        check: z.string().meta({ description: "The name of the check; stable across versions" }),
        level: z.enum(["ok", "warn", "fail"]),
        what: z.string(),
        fix: z.string().meta({ description: "Empty if nothing is wrong" }),
      }).meta({ id: "CheckFinding" }),
    ),
  })
);

export const diagnosisRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/explain",
    summary: "Returns the newest incident that this node has recorded, with its cause; works " +
      "without quorum",
    query: z.lazy(() =>
      z.strictObject({
        subject: z.string().optional().meta({
          description: `A node, a resource, group:NAME, an incident number, or "${REBOOT}" for ` +
            "the time before this node's last start",
        }),
        list: z.stringbool().default(false).meta({ description: "All incidents, oldest first" }),
        summary: z.stringbool().default(false).meta({
          description: "Add to each incident its cause in words, its timeline and its takeovers",
        }),
        services: z.stringbool().default(false).meta({
          description:
            "In that summary, name each protected service once, instead of its resources",
        }),
      })
    ),
    answer: { status: 200, content: INCIDENTS },
    problems: ["ha.no-such-resource", "api.busy"],
    async handle({ node, query, shared }) {
      const members = await membersOf(node, query.subject);
      const report = incidentReport(await eventsOf(node), query, members);
      if (!query.summary) return json(report);
      const status = query.services ? await wholeStatus(shared) : null;
      const incidents = report.incidents.map((each) => ({
        ...each,
        summary: incidentSummary(status === null ? each : foldIncident(each, status)),
      }));
      return json({ ...report, incidents });
    },
  }),
  route({
    method: "GET",
    path: "/v1/explain/{code}",
    summary: "Explains the code of an error, a warning or an event, and says where it has occurred",
    answer: { status: 200, content: CODE },
    problems: ["api.no-such-route", "api.busy"],
    async handle({ node, shared, parameters: { code = "" } }) {
      const { meaning } = meaningOf(code) ?? {};
      if (meaning === undefined) {
        throw new ProblemError("api.no-such-route", `there is no code "${code.slice(0, 80)}"`);
      }
      // Load the explanations on demand, because they are long.
      const { explanationOf } = await import("../../explain/codes/mod.ts");
      const [events, status] = await Promise.all([eventsOf(node), wholeStatus(shared)]);
      return json(codeReport({ code, meaning, explanation: explanationOf(code) }, events, status));
    },
  }),
  route({
    method: "GET",
    path: "/v1/check",
    summary:
      "Checks this host and its cluster, with a remedy for each problem; takes a few seconds",
    answer: { status: 200, content: CHECK },
    problems: ["node.timeout", "node.stopped"],
    async handle({ node, shared: { hostCheck } }) {
      if (hostCheck === null) throw new ProblemError("node.offline", "there is no host to check");
      const [report, tried] = await Promise.all([hostCheck.run(), tryAbilities(node)]);
      // The check may have begun before this request, and clients compare the time with theirs.
      return json({ ...report, findings: [report.findings, tried].flat(), time_ms: Date.now() });
    },
  }),
];

async function tryAbilities(node: RunningNode): Promise<readonly Finding[]> {
  const slow = ill(
    "warn",
    "trial",
    "the trial of ports and volumes takes too long",
    "look for a disk that hangs",
  );
  try {
    return await within(TRIALS_MS, answerOf(node, checkAbilities(await groundOf(node)))) ?? [slow];
  } catch (error) {
    // The other findings say that this is no member, or that a file is damaged.
    if (error instanceof ProblemError) return [];
    throw error;
  }
}

async function eventsOf(node: RunningNode): Promise<readonly PastEvent[]> {
  const all = Number.MAX_SAFE_INTEGER;
  return (await node.pastEvents({ from: 0, to: all, below: all, limit: EVENTS_MAX })).events;
}

/** Returns the members of the group that `subject` names; null if it is something else. */
async function membersOf(node: RunningNode, subject = ""): Promise<readonly string[] | null> {
  if (!subject.startsWith("group:")) return null;
  const group = groupsOf(await haFilesOf(node)).find(({ id }) => id === subject);
  if (group !== undefined) return group.members;
  throw new ProblemError("ha.no-such-resource", `there is no group "${subject.slice(0, 80)}"`);
}

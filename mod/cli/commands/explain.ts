/**
 * `pentad explain`: explains what happened, why, and what to do now. It queries only this node, so
 * it also works without quorum; with `--data DIR` it reads the disk of a dead node.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError, PROBLEMS } from "../../base/problem/problem.ts";
import { nearest } from "../../base/text/nearest.ts";
import { allCodes, foldIncident, type Incident, meaningOf, summaryOf } from "../../explain/mod.ts";
import {
  type CodeReport,
  codeReport,
  EVENTS_MAX,
  type IncidentQuery,
  type IncidentReport,
  incidentReport,
  REBOOT,
} from "../../explain/reports.ts";
import type { PastEvent, ResourceStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { findId } from "../everyday/name_arguments.ts";
import { addressOf, groupNameIn } from "./ha/orders.ts";
import { printCode } from "../output/code.ts";
import { printIncident, printNow } from "../output/incident.ts";
import { safeText } from "../output/print.ts";
import { localDate } from "../output/status.ts";

/** The refusals of a bundle and of an older daemon, which have events but no reports. */
const NO_REPORTS: readonly string[] = ["node.offline", "api.no-such-route", "api.read-only"];

export function explainCommand(cli: Cli): CommandUnknownOpts {
  return new Command("explain")
    .description("explain what happened most recently, why, and what to do now")
    .argument(
      "[subject]",
      `a service, a node, a resource, a code such as ha.fence-wait, an incident number, or "${REBOOT}" ` +
        "to see why this node went down",
    )
    .option("--list", "list all incidents that this node has on record")
    .option("--not-on <node>", "with a resource: explain why it is not running on the given node")
    .action(async (word, { list = false, notOn }) => {
      if (notOn === undefined && word !== undefined && await explainCode(cli, word)) return;
      const subject = word && await resolveSubject(cli, word);
      if (notOn !== undefined) return await explainPlace(cli, subject ?? "", notOn);
      const report = await incidentsOf(cli, { subject, list });
      if (cli.print.format === "json") return cli.print.json(report);
      if (list) return printList(cli, report.incidents);
      const newest = report.incidents.at(-1);
      const status = await cli.client.get<StatusDocument>("/v1/status").catch(() => null);
      if (newest !== undefined) {
        const isFolded = status !== null && cli.print.format === "table" && !word?.includes(":");
        return printIncident(cli.print, isFolded ? foldIncident(newest, status) : newest, status);
      }
      if (groupNameIn(subject ?? "") === null) mustBeKnown(subject, status);
      const about = subject === REBOOT
        ? " before its last start"
        : subject
        ? ` involving ${subject}`
        : "";
      cli.print.line(`this node has recorded no incidents${about}`);
      printNow(cli.print, status);
    });
}

/** Returns the ID for the name of a service. A node or an incident with that name comes first. */
async function resolveSubject(cli: Cli, word: string): Promise<string> {
  if (word === REBOOT || /^\d+$|:/.test(word)) return word;
  const status = await cli.client.get<StatusDocument>("/v1/status").catch(() => null);
  if (status === null || status.nodes.some(({ name }) => name === word)) return word;
  return await findId(cli, word) ?? word;
}

/**
 * Explains why a resource is not running on a node: either it is not allowed to, or another node is
 * a better fit.
 */
async function explainPlace(cli: Cli, id: string, node: string): Promise<void> {
  const path = addressOf(id);
  const resource = await cli.client.get<ResourceStatus>(path);
  const { node: place, reason } = resource;
  if (place === node) return cli.print.line(`${id} is on ${node}: ${safeText(reason)}`);
  try {
    await cli.client.change("POST", `${path}/migrate`, { json: { node, dry_run: true } });
    cli.print.line(
      `${id} may run on ${node}, but is on ${place ?? "no node"}: ${safeText(reason)}`,
    );
    cli.print.hintLine(`  fix     pentad ha relocate ${id} ${node}`);
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    const { code, why } = error.problem;
    cli.print.line(`${id} cannot run on ${node}: ${safeText(why)}`);
    const fix = code === "ha.cannot-move" ? fixOf(resource) : PROBLEMS[code].remedy;
    cli.print.hintLine(`  fix     ${fix}`);
  }
}

/** Returns the remedy for a resource that cannot move at present. */
function fixOf({ id, wanted, state }: ResourceStatus): string {
  if (wanted !== "started") return `pentad ha start ${id}`;
  if (state === "started") return "change that rule; see pentad ha rules list";
  return `run pentad explain ${id} to find out why it is not running`;
}

async function incidentsOf(cli: Cli, query: IncidentQuery): Promise<IncidentReport> {
  const { subject, list } = query;
  const search = new URLSearchParams({
    list: String(list),
    ...(subject !== undefined && { subject }),
  });
  try {
    return await cli.client.get<IncidentReport>(`/v1/explain?${search}`);
  } catch (error) {
    if (!(error instanceof ProblemError && NO_REPORTS.includes(error.problem.code))) throw error;
    return incidentReport(await eventsOf(cli), query, await membersOf(cli, subject));
  }
}

async function eventsOf(cli: Cli): Promise<readonly PastEvent[]> {
  const path = `/v1/past-events?limit=${EVENTS_MAX}`;
  return (await cli.client.get<{ readonly events: readonly PastEvent[] }>(path)).events;
}

/** Returns the members of the resource group named `subject`; null if it is not a group. */
async function membersOf(cli: Cli, subject: string | undefined): Promise<string[] | null> {
  if (subject === undefined || groupNameIn(subject) === null) return null;
  const group = await cli.client.get<{ members: readonly ResourceStatus[] }>(addressOf(subject));
  return group.members.map(({ id }) => id);
}

/**
 * Throws if nothing is named `subject`, because a mistyped name would otherwise produce a
 * reassuring report of no incidents.
 */
function mustBeKnown(subject: string | undefined, status: StatusDocument | null): void {
  if (subject === undefined || subject === REBOOT || status === null) return;
  const names = [...status.nodes.map(({ name }) => name), ...status.resources.map(({ id }) => id)];
  if (names.includes(subject)) return;
  const near = nearest(subject, [...names, ...allCodes()]);
  throw new ProblemError(
    "cli.usage",
    `there is no node, resource, code or incident named "${subject}"` +
      (near === null ? "" : `; did you mean "${near}"?`),
  );
}

/**
 * Prints what a code means, and the latest events and current warnings with that code; returns
 * false if there is no such code.
 */
async function explainCode(cli: Cli, code: string): Promise<boolean> {
  const found = meaningOf(code);
  if (found === null) return false;
  const report = await cli.client.get<CodeReport>(`/v1/explain/${code}`)
    .catch((error) => ownCodeReport(cli, { code, meaning: found.meaning }, error));
  printCode(cli.print, report);
  return true;
}

/** A code can be explained without a daemon; `failure` is why the daemon has not done it. */
async function ownCodeReport(
  cli: Cli,
  known: { readonly code: string; readonly meaning: string },
  failure: unknown,
): Promise<CodeReport> {
  const { explanationOf } = await import("../../explain/codes/mod.ts");
  const isHung = failure instanceof ProblemError && failure.problem.code === "node.timeout";
  const [events, status] = isHung ? [[], null] : await Promise.all([
    eventsOf(cli).catch(() => []),
    cli.client.get<StatusDocument>("/v1/status").catch(() => null),
  ]);
  return codeReport({ ...known, explanation: explanationOf(known.code) }, events, status);
}

function printList(cli: Cli, incidents: readonly Incident[]): void {
  cli.print.table(
    ["INCIDENT", "BEGAN", "EVENTS", "CAUSE"],
    incidents.map((incident) => [
      ...[String(incident.id), localDate(incident.events[0]?.ms ?? 0)],
      ...[String(incident.events.length), safeText(summaryOf(incident).because)],
    ]),
  );
}

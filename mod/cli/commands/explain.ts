/**
 * `pentad explain`: explains what happened, why, and what to do now. It queries only this node, so
 * it also works without quorum; with `--data DIR` it reads the disk of a dead node.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError, PROBLEMS } from "../../base/problem/problem.ts";
import { nearest } from "../../base/text/nearest.ts";
import {
  allCodes,
  focusedOn,
  type Incident,
  incidentsIn,
  isAbout,
  meaningOf,
  summaryOf,
  warningsOf,
} from "../../explain/mod.ts";
import type { PastEvent, ResourceStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { addressOf, groupNameIn } from "./ha/orders.ts";
import { printCode } from "../output/code.ts";
import { printIncident, printNow } from "../output/incident.ts";
import { safeText } from "../output/print.ts";
import { localDate } from "../output/status.ts";

/** How many events `pentad explain` reads; on an uneventful cluster, this covers months. */
const EVENTS_MAX = 5000;
/** How many recent events are printed when a code is explained. */
const CODE_EVENTS_MAX = 3;
/**
 * The keyword in `pentad explain reboot`. That command examines the events before this node's last
 * start to explain why the node went down.
 */
const REBOOT = "reboot";

interface PastAnswer {
  readonly events: readonly PastEvent[];
}

export function explainCommand(cli: Cli): CommandUnknownOpts {
  return new Command("explain")
    .description("explain what happened most recently, why, and what to do now")
    .argument(
      "[subject]",
      `a node, a resource, a code such as ha.fence-wait, an incident number, or "${REBOOT}" ` +
        "to see why this node went down",
    )
    .option("--list", "list all incidents that this node has on record")
    .option("--not-on <node>", "with a resource: explain why it is not running on the given node")
    .action(async (subject, { list = false, notOn }) => {
      if (notOn !== undefined) return await explainPlace(cli, subject ?? "", notOn);
      if (subject !== undefined && await explainCode(cli, subject)) return;
      const { events } = await cli.client.get<PastAnswer>(`/v1/past-events?limit=${EVENTS_MAX}`);
      const all = incidentsIn(subject === REBOOT ? untilStart(events) : events);
      const members = await membersOf(cli, subject);
      const isResource = subject?.includes(":") === true && members === null;
      const found = all.filter((each) => (members ?? [subject]).some((id) => concerns(each, id)))
        .map((each) => isResource ? focusedOn(each, subject) : each);
      if (cli.print.format === "json") {
        return cli.print.json({
          schema: "pentad.incidents/1",
          incidents: list ? found : found.slice(-1),
        });
      }
      if (list) return printList(cli, found);
      const newest = found.at(-1);
      const status = await cli.client.get<StatusDocument>("/v1/status").catch(() => null);
      if (newest !== undefined) return printIncident(cli.print, newest, status);
      if (members === null) mustBeKnown(subject, status);
      const about = subject === REBOOT
        ? " before its last start"
        : subject
        ? ` involving ${subject}`
        : "";
      cli.print.line(`this node has recorded no incidents${about}`);
      printNow(cli.print, status);
    });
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

/** Returns the members of the resource group named `subject`; null if it is not a group. */
async function membersOf(cli: Cli, subject: string | undefined): Promise<string[] | null> {
  if (subject === undefined || groupNameIn(subject) === null) return null;
  const group = await cli.client.get<{ members: readonly ResourceStatus[] }>(addressOf(subject));
  return group.members.map(({ id }) => id);
}

function concerns(incident: Incident, subject: string | undefined): boolean {
  if (subject === undefined || subject === REBOOT) return true;
  if (/^\d+$/.test(subject)) return incident.id === Number(subject);
  return isAbout(incident, subject);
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
 * Returns the events that may explain why this node went down: those up to its last start, when it
 * logged how its previous run had ended.
 */
function untilStart(events: readonly PastEvent[]): readonly PastEvent[] {
  const start = events.findLastIndex(({ text }) => / is running, boot=/.test(text));
  if (start < 0) return events;
  // Also include the hardware's report on why the host went down, which is logged a few seconds
  // after the start.
  const late = events.slice(start + 1).filter((event) => {
    return event.code === "node.power" && event.node === null;
  });
  return [...events.slice(0, start + 1), ...late];
}

/**
 * Prints what a code means, and the latest events and current warnings with that code; returns
 * false if there is no such code.
 */
async function explainCode(cli: Cli, code: string): Promise<boolean> {
  const found = meaningOf(code);
  if (found === null) return false;
  const { explanationOf } = await import("../../explain/codes/mod.ts");
  const [status, past] = await Promise.all([
    cli.client.get<StatusDocument>("/v1/status").catch(() => null),
    cli.client.get<PastAnswer>(`/v1/past-events?limit=${EVENTS_MAX}`).catch(() => ({ events: [] })),
  ]);
  const self = status?.node?.name ?? "this node";
  const events = past.events.filter((event) => event.code === code).slice(-CODE_EVENTS_MAX)
    .map((event) => ({ ...event, node: event.node ?? self }));
  const now = status === null ? [] : warningsOf(status).filter((each) => each.code === code);
  printCode(cli.print, {
    ...{ code, meaning: found.meaning, explanation: explanationOf(code), events, now },
  });
  return true;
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

/**
 * Formats the output of `pentad status`: turns a status into lines and an exit code. Pure.
 *
 * @module
 */
import { EXIT } from "../../base/problem/problem.ts";
import type {
  DatabaseStatus,
  DiskStatus,
  NodeStatus,
  ScheduledStatus,
  StatusDocument,
} from "../../node/view.ts";
import { printBriefing } from "./briefing.ts";
import { type Printer, safeText } from "./print.ts";
import { answerLine, describeWatchdog, WITNESS_HEAD, witnessRows } from "./protection.ts";
import { RESOURCE_HEAD, resourceRows } from "./resources.ts";
import { tabulateBackups, tabulateEvidence } from "./services.ts";
import { type Table, withVersions } from "./versions.ts";
import { formatBytes } from "../../base/size.ts";
import { formatMillis } from "../../base/time.ts";
import {
  createTranslation,
  currentText,
  deathText,
  foldMoves,
  listServiceStates,
  notesOf,
  warningsOf,
  workText,
} from "../../explain/mod.ts";
import { showDiskName } from "../../base/volumes/labels.ts";

/** The column headers for {@link nodeRow}. */
const NODE_HEAD: readonly string[] = [
  ...["NODE", "STATE", "ROLE", "VOTE", "LINKS", "RTT", "DISK PULSE", "WATCHDOG", "RESOURCES"],
];

/** The column headers for {@link diskRow}. */
export const DISK_HEAD: readonly string[] = ["DISK", "DEVICE", "SIZE", "CURRENT", "SINCE", "NOW"];

/** The column headers for {@link databaseRow}. */
export const DATABASE_HEAD: readonly string[] = [
  ...["DATABASE", "WRITER", "FOLLOWERS", "CURRENT", "SINCE", "IF THE WRITER DIES"],
];

/** The exit code for a status. */
export function exitOf(status: StatusDocument): number {
  if (status.cluster !== null && !status.quorate) return EXIT.noQuorum;
  return warningsOf(status).length === 0 ? EXIT.ok : EXIT.degraded;
}

/** Prints the status. A terminal gets the briefing, unless `isFull` is true. */
export function printStatus(print: Printer, status: StatusDocument, isFull = false): void {
  const isBrief = print.format === "table" && !isFull;
  if (isBrief) printBriefing(print, status);
  else printDetails(print, status);

  const last = lastIncident(status, isBrief);
  if (last !== null) print.line(`\n${last}${print.hint("   see pentad explain")}`);
}

function printDetails(print: Printer, status: StatusDocument): void {
  if (status.protection !== undefined) print.line(answerLine(print, status.protection));
  print.line(firstLine(print, status));

  const streams = status.streams.map(({ name, state, now }) => {
    return [name, print.state(state), safeText(now)];
  });
  const tables: Table[] = [
    nodeTable(print, status.nodes),
    [WITNESS_HEAD, witnessRows(print, status)],
    [["STREAM", "STATE", "NOW"], streams],
    ...listServiceTables(print, status),
    tabulateBackups(status),
    tabulateEvidence(status, false),
  ];
  for (const [head, rows] of tables.filter(([, rows]) => rows.length > 0)) {
    print.line("");
    print.table(head, rows);
  }

  printAdvice(print, status);
}

function listServiceTables(print: Printer, status: StatusDocument): Table[] {
  const { resources, groups, disks = [], databases = [] } = status;
  const { scheduled_copies: scheduled = [], operations = [] } = status;
  return [
    [RESOURCE_HEAD, resourceRows(print, resources, groups)],
    [DISK_HEAD, [...disks.map(diskRow), ...scheduled.map((each) => copyRow(each, status.at))]],
    [DATABASE_HEAD, databases.map((each) => databaseRow(each, status))],
    [
      ["OPERATION", "ID", "STATUS", "NODE", "NOW"],
      operations.map(({ title, id, status, node, progress }) =>
        [title, id, status, node, progress].map(safeText)
      ),
    ],
  ];
}

/** Prints the warnings and the notes. */
function printAdvice(print: Printer, status: StatusDocument): void {
  const advice = [
    ...warningsOf(status).map((warning) => ({ ...warning, mark: "!" })),
    ...notesOf(status).map((note) => ({ ...note, grade: "warn" as const, mark: "-" })),
  ];

  if (advice.length > 0) print.line("");
  for (const { mark, grade, code, what, fix } of advice) {
    const hint = print.hint(`   fix: ${safeText(fix)}`);
    print.line(print.paint(`${mark} ${code}  ${safeText(what)}${hint}`, grade));
  }
}

/** Incidents older than this are not shown in the status. */
const RECENT_MS = 7 * 86_400_000;
/** For an incident that lasted this long, the status also says when its latest event happened. */
const LONG_MS = 120_000;

/** Describes the latest incident, so that the user can see whether anything happened overnight. */
function lastIncident(status: StatusDocument, isFolded: boolean): string | null {
  const { at, incident } = status;
  if (incident === undefined) return null;
  const { from, to, because, moved } = incident;
  const msSince = (time: string) => Math.max(0, Date.parse(at) - Date.parse(time));
  const [firstMs, lastMs] = [msSince(from), msSince(to)];
  if (!(lastMs <= RECENT_MS)) return null;
  const what = [
    because,
    ...(moved === "" ? [] : [`taken over: ${isFolded ? foldMoves(moved, status) : moved}`]),
    ...(firstMs - lastMs < LONG_MS ? [] : [`latest event ${formatMillis(lastMs)} ago`]),
  ].join("; ");
  const told = isFolded ? createTranslation(listServiceStates(status))(what) : what;
  // The cause belongs to the beginning, and may be long gone when the last event happens.
  return `last incident: ${formatMillis(firstMs)} ago, ${safeText(told)}`;
}

/**
 * Formats the line about the cluster, such as
 * `prod-a   quorate 2 of 3 votes, needs 2   armed   config v412   leader n1   on n1, 09:04:00`.
 */
export function firstLine(print: Printer, status: StatusDocument): string {
  const at = localTime(status.at).slice(0, 8);
  if (status.cluster === null) {
    return `no cluster   ${armedText(print, status)}   on ${
      status.node?.name ?? "this host"
    }, ${at}`;
  }
  const { present, expected, needed } = status.votes;
  const { starting_ms = null } = status;
  const quorate = status.quorate
    ? print.paint("quorate", "good")
    : starting_ms === null
    ? print.paint("NOT quorate", "bad")
    : "hears";
  return [
    status.cluster.name,
    ...starting_ms === null
      ? []
      : [print.paint(`starting for ${formatMillis(starting_ms)}`, "warn")],
    `${quorate} ${present} of ${expected} votes, needs ${needed}`,
    ...starting_ms === null || status.armed ? [armedText(print, status)] : [],
    ...status.padding === false ? ["no padding"] : [],
    `config v${status.config.version}${status.config.writable ? "" : " read-only here"}`,
    `leader ${status.leader ?? "none"}`,
    `dc ${status.dc ?? "none"}`,
    `on ${status.node?.name ?? "this host"}, ${at}`,
  ].join("   ");
}

/** The column headers and rows of the table of nodes. */
export function nodeTable(print: Printer, nodes: readonly NodeStatus[]): Table {
  return withVersions([NODE_HEAD, nodes.map((node) => nodeRow(print, node))], nodes);
}

/**
 * The table cells of one node. The disk pulse column shows the age of the last pulse; a dash stands
 * for an unknown value.
 */
function nodeRow(print: Printer, node: NodeStatus): string[] {
  const armed = node.armed === null
    ? "–"
    : node.armed
    ? "armed"
    : print.state(node.arming ? "arming" : "disarmed");
  return [
    node.self ? `${node.name} *` : node.name,
    print.state(node.state),
    node.role,
    node.vote > 0 ? "yes" : "no",
    node.links,
    node.rtt_ms === null ? "–" : `${node.rtt_ms.toFixed(1)} ms`,
    node.disk_pulse_s === null ? "–" : `${node.disk_pulse_s.toFixed(0)} s ago`,
    armed,
    node.resources.length === 0 ? "–" : node.resources.join(" "),
  ];
}

/** The table cells of one replicated disk. */
export function diskRow(disk: DiskStatus): string[] {
  const { device, size_bytes, since, faults, waits } = disk;
  return [
    showDiskName(disk),
    device,
    size_bytes === null ? "–" : formatBytes(size_bytes),
    currentText(disk),
    localDate(Date.parse(since)),
    waits ? "writes are blocked" : faults.length > 0 ? "see below" : workText(disk) || "–",
  ];
}

/**
 * The table cells of a directory whose snapshots are sent to other nodes; `now` is an RFC 3339
 * time.
 */
export function copyRow({ name, path, source, copies }: ScheduledStatus, now: string): string[] {
  const times = copies.map(({ as_of }) => as_of === null ? 0 : Date.parse(as_of));
  const oldest = Math.min(...times);
  const ages = copies.map(({ node, as_of }) => {
    if (as_of === null) return `${node} has no copy`;
    return `${node} ${formatMillis(Math.max(0, Date.parse(now) - Date.parse(as_of)))} behind`;
  });
  const since = oldest > 0 && copies.length > 0 ? localDate(oldest) : "–";
  return [name, path, "–", `only ${source}`, since, ages.join(", ")];
}

/** The table cells of one database. */
export function databaseRow(
  { name, writer, nodes, current, since }: DatabaseStatus,
  { resources, nodes: members }:
    & Pick<StatusDocument, "resources">
    & Partial<Pick<StatusDocument, "nodes">>,
): string[] {
  const isMember = (node: string) => members?.some((each) => each.name === node) ?? true;
  const resource = resources.find(({ id }) => id === `ocf:${name}`);
  const isWriting = resource?.state === "started" && resource.node === writer;
  return [
    name,
    isWriting ? writer ?? "–" : "–",
    nodes.filter((node) => node !== writer && isMember(node)).join(" "),
    current.join(" "),
    localDate(Date.parse(since)),
    isWriting ? deathText({ writer, current }, resource.protection) : "–",
  ];
}

/**
 * Local date and time, such as `2026-11-22 12:00:01`. Formatted by hand, because the runtime's date
 * formatting loads locale data, which takes half as long as a whole `pentad status`.
 */
export function localDate(ms: number): string {
  const at = new Date(ms);
  if (Number.isNaN(at.getTime())) return "Invalid Date";
  const [date, time] = [
    [at.getFullYear(), at.getMonth() + 1, at.getDate()],
    [at.getHours(), at.getMinutes(), at.getSeconds()],
  ].map((parts) => parts.map((each) => String(each).padStart(2, "0")));
  return `${date?.join("-")} ${time?.join(":")}`;
}

/** Local time with milliseconds, such as `12:00:01.123`. */
export function localTime(rfc3339: string): string {
  const at = new Date(rfc3339);
  if (Number.isNaN(at.getTime())) return "??:??:??.???";
  const two = (value: number) => String(value).padStart(2, "0");
  const ms = String(at.getMilliseconds()).padStart(3, "0");
  return `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}.${ms}`;
}

function armedText(print: Printer, status: StatusDocument): string {
  if (status.ha.mode === "disarmed") return print.paint("HA DISARMED", "bad");
  if (status.armed) {
    const grade = status.watchdog_proof?.basis === "assumed" ? "warn" : "good";
    return print.paint(`armed: ${safeText(describeWatchdog(status))}`, grade);
  }
  if (status.nodes.some(({ self, arming }) => self && arming)) {
    return print.paint(status.guard.state === "lapsed" ? "lease expired" : "not armed yet", "warn");
  }
  return print.paint(`disarmed: ${safeText(status.watchdog)}`, "bad");
}

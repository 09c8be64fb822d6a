/** The status as a terminal gets it: three answers first, then the services and the hosts. Pure. @module */
import { findHold } from "../../base/problem/running_faults.ts";
import { formatBytes } from "../../base/size.ts";
import {
  briefingOf,
  findHost,
  listNamedServices,
  type NamedService,
  NOTHING_TO_DO,
  sentencesOf,
} from "../../explain/mod.ts";
import type { NodeStatus, Situation, StatusDocument } from "../../node/view.ts";
import { type Grade, type Printer, safeText } from "./print.ts";
import { witnessState } from "./protection.ts";
import { nodesOf } from "./resources.ts";
import { tabulateEvidence } from "./services.ts";
import { type Table, withVersions } from "./versions.ts";

const COLOURS: Readonly<Record<Situation["grade"], Grade | null>> = {
  bad: "bad",
  warn: "warn",
  note: null,
  good: "good",
};

/** The states of the HA manager, in a user's words. */
const STATE_WORDS: Readonly<Record<string, readonly [string, Grade]>> = {
  started: ["running", "good"],
  request_start: ["starting", "warn"],
  request_stop: ["stopping", "warn"],
  relocate: ["moving", "warn"],
  migrate: ["moving", "warn"],
  fence: ["waiting", "warn"],
  recovery: ["waiting", "bad"],
  freeze: ["waiting", "warn"],
  error: ["failed", "bad"],
};

/** Prints the situations and what they are about. The five streams are left to `--full`. */
export function printBriefing(print: Printer, status: StatusDocument): void {
  const { situations, notes } = briefingOf(status);
  printSituations(print, situations);

  const tables = [
    tabulateServices(print, status),
    tabulateHosts(print, status),
    tabulateOperations(status),
    tabulateEvidence(status, true),
  ];
  for (const [head, rows] of tables.filter(([, rows]) => rows.length > 0)) {
    print.line("");
    print.table(head, rows);
  }

  if (notes.length > 0) print.line("");
  for (const { facts, steps } of notes) {
    print.line(safeText(`Note: ${facts.join(" ")}${print.hint(` ${steps.join(" ")}`)}`.trimEnd()));
  }
}

/** Prints one paragraph for each situation, and one line for each sentence. */
export function printSituations(print: Printer, situations: readonly Situation[]): void {
  for (const [at, situation] of situations.entries()) {
    if (at > 0) print.line("");
    const [headline = "", ...rest] = sentencesOf({ ...situation, steps: [] }).map(safeText);
    const colour = COLOURS[situation.grade];
    print.line(colour === null ? headline : print.paint(headline, colour));
    for (const sentence of rest) print.line(sentence);
    for (const step of situation.steps) print.hintLine(safeText(step));
  }
  if (situations.every(({ steps }) => steps.length === 0)) print.hintLine(NOTHING_TO_DO);
}

function tabulateServices(print: Printer, status: StatusDocument): Table {
  const rows = listNamedServices(status).map((service) => [
    safeText(service.name),
    formatState(print, service),
    nodesOf(service.whole) ?? findHost(service) ?? "–",
    formatProtection(service),
    safeText(service.members.find(({ id }) => /^(ip|server):/.test(id))?.endpoint ?? "–"),
    formatUsage(service, status),
  ]);
  return withoutEmptyColumns([["SERVICE", "STATE", "HOST", "PROTECTED", "ADDRESS", "DISK"], rows]);
}

function formatState(print: Printer, { whole, members }: NamedService): string {
  if (members.some(({ detail }) => findHold(detail) !== undefined)) return print.state("held");
  const state = whole.standstill ?? whole.state;
  const [word, grade] = STATE_WORDS[state] ?? [state, undefined];
  return print.state(word, grade);
}

function formatProtection({ whole }: NamedService): string {
  const code = whole.protection?.code ?? "ha.unmanaged";
  if (code === "ha.unmanaged") return "–";
  if (code === "ha.protection-unknown") return "unknown";
  return code === "ha.protected" ? "yes" : "no";
}

function formatUsage(
  { name }: NamedService,
  { services = [], disks = [] }: StatusDocument,
): string {
  const service = services.find((each) => each.name === name);
  const bytes = disks.find((each) => each.name === name)?.size_bytes ?? service?.disk?.size_bytes;
  if (bytes === undefined) return "–";
  const percent = service?.used_percent;
  return `${percent === undefined ? "" : `${percent} % of `}${formatBytes(bytes)}`;
}

function withoutEmptyColumns([head, rows]: Table): Table {
  const isUsed = (_: string, at: number) => rows.some((row) => row[at] !== "–");
  return [head.filter(isUsed), rows.map((row) => row.filter(isUsed))];
}

function tabulateHosts(print: Printer, status: StatusDocument): Table {
  const describe = ({ name, self }: NodeStatus) => self ? `${name} (this host)` : name;
  const own = status.nodes.map((node) => [describe(node), print.state(node.state)]);
  const [head, rows] = withVersions([["HOST", "STATE"], own], status.nodes);
  if (status.witness === undefined) return [head, rows];

  return [head, [...rows, ["the witness", print.state(witnessState(status))]]];
}

function tabulateOperations({ operations = [] }: StatusDocument): Table {
  const rows = operations.map(({ title, id, node, progress }) => [title, id, node, progress]);
  return [["UNDER WAY", "ID", "HOST", "NOW"], rows.map((row) => row.map(safeText))];
}

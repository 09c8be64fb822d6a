/** The status as a terminal gets it: three answers first, then the services and the hosts. Pure. @module */
import { formatBytes } from "../../base/size.ts";
import { briefingOf, NOTHING_TO_DO, sentencesOf } from "../../explain/mod.ts";
import {
  listNamedServices,
  type NamedService,
  summarizeService,
} from "../../explain/services/names.ts";
import type { NodeStatus, Situation, StatusDocument } from "../../node/view.ts";
import { gradeState, nameProtection, viewService } from "../everyday/wording.ts";
import { type Grade, type Printer, safeText } from "./print.ts";
import { describeWatchdog, witnessState } from "./protection.ts";
import { tabulateBackups, tabulateEvidence } from "./services.ts";
import { type Table, withVersions } from "./versions.ts";

const COLOURS: Readonly<Record<Situation["grade"], Grade | null>> = {
  bad: "bad",
  warn: "warn",
  note: null,
  good: "good",
};

/** Prints the situations and what they are about. The five streams are left to `--full`. */
export function printBriefing(print: Printer, status: StatusDocument): void {
  const { situations, notes } = briefingOf(status);
  printSituations(print, situations);

  const tables = [
    tabulateServices(print, status),
    tabulateHosts(print, status),
    tabulateBackups(status),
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
  const rows = listNamedServices(status).map((service) => {
    const { name, state, node, address } = viewService(service, status);
    return [
      safeText(name),
      print.state(state, gradeState(state)),
      node ?? "–",
      safeText(address ?? "–"),
      nameProtection(state, summarizeService(service, status).protection ?? null),
      formatUsage(service, status),
    ];
  });
  return withoutEmptyColumns([["SERVICE", "STATE", "HOST", "ADDRESS", "PROTECTED", "DISK"], rows]);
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
  const own = status.nodes.map((node) => {
    return [describe(node), print.state(node.state), safeText(nameWatchdog(node, status))];
  });
  const [head, rows] = withVersions([["HOST", "STATE", "WATCHDOG"], own], status.nodes);
  if (status.witness === undefined) return [head, rows];

  return [head, [...rows, ["the witness", print.state(witnessState(status))]]];
}

/** Only a host itself knows on which watchdog the proof of its death rests. */
function nameWatchdog({ self, armed }: NodeStatus, status: StatusDocument): string {
  if (armed === null) return "–";
  if (!armed) return "off";
  return self ? describeWatchdog(status) : "on";
}

function tabulateOperations({ operations = [] }: StatusDocument): Table {
  const rows = operations.map(({ title, id, node, progress }) => [title, id, node, progress]);
  return [["UNDER WAY", "ID", "HOST", "NOW"], rows.map((row) => row.map(safeText))];
}

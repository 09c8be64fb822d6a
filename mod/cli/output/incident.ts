/**
 * Prints an incident so that it can be understood at a glance: cause, events, and what to do.
 *
 * @module
 */
import { type Incident, sentenceOf, summaryOf, timelineOf } from "../../explain/mod.ts";
import { briefingOf, type TimedEvent, warningsOf } from "../../explain/mod.ts";
import { formatMillis } from "../../base/time.ts";
import type { StatusDocument } from "../../node/view.ts";
import { printSituations } from "./briefing.ts";
import { type Printer, safeText } from "./print.ts";
import { localDate, localTime } from "./status.ts";

/** Maximum number of events in the timeline; if there are more, those in the middle are omitted. */
const EVENTS_MAX = 20;
const WARNINGS_MAX = 3;

/**
 * Prints an incident. `status` is the cluster's current status, or null if the daemon is not
 * responding.
 */
export function printIncident(
  print: Printer,
  incident: Incident,
  status: StatusDocument | null,
): void {
  const { id, events, cause, prevention } = incident;
  const [first, last] = [events[0] ?? cause, events.at(-1) ?? cause];
  const began = localDate(first.ms);
  const node = status?.node?.name;
  print.line(
    `incident ${id}   ${began}, ${formatMillis(last.ms - first.ms)}` +
      (node === undefined ? "" : `   as recorded by ${node}`),
  );
  const { because, moved, phases } = summaryOf(incident);
  print.line(`because   ${safeText(because)}`);
  if (moved !== "") print.line(`moved     ${safeText(moved)}`);
  if (phases !== "") print.line(`phases    ${phases}`);
  print.line("");
  print.table(["TIME", "PART", "EVENT", "CODE"], rowsOf(print, incident));
  print.line("");
  for (const each of prevention) print.hintLine(`next time ${each}`);
  printNow(print, status);
}

/** Prints what needs attention now, with its remedy. A terminal gets the first lines of `status`. */
export function printNow(print: Printer, status: StatusDocument | null): void {
  if (status === null) return print.line("now       no daemon is responding on this node");
  if (print.format === "table") return printSituations(print, briefingOf(status).situations);

  const warnings = warningsOf(status);
  if (warnings.length === 0) print.line("now       all is well");
  for (const { what, fix } of warnings.slice(0, WARNINGS_MAX)) {
    print.line(`now       ${safeText(what)}`);
    print.hintLine(`  fix     ${safeText(fix)}`);
  }
  const more = warnings.length - WARNINGS_MAX;
  if (more > 0) print.line(`          ${more} more${print.hint(": see pentad status")}`);
}

/** Formats an incident's events as table rows; a long list is shortened in the middle. */
function rowsOf(print: Printer, incident: Incident): string[][] {
  const events = timelineOf(incident);
  const half = EVENTS_MAX / 2;
  const omitted = events.length - EVENTS_MAX;
  const row = (event: TimedEvent) => [
    ...[localTime(new Date(event.ms).toISOString()), event.stream],
    ...[safeText(sentenceOf(event)), event.code ?? ""],
  ];
  if (omitted <= 0) return events.map(row);
  return [
    ...events.slice(0, half).map(row),
    ["…", "", `${omitted} more events${print.hint(": see pentad events")}`, ""],
    ...events.slice(-half).map(row),
  ];
}

/** Prints what an error, warning or event code means. @module */
import { sentenceOf, type Warning } from "../../explain/mod.ts";
import type { PastEvent } from "../../node/view.ts";
import { type Printer, safeText } from "./print.ts";
import { localDate } from "./status.ts";

/** The explanation of an error, warning or event code, and its recent occurrences. */
interface CodeReport {
  readonly code: string;
  /** The text of the error, warning or event, with placeholders instead of values. */
  readonly meaning: string;
  readonly explanation:
    | { readonly means: string; readonly causes: string; readonly fix: string }
    | null;
  /** The newest events with this code, each with the name of the node that recorded it. */
  readonly events: readonly (PastEvent & { readonly node: string })[];
  /** The current warnings with this code. */
  readonly now: readonly Warning[];
}

export function printCode(print: Printer, report: CodeReport): void {
  const { code, meaning, explanation, events, now } = report;
  const { means = null, causes = null, fix = null } = explanation ?? {};
  if (print.format === "json") {
    const schema = "pentad.code/1";
    return print.json({ schema, code, meaning, means, causes, remedy: fix, events, now });
  }
  print.line(`${code}: ${meaning}`);
  if (means !== null) print.line(`means     ${means}`);
  if (causes !== null) print.line(`cause     ${causes}`);
  // The remedy is part of what a code means, so it is printed even with `--quiet`.
  if (fix !== null) print.line(`  fix     ${fix}`);
  for (const event of events.toReversed()) {
    const said = safeText(sentenceOf({ ...event, node: null }));
    print.line(`last      ${localDate(Date.parse(event.at))} ${event.node}: ${said}`);
  }
  for (const { what, fix } of now) {
    print.line(`now       ${safeText(what)}`);
    print.hintLine(`  fix     ${safeText(fix)}`);
  }
}

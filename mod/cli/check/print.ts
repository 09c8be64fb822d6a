/** Prints findings as a table. @module */
import { counted } from "../../base/text/counted.ts";
import type { Cli } from "../cli.ts";
import { type Grade, safeText } from "../output/print.ts";
import type { Finding, Level } from "./finding.ts";

const GRADES: Readonly<Record<Level, Grade>> = { ok: "good", warn: "warn", fail: "bad" };

/** Prints the findings, and how many there are of each level. */
export function printFindings(cli: Cli, findings: readonly Finding[]): void {
  const rows = findings.map(({ check, level, what, fix }) => [
    cli.print.state(level, GRADES[level]),
    check,
    safeText(what) + (fix === "" ? "" : cli.print.hint(`   fix: ${safeText(fix)}`)),
  ]);
  cli.print.table(["STATE", "CHECK", "FOUND"], rows);
  const count = (level: Level) => findings.filter((each) => each.level === level).length;
  const warnings = counted(count("warn"), "warning");
  cli.print.note(`${count("ok")} ok, ${warnings}, ${count("fail")} failed`);
}

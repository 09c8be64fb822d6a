/** Prints differences: text as a diff, other content by its size. @module */
import type { FileDiff, FileDiffs } from "../../config/mod.ts";
import { type Printer, safeText } from "./print.ts";

type Content = FileDiff["before"];

/** Prints all differences; the plain format is suitable for patch(1). */
export function printDiffs(print: Printer, { files, omitted }: FileDiffs): void {
  for (const file of files) printFile(print, file);
  if (omitted > 0) print.note(`${omitted} more paths differ; specify a path to see its diff`);
}

function printFile(print: Printer, { path, change, kind, before, after, diff }: FileDiff): void {
  if (diff !== null) return printLines(print, diff);
  if (kind === "directory") return print.line(`${change} directory ${safeText(path)}`);
  print.line(`${change} file ${safeText(path)}: ${size(before)} → ${size(after)}`);
}

function size(content: Content): string {
  return content === null ? "nothing" : `${content.size} bytes, crc32 ${content.crc32}`;
}

function printLines(print: Printer, diff: string): void {
  for (const text of diff.replace(/\n$/, "").split("\n")) {
    // The plain format is for programs, so it keeps every byte; other formats escape control
    // characters to protect the terminal.
    if (print.format === "plain") {
      print.content(text);
      continue;
    }
    const safe = text.split("\t").map(safeText).join("\t");
    const added = text.startsWith("+") && !text.startsWith("+++ ");
    const removed = text.startsWith("-") && !text.startsWith("--- ");
    print.line(added ? print.paint(safe, "good") : removed ? print.paint(safe, "bad") : safe);
  }
}

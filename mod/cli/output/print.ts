/**
 * Prints output for humans and for scripts. A state is shown as a word and a symbol. Colour only
 * repeats what the symbol says, and is omitted with NO_COLOR (no-color.org), with `TERM=dumb` or
 * without a terminal.
 *
 * @module
 */
import { safeText, STEERING } from "../../base/text/safe_text.ts";
import type { Io } from "../io.ts";

export { safeText };

/** `table` for humans, `plain` with tabs for scripts, `json` for programs. */
export type Format = "table" | "plain" | "json";
/** All formats, for validation and help. */
export const FORMATS: readonly Format[] = ["table", "plain", "json"];

/** The severity of a state, which determines the symbol and colour that it is printed with. */
export type Grade = "good" | "warn" | "bad" | "none";

const SYMBOLS: Readonly<Record<Grade, string>> = { good: "✓", warn: "!", bad: "✗", none: "·" };
/** The parameters of the colour escapes (ECMA-48 section 8.3.117, SGR). */
const COLOURS: Readonly<Record<Grade, string>> = { good: "32", warn: "33", bad: "31", none: "2" };

/** Matches the colour escapes that {@link Printer.paint} adds, as well as newlines and tabs. */
// deno-lint-ignore no-control-regex -- the pattern matches escapes
const OWN_COLOURS = /(\x1b\[(?:3[123]|[02])m|\n|\t)/;

/** The grade (good, warning or bad) of each state name. */
const GRADES: Readonly<Record<string, Grade>> = {
  online: "good",
  ok: "good",
  started: "good",
  armed: "good",
  quorate: "good",
  isolated: "warn",
  unheard: "bad",
  degraded: "warn",
  recovery: "bad",
  unknown: "warn",
  relocate: "warn",
  migrate: "warn",
  fence: "bad",
  paused: "bad",
  blocked: "bad",
  request_start: "warn",
  request_stop: "warn",
  maintenance: "warn",
  down: "bad",
  failed: "bad",
  error: "bad",
  disarmed: "bad",
};

/** The grade of a state; `none` if it is neither good nor bad. */
export function gradeOf(word: string): Grade {
  return GRADES[word] ?? "none";
}

/** Prints the output of one run of the program. */
export class Printer {
  readonly format: Format;
  readonly #io: Io;
  readonly #colour: boolean;
  readonly #quiet: boolean;

  constructor(io: Io, format: Format | null, quiet = false) {
    this.#io = io;
    this.#quiet = quiet;
    this.format = format ?? (io.terminal ? "table" : "plain");
    const off = (io.env("NO_COLOR") ?? "") !== "" || io.env("TERM") === "dumb" || !io.terminal;
    this.#colour = !off || (io.env("CLICOLOR_FORCE") ?? "0") !== "0";
  }

  /**
   * Prints one or more lines on standard output. Control characters in the text have no effect on
   * the terminal, wherever the text comes from.
   */
  line(text: string): void {
    this.#io.out(`${this.#harmless(text)}\n`);
  }

  /** Prints a note, such as what was done or what to do next, on standard error. */
  note(text: string): void {
    if (this.format !== "json" && !this.#quiet) this.#io.err(`${this.#harmless(text)}\n`);
  }

  /** Prints a danger on standard error, in every format and also with `--quiet`. */
  warn(text: string): void {
    this.#io.err(`warning: ${this.#harmless(text)}\n`);
  }

  /** Returns advice that is appended to a result; with `--quiet`, an empty string. */
  hint(text: string): string {
    return this.#quiet ? "" : text;
  }

  /** Prints a line of advice among the results, except with `--quiet`. */
  hintLine(text: string): void {
    if (!this.#quiet) this.line(text);
  }

  /** Prints a line from a file byte for byte, for output that another program will read. */
  content(text: string): void {
    this.#io.out(`${text}\n`);
  }

  json(value: unknown): void {
    this.jsonText(JSON.stringify(value));
  }

  /** Prints a value that is already JSON. Control characters are written as JSON escapes. */
  jsonText(text: string): void {
    const safe = text.replace(
      STEERING,
      (char) => `\\u${(char.codePointAt(0) ?? 0).toString(16).padStart(4, "0")}`,
    );
    this.#io.out(`${safe}\n`);
  }

  /**
   * Escapes control characters, because names and reasons come from files and other hosts. Only the
   * colours that this printer adds remain.
   */
  #harmless(text: string): string {
    return text.split(this.#colour ? OWN_COLOURS : /(\n|\t)/)
      .map((part, at) => at % 2 === 1 ? part : safeText(part)).join("");
  }

  /** Formats a state with its symbol; for scripts, only the word. */
  state(word: string, grade: Grade = gradeOf(word)): string {
    if (this.format === "plain") return word;
    return this.paint(`${word} ${SYMBOLS[grade]}`, grade);
  }

  /** Formats text in the colour of a grade, if colours are in use. */
  paint(text: string, grade: Grade): string {
    return this.#colour ? `\x1b[${COLOURS[grade]}m${text}\x1b[0m` : text;
  }

  /**
   * Prints rows with a header (none with `--quiet`): aligned columns for humans, tabs for scripts.
   * On a terminal, a long last column is wrapped onto indented continuation lines.
   */
  table(head: readonly string[], rows: readonly (readonly string[])[]): void {
    const lines = this.format === "plain"
      ? [head, ...rows].map((row) => row.map(bare).join("\t"))
      : columns(head, rows, this.#io.terminal ? this.#io.columns : Infinity);
    for (const text of this.#quiet ? lines.slice(1) : lines) this.line(text);
  }
}

/** The space between two columns. */
const GAP = "  ";
/** Minimum width of a wrapped column; a narrower one would fill the screen with short lines. */
const WRAPPED_MIN = 30;

/**
 * Formats rows as aligned text; the widths count visible characters, not escapes. If the lines are
 * longer than `lineMax`, the last column is wrapped.
 */
export function columns(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  lineMax = Infinity,
): string[] {
  const last = head.length - 1;
  const widths = head.map((_, at) => {
    return Math.max(...[head, ...rows].map((row) => width(row[at] ?? "")));
  });
  const before = widths.slice(0, last).reduce((sum, each) => sum + each + GAP.length, 0);
  const room = Math.max(WRAPPED_MIN, lineMax - before);
  const all = [head, ...rows].flatMap((row) =>
    wrapped(row[last] ?? "", room).map((text, at) => [
      ...(at === 0 ? row.slice(0, last) : Array<string>(last).fill("")),
      text,
    ])
  );
  return all.map((row) =>
    row.map((cell, at) => cell + " ".repeat(Math.max(0, (widths[at] ?? 0) - width(cell))))
      .join(GAP).trimEnd()
  );
}

/** Splits text into lines of at most `room` visible characters, unless a word is longer. */
function wrapped(text: string, room: number): string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(" ")) {
    const longer = line === "" ? word : `${line} ${word}`;
    if (line !== "" && width(longer) > room) {
      lines.push(line);
      line = word;
    } else line = longer;
  }
  return [...lines, line];
}

function bare(cell: string): string {
  // deno-lint-ignore no-control-regex -- the pattern matches colour escapes
  return cell.replace(/\x1b\[[\d;]*m/g, "").replace(/[\t\n]/g, " ");
}

function width(cell: string): number {
  return [...bare(cell)].length;
}

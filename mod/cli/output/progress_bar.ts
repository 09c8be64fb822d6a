/** Shows the progress of an operation in one line of the terminal, which it rewrites. @module */
import type { Cli } from "../cli.ts";
import { safeText } from "./print.ts";

const BAR_COLUMNS = 20;
const ERASE_LINE = "\r\x1b[K";

export class ProgressBar {
  readonly #cli: Pick<Cli, "io" | "print">;
  #isShown = false;

  constructor(cli: Pick<Cli, "io" | "print">) {
    this.#cli = cli;
  }

  /** A text that has a percentage, such as `42 %`, gets a bar before it. */
  show(text: string): void {
    const { io, print } = this.#cli;
    if (print.format === "json" || print.hint(text) === "") return;
    if (io.env("TERM") === "dumb") return print.note(text);

    const [, percent] = /\b(\d{1,3}) %/.exec(text) ?? [];
    const filled = "#".repeat(Math.min(1, Number(percent ?? 0) / 100) * BAR_COLUMNS);
    const bar = percent === undefined ? "" : `[${filled.padEnd(BAR_COLUMNS, ".")}] `;
    io.err(ERASE_LINE + `${bar}${safeText(text)}`.slice(0, Math.max(BAR_COLUMNS, io.columns - 1)));
    this.#isShown = true;
  }

  /** Must precede any other output. */
  clear(): void {
    if (this.#isShown) this.#cli.io.err(ERASE_LINE);
    this.#isShown = false;
  }
}

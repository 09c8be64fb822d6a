/** The line that shows an operation's progress. */
import assert from "node:assert/strict";
import { realIo } from "../../../mod/cli/io.ts";
import { Printer } from "../../../mod/cli/output/print.ts";
import { ProgressBar } from "../../../mod/cli/output/progress_bar.ts";

const ERASE = "\r\x1b[K";

function draw(texts: readonly string[], isQuiet = false): string[] {
  const written: string[] = [];
  const err = (text: string) => void written.push(text);
  const io = { ...realIo(), err, columns: 50, env: () => undefined };
  const bar = new ProgressBar({ io, print: new Printer(io, "table", isQuiet) });
  for (const text of texts) bar.show(text);
  bar.clear();
  return written;
}

Deno.test("a percentage gets a bar, in one line that fits the terminal", () => {
  assert.deepEqual(draw(["listing the files", "on nodeA: 42 %, 1.5 GiB of 20 GiB, 110 MiB/s"]), [
    `${ERASE}listing the files`,
    `${ERASE}[########............] on nodeA: 42 %, 1.5 GiB of`,
    ERASE,
  ]);
  assert.deepEqual(draw(["42 %"], true), []);
});

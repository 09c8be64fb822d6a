/**
 * `pentad status` as a separate program, which the self-extracting executable starts directly.
 * The runtime loads one small file faster than the thirty shared files that the full program needs
 * for this command. Unusual cases fall back to the full program.
 *
 * @module
 */
import { ProblemError, PROBLEMS } from "../base/problem/problem.ts";
import { Cli } from "./cli.ts";
import { showStatus } from "./client/show_status.ts";
import { realIo } from "./io.ts";
import { problemText } from "./output/problem.ts";
import { plainStatus } from "./plain_status.ts";

const options = plainStatus(Deno.args);
if (options !== null) {
  const io = realIo();
  const { out } = io;
  // Print everything with one write, because each would wake the reader of a pipe.
  let text = "";
  io.out = (data) => typeof data === "string" ? void (text += data) : out(data);
  const cli = new Cli(io, null);
  cli.globals = options;
  try {
    await showStatus(cli);
    out(text);
    Deno.exit(cli.exit);
  } catch (error) {
    // Report only ProblemErrors here. For other errors, fall back to the full CLI, which will hit
    // the same error and can explain it.
    if (error instanceof ProblemError) {
      cli.io.err(problemText(error.problem, options.json ? "json" : "text"));
      Deno.exit(PROBLEMS[error.problem.code].exit);
    }
  }
}
await import(import.meta.resolve("../../main.js"));

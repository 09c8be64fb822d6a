/**
 * `pentad status` as a separate program, which the single executable starts once it is unpacked.
 * The runtime loads one small file faster than the thirty shared files that the full program needs
 * for this command. Everything unusual is left to the full program.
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
  const cli = new Cli(realIo(), null);
  cli.globals = options;
  try {
    await showStatus(cli);
    Deno.exit(cli.exit);
  } catch (error) {
    // The full program runs into any other error again, and can explain it.
    if (error instanceof ProblemError) {
      cli.io.err(problemText(error.problem, options.json ? "json" : "text"));
      Deno.exit(PROBLEMS[error.problem.code].exit);
    }
  }
}
await import(import.meta.resolve("../../main.js"));

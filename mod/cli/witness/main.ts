/**
 * `pentad witness serve` as a separate program. The self-extracting executable uses this
 * entry point for that command. The runtime loads every module that a program could import, so
 * going through the full CLI would take twice as much memory as the server needs.
 *
 * @module
 */
import { ProblemError, PROBLEMS } from "../../base/problem/problem.ts";
import { settleUnpacked } from "../../host/linux/system/unpacked_versions.ts";
import { realIo } from "../io.ts";
import { problemText } from "../output/problem.ts";
import { plainOptions, serveWitness } from "./serve.ts";

settleUnpacked(new URL("../../..", import.meta.url).pathname.replace(/\/$/, ""));
const io = realIo();
try {
  const options = plainOptions(Deno.args.slice(2));
  if (options === null) {
    throw new ProblemError("cli.usage", "an option is unknown, or has no value");
  }
  Deno.exit(await serveWitness(io, options));
} catch (error) {
  if (!(error instanceof ProblemError)) throw error;
  io.err(problemText(error.problem, "text"));
  Deno.exit(PROBLEMS[error.problem.code].exit);
}

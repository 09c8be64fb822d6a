/**
 * `prepare_main.ts FILE` does the work of `deno task test` that needs no Debian package but git, so
 * that CI can do it while it installs them. It builds the executable FILE for PENTAD_BUILT, and
 * fills two caches: the executables of the releases, and Deno's record of checked types.
 *
 * @module
 */
import { RELEASES } from "../../mod/base/build/build.ts";
import { builtRelease, releaseMissing } from "../../tests/daemon/built.ts";
import { buildFile, UNPACKING } from "../build/build_file.ts";
import { runStep, TYPES_STEP } from "./steps.ts";

const [file] = Deno.args;
if (file === undefined) throw new Error("Name the file to build");

// Deno records only a check that passes, so the slow tier still finds and reports a type error.
await Promise.all([runStep(TYPES_STEP), buildAll(file)]);

async function buildAll(file: string): Promise<void> {
  await buildFile(file, { flags: UNPACKING });
  for (const release of RELEASES) {
    if (releaseMissing(release) === null) await builtRelease(release);
  }
}

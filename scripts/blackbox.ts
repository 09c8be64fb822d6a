/**
 * `deno task blackbox [--quick] [--file FILE] [TEST FILE…]`: builds the single executable and runs
 * tests/daemon with it instead of the sources, as on a bare host: no deno, node or npm in PATH, an
 * empty HOME, a read-only working directory, no network but loopback. Then it compares the
 * executable with `deno run`: size, start time, and a daemon's memory.
 *
 * `--quick`: only the tests of functions that differ between the executable and the sources.
 * `--file`: uses an existing executable. The bare host needs root; without root the same
 * tests run on this host.
 *
 * @module
 */
import { bareMachine, bareMissing } from "./blackbox/bare.ts";
import { buildFile } from "./build/build_file.ts";
import { parseArguments } from "./usage.ts";

const ROOT = new URL("..", import.meta.url).pathname.replace(/\/$/, "");
const TESTS = ["test", "-A", "--no-check", "--config", `${ROOT}/deno.json`];
const FIGURES = ["run", "-A", "--no-check", `${ROOT}/scripts/blackbox/figures.ts`];

/**
 * The tests for `--quick`. They use Workers, FFI, disk processes, the keeper, resources and the
 * command line.
 */
const QUICK = ["files/past", "failures/run_lost", "disks/disk_tests"];

const { values, positionals } = parseArguments({
  allowPositionals: true,
  options: {
    quick: { type: "boolean", default: false },
    file: { type: "string" },
    "figures-only": { type: "boolean", default: false },
  },
});
const folder = Deno.makeTempDirSync({ prefix: "pentad-blackbox-" });
try {
  const file = Deno.realPathSync(values.file ?? await buildFile(`${folder}/pentad`));
  if (!values["figures-only"]) Deno.exitCode = await drive(file, [...TESTS, ...paths()]);
  if (!values.quick) Deno.exitCode ||= await drive(file, FIGURES);
} finally {
  Deno.removeSync(folder, { recursive: true });
}

function paths(): readonly string[] {
  if (positionals.length > 0) return positionals.map((path) => Deno.realPathSync(path));
  if (!values.quick) return [`${ROOT}/tests/daemon`];
  return QUICK.map((name) => `${ROOT}/tests/daemon/${name}_test.ts`);
}

/**
 * Runs deno with these arguments and the executable in PENTAD_EXECUTABLE; returns the exit code.
 */
async function drive(file: string, args: readonly string[]): Promise<number> {
  const missing = await bareMissing();
  if (missing === null) return await bareMachine(folder, { file, args });
  console.log(`skipped  the bare host: ${missing}; the file is tested on this host`);
  const env = { PENTAD_EXECUTABLE: file };
  return (await new Deno.Command(Deno.execPath(), { args: [...args], env }).spawn().status).code;
}

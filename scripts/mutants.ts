/**
 * `deno task mutants [TEXT…]` runs all mutants, or those whose name contains one of the texts.
 * `--every N`: only about one mutant in N; `--seed N` chooses another sample.
 * `--parts N --part K`: only part K of N; the parts together have every mutant.
 * `--kind clocks`: only those whose test depends on real clocks; `--kind computing`: the others.
 * `--jobs N`: number of mutants that run at the same time (default 2).
 *
 * A mutant is pentad's own code with one known way to break a guarantee. Each mutant must be
 * caught, either by the simulator within a stated number of seeds, or by a test. A mutant that
 * survives shows that a check is missing. A mutant whose text is no longer found in the code, or
 * that fails over an unknown name, shows that the list is out of date.
 *
 * @module
 */

import { SEED_VARIABLE, testSeed } from "../tests/support/seed.ts";
import { FAST_CRYPTO, loadedStep, RUN_SEEDS } from "./checks/steps.ts";
import type { Mutant } from "./mutants/mutant.ts";
import { MUTANTS } from "./mutants/list.ts";
import { kindOf, partOf, sampleOf } from "./checks/mutant_sample.ts";
import { parseArguments, refuseArguments, wholeArgument } from "./usage.ts";

const ROOT = new URL("..", import.meta.url).pathname;
/** A mutant may loop for ever. The time on the clock says nothing, because mutants run at a low priority. */
const PROCESSOR_SECONDS_MAX = 600;
/** Any test fails with such an error, so it does not show that one checks the mutant's rule. */
const UNKNOWN_NAME = /ReferenceError: |TypeError: .* is not a function/;

const { values, positionals: wanted } = parseArguments({
  allowPositionals: true,
  options: {
    every: { type: "string", default: "1" },
    seed: { type: "string" },
    parts: { type: "string", default: "1" },
    part: { type: "string", default: "1" },
    kind: { type: "string" },
    jobs: { type: "string", default: "2" },
  },
});
const every = wholeArgument("every", values.every);
const parts = wholeArgument("parts", values.parts);
const part = wholeArgument("part", values.part, parts);
const jobs = wholeArgument("jobs", values.jobs);
const { kind } = values;
if (kind !== undefined && kind !== "clocks" && kind !== "computing") {
  refuseArguments("--kind takes one of: clocks, computing");
}
const seed = values.seed === undefined ? testSeed() : wholeArgument("seed", values.seed);
const named = MUTANTS.filter(({ name }) =>
  wanted.length === 0 || wanted.some((text) => name.includes(text))
).filter((mutant) => kind === undefined || kindOf(mutant) === kind);
const chosen = sampleOf(partOf(named, part, parts), every, seed);
// Refuse a text that no mutant's name contains, because "0 of 0 caught" would look like a success.
const unknown = wanted.filter((text) => !MUTANTS.some(({ name }) => name.includes(text)));
if (unknown.length > 0) {
  console.error(`no mutant is called "${unknown.join('", "')}"; there are:`);
  for (const { name } of MUTANTS) console.error(`  ${name}`);
  Deno.exit(2);
}
const folder = Deno.makeTempDirSync({ prefix: "pentad-mutants-" });
let alive = 0;

/**
 * Runs mutants from the queue, one after another. Each lane has its own copy of the sources, so
 * that lanes do not see each other's mutants.
 */
async function lane(number: number, queue: Mutant[]): Promise<void> {
  const copy = `${folder}/${number}`;
  for (const name of ["docs", "mod", "scripts", "tests"]) {
    copyTree(`${ROOT}${name}`, `${copy}/${name}`);
  }
  for (const name of ["deno.json", "deno.lock", "main.ts"]) {
    Deno.copyFileSync(`${ROOT}${name}`, `${copy}/${name}`);
  }
  for (let mutant = queue.shift(); mutant !== undefined; mutant = queue.shift()) {
    if (!await isCaught(copy, mutant)) alive++;
  }
}

async function isCaught(copy: string, mutant: Mutant): Promise<boolean> {
  const { name } = mutant;
  const changes = [mutant, ...mutant.aids ?? []];
  const sources = new Map<string, string>();
  for (const { file, find, put } of changes) {
    const path = `${copy}/mod/${file}`;
    const source = Deno.readTextFileSync(path);
    if (!sources.has(path)) sources.set(path, source);
    if (source.split(find).length !== 2) {
      console.log(`STALE   ${name}: its text is not there exactly once in ${file}`);
      restore(sources);
      return false;
    }
    Deno.writeTextFileSync(path, source.replace(find, () => put));
  }
  const started = performance.now();
  const { code, signal, stdout, stderr } = await play(copy, mutant);
  restore(sources);
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  const text = new TextDecoder().decode(stdout);
  const how = /^(seed|error:) .*/m.exec(text)?.[0] ??
    firstLine(new TextDecoder().decode(stderr));
  if (signal === "SIGXCPU") {
    console.log(`HUNG    ${name}: its test has used ${PROCESSOR_SECONDS_MAX} s of processor time`);
    return false;
  }
  const caught = code !== 0;
  if (caught && UNKNOWN_NAME.test(how)) {
    console.log(`STALE   ${name}: it uses a name that the code no longer has: ${how}`);
    return false;
  }
  if (caught && !await passesWithout(copy, mutant)) {
    console.log(`BLIND   ${name}: ${mutant.shape} fails without it too: ${how}`);
    return false;
  }
  const verdict = caught ? "caught " : "ALIVE  ";
  console.log(`${verdict} ${name} (${seconds} s)${caught ? `: ${how}` : ""}`);
  return caught;
}

/** Runs the seeds or the test that must catch a mutant. */
function play(copy: string, mutant: Mutant): Promise<Deno.CommandOutput> {
  const words = typeof mutant.shape === "string" ? testOf(mutant.shape, mutant.only) : [
    ...[...RUN_SEEDS, `scripts/${mutant.simulator ?? "sim.ts"}`, "--quiet"],
    ...["--seed", String(mutant.from ?? 1)],
    // A mutant's seeds were chosen without tail files, unless its own flags ask for them.
    ...(mutant.simulator === undefined ? ["--tail", "off"] : []),
    ...["--count", String(mutant.seeds), ...mutant.shape],
  ];
  return new Deno.Command("prlimit", {
    args: [`--cpu=${PROCESSOR_SECONDS_MAX}:`, Deno.execPath(), ...words],
    cwd: copy,
    // With the same random cases each time, a mutant that was caught once is always caught.
    env: { NO_COLOR: "1", [SEED_VARIABLE]: "1" },
    stdin: "null",
  }).output();
}

/**
 * Returns the arguments of `deno` that run a test. The run ends with the first failure, because one
 * is enough.
 */
function testOf(file: string, only = ""): string[] {
  const flags = file.startsWith("tests/sim/") ? FAST_CRYPTO : [];
  const step = loadedStep({ name: file, files: [file] }, [
    ...flags,
    "--fail-fast",
    "--filter",
    only,
  ]);
  return [...step.arguments];
}

/** Whether each test file passes on sources without a mutant. */
const sound = new Map<string, Promise<boolean>>();

/**
 * True if the test that must catch a mutant passes without the mutant. A test that fails anyway
 * catches nothing; perhaps only a file is missing in this copy of the sources. Seeds are not
 * checked here, because other steps run them without mutants.
 */
async function passesWithout(copy: string, mutant: Mutant): Promise<boolean> {
  const { shape, only } = mutant;
  if (typeof shape !== "string") return true;
  const tests = `${shape} ${only}`;
  const passes = sound.get(tests) ?? play(copy, mutant).then(({ success }) => success);
  sound.set(tests, passes);
  return await passes;
}

function restore(sources: ReadonlyMap<string, string>): void {
  for (const [path, source] of sources) Deno.writeTextFileSync(path, source);
}

function firstLine(text: string): string {
  return text.split("\n").find((line) => line.trim() !== "") ?? "";
}

function copyTree(from: string, to: string): void {
  Deno.mkdirSync(to, { recursive: true });
  for (const entry of Deno.readDirSync(from)) {
    if (entry.isDirectory) copyTree(`${from}/${entry.name}`, `${to}/${entry.name}`);
    else Deno.copyFileSync(`${from}/${entry.name}`, `${to}/${entry.name}`);
  }
}

try {
  const queue = [...chosen];
  await Promise.all(Array.from({ length: jobs }, (_, at) => lane(at, queue)));
} finally {
  Deno.removeSync(folder, { recursive: true });
}
console.log(`${chosen.length - alive} of ${chosen.length} mutants caught`);
if (every > 1) {
  console.log(
    `--seed ${seed} left out ${named.length - chosen.length}: deno task mutants runs all`,
  );
}
if (alive > 0) Deno.exit(1);

/**
 * The two tiers of `deno task test`. Test files are found by their directory, so a new one needs no
 * entry here.
 *
 * @module
 */
import { BUILT_VARIABLE, UNPACKING } from "../build/build_file.ts";
import { isLongTest, SERIES_ONLY } from "./long_tests.ts";
import type { MutantKind } from "./mutant_sample.ts";
import { furtherSeeds, listPairSamples, listShortSeeds, usualSeeds } from "./seed_steps.ts";
import {
  loadedStep,
  MACHINE_FOLDERS,
  STATIC_STEPS,
  type Step,
  testsIn,
  testStep,
  TYPES_STEP,
  UNIT_STEPS,
  usesMachine,
} from "./steps.ts";

/** What the steps of a run depend on. */
export interface TierOptions {
  /** The first seed of each simulation; it also selects the mutants. */
  readonly seed: number;
  /** Number of seeds for the usual clusters. */
  readonly seeds: number;
  /** A temporary directory for the executable. */
  readonly folder: string;
}

/** All mutants take as long as all other steps together, so a run takes one in this many. */
const MUTANTS_EVERY = 48;
/** The series has all mutants of each kind, in this many steps. */
const MUTANT_PARTS = 9;
const MUTANT_PART_MINUTES = 240;
/**
 * The files of a step share one process, which loads the sources once. With few files, a step stays
 * far below its time limit on a busy machine too, so the limit ends only a step that hangs.
 */
const FILES_MAX = { daemon: 5, other: 12 };
/** The tests and scripts would add more than half to its time, so the slow tier checks their types. */
const PRODUCT_TYPES_STEP: Step = {
  name: "types of the product",
  arguments: ["check", "main.ts", "mod"],
};
/** In one process, these tests share their lab hosts. */
const TRIO = ["witness", "fencing", "copies"].map((name) => `tests/lab/${name}_test.ts`);
/**
 * The other lab tests that keep their hosts busy for long. They come first, so that the two lanes
 * meet at short steps, and never run two of them at once.
 */
const LONG_LABS = ["replace/replace", "machines", "judgement"]
  .map((name) => `tests/lab/${name}_test.ts`);
/** The labs with real systemd, and the one in which a released daemon must keep up during its upgrade. */
const HEAVY_LABS = ["booted", "protect", "upgrade", "volumes"].map((name) => `tests/lab/${name}`);
/**
 * These tests mostly wait, and none has the profile `fast`. One of them at a time runs beside the
 * other steps, in this order. The first ones run beside the heavy steps, so the busiest come last.
 */
export const WAITING = [
  "daemon/shadow/adopt",
  "daemon/proxmox/guests",
  "daemon/proxmox/standing",
  "daemon/failures/drill",
  "daemon/shadow/adopt_units",
  "daemon/failures/frozen_disk",
  "daemon/disks/witness_cut",
  "daemon/proxmox/hand_over",
  "daemon/monitoring/causes",
  "daemon/copies/scheduled",
  "daemon/proxmox/adoption",
  "daemon/proxmox/second_host",
  "daemon/shadow/pacemaker",
  "daemon/members/records",
  "daemon/failures/fencing",
  "daemon/monitoring/last_words",
  "daemon/shadow/proxmox_host",
  "daemon/shadow/keepalived",
  "daemon/containers",
  "daemon/members/upgrade_all",
  "daemon/systemd",
  "daemon/readiness/truth",
  "daemon/databases/cluster",
  "daemon/databases/accidents",
  "daemon/databases/protect",
  "daemon/databases/postgresql/month",
  "daemon/databases/postgresql",
  "daemon/databases/mariadb",
  "daemon/databases/recipe",
  "daemon/databases/redis",
].map((name) => `tests/${name}_test.ts`);

/** The step that builds the executable for the others. */
export function buildStep({ folder }: TierOptions): Step {
  const words = script("build.ts", ...UNPACKING, "--output", `${folder}/pentad`);
  return { name: "build", arguments: words };
}

/**
 * `deno task test`: the checks, the cores, some simulations, and the demo's real failover. The demo runs
 * from the sources, so this tier needs no build.
 */
export function fastTier({ seed }: TierOptions): Step[] {
  const checks = STATIC_STEPS.map((step) => step === TYPES_STEP ? PRODUCT_TYPES_STEP : step);
  return [
    ...[...checks, ...UNIT_STEPS.first, ...listShortSeeds(seed)].map(computing),
    { name: "demo", arguments: ["task", "demo"], show: true },
  ];
}

/**
 * `deno task test --slow`: all other tests, including those that it leaves to the series. For the
 * series, it has every mutant, and no sample of what the series plays in full.
 */
export function slowTier(options: TierOptions, { isSeries = false } = {}): Step[] {
  const { seed, seeds } = options;
  const daemons = findTests(MACHINE_FOLDERS.daemons).filter((file) => !WAITING.includes(file));
  const heavy = findTests([...HEAVY_LABS, ...MACHINE_FOLDERS.twin]);
  const samples = isSeries ? [] : listPairSamples(seed);
  const simulations = [usualSeeds(seed, seeds), ...furtherSeeds(seed), ...samples];
  const mutantSteps = (kind: MutantKind) =>
    isSeries ? allMutants(kind) : [sampledMutants(kind, seed)];
  return [
    ...[TYPES_STEP, ...UNIT_STEPS.slow, ...mutantSteps("computing"), ...simulations]
      .map(computing),
    ...[
      ...heavy.map(heavyStep),
      ...labSteps(heavy),
      // Neither lane gets here much before the labs have ended.
      ...byDirectory(findTests(MACHINE_FOLDERS.drivers), FILES_MAX.other),
      ...mutantSteps("clocks"),
      { name: "bare machine", arguments: script("blackbox.ts", "--quick"), show: true },
      ...daemonSteps(daemons, options),
      ...WAITING.map((file) => withExecutable({ ...testStep(file, file), waits: true }, options)),
    ].map((step) => withRealClocks(step, options)),
  ];
}

function findTests(folders: readonly string[]): string[] {
  return testsIn("tests").filter(usesMachine)
    .filter((file) => folders.some((folder) => file.startsWith(`${folder}/`)));
}

function computing(step: Step): Step {
  // It gets only the processor time that other steps leave, which may be little for a while.
  return { minutesMax: 60, ...step, computes: true };
}

/** Gives a step the executable of the run, and a time limit. */
export function withRealClocks(step: Step, { folder }: TierOptions): Step {
  return { minutesMax: 15, ...step, env: { ...step.env, [BUILT_VARIABLE]: `${folder}/pentad` } };
}

function script(file: string, ...words: readonly string[]): string[] {
  return ["run", "-A", "--no-check", `scripts/${file}`, ...words];
}

function sampledMutants(kind: MutantKind, seed: number): Step {
  return mutantStep(kind, `--every ${MUTANTS_EVERY} --seed ${seed}`);
}

function allMutants(kind: MutantKind): Step[] {
  return Array.from({ length: MUTANT_PARTS }, (_, at) => ({
    ...mutantStep(kind, `--parts ${MUTANT_PARTS} --part ${at + 1}`),
    name: `mutants: ${kind}, ${at + 1} of ${MUTANT_PARTS}`,
    minutesMax: MUTANT_PART_MINUTES,
  }));
}

function mutantStep(kind: MutantKind, selection: string): Step {
  const words = `${selection} --kind ${kind} --jobs 1`.split(" ");
  return { name: `mutants: ${kind}`, arguments: script("mutants.ts", ...words), show: true };
}

/**
 * Most of the twin's tests can share the machine, which saves the series hours. Those of CI stay
 * alone, because its machine may be slower, and so do those with an emulated PC or with two beds.
 */
function heavyStep(file: string): Step {
  const isTwin = file.startsWith("tests/twin/") && !/\/(?:emulated|states)\//.test(file);
  const lane = isTwin && SERIES_ONLY.includes(file) ? { twin: true } : { heavy: true };
  return inLab({ ...testStep(file, file), ...lane });
}

function labSteps(heavy: readonly string[]): Step[] {
  const named = [...TRIO, ...LONG_LABS, ...heavy];
  const others = findTests(MACHINE_FOLDERS.labs).filter((file) => !named.includes(file));
  return [
    loadedStep({ name: "tests/lab: two machines and a witness", files: TRIO }),
    ...[...LONG_LABS, ...others].map((file) => testStep(file, file)),
  ].map(inLab);
}

function inLab(step: Step): Step {
  return { ...step, show: true, minutesMax: SERIES_ONLY.includes(step.name) ? 240 : 40 };
}

function daemonSteps(files: readonly string[], options: TierOptions): Step[] {
  return byDirectory(files, FILES_MAX.daemon).map((step) => withExecutable(step, options));
}

function withExecutable(step: Step, { folder }: TierOptions): Step {
  // A daemon that starts from the executable takes a quarter less processor time than from sources.
  const env = { PENTAD_EXECUTABLE: `${folder}/pentad`, PENTAD_CACHE: `${folder}/cache` };
  return { ...step, env };
}

/**
 * Divides test files into steps that each have at most `filesMax` files of one directory. A long test
 * is a step of its own.
 */
function byDirectory(all: readonly string[], filesMax: number): Step[] {
  const directories = Map.groupBy(
    all,
    (file) => isLongTest(file) ? file : file.slice(0, file.lastIndexOf("/")),
  );
  return [...directories].flatMap(([directory, files]) => {
    const count = Math.ceil(files.length / filesMax);
    return Array.from({ length: count }, (_, part) =>
      loadedStep({
        name: count === 1 ? directory : `${directory}, ${part + 1} of ${count}`,
        files: files.filter((_, at) => at % count === part),
      }));
  });
}

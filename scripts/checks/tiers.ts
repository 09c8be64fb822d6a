/**
 * The two tiers of `deno task test`. Test files are found by their directory, so a new one needs no
 * entry here.
 *
 * @module
 */
import { BUILT_VARIABLE, UNPACKING } from "../build/build_file.ts";
import { furtherSeeds, usualSeeds } from "./seed_steps.ts";
import { loadedStep, STATIC_STEPS, type Step, testsIn, testStep, UNIT_STEPS } from "./steps.ts";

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
const MUTANTS_EVERY = 16;
/**
 * The files of a step share one process, which loads the sources once. With few files, a step stays
 * far below its time limit on a busy machine too, so the limit ends only a step that hangs.
 */
const FILES_MAX = { daemon: 5, other: 12 };
/** The tests of whole daemons that belong to the first tier. */
const FIRST_DAEMONS = ["cluster", "ha"].map((name) => `tests/daemon/${name}_test.ts`);
/** In one process, these tests share their lab hosts. */
const TRIO = ["witness", "fencing", "copies"].map((name) => `tests/lab/${name}_test.ts`);
/**
 * The other lab tests that keep their hosts busy for long. They come first, so that the two lanes
 * meet at short steps, and never run two of them at once.
 */
const LONG_LABS = ["replace/replace", "upgrade/upgrade", "machines"]
  .map((name) => `tests/lab/${name}_test.ts`);
/**
 * These tests mostly wait, and none has the profile `fast`. One of them at a time runs beside the
 * other steps, in this order. The lab among them runs while the first tests of {@link TRIO} wait
 * too, the busiest ones end before {@link LONG_LABS} begin, and the short ones come last.
 */
export const WAITING = [
  "daemon/shadow/adopt",
  "lab/judgement",
  "daemon/databases/cluster",
  "daemon/databases/accidents",
  "daemon/databases/protect",
  "daemon/proxmox/guests",
  "daemon/failures/drill",
  "daemon/shadow/adopt_units",
  "daemon/databases/postgresql",
  "daemon/databases/mariadb",
  "daemon/failures/frozen_disk",
  "daemon/systemd",
  "daemon/readiness/truth",
  "daemon/containers",
  "daemon/proxmox/hand_over",
  "daemon/monitoring/causes",
  "daemon/copies/scheduled",
  "daemon/proxmox/adoption",
  "daemon/members/upgrade_all",
  "daemon/shadow/pacemaker",
  "daemon/databases/recipe",
  "daemon/databases/redis",
  "daemon/members/records",
  "daemon/failures/fencing",
  "daemon/monitoring/last_words",
  "daemon/shadow/proxmox_host",
  "daemon/shadow/keepalived",
].map((name) => `tests/${name}_test.ts`);

/** The step that builds the executable for the others. */
export function buildStep({ folder }: TierOptions): Step {
  const words = script("build.ts", ...UNPACKING, "--output", `${folder}/pentad`);
  return { name: "build", arguments: words };
}

/** `deno task test`: the checks, the cores, the drivers, the API and the command line. */
export function fastTier(options: TierOptions): Step[] {
  const { seed, seeds } = options;
  const drivers = ["host", "api", "cli", "proxmox"].flatMap((name) => testsIn(`tests/${name}`));
  return [
    ...[...STATIC_STEPS, ...UNIT_STEPS, usualSeeds(seed, seeds)].map(computing),
    ...[
      ...byDirectory(drivers, FILES_MAX.other),
      ...daemonSteps(FIRST_DAEMONS, options),
      { name: "demo", arguments: ["task", "demo"], show: true },
    ].map((step) => withRealClocks(step, options)),
  ];
}

/** `deno task test --slow`: whole daemons, lab hosts, the other simulations, and mutants. */
export function slowTier(options: TierOptions): Step[] {
  const { seed } = options;
  const named = [...FIRST_DAEMONS, ...WAITING];
  const daemons = testsIn("tests/daemon").filter((file) => !named.includes(file));
  return [
    ...[mutantStep(seed, "computing"), ...furtherSeeds(seed)].map(computing),
    ...[
      ...labSteps(),
      mutantStep(seed, "clocks"),
      { name: "bare machine", arguments: script("blackbox.ts", "--quick"), show: true },
      ...daemonSteps(daemons, options),
      ...WAITING.map((file) => waitingStep(file, options)),
    ].map((step) => withRealClocks(step, options)),
  ];
}

function computing(step: Step): Step {
  // It gets only the processor time that other steps leave, which may be little for a while.
  return { ...step, computes: true, minutesMax: 60 };
}

function withRealClocks(step: Step, { folder }: TierOptions): Step {
  return { minutesMax: 15, ...step, env: { ...step.env, [BUILT_VARIABLE]: `${folder}/pentad` } };
}

function script(file: string, ...words: readonly string[]): string[] {
  return ["run", "-A", "--no-check", `scripts/${file}`, ...words];
}

function mutantStep(seed: number, kind: "computing" | "clocks"): Step {
  const words = `--every ${MUTANTS_EVERY} --seed ${seed} --kind ${kind} --jobs 1`.split(" ");
  return { name: `mutants: ${kind}`, arguments: script("mutants.ts", ...words), show: true };
}

function labSteps(): Step[] {
  const named = [...TRIO, ...LONG_LABS, ...WAITING];
  const others = testsIn("tests/lab").filter((file) => !named.includes(file));
  return [
    loadedStep({ name: "tests/lab: two machines and a witness", files: TRIO }),
    ...[...LONG_LABS, ...others].map((file) => testStep(file, file)),
  ].map(inLab);
}

function inLab(step: Step): Step {
  return { ...step, show: true, minutesMax: 40 };
}

function daemonSteps(files: readonly string[], options: TierOptions): Step[] {
  return byDirectory(files, FILES_MAX.daemon).map((step) => withExecutable(step, options));
}

function withExecutable(step: Step, { folder }: TierOptions): Step {
  // A daemon that starts from the executable takes a quarter less processor time than from sources.
  const env = { PENTAD_EXECUTABLE: `${folder}/pentad`, PENTAD_CACHE: `${folder}/cache` };
  return { ...step, env };
}

function waitingStep(file: string, options: TierOptions): Step {
  const step = { ...testStep(file, file), waits: true };
  return file.startsWith("tests/lab/") ? inLab(step) : withExecutable(step, options);
}

/** Divides test files into steps that each have at most `filesMax` files of one directory. */
function byDirectory(all: readonly string[], filesMax: number): Step[] {
  const directories = Map.groupBy(all, (file) => file.slice(0, file.lastIndexOf("/")));
  return [...directories].flatMap(([directory, files]) => {
    const count = Math.ceil(files.length / filesMax);
    return Array.from({ length: count }, (_, part) =>
      loadedStep({
        name: count === 1 ? directory : `${directory}, ${part + 1} of ${count}`,
        files: files.filter((_, at) => at % count === part),
      }));
  });
}

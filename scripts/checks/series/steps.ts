/** The run before a release, which has everything that CI has no time for. @module */
import { listPairSeries } from "../seed_steps.ts";
import { type Step, testStep } from "../steps.ts";
import { fastTier, slowTier, type TierOptions, withRealClocks } from "../tiers.ts";

/** The number of plans that the twin draws. */
const TWIN_PLANS = 5;
/** The scenes that differ in the second and third round. All others are the same, and are played once. */
export const VARYING_SCENES: readonly string[] = ["site-shutdown", "site-power-cut", "wrong-clock"];
/** The stories of whole servers; a test compares this list with `stories.ts`, which is slow to load. */
export const SERVER_STORIES: readonly string[] = ["debian-12", "host-cuts", "node"];
/** These share one server, which takes long to fill. A test compares this list with their script. */
export const RESTORE_STORIES: readonly string[] = ["ransomware", "cuts", "manual"];

/** These belong to no tier. They are divided, because `--resume` repeats a failed step as a whole. */
const LONGEST: readonly Step[] = [
  ...["failures", "cuts"].map((half) => labScriptStep("protect/faults", half)),
  ...["protect/databases", "replication/faults", "booted/large/story"]
    .map((name) => labScriptStep(name)),
  labScriptStep("booted/recovery/stories"),
  ...SERVER_STORIES.map((story) => labScriptStep("booted/servers/stories", "--only", story)),
  labScriptStep("booted/restore/stories", "--only", RESTORE_STORIES.join()),
  labScriptStep("booted/scenes"),
  labScriptStep("booted/scenes", "--round", "2", "--times", "2", "--only", VARYING_SCENES.join()),
  // On a new site, the power is cut just after the first write of a QEMU process.
  labScriptStep("booted/scenes", "--services", "guest", "--only", "site-power-cut"),
  scriptStep("tests/daemon/databases/protect_faults_main.ts"),
  ...["directories", "large"].map((shape) => ({
    ...testStep(`the compose project "${shape}"`, "tests/lab/protect/compose_test.ts"),
    env: { PENTAD_LAB_PROJECTS: `${shape}=podman` },
  })),
];

/** `deno task test --series`: both tiers with every long test and every mutant, and the longest runs. */
export function listSeries(options: TierOptions): Step[] {
  const plans = Array.from({ length: TWIN_PLANS }, (_, at) => ({
    name: `the twin's drawn plan, ${at + 1} of ${TWIN_PLANS}`,
    arguments: ["task", "twin", "--seed", String(options.seed + 1 + at)],
    twin: true,
  }));
  const longest = [...plans, ...LONGEST.map((step) => ({ ...step, heavy: true }))]
    .map((step) => withRealClocks({ minutesMax: 180, ...step, show: true }, options));
  const pairs = listPairSeries(options.seed)
    .map((step) => ({ ...step, minutesMax: 240, computes: true, show: true }));

  return [...fastTier(options), ...slowTier(options, { isSeries: true }), ...longest, ...pairs];
}

function labScriptStep(name: string, ...flags: readonly string[]): Step {
  return scriptStep(`tests/lab/${name}_main.ts`, ...flags);
}

function scriptStep(...words: readonly string[]): Step {
  return { name: words.join(" "), arguments: ["run", "-A", "--no-check", ...words] };
}

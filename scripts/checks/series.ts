/** The run before a release, which has everything that CI has no time for. @module */
import { listPairSeries } from "./seed_steps.ts";
import { type Step, testStep } from "./steps.ts";
import { fastTier, slowTier, type TierOptions, withRealClocks } from "./tiers.ts";

/** The number of plans that the twin draws. */
const TWIN_PLANS = 5;

/** These belong to no tier. */
const LONGEST: readonly Step[] = [
  ...[
    "protect/faults",
    "protect/databases",
    "replication/faults",
    "booted/servers/stories",
    "booted/large/story",
  ]
    .map((name) => `tests/lab/${name}_main.ts`)
    .map((file) => ({ name: file, arguments: ["run", "-A", "--no-check", file] })),
  {
    name: "scenes on booted hosts",
    arguments: ["run", "-A", "--no-check", "tests/lab/booted/scenes_main.ts", "--times", "3"],
    minutesMax: 300,
  },
  {
    ...testStep("nginx and NFS on one pair", "tests/lab/protect/services_test.ts"),
    env: { PENTAD_LAB_SERVICES: "nginx nfs-server" },
  },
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
  }));
  const longest = [...plans, ...LONGEST, ...listPairSeries(options.seed)]
    .map((step) => withRealClocks({ minutesMax: 180, ...step, heavy: true, show: true }, options));

  return [...fastTier(options), ...slowTier(options, 1), ...longest];
}

/** The long series of the slow tier. @module */
import { takesTurns } from "./rotations.ts";
import { type Step, testStep } from "./steps.ts";
import { slowTier, type TierOptions, withRealClocks } from "./tiers.ts";

/** These are too long for a turn. */
const LONGEST: readonly Step[] = [
  ...["protect/faults", "protect/databases", "replication/faults"]
    .map((name) => `tests/lab/${name}_main.ts`)
    .map((file) => ({ name: file, arguments: ["run", "-A", "--no-check", file] })),
  {
    ...testStep("nginx and NFS on one pair", "tests/lab/protect/services_test.ts"),
    env: { PENTAD_LAB_SERVICES: "nginx nfs-server" },
  },
  ...["directories", "large"].map((shape) => ({
    ...testStep(`the compose project "${shape}"`, "tests/lab/protect/compose_test.ts"),
    env: { PENTAD_LAB_PROJECTS: `${shape}=podman` },
  })),
].map((step) => ({ ...step, heavy: true, show: true, minutesMax: 180 }));

/** `deno task test --series`: every step that a run of both tiers may leave out. */
export function listSeries(options: TierOptions): Step[] {
  return [
    ...slowTier(options).filter(({ name }) => takesTurns(name)),
    ...LONGEST.map((step) => withRealClocks(step, options)),
  ];
}

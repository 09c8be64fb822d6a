/** The long series of the slow tier, and whose turn it is. @module */
import { type Step, testStep } from "./steps.ts";
import { slowTier, type TierOptions, withRealClocks } from "./tiers.ts";

/** The names of the steps that run for the same seeds. */
type Turn = readonly string[];

/** A run takes one turn of each rotation. The turns of a rotation take about the same time. */
export const ROTATIONS: readonly (readonly Turn[])[] = [
  [nameTests("lab/protect", "services")],
  [
    ["tests/lab: two machines and a witness"],
    nameTests("lab", "replace/replace", "machines"),
    nameTests("twin", "upgrade"),
    nameTests("lab", "judgement", "upgrade/upgrade"),
  ],
  [
    nameTests("daemon/shadow", "adopt", "adopt_units", "pacemaker", "proxmox_host", "keepalived"),
    nameTests("daemon/proxmox", "guests", "hand_over", "adoption"),
  ],
];

/** These steps of the slow tier get a turn once they are known to pass beside the others. */
const WITHOUT_TURN = nameTests("lab/protect", "compose");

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

/** True if the step takes turns, and this seed gives the turn to others. */
export function sitsOut({ name }: Step, seed: number): boolean {
  if (WITHOUT_TURN.includes(name)) return true;
  return ROTATIONS.some((turns) =>
    turns.some((turn, at) => turn.includes(name) && at !== seed % turns.length)
  );
}

/** `deno task test --series`: every step that a run of both tiers may leave out. */
export function listSeries(options: TierOptions): Step[] {
  return [
    ...slowTier(options).filter(({ name }) =>
      [...ROTATIONS.flat(2), ...WITHOUT_TURN].includes(name)
    ),
    ...LONGEST.map((step) => withRealClocks(step, options)),
  ];
}

function nameTests(folder: string, ...names: readonly string[]): Turn {
  return names.map((name) => `tests/${folder}/${name}_test.ts`);
}

/** Which long steps of the slow tier take turns, and whose turn it is. @module */
import type { Step } from "./steps.ts";

/** The names of the steps that run for the same seeds. */
type Turn = readonly string[];

/** A run takes one turn of each rotation. The turns of a rotation take about the same time. */
export const ROTATIONS: readonly (readonly Turn[])[] = [
  [
    [
      ...nameTests(
        "lab",
        "protect/services",
        "protect/thin_pool",
        "machines",
        "san",
        "thin_copies",
      ),
      ...nameTests("twin", "routed/provider"),
      ...nameTests("daemon", "members/ssh_cut", "proxmox/moves", "demo"),
    ],
    [
      ...nameTests("twin", "upgrade", "jobs/jobs"),
      ...nameTests("lab", "protect/wireguard"),
      ...nameTests("daemon", "systemd", "upgrade", "files/mount"),
      ...nameTests("cli", "install_cut"),
      ...nameTests("host", "compose/engines"),
    ],
    [
      ...nameTests("lab", "protect/compose", "protect/reboot"),
      ...nameTests("twin", "routed/balancer"),
      ...nameTests("daemon", "databases/accidents", "readiness/truth"),
    ],
    [
      ...nameTests("twin", "programs/programs", "abilities"),
      ...nameTests("daemon", "databases/protect", "members/deploy", "members/ssh_rounds"),
      ...nameTests("daemon", "failures/full_disk", "members/renewal_rounds"),
    ],
    [
      ...nameTests("twin", "programs/life"),
      ...nameTests("lab", "upgrade/upgrade", "judgement"),
      ...nameTests("daemon", "databases/cluster", "monitoring/console", "members/members"),
    ],
    [
      "tests/lab: two machines and a witness",
      ...nameTests("lab", "replace/replace"),
      ...nameTests("daemon", "operations/killed", "network/database_link"),
      ...nameTests("host", "compose/compose"),
      ...nameTests("twin", "updates/updates"),
    ],
  ],
  [
    nameTests("daemon/shadow", "adopt", "adopt_units", "pacemaker", "proxmox_host", "keepalived"),
    nameTests("daemon/proxmox", "guests", "standing", "hand_over", "adoption"),
  ],
  ["pgbackrest", "restic", "major_version", "mariadb", "redis", "repair"]
    .map((name) => nameTests("twin/backups", name)),
];

export function takesTurns(name: string): boolean {
  return ROTATIONS.flat(2).includes(name);
}

/** True if the step takes turns, and this seed gives the turn to others. */
export function sitsOut({ name }: Step, seed: number): boolean {
  return ROTATIONS.some((turns) =>
    turns.some((turn, at) => turn.includes(name) && at !== seed % turns.length)
  );
}

function nameTests(folder: string, ...names: readonly string[]): Turn {
  return names.map((name) => `tests/${folder}/${name}_test.ts`);
}

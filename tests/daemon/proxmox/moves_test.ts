/**
 * Migrations of Proxmox VE's guests under faults, in the simulator: every fault before every step,
 * and random runs. The guest never runs twice, and is back in the end.
 *
 * @module
 */
import { restartDaemon } from "../../../mod/sim/restart.ts";
import { CT, PveCluster, VM } from "../../proxmox/moves/pve_cluster.ts";
import type { PveHost } from "../../proxmox/moves/pve_host.ts";
import { LIVE_STEPS, OFFLINE_STEPS } from "../../proxmox/moves/pve_task.ts";
import { playRandomRun } from "../../proxmox/moves/random_run.ts";
import { testSeed } from "../../support/seed.ts";

const RANDOM_RUNS = 3;

const FAULTS: Record<string, (pve: PveCluster, host: PveHost) => void> = {
  "loses power": (_pve, { node }) => node.host.powerCut(null),
  "reboots quickly": (_pve, { node }) => node.host.powerCut(500),
  "is cut off, but for SSH": (pve, host) => pve.setCable(host, true),
  "gets a new daemon": (pve, { node }) => restartDaemon(pve.cluster, node),
};

for (const [id, steps] of [[VM, LIVE_STEPS], [CT, OFFLINE_STEPS]] as const) {
  for (const [name, fault] of Object.entries(FAULTS)) {
    Deno.test(`${id} is back if either end ${name} before any step of its migration`, () => {
      for (const [step, end] of steps.flatMap((step) => [[step, 0], [step, 1]] as const)) {
        const pve = new PveCluster(1, [id]);
        pve.hasOwnSshNetwork = true;
        const goOn = pve.stallBefore(step, () => pve.admin.order(`migrate ${id} nodeB`));
        pve.note(`> ${pve.host(end).name} ${name}`);
        fault(pve, pve.host(end));
        goOn();
        pve.wait(6000);
        pve.untilSettled(id);
      }
    });
  }
}

Deno.test("random moves and faults never run a guest twice, and leave none down", () => {
  const first = testSeed();
  console.log(`deno run -A tests/proxmox/moves/random_run.ts ${first} ${RANDOM_RUNS}`);
  for (let seed = first; seed < first + RANDOM_RUNS; seed++) playRandomRun(seed);
});

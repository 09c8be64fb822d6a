/** Mutants: deliberate mistakes through which a guest of Proxmox VE starts when it must not. @module */
import type { Mutant } from "../mutant.ts";

const ORDER = "tests/proxmox/guests/order_test.ts";

export const GUEST_MUTANTS: readonly Mutant[] = [
  {
    name: "PVE's guest: a cut-off host's rsync passes the fence of the source",
    file: "host/linux/server/source/mirror.ts",
    find: "...machine.guard, ",
    put: "",
    shape: "tests/host/fs/source_fence_test.ts",
    seeds: 1,
  },
  {
    name: "PVE's guest: started although the keeper has refused it",
    file: "proxmox/guests/start.ts",
    find: "refused ?? await this.#acquire(spec, places)",
    put: "await this.#acquire(spec, places)",
    shape: ORDER,
    only: "only after its undo",
    seeds: 1,
  },
  {
    name: "PVE's guest: started after everything was killed",
    file: "proxmox/guests/start.ts",
    find: "if (spec.calledOff()) return once(CALLED_OFF);",
    put: "",
    shape: ORDER,
    only: "only after its undo",
    seeds: 1,
  },
  {
    name: "PVE's guest: adopted without a record of how to release its disks",
    file: "proxmox/guests/start.ts",
    find: "this.#recordOf(spec, demotions);",
    put: "this.#recordOf(spec, []);",
    shape: ORDER,
    only: "only after its undo",
    seeds: 1,
  },
];

/** Mutants: deliberate mistakes with the replicated disks of virtual machines. @module */
import type { Mutant } from "./mutant.ts";

const RULES = { shape: "tests/ha/agents/vm_disks_test.ts", seeds: 1 } as const;
const MACHINES = { shape: "tests/host/process/vm_disk_test.ts", seeds: 1 } as const;
const DISKS = "ha/agents/vm/replicated_disks.ts";
const START = "ha/agents/vm/qemu_start.ts";

export const VM_DISK_MUTANTS: readonly Mutant[] = [
  {
    name: "QEMU 10.0 confirms a write that only the page cache has",
    file: "ha/agents/vm/write_through.ts",
    ...RULES,
    find: ">= IO_URING_SINCE",
    put: "> IO_URING_SINCE",
  },
  {
    name: "a virtual machine starts from a copy without checking whether it is old",
    ...{ file: DISKS, ...RULES },
    find: "else this.#drbd.ask(spec, name, next);",
    put: "else next(null);",
  },
  {
    name: "a virtual machine takes a disk that is in use on this node",
    ...{ file: DISKS, ...RULES },
    find: 'if (role === "Primary" && !isShared) {',
    put: 'if (role === "" && !isShared) {',
  },
  {
    name: "two virtual machines that start at the same time get the same disk",
    ...{ file: DISKS, ...RULES },
    find: "if (user !== undefined && user.id !== spec.id && !user.calledOff()) {",
    put: "if (user === null) {",
  },
  {
    name: "a virtual machine releases a disk that belongs to a resource",
    ...{ file: DISKS, ...RULES },
    find: "return places.filter(({ isShared }) => !isShared).map(",
    put: "return places.map(",
  },
  {
    name: "a resource takes over the disk of a virtual machine",
    ...{ file: "ha/agents/disk/disk_driver.ts", shape: "tests/ha/agents/disk_driver_test.ts" },
    find: "if (!isAlreadyWriter) return this.#take(spec, done);",
    put: "if (failure === null) return this.#take(spec, done);",
    seeds: 1,
  },
  {
    name: "a guest migrates to a node whose copy is old",
    ...{ file: DISKS, ...RULES },
    find: "if (result.status === 0 && result.output.trim() === BOTH_CURRENT) return next(null);",
    put: "if (result.status === 0) return next(null);",
  },
  {
    name: "a migrated guest can run without its disk",
    ...{ file: "ha/agents/vm/late_disks.ts", ...RULES },
    find: '"read-only": "on" }',
    put: '"read-only": "off" }',
  },
  {
    name: "the target of a migration takes the disk while the guest runs on the source",
    ...{ file: START, ...MACHINES, only: "moves live" },
    find: "if (receiving !== null) return launch(null);",
    put: "",
  },
  {
    name: "a guest is not resumed when the target's copy becomes old",
    ...{ file: "ha/agents/vm/qemu_migration.ts", ...MACHINES, only: "a guest stays" },
    find: 'this.#start.talk(id, [command("cont")], () => done(failure));',
    put: "done(failure);",
  },
  {
    name: "a stopped virtual machine keeps its disk",
    ...{ file: "ha/agents/vm/qemu_driver.ts", ...MACHINES, only: "moves live" },
    find: "if (disks === undefined) return endHeld(processes, id, done);",
    put: "if (disks !== null) return endHeld(processes, id, done);",
  },
  {
    name: "killing all resources does not release the disk",
    ...{ file: START, ...MACHINES, only: "a killed daemon" },
    find: "undo: this.disks.demotions(places), note }",
    put: "undo: [], note }",
  },
];

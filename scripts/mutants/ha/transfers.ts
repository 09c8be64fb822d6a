/** Mutants: deliberate mistakes in moves in which Proxmox VE renames the definition. @module */
import type { Mutant } from "../mutant.ts";

const PLAN = "ha/ownership/transfer_plan.ts";
const DRIVER = "proxmox/guests/migration.ts";

const MISTAKES: readonly Omit<Mutant, "shape" | "seeds">[] = [
  {
    name: "the manager renames the definition of a stopped guest of Proxmox VE",
    file: PLAN,
    find: "if (node === null || node === target || !isTransferredBy(draft, node, id)) return null;",
    put: "if (node === null || node === target || isTransferredBy(draft, node, id)) return null;",
    only: "a relocation",
  },
  {
    name: "the manager follows a definition without a proof that its source is dead",
    file: PLAN,
    find: "if (proof === null) return waiting;",
    put: "if (proof === null && owner === node) return waiting;",
    only: "moved by hand",
  },
  {
    name: "a machine on a replicated disk is transferred live",
    file: PLAN,
    find: "!hasPlainDisk(situation, id) && ",
    put: "",
    only: "replicated disk",
  },
  {
    name: "a failed transfer is repeated at once",
    file: PLAN,
    find: "return hasFailed && asked === null ?",
    put: "return hasFailed && asked !== null ?",
    only: "growing pauses",
  },
  {
    name: "the keeper of a migration's target leaves the ticket",
    file: DRIVER,
    find: "return [withdraw, this.#guests.killStep(guest)];",
    put: "return [this.#guests.killStep(guest)];",
    only: "gets no memory",
  },
  {
    name: "the keeper of a migration's target leaves the machine",
    file: DRIVER,
    find: "return [withdraw, this.#guests.killStep(guest)];",
    put: "return [withdraw];",
    only: "keeper of the target",
  },
  {
    name: "a new daemon kills a machine that the task of the former one has halted",
    file: "ha/node/transfers.ts",
    find: "if (entry?.transfer === undefined) return false;",
    put: "if (entry !== null) return false;",
    only: "goes on at its source",
  },
  {
    name: "the lock of a storage is removed although its holder may be alive",
    file: "ha/ownership/stale_locks.ts",
    find: '(isOff || !path.includes("/storage-"))',
    put: '(isOff || path !== "")',
    only: "removes the locks",
  },
];

export const TRANSFER_MUTANTS: readonly Mutant[] = MISTAKES.map((mistake) => ({
  ...mistake,
  shape: "tests/proxmox/moves/stories_test.ts",
  seeds: 1,
}));

/** Mutants: deliberate mistakes in reading a backup back. @module */
import type { Mutant } from "../mutant.ts";

const PLAYED = { shape: "tests/operations/recovery/recover_test.ts", seeds: 1 };
const FILES = { shape: "tests/host/recovery/fetch_test.ts", seeds: 1 };

export const BACKUP_RECOVERY_MUTANTS: readonly Mutant[] = [
  {
    ...PLAYED,
    name: "recover: a silent address counts as the user's word",
    file: "operations/recovery/recover.ts",
    find: "if (!input.original_is_gone) {",
    put: "if (input.original_is_gone === false) {",
    only: "beside the original",
  },
  {
    ...PLAYED,
    name: "recover: the address is not probed again after the files",
    file: "operations/recovery/recipe.ts",
    find: "probe: mustBeSilent,",
    put: "*probe() {},",
    only: "beside the original",
  },
  {
    ...PLAYED,
    name: "recover: a backup's commands run although nobody has seen them",
    file: "operations/recovery/recover.ts",
    find: "powers.length === 0 ||",
    put: "powers.length >= 0 ||",
    only: "no power over the hosts",
  },
  {
    ...PLAYED,
    name: "recover: a backup's check may name another service",
    file: "operations/recovery/restoration.ts",
    find: "{ resources: `server:${name}` }",
    put: '{ resources: given.resources ?? "" }',
    only: "other hosts or other services",
  },
  {
    ...PLAYED,
    name: "recover: the server is defined without its files",
    file: "operations/recovery/recipe.ts",
    find: "[restoreFiles(plan), tryRepository(plan)]",
    put: "[tryRepository(plan)]",
    only: "beside the original",
  },
  {
    ...FILES,
    name: "recover: a path in a backup's list may lead upwards",
    file: "base/recovery/inventory.ts",
    find: "/^(?!\\.\\.?$)[^/]+$/",
    put: "/^[^/]+$/",
    only: "a forged list",
  },
  {
    ...FILES,
    name: "recover: what restic has restored is not compared",
    file: "host/linux/recovery/fetch.ts",
    find: "mendEntry(top, entry);",
    put: "void entry;",
    only: "a missing file",
  },
  {
    ...FILES,
    name: "recover: a copy takes its host's reserve",
    file: "host/linux/recovery/scratch.ts",
    find: "if (bytes + reserve <= capacity.availableBytes) return;",
    put: "if (bytes <= capacity.availableBytes) return;",
    only: "a copy leaves its host",
  },
];

/** Mutants: deliberate mistakes through which an edit in Proxmox VE loses or undoes something. @module */
import type { Mutant } from "../mutant.ts";

const RACES = "tests/proxmox/ha_files/races_test.ts";
const SECTIONS = "tests/proxmox/ha_files/sections_test.ts";
const ALIASES = "tests/proxmox/ha_files/aliases_test.ts";
const COMMANDS = "tests/proxmox/ha_files/commands_test.ts";

export const HA_FILE_MUTANTS: readonly Mutant[] = [
  {
    name: "PVE's edit: compared with the present file, not with what PVE has read",
    file: "proxmox/ha_files/merger.ts",
    find: "history.isHeld ? history.states() : [now]",
    put: "[now]",
    shape: RACES,
    only: "between the read and the rename",
    seeds: 1,
  },
  {
    name: "PVE's edit: compared only with the state in which the lock was taken",
    file: "proxmox/ha_files/three_way.ts",
    find: "bases.every(",
    put: "bases.slice(0, 1).every(",
    shape: RACES,
    only: "any state since its lock",
    seeds: 1,
  },
  {
    name: "PVE's edit: committed although a file has changed since the merge",
    file: "config/fuse/ops/merged_rename.ts",
    find: "Array.from(versions, ([path, version]) => ({ path, version }))",
    put: "[]",
    shape: RACES,
    only: "is not replayed",
    seeds: 1,
  },
  {
    name: "PVE's edit: a removed rule takes pentad's members along",
    file: "proxmox/ha_files/section_merge.ts",
    find: "if (mine === undefined && !isRule) return undefined;",
    put: "if (mine === undefined) return undefined;",
    shape: SECTIONS,
    only: "a rule keeps the members",
    seeds: 1,
  },
  {
    name: "PVE's edit: a removed guest is stopped",
    file: "ha/manager/stop_orders.ts",
    find: 'return ending === "release" ? resource !== undefined : !isToStop(resource);',
    put: "return !isToStop(resource);",
    shape: COMMANDS,
    only: "a release waits",
    seeds: 1,
  },
  {
    name: "PVE's edit: the timeout of a hard stop applies to later stops",
    file: "ha/manager/stop_orders.ts",
    find: "for (const [id, { ending: _, ...entry }] of stale) services.set(id, entry);",
    put: "",
    shape: COMMANDS,
    only: "that stop only",
    seeds: 1,
  },
  {
    name: "PVE's edit: its notification secrets replace pentad's targets",
    file: "config/fuse/aliases.ts",
    find: "to: this.#storedName(request.directory, request.to),",
    put: "",
    shape: ALIASES,
    only: "no way of writing",
    seeds: 1,
  },
];

/** Mutants: deliberate mistakes in the bar against old code, and in the moves of an update. @module */
import type { Mutant } from "../mutant.ts";

const BAR = { shape: "tests/operations/update/bar_test.ts", seeds: 1 };
const MOVES = { shape: "tests/operations/update/update_test.ts", only: "whole server", seeds: 1 };

export const UPDATE_MUTANTS: readonly Mutant[] = [
  {
    ...BAR,
    name: "update: a host to which apt offers nothing counts as up to date",
    file: "operations/update/way_back.ts",
    find: " || !hasVersions(round, service, { node: other, versions })",
    put: "",
  },
  {
    ...BAR,
    name: "update: an empty answer of dpkg ends a bar",
    file: "operations/update/installed_versions.ts",
    find: "return hasEvidence && ",
    put: "return ",
  },
  {
    ...BAR,
    name: "update: half of a version ends a bar",
    file: "operations/update/installed_versions.ts",
    find: "unconfigured.some((name) => names.includes(name))",
    put: "false",
  },
  {
    ...BAR,
    name: "update: a running command is taken to change nothing",
    file: "operations/update/installed_versions.ts",
    find: "if (round.command !== null) return null;",
    put: "",
  },
  {
    ...BAR,
    name: "update: it succeeds although a host stays barred",
    file: "operations/update/service_stages.ts",
    find: "mustLeaveNoBar(round, cluster);",
    put: "",
  },
  {
    ...BAR,
    name: "update: a service returns to the only host with new code",
    file: "operations/update/service_stages.ts",
    find: ", ...listKeptAway(round, cluster)]",
    put: "]",
  },
  {
    ...BAR,
    name: "update: a damaged record of a bar is overwritten",
    file: "operations/update/update.ts",
    find: "mustReadSkews(cluster);",
    put: "",
  },
  {
    name: "update: a service moves although its record cannot be read",
    file: "operations/update/findings.ts",
    find: " || isLost(each)",
    put: "",
    shape: "tests/operations/update/own_packages_test.ts",
    only: "cannot be read",
    seeds: 1,
  },
  {
    ...MOVES,
    name: "update: a whole server returns to its host",
    file: "operations/update/service_stages.ts",
    find: "[...servers, ",
    put: "[",
  },
  {
    ...MOVES,
    name: "update: the host of a whole server goes first",
    file: "operations/update/round.ts",
    find: "countServers(a) - countServers(b)",
    put: "0",
  },
];

/** Mutants: deliberate mistakes in what a service's sockets and clients show. @module */
import type { Mutant } from "../mutant.ts";

const PORTS = "tests/base/requirements/ports_test.ts";
const WATCH = "tests/daemon/protect/client_watch_test.ts";

export const CLIENT_MUTANTS: readonly Mutant[] = [
  {
    name: "clients: UDP replies may leave from any address",
    file: "base/requirements/ports.ts",
    find: "wildcards.every(({ learnsAddress })",
    put: "wildcards.some(({ learnsAddress })",
    shape: PORTS,
    seeds: 1,
  },
  {
    name: "clients: a high port never counts",
    file: "base/requirements/ports.ts",
    find: "known.includes(identifyPort(each)) || !mayBeRandom",
    put: "!mayBeRandom",
    shape: PORTS,
    seeds: 1,
  },
  {
    name: "clients: the verdict does not wait for the plan's ports",
    file: "base/requirements/ports.ts",
    find: "...findings, ...notes]",
    put: "...findings]",
    shape: PORTS,
    seeds: 1,
  },
  {
    name: "clients: loopback excuses the host's own address",
    file: "base/requirements/ports.ts",
    find: "hasLoopback && others.length === 0",
    put: "hasLoopback",
    shape: PORTS,
    seeds: 1,
  },
  {
    name: "clients: an overloaded server is restarted",
    file: "base/requirements/hangs.ts",
    find: " && traffic.cpuTime === last.cpuTime",
    put: "",
    shape: WATCH,
    seeds: 1,
  },
  {
    name: "clients: a server that waits for its disk is restarted",
    file: "base/requirements/hangs.ts",
    find: " || traffic.isHeldUp",
    put: "",
    shape: WATCH,
    seeds: 1,
  },
  {
    name: "clients: a socket that is never read is a hang",
    file: "base/requirements/hangs.ts",
    find: "return isRead && ",
    put: "return ",
    shape: WATCH,
    seeds: 1,
  },
  {
    name: "clients: the other host's word alone restarts a service",
    file: "daemon/requirements/client_watch.ts",
    find: 'own?.check?.answer === "silent"',
    put: "own !== null",
    shape: WATCH,
    seeds: 1,
  },
  {
    name: "clients: a check that has never passed restarts a service",
    file: "daemon/requirements/client_watch.ts",
    find: " && series.hasPassed",
    put: "",
    shape: WATCH,
    seeds: 1,
  },
  {
    name: "clients: an answer to its own host is evidence",
    file: "daemon/requirements/client_watch.ts",
    find: "client !== node && ",
    put: "",
    shape: WATCH,
    seeds: 1,
  },
  {
    name: "clients: a crash loop uses up the restarts",
    file: "ha/agents/systemd/protected_unit.ts",
    find: "this.#checks >= STEADY_CHECKS",
    put: "true",
    shape: "tests/ha/agents/protected_unit_test.ts",
    seeds: 1,
  },
];

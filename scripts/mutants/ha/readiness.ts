/** Mutants: deliberate mistakes in finding out, telling and heeding whether a node is ready. @module */
import type { Mutant } from "../mutant.ts";

const PLACEMENT = { shape: "tests/ha/readiness/placement_test.ts", seeds: 1 };
const EXCHANGE = { shape: "tests/ha/readiness/exchange_test.ts", seeds: 1 };
const INSPECTOR = { shape: "tests/ha/readiness/inspector_test.ts", seeds: 1 };
const GUEST_PLACEMENT = { shape: "tests/proxmox/readiness/placement_test.ts", seeds: 1 };
const GUEST_INSPECTOR = { shape: "tests/proxmox/readiness/inspector_test.ts", seeds: 1 };

export const READINESS_MUTANTS: readonly Mutant[] = [
  {
    name: "a host is inspected only once",
    file: "ha/readiness/readiness.ts",
    find: "if (now < this.#sweepAt && !isRepairing) return;",
    put: "if (!isRepairing) return;",
    shape: "tests/sim/scenario_test.ts",
    only: "280-",
    seeds: 1,
  },
  {
    name: "a wrong obstacle keeps a resource down",
    file: "ha/manager/placement.ts",
    find: "(ask.idle === true ? lastResort(situation, draft, { ask, table }) : null) ??",
    put: "",
    ...PLACEMENT,
  },
  {
    name: "a running resource is stopped for a node that is not ready",
    file: "ha/manager/placement.ts",
    find: "ask.idle === true ? lastResort(",
    put: "true ? lastResort(",
    ...PLACEMENT,
  },
  {
    name: "a group goes where one of its members cannot follow",
    file: "ha/manager/eligibility.ts",
    find: "unableForGroup(situation, id, node) :",
    put: "null :",
    ...PLACEMENT,
  },
  {
    name: "a lost report of an obstacle is not repeated",
    file: "ha/readiness/exchange.ts",
    find: "++tries.rounds <= EAGER_ROUNDS",
    put: "++tries.rounds <= 1",
    ...EXCHANGE,
  },
  {
    name: "a node counts as ready for a definition that it has not checked",
    file: "ha/readiness/readiness.ts",
    find: "return survey.definitions >= Math.min(since, this.#version);",
    put: "return true;",
    ...EXCHANGE,
  },
  {
    name: "a node with an old copy of a disk counts as ready",
    file: "ha/readiness/data_records.ts",
    find: "if (disk.current.includes(node)) return ofPool",
    put: "if (disk.nodes.includes(node)) return ofPool",
    ...EXCHANGE,
  },
  {
    name: "a node that cannot mount a pool counts as ready",
    file: "ha/readiness/data_records.ts",
    find: "return ofPool(name, disk, node);",
    put: "return null;",
    ...EXCHANGE,
  },
  {
    name: "a program on a disk that moves with it is called missing",
    file: "ha/readiness/subjects.ts",
    find: "mounts: supplies.mountsFor(id),",
    put: "mounts: [],",
    ...INSPECTOR,
  },
  {
    name: "another node's lack of data does not bind the manager",
    file: "ha/readiness/wire.ts",
    find: "unshift({ ...obstacle, isBinding: true })",
    put: "unshift(obstacle)",
    ...GUEST_PLACEMENT,
  },
  {
    name: "rebalancing moves a guest with local volumes",
    file: "ha/manager/moves.ts",
    find: "order.gain === undefined ? unableToReceive : unable;",
    put: "unableToReceive;",
    ...GUEST_PLACEMENT,
  },
  {
    name: "a takeover uses a replica that was abandoned long ago",
    file: "proxmox/readiness/volumes.ts",
    find: " && !replica.isOld",
    put: "",
    ...GUEST_INSPECTOR,
  },
];

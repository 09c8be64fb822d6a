/** Mutants: deliberate mistakes in the preparation of a move. @module */
import { type Mutant } from "../mutant.ts";

const HISTORY = { file: "base/probe_history.ts", shape: "tests/host/net/probe_history_test.ts" };
const STORY = { shape: "tests/sim/scenario_test.ts", only: "the-target-prepares" };

const MOVE_TEST = "tests/ha/agents/move_test.ts";
const PRELOAD_TEST = "tests/host/keeper/preloaded_test.ts";

export const PREPARATION_MUTANTS: readonly Mutant[] = [
  {
    ...HISTORY,
    name: "a prepared probe does not wait for a host that has answered slowly",
    find: "2 * this.#slowestMs, restMs",
    put: "restMs",
    seeds: 1,
  },
  {
    ...HISTORY,
    name: "a prepared probe is short although the preparation has only begun",
    find: "2 * this.#slowestMs, restMs",
    put: "2 * this.#slowestMs",
    seeds: 1,
  },
  {
    ...HISTORY,
    name: "a prepared probe relies on old requests",
    find: "now - at <= FRESH_MS",
    put: "now >= at",
    seeds: 1,
  },
  {
    name: "a prepared probe is left out",
    file: "host/linux/net/address_probe.ts",
    find: "    probe(PROBES);",
    put: "    probe(this.#timer === undefined ? PROBES : 0);",
    shape: "tests/host/process/address_test.ts",
    only: "prepared for an IPv4",
    seeds: 1,
  },
  {
    ...STORY,
    name: "a group stops before its target has prepared",
    file: "ha/node/preparations.ts",
    find: "...rules.together(id), ",
    put: "id, ",
    seeds: 1,
  },
  {
    name: "a unit that failed its early check starts unchecked",
    file: "ha/agents/systemd/systemd_driver.ts",
    find: "if (fault === null && !isOver)",
    put: "if (!isOver)",
    shape: MOVE_TEST,
    seeds: 1,
  },
  {
    name: "a stop leaves the processes in a control group that is not empty",
    file: "ha/agents/agent_driver.ts",
    find: "processes.isIdle?.(id) !== true",
    put: "processes.isIdle === undefined",
    shape: MOVE_TEST,
    seeds: 1,
  },
  {
    name: "a server counts as stopped before its links are gone",
    file: "ha/agents/server/server_driver.ts",
    find: "result === null ? void (isAwaited = true) : done(...result)",
    put: "done(null)",
    shape: MOVE_TEST,
    seeds: 1,
  },
  {
    name: "a preloaded process begins outside its control group",
    file: "host/linux/process/preloaded.ts",
    find: "Deno.writeTextFile(path, `${child.pid}`)",
    put: "Deno.stat(path)",
    shape: PRELOAD_TEST,
    seeds: 1,
  },
  {
    name: "a preloaded process begins after the lease has ended",
    file: "host/linux/process/preloaded.ts",
    find: "if (refusal?.())",
    put: "if (false)",
    shape: PRELOAD_TEST,
    seeds: 1,
  },
  {
    name: "a disk changes its role as soon as a move is prepared",
    file: "ha/agents/disk/drbd.ts",
    find: "read -r _ || exit; ",
    put: "read -r _; ",
    shape: "tests/ha/agents/drbd_test.ts",
    seeds: 1,
  },
];

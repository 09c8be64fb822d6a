/** Mutants: deliberate mistakes with an idle node's watchdog, and in a daemon's restart. @module */
import type { Mutant } from "../mutant.ts";

const DESK = "tests/ha/node/restart_test.ts";
const STORIES = "tests/sim/scenario_test.ts";

export const RESTART_MUTANTS: readonly Mutant[] = [
  {
    name: "idle watchdog: a resource starts before it runs",
    file: "ha/core.ts",
    find: "this.#arming.isRunning || (this.#arming.isMissing",
    put: "this.#arming.armed || (this.#arming.isMissing",
    shape: DESK,
    seeds: 1,
  },
  {
    name: "idle watchdog: it is stopped once the resource has started",
    file: "ha/core.ts",
    find: "follow(!this.#agent.empty || mayStart()",
    put: "follow(this.#agent.empty && mayStart()",
    shape: STORIES,
    only: "idle-node-is-not-reset",
    seeds: 1,
  },
  {
    name: "idle watchdog: an adopted resource is reported before it runs",
    file: "ha/node/reports.ts",
    find: "agent.ready && (!arming.isStopped || agent.empty)",
    put: "agent.ready",
    shape: DESK,
    seeds: 1,
  },
  {
    name: "restart: the lease is prolonged without the mark",
    file: "ha/node/restart.ts",
    find: "if (this.#mark === boot) {",
    put: "if (this.#askedIndex < Infinity) {",
    shape: DESK,
    seeds: 1,
  },
  {
    name: "restart: the daemon that exits lets the manager remove the mark",
    file: "ha/node/reports.ts",
    find: " || restart.isPending",
    put: "",
    shape: DESK,
    seeds: 1,
  },
  {
    name: "restart: the mark expires before the prolonged lease",
    file: "ha/manager/restart_plan.ts",
    find: "known.silentMs >= restartSilenceMs(timing)",
    put: "known.silentMs >= restartSilenceMs(timing) / 2",
    shape: STORIES,
    only: "no-daemon-follows",
    seeds: 1,
  },
  {
    name: "restart: the mark of a disarmed node expires",
    file: "ha/manager/restart_plan.ts",
    find: " && (restart !== undefined || !entry.unguarded)",
    put: "",
    shape: DESK,
    seeds: 1,
  },
  {
    name: "restart: a clone starts what the original still runs",
    file: "ha/node/restart.ts",
    find: "#hasAdopted = false;",
    put: "#hasAdopted = true;",
    shape: STORIES,
    only: "clone-during-a-restart",
    seeds: 1,
  },
];

/** Mutants: deliberate mistakes in power fencing, and in the proof that a node is off. @module */
import type { Mutant } from "./mutant.ts";

const SHOTS = "tests/ha/power_fencing_test.ts";
const PROOFS = "tests/ha/manager/death_test.ts";

export const FENCING_MUTANTS: readonly Mutant[] = [
  {
    name: "a node with a full disk reports too early that everything has stopped",
    file: "runtime/node_runtime.ts",
    find: "lastWords(code, false)",
    put: "lastWords(code, true)",
    shape: "tests/sim/scenario_rest_test.ts",
    only: "a-kill-that-fails",
    seeds: 1,
  },
  {
    name: "a fence agent's success is trusted without checking the power state",
    file: "ha/fencing/power_cycle.ts",
    find: 'answers.every(({ state }) => state === "off") &&',
    put: 'answers.every(({ state }) => state !== "failed") &&',
    shape: SHOTS,
    seeds: 1,
  },
  {
    name: "switching off one of two power supplies is enough",
    file: "ha/fencing/power_cycle.ts",
    find: 'answers.every(({ state }) => state === "off") &&',
    put: 'answers.some(({ state }) => state === "off") &&',
    shape: SHOTS,
    seeds: 1,
  },
  {
    name: "switching off an unused outlet proves a node's death",
    file: "ha/fencing/power_cycle.ts",
    find: "devices.every((each) => this.#switches.of(each).shownOn);",
    put: "devices.length > 0;",
    shape: SHOTS,
    seeds: 1,
  },
  {
    name: "a manager without a majority switches a node off",
    file: "ha/fencing/power_cycle.ts",
    find: "if (!ok) this.#rest(this.#context.timing.beatMs);",
    put: "if (!ok && !target.isAimed) this.#rest(this.#context.timing.beatMs);",
    shape: SHOTS,
    seeds: 1,
  },
  {
    name: "a node in maintenance is switched off",
    file: "ha/fencing/fencing.ts",
    find: " && !entry.maintenance",
    put: "",
    shape: SHOTS,
    seeds: 1,
  },
  {
    name: "a node that was off before it was fenced counts as dead",
    file: "ha/manager/death.ts",
    find: "offAt >= fencedSince && ",
    put: "",
    shape: PROOFS,
    seeds: 1,
  },
  {
    name: "a node that was off before its last sign of life counts as dead",
    file: "ha/manager/death.ts",
    find: " && offAt >= health.lastHeard",
    put: "",
    shape: PROOFS,
    seeds: 1,
  },
  {
    name: "some fence devices are used although their file has an error",
    file: "ha/fencing/devices.ts",
    find: "all: faults.length === 0 ? all : []",
    put: "all",
    shape: "tests/ha/fencing/fence_devices_test.ts",
    seeds: 1,
  },
];

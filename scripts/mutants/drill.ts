/** Mutants: deliberate mistakes in drills. @module */
import { type Mutant } from "./mutant.ts";

const NODE = "tests/daemon/drill/node_test.ts";

export const DRILL_MUTANTS: readonly Mutant[] = [
  {
    name: "a drill disarms the watchdog while a resource is still running",
    file: "daemon/drill/play_dead.ts",
    find: "if (failure !== null) return again.set(after(clock.now(), againMs));",
    put: "",
    shape: NODE,
    seeds: 1,
  },
  {
    name: "a returning node runs an outdated drill",
    file: "daemon/drill/refusal.ts",
    find: "Math.abs(now.now - drill.at) > AGE_MS",
    put: "now.now < drill.at - AGE_MS",
    shape: NODE,
    seeds: 1,
  },
];

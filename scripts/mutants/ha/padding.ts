/** Mutants: deliberate mistakes in the takeover without padding. @module */
import { type Mutant } from "../mutant.ts";

const PADDING = "tests/sim/padding/padding_test.ts";

export const PADDING_MUTANTS: readonly Mutant[] = [
  {
    name: "without padding, the manager waits three seconds less",
    file: "base/padding.ts",
    find: "isShort ? timing.fenceWaitMinMs :",
    put: "isShort ? timing.fenceWaitMinMs - 3000 :",
    shape: PADDING,
    only: "killed just before",
    seeds: 1,
  },
  {
    name: "without padding, the watchdog keeps its whole timeout",
    file: "base/padding.ts",
    find: "Math.min(watchdogMs, seconds * 1000)",
    put: "Math.max(watchdogMs, seconds * 1000)",
    shape: PADDING,
    only: "killed just before",
    seeds: 1,
  },
  {
    name: "no holder keeps the watchdog of a faster profile open",
    file: "base/timing.ts",
    find: "timing.fenceWaitMs < timing.fenceWaitMinMs + watchdogMs",
    put: "timing.fenceWaitMs < timing.fenceWaitMinMs",
    shape: PADDING,
    only: "the holder",
    seeds: 1,
  },
  {
    name: "the padding is omitted for an older node",
    file: "base/padding.ts",
    find: "boot !== null && vitals?.shortWatchdog === true",
    put: "boot !== null && vitals !== null",
    shape: PADDING,
    only: "gone back to an older version",
    seeds: 1,
  },
  {
    name: "the padding is omitted on the word of an earlier incarnation",
    file: "base/padding.ts",
    find: "boot !== null && vitals?.shortWatchdog === true",
    put: "boot !== undefined && vitals?.shortWatchdog === true",
    shape: "tests/ha/manager/death_test.ts",
    only: "padding",
    seeds: 1,
  },
];

/**
 * `deno run -A scripts/sim/checks.ts --seed N --count N [--quiet] [--verbose]`: simulates clusters
 * whose health check fails everywhere, fails on one node, flaps, and meets crashes and power cuts.
 *
 * A seed that fails is printed with the fewest events that still make it fail; with --quiet the first
 * failure is printed in one line and ends the run.
 *
 * @module
 */
import { drawHealth, type HealthPlan, playHealth } from "../../tests/sim/harness/mod.ts";
import { playSeries, withoutEach } from "./series.ts";
import { parseArguments } from "../usage.ts";

const { values } = parseArguments({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "1" },
    verbose: { type: "boolean", default: false },
    quiet: { type: "boolean", default: false },
  },
});

function describe({ episodes, blows, ...rest }: HealthPlan): string {
  return [rest, ...episodes, ...blows].map((part) => JSON.stringify(part)).join("\n  ");
}

const started = performance.now();
const sums = { simulatedMs: 0, moves: 0 };
const count = Number(values.count);
const failed = playSeries({
  draw: drawHealth,
  describe,
  play: playHealth,
  smaller: ({ episodes, blows }) => [
    ...withoutEach("episodes", episodes),
    ...withoutEach("blows", blows),
  ],
  onResult: ({ simulatedMs, moves }) => {
    sums.simulatedMs += simulatedMs;
    sums.moves += moves;
  },
}, { first: Number(values.seed), count, quiet: values.quiet, verbose: values.verbose });
const seconds = ((performance.now() - started) / 1000).toFixed(1);
console.log(
  `${count} seeds, ${failed} failed (health checks); ${(sums.simulatedMs / 1000).toFixed(0)} s ` +
    `simulated in ${seconds} s; ${sums.moves} moves`,
);
if (failed > 0) Deno.exit(1);

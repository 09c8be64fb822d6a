/**
 * `deno run -A scripts/sim/databases.ts --seed N --count N [--quiet] [--verbose]`: simulates clusters
 * with PostgreSQL or MariaDB, whose writer keeps running while its daemon and keeper are frozen.
 *
 * A seed that fails is printed with the fewest faults that still make it fail; with --quiet the
 * first failure is printed in one line and ends the run.
 *
 * @module
 */
import {
  type DatabasePlan,
  drawDatabase,
  playDatabase,
  printFault,
  printLingering,
} from "../../tests/sim/harness/mod.ts";
import { parseArguments } from "../usage.ts";
import { playSeries, withoutEach } from "./series.ts";

const { values } = parseArguments({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "1" },
    verbose: { type: "boolean", default: false },
    quiet: { type: "boolean", default: false },
  },
});

function describe({ faults, writerFaults, ...rest }: DatabasePlan): string {
  const lines = [...faults.map(printFault), ...writerFaults.map(printLingering)];
  return [JSON.stringify(rest), ...lines].join("\n  ");
}

const started = performance.now();
const sums: Record<string, number> = {};
let simulatedMs = 0;
const count = Number(values.count);
const failed = playSeries({
  draw: drawDatabase,
  describe,
  play: playDatabase,
  smaller: ({ faults, writerFaults, mutings, reboots }) => [
    ...withoutEach("faults", faults),
    ...withoutEach("writerFaults", writerFaults),
    ...withoutEach("mutings", mutings),
    ...withoutEach("reboots", reboots),
  ],
  onResult: (result) => {
    simulatedMs += result.simulatedMs;
    for (const [key, value] of Object.entries(result.seen)) sums[key] = (sums[key] ?? 0) + value;
  },
}, { first: Number(values.seed), count, quiet: values.quiet, verbose: values.verbose });
const seconds = ((performance.now() - started) / 1000).toFixed(1);
const text = Object.entries(sums).map(([key, value]) => `${value} ${key}`).join(", ");
console.log(
  `${count} seeds, ${failed} failed (databases); ${(simulatedMs / 1000).toFixed(0)} s ` +
    `simulated in ${seconds} s; ${text}`,
);
if (failed > 0) Deno.exit(1);

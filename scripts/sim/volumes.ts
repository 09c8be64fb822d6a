/**
 * `deno run -A scripts/sim/volumes.ts --seed N --count N [--quiet] [--verbose]`: simulates live
 * migrations of a guest with two replicated volumes, and aims faults at the switch.
 *
 * A seed that fails is printed with the fewest faults that still make it fail; with --quiet the
 * first failure is printed in one line and ends the run.
 *
 * @module
 */
import { drawVolumes, playVolumes } from "../../tests/sim/harness/mod.ts";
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

const sums: Record<string, number> = {};
let played = 0;
const { quiet, verbose } = values;
const failed = playSeries({
  draw: drawVolumes,
  play: playVolumes,
  describe: ({ faults, ...rest }) => [rest, ...faults].map((it) => JSON.stringify(it)).join("\n  "),
  smaller: ({ faults }) => withoutEach("faults", faults),
  onResult: ({ seen }) => {
    played++;
    for (const [key, value] of Object.entries(seen)) sums[key] = (sums[key] ?? 0) + value;
  },
}, { first: Number(values.seed), count: Number(values.count), quiet, verbose });
const text = Object.entries(sums).map(([key, value]) => `${value} ${key}`).join(", ");
console.log(`${played} seeds, ${failed} failed (live migrations of volumes); ${text}`);
if (failed > 0) Deno.exit(1);

/**
 * `deno run -A scripts/sim/addresses.ts --seed N --count N [--quiet] [--verbose]`: simulates
 * clusters in which the holder of an address is cut off, hangs with its keeper, is stopped in the
 * middle of a renewal, runs a released version, or has just been disarmed.
 *
 * A seed that fails is printed with the fewest events that still make it fail; with --quiet the first
 * failure is printed in one line and ends the run.
 *
 * @module
 */
import { type AddressPlan, drawAddresses, playAddresses } from "../../tests/sim/harness/mod.ts";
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

function describe({ storms, ...rest }: AddressPlan): string {
  return [rest, ...storms].map((part) => JSON.stringify(part)).join("\n  ");
}

const started = performance.now();
const sums = { simulatedMs: 0, proofs: 0, expired: 0 };
const count = Number(values.count);
const failed = playSeries({
  draw: drawAddresses,
  describe,
  play: playAddresses,
  smaller: (
    { trials, storms },
  ) => [...withoutEach("storms", storms), ...withoutEach("trials", trials)],
  onResult: ({ simulatedMs, proofs, expired }) => {
    sums.simulatedMs += simulatedMs;
    sums.proofs += proofs;
    sums.expired += expired;
  },
}, { first: Number(values.seed), count, quiet: values.quiet, verbose: values.verbose });
const seconds = ((performance.now() - started) / 1000).toFixed(1);
console.log(
  `${count} seeds, ${failed} failed (addresses); ${(sums.simulatedMs / 1000).toFixed(0)} s ` +
    `simulated in ${seconds} s; ${sums.proofs} takeovers by expiry, ` +
    `${sums.expired} addresses removed by a kernel`,
);
if (failed > 0) Deno.exit(1);

/**
 * `deno run -A scripts/sim/copies.ts --seed N --count N [--accidents | --recovery | --reboots] [--quiet] [--verbose]`:
 * simulates clusters with a replicated disk, which DRBD mirrors between two of the nodes.
 *
 * Two of three seeds have a pair with a witness, the others three nodes. In one seed of five, an
 * administrator overrides pentad, and the copies may diverge; then a daemon must report that. A
 * seed that fails is printed with the fewest faults that still make it fail; with --quiet the first
 * failure is printed in one line and ends the run. With --accidents, administrators empty copies,
 * restore older ones, and restore the configuration. With --recovery, the resources have
 * `recover_on storage`, and their node keeps running while its daemon and keeper are frozen. With
 * --reboots, hosts reboot in order, and some return with an image of their copy.
 *
 * @module
 */
import {
  type CopyPlan,
  drawAccidents,
  drawCopies,
  drawReboots,
  drawRecovery,
  playCopies,
  printAccident,
  printCopyFault,
  printFault,
  printLingering,
  printReboot,
} from "../../tests/sim/harness/mod.ts";
import { playSeries, withoutEach } from "./series.ts";
import { parseArguments } from "../usage.ts";

const { values } = parseArguments({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "1" },
    accidents: { type: "boolean", default: false },
    recovery: { type: "boolean", default: false },
    reboots: { type: "boolean", default: false },
    verbose: { type: "boolean", default: false },
    quiet: { type: "boolean", default: false },
  },
});

function describe(plan: CopyPlan) {
  const { seed, shape, world, faults, copyFaults, accidents = [], isForced, safetyMs } = plan;
  return [
    `seed ${seed}: nodes=${shape.nodes} witness=${shape.witness} forced=${isForced} safetyMs=${safetyMs}`,
    `  ${JSON.stringify(world)}`,
    ...faults.map((fault) => `  ${printFault(fault)}`),
    ...copyFaults.map((fault) => `  ${printCopyFault(fault)}`),
    ...accidents.map((accident) => `  ${printAccident(accident)}`),
    ...(plan.lingerings ?? []).map((fault) => `  ${printLingering(fault)}`),
    ...(plan.reboots ?? []).map((reboot) => `  ${printReboot(reboot)}`),
  ].join("\n");
}

const started = performance.now();
const sums: Record<string, number> = {};
let simulatedMs = 0;
const count = Number(values.count);
const failed = playSeries({
  draw: (seed) => {
    const nodes = seed % 3 === 0 ? 3 : 2;
    const draw = values.accidents
      ? drawAccidents
      : values.recovery
      ? drawRecovery
      : values.reboots
      ? drawReboots
      : drawCopies;
    return draw(seed, { nodes, witness: nodes === 2, profile: "fast" });
  },
  describe,
  play: playCopies,
  smaller: ({ faults, copyFaults, accidents = [], reboots = [] }) => [
    ...withoutEach("faults", faults),
    ...withoutEach("copyFaults", copyFaults),
    ...withoutEach("accidents", accidents),
    ...withoutEach("reboots", reboots),
  ],
  onResult: ({ seen, takeovers, ...result }) => {
    simulatedMs += result.simulatedMs;
    for (const [key, value] of Object.entries({ takeovers, ...seen })) {
      sums[key] = (sums[key] ?? 0) + value;
    }
  },
}, { first: Number(values.seed), count, quiet: values.quiet, verbose: values.verbose });
const seconds = ((performance.now() - started) / 1000).toFixed(1);
const text = Object.entries(sums).map(([key, value]) => `${value} ${key}`).join(", ");
console.log(
  `${count} seeds, ${failed} failed (replicated disks); ${(simulatedMs / 1000).toFixed(0)} s ` +
    `simulated in ${seconds} s; ${text}`,
);
if (failed > 0) Deno.exit(1);

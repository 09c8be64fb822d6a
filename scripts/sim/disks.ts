/**
 * `deno run -A scripts/sim/disks.ts --seed N --count N [--nodes 2] [--disks 3] [--witness]
 * [--moves] [--remote] [--one-nexus] [--standard] [--profile fast] [--quiet] [--verbose]`:
 * simulates clusters with shared disks.
 *
 * Without --nodes and --disks the shape differs from seed to seed; with --remote it is a pair whose
 * witness is not a disk, with --moves a pair whose witness moves from disk to disk. Each seed
 * determines how its SCSI targets deviate from the standard; with --standard they do not. With
 * --one-nexus, a host that opens a disk again keeps its nexus to the target. A seed that fails is
 * printed with the fewest faults that still make it fail; with --quiet the first failure is printed
 * in one line and ends the run.
 *
 * @module
 */
import {
  drawRemote,
  drawTieBreak,
  playTieBreak,
  printDiskFault,
  printFault,
  printMove,
  type TieBreakPlan,
  type TieBreakShape,
} from "../../tests/sim/harness/mod.ts";
import { playSeries, withoutEach } from "./series.ts";
import { parseArguments, profileArgument } from "../usage.ts";

const { values } = parseArguments({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "1" },
    nodes: { type: "string" },
    disks: { type: "string" },
    witness: { type: "boolean", default: false },
    moves: { type: "boolean", default: false },
    remote: { type: "boolean", default: false },
    "one-nexus": { type: "boolean", default: false },
    standard: { type: "boolean", default: false },
    profile: { type: "string", default: "fast" },
    verbose: { type: "boolean", default: false },
    quiet: { type: "boolean", default: false },
  },
});
/**
 * Numbers of nodes and disks, which successive seeds use in turn. A cluster of two nodes also has a
 * witness.
 */
const SHAPES = [[2, 1], [2, 3], [2, 3], [2, 2], [3, 1], [2, 3], [3, 3], [4, 2]] as const;
const profile = profileArgument(values.profile);

function shapeOf(seed: number): TieBreakShape {
  if (values.remote) return { nodes: 2, disks: 1, witness: true, home: true, profile };
  const [nodes, disks] = values.moves ? [2, 2 + seed % 2] : SHAPES[seed % SHAPES.length] ?? [2, 1];
  const wanted = Number(values.nodes ?? nodes);
  return {
    nodes: wanted,
    disks: Number(values.disks ?? disks),
    witness: values.witness || wanted === 2,
    habits: !values.standard,
    ...(values.moves && { apart: true }),
    profile,
  };
}

function describe(
  { seed, shape, resources, faults, diskFaults, moves, ...plan }: TieBreakPlan,
) {
  const { safetyMs, aborts, world } = plan;
  const text = resources.map(({ storage, disks }) =>
    `${storage ? "storage" : "death"}:${disks.join("+") || "all"}`
  );
  return [
    `seed ${seed}: nodes=${shape.nodes} disks=${shape.disks} witness=${shape.witness} aborts=${aborts} ` +
    `resources=${text.join(",")} safetyMs=${safetyMs}`,
    `  ${JSON.stringify(world)}`,
    ...faults.map((fault) => `  ${printFault(fault)}`),
    ...diskFaults.map((fault) => `  ${printDiskFault(fault)}`),
    ...moves.map((move) => `  ${printMove(move)}`),
  ].join("\n");
}

const started = performance.now();
const sums: Record<string, number> = {};
const met: Record<string, number> = {};
const count = Number(values.count);
const failed = playSeries({
  draw: (seed) => {
    const drawn = (values.remote ? drawRemote : drawTieBreak)(seed, shapeOf(seed));
    if (!values["one-nexus"]) return drawn;
    return { ...drawn, world: { ...drawn.world, diskOwnNexuses: false } };
  },
  describe,
  play: playTieBreak,
  smaller: ({ faults, diskFaults, moves }) => [
    ...withoutEach("faults", faults),
    ...withoutEach("diskFaults", diskFaults),
    ...withoutEach("moves", moves),
  ],
  onResult: ({ violations: _, trace: __, struck, ...result }) => {
    for (const [key, value] of Object.entries(result)) sums[key] = (sums[key] ?? 0) + value;
    for (const [key, value] of Object.entries(struck)) met[key] = (met[key] ?? 0) + value;
  },
}, { first: Number(values.seed), count, quiet: values.quiet, verbose: values.verbose });
const seconds = ((performance.now() - started) / 1000).toFixed(1);
const { simulatedMs = 0, ...rest } = sums;
const text = Object.entries(rest).map(([key, value]) => `${value} ${key}`).join(", ");
console.log(
  `${count} seeds of shared disks: ${failed} failed; ${(simulatedMs / 1000).toFixed(0)} s ` +
    `simulated in ${seconds} s; ${text}`,
);
const kinds = Object.entries(met).sort(([a], [b]) => a < b ? -1 : 1);
console.log(`struck: ${kinds.map(([kind, times]) => `${times} ${kind}`).join(", ")}`);
if (failed > 0) Deno.exit(1);

/**
 * `deno run -A scripts/sim/pairs.ts [--seed N] [--count N] [--orders | --order TEXT] [--no-witness]
 * [--quiet] [--verbose]`:
 * simulates pairs that lose hosts, their witness and links, and checks that a service stops only if
 * another host could start it.
 *
 * By default, each seed draws its events. --orders plays every order of up to four losses and
 * returns instead, or --count of them, beginning with the one that --seed selects. --order plays
 * one order, such as "standby witness:3000 link+witness", in the layout of each seed; see
 * tests/sim/harness/pairs/DESIGN.md. Each failure is printed with the flags that repeat it;
 * with --quiet the first one ends the run.
 *
 * @module
 */
import { Prng } from "../../mod/base/prng.ts";
import type { DaemonBuild } from "../../tests/sim/harness/build.ts";
import { coverOrders, listOrders } from "../../tests/sim/harness/pairs/orders.ts";
import {
  drawLayout,
  type PairPlan,
  parseOrder,
  printOrder,
} from "../../tests/sim/harness/pairs/plan.ts";
import { playPair } from "../../tests/sim/harness/pairs/run.ts";
import { drawPair } from "../../tests/sim/harness/pairs/seeds.ts";
import { parseArguments } from "../usage.ts";
import { loadRelease } from "./release.ts";

const { values } = parseArguments({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string" },
    orders: { type: "boolean", default: false },
    order: { type: "string" },
    "no-witness": { type: "boolean", default: false },
    verbose: { type: "boolean", default: false },
    quiet: { type: "boolean", default: false },
  },
});

const orders = listOrders();
// The runs are shuffled, so that any few of them are a fair sample.
const prng = new Prng(0);
const runs = coverOrders(orders).map((order) => ({ order, rank: prng.fraction() }))
  .toSorted((a, b) => a.rank - b.rank).map(({ order }) => order);

function planOf(seed: number): PairPlan {
  if (values.order !== undefined) {
    return {
      ...drawLayout(seed),
      hasWitness: !values["no-witness"],
      steps: parseOrder(values.order),
    };
  }
  const run = runs[seed % runs.length];
  if (!values.orders || run === undefined) return drawPair(seed);
  const steps = [...run.steps, ["fail"] as const].map((events) => ({ events }));
  return { ...drawLayout(seed), hasWitness: run.hasWitness, steps };
}

function printFlags({ seed, hasWitness, steps }: PairPlan): string {
  const order = `"${printOrder(steps)}"${hasWitness ? "" : " --no-witness"}`;
  const isDrawn = !values.orders && values.order === undefined;
  return `--seed ${seed} ${isDrawn ? `(${order})` : `--order ${order}`}`;
}

const started = performance.now();
const first = Number(values.seed);
const count = Number(values.count ?? (values.orders ? runs.length : 1));
const sums = new Map<string, number>();
const plans = Array.from({ length: count }, (_, at) => planOf(first + at));
const release: DaemonBuild | undefined = plans.some(({ released }) => released.length > 0)
  ? await loadRelease()
  : undefined;
let failed = 0;
let simulatedMs = 0;
let longestPauseMs = 0;

for (const plan of plans) {
  if (values.verbose) console.log(JSON.stringify({ ...plan, steps: printOrder(plan.steps) }));
  const result = playPair(plan, { hear: values.verbose ? console.log : undefined, release });
  simulatedMs += result.simulatedMs;
  longestPauseMs = Math.max(longestPauseMs, result.longestPauseMs);
  for (const [key, times] of result.seen) sums.set(key, (sums.get(key) ?? 0) + times);

  const [violation] = result.violations;
  if (violation === undefined) continue;
  failed++;
  const { rule, what, at } = violation;
  console.log(
    `seed ${plan.seed}: ${rule}: ${what}, at ${(at / 1000).toFixed(1)} s: ${printFlags(plan)}`,
  );
  if (values.quiet) break;
}

const seconds = ((performance.now() - started) / 1000).toFixed(1);
const played = values.orders
  ? `of the ${runs.length} runs that cover ${orders.length} orders`
  : "seeds";
console.log(
  `${count} ${played}, ${failed} failed (pairs); ${
    (simulatedMs / 1000).toFixed(0)
  } s simulated in ` +
    `${seconds} s; writes waited up to ${(longestPauseMs / 1000).toFixed(1)} s; ` +
    [...sums].map(([key, times]) => `${times} ${key}`).join(", "),
);
if (failed > 0) Deno.exit(1);

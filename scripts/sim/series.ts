/** Runs the seeds of one kind of simulated run, and prints which of them fail, and why. @module */
import type { Violation } from "../../tests/sim/harness/mod.ts";

/** One seed in this many runs twice, because the same seed must give the same history. */
const TWICE = 10;
/** After this many failed seeds, the others are skipped, because they would show nothing new. */
const FAILED_MAX = 3;

/** How to generate, describe and run the plans of one kind of simulation. */
export interface SeedKind<Plan, Result> {
  readonly draw: (seed: number) => Plan;
  readonly describe: (plan: Plan) => string;
  readonly play: (plan: Plan, hear?: (line: string) => void) => Result;
  /** Returns one variant of the plan per fault, with that fault removed, last fault first. */
  readonly smaller: (plan: Plan) => readonly ((plan: Plan) => Plan)[];
  /** Receives the result of each seed. */
  readonly onResult: (result: Result) => void;
}

export interface SeriesOptions {
  readonly first: number;
  readonly count: number;
  /** Print the first failure in one line, and stop. */
  readonly quiet: boolean;
  readonly verbose: boolean;
}

type Played = { readonly violations: readonly Violation[]; readonly trace: number };

/** Returns the number of seeds that failed. */
export function playSeries<Plan, Result extends Played>(
  kind: SeedKind<Plan, Result>,
  { first, count, quiet, verbose }: SeriesOptions,
): number {
  let failed = 0;
  for (let seed = first; seed < first + count && failed < FAILED_MAX; seed++) {
    const plan = kind.draw(seed);
    if (verbose) console.log(kind.describe(plan));
    const result = kind.play(plan, verbose ? console.log : undefined);
    kind.onResult(result);
    if (seed % TWICE === 0 && kind.play(plan).trace !== result.trace) {
      failed++;
      console.log(`seed ${seed} FAILED: it gave different histories when it was played twice`);
    }
    const [violation] = result.violations;
    if (violation === undefined) continue;
    failed++;
    const { rule, what, at } = violation;
    if (quiet) {
      console.log(`seed ${seed}: ${rule}: ${what}`);
      break;
    }
    console.log(`seed ${seed} FAILED at ${(at / 1000).toFixed(3)} s: ${rule}: ${what}`);
    console.log(`the smallest plan that fails:\n${kind.describe(shrink(kind, plan, rule))}`);
  }
  return failed;
}

/** Removes every fault from the plan that is not needed to break the same rule. */
function shrink<Plan, Result extends Played>(
  kind: SeedKind<Plan, Result>,
  plan: Plan,
  rule: string,
): Plan {
  return kind.smaller(plan).reduce((best, without) => {
    const less = without(best);
    return kind.play(less).violations[0]?.rule === rule ? less : best;
  }, plan);
}

/** Returns functions that remove one element of a plan's list each, the last one first. */
export function withoutEach<Key extends string, Item>(
  key: Key,
  items: readonly Item[],
): (<Plan extends Readonly<Record<Key, readonly Item[]>>>(plan: Plan) => Plan)[] {
  return items.toReversed().map((item) => (plan) => ({
    ...plan,
    [key]: plan[key].filter((each) => each !== item),
  }));
}

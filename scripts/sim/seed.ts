/** Runs one seed of `scripts/sim.ts`, checks it, and describes a failure. @module */
import {
  type ClusterShape,
  drawCrowd,
  drawGroups,
  drawInstances,
  drawPlan,
  play,
  printCrowdRule,
  printDcFault,
  printFault,
  printProperties,
  type RunPlan,
  runResources,
  type RunResult,
  type TailCounts,
  type TailMode,
  withTail,
} from "../../tests/sim/harness/mod.ts";
import * as sealing from "../../mod/base/codec/seal.ts";
import { checkRecorded } from "../../tests/linear/recorded.ts";

/** Which seed to run, and how much to print about it. */
export interface SeedAsk {
  readonly seed: number;
  readonly shape: ClusterShape;
  /** True to simulate many resources under rules, and a manager that dies. */
  readonly crowd: boolean;
  /** True to simulate groups of resources, and dependencies between them. */
  readonly groups?: boolean;
  /** True to simulate resources that run on several nodes, and their followers. */
  readonly instances?: boolean;
  /** Which hosts write their newest log entries to a tail file. */
  readonly tail: TailMode;
  /** True to print a failure in one line. */
  readonly quiet: boolean;
}

/** Counts and durations from the run of one seed. */
export interface SeedSums extends Readonly<TailCounts> {
  readonly simulatedMs: number;
  readonly events: number;
  readonly acknowledged: number;
  readonly starts: number;
  readonly takeovers: number;
  readonly snapshots: number;
  readonly recoveries: number;
  readonly sections: number;
  readonly struck: number;
  readonly operations: number;
  /** How many milliseconds of real time the linearizability check of these operations took. */
  readonly checkingMs: number;
}

/** The result of a seed. */
export interface SeedResult {
  readonly sums: SeedSums;
  readonly failed: boolean;
  /** What to print about a failure. */
  readonly lines: readonly string[];
}

/** One seed in this many runs twice, because it must give the same history both times. */
const TWICE = 25;
/**
 * The remainder, after division by `TWICE`, of the seeds that also run with the real encryption if
 * a stand-in is in use.
 */
const TRULY = 12;

/** Generates the plan for a seed. */
export function planOf({ seed, shape, crowd, groups, instances, tail }: SeedAsk): RunPlan {
  if (instances === true) return withTail(drawInstances(seed, shape), tail);
  if (groups === true) return withTail(drawGroups(seed, shape), tail);
  return withTail(crowd ? drawCrowd(seed, shape) : drawPlan(seed, shape), tail);
}

/** Runs one seed. */
export function playSeed(ask: SeedAsk): SeedResult {
  const { seed, quiet } = ask;
  const plan = planOf(ask);
  const { result, sums } = judge(plan);
  const lines: string[] = [];
  if (seed % TWICE === 0 && play(plan).trace !== result.trace) {
    lines.push(`seed ${seed} FAILED: it gave different histories when it was played twice`);
  }
  if (seed % TWICE === TRULY && historyOf(playTruly(plan)) !== historyOf(result)) {
    lines.push(`seed ${seed} FAILED: it gave a different history with the real sealing`);
  }
  const [violation] = result.violations;
  if (violation !== undefined && quiet) {
    lines.push(`seed ${seed}: ${violation.rule}: ${violation.what}`);
  } else if (violation !== undefined) lines.push(...report(plan, ask, result));
  return { sums, failed: lines.length > 0, lines };
}

/** Runs a plan and reports everything that the nodes log. */
export function tellSeed(ask: SeedAsk, hear: (line: string) => void): void {
  play(planOf(ask), hear);
}

/** Runs a plan, and also checks that its recorded operations are linearizable. */
function judge(plan: RunPlan): { readonly result: RunResult; readonly sums: SeedSums } {
  const result = play(plan);
  const began = performance.now();
  const faults = checkRecorded(result.history);
  const checkingMs = performance.now() - began;
  const found = faults.map((what) => ({ at: result.simulatedMs, rule: "linearizability", what }));
  const { violations, history, trace: _trace, ...counts } = result;
  return {
    result: { ...result, violations: [...violations, ...found] },
    sums: { ...counts, operations: history.length, checkingMs },
  };
}

/** Runs a plan with AES, even if this program was started with a stand-in for it. */
function playTruly(plan: RunPlan): RunResult {
  const { standIn } = sealing as { readonly standIn?: { on: boolean } };
  if (standIn === undefined) return play(plan);
  standIn.on = false;
  try {
    return play(plan);
  } finally {
    standIn.on = true;
  }
}

/** Returns everything that happened, as text, except the encrypted bytes themselves. */
function historyOf({ trace: _trace, ...rest }: RunResult): string {
  return JSON.stringify(rest);
}

/** Removes everything from the plan that is not needed to break the same rule. */
function shrink(plan: RunPlan, rule: string): RunPlan {
  let best = plan;
  const breaks = (less: RunPlan) => judge(less).result.violations[0]?.rule === rule;
  for (let at = best.faults.length - 1; at >= 0; at--) {
    const less = { ...best, faults: best.faults.filter((_, each) => each !== at) };
    if (breaks(less)) best = less;
  }
  for (let at = best.dc.length - 1; at >= 0; at--) {
    const less = { ...best, dc: best.dc.filter((_, each) => each !== at) };
    if (breaks(less)) best = less;
  }
  for (const calm of [{ orders: [] }, { members: [] }, { rules: [] }]) {
    const less = { ...best, ...calm };
    if (breaks(less)) best = less;
  }
  return best;
}

function report(plan: RunPlan, ask: SeedAsk, { violations }: RunResult): string[] {
  const [violation] = violations;
  if (violation === undefined) return [];
  const { rule, what, at } = violation;
  return [
    `seed ${plan.seed} FAILED at ${(at / 1000).toFixed(3)} s: ${rule}: ${what}`,
    `to see it: deno task sim --seed ${plan.seed} ${flagsOf(ask)} --verbose`,
    `the smallest plan that fails:\n${describe(shrink(plan, rule))}`,
  ];
}

/** Returns the command-line flags that select this kind of run. */
export function flagsOf(
  { shape, crowd, groups, instances, tail }: Omit<SeedAsk, "seed" | "quiet">,
): string {
  const { nodes, witness, profile, switches } = shape;
  const which = `--nodes ${nodes}${
    witness ? " --witness" : ""
  } --profile ${profile} --tail ${tail}`;
  const flags = switches === true ? `${which} --switches` : which;
  if (groups === true) return `${flags} --groups`;
  if (instances === true) return `${flags} --instances`;
  return crowd ? `${flags} --crowd` : flags;
}

/** Formats everything that was drawn from a seed. */
export function describe(
  { seed, world, faults, dc, rules, orders, members, properties, ...rest }: RunPlan,
) {
  const ids = runResources(rest);
  const options = Object.entries({ ...rest, ...rest.shape, ...world })
    .filter(([, value]) => typeof value !== "object" || Array.isArray(value))
    .map(([key, value]) => `${key}=${Array.isArray(value) ? value.join("..") : round(value)}`);
  return [
    `seed ${seed}: ${options.join(" ")}`,
    ...properties.flatMap((each, at) =>
      rules.length > 0 ? `  ${printProperties(each, ids[at])}` : []
    ),
    ...rules.map((rule) => `  ${printCrowdRule(rule, ids)}`),
    ...faults.map((fault) => `  ${printFault(fault)}`),
    ...dc.map((fault) => `  ${printDcFault(fault)}`),
    ...orders.map(({ at, order }) => `  at ${(at / 1000).toFixed(2)} s: order ${order}`),
    ...members.map(({ at, order, to, how }) =>
      `  at ${(at / 1000).toFixed(2)} s: ${order}${to === null ? "" : ` node=${to}`} ${how ?? ""}`
        .trimEnd()
    ),
  ].join("\n");
}

function round(value: unknown): unknown {
  return typeof value === "number" ? Number(value.toPrecision(4)) : value;
}

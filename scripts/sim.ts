/**
 * `deno task sim --seed N --count N [--nodes 3] [--witness] [--profile fast] [--verbose]`
 *
 * Draws a random plan of faults and requests from each seed, runs it on a simulated cluster, and
 * checks every guarantee. One seed in twenty-five runs twice, because the same seed must give the
 * same history. A seed that fails is printed with its violation and with the fewest faults that
 * still make it fail; with --quiet the first failure is printed in one line and ends the run.
 *
 * `--crowd` runs many resources under rules, and a manager that dies in the middle of its work.
 * `--groups` runs groups of resources that depend on each other.
 * `--instances` runs resources on several nodes, and others that follow them.
 * `--switches` gives hosts fence devices, which fail in all possible ways. `--usual` runs three
 * nodes and a pair with a witness, with `--count` seeds of each; `--jobs N` runs N seeds at a time.
 * `--tail all` gives every host a tail file for its newest log entries, and `--tail off` none. The
 * default is `some`, which means most hosts in half of the seeds; for crowds and groups it is `off`.
 * With `deno run --import-map scripts/sim/fast_crypto.json`, a fast stand-in replaces the
 * encryption.
 *
 * @module
 */
import { type ClusterShape, TAIL_MODES, type TailMode } from "../tests/sim/harness/mod.ts";
import { describe, flagsOf, planOf, playSeed, tellSeed } from "./sim/seed.ts";
import type { SeedAsk, SeedResult, SeedSums } from "./sim/seed.ts";
import { parseArguments, profileArgument, refuseArguments } from "./usage.ts";

const { values } = parseArguments({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "1" },
    nodes: { type: "string", default: "3" },
    witness: { type: "boolean", default: false },
    profile: { type: "string", default: "fast" },
    crowd: { type: "boolean", default: false },
    groups: { type: "boolean", default: false },
    instances: { type: "boolean", default: false },
    switches: { type: "boolean", default: false },
    tail: { type: "string" },
    usual: { type: "boolean", default: false },
    jobs: { type: "string", default: "1" },
    verbose: { type: "boolean", default: false },
    quiet: { type: "boolean", default: false },
  },
});
const { crowd, groups, instances, quiet } = values;
const switches = values.switches ? { switches: true } : {};
const tail = tailModeNamed(values.tail ?? (crowd || groups || instances ? "off" : "some"));
const first = Number(values.seed);
const count = Number(values.count);
const profile = profileArgument(values.profile);
const shapes: readonly ClusterShape[] = values.usual
  ? [{ nodes: 3, witness: false, profile }, { nodes: 2, witness: true, profile }]
  : [{ nodes: Number(values.nodes), witness: values.witness, profile, ...switches }];
/**
 * After this many failed seeds of one cluster shape, its other seeds are skipped, because they
 * would show nothing new.
 */
const FAILED_MAX = quiet ? 1 : 3;

function tailModeNamed(name: string): TailMode {
  const mode = TAIL_MODES.find((each) => each === name);
  if (mode === undefined) refuseArguments(`--tail takes one of: ${TAIL_MODES.join(", ")}`);
  return mode;
}

/** The results of all seeds of one cluster shape. */
class Tally {
  readonly shape: ClusterShape;
  failed = 0;
  #played = 0;
  #sums: Partial<Record<keyof SeedSums, number>> = {};

  constructor(shape: ClusterShape) {
    this.shape = shape;
  }

  add({ sums, failed, lines }: SeedResult): void {
    for (const line of lines) console.log(line);
    if (failed) this.failed++;
    this.#played++;
    for (const key of Object.keys(sums) as (keyof SeedSums)[]) {
      this.#sums[key] = (this.#sums[key] ?? 0) + sums[key];
    }
  }

  print(seconds: number): void {
    const { simulatedMs = 0, checkingMs = 0, ...rest } = this.#sums;
    const simulated = simulatedMs / 1000;
    const { events = 0, acknowledged = 0, starts = 0, takeovers = 0, snapshots = 0 } = rest;
    const { recoveries = 0, sections = 0, operations = 0, struck = 0 } = rest;
    console.log(
      `${this.#played} seeds (${
        flagsOf({ shape: this.shape, crowd, groups, instances, tail })
      }): ${this.failed} failed; ` +
        `${simulated.toFixed(0)} s simulated in ${seconds.toFixed(1)} s ` +
        `(${(simulated / seconds).toFixed(0)} x), ${events} events, ` +
        `${acknowledged} writes acknowledged, ${starts} starts, ${takeovers} takeovers, ` +
        `${snapshots} snapshots, ${recoveries} recoveries, ${sections} sections under a lock, ` +
        `${crowd || groups ? `${struck} faults of a manager, ` : ""}` +
        `${operations} operations put in order in ${checkingMs.toFixed(0)} ms`,
    );
    if (tail !== "off") this.#printTail();
  }

  #printTail(): void {
    const { tailAppends = 0, tailEpochs = 0, tailRecoveries = 0, tailTorn = 0 } = this.#sums;
    const { tailFailed = 0, tailSpoiled = 0, tailRefused = 0 } = this.#sums;
    console.log(
      `  tail files: ${tailAppends} appends, ${tailEpochs} epoch changes, ` +
        `${tailRecoveries} recoveries with entries only in the tail, ${tailTorn} torn writes, ` +
        `${tailFailed} failed writes, ${tailSpoiled} records lost or damaged, ` +
        `${tailRefused} files refused`,
    );
  }
}

const tallies = shapes.map((shape) => new Tally(shape));
const started = performance.now();

/** All seeds of all shapes, except the remaining seeds of a shape that has failed too often. */
function* queue(): Generator<{ readonly tally: Tally; readonly ask: SeedAsk }> {
  for (const tally of tallies) {
    for (let seed = first; seed < first + count; seed++) {
      if (tally.failed >= FAILED_MAX) break;
      yield { tally, ask: { seed, shape: tally.shape, crowd, groups, instances, tail, quiet } };
    }
  }
}

/** Runs seeds from the queue until none is left. */
async function lane(waiting: ReturnType<typeof queue>): Promise<void> {
  const worker = new Worker(new URL("./sim/sim_worker.ts", import.meta.url), { type: "module" });
  for (const { tally, ask } of waiting) {
    const answer = Promise.withResolvers<SeedResult>();
    worker.onmessage = ({ data }: MessageEvent<SeedResult>) => answer.resolve(data);
    worker.onerror = (event) => {
      console.log(`seed ${ask.seed} (${flagsOf(ask)}) broke the simulator`);
      answer.reject(event.error);
    };
    worker.postMessage(ask);
    tally.add(await answer.promise);
  }
  worker.terminate();
}

if (count === 1 || values.verbose) {
  for (const { tally, ask } of queue()) {
    console.log(describe(planOf(ask)));
    if (values.verbose) tellSeed(ask, console.log);
    tally.add(playSeed(ask));
  }
} else if (values.jobs === "1") {
  for (const { tally, ask } of queue()) tally.add(playSeed(ask));
} else {
  const waiting = queue();
  await Promise.all(Array.from({ length: Number(values.jobs) }, () => lane(waiting)));
}
const seconds = (performance.now() - started) / 1000;
for (const tally of tallies) tally.print(seconds);
if (tallies.some(({ failed }) => failed > 0)) Deno.exit(1);

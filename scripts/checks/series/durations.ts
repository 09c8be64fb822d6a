/**
 * How long each step of the series takes on two cores. `durations.tsv` has a line for each: its lane,
 * its seconds, whether those are `recorded` or `estimated`, and its name. `--record` rewrites it.
 *
 * @module
 */
import { type Lane, laneOf, LANES } from "../lanes.ts";
import type { Step, StepResult } from "../steps.ts";

const DURATIONS_FILE = new URL("./durations.tsv", import.meta.url);

/** The estimate for a step that the file lacks. */
const DEFAULT_SECONDS: Readonly<Record<Lane, number>> = {
  heavy: 300,
  twin: 450,
  clocked: 60,
  waiting: 120,
  computing: 60,
};

export interface Duration {
  readonly lane: Lane;
  readonly seconds: number;
  readonly isEstimate: boolean;
}

/** Durations by the name of their step. */
export type Durations = ReadonlyMap<string, Duration>;

/**
 * Returns the seconds to record for a step. A step that computes waits for the processor time that
 * others leave, so only the time that it has used says anything about it.
 */
export function measureStep({ step, seconds, processorSeconds }: StepResult): number {
  return Math.max(1, Math.round(step.computes ? processorSeconds : seconds));
}

/** Returns the duration of a step; without a line in the file, that is the estimate for its lane. */
export function findDuration(durations: Durations, step: Step): Duration {
  const lane = laneOf(step);
  const known = durations.get(step.name) ?? { seconds: DEFAULT_SECONDS[lane], isEstimate: true };
  return { ...known, lane };
}

/** Says how long a step takes, and whether that is known. */
export function describeDuration(durations: Durations, step: Step): string {
  const { lane, seconds, isEstimate } = findDuration(durations, step);
  return `${seconds} s, ${isEstimate ? "estimated" : "recorded"}, in the lane ${lane}`;
}

export function readDurations(): Durations {
  return parseDurations(Deno.readTextFileSync(DURATIONS_FILE));
}

/** Rewrites the file for the steps of the series, with the seconds that were measured for some. */
export function recordDurations(
  steps: readonly Step[],
  measured: ReadonlyMap<string, number>,
): void {
  const updated = updateDurations(readDurations(), steps, measured);
  Deno.writeTextFileSync(DURATIONS_FILE, printDurations(updated));
}

/** Returns a duration for each of these steps and no other: the measured one, or else the old one. */
export function updateDurations(
  durations: Durations,
  steps: readonly Step[],
  measured: ReadonlyMap<string, number>,
): Durations {
  return new Map(steps.map((step) => {
    const old = findDuration(durations, step);
    const seconds = measured.get(step.name);
    return [step.name, seconds === undefined ? old : { ...old, seconds, isEstimate: false }];
  }));
}

/** Parses the text of the file; throws at a line that is malformed. */
export function parseDurations(text: string): Durations {
  return new Map(text.split("\n").filter(Boolean).map(parseLine));
}

function parseLine(line: string): [string, Duration] {
  const [, word, seconds, source, name] = /^(\w+)\t(\d+)\t(recorded|estimated)\t(.+)$/.exec(line) ??
    [];
  const lane = LANES.find((each) => each === word);
  if (lane === undefined || name === undefined) {
    throw new Error(`durations.tsv needs a lane, seconds, their source and a name in "${line}"`);
  }
  return [name, { lane, seconds: Number(seconds), isEstimate: source === "estimated" }];
}

/** Returns the text of the file, sorted by name. */
export function printDurations(durations: Durations): string {
  return [...durations].sort(([a], [b]) => a < b ? -1 : 1).map(([name, duration]) => {
    const { lane, seconds, isEstimate } = duration;
    return `${lane}\t${seconds}\t${isEstimate ? "estimated" : "recorded"}\t${name}\n`;
  }).join("");
}

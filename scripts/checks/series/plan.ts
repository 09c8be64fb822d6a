/**
 * Divides the series into parts, and predicts how long steps take together. Pure.
 *
 * The part of a step depends only on its name and on the file of durations. So machines agree on the
 * parts without talking to each other, also if a repair has added or removed steps on one of them.
 *
 * @module
 */
import { crc32 } from "node:zlib";
import { CLOCKED_AT_ONCE, type Lane, LANES, TWINS_AT_ONCE } from "../lanes.ts";
import type { Step } from "../steps.ts";
import { type Duration, type Durations, findDuration } from "./durations.ts";

/** The longest time that a part should be planned for. */
export const PART_SECONDS_MAX = 2 * 3600;

/** The plan is for a machine with so many cores. */
const CORES = 2;
/** The cores that steps with real clocks leave, on average, to those that compute. */
const SPARE_CORES = 0.5;

/** Divides steps into `count` parts, each of which keeps their order. */
export function divideSteps(steps: readonly Step[], durations: Durations, count: number): Step[][] {
  const planned = new Map(LANES.flatMap((lane) => balanceLane(durations, lane, count)));
  const partOf = ({ name }: Step) => planned.get(name) ?? crc32(name) % count;
  return Array.from({ length: count }, (_, part) => steps.filter((step) => partOf(step) === part));
}

/**
 * Gives the longest step of a lane to the part that has the least of that lane, and so on. Lanes run
 * beside each other, so each part needs its share of every lane.
 */
function balanceLane(durations: Durations, lane: Lane, count: number): [string, number][] {
  const longestFirst = [...durations].filter(([, duration]) => duration.lane === lane)
    .sort(([nameA, a], [nameB, b]) => b.seconds - a.seconds || (nameA < nameB ? -1 : 1));
  const loads = Array.from({ length: count }, () => 0);

  return longestFirst.map(([name, { seconds }]) => {
    const least = Math.min(...loads);
    const part = loads.indexOf(least);
    loads[part] = least + seconds;
    return [name, part];
  });
}

/** Predicts the seconds that one run of these steps takes, in the order of `run.ts`. */
export function predictSeconds(steps: readonly Step[], durations: Durations): number {
  const all = steps.map((step) => findDuration(durations, step));
  const { heavy, twin, clocked, waiting, computing } = Object.groupBy(all, ({ lane }) => lane);

  const twinsLeft = Math.max(0, sumSeconds(twin) - sumSeconds(heavy));
  const twinsEnd = Math.max(sumSeconds(heavy) + twinsLeft / TWINS_AT_ONCE, findLongest(twin));
  const lanesEnd = twinsEnd +
    Math.max(sumSeconds(clocked) / CLOCKED_AT_ONCE, findLongest(clocked));
  const waitingLeft = Math.max(0, sumSeconds(waiting) - lanesEnd);
  const clocksEnd = Math.max(lanesEnd + waitingLeft / (CLOCKED_AT_ONCE + 1), findLongest(waiting));
  const computingLeft = Math.max(0, sumSeconds(computing) - clocksEnd * SPARE_CORES);
  return Math.max(clocksEnd + computingLeft / CORES, findLongest(computing));
}

/** Returns the fewest parts of which none exceeds {@link PART_SECONDS_MAX}; null if no number will do. */
export function countParts(steps: readonly Step[], durations: Durations): number | null {
  const fits = (part: readonly Step[]) => predictSeconds(part, durations) <= PART_SECONDS_MAX;
  if (!steps.every((step) => fits([step]))) return null;

  for (let count = 1; count <= steps.length; count++) {
    if (divideSteps(steps, durations, count).every(fits)) return count;
  }
  return null;
}

/** Says how long the steps are planned to take, and how much of that is a guess. */
export function describePlan(steps: readonly Step[], durations: Durations): string {
  const minutes = Math.ceil(predictSeconds(steps, durations) / 60);
  const estimates = steps.filter((step) => findDuration(durations, step).isEstimate).length;
  return `planned: ${minutes} minutes on two cores for ${steps.length} steps, ` +
    `${estimates} of them by estimate`;
}

/** Says into how many parts the series should be divided. */
export function describeDivision(series: readonly Step[], durations: Durations): string {
  const count = countParts(series, durations);
  const limit = `${PART_SECONDS_MAX / 60} minutes`;
  if (count === null) return `the series has no division into parts of at most ${limit}`;
  return `the series needs ${count} parts of at most ${limit}: --part 1/${count} and so on`;
}

function sumSeconds(durations: readonly Duration[] = []): number {
  return durations.reduce((sum, { seconds }) => sum + seconds, 0);
}

function findLongest(durations: readonly Duration[] = []): number {
  return Math.max(0, ...durations.map(({ seconds }) => seconds));
}

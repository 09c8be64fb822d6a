/**
 * Tells whether the clock has been set between two moments, even by different processes. The kernel
 * computes the time of day from the time since the boot and an offset. NTP's gradual corrections
 * change both clocks alike, so the offset stays the same to the nanosecond until the clock is set.
 *
 * @module
 */
import { HERE } from "../../../ffi/abi.ts";
import { libc } from "./libc.ts";

/** The first readings are slow, and any of them may be interrupted. */
export const CLOCK_READINGS = 50;
/** Any 64-bit number fits, so a stamp can replace one offset by another in place. */
const NUMBER_WIDTH = 20;

const timespec = new BigInt64Array(2);

/** No call reads both clocks at once, so the offset is known only to lie between two bounds. */
export interface ClockOffset {
  readonly minNs: bigint;
  readonly maxNs: bigint;
}

/** The time of day, and the time since the boot just before and after it, in nanoseconds. */
export type ClockReading = readonly [before: bigint, timeOfDay: bigint, after: bigint];

/** Returns the offset of this host's clock. */
export function readClockOffset(): ClockOffset {
  const read = (): ClockReading => [
    readClock(HERE.CLOCK_BOOTTIME),
    readClock(HERE.CLOCK_REALTIME),
    readClock(HERE.CLOCK_BOOTTIME),
  ];
  return computeOffset(Array.from({ length: CLOCK_READINGS }, read));
}

/** Returns the narrowest bounds that one of the readings gives. There must be at least one. */
export function computeOffset(readings: readonly ClockReading[]): ClockOffset {
  const spanOf = ([before, , after]: ClockReading) => after - before;
  const [before, timeOfDay, after] = readings.reduce((best, each) =>
    spanOf(each) < spanOf(best) ? each : best
  );
  return { minNs: timeOfDay - after, maxNs: timeOfDay - before };
}

/** False if the clock has been set between the two, or if one of them is unknown. */
export function isSameOffset(first: ClockOffset | null, second: ClockOffset | null): boolean {
  if (first === null || second === null) return false;
  return first.minNs <= second.maxNs && second.minNs <= first.maxNs;
}

/** Returns a text that is equally long for every offset. */
export function formatOffset({ minNs, maxNs }: ClockOffset): string {
  return [minNs, maxNs].map((bound) => String(bound).padStart(NUMBER_WIDTH)).join(" ");
}

/** Reverses {@link formatOffset}; null for any other text. */
export function parseOffset(text: string): ClockOffset | null {
  const [, min, max] = /^ *(-?\d{1,19}) +(-?\d{1,19})$/.exec(text) ?? [];
  if (min === undefined || max === undefined) return null;
  return { minNs: BigInt(min), maxNs: BigInt(max) };
}

function readClock(clock: number): bigint {
  if (libc().clock_gettime(clock, timespec) !== 0) throw new Error("Cannot read the clock");
  return (timespec[0] as bigint) * 1_000_000_000n + (timespec[1] as bigint);
}

/**
 * Pauses between the attempts of a poll. A test mostly waits, and an attempt may start a process or
 * cross a lab host's kernel, so a tight loop takes the processor from what it is waiting for.
 *
 * @module
 */
import { pause } from "../../mod/host/linux/process/process_tracker.ts";

/** A pause lasts this many times as long as the attempt before it. */
const FACTOR = 4;
const PAUSE_MAX_MS = 1000;
/** After this long, a poll pauses for longer still, but for at most a tenth of the further wait. */
const LATE_MS = 2000;
const LATE_FACTOR = 20;
const LATE_PAUSE_MAX_MS = 400;

/** Returns the function that pauses after each attempt of one poll, for at least `leastMs`. */
export function pacer(leastMs: number): () => Promise<void> {
  let began = performance.now();
  const late = began + LATE_MS;
  return async () => {
    const now = performance.now();
    const usualMs = Math.min(PAUSE_MAX_MS, FACTOR * (now - began));
    const lateMs = Math.min(LATE_PAUSE_MAX_MS, LATE_FACTOR * (now - began), (now - late) / 10);
    await pause(Math.max(leastMs, usualMs, lateMs));
    began = performance.now();
  };
}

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

/** Returns the function that pauses after each attempt of one poll, for at least `leastMs`. */
export function pacer(leastMs: number): () => Promise<void> {
  let began = performance.now();
  return async () => {
    const pauseMs = Math.min(PAUSE_MAX_MS, FACTOR * (performance.now() - began));
    await pause(Math.max(leastMs, pauseMs));
    began = performance.now();
  };
}

/**
 * Runs periodic work without waking the daemon for it, if a heartbeat does that soon enough. Work
 * falls due at multiples of its period, so that work with different periods runs together.
 *
 * @module
 */
import { instant, type Millis, NEVER } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import { Timer } from "./timer.ts";

/** How long work may wait for another timer: longer than an idle leader's pause between heartbeats. */
const SLACK_MS = 400;

/**
 * Calls `work` once per period, until the returned function is called. Its argument is the longest
 * that something has kept this thread from a timer since the last call. Missed periods are skipped.
 */
export function every(periodMs: Millis, work: (heldMs: Millis) => void): () => void {
  const plan = () => timer.set(instant((Math.floor(boottime() / periodMs) + 1) * periodMs));
  const timer = new Timer(() => {
    const { heldMs } = timer;
    plan();
    work(heldMs);
  }, SLACK_MS);
  plan();
  return () => timer.set(NEVER);
}

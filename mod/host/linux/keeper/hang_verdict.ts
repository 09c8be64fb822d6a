/**
 * A daemon that hangs must be replaced within seconds, or its lease ends. But whatever makes a daemon
 * slow makes its successor's start slower still, so a timeout alone would turn stalls into outages.
 * A silent daemon counts as hung only if the host gives it no excuse. Pure.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";

/** The interval between samples. */
export const SAMPLE_MS: Millis = 100;
/** Sampling begins after this much silence, which a healthy daemon never reaches. */
export const SUSPECT_MS: Millis = 1500;
/** The silence after which a daemon that a signal has stopped is hung. */
const STOPPED_MS: Millis = 2000;
/** The silence after which any other is. Its peers call it DOWN after 6 s. */
const STUCK_MS: Millis = 3000;
/** A successor that takes longer than this to start would be too late anyway. */
const STARTUP_MS_MAX: Millis = 2500;
/** A daemon that has waited for a processor for this share of the time is starved. */
const STARVED_RATIO = 1 / 4;

/** What the kernel says about a silent daemon at one moment. */
export interface DaemonSample {
  readonly silentMs: Millis;
  /** The states of its threads, as in proc_pid_stat(5), the main thread first. */
  readonly states: readonly string[];
  /** How long its main thread has waited for a processor since it began. */
  readonly waitedMs: Millis;
}

/** Judges the samples of one silence, the oldest first. `slow` is final for that silence. */
export function judgeSilence(
  samples: readonly DaemonSample[],
  startupMs: Millis,
): "hung" | "slow" | "undecided" {
  const first = samples[0];
  const last = samples.at(-1);
  if (first === undefined || last === undefined) return "undecided";

  // A keeper that was stopped too has seen nothing yet, however long the silence is.
  const watchedMs = last.silentMs - first.silentMs;
  const isStopped = last.states[0] === "T";
  if (watchedMs < (isStopped ? STOPPED_MS : STUCK_MS) - SUSPECT_MS) return "undecided";
  if (isStopped) return "hung";

  const isKeeperLate = samples.length * SAMPLE_MS < watchedMs * (1 - STARVED_RATIO) ||
    first.silentMs > STUCK_MS;
  const isStarved = last.waitedMs - first.waitedMs > watchedMs * STARVED_RATIO;
  const mayBeHeldUp = samples.some(({ states }) => states.includes("D") || states[0] === "t") ||
    samples.every(({ states }) => states[0] === "S" && states.includes("R"));
  return startupMs > STARTUP_MS_MAX || isKeeperLate || isStarved || mayBeHeldUp ? "slow" : "hung";
}

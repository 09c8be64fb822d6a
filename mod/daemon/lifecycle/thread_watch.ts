/**
 * Detects when something blocks the thread that sends heartbeats and renews the lease, and names
 * the cause. Code that may be slow reports its duration; the watch itself only learns that a timer
 * was overdue.
 *
 * @module
 */
import { formatMillis, type Millis } from "../../base/time.ts";
import { polledText } from "../../host/linux/fs/polled.ts";
import type { StallStatus } from "../../node/view.ts";

/** Interval between checks for a blocked thread. */
export const WATCH_MS: Millis = 1000;
/** A task that takes less time than this is not considered a possible cause of a stall. */
const NOTED_MS: Millis = 20;
/**
 * Minimum interval between reports of a blocked thread, unless the new stall is longer than the
 * last one reported.
 */
const TELL_MS: Millis = 60_000;

/** The inputs of a {@link ThreadWatch}, and where it reports stalls. */
export interface ThreadWatchOptions {
  /** Only stalls that last at least this long are reported. */
  readonly limitMs: () => Millis;
  readonly tell: (text: string) => void;
  /** Returns the monotonic time. */
  readonly now: () => Millis;
  /** How long this thread has waited for a CPU in total; null if unknown. */
  readonly waitedMs: () => Millis | null;
}

/** Detects when a thread stalls. */
export class ThreadWatch {
  readonly #options: ThreadWatchOptions;
  #waitedMs: Millis | null;
  #longest: { readonly what: string; readonly ms: Millis } | null = null;
  #told: { readonly at: Millis; readonly ms: Millis } | null = null;
  /** The last reported stall; null if there was none. */
  last: StallStatus | null = null;

  constructor(options: ThreadWatchOptions) {
    this.#options = options;
    this.#waitedMs = options.waitedMs();
  }

  /**
   * Called after a potentially slow task: `what` describes the task, and `ms` is how long it
   * took.
   */
  note(what: string, ms: Millis): void {
    if (ms >= NOTED_MS && ms > (this.#longest?.ms ?? 0)) this.#longest = { what, ms };
  }

  /**
   * Must be called every {@link WATCH_MS}. `heldMs` is the longest that a timer was overdue since
   * the last call, because something had blocked the thread.
   */
  look(heldMs: Millis): void {
    const { now, limitMs, tell, waitedMs } = this.#options;
    const [at, waited] = [now(), waitedMs()];
    const starvedMs = waited === null || this.#waitedMs === null ? 0 : waited - this.#waitedMs;
    const longest = this.#longest;
    this.#waitedMs = waited;
    this.#longest = null;
    if (heldMs < limitMs()) return;
    if (this.#told !== null && at - this.#told.at < TELL_MS && heldMs <= this.#told.ms) return;
    this.#told = { at, ms: heldMs };
    const what = causeOf(heldMs, starvedMs, longest);
    this.last = { at: new Date().toISOString(), held_ms: Math.round(heldMs), what };
    tell(`heartbeats and lease renewal were delayed by ${formatMillis(heldMs)}: ${what}`);
  }
}

function causeOf(
  heldMs: Millis,
  starvedMs: Millis,
  longest: { readonly what: string; readonly ms: Millis } | null,
): string {
  if (starvedMs > heldMs / 2) {
    return `for ${formatMillis(starvedMs)} of that time, the process was waiting for a CPU`;
  }
  if (longest === null) return "the host was suspended, or the process was stopped";
  return `${longest.what} took ${formatMillis(longest.ms)}`;
}

/**
 * Returns how long the main thread of this process has waited for a CPU; null if unknown. The
 * kernel's sched-stats.rst describes `schedstat`, which contains this time.
 */
export function waitedForProcessor(): Millis | null {
  try {
    const text = polledText(`/proc/self/task/${Deno.pid}/schedstat`);
    const nanoseconds = Number(text?.split(" ")[1]);
    return Number.isFinite(nanoseconds) ? nanoseconds / 1e6 : null;
  } catch {
    return null;
  }
}

/**
 * Runs an administrator's own check repeatedly during a drill, to measure how long a service is
 * unavailable to its clients.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";

const AGAIN_MS = 500;
/**
 * Time limit for one check; a slower check counts as failed, because a real client would also have
 * given up.
 */
const LIMIT_MS = 5000;

/** The period in which a service did not respond, relative to the start of the drill. */
export interface Outage {
  readonly fromMs: Millis;
  /** When the outage ended; null if the service is still not responding. */
  readonly toMs: Millis | null;
}

/** The longest time for which a check failed without interruption. Pure. */
export class LongestOutage {
  #longest: Outage | null = null;
  #current: Outage | null = null;

  /** Records the result of a check that began at `ms`. */
  note(answers: boolean, ms: Millis): void {
    if (!answers) this.#current ??= { fromMs: ms, toMs: null };
    else if (this.#current !== null) {
      const { fromMs } = this.#current;
      if (ms - fromMs > lengthOf(this.#longest)) this.#longest = { fromMs, toMs: ms };
      this.#current = null;
    }
  }

  /** The longest outage; null if every check succeeded. */
  get result(): Outage | null {
    return this.#current ?? this.#longest;
  }
}

function lengthOf(outage: Outage | null): Millis {
  return outage === null ? 0 : (outage.toMs ?? Infinity) - outage.fromMs;
}

/** Runs a shell command repeatedly until `signal` aborts. */
export async function repeatCheck(
  command: string,
  signal: AbortSignal,
  note: (answers: boolean, began: number) => void,
): Promise<void> {
  while (!signal.aborted) {
    const began = performance.now();
    const answers = await succeeds(command);
    if (signal.aborted) return;
    note(answers, began);
    await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
  }
}

/** True if the command exits with status 0 in time. */
export async function succeeds(command: string): Promise<boolean> {
  try {
    const { success } = await new Deno.Command("/bin/sh", {
      args: ["-c", command],
      ...{ stdin: "null", stdout: "null", stderr: "null" },
      signal: AbortSignal.timeout(LIMIT_MS),
    }).output();
    return success;
  } catch {
    // Count the check as failed if the shell could not be started.
    return false;
  }
}

/**
 * Runs the short programs that the keeper needs while the watchdog counts. They get the keeper's
 * priority: they share a control group with the daemon, which would otherwise leave them a hundredth
 * of a processor while it starts or spins.
 *
 * @module
 */
import { lendPriority } from "../../ffi/priority.ts";
import { type BoundedResult, resultOf } from "../system/command.ts";

const QUERY_BOUNDS = { limitMs: 5000, bytesMax: 1024 * 1024 } as const;

/** Returns a program's answer. Throws if it is not installed, or if it takes too long. */
export function queryUrgently(command: readonly string[]): Promise<BoundedResult> {
  return lendPriority(() => resultOf(command, QUERY_BOUNDS));
}

/** Retries requests that fail only temporarily. @module */
import { type ProblemCode, ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";

/** Transient errors that occur while a node is starting or the set of voters is changing. */
const PASSING: readonly ProblemCode[] = [
  "node.starting",
  "config.no-quorum",
  "config.membership-busy",
];
const LOOK_MS = 100;

/**
 * Runs `body`, and retries it after transient errors until the command's timeout (`--wait`)
 * expires.
 */
export async function patiently<T>(cli: Cli, body: () => Promise<T>): Promise<T> {
  for (const end = performance.now() + cli.waitMs;;) {
    try {
      return await body();
    } catch (error) {
      const passes = error instanceof ProblemError && PASSING.includes(error.problem.code);
      if (!passes || performance.now() >= end) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

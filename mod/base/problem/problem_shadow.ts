/**
 * Errors related to `pentad shadow`, which observes another cluster manager. `problem.ts` merges
 * them into the error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const SHADOW_PROBLEMS = {
  "shadow.journal": {
    title: "Cannot use the activity journal of the other cluster manager",
    remedy: "specify a separate journal file for each host, or copy the journal again",
    status: 400,
    exit: EXIT.usage,
  },
  "shadow.no-manager": {
    title: "Cannot find another cluster manager on this host",
    remedy: "run the command on a host of the other cluster, or specify the path of its " +
      "configuration",
    status: 404,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

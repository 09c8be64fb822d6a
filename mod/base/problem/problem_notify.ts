/**
 * Errors related to configuring and delivering notifications. `problem.ts` merges them into the
 * error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const NOTIFY_PROBLEMS = {
  "notify.bad-target": {
    title: "Cannot accept that notification target",
    remedy: "see pentad help notify set, and docs/reference/monitoring.md",
    status: 422,
    exit: EXIT.usage,
  },
  "notify.no-such-target": {
    title: "Cannot find that notification target",
    remedy: "see pentad notify list",
    status: 404,
    exit: EXIT.notFound,
  },
  "notify.not-sent": {
    title: "Cannot deliver the message",
    remedy:
      "fix the target (pentad notify set) or this node's network, then rerun pentad notify test",
    status: 502,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

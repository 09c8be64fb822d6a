/**
 * Errors of restarts, reloads and logs. `problem.ts` merges them into the error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const CONTROL_PROBLEMS = {
  "ha.cannot-restart": {
    title: "Cannot restart the resource now",
    remedy: "if it is not running, run pentad ha start; otherwise remove the cause, and try again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.restart-failed": {
    title: "Cannot complete the restart",
    remedy: "find the cause with pentad ha logs and pentad ha log, and correct it",
    status: 409,
    exit: EXIT.failed,
  },
  "node.update-stopped": {
    title: "Cannot complete the update",
    remedy: "correct that, and run the same pentad update again, which continues",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.no-reload": {
    title: "Cannot reload a resource that has no way to do so",
    remedy: "to apply a new configuration, run pentad ha restart",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.reload-failed": {
    title: "Cannot reload the resource",
    remedy: "correct the cause on that node, and run pentad ha reload again; pentad ha logs may " +
      "say more",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.no-logs": {
    title: "Cannot show a log that the resource does not have",
    remedy: "for what has happened to it, run pentad ha log",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.ambiguous-name": {
    title: "Cannot tell which service is meant",
    remedy: "repeat the command with one of these IDs in place of the name",
    status: 400,
    exit: EXIT.usage,
  },
  "ha.no-shell": {
    title: "Cannot open a shell",
    remedy: "run this as root on the node where the server runs, which pentad status shows",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.node-silent": {
    title: "Cannot reach the node that has the resource",
    remedy: "see pentad status; if that node is online, run the command there",
    status: 504,
    exit: EXIT.timeout,
  },
  "ha.node-too-old": {
    title: "Cannot restart, reload or read logs on a node with an older version",
    remedy: "upgrade that node with pentad upgrade; until then, use pentad ha stop, pentad ha " +
      "start, and pentad ha show on that node",
    status: 409,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

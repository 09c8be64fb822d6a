/** Errors related to scheduled copies. `problem.ts` merges them into the error registry. @module */
import { EXIT, type ProblemKind } from "./exit.ts";

export const COPIES_PROBLEMS = {
  "storage.disputed-copy": {
    title: "Cannot overwrite that copy without risking data",
    remedy:
      "save what you need from it, then add --accept-loss; pentad status shows how to use it instead",
    status: 409,
    exit: EXIT.unsafe,
  },
  "storage.would-lose": {
    title: "Cannot use that copy without losing data",
    remedy: "bring back the node with the newest data, or accept the loss with --accept-loss",
    status: 409,
    exit: EXIT.unsafe,
  },
  "storage.sole-owner": {
    title: "Cannot use that copy while another host may be writing",
    remedy: "bring that host back, or confirm its death first",
    status: 409,
    exit: EXIT.unsafe,
  },
  "config.bad-record": {
    title: "Cannot store an invalid description of a disk or database",
    remedy: "change it with its own commands; see pentad help disk, or pentad help database",
    status: 400,
    exit: EXIT.unsafe,
  },
  "storage.no-snapshot": {
    title: "Cannot use that node: it has no complete copy of the data",
    remedy: "choose a node that has one; pentad disk list shows them",
    status: 409,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

/**
 * Errors related to single-writer databases. `problem.ts` merges them into the error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const DATABASE_PROBLEMS = {
  "ha.cannot-waive": {
    title: "Cannot change the waiver",
    remedy: "see the findings and their keys with pentad database list",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.cannot-compare": {
    title: "Cannot compare the database's copies",
    remedy: "check its state with pentad database list, and try again when it is less busy",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.copies-differ": {
    title: "Cannot confirm that the database's copies are equal",
    remedy:
      "add --repair to replace the follower's copy; to keep that one, first run pentad ha switchover",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.no-database": {
    title: "Cannot find the database",
    remedy: "see pentad database list",
    status: 404,
    exit: EXIT.notFound,
  },
  "ha.database-unready": {
    title: "Cannot add the database: a node cannot run its instance",
    remedy: "fix the reported problem and try again; nothing was left behind",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.database-unreplicated": {
    title: "Cannot add the resource: its instances would not replicate",
    remedy: "add it with pentad database add NAME --agent AGENT --on NODE,NODE",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.database-folder": {
    title: "Cannot run two databases that use the same files",
    remedy: "use the agent's parameters to give each database its own files",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.database-used": {
    title: "Cannot remove the database: it has not stopped",
    remedy: "stop its resources first, as described above",
    status: 409,
    exit: EXIT.unsafe,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

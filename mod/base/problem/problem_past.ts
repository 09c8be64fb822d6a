/**
 * Errors related to history, exports, backups and reading a stopped node's files. `problem.ts`
 * merges them into the error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const PAST_PROBLEMS = {
  "config.decided": {
    title: "Cannot write a file that only the manager may write",
    remedy: "use pentad ha (start, stop, relocate, …) instead; removing the file is allowed",
    status: 403,
    exit: EXIT.unsafe,
  },
  "config.no-transaction": {
    title: "Cannot find that transaction",
    remedy: "run pentad config history to list the transactions on this node",
    status: 404,
    exit: EXIT.notFound,
  },
  "config.backup-failed": {
    title: "Cannot create a backup",
    remedy:
      "choose a directory that has enough space and is writable only by root (pentad config " +
      "backup FILE), and copy the backup from there",
    status: 500,
    exit: EXIT.failed,
  },
  "config.backup-exists": {
    title: "Cannot write the backup: that file exists",
    remedy: "specify a file that does not exist yet",
    status: 409,
    exit: EXIT.failed,
  },
  "config.bad-backup": {
    title: "Cannot use that backup",
    remedy:
      "use another one: each member keeps its newest backups in backup/ under its state directory",
    status: 409,
    exit: EXIT.failed,
  },
  "config.not-alone": {
    title: "Cannot start resources while members of the former cluster may still be running",
    remedy:
      "make sure that every listed member is off for good, and try again (config restore: with " +
      "--yes); for a test that starts no resources, restore with --disarmed",
    status: 409,
    exit: EXIT.unsafe,
  },
  "config.export-place": {
    title: "Cannot export into that directory",
    remedy: "specify an empty or new directory in a location where only you and root can write",
    status: 409,
    exit: EXIT.failed,
  },
  "config.export-broken": {
    title: "Cannot complete the export",
    remedy:
      "retry with an empty directory; a marker file identifies the failed export as incomplete",
    status: 502,
    exit: EXIT.failed,
  },
  "node.offline": {
    title: "Cannot do that without a daemon",
    remedy:
      "omit --data, which works only with explain, ha log and config ls, get, history, show, " +
      "diff, export or verify",
    status: 409,
    exit: EXIT.usage,
  },
  "node.bad-data": {
    title: "Cannot find any node data at that path",
    remedy: "as root, specify a state directory (it contains config.db), a backup or a " +
      "support bundle",
    status: 409,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

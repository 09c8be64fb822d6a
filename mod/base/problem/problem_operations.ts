/** Errors related to operations. `problem.ts` merges them into the error registry. @module */
import { EXIT, type ProblemKind } from "./exit.ts";

export const OPERATION_PROBLEMS = {
  "apply.invalid": {
    title: "Cannot apply the file",
    remedy: "correct the file, and check it with pentad apply FILE --dry-run; nothing was changed",
    status: 422,
    exit: EXIT.usage,
  },
  "apply.incomplete": {
    title: "Cannot apply all of the file",
    remedy: "remove the cause and run pentad apply FILE again, which uses the disks that exist",
    status: 409,
    exit: EXIT.failed,
  },
  "apply.unsafe": {
    title: "Cannot apply the file safely",
    remedy: "run the named command first, or compare the file with pentad export; nothing was " +
      "changed",
    status: 409,
    exit: EXIT.unsafe,
  },
  "ha.cannot-protect": {
    title: "Cannot set up the protection",
    remedy: "remove the cause, and run the command again; nothing was changed",
    status: 422,
    exit: EXIT.failed,
  },
  "ha.cannot-fetch": {
    title: "Cannot fetch from the other host",
    remedy: "remove the cause, and run the command again; or copy it by other means",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.no-job": {
    title: "Cannot find the job",
    remedy: "see the names with pentad job list",
    status: 404,
    exit: EXIT.notFound,
  },
  "ha.cannot-release-job": {
    title: "Cannot give the job back to cron or systemd",
    remedy: "run pentad upgrade --all, and then this command again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.job-failed": {
    title: "Cannot complete the job",
    remedy: "see its output in the journal of its host, remove the cause, and run it again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.cannot-unprotect": {
    title: "Cannot turn the service into a plain one",
    remedy: "remove the cause, and run the command again; nothing was changed",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.cannot-hand-over": {
    title: "Cannot hand the service over",
    remedy: "remove the cause, and run the command again; nothing was changed",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.cannot-restore": {
    title: "Cannot restore the files",
    remedy: "remove the cause, and run the command again; no file was changed",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.restore-incomplete": {
    title: "Cannot complete the restore",
    remedy: "see pentad status and pentad snapshot list; then repair the service, or restore again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.service-unmanaged": {
    title: "Cannot change a service that is in its administrator's hands",
    remedy: "use the service's own tools, or first hand it back with that command",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.no-paths": {
    title: "Cannot list the directories to back up",
    remedy: "run the command as root, on the host that pentad status shows for the service",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.cannot-update": {
    title: "Cannot update the project",
    remedy: "remove the cause, and run pentad ha update again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.hosts-unready": {
    title: "Cannot set up the protection: the hosts are not ready",
    remedy: "do what each line says, and run the command again; nothing was changed",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.proof-failed": {
    title: "Cannot prove the takeover: the service is not the same on the standby",
    remedy: "find the cause in the standby's journal, and repeat the command",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.untrusted-link": {
    title: "Cannot follow a link as root",
    remedy: "put the real file or directory in its place, or let only root write to the " +
      "directories above the link",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.task-failed": {
    title: "Cannot complete the change",
    remedy: "remove the cause, and run the command again; everything runs as it did before",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.source-parked": {
    title: "Cannot return the server to its source, so it stays in the cluster",
    remedy: "repair it there, or run pentad unprotect once the cause is removed; " +
      "do not unpark the source by hand, because its files are old",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.guest-task-failed": {
    title: "Cannot complete the change to the guest",
    remedy: "remove the cause, and run the command again; volumes that have moved stay there",
    status: 409,
    exit: EXIT.failed,
  },
  "operation.busy": {
    title: "Cannot start while another operation is open",
    remedy:
      "wait for it with pentad operation show ID --follow, or end it with pentad operation cancel ID",
    status: 409,
    exit: EXIT.failed,
  },
  "operation.unknown": {
    title: "Cannot find the operation",
    remedy: "see pentad operation list --all",
    status: 404,
    exit: EXIT.notFound,
  },
  "operation.ended": {
    title: "Cannot cancel the operation: it has ended",
    remedy: "see what it did with pentad operation show ID",
    status: 409,
    exit: EXIT.failed,
  },
  "operation.cancelled": {
    title: "Cannot complete the operation: it was cancelled",
    remedy: "run the command again if you want the change after all; nothing was left behind",
    status: 409,
    exit: EXIT.failed,
  },
  "operation.not-undone": {
    title: "Cannot complete or undo the operation",
    remedy: "see what it has changed with pentad config history, and take that back by hand",
    status: 409,
    exit: EXIT.failed,
  },
  "operation.old-daemon": {
    title: "Cannot run the command: the daemon is older than this program",
    remedy:
      "restart the daemon with systemctl restart pentad, or run the command on an upgraded node",
    status: 409,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

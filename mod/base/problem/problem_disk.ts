/** Errors related to replicated disks. `problem.ts` merges them into the error registry. @module */
import { EXIT, type ProblemKind } from "./exit.ts";

export const DISK_PROBLEMS = {
  "storage.disk-exists": {
    title: "Cannot create the disk: the name is taken",
    remedy: "choose another name; pentad disk list shows the names in use",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.no-disk": {
    title: "Cannot find the replicated disk",
    remedy: "see pentad disk list",
    status: 404,
    exit: EXIT.failed,
  },
  "storage.disk-used": {
    title: "Cannot change the disk while it is in use",
    remedy: "move or remove whatever is using it, as described above",
    status: 409,
    exit: EXIT.unsafe,
  },
  "storage.no-copy": {
    title: "Cannot create the disk: a node cannot set up its copy",
    remedy: "fix the reported problem and try again; nothing was left behind",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.unfit-place": {
    title: "Cannot put the copy there",
    remedy: "do what each line says, and run the command again; nothing was changed",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.no-link": {
    title: "Cannot replicate over that link",
    remedy:
      "connect the hosts, or name another interface or network; see docs/reference/encryption.md",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.copy-unready": {
    title: "Cannot change the disk: one of its copies is not ready",
    remedy: "fix the reported problem and try again; pentad disk list shows the copies",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.no-volume": {
    title: "Cannot find the volume or its snapshot",
    remedy: "check the name; pvesm list STORAGE shows the volumes",
    status: 404,
    exit: EXIT.failed,
  },
  "storage.snapshots-unavailable": {
    title: "Cannot use snapshots for this service",
    remedy: "see docs/snapshots.md",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.no-such-snapshot": {
    title: "Cannot find the snapshot",
    remedy: "run pentad snapshot list to see the service's snapshots",
    status: 404,
    exit: EXIT.notFound,
  },
  "storage.snapshot-refused": {
    title: "Cannot take the snapshot",
    remedy: "do that, and run the command again; pentad snapshot list shows the snapshots",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.snapshot-elsewhere": {
    title: "Cannot use the snapshot on this host",
    remedy: "migrate the guest to the host that has it, or choose another snapshot",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.restore-too-large": {
    title: "Cannot restore the backup in place of the guest",
    remedy: "extend that pool or free space in it, or restore to another storage or as a new guest",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.volume-busy": {
    title: "Cannot use or change the volume here",
    remedy: "stop whatever uses it, and try again; pentad disk list shows which node writes to it",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.volume-unready": {
    title: "Cannot use or change the volume now",
    remedy: "fix the reported problem and try again; pentad status shows the hosts and the copies",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.no-adoption": {
    title: "Cannot take over the DRBD resource",
    remedy: "make the changes described above and try again; the resource keeps running unchanged",
    status: 409,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

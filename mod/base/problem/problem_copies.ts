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
  "storage.pool-damaged": {
    title: "Cannot use a disk with snapshots: its records are damaged",
    remedy: "do not run e2fsck or mkfs on the device; try the other host, or restore a backup",
    status: 500,
    exit: EXIT.failed,
  },
  "storage.pool-inactive": {
    title: "Cannot activate a disk with snapshots on this host",
    remedy: "the host needs the package dmsetup and the kernel's module dm-thin-pool; see dmesg",
    status: 500,
    exit: EXIT.failed,
  },
  "storage.pool-full": {
    title: "Cannot find room for that on the disk",
    remedy: "remove snapshots that you no longer need, or add room with pentad disk grow",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.pool-read-only": {
    title: "Cannot change the snapshots: the kernel has made their pool read-only",
    remedy: "add room with pentad disk grow, and restart the service, which checks the pool",
    status: 500,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

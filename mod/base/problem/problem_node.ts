/**
 * Errors related to a node, its daemon and its state directory. `problem.ts` merges them into the
 * error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const NODE_PROBLEMS = {
  "node.already-running": {
    title: "Cannot start: another daemon is using this state directory",
    remedy: "stop the other daemon first (systemctl stop pentad)",
    status: 409,
    exit: EXIT.failed,
  },
  "node.starting": {
    title: "Cannot respond yet: the node is starting",
    remedy: "try again in a moment",
    status: 503,
    exit: EXIT.unreachable,
  },
  "node.stopped": {
    title: "Cannot respond: the node has stopped",
    remedy: "use another node, or start this node's daemon again",
    status: 503,
    exit: EXIT.unreachable,
  },
  "node.unreachable": {
    title: "Cannot reach the daemon",
    remedy: "start it (systemctl start pentad, or pentad daemon), or specify its socket with " +
      "--socket; if it does not start, run pentad check",
    status: 503,
    exit: EXIT.unreachable,
  },
  "node.denied": {
    title: "Cannot open the daemon's socket",
    remedy: "run this as root, or as a member of the group that owns the socket",
    status: 403,
    exit: EXIT.unreachable,
  },
  "node.strange-answer": {
    title: "Cannot parse the daemon's response",
    remedy: "check that a pentad daemon of the same version is listening at that address " +
      "(pentad version)",
    status: 502,
    exit: EXIT.failed,
  },
  "node.state-damaged": {
    title: "Cannot use the state directory: it is damaged",
    remedy:
      "move the directory aside, and let the node join again; the other members have the data",
    status: 500,
    exit: EXIT.failed,
  },
  "node.open-directory": {
    title: "Cannot use a directory that other users can change",
    remedy: "check its contents, then make it writable only by root: chown root: DIR; chmod " +
      "go-w DIR",
    status: 403,
    exit: EXIT.failed,
  },
  "node.other-machine": {
    title: "Cannot start: this state directory was created on another host",
    remedy:
      "move it aside and join again; if this host replaces the old one, keep the old one off " +
      "for good and run pentad daemon --accept-machine",
    status: 409,
    exit: EXIT.unsafe,
  },
  "node.twin": {
    title: "Cannot accept a node that is running on two hosts",
    remedy: "stop the cloned host, remove its state directory, and let it join as a new node",
    status: 409,
    exit: EXIT.unsafe,
  },
  "node.rewound": {
    title: "Cannot continue: this host was reverted to an earlier state, for example from a " +
      "snapshot",
    remedy:
      "the daemon restarts automatically; make sure that no other copy of this host is running",
    status: 500,
    exit: EXIT.failed,
  },
  "node.database-lost": {
    title: "Cannot use the database, and no other member has a copy",
    remedy:
      "move the state directory aside, start the daemon, and run pentad config restore BACKUP; " +
      "if you restored config.db yourself, also restore the config.db-seal that was copied with it",
    status: 500,
    exit: EXIT.failed,
  },
  "node.database-newer": {
    title: "Cannot read data written by a newer version",
    remedy: "start the pentad version that wrote it",
    status: 500,
    exit: EXIT.failed,
  },
  "node.database-failed": {
    title: "Cannot write the database",
    remedy: "check the disk and its file system; the daemon verifies the whole database at its " +
      "next start",
    status: 503,
    exit: EXIT.failed,
  },
  "node.disk-full": {
    title: "Cannot write the database: its disk is full",
    remedy: "free up space on the disk that holds the state directory (see df -h, and df -i for " +
      "inodes); once 16 MiB are free, the node continues automatically",
    status: 507,
    exit: EXIT.failed,
  },
  "node.disk-hung": {
    title: "Cannot write the database: its disk does not respond",
    remedy: "find the cause in dmesg, or thaw the file system with fsfreeze --unfreeze; the node " +
      "resumes automatically",
    status: 503,
    exit: EXIT.failed,
  },
  "node.disk-read-only": {
    title: "Cannot write the database: its file system is read-only",
    remedy: "find the cause in dmesg, then run mount -o remount,rw on the file system (the node " +
      "resumes automatically); if the remount fails, either reboot the host, or stop " +
      "pentad, unmount the file system, run fsck, mount it again and start pentad",
    status: 503,
    exit: EXIT.failed,
  },
  "node.unsupported-host": {
    title: "Cannot run on this host",
    remedy: "use 64-bit Linux with glibc or musl; when running under Deno, allow FFI (-A)",
    status: 500,
    exit: EXIT.failed,
  },
  "node.timeout": {
    title: "Cannot report the result: the operation is taking too long",
    remedy: "the operation may continue in the background; see pentad status",
    status: 504,
    exit: EXIT.timeout,
  },
} as const satisfies Record<string, ProblemKind>;

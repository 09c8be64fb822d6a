/**
 * The registry of all errors that a user can see. Each has a stable code, a title, a remedy, an
 * exit code and an HTTP status. The CLI, the API, the journal and the manual all take their wording
 * from here.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";
import { BACKUP_PROBLEMS } from "./problem_backups.ts";
import { COPIES_PROBLEMS } from "./problem_copies.ts";
import { CONSOLE_PROBLEMS } from "./problem_console.ts";
import { CONTROL_PROBLEMS } from "./problem_control.ts";
import { DATABASE_PROBLEMS } from "./problem_databases.ts";
import { DISK_PROBLEMS } from "./problem_disk.ts";
import { DRILL_PROBLEMS } from "./problem_drill.ts";
import { IMPORT_PROBLEMS } from "./problem_import.ts";
import { INSTALL_PROBLEMS } from "./problem_install.ts";
import { JOIN_PROBLEMS } from "./problem_join.ts";
import { MEMBER_PROBLEMS } from "./problem_members.ts";
import { NODE_PROBLEMS } from "./problem_node.ts";
import { OPERATION_PROBLEMS } from "./problem_operations.ts";
import { PAST_PROBLEMS } from "./problem_past.ts";
import { PROXMOX_HOST_PROBLEMS } from "./problem_proxmox_host.ts";
import { RULE_PROBLEMS } from "./problem_rules.ts";
import { SHADOW_PROBLEMS } from "./problem_shadow.ts";
import { NOTIFY_PROBLEMS } from "./problem_notify.ts";
import { WITNESS_PROBLEMS } from "./problem_witness.ts";

export { EXIT };

/**
 * All errors, keyed by code. Each remedy is general enough to apply to every cause of its error.
 */
export const PROBLEMS = {
  "api.bad-request": {
    title: "Cannot read the request",
    remedy: "compare the body and parameters with GET /v1/openapi.json",
    status: 400,
    exit: EXIT.usage,
  },
  "api.unauthorized": {
    title: "Cannot accept the request without a valid token",
    remedy:
      "send the header Authorization: Bearer TOKEN, where TOKEN is api.token in the settings file",
    status: 401,
    exit: EXIT.failed,
  },
  "api.read-only": {
    title: "Cannot do that with read-only access",
    remedy: "connect to the socket as root, or use api.token; read-only access covers status, " +
      "nodes, heartbeat and events",
    status: 403,
    exit: EXIT.failed,
  },
  "api.no-such-route": {
    title: "Cannot find that API path",
    remedy: "see GET /v1/openapi.json for all paths",
    status: 404,
    exit: EXIT.notFound,
  },
  "api.method-not-allowed": {
    title: "Cannot use that HTTP method on this path",
    remedy: "use one of the methods in the Allow header",
    status: 405,
    exit: EXIT.usage,
  },
  "api.not-acceptable": {
    title: "Cannot respond with a media type that the request accepts",
    remedy: "omit the Accept header, or include the media type of the response in it",
    status: 406,
    exit: EXIT.usage,
  },
  "api.slow-request": {
    title: "Cannot read the request body: timed out",
    remedy: "send the whole body without pausing; nothing was changed",
    status: 408,
    exit: EXIT.timeout,
  },
  "api.cannot-listen": {
    title: "Cannot listen for API requests",
    remedy: "free the reported address or path, or change it in the settings file",
    status: 500,
    exit: EXIT.failed,
  },
  "api.too-large": {
    title: "Cannot accept the request: the body is too large",
    remedy: "keep the body within the reported limit",
    status: 413,
    exit: EXIT.usage,
  },
  "api.precondition-required": {
    title: "Cannot change the file without If-Match or If-None-Match",
    remedy:
      "read the file first and send its ETag as If-Match; for a new file, send If-None-Match: *",
    status: 428,
    exit: EXIT.usage,
  },
  "api.busy": {
    title: "Cannot accept more requests now",
    remedy: "try again in a moment (see the Retry-After header)",
    status: 429,
    exit: EXIT.failed,
  },
  "api.socket-only": {
    title: "Cannot do that over TCP",
    remedy: "run the command as root on the node itself, through its Unix socket",
    status: 403,
    exit: EXIT.failed,
  },
  "cli.usage": {
    title: "Cannot run the command as it was given",
    remedy: "see pentad help, or the command's own --help",
    status: 400,
    exit: EXIT.usage,
  },
  "cli.no-counterpart": {
    title: "Cannot run this Proxmox VE command",
    remedy:
      "use the suggested command instead; docs/reference/coming-from.md lists all equivalents",
    status: 400,
    exit: EXIT.usage,
  },
  "cli.output": {
    title: "Cannot write the output",
    remedy:
      "check free space and permissions, or specify another file; pentad status shows whether a " +
      "change took effect",
    status: 500,
    exit: EXIT.failed,
  },
  "replay.unreadable": {
    title: "Cannot replay the file",
    remedy: "specify a file written by pentad daemon --record",
    status: 400,
    exit: EXIT.failed,
  },
  "replay.differs": {
    title: "Cannot reproduce the recorded decisions",
    remedy: "replay the file with the version that recorded it; if the result still differs, " +
      "report a bug",
    status: 500,
    exit: EXIT.failed,
  },
  "config.no-quorum": {
    title: "Cannot do that: this node has no quorum",
    remedy: "see pentad status for the missing votes and how to get them back; reads still work",
    status: 503,
    exit: EXIT.noQuorum,
  },
  "config.unknown-outcome": {
    title: "Cannot tell whether the write was committed",
    remedy:
      "retry the request with the same id (--request, or Idempotency-Key): it is applied at " +
      "most once",
    status: 504,
    exit: EXIT.timeout,
  },
  "config.version-mismatch": {
    title: "Cannot write: the data has changed since it was read",
    remedy: "read it again and reapply the change to the current version",
    status: 412,
    exit: EXIT.changed,
  },
  "config.not-found": {
    title: "Cannot find that path",
    remedy: "see pentad config ls; pentad config mkdir creates a missing directory",
    status: 404,
    exit: EXIT.notFound,
  },
  "config.exists": {
    title: "Cannot create: the path already exists",
    remedy: "choose another name, or change the existing file or directory",
    status: 409,
    exit: EXIT.failed,
  },
  "config.not-a-directory": {
    title: "Cannot use a file as a directory",
    remedy: "check the path with pentad config ls",
    status: 409,
    exit: EXIT.failed,
  },
  "config.is-a-directory": {
    title: "Cannot use a directory as a file",
    remedy: "specify a file in that directory",
    status: 409,
    exit: EXIT.failed,
  },
  "config.not-empty": {
    title: "Cannot remove a directory that is not empty",
    remedy: "remove its contents first",
    status: 409,
    exit: EXIT.failed,
  },
  "config.bad-path": {
    title: "Cannot use that path",
    remedy: "use names of 1 to 255 bytes, without '/' or control characters, and not '.' or '..'",
    status: 400,
    exit: EXIT.usage,
  },
  "config.too-large": {
    title: "Cannot store that much data at once",
    remedy: "split the data: a file holds at most 1 MiB",
    status: 413,
    exit: EXIT.failed,
  },
  "config.full": {
    title: "Cannot write: the configuration tree is full",
    remedy: "remove unneeded files: the tree holds at most 128 MiB and 262144 entries",
    status: 507,
    exit: EXIT.failed,
  },
  "config.guest-exists": {
    title: "Cannot use a VMID twice",
    remedy: "choose a free VMID, or move the guest's file from the node that has it",
    status: 409,
    exit: EXIT.failed,
  },
  "config.reused-request": {
    title: "Cannot apply the change: its request id belongs to another change",
    remedy: "repeat it without --request, or with a new Idempotency-Key",
    status: 422,
    exit: EXIT.usage,
  },
  "config.expired-request": {
    title: "Cannot apply the request: it is too old",
    remedy: "check whether it was applied (pentad config history); if not, retry with a new " +
      "request id",
    status: 409,
    exit: EXIT.changed,
  },
  "config.membership-busy": {
    title: "Cannot change the membership while another change is in progress",
    remedy: "wait until that change is committed, then try again",
    status: 409,
    exit: EXIT.failed,
  },
  "config.unsafe-membership": {
    title: "Cannot change the membership or the witness safely",
    remedy: "bring the unreachable nodes back first, then try again",
    status: 409,
    exit: EXIT.unsafe,
  },
  ...MEMBER_PROBLEMS,
  "config.no-history": {
    title: "Cannot go that far back in the history",
    remedy: "run pentad config history to see how much history this node has; another node " +
      "may have more",
    status: 404,
    exit: EXIT.notFound,
  },
  ...PAST_PROBLEMS,
  "config.cannot-undo": {
    title: "Cannot undo that transaction",
    remedy: "run the command that the reason names; if there is none, read the current content " +
      "(pentad config get) and edit it instead",
    status: 409,
    exit: EXIT.changed,
  },
  "config.diverged": {
    title: "Cannot vote: this replica differs from its peers",
    remedy:
      "wait until the node has rebuilt its replica from the other members (see pentad status)",
    status: 503,
    exit: EXIT.failed,
  },
  "config.damaged": {
    title: "Cannot read some parts of the database",
    remedy: "check the disk (dmesg, smartctl); pentad config verify lists the damaged parts",
    status: 503,
    exit: EXIT.degraded,
  },
  "ha.no-such-resource": {
    title: "Cannot find that resource",
    remedy: "see pentad ha list",
    status: 404,
    exit: EXIT.notFound,
  },
  "ha.exists": {
    title: "Cannot add: the resource already exists",
    remedy: "change it with pentad ha set, choose another name, or wait until the old one is gone",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.bad-resource": {
    title: "Cannot accept that resource",
    remedy: "see pentad help ha add for the available options",
    status: 400,
    exit: EXIT.usage,
  },
  "ha.too-large": {
    title: "Cannot accept a resource that is larger than any node",
    remedy: "specify a size that fits the largest node (see pentad status --json), or omit it to " +
      "use the measured size",
    status: 400,
    exit: EXIT.usage,
  },
  "ha.cannot-run-container": {
    title: "Cannot run that container on this node",
    remedy: "fix the reported problem, or run the command on a node that has what the " +
      "container needs",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.bad-file": {
    title: "Cannot read an HA file",
    remedy: "correct the reported line; until then, the last valid definition stays in force",
    status: 409,
    exit: EXIT.failed,
  },
  ...RULE_PROBLEMS,
  "ha.no-such-node": {
    title: "Cannot find that node",
    remedy: "see pentad node list",
    status: 404,
    exit: EXIT.notFound,
  },
  "ha.node-unfit": {
    title: "Cannot use that node for this operation",
    remedy: "choose a node that is online and not in maintenance",
    status: 409,
    exit: EXIT.unsafe,
  },
  "heartbeat.bad-address": {
    title: "Cannot use that address",
    remedy: "use HOST:PORT (IPv6: [ADDRESS]:PORT), and check that the address is free on its host",
    status: 400,
    exit: EXIT.usage,
  },
  "heartbeat.profile-refused": {
    title: "Cannot change the timing profile now",
    remedy: "bring all nodes online with this version of pentad, then run pentad heartbeat profile",
    status: 409,
    exit: EXIT.unsafe,
  },
  "heartbeat.profile-unproven": {
    title: "Cannot safely use that timing profile in this cluster",
    remedy: "see pentad heartbeat timing --proven; if the cause has been fixed, add " +
      "--accept-risk false-alarms",
    status: 409,
    exit: EXIT.unsafe,
  },
  "join.bad-ticket": {
    title: "Cannot join with that ticket",
    remedy: "create a new ticket on a member with pentad join ticket new",
    status: 403,
    exit: EXIT.failed,
  },
  "join.refused": {
    title: "Cannot join: the cluster refused the request",
    remedy: "fix the reported problem and try again; nothing was changed on this node",
    status: 409,
    exit: EXIT.failed,
  },
  "join.already-member": {
    title: "Cannot create or join a cluster: this node is already a member of one",
    remedy: "leave that cluster first (pentad leave), or use another state directory",
    status: 409,
    exit: EXIT.failed,
  },
  "join.not-a-member": {
    title: "Cannot do that: this node is not a member of a cluster",
    remedy:
      "create a cluster (pentad init NAME), or join one (pentad join HOST); if the node was a " +
      "member, mount the disk that holds its state directory and restart pentad",
    status: 409,
    exit: EXIT.failed,
  },
  "join.last-member": {
    title: "Cannot leave: this is the last voter",
    remedy: "stop the daemon and remove its state directory instead",
    status: 409,
    exit: EXIT.unsafe,
  },
  ...INSTALL_PROBLEMS,
  ...JOIN_PROBLEMS,
  ...NODE_PROBLEMS,
  "settings.invalid": {
    title: "Cannot use the settings",
    remedy: "correct the settings file at the reported line",
    status: 400,
    exit: EXIT.usage,
  },
  "settings.unreadable": {
    title: "Cannot open the settings file",
    remedy: "run this as root; if the file is missing, create it with pentad install (see pentad " +
      "man settings), or specify another with --settings",
    status: 400,
    exit: EXIT.usage,
  },
  "storage.foreign-disk": {
    title: "Cannot use the disk: it contains other data",
    remedy: "choose an empty disk, or erase this one yourself if its data is no longer needed",
    status: 409,
    exit: EXIT.unsafe,
  },
  "storage.wrong-cluster": {
    title: "Cannot use the disk: it belongs to another cluster",
    remedy: "choose an empty disk, or one that belongs to this cluster",
    status: 409,
    exit: EXIT.unsafe,
  },
  "storage.unusable": {
    title: "Cannot use the disk",
    remedy: "check that the disk exists, is large enough, and can be read by root",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.witness-unfit": {
    title: "Cannot use that disk or location as the witness",
    remedy: "fix the reported problem, check with pentad storage show on every node, and try again",
    status: 409,
    exit: EXIT.unsafe,
  },
  "storage.needs-consent": {
    title: "Cannot change the reservations without your consent",
    remedy: "review the consequences; to accept them, rerun the command with the suggested " +
      "--accept-risk option",
    status: 409,
    exit: EXIT.unsafe,
  },
  "storage.in-use": {
    title: "Cannot test a disk that is in use",
    remedy: "see pentad storage show for the disk's daily self-test result, or specify an " +
      "unused disk",
    status: 409,
    exit: EXIT.unsafe,
  },
  "storage.conflict": {
    title: "Cannot do that: the disk reported a reservation conflict",
    remedy: "see pentad storage reservations show DISK for the registered keys and the holder",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.unsupported": {
    title: "Cannot do that: the disk does not support it",
    remedy: "run pentad storage reservations show DISK to see what the disk supports",
    status: 409,
    exit: EXIT.failed,
  },
  "storage.hung": {
    title: "Cannot access the disk: it is not responding",
    remedy: "check the paths to the disk; the command may still take effect, so check the result " +
      "before you retry",
    status: 504,
    exit: EXIT.timeout,
  },
  ...PROXMOX_HOST_PROBLEMS,
  ...WITNESS_PROBLEMS,
  ...NOTIFY_PROBLEMS,
  ...DRILL_PROBLEMS,
  ...OPERATION_PROBLEMS,
  ...BACKUP_PROBLEMS,
  ...COPIES_PROBLEMS,
  ...CONSOLE_PROBLEMS,
  ...CONTROL_PROBLEMS,
  ...DATABASE_PROBLEMS,
  ...DISK_PROBLEMS,
  ...IMPORT_PROBLEMS,
  ...SHADOW_PROBLEMS,
  "demo.failed": {
    title: "Cannot complete the demo",
    remedy:
      "try again when this host is less busy; if it still fails, report a bug with the full output",
    status: 500,
    exit: EXIT.failed,
  },
  "bug": {
    title: "Cannot continue because of a bug in pentad",
    remedy: "please report the bug and include this entire message",
    status: 500,
    exit: EXIT.bug,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

/** A stable code from {@link PROBLEMS}. */
export type ProblemCode = keyof typeof PROBLEMS;

/** True for a problem code that this version knows. */
export function isProblemCode(code: string): code is ProblemCode {
  return Object.hasOwn(PROBLEMS, code);
}

/** An error that occurred: its code from {@link PROBLEMS}, and the specific cause. */
export interface Problem {
  readonly code: ProblemCode;
  /** The specific cause: one clause, with values in quotes and without a final period. */
  readonly why: string;
}

/** Builds a problem. */
export function problem(code: ProblemCode, why: string): Problem {
  return { code, why };
}

/**
 * An exception that carries a {@link Problem}. The CLI, the API and the settings parser throw it;
 * cores return a plain `Problem` instead.
 */
export class ProblemError extends Error {
  override readonly name = "ProblemError";
  readonly problem: Problem;

  constructor(code: ProblemCode, why: string, options?: ErrorOptions) {
    super(`${PROBLEMS[code].title}: ${why}`, options);
    this.problem = problem(code, why);
  }
}

/**
 * Returns an error's title or remedy with a lower-case first letter, for use within another
 * sentence.
 */
export function clauseOf(sentence: string): string {
  return sentence.charAt(0).toLowerCase() + sentence.slice(1);
}

/** Formats a problem as four lines: title, cause, remedy and code. */
export function formatProblem(
  { code, why }: Problem,
  remedy: string = PROBLEMS[code].remedy,
  title: string = PROBLEMS[code].title,
): string {
  return `error: ${title}\n  why    ${why}\n  fix    ${remedy}\n  code   ${code}`;
}

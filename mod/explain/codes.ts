/**
 * A one-line description of every code that pentad prints. For a longer explanation, see
 * `codes/`.
 *
 * @module
 */
import { formatSpace, LOW_SPACE_BYTES } from "../base/cluster/vitals.ts";
import { isProblemCode, PROBLEMS } from "../base/problem/problem.ts";
import { isReasonCode, REASONS } from "../base/reason.ts";
import { STREAMS } from "../streams.ts";

/**
 * `pentad status` prints these codes for a degraded or failed stream if no other warning explains
 * what is wrong.
 */
const STATES = Object.fromEntries(STREAMS.flatMap((stream) => [
  [`${stream}.degraded`, `this node's ${stream} stream is working, but is degraded`],
  [`${stream}.failed`, `this node's ${stream} stream is not working`],
]));

/** Descriptions of the warning and event codes that are in neither `PROBLEMS` nor `REASONS`. */
const OTHERS: Readonly<Record<string, string>> = {
  ...STATES,
  "config.not-mounted": "the configuration files are not mounted on this host",
  "console.access": "somebody logged in to the console, or gave a wrong password",
  "console.not-serving": "the console is on, but this node does not serve it",
  "ha.boot-test": "whether a virtual machine would start from its copy on another node",
  "ha.down": "a resource might be down, and HA is disarmed, so pentad will not start it",
  "ha.drill": "a drill is starting: the upcoming failure of this node is intentional",
  "ha.drill-over": "the result of a drill",
  "ha.error": "a resource failed on every node that may run it; pentad will retry later",
  "ha.fence":
    "a resource is waiting for proof that its node is dead, because it may still be running there",
  "ha.server-differs": "a whole server lacks something that its source had",
  "ha.features-limited": "some features wait or are refused in the cluster's present state",
  "ha.guard-low":
    "this node's lease is about to expire; if it does, the node's resources will be killed",
  "ha.watchdog-unmeasured":
    "the proof of this node's death rests on a hardware watchdog that no drill has measured",
  "ha.out": "a node was removed by force; no resource will start until its death is confirmed",
  "ha.recovery": "a resource must start on another node, but none can run it now",
  "ha.rehearsal": "whether a takeover would have worked, according to the scheduled rehearsal",
  "ha.instance-failed": "a resource that runs on several nodes has failed on one of them",
  "ha.restarts": "a resource failed and is being restarted",
  "ha.similar-names": "two resources have names that differ only in letter case",
  "ha.health-url": "the health URLs are on, but this node does not answer them",
  "ha.file-system": "the file system on the disk of a protected service has errors",
  "ha.provider": "the step that tells the provider where an address is has failed",
  "ha.late-check": "the check of a resource needs a resource that starts later, and delays it",
  "ha.stopping": "a resource is stopping, and one of its units takes a while",
  "ha.starting": "a resource has been started, and has not passed its first check yet",
  "ha.cache-mode": "a guest's drive has a cache mode that does not suit a replicated disk",
  "ha.slow-drive": "a guest's drive on a replicated volume is slower than it could be",
  "ha.unused-volume": "a guest on replicated volumes still has an unused local one",
  "ha.local-data": "a container's data would not follow it to another node",
  "ha.protected": "a resource survives the loss of its host",
  "ha.unprotected": "a resource would not survive the loss of its host",
  "ha.protection-unknown": "it is not known whether a resource would survive the loss of its host",
  "ha.pinned": "a strict rule allows a resource on one node only, so it is not protected",
  "ha.not-running": "a resource is not protected, because it is not running",
  "ha.unmanaged": "a resource is not protected, because it is stopped or ignored on purpose",
  "ha.proxmox-guest": "a guest on a Proxmox VE host cannot be taken over or moved",
  "ha.held": "a protected service was stopped by hand, and stays down on its host",
  "ha.server-degraded": "a whole server is running, but something has failed inside it",
  "ha.unanswering": "a protected service is running, but its clients are waiting in vain",
  "ha.unchecked": "pentad cannot check a running resource, so it may not notice a failure",
  "ha.waits": "a resource should be running but is waiting for something else",
  "heartbeat.carrier": "a network interface on this host has a carrier again",
  "heartbeat.narrow-path": "a network path has a smaller MTU than this host uses",
  "heartbeat.new-address": "a node has addresses that the cluster does not know yet",
  "heartbeat.no-address":
    "the address of one of this node's links is not assigned to any interface",
  "heartbeat.no-carrier": "a network interface on this host has no carrier: the problem is local",
  "heartbeat.no-spare": "if one more vote is lost, the cluster loses its quorum",
  "heartbeat.pair": "the cluster has only two votes, so neither node can take over",
  "ha.log-flood": "a resource printed far more than its log can keep",
  "heartbeat.unknown": "this node has not heard from one of the other nodes since it started",
  "join.failed": "this host failed to join a cluster",
  "node.clock": "the clocks of two nodes differ, so times in events and history do not agree",
  "node.died": "this node went down without a clean shutdown",
  "node.ended": "the daemon exited because of an error",
  "node.keeper": "the keeper, which guards the resources, had to act in place of the daemon",
  "node.low-disk":
    `the disk that holds the state directory has less than ${formatSpace(LOW_SPACE_BYTES)} ` +
    "free; a full disk stops the node",
  "node.power": "this host's drives or management controller indicate why it went down",
  "node.proxmox-client": "the IPC server for Proxmox VE refused or disconnected a program",
  "node.proxmox-ipc": "this node does not answer the programs of Proxmox VE, although it should",
  "node.stalled": "something on this host delayed heartbeats and lease renewal",
  "node.stopped": "the daemon was stopped cleanly",
  "proxmox.host-changed": "this Proxmox VE host is no longer as its adoption left it",
  "ha.no-gate": "a server or a guest waits for the watchdog, because it has no network gate",
  "ha.gate-unused": "a server or a guest waits for the watchdog in spite of its network gate",
  "proxmox.not-under-ha": "guests of Proxmox VE are running without HA",
  "storage.copies-current": "both copies of a replicated disk contain all the data",
  "storage.copies-differed": "blocks differed between the copies of a replicated disk",
  "storage.copies-split":
    "the copies of a replicated disk have diverged; an administrator must choose one",
  "storage.copy-old": "one copy of a replicated disk is missing all writes from this point on",
  "storage.resync-stalled": "the resynchronization of a replicated disk has stopped advancing",
  "storage.snapshot-missing": "a host lacks a snapshot of a volume",
  "storage.wrong-sectors": "the two copies of a replicated disk have sectors of different sizes",
  "storage.pool-filling": "a thin pool with copies of replicated disks is filling up",
  "storage.copy-rejected": "writes on one copy of a replicated disk were abandoned",
  "storage.disk-waits":
    "writes to a disk or database are blocked until a majority records the other copy as old",
  "storage.writer-replaced":
    "writes to a replicated disk are blocked, because the other node has continued without " +
    "this one",
  "storage.copy-fault": "a node cannot create or receive snapshots of a scheduled copy",
  "storage.copy-kept":
    "a node had data that never reached the node that took over; that data has been preserved",
  "storage.copy-refused":
    "a node is not allowed to use its scheduled copy, because too much data would be lost",
  "storage.copy-taken-over": "a node has taken over using its scheduled copy",
  "storage.none-current": "no copy of a disk or database is known to be current",
  "storage.record-unreadable": "the file that describes a disk or database cannot be read",
  "storage.database-alone": "one more node failure would stop a database",
  "storage.database-aside": "a database instance has data that the writer lacks",
  "storage.database-current": "the set of nodes that have every confirmed transaction has changed",
  "storage.database-fault": "a node cannot run its database instance",
  "backup.missing": "a whole server has no backup",
  "backup.overdue": "a service's last backup is older than its schedule allows",
  "backup.trial-overdue": "no backup of a service has passed a trial for too long",
  "backup.password-unseen": "the password of a repository exists only on the cluster's hosts",
  "backup.unreadable": "the settings of a service's backups are damaged",
  "ha.job-interrupted": "a run of a job was cut off",
  "ha.job-overdue": "a job has not run at its time",
  "ha.job-waiting": "a job starts no run at the moment",
  "ha.job-stray": "a timer or cron job works on a protected service, but does not follow it",
  "ha.job-unready": "a host could not run a job as the other host does",
  "ha.service-finding": "the inspection of a protected service has found something worth knowing",
  "storage.kept-copy": "a disk keeps an unused copy of a machine",
  "storage.restored-copy": "a host keeps a restored copy of a service to look at",
  "storage.plain-disk": "a protected service has no snapshots",
  "storage.snapshots-thinned": "snapshots were deleted before their time, for lack of room",
  "storage.snapshots-failing": "the snapshots of a service cannot be taken or deleted",
  "storage.snapshot-reserve": "named snapshots take the room that is reserved for a rewrite",
  "storage.public-link": "data is replicated over a public network",
  "storage.database-finding": "the inspection of a database has found something to put right",
  "storage.database-refused": "a database instance is not allowed to become the writer",
};

/** The meaning of a code, and its remedy if there is one; null for an unknown code. */
export function meaningOf(
  code: string,
): { readonly meaning: string; readonly remedy: string | null } | null {
  if (isProblemCode(code)) return { meaning: PROBLEMS[code].title, remedy: PROBLEMS[code].remedy };
  if (isReasonCode(code)) {
    return { meaning: REASONS[code].replace(/\{(\w+)\}/g, "<$1>"), remedy: null };
  }
  const meaning = Object.hasOwn(OTHERS, code) ? OTHERS[code] : undefined;
  return meaning === undefined ? null : { meaning, remedy: null };
}

/** All codes that {@link meaningOf} knows. */
export function allCodes(): readonly string[] {
  return [...Object.keys(PROBLEMS), ...Object.keys(REASONS), ...Object.keys(OTHERS)];
}

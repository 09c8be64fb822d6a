/**
 * What is wrong with a cluster and how to fix it, most severe first. `pentad status` exits with 3
 * if and only if there is a warning, so it never reports "degraded" without a reason. Pure.
 *
 * @module
 */
import { perNode } from "../base/instances.ts";
import { hostOf } from "../base/address.ts";
import { clauseOf, isProblemCode, PROBLEMS } from "../base/problem/problem.ts";
import {
  CRASHING,
  DEGRADED,
  findHold,
  HELD,
  LATE_CHECK,
  LEFT_DOWN,
  LOCAL_DATA,
  NO_DISK_FOLLOWS,
  OUTDATED,
  PARTIAL,
  ROUTE_UNKNOWN,
  SKIPS_FLUSHES,
  UNANSWERING,
  UNCHECKED,
  UNREADY,
  UNROUTED,
  UNSTARTABLE,
} from "../base/problem/running_faults.ts";
import { formatMillis } from "../base/time.ts";
import { timingOf } from "../base/timing.ts";
import { profileOf } from "./standing.ts";
import { isThere, THIRD_VOTE, witnessVotes } from "../node/votes.ts";
import {
  doubtsOfProtection,
  listServiceFindings,
  warningsOfProtection,
  warnOfPauses,
  warnOfServices,
} from "./protection.ts";
import {
  ENDED_HERE,
  type NodeStatus,
  type ResourceStatus,
  type StatusDocument,
} from "../node/view.ts";
import {
  formatSpace,
  LEAST_SPACE_BYTES,
  LOW_SPACE_BYTES,
  lowSpaceText,
} from "../base/cluster/vitals.ts";
import { hasMoved, notePublicLinks, warningsOfAddresses } from "./address_warnings.ts";
import { warningsOfNotifications } from "./notification_warnings.ts";
import { warningsOfDatabases } from "./database_warnings.ts";
import {
  noteKeptCopies,
  warningsOfBootTests,
  warningsOfDisks,
  warningsOfScheduled,
} from "./disk_warnings.ts";
import { warningsOfRecords } from "./record_warnings.ts";
import { noteGuestsOutsideHa, noteSoleOwners, warningsOfHost } from "./host_warnings.ts";
import { awaitedBy, awaitsStop, noteSlowStops, startsOf, startsUnderWay } from "./starts.ts";
import { noteMissingBackups, warnOfBackups } from "./services/backup_warnings.ts";
import { warnOfFileSystem } from "./services/file_system_warnings.ts";
import { noteUngated } from "./services/gate_notes.ts";
import { noteWaitingJobs } from "./services/job_warnings.ts";
import { warnOfElectable } from "./services/removed_node.ts";
import { awaitsProtect } from "./services/under_way.ts";
import { describeTakeover, replaceCommand } from "./services/waiting.ts";
import { noteServerDifferences } from "./services/server_differences.ts";
import {
  notePlainDisks,
  noteRestoredCopies,
  warnOfSnapshots,
} from "./services/snapshot_warnings.ts";
import { noteLimitedFeatures } from "./states/limits.ts";
import type { Warning } from "./warning.ts";
import { FORMER, needsConfirmation, wordOf } from "./outlook.ts";
import {
  ADOPT_HINT,
  PROXMOX_GUEST,
  PROXMOX_MOUNT,
  PROXMOX_MOUNT_FIX,
  SERVED_MOUNT,
  SERVED_MOUNT_FIX,
} from "../base/problem/proxmox_host.ts";
import { firstOf } from "../base/text/first_of.ts";

/**
 * Difference between two clocks, in seconds, above which a warning is given. Heartbeats may arrive
 * a few seconds late, and contain the time in whole seconds.
 */
const CLOCK_SECONDS = 30;
/** Maximum number of guests that a warning names; further ones are only counted. */
const GUESTS_NAMED_MAX = 8;
/** Warn if less than this fraction of the lease remains. */
const MARGIN_LEAST = 1 / 3;

/**
 * The note that explains that a cluster with only two votes cannot fail over. Resources that are
 * already running on the surviving node are not affected.
 */
const PAIR_ALONE = "if one node fails, the other cannot take over or change anything: there " +
  "is no third vote";

/** Tells the user why there is no takeover in a two-node cluster without a witness. */
const ONE_OF_TWO = "without a third vote, the remaining node cannot take over";

/** A node that has moved must not be led to force-single: the others are probably running. */
const TELL_ADDRESSES = "tell the nodes each other's new addresses with pentad node readdress";

/** The failures that are repaired on the disk that holds the state directory. */
const STATE_DISK_FAILURES = [
  "node.disk-full",
  "node.disk-read-only",
  "node.disk-hung",
  "node.database-failed",
];

/** Useful information that does not indicate a problem; it does not affect the exit code. */
export type Note = Omit<Warning, "grade">;

export function notesOf(status: StatusDocument): Note[] {
  const { cluster, votes, failed } = status;
  if (cluster === null || failed !== null) return [];
  const pair: Note = {
    code: "heartbeat.pair",
    what: PAIR_ALONE,
    fix: THIRD_VOTE,
  };
  return [
    ...doubtsOfProtection(status).map(({ code, what, fix }) => ({ code, what, fix })),
    ...listServiceFindings(status, ({ kind }) => kind === "note"),
    ...noteServerDifferences(status),
    ...noteSoleOwners(status),
    ...noteWaitingJobs(status),
    ...noteMissingBackups(status),
    ...noteLimitedFeatures(status),
    ...notePublicLinks(status),
    ...noteKeptCopies(status),
    ...notePlainDisks(status),
    ...noteRestoredCopies(status),
    ...noteGuestsOutsideHa(status),
    ...status.drive_notes ?? [],
    ...noteUngated(status),
    ...ofDeath(status),
    ...ofLosses(status),
    ...(votes.expected === 2 && status.witness === undefined ? [pair] : []),
    ...ofRemarks(status),
    ...ofMisnamed(status),
    ...ofOutdated(status),
    ...startsOf(status.resources, { isLong: false }),
    ...noteSlowStops(status.resources),
  ];
}

/**
 * Losing contact with a member this many times in ten minutes suggests a loose cable, not bad luck.
 */
const LOSSES_TOLD = 3;

/**
 * Reports flapping members. They look healthy between outages, although their resources may
 * have been killed each time.
 */
function ofLosses({ nodes, node }: StatusDocument): Note[] {
  const others = nodes.filter(({ self }) => !self);
  const lost = others.filter(({ losses = 0 }) => losses >= LOSSES_TOLD);
  const isAlone = others.length > 1 && lost.length === others.length;
  const note = (name: string, to: string, times: number): Note => ({
    code: "heartbeat.silent",
    what: `contact with ${to} was lost ${times} times in the last ten minutes; each time, ` +
      `the resources on ${name} may have been killed`,
    fix: `check ${name}'s cables and the switch; in the meantime, run pentad node ` +
      `maintenance ${name} on`,
  });
  if (isAlone) {
    const times = Math.max(...lost.map(({ losses = 0 }) => losses));
    return [note(node?.name ?? "this node", "all other nodes", times)];
  }
  return lost.map(({ name, losses = 0 }) => note(name, name, losses));
}

/** How long `pentad status` keeps mentioning that this node's daemon stopped unexpectedly. */
const DEATH_MS = 24 * 3_600_000;

function ofDeath({ death, at, resources, node }: StatusDocument): Note[] {
  if (death === undefined || Date.parse(at) - Date.parse(death.at) > DEATH_MS) return [];
  const gone = resources.filter((each) => death.ran.includes(each.id) && each.node !== node?.name)
    .map((each) => `${each.id} ${each.node === null ? "is not running" : `is on ${each.node}`}`);
  const what = `this node died, last seen alive at ${death.at}: ${death.why}` +
    (gone.length === 0 ? "" : `; resources that ran here: ${gone.join(", ")}`);
  return [{
    code: "node.died",
    what,
    fix: "find the cause with journalctl -u pentad and journalctl -b -1 -e",
  }];
}

/**
 * Returns notes about rules that name an unknown node or resource, and about resources whose names
 * differ only in case. These rules and resources still take effect, so the cluster does not count
 * as degraded.
 */
function ofRemarks({ ha: { remarks = [] }, mount }: StatusDocument): Note[] {
  return remarks.map(({ file, line, why }) => {
    const what = `${file} line ${line}: ${why}`;
    const [, rule] = /^rule "([\w-]+)": no resource is called/.exec(why) ?? [];
    if (rule !== undefined) {
      const fix =
        `change it with pentad ha rules set ${rule}, or run pentad ha rules remove ${rule}`;
      return { code: "ha.bad-rule", what, fix };
    }
    const [, node] = /: there is no node "([^"]+)"/.exec(why) ?? [];
    if (node !== undefined) {
      const fix = `${howToCorrect(file, mount)}, unless a new host will replace ${node}`;
      return { code: "ha.bad-rule", what, fix };
    }
    return file === "ha/resources.cfg"
      ? { code: "ha.similar-names", what, fix: "remove one with pentad ha remove, or rename it" }
      : { code: "ha.bad-rule", what, fix: howToCorrect(file, mount) };
  });
}

/** Reports files that are ignored because of their name, since such a typo is easy to overlook. */
function ofMisnamed({ ha: { misnamed = [] } }: StatusDocument): Note[] {
  return misnamed.map(({ file, meant }) => ({
    code: "ha.misnamed-file",
    what: `${file} has no effect: nothing reads a file with that name`,
    fix: `if you meant ${meant}, move its contents there; then remove it`,
  }));
}

/** Reports running resources whose definitions have changed in a way that requires a restart. */
function ofOutdated({ resources }: StatusDocument): Note[] {
  return resources.filter(({ state, detail }) => state === "started" && detail.includes(OUTDATED))
    .map(({ id, node }) => ({
      code: "ha.outdated",
      what: `${id} is still running on ${node} with its old definition`,
      fix: `to apply the new one, run pentad ha restart ${id}`,
    }));
}

function ofBatteries({ nodes }: StatusDocument): Warning[] {
  const on = nodes.filter(({ battery }) => battery !== undefined);
  if (on.length === 0) return [];
  const names = on.map(({ name, battery }) => battery === "low" ? `${name} (low)` : name);
  const hasMains = nodes.some(({ state, battery }) => state === "online" && battery === undefined);
  const what = `power failure: ${names.join(", ")} on battery; ` +
    (hasMains
      ? "if a battery runs low, that node's resources will be moved"
      : "if a battery runs low, all resources will be stopped");
  const fix = "restore power if you can; resources restart automatically";
  return [{ grade: "warn", code: "ha.power-low", what, fix }];
}

/**
 * Returns all warnings for a status document. A host that is not a cluster member gets only a
 * warning that says so.
 */
export function warningsOf(status: StatusDocument): Warning[] {
  const { failed } = status;
  if (failed !== null) {
    const known = isProblemCode(failed) ? PROBLEMS[failed] : null;
    const fix = (known?.remedy ?? "see journalctl -u pentad") +
      (STATE_DISK_FAILURES.includes(failed) ? whereStateIs(status) : "");
    const what = (known?.title ?? failed) + whatBecomesOf(status);
    return [{ grade: "bad", code: failed, what, fix }];
  }
  if (status.cluster === null) {
    const what = "this node is not a member of a cluster";
    const { remedy } = PROBLEMS["join.not-a-member"];
    return [{ grade: "warn", code: "join.not-a-member", what, fix: remedy }];
  }
  // Handle a starting or stopped node first: its status lists no members, not even itself.
  if (status.node?.boot === "") {
    const what = "the node is not running: it is starting, or it has stopped";
    return [{ grade: "warn", code: "node.starting", what, fix: "try again in a moment" }];
  }
  if (!status.nodes.some(({ self }) => self)) {
    const what = "this node was removed from the cluster";
    const fix = PROBLEMS["join.removed"].remedy;
    return [{ grade: "bad", code: "config.removed", what, fix }];
  }
  const removed = saidRemoved(status);
  if (removed !== null) return [removed];
  const { starting_ms = null } = status;
  if (starting_ms !== null) {
    const what = `this node has been starting for ${formatMillis(starting_ms)}: it is looking ` +
      `for the other nodes`;
    const fix = "try again in a moment";
    return [...ofNetwork(status), { grade: "warn", code: "node.starting", what, fix }];
  }
  return warnOfMember(status);
}

function warnOfMember(status: StatusDocument): Warning[] {
  const found = [
    ...ofNetwork(status),
    ...warnOfDiskFault(status),
    ...ofMode(status),
    // The lost quorum and the waiting resources below are only consequences of these failures.
    ...status.nodes.filter(hasFailed).map((node) => ofFailed(node, status)),
    ...warnOfPauses(status),
    ...ofQuorum(status),
    ...ofFiles(status),
    ...ofFenceDevices(status),
    ...ofResources(status),
    ...ofProxmoxGuests(status),
    ...status.resources.flatMap(ofLocalData),
    ...status.resources.flatMap(ofSkippedFlushes),
    ...status.resources.flatMap(ofCrashLoop),
    ...status.nodes.flatMap((node) => ofNode(node, status)),
    ...ofPairs(status),
    ...ofBatteries(status),
    ...ofVotes(status),
    ...ofTwins(status),
    ...ofArms(status),
    ...ofWatchdogProof(status),
    ...ofClocks(status),
    ...ofDatabase(status),
    ...ofSpace(status),
    ...warningsOfRecords(status),
    ...warnOfElectable(status),
    ...warningsOfHost(status),
    ...warningsOfDisks(status),
    ...warnOfSnapshots(status),
    ...warningsOfScheduled(status),
    ...warningsOfDatabases(status),
    ...warnOfServices(status),
    ...warnOfBackups(status),
    ...warningsOfBootTests(status),
    ...ofPaths(status),
    ...ofLoss(status),
    ...ofBackup(status),
    ...ofMount(status),
    ...warningsOfNotifications(status),
  ];
  return [...found, ...ofStreams(status, found), ...warningsOfProtection(status, found)]
    .sort((a, b) => Number(b.grade === "bad") - Number(a.grade === "bad"));
}

function warnOfDiskFault(status: StatusDocument): Warning[] {
  const { state_disk_fault: code = "" } = status;
  if (!isProblemCode(code)) return [];
  const { title, remedy } = PROBLEMS[code];
  const what = `${title}; services keep running here, because no other node is ready to take ` +
    "over, but nothing can be changed";
  return [{ grade: "bad", code, what, fix: remedy + whereStateIs(status) }];
}

/** A clause that names this node's state directory; empty if its daemon does not report it. */
function whereStateIs({ config: { state_directory: path } }: StatusDocument): string {
  return path === undefined ? "" : `; the state directory is "${path}"`;
}

/** Describes what happens to the resources that were killed here when this node failed. */
function whatBecomesOf({ resources, votes: { expected } }: StatusDocument): string {
  if (!resources.some(({ reason }) => reason.startsWith(ENDED_HERE))) return "";
  if (expected > 2) {
    return "; its resources were killed, and the other nodes will take them over if a " +
      "majority is up";
  }
  return "; its resources were killed, and will stay down until this node is back" +
    (expected === 2 ? `: ${ONE_OF_TWO}` : "");
}

/**
 * Returns a warning if other nodes report that they have removed this node, because it can then
 * never have a quorum.
 */
function saidRemoved({ quorate, streams }: StatusDocument): Warning | null {
  const now = streams.find(({ name }) => name === "config")?.now ?? "";
  const [what] = /^\S+ says that this node was removed[^;]*/.exec(now) ?? [];
  if (quorate || what === undefined) return null;
  const fix = PROBLEMS["join.removed"].remedy;
  return { grade: "bad", code: "config.removed", what, fix };
}

/**
 * Warns about the state of HA as a whole. These warnings come first, because nothing else takes
 * effect until they are fixed.
 */
function ofMode({ ha: { mode, unguarded, out = [] }, operations = [] }: StatusDocument): Warning[] {
  if (mode === "disarmed") {
    const what =
      "HA is disarmed: nothing is started, moved, fenced or restarted, even if a node fails";
    const own = operations.find(({ title }) => title.startsWith("heartbeat profile"));
    const fix = own === undefined ? "run pentad ha arm" : `wait for the operation ${own.id} to end`;
    return [{ grade: "bad", code: "ha.disarmed", what, fix }];
  }
  const holding = out.map((name): Warning => ({
    grade: "bad",
    code: "ha.out",
    what: `no resource will start until the death of ${name} is confirmed, because force-single ` +
      `removed ` +
      "that node",
    fix: `switch that node off, then run pentad node confirm-dead ${name} --yes`,
  }));
  const silent = unguarded.map((name): Warning => ({
    grade: "warn",
    code: "ha.arming",
    what: `${name} has not confirmed its lease since HA was disarmed`,
    fix:
      `start it, or run pentad check there; if it is off for good, run pentad node confirm-dead ${
        wordOf(name)
      }`,
  }));
  return [...holding, ...silent];
}

/**
 * Returns this host's network interfaces that are down, which points to a problem with this host,
 * its cable or its switch.
 */
function outHere({ interfaces = [] }: StatusDocument): StatusDocument["interfaces"] {
  return interfaces.filter(({ up }) => !up);
}

/** True if this node cannot reach any other node because all its interfaces are down. */
function isCutOff(status: StatusDocument): boolean {
  const { interfaces = [] } = status;
  return interfaces.length > 0 && outHere(status).length === interfaces.length;
}

function ofNetwork(status: StatusDocument): Warning[] {
  return [...ofInterfaces(status), ...warningsOfAddresses(status)];
}

function ofInterfaces(status: StatusDocument): Warning[] {
  return outHere(status).map(({ address, name }): Warning => {
    const grade = isCutOff(status) ? "bad" : "warn";
    if (name === null) {
      const what = `no interface on this host has "${address}": that link is down`;
      return {
        grade,
        code: "heartbeat.no-address",
        what,
        fix: 'compare the output of ip addr with "links" in ' +
          "the settings",
      };
    }
    const what = `${name} has no carrier: this host's own link at "${address}" is down`;
    const fix = `check the cable and the switch port, and run ip link show ${name}`;
    return { grade, code: "heartbeat.no-carrier", what, fix };
  });
}

/**
 * Warns about errors in the HA files that users edit. A definition with an error has no effect; its
 * last valid version, if any, stays in force.
 */
function ofFiles({ ha: { faults = [] }, mount }: StatusDocument): Warning[] {
  return faults.map(({ file, line, why }) => {
    const fix = file === "ha/manager_status"
      ? `upgrade this node if another node has a newer version; otherwise remove the file ` +
        `(pentad config rm ${file}); the manager then rediscovers which resources are running on which node`
      : why.includes("pentad config undo")
      ? `find the change that emptied or truncated the file (pentad config history ${file}), ` +
        `then ` +
        `run pentad ` +
        "config undo TRANSACTION"
      : howToCorrect(file, mount);
    return { grade: "warn", code: "ha.bad-file", what: `${file} line ${line}: ${why}`, fix };
  });
}

function howToCorrect(file: string, mount: StatusDocument["mount"]): string {
  return mount.state === "mounted"
    ? `correct that line of ${mount.path}/${file}`
    : `run pentad config get ${file} > FILE, correct that line, then run pentad config set ` +
      `${file} --file FILE`;
}

/**
 * Warns about fence devices that fail. A device is skipped if the node that it controls is down:
 * the device may have lost power too, and the warning about the node is enough.
 */
function ofFenceDevices({ ha: { fence_devices: ill = [] }, nodes }: StatusDocument): Warning[] {
  return ill.filter(({ node }) => nodes.find(({ name }) => name === node)?.state !== "down")
    .map(({ name, node, why }) => ({
      grade: "warn",
      code: "ha.fence-device",
      what: `fence device ${name} cannot control power to ${node}: ${why}`,
      fix:
        `fix the device with pentad node fence-device set ${name} before it is needed, or remove it`,
    }));
}

/** Suspects the network only if a node is missing without having said why. */
function howToRegainQuorum(status: StatusDocument): string {
  if (isCutOff(status)) return "repair this host's network";
  if (hasMoved(status)) return TELL_ADDRESSES;
  const missing = status.nodes.filter(({ self, state }) => !self && !isThere(state));
  const first = missing.length > 0 && missing.every(hasFailed)
    ? `repair ${missing.map(({ name }) => name).join(" and ")}`
    : "bring the silent nodes back, or repair this host's network";
  return `${first}; if all others are lost for good, see pentad config force-single`;
}

function ofQuorum(status: StatusDocument): Warning[] {
  const { quorate, guard, config, stall } = status;
  if (!quorate) {
    const what = "this node has no quorum: the configuration can be read, but not changed";
    return [{ grade: "bad", code: "config.no-quorum", what, fix: howToRegainQuorum(status) }];
  }
  const found: Warning[] = [];
  if (guard.state === "lapsed" && guard.left !== undefined) {
    found.push({
      grade: "bad",
      code: "ha.guard-stuck",
      what: `nothing will start on this node until everything that ran here before has exited: ` +
        `${guard.left}`,
      fix: "kill the leftover processes, or correct the resource's cleanup command (pentad ha " +
        "set ID --cleanup …); rebooting this host always works",
    });
  } else if (guard.state === "lapsed") {
    found.push({
      grade: "bad",
      code: "ha.guard-lapsed",
      what: "this node must not run resources: its lease has expired, because no majority is " +
        "receiving its heartbeats" +
        (stall === undefined ? "" : `; at ${stall.at} its heartbeats were delayed: ${stall.what}`),
      fix: "check this node's links and disk (pentad heartbeat show, pentad storage show)",
    });
  }
  const { leaseMs } = timingOf(profileOf(status));
  if (guard.state === "held" && guard.margin_ms < leaseMs * MARGIN_LEAST) {
    found.push({
      grade: "warn",
      code: "ha.guard-low",
      what: `this node's lease is about to expire, which will stop its resources: no majority ` +
        `has heard from it for ${formatMillis(leaseMs - guard.margin_ms)}`,
      fix: "check this node's links, and whether the host is overloaded (pentad heartbeat show, " +
        "pentad events)",
    });
  }
  if (!config.writable && status.state_disk_fault === undefined) {
    found.push({
      grade: "bad",
      code: "config.no-leader",
      what: "the configuration is read-only here, although there is a quorum",
      fix:
        "wait a few seconds for an election; if this continues, see pentad events --stream config",
    });
  }
  return found;
}

function ofResources(status: StatusDocument): Warning[] {
  const { resources, quorate, ha } = status;
  const starting = startsUnderWay(quorate && ha.mode !== "disarmed" ? resources : []);
  const judge = (each: ResourceStatus) =>
    each.standstill || starting.has(awaitedBy(each) ?? "") ? [] : ofResource(each, status);
  return [
    ...resources.flatMap((each) =>
      warnOfFileSystem(each, resources) ?? ofInstances(each, judge) ?? judge(each)
    ),
    ...resources.flatMap(warnOfSilence),
    ...startsOf(resources, { isLong: true }).map((each): Warning => ({ grade: "warn", ...each })),
  ];
}

/**
 * The warnings about each instance of a resource; null if it has none. While another instance runs,
 * one on a silent node needs no warning: there is one about that node.
 */
function ofInstances(
  resource: ResourceStatus,
  judge: (instance: ResourceStatus) => Warning[],
): Warning[] | null {
  if ((resource.instances ?? []).length === 0) return null;
  const isUp = resource.state === "started";
  return perNode([resource]).flatMap((instance): Warning[] => {
    const { id, state, node, reason } = instance;
    if (state === "fence" && isUp) return [];
    if (state !== "error") return judge(instance);
    const what = reason === "" ? `${id} failed on ${node}` : reason;
    const fix = `pentad will retry within a minute; to retry now, run pentad ha start ${id}`;
    return [{ grade: isUp ? "warn" : "bad", code: "ha.instance-failed", what, fix }];
  });
}

function ofResource(
  resource: ResourceStatus,
  status: StatusDocument,
): Warning[] {
  const { ha, nodes, quorate, new_addresses } = status;
  const { id, state, wanted, reason, detail, node } = resource;
  const awaited = awaitedBy(resource);
  const log = `see pentad ha log ${awaited ?? id}`;
  const isStopping = state === "request_stop" || state === "relocate";
  if (isStopping && detail !== "" && !detail.startsWith(PROXMOX_GUEST) && !awaitsStop(resource)) {
    const what = `${id} failed to stop on ${node}: ${detail}`;
    return [{ grade: "bad", code: "ha.stop-failed", what, fix: `stop it there manually; ${log}` }];
  }
  const host = nodes.find(({ name }) => name === node)?.state ?? "online";
  if (ha.mode === "disarmed" && wanted === "started" && !isThere(host)) {
    const what = `it is unknown whether ${id} is running: ${node} is ${host}, and HA is disarmed`;
    const fix = `check ${node} before you start the resource anywhere else`;
    return [{ grade: "bad", code: "ha.down", what, fix }];
  }
  if (ha.mode === "disarmed" && wanted === "started" && state === "request_start") {
    const what = `${id} is not running on ${node}, and HA is disarmed`;
    return [{ grade: "bad", code: "ha.down", what, fix: "run pentad ha arm" }];
  }
  if (state === "stopped" && wanted === "started") {
    if (awaitsProtect(resource, status)) return [];
    const what = `${id} should be running, but is not${reason === "" ? "" : `: ${reason}`}`;
    return [{ grade: "warn", code: "ha.waits", what, fix: log }];
  }
  const self = nodes.find((each) => each.self)?.name;
  if (state === "request_start" && !quorate && node === self && detail === "") {
    const fix = hasMoved({ nodes, new_addresses })
      ? TELL_ADDRESSES
      : "bring the silent nodes back; if they are off for good, run pentad config force-single";
    return [{ grade: "bad", code: "ha.waits", what: `${id} is not running: ${reason}`, fix }];
  }
  if (state === "request_start" && detail !== "" && detail !== PROXMOX_GUEST) {
    if (detail.startsWith(UNREADY)) return [];
    const what = `${id} is not running on ${node} yet: ${detail}`;
    return [{ grade: "warn", code: awaited === null ? "ha.restarts" : "ha.waits", what, fix: log }];
  }
  if (state === "started" && detail === LATE_CHECK) {
    const fix = `let its monitor ask at 127.0.0.1, or name the service's IP address in it ` +
      `(pentad ha set ${id} --monitor …)`;
    return [{ grade: "warn", code: "ha.late-check", what: `${id}: ${detail}`, fix }];
  }
  if (state === "started" && detail.includes(UNSTARTABLE)) {
    const fix = "correct the definition before the resource next has to move or fail over";
    return [{ grade: "warn", code: "ha.bad-file", what: `${id}: ${detail}`, fix }];
  }
  if (state === "started" && detail.includes(UNCHECKED)) {
    const fix = id.startsWith("ip:")
      ? `fix that on ${node}; until then, pentad will not notice if the address disappears`
      : `correct its monitor (pentad ha set ${id} --monitor …): until then, pentad will ` +
        `notice a failure only if the main process exits`;
    return [{ grade: "warn", code: "ha.unchecked", what: `${id}: ${detail}`, fix }];
  }
  if (state === "freeze" && node !== null && !isThere(host)) {
    const what = `${id} is not running: it is waiting for ${node}, which was shut down`;
    const fix = quorate
      ? `start ${node}; if it stays off, run pentad node confirm-dead ${wordOf(node)}`
      : `start ${node}`;
    return [{ grade: "warn", code: "ha.frozen", what, fix }];
  }
  const isDown = state === "error" || state === "recovery" || state === "fence";
  return isDown ? ofDown(resource, status) : [];
}

/** Warns about a resource that pentad leaves running, although it may serve nobody. */
function warnOfSilence({ id, state, node, detail }: ResourceStatus): Warning[] {
  if (state !== "started") return [];
  if (detail.includes(DEGRADED)) {
    const look =
      `on ${node}, run pentad ha shell ${id}, and there systemctl --failed or journalctl -b`;
    const fix = detail.includes("lacks its address")
      ? `${look}; if you have given it another address, run pentad ha set ${id} --address NEW/PREFIX`
      : look;
    return [{ grade: "warn", code: "ha.server-degraded", what: `${id}: ${detail}`, fix }];
  }
  if (detail.includes(LEFT_DOWN)) {
    const what = `${id} is not running on ${node}: ${detail}`;
    return [{
      grade: "bad",
      code: "ha.down",
      what,
      fix: "run pentad ha arm, which starts it again",
    }];
  }
  if (findHold(detail) !== undefined) {
    const byHand = detail.includes(HELD) ? `start it again with systemctl on ${node}, or ` : "";
    const fix = `${byHand}run pentad ha restart ${id}`;
    return [{ grade: "warn", code: "ha.held", what: `${id} is held on ${node}: ${detail}`, fix }];
  }
  if (detail.includes(UNROUTED) || detail.includes(ROUTE_UNKNOWN)) {
    const grade = detail.includes(UNROUTED) ? "bad" : "warn";
    const fix =
      `check the provider's API, and the credentials on ${node}; pentad keeps trying while HA is armed`;
    return [{ grade, code: "ha.provider", what: `${id}: ${detail}`, fix }];
  }
  if (![UNANSWERING, PARTIAL, CRASHING].some((each) => detail.includes(each))) return [];
  const fix = `see pentad ha logs ${id}; to start it afresh, run pentad ha restart ${id}`;
  return [{ grade: "bad", code: "ha.unanswering", what: `${id}: ${detail}`, fix }];
}

/** Warns about a resource in the state `error`, `recovery` or `fence`. */
function ofDown(
  resource: ResourceStatus,
  status: StatusDocument,
): Warning[] {
  const { ha, nodes } = status;
  const { id, state, reason, node } = resource;
  const awaited = awaitedBy(resource);
  const log = `see pentad ha log ${awaited ?? id}`;
  // Do not warn about a resource that is only waiting for a node that was removed by force: there
  // is already a warning about that node.
  const { out = [] } = ha;
  if (state === "fence" && node !== null && FORMER.test(node) && out.length > 0) return [];
  const why = reason === "" ? "" : `: ${reason}`;
  const fix = ha.mode === "disarmed"
    ? `nothing will happen until you run pentad ha arm; ${log}`
    : state === "error"
    ? `pentad keeps retrying, at least every five minutes; to retry now, run pentad ha start ${id}; ${log}`
    : state === "fence" && node !== null && ha.confirmed_dead?.includes(node)
    ? `the death of ${node} is confirmed; wait a few seconds, until its lease has ended`
    : state === "fence" && node !== null && FORMER.test(node)
    ? "that node is no longer a member; make sure that it is off for good, and run " +
      `pentad node confirm-dead ${wordOf(node)} --yes`
    : awaited !== null
    ? log
    : state === "recovery"
    ? `make a node available for the resource; the warning explains why none can run it now; ${log}`
    : adviseOnFence(nodes.find(({ name }) => name === node) ?? node, status);
  const grade = state === "error" ? "bad" : "warn";
  return [{ grade, code: `ha.${state}`, what: `${id} is in state ${state}${why}`, fix }];
}

function ofCrashLoop({ id, wanted, crash_loops: nodes }: ResourceStatus): Warning[] {
  if (nodes === undefined || wanted !== "started") return [];
  const what = `${id} keeps failing: it was in a crash loop on ${nodes.join(" and ")} within the ` +
    "last ten minutes";
  const fix = `find the cause with pentad ha log ${id}, and with pentad ha show ${id} on that node`;
  return [{ grade: "warn", code: "ha.crash-loop", what, fix }];
}

/** Warns about a container whose data would not follow it to another node. */
function ofLocalData({ id, state, node, detail, standby = "" }: ResourceStatus): Warning[] {
  const code = "ha.local-data";
  if (state !== "started") return [];
  if (detail.includes(LOCAL_DATA)) {
    const what = `${id} would start without its data on any node but ${node}: ${detail}`;
    const fix =
      `run pentad ha stop ${id}; copy the data to a replicated or shared disk (podman cp ` +
      "or docker cp), and mount that directory instead; remove the old containers; start it again";
    return [{ grade: "warn", code, what, fix }];
  }
  if (!standby.includes(NO_DISK_FOLLOWS)) return [];
  const fix = "put the path on a replicated or shared disk, and that disk in a group with the " +
    "container; or create the path on each node";
  return [{ grade: "warn", code, what: `${id} cannot start on every node: ${standby}`, fix }];
}

function ofSkippedFlushes({ id, state, node, detail }: ResourceStatus): Warning[] {
  if (state !== "started" || !detail.includes(SKIPS_FLUSHES)) return [];
  const fix = `on ${node}, set the sysctl kernel.io_uring_disabled to 1, which allows io_uring ` +
    `only to root; then run pentad ha restart ${id}`;
  return [{ grade: "warn", code: "ha.cache-mode", what: `${id}: ${SKIPS_FLUSHES}`, fix }];
}

/** Warns once about all guests on Proxmox VE hosts, because there may be hundreds. */
function ofProxmoxGuests({ resources, drive_faults: faults = [] }: StatusDocument): Warning[] {
  const ids = resources
    .filter(({ wanted, detail }) => wanted === "started" && detail.startsWith(PROXMOX_GUEST))
    .map(({ id }) => id);
  const drives = faults.map((each): Warning => ({ grade: "warn", ...each }));
  if (ids.length === 0) return drives;
  return [...drives, {
    grade: "warn",
    code: "ha.proxmox-guest",
    what: `${firstOf(ids, GUESTS_NAMED_MAX)} cannot be taken over or moved: Proxmox VE lets ` +
      "only the node that has a guest's definition start it, and pentad cannot move that file",
    fix: `${ADOPT_HINT}; or return each guest to Proxmox VE's HA manager: shut it down with ` +
      "pentad ha remove ID, then run /usr/sbin/ha-manager add ID",
  }];
}

/**
 * Says when the resources of a silent node are taken over, and asks for a confirmation only if
 * waiting does not help. Of a node that is not a member, only the name is known.
 */
function adviseOnFence(node: NodeStatus | string | null, status: StatusDocument): string {
  const confirm = (name: string | null) =>
    `if you know that ${name} is off, run pentad node confirm-dead ${name}`;
  if (node === null || typeof node === "string") return confirm(node);

  const isBlocked = needsConfirmation(node) || status.ha.unwitnessed === true;
  const advice = isBlocked ? confirm(node.name) : "you do not need to do anything";
  const takeover = describeTakeover(node, status);
  return takeover === "" ? advice : `${takeover}; ${advice}`;
}

/** Says when the resources of a node are taken over, as a clause that ends a warning about it. */
function formatOutlook(node: NodeStatus, status: StatusDocument): string {
  const takeover = status.ha.mode === "armed" ? describeTakeover(node, status) : "";
  return takeover && `; ${takeover}`;
}

function ofNode(node: NodeStatus, status: StatusDocument): Warning[] {
  const { name, self, state, links, links_out = [], disk_pulse_s } = node;
  const { ha, quorate } = status;
  if (self || isCutOff(status) || hasFailed(node)) return [];
  const warn = (code: string, what: string, fix: string): Warning[] => [
    { grade: "warn", code, what: `${name} ${what}`, fix },
  ];
  if (state === "online" || state === "maintenance" || state === "stopping") {
    const [up, all] = links.split("/");
    if (up === all || (links_out.length > 0 && links_out.length <= outHere(status).length)) {
      return [];
    }
    const out = links_out.length === 0 ? "" : `, not at ${links_out.join(" and ")}`;
    const fix = "check the cable and switch port of the silent link (pentad heartbeat show)";
    return warn("heartbeat.link-down", `is reachable on ${links} links${out}`, fix);
  }
  if (state === "isolated" && node.one_way === true) {
    const fix =
      `this host cannot send, or ${name} cannot receive: check the cable, the switch port ` +
      `and the firewall, starting with this host`;
    return warn(
      "heartbeat.isolated",
      "is sending heartbeats, but is not receiving any from this node",
      fix,
    );
  }
  if (state === "isolated") {
    const what = disk_pulse_s === null
      ? "is alive, but heartbeats between it and some members are not getting through"
      : "is silent on the network, but is still writing its heartbeat to the shared disk";
    return warn("heartbeat.isolated", what, "check its cables and the switch");
  }
  if (state === "unheard") {
    const what = `is alive, but has no contact with a majority${formatOutlook(node, status)}`;
    return warn("heartbeat.unheard", what, "check its cables and the switch");
  }
  if (state === "down") {
    // Do not suggest `confirm-dead`: without a quorum, the cluster cannot even record that the node
    // is dead.
    if (!quorate) return warn("heartbeat.silent", "is down", "start it, or run pentad check there");
    const isProvable = ha.mode !== "disarmed" && !needsConfirmation(node);
    const word = ha.dead?.includes(name) === true || isProvable
      ? `${replaceCommand(name, status)} after reinstalling it`
      : `${ha.mode === "disarmed" ? "pentad ha arm, then " : ""}pentad node confirm-dead ${name}`;
    return warn(
      "heartbeat.silent",
      `is down${formatOutlook(node, status)}`,
      `start it, or run pentad check there; if it is off for good, run ${word}`,
    );
  }
  return warn(
    "heartbeat.unknown",
    `is ${state}`,
    "start its daemon, or wait for its first heartbeat",
  );
}

/** True for another node that is missing, and has reported why it stopped. */
function hasFailed({ self, state, failed }: NodeStatus): boolean {
  return !self && !isThere(state) && failed !== undefined;
}

/**
 * Warns about a silent node that reported why it stopped, so that the user does not have to look
 * for the cause.
 */
function ofFailed(node: NodeStatus, status: StatusDocument): Warning {
  const { quorate, votes } = status;
  const { name, failed = "" } = node;
  const known = isProblemCode(failed) ? PROBLEMS[failed] : null;
  const then = quorate
    ? formatOutlook(node, status)
    : votes.expected === 2
    ? `; its resources will stay down until it is back: ${ONE_OF_TWO}`
    : "";
  return {
    grade: quorate ? "warn" : "bad",
    code: "heartbeat.silent",
    what: `${name} has failed: ${known ? clauseOf(known.title) : failed}${then}`,
    fix: `on ${name}: ${known?.remedy ?? "see journalctl -u pentad"}`,
  };
}

/**
 * Warns if losing one more vote would cost the cluster its quorum. The warning appears only if a
 * vote is already missing; otherwise two nodes without a witness would get it all the time.
 */
function ofVotes(status: StatusDocument): Warning[] {
  const { quorate, nodes, votes: { present, expected, needed } } = status;
  // Add the witness's vote separately: it is not counted for either node until one of them goes
  // silent and the other wins the tie-break.
  const left = nodes.filter(({ self, state }) => self || isThere(state))
    .reduce((sum, { vote }) => sum + vote, witnessVotes(status));
  if (!quorate || present >= expected || left - 1 >= needed) return [];
  const what = `only ${present} votes are left: if one more is lost, the cluster loses its quorum`;
  const fix = "bring missing nodes back before you switch off anything else";
  return [{ grade: "warn", code: "heartbeat.no-spare", what, fix }];
}

function ofArms({ armed, guard, nodes, ha, watchdog_why: why }: StatusDocument): Warning[] {
  // Do not warn about missing watchdogs while HA is disarmed: they are switched off on purpose.
  if (ha.mode === "disarmed") return [];

  // Warn about a missing watchdog only on nodes that are in contact with this one. An isolated node
  // releases its watchdog once its lease has expired and its resources have stopped; that is
  // expected and needs no warning.
  const own = nodes.filter(({ self }) => self && !armed && guard.state !== "lapsed");
  const others = nodes.filter((node) => !node.self && node.armed === false && isThere(node.state));

  return [...own, ...others].map(({ name, self, arming }): Warning => {
    const subject = self ? "this node" : name;
    if (arming) {
      const what = `${subject} has not armed its watchdog yet`;
      return { grade: "warn", code: "ha.arming", what, fix: "try again in a moment" };
    }
    return {
      grade: "warn",
      code: "ha.disarmed",
      what: `${subject} has no watchdog${self && why !== undefined ? ` (${why})` : ""}: if it ` +
        "fails, only a fence device or an administrator can prove its death",
      fix: "run pentad check on that node to see how to give it a watchdog; without one, confirm " +
        `a node failure with pentad node confirm-dead ${name}`,
    };
  });
}

/** Warns if the proof of this node's death rests on hardware that nobody has seen reset the host. */
function ofWatchdogProof({ armed, watchdog_proof: proof }: StatusDocument): Warning[] {
  if (!armed || proof?.basis !== "assumed") return [];
  const what = `the proof of this node's death rests on ${proof.text}`;
  const fix = 'remove "softdog": false from the settings, or run pentad drill watchdog';
  return [{ grade: "warn", code: "ha.watchdog-unmeasured", what, fix }];
}

/**
 * Warns about two members that can reach this node but not each other. Without this check, only
 * those two members would show a warning, so the manager, which sends the notifications, would miss
 * the problem unless it is one of them.
 */
function ofPairs({ nodes }: StatusDocument): Warning[] {
  // Skip members that have just come online and have not yet reported which nodes they can reach.
  const others = nodes.filter(({ self, state, touches }) =>
    !self && isThere(state) && touches.length > 0
  );
  return others.flatMap((one, at) =>
    others.slice(at + 1).flatMap((other): Warning[] => {
      if (one.touches.includes(other.name) || other.touches.includes(one.name)) return [];
      const what =
        `${one.name} and ${other.name} cannot reach each other, but this node can reach both`;
      const fix = "check the cables and the switch between these two nodes, and their firewalls";
      return [{ grade: "warn", code: "heartbeat.isolated", what, fix }];
    })
  );
}

/**
 * Warns about clocks that differ. pentad's decisions do not depend on them, but users compare the
 * times in events, history and logs.
 */
function ofClocks({ nodes }: StatusDocument): Warning[] {
  return nodes.flatMap(({ name, clock_s = null }): Warning[] => {
    if (clock_s === null || Math.abs(clock_s) < CLOCK_SECONDS) return [];
    const by = `${formatMillis(1000 * Math.abs(clock_s))} ${clock_s > 0 ? "ahead of" : "behind"}`;
    const what =
      `the clock on ${name} is ${by} this node's clock: times in events and history do not ` +
      `agree`;
    const fix = "enable NTP on both nodes with timedatectl set-ntp true";
    return [{ grade: "warn", code: "node.clock", what, fix }];
  });
}

/**
 * Warns about a failed backup. There is no warning if no backup exists yet, because the first one
 * is created within a day.
 */
function ofBackup({ backup }: StatusDocument): Warning[] {
  if (backup?.state !== "failed") return [];
  const { title, remedy } = PROBLEMS["config.backup-failed"];
  const what = `${title}: ${backup.why ?? "the cause is unknown"}`;
  return [{ grade: "warn", code: "config.backup-failed", what, fix: remedy }];
}

function ofDatabase({ config }: StatusDocument): Warning[] {
  const { damaged = [] } = config.verified ?? {};
  if (damaged.length === 0) return [];
  const { title, remedy } = PROBLEMS["config.damaged"];
  return [{ grade: "warn", code: "config.damaged", what: `${title}: ${damaged[0]}`, fix: remedy }];
}

/** Warns about low disk space, because a node with a full disk lives on its reserve. */
function ofSpace(status: StatusDocument): Warning[] {
  const { config: { free_bytes: free }, low_space = [] } = status;
  const code = "node.low-disk";
  const fix =
    "free some space or enlarge the disk: on a full disk, a node has only a small reserve";
  // A heartbeat says only that space is low, not how much is left.
  const others = low_space.map((node): Warning => ({
    ...{ grade: "warn", code, fix },
    what: `the disk that holds ${node}'s state directory has less than the ` +
      `${formatSpace(LOW_SPACE_BYTES)} free that it should have`,
  }));
  if (free === null || free >= LOW_SPACE_BYTES) return others;
  const isUrgent = free < LEAST_SPACE_BYTES;
  return [{
    ...{ grade: isUrgent ? "bad" : "warn", code, what: lowSpaceText(free) },
    fix: (isUrgent ? "free some space or enlarge the disk now" : fix) + whereStateIs(status),
  }, ...others];
}

function ofPaths({ narrow_paths = [] }: StatusDocument): Warning[] {
  return narrow_paths.map(({ node, link, sends, takes }): Warning => ({
    grade: "warn",
    code: "heartbeat.narrow-path",
    what: `the path to ${node} over ${link} drops packets larger than ${takes} bytes, but this ` +
      `host sends packets of up to ${sends} bytes`,
    fix: "set the same MTU on both hosts and on every switch between them; until then, SSH, " +
      "storage and migrations hang on that path",
  }));
}

/** Warns about links that lose heartbeats but are still considered up. */
function ofLoss({ node, lossy_paths = [] }: StatusDocument): Warning[] {
  return lossy_paths.map(({ node: from, link, lost_percent }): Warning => ({
    grade: "warn",
    code: "heartbeat.lossy",
    what: `heartbeats from ${from} to ${node?.name ?? "this node"} over ` +
      `${hostOf(link)}: ${lost_percent} % lost`,
    fix: "check the cable, the switch and the MTU",
  }));
}

/** Warns if two hosts have been found to claim the same node identity. */
function ofTwins({ streams }: StatusDocument): Warning[] {
  const now = streams.find(({ name }) => name === "heartbeat")?.now ?? "";
  const { title, remedy } = PROBLEMS["node.twin"];
  return [...now.matchAll(/; (\S+) runs twice/g)].map(([, node]): Warning => ({
    grade: "bad",
    code: "node.twin",
    what: `${title}: ${node}`,
    fix: remedy,
  }));
}

function ofMount({ mount }: StatusDocument): Warning[] {
  if (mount.state !== "failed") return [];
  const what = `the configuration is not mounted on ${mount.path}: ${mount.why}`;
  const fix = mount.why === PROXMOX_MOUNT
    ? PROXMOX_MOUNT_FIX
    : mount.why?.endsWith(SERVED_MOUNT)
    ? SERVED_MOUNT_FIX
    : mount.why?.includes("/dev/fuse")
    ? 'run modprobe fuse, or give the container /dev/fuse; or set "mount" in the settings to "off"'
    : 'move the contents of that directory elsewhere, or set "mount" in the settings to another ' +
      'directory or to "off"';
  return [{ grade: "warn", code: "config.not-mounted", what, fix }];
}

/** Warns about cores that are degraded or failed, unless another warning already covers them. */
function ofStreams({ streams }: StatusDocument, said: readonly Warning[]): Warning[] {
  return streams.flatMap(({ name, state, now }): Warning[] => {
    if (state !== "degraded" && state !== "failed") return [];
    if (said.some(({ code }) => code.startsWith(`${name}.`))) return [];
    const grade = state === "failed" ? "bad" : "warn";
    const fix = `see pentad events --stream ${name}`;
    return [{ grade, code: `${name}.${state}`, what: now, fix }];
  });
}

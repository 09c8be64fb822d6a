/**
 * Builds the status document, except for its resources, from the state of a running node. Pure.
 *
 * @module
 */
import type { BackupOverview } from "../base/backups/status.ts";
import { buildName, THIS_BUILD } from "../base/build/build.ts";
import { ELECTABLE_FILE, findElectable } from "../base/cluster/force.ts";
import { decodeText } from "../base/codec/bytes.ts";
import { formatCrc } from "../base/codec/checksum.ts";
import { hasPadding, hasShortWatchdog } from "../base/padding.ts";
import { type ProofAhead, proofsAhead } from "../base/cluster/death_outlook.ts";
import { formerName, type Member, memberOf, nameOf } from "../base/cluster/cluster.ts";
import type { NodeId } from "../base/id.ts";
import { PROBLEMS } from "../base/problem/problem.ts";
import type { Millis } from "../base/time.ts";
import { restartSilenceMs, timingOf } from "../base/timing.ts";
import { fenceProofMs } from "../ha/mod.ts";
import { nodeSizes } from "./node_sizes.ts";
import { rowsOf } from "../base/cluster/verify_report.ts";
import type { HaView } from "../ha/mod.ts";
import type { View, Vitals } from "../streams.ts";
import type {
  BackupStatus,
  BootTestStatus,
  DatabaseStatus,
  DeathStatus,
  DiskStatus,
  DriveFault,
  FileFault,
  HaModeStatus,
  IncidentStatus,
  InterfaceStatus,
  LogFloodStatus,
  MountStatus,
  NarrowPathStatus,
  NodeStatus,
  Overview,
  ProxmoxStatus,
  RecordFaultStatus,
  ReplicaStatus,
  ScheduledStatus,
  StallStatus,
  StatusDocument,
  StatusFailure,
  VerifiedStatus,
} from "./view.ts";
import { startedByNode } from "./resource_status.ts";
import { isSilent, type StatusSource } from "./status_source.ts";
import { streamsOf, witnessOf } from "./stream_status.ts";

/**
 * The part of the status document that does not come from a running node. If the node is not
 * running, the document contains nothing else.
 */
export interface StatusHead {
  readonly name: string;
  /**
   * The cluster that this host belongs to, for use when its node has not started yet or has
   * stopped; null if the host is not a member.
   */
  readonly cluster?: StatusDocument["cluster"];
  /** When the status was read: RFC 3339, UTC. */
  readonly at: string;
  /**
   * The failure that stopped the node; after a failure, only the node's last known state can be
   * read.
   */
  readonly failed?: StatusFailure | null;
  readonly backup?: BackupStatus | null;
  readonly mount: MountStatus;
  readonly stall?: StallStatus | null;
  readonly stateDiskWaitMs?: number | null;
  readonly stateDiskFault?: string | null;
  readonly logFlood?: LogFloodStatus | null;
  readonly servesProxmox?: boolean;
  readonly proxmoxIpcFault?: string | null;
  readonly proxmox?: ProxmoxStatus;
  readonly consoleFault?: string | null;
  readonly healthUrlFault?: string | null;
  readonly death?: DeathStatus | null;
  readonly incident?: IncidentStatus | null;
  readonly narrowPaths?: readonly NarrowPathStatus[];
  readonly newAddresses?: Overview["new_addresses"];
  readonly disks?: readonly DiskStatus[];
  readonly scheduled?: readonly ScheduledStatus[];
  readonly databases?: readonly DatabaseStatus[];
  readonly services?: Overview["services"];
  readonly isServiceRecordDamaged?: boolean;
  readonly serverDifferences?: Overview["server_differences"];
  readonly snapshots?: Overview["snapshots"];
  readonly plainDisks?: Overview["plain_disks"];
  readonly restoredCopies?: Overview["restored_copies"];
  readonly jobs?: Overview["jobs"];
  readonly serviceBackups?: BackupOverview;
  readonly jobFindings?: Overview["job_findings"];
  readonly recordFaults?: readonly RecordFaultStatus[];
  readonly failedBoots?: readonly BootTestStatus[];
  readonly driveFaults?: readonly DriveFault[];
  readonly driveNotes?: readonly DriveFault[];
  readonly replicas?: readonly ReplicaStatus[];
  /** Free space on the file system of the state directory; null if unknown. */
  readonly freeBytes?: number | null;
  readonly stateDirectory?: string;
  readonly interfaces?: readonly InterfaceStatus[];
}

/** Maximum number of entries in each list of errors in the status document. */
const FAULTS_MAX = 16;
const NO_WATCHDOG = "no watchdog";
const NOTHING_KEPT = {
  ...{ version: 0, term: 0, index: 0, crc32: formatCrc(0), content: formatCrc(0) },
  ...{ verified: null, writable: false },
};

/**
 * Builds the status document, except for its resources; `source` is null on a host whose node is
 * not running.
 */
export function overviewOf(source: StatusSource | null, head: StatusHead): Overview {
  if (source === null) return withDirectory(silentStatus(head), head);
  const {
    failed = null,
    stall = null,
    stateDiskWaitMs = null,
    logFlood = null,
    proxmoxIpcFault = null,
    consoleFault = null,
    healthUrlFault = null,
    death = null,
    incident = null,
    narrowPaths = [],
    newAddresses = [],
    disks = [],
    scheduled = [],
    databases = [],
    services = [],
    jobs = [],
    jobFindings = [],
    recordFaults = [],
    failedBoots = [],
    driveFaults = [],
    driveNotes = [],
    replicas = [],
  } = head;
  const document = {
    ...withDirectory(memberStatus(source, head), head),
    ...(stall && { stall }),
    ...(stateDiskWaitMs !== null && { state_disk_wait_ms: stateDiskWaitMs }),
    ...(head.stateDiskFault && { state_disk_fault: head.stateDiskFault }),
    ...(logFlood && { log_flood: logFlood }),
    ...(head.servesProxmox === true && { serves_proxmox: true as const }),
    ...(proxmoxIpcFault !== null && { proxmox_ipc_fault: proxmoxIpcFault }),
    ...head.proxmox,
    ...(consoleFault !== null && { console_fault: consoleFault }),
    ...(healthUrlFault !== null && { health_url_fault: healthUrlFault }),
    ...(death && { death }),
    ...(incident && { incident }),
    ...(narrowPaths.length > 0 && { narrow_paths: narrowPaths }),
    ...(newAddresses.length > 0 && { new_addresses: newAddresses }),
    ...(disks.length > 0 && { disks }),
    ...(scheduled.length > 0 && { scheduled_copies: scheduled }),
    ...(databases.length > 0 && { databases }),
    ...(services.length > 0 && { services }),
    ...(head.isServiceRecordDamaged && { services_unreadable: true as const }),
    ...(head.serverDifferences?.length && { server_differences: head.serverDifferences }),
    ...(head.snapshots?.length && { snapshots: head.snapshots }),
    ...(head.plainDisks?.length && { plain_disks: head.plainDisks }),
    ...(head.restoredCopies?.length && { restored_copies: head.restoredCopies }),
    ...(jobs.length > 0 && { jobs }),
    ...(jobFindings.length > 0 && { job_findings: jobFindings }),
    ...head.serviceBackups,
    ...(recordFaults.length > 0 && { record_faults: recordFaults }),
    ...(failedBoots.length > 0 && { failed_boot_tests: failedBoots }),
    ...(driveFaults.length > 0 && { drive_faults: driveFaults }),
    ...(driveNotes.length > 0 && { drive_notes: driveNotes }),
    ...(replicas.length > 0 && { replicas }),
    ...ungatedResources(source),
    ...lossyPaths(source),
    ...lowSpace(source),
  };
  return failed === null ? document : failedStatus(document, failed);
}

function withDirectory(document: Overview, { stateDirectory }: StatusHead): Overview {
  if (stateDirectory === undefined) return document;
  return { ...document, config: { ...document.config, state_directory: stateDirectory } };
}

/**
 * The status of a failed node: the replicated tree as the node last knew it, and nothing about the
 * other nodes.
 */
function failedStatus(document: Overview, failed: StatusFailure): Overview {
  const { title, remedy } = PROBLEMS[failed.code];
  const now = `${title} (${failed.why}); ${remedy}`;
  return {
    ...document,
    failed: failed.code,
    quorate: false,
    votes: { ...document.votes, present: 0 },
    armed: false,
    guard: { state: "lapsed", margin_ms: 0 },
    dc: null,
    leader: null,
    nodes: document.nodes.map((each) => {
      const [state, armed] = each.self ? ["failed", false] as const : ["unknown", null] as const;
      const resources = each.self && failed.mayRun ? each.resources : [];
      return { ...each, state, armed, touches: [], resources };
    }),
    streams: document.streams.map(({ name }) => ({
      name,
      state: "failed",
      now: name === "config" ? now : "stopped",
    })),
    config: { ...document.config, writable: false },
  };
}

function memberStatus(source: StatusSource, head: StatusHead): Overview {
  const { at, mount, backup = null, freeBytes = null, interfaces = [] } = head;
  const { spec, self, board, boot } = source;
  const ha = source.node.ha.view();
  const config = source.node.config.view();
  const view = viewOf(source);
  const named = (node: NodeId | null) => node === null ? null : nameOf(spec, node);
  const started = startedByNode(source);
  const sizes = nodeSizes(source);
  const { checks } = ha;
  return {
    schema: "pentad.status/1",
    cluster: { name: spec.name, id: spec.id, profile: spec.profile },
    node: { name: nameOf(spec, self), id: self, boot },
    at,
    quorate: view.quorate,
    votes: { present: view.present, expected: view.expected, needed: view.needed },
    ...(ha.isPaddingOff && { padding: false as const }),
    armed: ha.armed,
    watchdog: ha.watchdog ?? NO_WATCHDOG,
    ...(ha.watchdog === null && ha.watchdogWhy !== null && { watchdog_why: ha.watchdogWhy }),
    ...(ha.watchdogProof !== undefined && { watchdog_proof: ha.watchdogProof }),
    guard: {
      state: ha.guard.held ? "held" : ha.guard.suspended ? "suspended" : "lapsed",
      margin_ms: ha.guard.held ? Math.max(0, Math.round(ha.guard.until - source.now())) : 0,
      ...(ha.guard.left !== null && { left: ha.guard.left }),
    },
    dc: ha.dc === null || (ha.dc !== self && isSilent(source, ha.dc)) ? null : named(ha.dc),
    dc_epoch: ha.epoch,
    leader: named(config.leader),
    nodes: spec.members.map((member) => {
      const { id } = member;
      return nodeStatus(source, member, { resources: started.get(id) ?? [], size: sizes.get(id) });
    }),
    ...witnessOf(source),
    streams: streamsOf(source, view),
    config: {
      version: config.applied,
      term: config.term,
      index: config.applied,
      crc32: formatCrc(config.stateCrc),
      content: formatCrc(config.content),
      verified: verifiedStatus(source),
      writable: board.position?.writable === true && view.quorate && !head.stateDiskFault,
      free_bytes: freeBytes,
    },
    backup,
    mount,
    ha: {
      mode: ha.mode,
      ...listUnguarded(source),
      ...readElectable(source),
      ...listConfirmed(source),
      dead: ha.nodes.filter(({ state }) => state === "dead").map(({ node }) => nameOf(spec, node)),
      out: ha.out.map(({ node, name }) => formerName(spec, node, name).split(" ")[0] ?? name),
      faults: someOf(ha.faults),
      ...(ha.misnamed.length > 0 && { misnamed: ha.misnamed.slice(0, FAULTS_MAX) }),
      ...fenceFaults(ha.fenceDevices),
      ...(checks.length > 0 && { checks }),
    },
    failed: null,
    starting_ms: startingMs(source, view),
    interfaces,
  };
}

function readElectable({ spec, node }: StatusSource): Pick<HaModeStatus, "still_electable"> {
  const bytes = node.config.read(ELECTABLE_FILE);
  const name = bytes && findElectable(decodeText(bytes) ?? "", spec);
  return name === null ? {} : { still_electable: name };
}

function listConfirmed({ spec, node }: StatusSource): Pick<HaModeStatus, "confirmed_dead"> {
  const names = node.ha.view().nodes
    .filter(({ state, confirmed }) => state === "fence" && confirmed)
    .map((each) => nameOf(spec, each.node));
  return names.length === 0 ? {} : { confirmed_dead: names };
}

/** Names the nodes whose silence would prove nothing, by the reason for that. */
function listUnguarded(
  { spec, node, self }: StatusSource,
): Pick<HaModeStatus, "unguarded" | "sole_owners" | "unwitnessed"> {
  const living = node.ha.view().nodes.filter(({ state }) => state !== "dead");
  const owners = living.filter(({ sole }) => sole !== undefined);
  const others = living.filter((each) => each.sole === undefined && isUnguarded(each));
  return {
    unguarded: others.map((each) => nameOf(spec, each.node)),
    ...(living.some((each) => each.node === self && each.unwitnessed) && { unwitnessed: true }),
    ...(owners.length > 0 && { sole_owners: owners.map((each) => nameOf(spec, each.node)) }),
  };
}

/**
 * The longest time that a node needs to find the other members, be admitted by them and arm its
 * watchdog, as a multiple of the silence after which a node counts as DOWN (`deadMs`). Until that
 * time has passed, a missing quorum, lease or watchdog does not count as an error.
 */
const START_TIMES = 2;

function startingMs(source: StatusSource, { quorate }: View): Millis | null {
  const { spec, begun, board, node } = source;
  const age = Math.round(source.now() - begun);
  if (age >= START_TIMES * timingOf(spec.profile).deadMs) return null;
  const { guard, armed, mode } = node.ha.view();
  // A leftover process that cannot be killed prevents the node from getting a lease. Waiting will
  // not help, so do not report the node as still starting.
  if (guard.left !== null) return null;
  const hasLease = guard.suspended || (guard.held && (armed || mode !== "armed"));
  return quorate && board.position?.writable === true && hasLease ? null : Math.max(0, age);
}

/** Fence devices that failed this node's check; the field is absent if there are none. */
function fenceFaults(devices: HaView["fenceDevices"]): Pick<HaModeStatus, "fence_devices"> {
  const ill = devices.filter(({ state }) => state === "failed")
    .map(({ name, node, why }) => ({ name, node, why }));
  return ill.length === 0 ? {} : { fence_devices: ill.slice(0, FAULTS_MAX) };
}

/** Returns the first few errors, followed by one entry that states how many more there are. */
function someOf(faults: readonly FileFault[]): readonly FileFault[] {
  const last = faults[FAULTS_MAX];
  if (last === undefined) return faults;
  const why = `${
    faults.length - FAULTS_MAX
  } more errors, starting at this line; run pentad ha list to see them`;
  return [...faults.slice(0, FAULTS_MAX), { ...last, why }];
}

/** Other members that are low on disk space; the field is absent if there are none. */
function lowSpace({ spec, self, board }: StatusSource): Pick<Overview, "low_space"> {
  const found = spec.members.filter(({ id }) => {
    const { state, vitals = null } = board.members.get(id) ?? {};
    return id !== self && state === "online" && vitals?.lowSpace === true;
  });
  return found.length === 0 ? {} : { low_space: found.map(({ name }) => name) };
}

function ungatedResources({ node }: StatusSource): Pick<StatusDocument, "ungated"> {
  const ungated = node.ha.view().listUngated();
  return ungated.length === 0 ? {} : { ungated };
}

/** Links that lose many heartbeats; the field is absent if there are none. */
function lossyPaths({ spec, node }: StatusSource): Pick<Overview, "lossy_paths"> {
  const found = node.heartbeat.view().peers.flatMap((peer) => {
    const member = memberOf(spec, peer.node);
    return peer.links.flatMap(({ link, lossy }) => {
      const address = member?.links[link];
      if (member === undefined || address === undefined || lossy === null) return [];
      return [{ node: member.name, link: address, lost_percent: Math.round(100 * lossy) }];
    });
  });
  return found.length === 0 ? {} : { lossy_paths: found };
}

function verifiedStatus(source: StatusSource): VerifiedStatus | null {
  const { verified } = source.node.config.view();
  if (verified === null) return null;
  const { report, at: then } = verified;
  return {
    age_ms: Math.max(0, Math.round(source.now() - then)),
    rows: rowsOf(report),
    damaged: report.damaged.map(({ why }) => why),
  };
}

function silentStatus(
  { name, at, mount, cluster = null, failed = null, freeBytes = null, interfaces = [] }: StatusHead,
): Overview {
  return {
    schema: "pentad.status/1",
    cluster,
    node: { name, id: 0, boot: "" },
    at,
    quorate: false,
    votes: { present: 0, expected: 0, needed: 0 },
    armed: false,
    watchdog: NO_WATCHDOG,
    guard: { state: "lapsed", margin_ms: 0 },
    dc: null,
    dc_epoch: 0,
    leader: null,
    nodes: [],
    streams: [],
    config: { ...NOTHING_KEPT, free_bytes: freeBytes },
    backup: null,
    mount,
    ha: { mode: "armed", unguarded: [], dead: [], out: [], faults: [] },
    failed: failed?.code ?? null,
    starting_ms: null,
    interfaces,
  };
}

const NO_VIEW: View = {
  epoch: 0,
  online: [],
  present: 0,
  expected: 0,
  needed: 0,
  quorate: false,
  installed: false,
};

function viewOf({ board }: StatusSource): View {
  return board.view ?? NO_VIEW;
}

function nodeStatus(
  source: StatusSource,
  member: Member,
  { resources, size }: Pick<NodeStatus, "resources" | "size">,
): NodeStatus {
  const { self, board } = source;
  const isSelf = member.id === self;
  const health = board.members.get(member.id);
  const vitals: Vitals | null = isSelf ? board.vitals : health?.vitals ?? null;
  const peer = source.node.heartbeat.view().peers.find((each) => each.node === member.id);
  const up = peer?.links.filter((link) => link.up).length ?? 0;
  // A link needs an address on both nodes, so if the member has more links than this node, the
  // extra ones do not count.
  const links = Math.min(member.links.length, memberOf(source.spec, self)?.links.length ?? 0);
  const rtts = peer?.links.flatMap((link) => link.rttMs ?? []) ?? [];
  const out = peer?.links.slice(0, links).filter((link) => !link.up) ?? [];
  const pulse = source.node.storage.view().pulses.find((each) => each.node === member.id);
  const proofs = proofsOf(source, member.id, vitals?.armed ?? false);
  const battery = source.node.ha.view().batteries.get(member.id);
  const failure = source.node.ha.view().failures.find(({ node }) => node === member.id);
  const build = isSelf ? THIS_BUILD : peer?.build;
  return {
    name: member.name,
    id: member.id,
    self: isSelf,
    ...(build && { version: buildName(build) }),
    boot: isSelf ? source.boot : health?.boot ?? null,
    role: member.role,
    state: stateOf(source, member.id, isSelf ? "online" : health?.state ?? "unknown"),
    vote: member.role === "voter" ? member.votes : 0,
    ...(failure && { failed: failure.code }),
    links: isSelf ? "self" : `${up}/${links}`,
    ...(up === 0 && peer?.links.some(({ heard }) => heard) && { one_way: true as const }),
    links_out: up === 0 ? [] : out.flatMap(({ link }) => member.links[link] ?? []),
    ...(peer !== undefined && peer.losses > 0 && { losses: peer.losses }),
    clock_s: peer?.clockAhead ?? null,
    dead_in_ms: isSelf || !isLost(source, member.id)
      ? null
      : proofs.find(({ proof }) => proof === "wait")?.in_ms ?? null,
    proofs,
    ...ownProofsOf(source, member.id),
    ...(isUnpadded(source, member.id) && { padding: false as const }),
    ...(source.node.ha.view().hasUnpaddedServices && mayOmitPadding(source, member.id) &&
      { protected_padding: false as const }),
    touches: (isSelf ? viewOf(source).online : peer?.online ?? []).map((id) => (
      nameOf(source.spec, id)
    )),
    rtt_ms: rtts.length === 0 ? null : Math.min(...rtts),
    silent_ms: peer === undefined ? null : Math.max(0, Math.round(source.now() - peer.lastHeard)),
    disk_pulse_s: pulse === undefined ? null : pulse.ageMs / 1000,
    armed: !isSelf && isSilent(source, member.id) ? null : vitals?.armed ?? null,
    ...(vitals?.armed !== true && isArming(source, member.id) && { arming: true as const }),
    load: vitals?.load ?? null,
    memory: vitals?.memory ?? null,
    io_delay: vitals?.ioDelay ?? null,
    ...(size && { size }),
    ...(battery && { battery }),
    resources,
  };
}

/** True if a member that is not armed may still find a watchdog. */
function isArming(source: StatusSource, member: NodeId): boolean {
  const { mode, lacksWatchdog } = source.node.ha.view();
  const isOnline = member === source.self || source.board.members.get(member)?.state === "online";
  return isOnline && mode !== "disarmed" && !lacksWatchdog(member);
}

/**
 * True if the member's heartbeats are not reaching a majority; the same as `isLost` in the HA core.
 */
function isLost({ board }: StatusSource, member: NodeId): boolean {
  const state = board.members.get(member)?.state;
  return state === "down" || state === "unheard";
}

function ownProofsOf(source: StatusSource, member: NodeId): Pick<NodeStatus, "own_proofs"> {
  if (!isLost(source, member) || source.board.view?.quorate !== true) return {};
  const silentMs = Math.max(0, source.board.members.get(member)?.silentMs ?? 0);
  const ahead = source.node.ha.view().ownFences(member)
    .map(({ id, silenceMs }) => ({ id, in_ms: Math.round(Math.max(0, silenceMs - silentMs)) }));
  return ahead.length === 0 ? {} : { own_proofs: ahead };
}

/**
 * Returns the ways in which the member's death could be proven, for `NodeStatus.proofs`. `armed` is
 * true if the member's latest heartbeat says that a watchdog guards it. If the member is silent,
 * the value that the manager recorded is used instead.
 */
function proofsOf(source: StatusSource, member: NodeId, armed: boolean): readonly ProofAhead[] {
  const { spec, board, node, self } = source;
  const { nodes, fenceDevices } = node.ha.view();
  const entry = nodes.find((each) => each.node === member);
  const isSilent = member !== self && isLost(source, member);
  if (board.view?.quorate !== true || entry?.state === "dead") return [];
  if (isSilent && entry === undefined) return [];
  const { disks } = node.storage.view();
  // Shared storage can prove a node's death only if every disk that holds data can block the node's
  // access. A remote witness holds no data, so it is ignored.
  const data = disks.filter(({ kind }) => kind !== "witness");
  // The manager does not fence a node from the disks while some member still hears from it.
  const isHeard = board.members.get(member)?.state === "unheard";
  const timing = timingOf(spec.profile);
  const silentMs = isSilent ? Math.max(0, board.members.get(member)?.silentMs ?? 0) : 0;
  const awaitedMs = entry?.restart === undefined ? 0 : restartSilenceMs(timing) - silentMs;
  return proofsAhead({
    silentMs,
    // A new daemon that has not armed its watchdog yet leaves the manager's record as it was.
    armed: isSilent || entry?.state === "fence" ? entry?.armed === true : armed,
    isUnpadded: isUnpadded(source, member),
    unguarded: entry !== undefined && isUnguarded(entry),
    isConfirmed: isSilent && !isHeard && entry?.confirmed === true,
    disks: disks.some(({ state }) => state === "ready"),
    fences: !isHeard && data.length > 0 &&
      data.every(({ state, reservation }) => state === "ready" && reservation !== null),
    // Fence agents do not power off a node in maintenance, because an administrator may be working
    // on it, nor a sole owner, which may be serving from the only current copy.
    fenceAgentMs: entry?.maintenance === true || entry?.sole === "granted"
      ? null
      : fenceProofMs(fenceDevices, nameOf(spec, member)),
  }, timing).map((each) => ({ ...each, in_ms: Math.max(each.in_ms, Math.round(awaitedMs)) }));
}

/** True if the node may run resources for ever unheard: HA was disarmed, or it is a sole owner. */
function isUnguarded({ unguarded, restart, sole }: HaView["nodes"][number]): boolean {
  return unguarded && (restart === undefined || sole !== undefined);
}

function isUnpadded(source: StatusSource, member: NodeId): boolean {
  return source.node.ha.view().isPaddingOff && mayOmitPadding(source, member);
}

/**
 * True if a takeover from the member can omit the padding. Any online member may be the manager by
 * then, and one that does not shorten its watchdog runs a version that ignores the setting.
 */
function mayOmitPadding({ spec, self, board }: StatusSource, member: NodeId): boolean {
  if (!hasPadding(timingOf(spec.profile))) return false;
  return spec.members.every(({ id }) => {
    const health = board.members.get(id);
    const matters = id !== self && (id === member || health?.state === "online");
    return !matters || (health !== undefined && hasShortWatchdog(health));
  });
}

/**
 * Returns the state to show for a member. An online member that is in maintenance or shutting down
 * is shown as `maintenance` or `stopping` (Proxmox VE's terms).
 */
function stateOf({ node }: StatusSource, member: NodeId, heard: string): string {
  const entry = node.ha.view().nodes.find((each) => each.node === member);
  if (heard !== "online" || entry === undefined) return heard;
  if (entry.maintenance) return "maintenance";
  return entry.shutdown === null ? heard : "stopping";
}

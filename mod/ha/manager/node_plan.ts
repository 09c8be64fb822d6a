/**
 * The manager's decisions about nodes, whose states are `online`, `fence` (silent) and `dead`.
 *
 * A node never goes from `online` to `dead` in one transaction. `fence` is committed first, so that
 * a node that comes back before it is declared dead finds that state in the Raft log, and starts
 * nothing.
 *
 * @module
 */
import { type Member, memberOf, nameOf } from "../../base/cluster/cluster.ts";
import { bootId, type NodeId } from "../../base/id.ts";
import { type Reason, reason, type ReasonCode } from "../../base/reason.ts";
import { suspicionMs, type Timing } from "../../base/timing.ts";
import { type DeathProof, isHeard, type MemberHealth } from "../../streams.ts";
import { type Evidence, isLost, proofOf } from "./death.ts";
import { isGuardedAgain, UNKNOWN } from "./disarmed_plan.ts";
import { entriesOf } from "../instances/entries.ts";
import { readRecordState } from "../ownership/standing_record.ts";
import { presumeSoleOwner, withSoleOwner } from "../sole_owner/marks.ts";
import type { Situation } from "./plan_input.ts";
import { isAwaited, withRestart } from "./restart_plan.ts";
import type { NodeEntry } from "../files/manager_status.ts";

/** Returns the new `ha/manager_status` entry for each node. */
export function planNodes(
  situation: Situation,
  say: (text: string, because: Reason) => void,
): Map<NodeId, NodeEntry> {
  const { spec, status } = situation;
  const nodes = new Map<NodeId, NodeEntry>();
  for (const member of spec.members) {
    const old = status.nodes.get(member.id);
    const next = nextEntry(situation, member, old);
    if (next === null) continue;
    const changed = old !== undefined && old.state !== next.state;
    const why = changed ? whyNode(situation, member, next) : next.why;
    const noted = withRecord(situation, member.id, withTransfers(situation, member.id, next));
    nodes.set(member.id, { ...withSoleOwner(situation, member.id, noted), why });
    if (changed && why !== null) say(`node ${member.name}=${told(next)}`, why);
  }
  // A removed member may still run resources, so its entry is kept as long as anything depends on
  // it.
  for (const [id, entry] of status.nodes) {
    const kept = isReferred(situation, id) || situation.out.has(id) || entry.unguarded;
    if (memberOf(spec, id) === undefined && kept) nodes.set(id, formerEntry(situation, id, entry));
  }
  return nodes;
}

/** Records whether a node moves its guests itself, so that this is known while it is silent. */
function withTransfers({ news }: Situation, node: NodeId, entry: NodeEntry): NodeEntry {
  const told = news(node);
  if (told === null) return entry;
  const { transfersGuests: _before, ...rest } = entry;
  return told.postponed === undefined ? rest : { ...rest, transfersGuests: true };
}

/** Likewise records whether it keeps a standing record. */
function withRecord({ present }: Situation, node: NodeId, entry: NodeEntry): NodeEntry {
  const report = entry.transfersGuests || entry.listsGuests ? present(node) : null;
  if (report === null) return entry;
  const { listsGuests: _before, ...rest } = entry;
  return readRecordState(report) === null ? rest : { ...rest, listsGuests: true };
}

/**
 * Returns the next status entry for a former member. No member hears from it, so only an
 * administrator can confirm that it is dead.
 */
function formerEntry(situation: Situation, id: NodeId, old: NodeEntry): NodeEntry {
  const vouched = isVouchedFor(situation, id);
  // While HA is disarmed, nodes run resources without a lease. A former member can never report
  // that it holds a lease again, so assume that it is running without one until its death is
  // confirmed.
  const unguarded = old.unguarded && !vouched;
  if (old.state === "dead") return { ...old, unguarded, confirmed: old.confirmed || vouched };
  const confirmed = old.confirmed || vouched;
  // A removed node that is cut off may still hold its lease. Members stop renewing that lease once
  // they know of the removal, so assume that the node is running until a full lease period has
  // passed since then.
  const lives = situation.goneFor(id) < situation.timing.leaseMs + situation.timing.slackMs;
  if (old.state === "online" || !confirmed || lives) return { ...old, state: "fence", confirmed };
  return { ...old, state: "dead", confirmed, proof: "confirmed", unguarded };
}

/** True if a user confirmed that the node is dead. */
export function isVouchedFor({ commands }: Situation, node: NodeId): boolean {
  return commands.some((each) => each.order === "confirm-dead" && each.node === node);
}

/** Returns the evidence about a node's death; null if the node was never heard from. */
export function evidenceOf(
  situation: Situation,
  node: NodeId,
  entry: NodeEntry,
  luns: readonly string[] = [],
): Evidence | null {
  const health = situation.health(node);
  if (health === null) return null;
  return {
    health,
    fencedSince: situation.fencedSince(node),
    armed: entry.armed,
    isPaddingOff: situation.isPaddingOff === true,
    unguarded: entry.unguarded,
    words: situation.words(node),
    confirmed: entry.confirmed,
    offAt: situation.offAt(node),
    storageFenced: situation.storageFenced(node, luns),
  };
}

/**
 * True if the node has been silent for as long as any lease and any watchdog can last, whether or
 * not the node had a watchdog.
 */
export function isLongSilent({ health, fencedSince, timing }: Situation, node: NodeId): boolean {
  const known = health(node);
  if (known === null || !isLost(known) || known.silentUntil < fencedSince(node)) return false;
  return known.silentMs >= timing.deadMs + timing.fenceWaitMs;
}

function nextEntry(
  situation: Situation,
  { id }: Member,
  old: NodeEntry | undefined,
): NodeEntry | null {
  const state = id === situation.self ? "online" : situation.health(id)?.state ?? "unknown";
  const report = situation.present(id);
  if (old === undefined) {
    // Unless HA is fully armed, assume that a member without an entry in `ha/manager_status` may be
    // running resources without a lease.
    if (situation.mode !== "armed") return UNKNOWN;
    if (state !== "online" || report === null) return presumeSoleOwner(situation, id);
    const armed = report.watchdog === "armed";
    const fresh = { maintenance: false, armed, confirmed: false, proof: null, shutdown: null };
    return { state: "online", ...fresh, unguarded: false, boot: bootId(report.boot), why: null };
  }
  const entry = withRestart(situation, id, {
    ...old,
    maintenance: maintenanceOf(situation, id, old.maintenance),
    shutdown: shutdownOf(situation, id, old.shutdown),
    armed: report === null || (report.watchdog !== "armed" && report.watchdog !== "none")
      ? old.armed
      : report.watchdog === "armed",
    unguarded: old.unguarded && !isGuardedAgain(situation, id),
    ...(report !== null && { boot: bootId(report.boot) }),
  });
  if (state === "online") return { ...entry, state: "online", confirmed: false, proof: null };
  // A node that any member hears from is not dead, whatever a user confirmed.
  const confirmed = state !== "unheard" &&
    (entry.confirmed || (!isHeard(state) && isVouchedFor(situation, id)));
  if (old.state === "online") {
    const isDue = isLost(situation.health(id)) && (confirmed || !isAwaited(situation, id, entry));
    if (isDue) return { ...entry, state: "fence", confirmed };
    // Keep the node online until it is known to be silent, which a new manager cannot tell yet.
    return { ...entry, confirmed: confirmed && !isHeard(state) };
  }
  // Record `confirm-dead` even for a node that already counts as dead: after a clean shutdown, its
  // resources may be waiting for it to return, and the confirmation lets them start elsewhere.
  if (old.state === "dead") return { ...entry, confirmed };
  const evidence = evidenceOf(situation, id, old);
  const proof = evidence && proofOf(evidence, situation.timing);
  if (proof) return { ...entry, state: "dead", confirmed, proof };
  return { ...entry, confirmed };
}

function maintenanceOf({ commands }: Situation, node: NodeId, before: boolean): boolean {
  let on = before;
  for (const each of commands) {
    if (each.order === "maintenance" && each.node === node) on = each.on;
  }
  return on;
}

/**
 * Returns a node's active shutdown or reboot request; null if there is none. A request expires when
 * the node's daemon restarts.
 */
function shutdownOf(
  { commands, present }: Situation,
  node: NodeId,
  before: NodeEntry["shutdown"],
): NodeEntry["shutdown"] {
  const order = commands.findLast((each) =>
    (each.order === "shutdown" || each.order === "reboot") && each.node === node
  );
  const asked = order?.order === "shutdown"
    ? { how: order.how, boot: order.boot }
    : order?.order === "reboot"
    ? { how: "migrate" as const, boot: order.boot, reboot: true as const }
    : null;
  // Ending a node's maintenance cancels its pending reboot, since the user wants the node back.
  const back = commands.some((each) =>
    each.order === "maintenance" && each.node === node && !each.on
  );
  const now = asked ?? (back && before?.reboot === true ? null : before);
  const report = present(node);
  return now !== null && report !== null && report.boot !== now.boot ? null : now;
}

function isReferred({ status }: Situation, node: NodeId): boolean {
  return [...status.services.values()].flatMap(entriesOf).some((each) =>
    each.node === node || each.target === node
  );
}

const PROOF_REASON: Readonly<Record<DeathProof, ReasonCode>> = {
  wait: "ha.fence-wait",
  "clean-stop": "ha.clean-stop",
  "self-fenced": "ha.self-fenced",
  "fence-agent": "ha.fence-off",
  storage: "ha.storage-proof",
  confirmed: "ha.confirmed-dead",
  expiry: "ha.address-expired",
  replication: "ha.replication-proof",
  gate: "ha.gate-closed",
};

/** Returns why a node counts as dead. */
export function proofReason(
  { spec, health }: Pick<Situation, "spec" | "health">,
  node: NodeId,
  proof: DeathProof,
): Reason {
  const known = health(node);
  // `silentMs` is not finite unless a majority has confirmed that the node is silent; report 0 in
  // that case.
  const silence = known?.silentMs ?? 0;
  const ms = Number.isFinite(silence) ? Math.round(silence) : 0;
  return reason(PROOF_REASON[proof], { node: nameOf(spec, node), ms });
}

function told({ state, proof }: NodeEntry): string {
  return state === "dead" ? `dead, proof=${proof ?? "wait"}` : state;
}

/** Returns why a node entered its new state. */
function whyNode(situation: Situation, { id, name }: Member, entry: NodeEntry): Reason {
  if (entry.state === "dead") return proofReason(situation, id, entry.proof ?? "wait");
  if (entry.state === "online") return reason("ha.node-back", { node: name });
  const health = situation.health(id);
  const silentMs = Math.round(health?.silentMs ?? 0);
  if (health?.state === "unheard" && hasLivedOn(health, situation.timing)) {
    return reason("heartbeat.unheard", { node: name, ms: silentMs });
  }
  if (entry.restart !== undefined) return reason("ha.restart-overdue", { node: name });
  if (entry.sole !== undefined) return reason("ha.fence-sole-owner", { node: name });
  if (entry.unguarded) return reason("ha.fence-disarmed", { node: name });
  if (!entry.armed) return reason("ha.fence-unarmed", { node: name });
  const { deadMs, beatLossMax } = situation.timing;
  // The node is down, so it has been silent for at least `deadMs`. Report a longer time only if a
  // majority has confirmed it.
  return reason("heartbeat.silent", {
    node: name,
    ms: Math.max(deadMs, silentMs),
    max: beatLossMax,
  });
}

/** A dead node counts as `unheard` for a moment, if a report of its last heartbeat has come late. */
function hasLivedOn({ lastHeard, silentUntil, silentMs }: MemberHealth, timing: Timing): boolean {
  return lastHeard - (silentUntil - silentMs) > suspicionMs(timing);
}

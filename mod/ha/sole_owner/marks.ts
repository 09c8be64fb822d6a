/**
 * The manager's part: it marks a node of a pair as sole owner while the other node could not take
 * over anyway. The mark comes with `unguarded`, so no version takes that node's silence as proof, and
 * only the node's own report removes it. When the mark is set is a matter of availability alone.
 *
 * @module
 */
import { memberOf, voters, witnessVotes } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { NodeEntry } from "../files/manager_status.ts";
import { isAssignedAny, statusOn } from "../instances/entries.ts";
import { isLost } from "../manager/death.ts";
import { UNKNOWN } from "../manager/disarmed_plan.ts";
import { boundTo } from "../manager/own_fences.ts";
import type { Situation } from "../manager/plan_input.ts";

/** Grants, revokes or removes the mark in a node's next entry. */
export function withSoleOwner(situation: Situation, node: NodeId, entry: NodeEntry): NodeEntry {
  const { unwitnessed: _before, ...next } = withMark(situation, node, entry);
  return isUnwitnessed(situation, node, entry) ? { ...next, unwitnessed: true } : next;
}

/** True from the witness's absence until it is certain that the other node has not gone on alone. */
function isUnwitnessed(situation: Situation, node: NodeId, entry: NodeEntry): boolean {
  const { self, spec, status, health } = situation;
  if (!allowsSoleOwners(situation)) return false;
  if (situation.witnessReach?.() === "absent") return true;
  if (entry.unwitnessed !== true || node !== self || situation.mayHaveBeenOff?.() === false) {
    return false;
  }
  return voters(spec).some(({ id }) =>
    id !== self && health(id)?.state !== "online" && status.nodes.get(id)?.confirmed !== true
  );
}

function withMark(situation: Situation, node: NodeId, entry: NodeEntry): NodeEntry {
  const { sole, ...unmarked } = entry;
  // The other reasons for `unguarded` have rules of their own, which this mark would hide.
  if (sole === undefined && entry.unguarded) return entry;

  const isWanted = entry.state === "online"
    ? lacksSuccessor(situation, node, sole === "granted")
    : entry.state === "fence" && sole === "granted";
  if (isWanted) return { ...entry, unguarded: true, sole: "granted" };
  return entry.unguarded ? { ...entry, sole: "revoked" } : unmarked;
}

/**
 * Returns the first entry for a member that has not reported; null if it needs none yet. If an
 * administrator has removed the decisions, a silent node may have been marked in them.
 */
export function presumeSoleOwner(situation: Situation, node: NodeId): NodeEntry | null {
  if (!allowsSoleOwners(situation) || !isLost(situation.health(node))) return null;
  return memberOf(situation.spec, node)?.role === "voter" ? { ...UNKNOWN, sole: "revoked" } : null;
}

function allowsSoleOwners({ spec, witnessReach }: Situation): boolean {
  return witnessVotes(spec) && (witnessReach?.() ?? null) !== null;
}

/** True if the node has resources, and the other node of its pair could start none of them. */
function lacksSuccessor(situation: Situation, node: NodeId, isGranted: boolean): boolean {
  const { spec, status, mode, health } = situation;
  const [peer, third] = voters(spec).filter(({ id }) => id !== node);
  if (!allowsSoleOwners(situation) || mode !== "armed") return false;
  if (peer === undefined || third !== undefined) return false;
  if (situation.survey?.(node)?.hasSharedDisks === true) return false;
  if (!isAssignedAny(status, node) && !isReturning(situation, node, isGranted)) return false;

  if (situation.witnessReach?.() === "absent" || isLost(health(peer.id))) return true;
  if (!isGranted) return false;
  // After a restart, or the peer's return, it takes some seconds to find that the witness is absent.
  if (situation.witnessReach?.() === "unknown") return true;
  const isPeerBack = peer.id === situation.self || health(peer.id)?.state === "online";
  return !isPeerBack || hasOnlyCopies(situation, node, peer.id);
}

/** The resources of a node that was cut off stay in `fence` until the plan after its return. */
function isReturning({ status }: Situation, node: NodeId, isGranted: boolean): boolean {
  return isGranted && status.nodes.get(node)?.state === "fence";
}

/** True if everything on the node depends on data of which the peer has an old copy. */
function hasOnlyCopies(situation: Situation, node: NodeId, peer: NodeId): boolean {
  const isOld = (id: ResourceId) =>
    situation.readiness?.obstacles(id, peer).some(({ cause }) => cause === "copy-old") === true;
  return statusOn(situation.status, node).services.entries()
    .filter(([, entry]) => entry.node === node && entry.state === "started")
    .every(([id]) => isOld(id) || boundTo(situation, node, id).some(isOld));
}

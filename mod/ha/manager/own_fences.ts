/**
 * Resources with a fence of their own: something other than the daemon and the keeper makes them
 * harmless once their node's lease has expired, so nobody needs to wait for its death. The
 * manager and the verdict both ask here; see "Fences of single resources" in `DESIGN.md`.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { hasPadding, hasShortWatchdog, waitMsOf } from "../../base/padding.ts";
import { findGateFence } from "../gate/gate_fence.ts";
import { entriesOf } from "../instances/entries.ts";
import type { Following } from "../rules/following.ts";
import type { OwnFence } from "./death.ts";
import type { Situation } from "./plan_input.ts";
import { databaseFenceOf, diskFenceOf } from "./replication_fences.ts";

/** Returns a fence only on positive evidence about the incarnation that was heard last. */
type FenceCase = (situation: Situation, node: NodeId, id: ResourceId) => OwnFence | null;

/** The first that applies counts, so the slowest is last. */
const CASES: readonly FenceCase[] = [
  expiryOf,
  databaseFenceOf,
  diskFenceOf,
  findGateFence,
  findWatchdogFence,
];

/** The kernel removes an address whose lifetime is not renewed. */
function expiryOf(situation: Situation, node: NodeId, id: ResourceId): OwnFence | null {
  const action = situation.definitions.resources.get(id)?.action;
  // The probe before the start is the second barrier, so the proof does not count without it.
  if (action?.kind !== "ip" || !action.probe) return null;
  if (situation.expires?.(node, id) !== true) return null;
  return { proof: "expiry", silenceMs: situation.timing.addressGoneMs };
}

/** A protected service waits for the short watchdog that its node has announced, and no longer. */
function findWatchdogFence(situation: Situation, node: NodeId, id: ResourceId): OwnFence | null {
  const { self, spec, timing, health } = situation;
  if (!hasPadding(timing) || situation.isUnpadded?.(id) !== true) return null;
  const hasAnnounced = (member: NodeId) => {
    if (member === self) return situation.vitals(self)?.shortWatchdog === true;
    const known = health(member);
    return known !== null && hasShortWatchdog(known);
  };
  if (!hasAnnounced(node)) return null;
  // An older version would wait longer as the manager, and the verdict cannot know who that will be.
  const online = spec.members.filter((each) => health(each.id)?.state === "online");
  if (!online.every((each) => hasAnnounced(each.id))) return null;
  return { proof: "wait", silenceMs: waitMsOf(timing, true) };
}

/**
 * Returns the fence that lets a resource leave a node before that node is proven dead; null if it
 * has to wait. It waits for the slowest fence of the resources that are bound to it there. For a
 * node that is online, the answer is what would apply if it fell silent now.
 */
export function ownFenceOf(situation: Situation, node: NodeId, id: ResourceId): OwnFence | null {
  const entry = situation.status.nodes.get(node);
  // A node that may run without a lease fences nothing. The watchdog bounds the harm if a fence is
  // late, so a fence shortens the wait for it, but does not replace it.
  if (entry === undefined || entry.unguarded || !entry.armed) return null;
  const own = fenceOf(situation, node, id);
  if (own === null) return null;
  let { silenceMs } = own;
  for (const other of boundTo(situation, node, id)) {
    const fence = fenceOf(situation, node, other);
    if (fence === null) return null;
    silenceMs = Math.max(silenceMs, fence.silenceMs);
  }
  return { proof: own.proof, silenceMs };
}

/**
 * Returns the fence after which nothing of a resource is left on a silent node; null if only the
 * node's death shows that. The faster fences merely make it harmless.
 */
export function findEndingFence(
  situation: Situation,
  node: NodeId,
  id: ResourceId,
): OwnFence | null {
  const watchdog = findWatchdogFence(situation, node, id);
  if (watchdog === null) return null;
  const slowest = ownFenceOf(situation, node, id);
  return slowest && { ...watchdog, silenceMs: Math.max(watchdog.silenceMs, slowest.silenceMs) };
}

function fenceOf(situation: Situation, node: NodeId, id: ResourceId): OwnFence | null {
  for (const fenceCase of CASES) {
    const fence = fenceCase(situation, node, id);
    if (fence !== null) return fence;
  }
  return null;
}

/**
 * Yields the other resources on a node that rules tie to this one, however indirectly: its group,
 * what starts before or after it, its leaders and its followers.
 */
export function* boundTo({ rules, status }: Situation, node: NodeId, id: ResourceId) {
  const isHere = (each: ResourceId) =>
    entriesOf(status.services.get(each))
      .some((entry) => entry.node === node && entry.state !== "stopped");
  // What a resource needs stays where it is if it has instances, or runs on another node.
  const staysBehind = (each: ResourceId) => {
    const entry = status.services.get(each);
    return entry?.instances !== undefined || (entry?.state === "started" && entry.node !== node);
  };
  const seen = new Set([id]);
  for (const each of seen) {
    if (each !== id && isHere(each)) yield each;
    const needed = [
      ...rules.before(each).map((earlier) => earlier.id),
      ...rules.leaders(each).filter(isBinding).map(({ leader }) => leader),
    ];
    for (const other of needed) if (!staysBehind(other)) seen.add(other);
    for (const other of rules.together(each)) seen.add(other);
    for (const later of rules.after(each)) seen.add(later.id);
    for (const { follower } of rules.followers(each).filter(isBinding)) seen.add(follower);
  }
}

function isBinding({ affinity, weight }: Following): boolean {
  return affinity === "positive" && weight === null;
}

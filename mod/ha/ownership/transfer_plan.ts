/**
 * The manager's decisions about guests whose host moves their definitions itself. The manager
 * orders such a transfer, waits until the source is done with it, and then follows the file. See
 * `DESIGN.md` in this directory.
 *
 * @module
 */
import { nameOf } from "../../base/cluster/cluster.ts";
import { isPartial } from "../../base/cluster/death_proof.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { listVolumeDisks } from "../agents/vm/disk_links.ts";
import { disksOfMachine } from "../agents/vm/readiness.ts";
import type { ServiceEntry } from "../files/manager_status.ts";
import { ownerOf } from "../files/vm_definitions.ts";
import { isGuestId, migratesLive } from "../kinds.ts";
import { closedTo, unfit } from "../manager/eligibility.ts";
import { cold, type Turn } from "../manager/migration_plan.ts";
import type { Move } from "../manager/moves.ts";
import type { Situation } from "../manager/plan_input.ts";
import type { Draft } from "../manager/plan_state.ts";
import type { Proofs } from "../manager/proofs.ts";
import { about } from "../migration_wire.ts";
import { isGone, localOf, stopsFor } from "../ordering/plan_order.ts";

/** A guest, and its current entry. */
interface Guest {
  readonly id: ResourceId;
  readonly old: ServiceEntry;
}

/** True if the resource is a guest that leaves this node only by a transfer or a takeover. */
export function isTransferredBy(draft: Draft, node: NodeId, id: ResourceId): boolean {
  return draft.nodes.get(node)?.transfersGuests === true && isGuestId(id);
}

function ownerNode(situation: Situation, id: ResourceId): NodeId | null {
  const owner = ownerOf(situation, id);
  return owner !== null && "node" in owner ? owner.node : null;
}

/**
 * Returns the entry that has a stopped guest's owner take it to `target`; null if the manager moves
 * the definition itself, or if that is there already.
 */
export function offlineTransfer(
  situation: Situation,
  draft: Draft,
  { id, old, target }: Guest & { readonly target: NodeId },
): Turn & { readonly because: Reason } | null {
  const { spec, statusVersion: transfer } = situation;
  const node = ownerNode(situation, id);
  if (node === null || node === target || !isTransferredBy(draft, node, id)) return null;
  const names = { from: nameOf(spec, node), node: nameOf(spec, target) };
  return {
    next: { ...cold(old), state: "relocate", node, target, transfer },
    because: reason("ha.transferring", { id, ...names }),
  };
}

/**
 * True if a guest that was stopped for a move can be taken to that move's target. Placement would
 * rule out a node that lacks the guest's local volumes, which the transfer brings along.
 */
export function mayStillGo(
  situation: Situation,
  draft: Draft,
  { id, old, target }: Guest & { readonly target: NodeId },
): boolean {
  const node = { id: target, name: nameOf(situation.spec, target) };
  return ownerNode(situation, id) === old.node && unfit(situation, draft, target) === null &&
    closedTo(situation, draft, { id, when: "now" })(node) === null;
}

/** Turns the entry that moves a guest into a live transfer, if the guest can move while it runs. */
export function liveIfPossible(
  situation: Situation,
  draft: Draft,
  { id, node, move, next }: {
    readonly id: ResourceId;
    readonly node: NodeId;
    readonly move: Move;
    readonly next: ServiceEntry;
  },
): ServiceEntry {
  const { statusVersion: number } = situation;
  // A report that is merely late is no reason to shut a guest down: its node refuses if need be.
  const { state } = localOf(situation, id, node);
  const runs = state === "running" || state === "unknown";
  const isLive = runs && move.asked !== "cold" && migratesLive(id) &&
    !hasPlainDisk(situation, id) && stopsFor(situation, draft, id) === null;
  return isLive ? { ...next, live: number, transfer: number } : cold(next);
}

/** Both ends of a live transfer open the guest's disks, which only the volumes of a storage allow. */
function hasPlainDisk({ definitions, machines }: Situation, id: ResourceId): boolean {
  const defined = definitions.resources.get(id)?.action;
  const action = defined && machines.complete(defined);
  if (action?.kind !== "vm") return false;
  return disksOfMachine(action).length > listVolumeDisks(action).length;
}

/** Returns why a guest must not begin a move now; null if it may. */
export function whyPostponed(
  situation: Situation,
  draft: Draft,
  { id, old, asked }: Guest & Pick<Move, "asked">,
): string | null {
  const { node } = old;
  if (node === null || !isTransferredBy(draft, node, id) || asked === "cold") return null;
  if (ownerNode(situation, id) !== node) return "its definition is on another node";
  if (old.live !== undefined && localOf(situation, id, node).state !== "running") {
    return "its last migration has not been completed yet";
  }
  if (
    asked === "live" && hasPlainDisk(situation, id) &&
    localOf(situation, id, node).state !== "stopped"
  ) {
    return "it has a disk in /dev/pentad, so it cannot migrate live; pentad ha relocate shuts it down " +
      "and starts it there";
  }
  const hasFailed = situation.news(node)?.postponed?.includes(id) ?? true;
  return hasFailed && asked === null ? "its last migration failed" : null;
}

/**
 * Follows a definition that has moved without an order, once the guest no longer runs on its old
 * node. That is no failure, so it uses up nothing. Returns null if there is nothing to follow.
 */
export function followedAway(
  situation: Situation,
  draft: Draft,
  { id, old }: Guest,
): Turn & { readonly because: Reason } | null {
  const { node } = old;
  if (node === null || !isTransferredBy(draft, node, id)) return null;
  const target = ownerNode(situation, id);
  const { state } = localOf(situation, id, node);
  if (target === null || target === node || state === "running" || state === "unknown") return null;
  return {
    next: { ...cold(old), state: "relocate", target },
    because: reason("ha.owned", { id, node: nameOf(situation.spec, target) }),
  };
}

/** Returns the next step of a transfer, whatever the guest's wanted state is by now. */
export function transferTurn(
  situation: Situation,
  draft: Draft,
  { id, old, proofs }: Guest & { readonly proofs: Proofs },
): Turn {
  const waiting = { next: old, because: null };
  const { node, transfer: live } = old;
  if (node === null || live === undefined) return waiting;
  const owner = ownerNode(situation, id) ?? node;
  if (!draft.isOnline(node)) {
    // Keep the entry meanwhile: the guest may already run on the target, which would stop it.
    const proof = proofs.of(node, situation.definitions.resources.get(id));
    if (proof === null) return waiting;
    if (owner !== node && !isPartial(proof)) return followed(situation, { id, old, owner });
    const because = reason("ha.node-fail", { node: nameOf(situation.spec, node), id });
    return { next: { ...cold(ended(old)), state: "fence" }, because };
  }
  const news = situation.news(node);
  const refusal = about(news?.refused, { id, live })?.why;
  if (refusal === undefined && about(news?.handed, { id, live }) === undefined) return waiting;
  const isDown = isGone(situation, id, node);
  if (owner !== node && isDown) return followed(situation, { id, old, owner });
  // Only a guest that a failed live transfer has left running is not cleaned up first.
  if (!isDown && (refusal === undefined || localOf(situation, id, node).state !== "running")) {
    return waiting;
  }
  return stayedHere(situation, draft, { id, old, node, why: refusal ?? "its definition is back" });
}

function ended({ transfer: _transfer, ...entry }: ServiceEntry): ServiceEntry {
  return { ...entry, target: null };
}

/** Gives a guest to the node that has its definition now. */
function followed(
  { spec, definitions }: Situation,
  { id, old, owner }: Guest & { readonly owner: NodeId },
): Turn {
  const names = { id, from: nameOf(spec, old.node ?? owner), node: nameOf(spec, owner) };
  const next = { ...ended(old), node: owner, home: old.home === owner ? null : old.home };
  if (old.live !== undefined && owner === old.target) {
    return { next: { ...next, state: "started" }, because: reason("ha.handed-over", names) };
  }
  const isWanted = definitions.resources.get(id)?.wanted === "started";
  return isWanted
    ? { next: { ...cold(next), state: "started" }, because: reason("ha.owned", names) }
    : { next: { ...cold(next), state: "stopped", home: null }, because: reason("ha.given", names) };
}

/** Leaves a guest on its source after a failed transfer. */
function stayedHere(
  situation: Situation,
  draft: Draft,
  { id, old, node, why }: Guest & { readonly node: NodeId; readonly why: string },
): Turn {
  const { spec, definitions } = situation;
  const name = nameOf(spec, node);
  const next = { ...cold(ended(old)), home: old.home === node ? null : old.home };
  if (old.live !== undefined) {
    const because = reason("ha.migration-failed", { id, node: name, why });
    return { next: { ...next, state: "started" }, because };
  }
  const to = nameOf(spec, old.target ?? node);
  const because = reason("ha.transfer-failed", { id, node: name, to, why });
  if (definitions.resources.get(id)?.wanted !== "started") {
    return { next: { ...next, state: "stopped" }, because };
  }
  const isClosed = closedTo(situation, draft, { id, when: "now" })({ id: node, name }) !== null;
  // Starting it here again would repeat its failure or break a rule, so it waits for a retry.
  if (old.tried.includes(node) || isClosed) {
    const tried = [...new Set([old.target ?? node, ...old.tried, node])];
    return { next: { ...next, state: "error", tried }, because };
  }
  return { next: { ...next, state: "started" }, because };
}

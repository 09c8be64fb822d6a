/** The start and stop order of resources as the manager sees it. @module */
import { nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { hasLooked, isReported, isRunningOn, mayHide } from "../instances/nodes.ts";
import { foremost } from "../instances/order.ts";
import type { Draft } from "../manager/plan_state.ts";
import type { Situation } from "../manager/plan_input.ts";
import { type LocalState, stateIn } from "../wire.ts";
import {
  type Blocker,
  blockerOf,
  endsFor,
  neededElsewhere,
  type OrderView,
  restsFor,
} from "./gate.ts";
import { endingNeed, lackingNeed, unmetNeed } from "./needs.ts";

/**
 * Returns the resources in the order in which the manager plans them: higher priority first, then
 * those that others wait for, then by name.
 */
export function inOrder(
  ids: ReadonlySet<ResourceId>,
  { definitions, rules }: Situation,
): ResourceId[] {
  const keyed = [...ids].map((id) => ({
    id,
    priority: definitions.resources.get(id)?.priority ?? 0,
    depth: rules.depth(id),
  }));
  keyed.sort((a, b) => b.priority - a.priority || a.depth - b.depth || (a.id < b.id ? -1 : 1));
  return keyed.map(({ id }) => id);
}

/**
 * Returns why a resource cannot start yet: according to an `ordering` rule, another resource must
 * start first and is not running yet. Returns null if it can start.
 */
export function waitsFor(situation: Situation, draft: Draft, id: ResourceId): Reason | null {
  return firstBlocker(situation, draft, id)?.because ?? null;
}

/**
 * Like {@link waitsFor}, for a resource that may be waiting already. After each decision, the state
 * of a dependency is unknown until its node has applied it. That must not replace the reason for
 * waiting, because the new reason would be another decision, and so on without end.
 */
export function stillWaitsFor(
  situation: Situation,
  draft: Draft,
  { id, why }: { readonly id: ResourceId; readonly why: Reason | null },
): Reason | null {
  const blocker = firstBlocker(situation, draft, id);
  const isWaiting = why?.code === "ha.waits-for" || why?.code === "ha.no-node" ||
    why?.code === "ha.retried" || why?.code === "ha.too-few";
  return blocker?.unknown === true && isWaiting ? why : blocker?.because ?? null;
}

/**
 * A renamed resource must not start as long as it might still be running under its old ID. Returns
 * that old ID and the reason for waiting; null if there is nothing to wait for.
 */
export function waitsForFormer(
  { removed, status }: Situation,
  id: ResourceId,
): { readonly other: ResourceId; readonly because: Reason } | null {
  const other = removed.formerIds(id).find((each) => status.services.has(each));
  if (other !== undefined) return { other, because: reason("ha.renamed", { id, other }) };
  // If `id` is already assigned to a node, it cannot be the new ID of a resource that was just
  // renamed.
  if ((status.services.get(id)?.node ?? null) !== null) return null;
  const kind = id.slice(0, id.indexOf(":") + 1);
  const perhaps = removed.unknown.find((each) =>
    each.startsWith(kind) && status.services.has(each)
  );
  if (perhaps === undefined) return null;
  return { other: perhaps, because: reason("ha.perhaps-renamed", { id, other: perhaps }) };
}

/**
 * Returns why a resource must not run anywhere: one of its dependencies should not or cannot run
 * now. Returns null if it may run.
 */
export function lacks(
  situation: Situation,
  draft: Draft,
  { id, runs }: { readonly id: ResourceId; readonly runs: boolean },
): Reason | null {
  const view = viewOf(situation, draft);
  return restsFor(view, id, runs) ??
    lackingNeed(view, id, (other) => mayBeFound(situation, draft, other));
}

/** True if a node may be running a resource that has not been adopted there yet. */
function mayBeFound(situation: Situation, draft: Draft, id: ResourceId): boolean {
  // The entry of a resource with instances is itself always `stopped`.
  const { state = "stopped", instances = [] } = draft.get(id) ?? {};
  if (state !== "stopped") return false;
  return situation.spec.members.some(({ id: node }) =>
    !instances.some((each) => each.node === node) &&
    (isReported(situation, id, node) || !hasLooked(situation, draft, { id, node }) ||
      mayHide(situation, draft, node))
  );
}

/**
 * Returns why a resource must stop and start again: one of its dependencies is restarting. Returns
 * null if it keeps running.
 */
export function stopsFor(situation: Situation, draft: Draft, id: ResourceId): Reason | null {
  const view = viewOf(situation, draft);
  return endsFor(view, id) ?? endingNeed(view, id);
}

/**
 * True if a resource's start is known to be blocked by a dependency, so that moving it to another
 * node interrupts nothing.
 */
export function isWaiting(situation: Situation, draft: Draft, id: ResourceId): boolean {
  return firstBlocker(situation, draft, id)?.unknown === false;
}

/**
 * Returns why a resource can never start on its assigned node: it must be colocated with a
 * dependency that runs elsewhere. Returns null if that is not the case.
 */
export function stranded(situation: Situation, draft: Draft, id: ResourceId): string | null {
  const other = neededElsewhere(viewOf(situation, draft), id);
  const node = other === null ? null : draft.get(other)?.node ?? null;
  return node === null ? null : `it needs ${other}, which runs on ${nameOf(situation.spec, node)}`;
}

function firstBlocker(situation: Situation, draft: Draft, id: ResourceId): Blocker | null {
  const view = viewOf(situation, draft);
  return blockerOf(view, id) ?? unmetNeed(view, id);
}

function viewOf(situation: Situation, draft: Draft): OrderView {
  const { rules, definitions } = situation;
  return {
    rules,
    definitions,
    protectedResources: situation.protectedResources,
    entry: (id) => foremost(draft.get(id), (node) => isRunningOn(situation, id, node)),
    stateOn: (id, node) => localOf(situation, id, node).state,
  };
}

/**
 * Returns what a node reports about a resource; `unknown` if the node has not applied the current
 * decisions yet.
 */
export function localOf(
  situation: Situation,
  id: ResourceId,
  node: NodeId,
): { readonly state: LocalState | "unknown"; readonly why: string } {
  const report = situation.report(node);
  return report === null ? { state: "unknown", why: "" } : stateIn(report, id);
}

/**
 * True if the node has applied the current decisions, and reports that no part of the resource is
 * running there.
 */
export function isGone(situation: Situation, id: ResourceId, node: NodeId): boolean {
  const { state } = localOf(situation, id, node);
  return state === "stopped" || state === "failed" || state === "invalid";
}

/**
 * What forbids moving a resource, so that the client gets the error at once rather than from the
 * manager later. The manager checks everything else. Pure.
 *
 * @module
 */
import { isResourceId, type ResourceId } from "../../base/id.ts";
import { perNode } from "../../base/instances.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { obstacleOn } from "../../explain/protection.ts";
import { isGuestId } from "../../ha/kinds.ts";
import { isCuredByMigration, type RuleBook } from "../../ha/mod.ts";
import type { NodeStatus, ResourceStatus } from "../../node/view.ts";

/** States in which a resource can be moved. */
const MOVABLE: readonly string[] = ["started", "request_start"];
/** States in which a resource neither runs on its node nor is about to. */
const AT_REST: readonly string[] = ["stopped", "error", "recovery"];

type Place = Pick<ResourceStatus, "node" | "state" | "instances">;

/** What the rules about leaders are checked against. */
interface Placement {
  readonly rules: RuleBook;
  placeOf(id: ResourceId): Place | null | undefined;
}

export function mustAcceptResources({ name, state }: NodeStatus): void {
  // This node cannot reach an `isolated` one, but the manager may still be in contact with it.
  if (state === "online" || state === "isolated") return;
  const how = state === "maintenance" ? "in maintenance" : state;
  throw new ProblemError("ha.node-unfit", `"${name}" is ${how}`);
}

/** Throws if `node` lacks something that the resource or its group needs, before anything stops. */
export function mustBeReady(
  resource: Pick<ResourceStatus, "id" | "protection">,
  node: string,
): void {
  const obstacle = resource.protection?.obstacles?.find((each) => each.node === node);
  if (obstacle !== undefined && isCuredByMigration(obstacle)) return;
  const why = obstacleOn(resource, node);
  if (why !== null) throw new ProblemError("ha.not-ready", why);
}

/** Throws if a resource, or a running member of its group, follows one that keeps it from `node`. */
export function mustSuitLeaders(id: string, node: string, placement: Placement): void {
  const { rules, placeOf } = placement;
  if (!isResourceId(id) || placeOf(id)?.node === node) return;
  const group = rules.together(id);
  for (const follower of group) {
    if (!MOVABLE.includes(placeOf(follower)?.state ?? "")) continue;
    const leaders = [
      ...rules.leaders(follower).filter(({ weight }) => weight === null),
      // To need a resource that has instances is to need the one on the same node.
      ...rules.before(follower).filter((each) => each.strict && placeOf(each.id)?.instances)
        .map(({ id: leader, by }) => ({ leader, by, affinity: "positive" })),
    ];
    for (const { leader, by, affinity } of leaders) {
      const state = stateOn(placeOf(leader), node);
      const isAllowed = affinity === "positive" ? state === "started" : AT_REST.includes(state);
      if (isAllowed || group.includes(leader)) continue;
      const why = affinity === "positive"
        ? `rule "${by}" allows "${follower}" to run only where "${leader}" is running, and that ` +
          `is not running on ${node}`
        : `rule "${by}" keeps "${follower}" away from "${leader}", which is on ${node}`;
      throw new ProblemError("ha.cannot-move", why);
    }
  }
}

function stateOn(place: Place | null | undefined, node: string): string {
  return perNode(place ? [place] : []).find((each) => each.node === node)?.state ?? "stopped";
}

/** Throws if the state of a resource, or a strict rule, keeps it from moving to `node`. */
export function mustBeMovable(
  { id, wanted, state, reason, instances, node: holder }: Pick<
    ResourceStatus,
    "id" | "wanted" | "state" | "reason" | "instances" | "node"
  >,
  node: string,
  rules: RuleBook,
): void {
  if (instances !== undefined) {
    const why = `"${id}" has instances, which do not move; to choose their nodes, add a strict ` +
      "node-affinity rule";
    throw new ProblemError("ha.cannot-move", why);
  }
  // A stopped virtual machine or Proxmox VE container can always be moved, because only its
  // configuration is reassigned to the other node.
  const isOwned = isGuestId(id) && wanted !== "ignored" && state === "stopped";
  if (!isOwned && (wanted !== "started" || !MOVABLE.includes(state))) {
    const way = state === "freeze"
      ? `; if it stays off, run pentad node confirm-dead ${holder}`
      : "";
    const why = wanted === "started"
      ? `"${id}" is in state ${state}: ${reason}${way}`
      : `the wanted state of "${id}" is ${wanted}`;
    throw new ProblemError("ha.cannot-move", why);
  }
  const closed = isResourceId(id) &&
    rules.bound(id).nodeRules.find(({ nodes }) => !nodes.has(node));
  if (!closed) return;
  const names = [...closed.nodes.keys()].join(", ");
  throw new ProblemError(
    "ha.cannot-move",
    `rule "${closed.id}" allows "${id}" to run only on ${names}`,
  );
}

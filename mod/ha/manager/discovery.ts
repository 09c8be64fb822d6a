/**
 * Locates running resources for which the manager has no decision yet, either because they are new
 * or because its decisions were lost.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { nameOf } from "../../base/cluster/cluster.ts";
import { type Reason, reason } from "../../base/reason.ts";
import type { Millis } from "../../base/time.ts";
import type { Draft } from "./plan_state.ts";
import { isLeaseless } from "./eligibility.ts";
import { isLongSilent } from "./node_plan.ts";
import { wantedNow } from "../files/resources.ts";
import type { Situation } from "./plan_input.ts";
import type { ServiceEntry } from "../files/manager_status.ts";
import { maybeStray } from "../node/unmanaged.ts";
import { DOWN } from "../ordering/gate.ts";
import { stateIn, toldIn } from "../wire.ts";

const BLANK: ServiceEntry = {
  ...{ state: "stopped", node: null, target: null, home: null, tried: [], why: null },
};

/**
 * Adds resources that run without a decision of the manager to the draft of the plan. The plan then
 * decides on each of them in turn. Ignored resources are included: by the time they are managed
 * again, their node may be unreachable, and nothing else would show that they run there.
 */
export function adopt(situation: Situation, draft: Draft): void {
  const { definitions, status } = situation;
  for (const { id } of definitions.resources.values()) {
    if (status.services.has(id)) continue;
    const there = found(situation, draft, id);
    if (there?.state === "started") draft.set(id, there);
  }
}

/**
 * Returns the first entry of a resource that the manager has not decided about yet: `started` on
 * the node that reports that the resource runs there, or else `stopped`. Returns null while a node
 * in an unknown state may be running the resource.
 */
export function found(situation: Situation, draft: Draft, id: ResourceId): ServiceEntry | null {
  const { spec, status } = situation;
  const former = situation.definitions.resources.get(id)?.former;
  for (const { id: node } of spec.members) {
    const report = situation.present(node);
    // While a former manager may still run on another node, nothing is decided; see `strayOf`.
    if (former !== undefined) break;
    if (report === null || stateIn(report, id).state === "stopped") continue;
    if (draft.nodes.get(node)?.state !== "online") continue;
    const why = reason("ha.adopted", { id, node: nameOf(spec, node) });
    return { ...BLANK, state: "started", node, why };
  }
  const isKnown = (node: NodeId) =>
    status.nodes.has(node) || draft.nodes.has(node) || isLongSilent(situation, node);
  const known = spec.members.every(({ id: node }) => {
    const { unguarded = false, state } = draft.nodes.get(node) ?? {};
    // A node that may run resources without a lease must report first: neither its silence nor a
    // decision about it shows that it runs nothing.
    if (unguarded && state !== "dead") return situation.present(node) !== null;
    return isKnown(node);
  });
  if (!known) return null;
  const resource = situation.definitions.resources.get(id);
  if (strayOf(situation, draft, id) === "unseen") return null;
  return resource?.wanted === "started" ? BLANK : { ...BLANK, why: wantedNow(id, resource) };
}

/**
 * How long nodes may take to check whether a resource already runs there before the resource's
 * entry says which node has not answered.
 */
export const LOOK_WAIT_MS: Millis = 120_000;
/**
 * Like {@link LOOK_WAIT_MS}, for a resource with a former manager; shorter, because an
 * administrator is waiting.
 */
const FORMER_WAIT_MS: Millis = 5000;

/**
 * For a resource that is to be placed, returns the node on which it already runs because it was
 * started outside of pentad; null if there is none. While it is not known whether the resource runs
 * on some node, returns `unseen`, or after {@link LOOK_WAIT_MS} the reason, without a node. If the
 * resource has a former manager, every node must first have reported that the former manager has
 * stopped there.
 */
export function strayOf(
  situation: Situation,
  draft: Draft,
  id: ResourceId,
): { readonly node: NodeId | null; readonly because: Reason } | "unseen" | null {
  const { definitions, spec, present } = situation;
  if (!maybeStray(definitions.resources.get(id))) return null;
  const former = definitions.resources.get(id)?.former;
  let unseen: string | null = null;
  let there: { readonly node: NodeId; readonly because: Reason } | null = null;
  for (const { id: node, name, role } of spec.members) {
    const report = present(node);
    const told = report === null ? undefined : toldIn(report, id);
    // A resource that is stopping still runs, and its stop may fail.
    if (told !== undefined && !DOWN.has(told.state) && draft.isOnline(node)) {
      there ??= { node, because: reason("ha.adopted", { id, node: name }) };
      if (former === undefined) return there;
    }
    if (told !== undefined || role !== "voter") continue;
    // A node without a lease cannot take over a resource, so it does not check whether it runs any.
    const looks = report === null
      ? draft.nodes.get(node)?.state !== "dead" && !isLongSilent(situation, node)
      : report.departure === "none" && !isLeaseless(situation, node);
    if (looks) unseen ??= name;
  }
  if (unseen === null) return there;
  const waitMs = former === undefined ? LOOK_WAIT_MS : FORMER_WAIT_MS;
  if (situation.unseenFor(id) < waitMs) return "unseen";
  const why = former === undefined
    ? `"${unseen}" has not reported whether the resource is already running there; see that node's log`
    : `${former} may still be running on "${unseen}"; see that node's log`;
  return { node: null, because: reason("ha.no-node", { id, why }) };
}

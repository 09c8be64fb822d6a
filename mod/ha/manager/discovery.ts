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
import { hasEndedOn } from "./proofs.ts";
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
 * Adds resources that are running but have no entry in `ha/manager_status` to the manager's draft
 * plan, where they are then handled like any other. This includes resources whose wanted state is
 * `ignored`: by the time they are managed again, their node may be unreachable, and there would be
 * no other record that they are running there.
 */
export function adopt(situation: Situation, draft: Draft): void {
  const { definitions, status } = situation;
  for (const { id, instances } of definitions.resources.values()) {
    if (status.services.has(id) || instances !== undefined) continue;
    const there = found(situation, draft, id);
    if (there?.state === "started") draft.set(id, there);
  }
}

/**
 * Returns the initial entry for a resource that is not in `ha/manager_status` yet: `started` on
 * the node that reports that the resource runs there, or else `stopped`. Returns null while a node
 * in an unknown state may be running the resource.
 */
export function found(situation: Situation, draft: Draft, id: ResourceId): ServiceEntry | null {
  const { spec, status } = situation;
  const former = situation.definitions.resources.get(id)?.former;
  for (const { id: node } of spec.members) {
    const report = situation.present(node);
    // A resource that is being adopted from another cluster manager must wait until that cluster
    // manager has stopped on every node; `strayOf` checks this.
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
    // A node that may run resources without a lease must report first: unless it is proven dead,
    // only its own report can show that it is not running the resource.
    if (unguarded && state !== "dead") return situation.present(node) !== null;
    return isKnown(node);
  });
  if (!known) return null;
  const resource = situation.definitions.resources.get(id);
  if (strayOf(situation, draft, id) === "unseen") return null;
  return resource?.wanted === "started" ? BLANK : { ...BLANK, why: wantedNow(id, resource) };
}

/**
 * How long the manager waits for all nodes to report whether they are already running a resource
 * before it shows users which node has not answered.
 */
export const LOOK_WAIT_MS: Millis = 120_000;
/**
 * For a resource that is being adopted from another cluster manager, how long the manager waits for
 * all nodes to report on it before it shows users which node has not answered. The time is short,
 * because an administrator is waiting.
 */
const FORMER_WAIT_MS: Millis = 5000;

/**
 * For a resource that is to be placed, returns the node on which it already runs because it was
 * started outside of pentad; null if there is none. While some node has not reported whether it is
 * running the resource, returns `unseen`; after {@link LOOK_WAIT_MS}, returns a reason that names
 * that node instead. If the resource is being adopted from another cluster manager, every node must
 * first report that the other cluster manager has stopped there.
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
    // Count a resource that is stopping on a node as still running there, because the stop may
    // fail.
    if (told !== undefined && !DOWN.has(told.state) && draft.isOnline(node)) {
      there ??= { node, because: reason("ha.adopted", { id, node: name }) };
      if (former === undefined) return there;
    }
    if (told !== undefined || role !== "voter") continue;
    // Do not wait for a node without a lease to report whether the resource is already running
    // there: it could not take the resource over, so it never checks.
    const looks = report === null
      ? draft.nodes.get(node)?.state !== "dead" && !isLongSilent(situation, node) &&
        !hasEndedOn(situation, draft.nodes, { id, node })
      : report.departure === "none" && !isLeaseless(situation, node);
    if (looks) unseen ??= name;
  }
  if (unseen === null) return there;
  const because = whyUnseen(situation, id, unseen);
  return because === null ? "unseen" : { node: null, because };
}

/**
 * Returns the reason to show for a resource that waits until the node `unseen` has looked for it;
 * null as long as that wait is normal.
 */
export function whyUnseen(situation: Situation, id: ResourceId, unseen: string): Reason | null {
  const former = situation.definitions.resources.get(id)?.former;
  const waitMs = former === undefined ? LOOK_WAIT_MS : FORMER_WAIT_MS;
  if (situation.unseenFor(id) < waitMs) return null;
  const why = former === undefined
    ? `"${unseen}" has not reported whether the resource is already running there; see that node's log`
    : `${former} may still be running on "${unseen}"; see that node's log`;
  return reason("ha.no-node", { id, why });
}

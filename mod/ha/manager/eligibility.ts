/**
 * Decides which nodes cannot take resources now, and which nodes strict rules exclude for a
 * resource.
 *
 * @module
 */
import { type Member, memberOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { DOUBTFUL, UNABLE } from "../agents/agent_driver.ts";
import { needsStandby } from "../node/standby.ts";
import { type Draft, willBeOn } from "./plan_state.ts";
import type { NodeRule } from "../rules/rules.ts";
import type { Situation } from "./plan_input.ts";
import { stateIn, STOPPED, toldIn } from "../wire.ts";

/**
 * Returns why a node cannot take resources now, as a phrase that follows the node's name; null if
 * it can. If `kept` is true, maintenance does not exclude the node, because it already has the
 * resource and no other node may run it.
 */
export function unfit(
  situation: Situation,
  draft: Draft,
  node: NodeId,
  kept = false,
): string | null {
  const entry = draft.nodes.get(node);
  const report = situation.present(node);
  if (entry?.state !== "online" || report === null) return "is not online";
  // A node without a vote cannot start resources: it needs a lease for that, and a lease requires a
  // majority of votes that includes the node's own.
  if (memberOf(situation.spec, node)?.role !== "voter") return "has no vote yet";
  if (isLeaseless(situation, node)) return "does not hold its lease";
  if (entry.maintenance && !kept) return "is in maintenance";
  return entry.shutdown !== null || report.departure !== "none" ? "is shutting down" : null;
}

/**
 * Returns why a node cannot start this resource now, although it could take others, as a phrase
 * that follows the node's name; null if nothing is known to prevent it.
 */
export function unable(
  { definitions, present }: Pick<Situation, "definitions" | "present">,
  id: ResourceId,
  node: NodeId,
): string | null {
  const report = present(node);
  if (report === null || !needsStandby(definitions.resources.get(id)?.action)) return null;
  const told = toldIn(report, id);
  if (told === undefined) return "has not yet reported whether it can run the resource";
  const isUnable = told.state === "stopped" && told.why.startsWith(UNABLE);
  return isUnable ? `cannot run it: ${told.why.slice(UNABLE.length)}` : null;
}

/**
 * Returns why a node might be unable to start a resource, as a phrase that follows the node's name;
 * null if no such problem is known. This is only a warning: the node remains eligible.
 */
export function doubt(
  { present }: Pick<Situation, "present">,
  id: ResourceId,
  node: NodeId,
): string | null {
  const report = present(node);
  const { state, why } = report === null ? STOPPED : stateIn(report, id);
  const isDoubtful = state === "stopped" && why.startsWith(DOUBTFUL);
  return isDoubtful ? `may be unable to run it: ${why.slice(DOUBTFUL.length)}` : null;
}

/**
 * True if the node is sending heartbeats but has held no lease for as long as it takes to declare a
 * silent node down.
 */
export function isLeaseless({ mode, leaseless, timing }: Situation, node: NodeId): boolean {
  return mode === "armed" && leaseless(node) >= timing.deadMs;
}

/**
 * The members that can take resources now. The result is needed often, so it is cached for the plan
 * being computed.
 */
export function fitMembers(situation: Situation, draft: Draft): readonly Member[] {
  const known = FIT.get(draft);
  if (known?.situation === situation) return known.members;
  const members = situation.spec.members.filter(({ id }) => unfit(situation, draft, id) === null);
  FIT.set(draft, { situation, members });
  return members;
}

const FIT = new WeakMap<Draft, {
  readonly situation: Situation;
  readonly members: readonly Member[];
}>();

/** Why a resource is not allowed on a node: the name of the strict rule, and an explanation. */
export interface Closed {
  readonly rule: string;
  readonly why: string;
}

/**
 * Returns a function that tells whether a strict rule excludes a node for a resource, and for all
 * resources that must stay together with it. If `when` is `now`, a node is excluded as long as a
 * conflicting resource may still be running there. If it is `then`, a node is excluded only if a
 * conflicting resource will be there once all pending moves have completed.
 */
export function closedTo(
  situation: Situation,
  draft: Draft,
  { id, when }: { readonly id: ResourceId; readonly when: "now" | "then" },
): (node: { readonly id: NodeId; readonly name: string }) => Closed | null {
  const { nodeRules, apart } = situation.rules.bound(id);
  if (nodeRules.length === 0 && apart.length === 0) return open;
  const taken = new Map<NodeId, Closed>();
  const group = situation.rules.group(id);
  for (const rule of apart) {
    for (const partner of rule.resources) {
      if (partner === id || (group !== null && situation.rules.group(partner) === group)) continue;
      const closed = { rule: rule.id, why: `it must not run on the same node as ${partner}` };
      const places = when === "now"
        ? placesOf(situation, draft, partner)
        : [willBeOn(draft.get(partner))];
      for (const node of places) if (node !== null) taken.set(node, closed);
    }
  }
  return ({ id: node, name }) => {
    const rule = nodeRules.find(({ nodes }) => !nodes.has(name));
    if (rule !== undefined) return { rule: rule.id, why: `it may run only on ${namesOf(rule)}` };
    return taken.get(node) ?? null;
  };
}

function open(): null {
  return null;
}

/** Returns every node on which the resource runs, may still be running, or will run. */
function placesOf(situation: Situation, draft: Draft, id: ResourceId): (NodeId | null)[] {
  const entry = draft.get(id);
  if (entry === undefined) return [];
  switch (entry.state) {
    case "stopped":
      return [];
    case "relocate":
      return [entry.node, entry.target];
    case "recovery":
    case "error": {
      // The resource may still run on its node unless the node reports otherwise.
      const report = entry.node === null ? null : situation.report(entry.node);
      const state = report === null ? "running" : stateIn(report, id).state;
      return state === "stopped" || state === "failed" ? [] : [entry.node];
    }
    default:
      return [entry.node];
  }
}

function namesOf({ nodes }: NodeRule): string {
  return [...nodes.keys()].join(", ");
}

/** Phrases that tell the user when a silent node's resources will be taken over. @module */
import {
  inTime,
  outlookText,
  type ProofAhead,
  takeoverText,
} from "../base/cluster/death_outlook.ts";
import { firstOf } from "../base/text/first_of.ts";
import type { NodeStatus } from "../node/view.ts";

/**
 * Matches the text that is shown for a former member whose real name is no longer known, for
 * example `node 3`.
 */
export const FORMER = /^node (\d+)$/;

/** Maximum number of resources that are named as leaving sooner. */
const NAMED_MAX = 3;

/**
 * Returns the `confirm-dead` argument for a node: its name, or `3` for a former member that is
 * shown as `node 3`.
 */
export function wordOf(name: string): string {
  return FORMER.exec(name)?.[1] ?? name;
}

/**
 * Describes when other nodes will take over the resources of a node, such as `within 37 s` or
 * `only after its death is confirmed`.
 */
export function whenTaken(node: NodeStatus): string {
  return takeoverText(proofsOf(node)) + soonerText(node);
}

/**
 * Like {@link whenTaken}, but adds what an administrator can do if waiting does not help.
 */
export function outlookOf(node: NodeStatus): string {
  return outlookText(proofsOf(node), wordOf(node.name)) + soonerText(node);
}

/** True if waiting will never prove a silent node's death. */
export function needsConfirmation(node: NodeStatus): boolean {
  return proofsOf(node).length === 0;
}

/** Names the resources that leave the node before its death is proven; else an empty text. */
function soonerText(node: NodeStatus): string {
  const deadInMs = proofsOf(node).find(({ proof }) => proof !== "storage")?.in_ms ?? Infinity;
  const sooner = node.own_proofs?.filter(({ in_ms }) => in_ms < deadInMs) ?? [];
  if (sooner.length === 0) return "";
  const lastMs = Math.max(...sooner.map(({ in_ms }) => in_ms));
  return ` (${firstOf(sooner.map(({ id }) => id), NAMED_MAX)} ${inTime(lastMs)})`;
}

/**
 * Returns the ways in which a node's death can still be proven. Older daemons report only
 * `dead_in_ms`, the time until the node's silence alone proves its death.
 */
function proofsOf({ proofs, dead_in_ms: waitMs }: NodeStatus): readonly ProofAhead[] {
  return proofs ?? (waitMs === null ? [] : [{ proof: "wait", in_ms: waitMs }]);
}

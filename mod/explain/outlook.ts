/** Phrases that tell the user when a silent node's resources will be taken over. @module */
import { outlookText, type ProofAhead, takeoverText } from "../base/cluster/death_outlook.ts";
import type { NodeStatus } from "../node/view.ts";

/**
 * Matches the text that is shown for a former member whose real name is no longer known, for
 * example `node 3`.
 */
export const FORMER = /^node (\d+)$/;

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
  return takeoverText(proofsOf(node));
}

/**
 * Like {@link whenTaken}, but adds what an administrator can do if waiting does not help.
 */
export function outlookOf(node: NodeStatus): string {
  return outlookText(proofsOf(node), wordOf(node.name));
}

/**
 * Returns the ways in which a node's death can still be proven. Older daemons report only
 * `dead_in_ms`, the time until the node's silence alone proves its death.
 */
function proofsOf({ proofs, dead_in_ms: waitMs }: NodeStatus): readonly ProofAhead[] {
  return proofs ?? (waitMs === null ? [] : [{ proof: "wait", in_ms: waitMs }]);
}

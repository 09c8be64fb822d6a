/** Facts derived from a status document: which nodes are present, and which votes count. @module */
import { type ProfileName, profileNamed } from "../base/timing.ts";
import type { StatusDocument } from "../node/view.ts";

/**
 * Returns the number of votes that the witness can contribute if a node fails; 0 if the witness is
 * not healthy.
 */
export function witnessVotes({ votes, nodes, streams }: StatusDocument): number {
  const isWell = streams.some(({ name, state }) => name === "storage" && state === "ok");
  const all = nodes.reduce((sum, { vote }) => sum + vote, 0);
  return isWell ? Math.max(0, votes.expected - all) : 0;
}

/** True if a node in this state is reachable and is not about to stop. */
export function isThere(state: string): boolean {
  return state === "online" || state === "maintenance";
}

/**
 * Returns the online nodes that do not exchange heartbeats with the node `name` in both directions.
 * This can happen briefly after `name` restarts, because some nodes hear from it a few heartbeats
 * later than the node that produced the status document.
 */
export function outOfTouch({ nodes }: Pick<StatusDocument, "nodes">, name: string): string[] {
  const heard = nodes.find((node) => node.name === name)?.touches ?? [];
  return nodes.filter((other) =>
    other.name !== name && isThere(other.state) &&
    !(heard.includes(other.name) && other.touches.includes(name))
  ).map((other) => other.name);
}

/** The timing profile of the cluster. */
export function profileOf({ cluster }: Pick<StatusDocument, "cluster">): ProfileName {
  return profileNamed(cluster?.profile);
}

/** Facts derived from a status document: which nodes are present, and which votes count. @module */
import { type ProfileName, profileNamed, timingOf } from "../base/timing.ts";
import type { StatusDocument } from "../node/view.ts";
import { isThere } from "../node/votes.ts";

/**
 * How many missing heartbeats can be attributed to occasional packet loss. A node that has missed
 * more is probably down.
 */
export const LOST_BEATS = 3;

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

/**
 * True if every node has either been heard from or is known to be down. `isLate` is true once the
 * caller has waited for the dead time: missing contact is then a fault, not a delay.
 */
export function isSettled(status: StatusDocument, isLate: boolean): boolean {
  return overdue(status).length === 0 && (isLate || !lacksContact(status));
}

/** True if a node that may be alive does not yet exchange heartbeats with all the others. */
function lacksContact({ nodes }: StatusDocument): boolean {
  return nodes.some(({ name, state }) =>
    isThere(state)
      ? outOfTouch({ nodes }, name).length > 0
      : state === "unknown" || state === "isolated"
  );
}

/**
 * Returns the nodes that count as present although several of their heartbeats are missing. Each
 * will soon either be heard from again or be considered down.
 */
function overdue(status: StatusDocument): string[] {
  const { beatMs } = timingOf(profileOf(status));
  const there = status.nodes.filter(({ state }) =>
    ["online", "maintenance", "stopping"].includes(state)
  );
  return there.filter(({ silent_ms }) => (silent_ms ?? 0) > LOST_BEATS * beatMs)
    .map(({ name }) => name);
}

/**
 * The allowed transitions between the states that the manager assigns to resources and nodes. The
 * runs of `crowd.ts` are checked against them, and each transition occurs in a scenario
 * (`tests/sim/turns_test.ts`).
 *
 * @module
 */
import type { ManagerStatus, ServiceEntry } from "../../../../mod/ha/mod.ts";

/**
 * The state that the manager has assigned to a resource. `forgotten` means that the manager's
 * status does not list the resource, or no longer does.
 */
export type Turned = ServiceEntry["state"] | "forgotten";

/**
 * The states that may follow each state of a resource, unless the manager's status itself is lost.
 */
export const TURNS: Readonly<Record<Turned, readonly Turned[]>> = {
  forgotten: ["started", "stopped"],
  stopped: ["started", "forgotten"],
  // The manager never assigns this state. Users see it instead of `started` until the resource is
  // running.
  request_start: [],
  started: ["request_stop", "relocate", "fence", "freeze", "error"],
  request_stop: ["stopped", "forgotten"],
  relocate: ["started", "stopped", "request_stop", "fence"],
  fence: ["started", "request_stop", "recovery", "stopped", "forgotten"],
  recovery: ["started", "stopped", "forgotten"],
  freeze: ["started", "recovery", "stopped", "forgotten"],
  error: ["stopped", "started", "forgotten"],
};

/** The states that may follow each state of a node. */
export const NODE_TURNS = {
  online: ["fence"],
  fence: ["online", "dead"],
  dead: ["online"],
} as const;

/** Describes the first transition that is not allowed; null if there is none. */
export function leap(before: ManagerStatus, after: ManagerStatus): string | null {
  for (const id of new Set([...before.services.keys(), ...after.services.keys()])) {
    if (before.services.get(id)?.instances ?? after.services.get(id)?.instances) continue;
    const from = before.services.get(id)?.state ?? "forgotten";
    const to = after.services.get(id)?.state ?? "forgotten";
    // Two transitions at once: the manager finds a running resource that its status does not list,
    // adopts it as `started`, and decides to stop it.
    if (from === "forgotten" && to === "request_stop") continue;
    if (from !== to && !TURNS[from].includes(to)) return `${id} went from ${from} to ${to}`;
  }
  for (const [node, { state: from }] of before.nodes) {
    const to = after.nodes.get(node)?.state ?? from;
    const turns: readonly string[] = NODE_TURNS[from];
    if (from !== to && !turns.includes(to)) return `node ${node} went from ${from} to ${to}`;
  }
  return null;
}

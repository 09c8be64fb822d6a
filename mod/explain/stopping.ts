/** Whether the cluster can spare a node, and whether that node is empty, or back. Pure. @module */
import { perNode } from "../base/instances.ts";
import { ProblemError } from "../base/problem/problem.ts";
import { spelledIn } from "../base/text/node_names.ts";
import type { NodeStatus, ResourceStatus, StatusDocument } from "../node/view.ts";
import { isThere, votesWithout } from "../node/votes.ts";
import { findUnmanaged, strandedOn, strandedText } from "./protection.ts";
import type { SimulationDocument, SimulationRequest } from "./simulation.ts";
import { outOfTouch } from "./standing.ts";

/** How many seconds a clean shutdown is assumed to take when simulating a node's power-off. */
const GONE_SECONDS = 30;
/** States in which a resource is not running on its node. */
const AT_REST: readonly string[] = ["stopped", "error", "recovery", "unknown"];
/** Time for a node to be drained, for the slow firmware of a large server, and for the return. */
export const REBOOT_MS = 1_800_000;

/** Returns the member with this name; throws `ha.no-such-node` if there is none. */
export function nodeNamed({ nodes }: Pick<StatusDocument, "nodes">, name: string): NodeStatus {
  const names = nodes.map((member) => member.name);
  const found = nodes[names.indexOf(spelledIn(names, name) ?? "")];
  if (found !== undefined) return found;
  throw new ProblemError(
    "ha.no-such-node",
    `there is no node "${name.slice(0, 80)}"; the nodes are: ${names.join(", ")}`,
  );
}

/** True if the cluster already does without the node, so that stopping it changes nothing. */
export function isSpared(status: StatusDocument, name: string): boolean {
  return status.quorate && nodeNamed(status, name).state === "down";
}

/** Why the status alone shows that the cluster needs the node; null if it does not. */
export function whyNeeded(status: StatusDocument, name: string): string | null {
  if (isSpared(status, name)) return null;
  const { resources } = nodeNamed(status, name);
  if (status.ha.mode === "disarmed" && resources.length > 0) {
    return `HA is disarmed, so ${resources.join(", ")} would not start elsewhere`;
  }
  const { left, needed } = votesWithout(status, name);
  if (left >= needed) return null;
  return `the other nodes would have only ${left} of the ${needed} votes needed`;
}

/** Why, according to their verdicts, resources of the node would stay down; null if none would. */
export function whyStranded(status: StatusDocument, name: string): string | null {
  return isSpared(status, name)
    ? null
    : findUnmanaged(status) ?? strandedText(strandedOn(status, name));
}

/**
 * Says what keeps resources of the node from moving: a node that should take them, but is not
 * ready. Null if there is no such node, even if a rule or an absent node holds them back.
 */
export function whyUnready(status: StatusDocument, name: string, standby?: string): string | null {
  const isMeant = ({ node }: { readonly node: string }) => (standby ?? node) === node;
  return findUnmanaged(status) ?? strandedText(
    strandedOn(status, name).filter(({ protection }) => protection?.obstacles?.some(isMeant)),
  );
}

/** A clean shutdown of a node, as events for a simulation. */
export function stopEvents(node: string): SimulationRequest["events"] {
  return [
    { event: "shutdown", node, how: "poweroff" },
    { event: "delay", seconds: GONE_SECONDS },
    { event: "power", node, to: "off" },
  ];
}

/**
 * What the simulation of {@link stopEvents} has lost, compared with `status`; null if nothing. It
 * adds what is particular to a shutdown, such as its policy, to the verdicts.
 */
export function whatIsLost(
  status: StatusDocument,
  { quorate, resources }: Pick<SimulationDocument, "quorate" | "resources">,
): string | null {
  if (!quorate) return "the other nodes would have no quorum";
  // Resources that have failed on every node are down whether or not the node is stopped.
  const failed = new Set(
    status.resources.flatMap(({ id, state }) => state === "error" ? [id] : []),
  );
  const lost = resources.filter(({ id, wanted, runs }) => wanted && !runs && !failed.has(id));
  return lost.length === 0 ? null : `${lost.map(({ id }) => id).join(", ")} would not run anywhere`;
}

/** Names the resources that are still on a node, each with the reason; null if there are none. */
export function whyNotEmpty(resources: readonly ResourceStatus[], node: string): string | null {
  const left = perNode(resources).filter((each) =>
    each.node === node && !AT_REST.includes(each.state)
  );
  return left.length === 0 ? null : `still on "${node}": ${left.map(told).join("; ")}`;
}

/** What is known of a node before it restarts, so that its return can be recognized. */
export interface Outage {
  readonly node: string;
  readonly boot: string | null;
  /** The nodes that it was not in contact with. */
  readonly apart: readonly string[];
  /** The resources that should have been running, but were not. */
  readonly ailing: readonly string[];
}

export function outageOf(status: StatusDocument, node: string): Outage {
  const { name, boot } = nodeNamed(status, node);
  const ailing = status.resources.filter(isAiling).map(({ id }) => id);
  return { node: name, boot, apart: outOfTouch(status, name), ailing };
}

/** What is missing until a node has restarted and the cluster is as healthy as before; null if nothing. */
export function whyNotBack(now: StatusDocument, before: Outage): string | null {
  const { name, boot, state } = nodeNamed(now, before.node);
  if (boot === before.boot) return `"${name}" is ${state}, and has not restarted yet`;
  if (!isThere(state)) return `"${name}" is ${state}`;
  // Its peers may need its vote while the next node reboots.
  const apart = outOfTouch(now, name).filter((other) => !before.apart.includes(other));
  if (apart.length > 0) return `"${name}" is back, but not in contact with ${apart.join(", ")} yet`;
  const excused = new Set(before.ailing);
  const ailing = now.resources.filter((each) => isAiling(each) && !excused.has(each.id));
  if (ailing.length > 0) return `"${name}" is back; ${ailing.map(told).join("; ")}`;
  return now.config.writable
    ? null
    : `"${name}" is back; the configuration is still read-only here`;
}

/**
 * Why a node that is back cannot stand in for the node `next` yet; null if it can. Its copies catch
 * up only after it has returned.
 */
export function whyNotStandby(now: StatusDocument, back: string, next: string): string | null {
  // A node of another version may never report its readiness.
  const isCurrent = nodeNamed(now, back).version === now.nodes.find(({ self }) => self)?.version;
  const unchecked = now.resources.find(({ node, protection }) =>
    node === next && protection?.code === "ha.protection-unknown" &&
    protection.cause !== "proof" && (protection.takeover_node ?? back) === back && isCurrent
  );
  const why = whyUnready(now, next, back) ?? unchecked?.protection?.reason ?? null;
  return why === null ? null : `"${back}" is back, but not ready: ${why}`;
}

function isAiling({ state, wanted }: ResourceStatus): boolean {
  return wanted === "started" && state !== "started";
}

function told({ id, state, reason }: ResourceStatus): string {
  return `${id} ${state}${reason === "" ? "" : ` (${reason})`}`;
}

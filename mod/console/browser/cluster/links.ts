/** Reads from the status how the lines between hosts are drawn. @module */
import type { NodeStatus, StatusDocument, StreamStatus } from "../../../node/view.ts";
import { isThere } from "../../../node/votes.ts";
import type { Shown } from "../ui/states.ts";

/** `unknown`: the node that serves the page hears neither end. */
export type LinkState = "ok" | "degraded" | "broken" | "unknown";

/** True if the node that serves the page exchanges heartbeats with a node in this state. */
export function isInContact(state: string): boolean {
  return isThere(state) || state === "stopping";
}

export function linkBetween(a: NodeStatus, b: NodeStatus, status: StatusDocument): LinkState {
  // What a silent node last said about its contacts is out of date.
  const heard = [a, b].filter(({ self, state }) => self || isInContact(state));
  if (heard.length === 0) return "unknown";
  const touches = (node: NodeStatus) => node.touches.includes(node === a ? b.name : a.name);
  if (!heard.every(touches) || [a, b].some(({ state }) => state === "down")) return "broken";
  const peer = a.self ? b : b.self ? a : null;
  if (peer === null) return "ok";
  if (!isInContact(peer.state) || peer.one_way) return "broken";
  const paths = [...status.lossy_paths ?? [], ...status.narrow_paths ?? []];
  const isWeak = peer.links_out.length > 0 || paths.some(({ node }) => node === peer.name);
  return isWeak ? "degraded" : "ok";
}

/** One stream between two hosts. That of storage goes through disks, and may outlive the network. */
export function streamBetween(
  ends: readonly [NodeStatus, NodeStatus],
  link: LinkState,
  { name, state }: StreamStatus,
): LinkState | "idle" {
  if (name !== "storage") return link === "ok" && state === "idle" ? "idle" : link;
  if (state === "idle") return "idle";
  const hasPulse = ({ self, disk_pulse_s: pulseS, silent_ms: silentMs }: NodeStatus) =>
    self || (pulseS !== null && silentMs !== null && 1000 * pulseS < silentMs / 2);
  if (link === "broken" && !ends.every(hasPulse)) return "broken";
  return link === "unknown" ? link : state === "failed" ? "broken" : "ok";
}

export function witnessState({ witness, nodes }: StatusDocument): Shown {
  const reached = witness?.reached_by ?? [];
  if (reached.length === 0) return { tone: "bad", text: "Not reached" };
  const voters = nodes.filter(({ vote, state }) => vote > 0 && isThere(state));
  return voters.every(({ name }) => reached.includes(name))
    ? { tone: "good", text: "Online" }
    : { tone: "warn", text: "Partly reached" };
}

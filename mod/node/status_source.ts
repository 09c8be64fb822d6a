/** The state of a running node, from which the status document is built. @module */
import type { ClusterSpec } from "../base/cluster/cluster.ts";
import type { BootId, NodeId } from "../base/id.ts";
import type { Instant } from "../base/time.ts";
import type { Board } from "./latest_facts.ts";
import type { NodeCore } from "./core.ts";

/**
 * The parts of a running node that are needed to build the status document; implemented by the
 * runtime.
 */
export interface StatusSource {
  readonly self: NodeId;
  readonly boot: BootId;
  readonly spec: ClusterSpec;
  readonly board: Board;
  readonly node: NodeCore;
  /** When this run of the node's daemon began. */
  readonly begun: Instant;
  now(): Instant;
}

/** True if this node is not receiving heartbeats from the member. */
export function isSilent({ board }: Pick<StatusSource, "board">, member: NodeId): boolean {
  const state = board.members.get(member)?.state ?? "unknown";
  return state === "down" || state === "unknown";
}

/** What the verdict on a resource says, and what it needs to know from outside this core. @module */
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import type { Shown } from "../manager/resource_view.ts";
import type { Situation } from "../manager/plan_input.ts";
import type { RestartCount } from "../policy/restarts.ts";

/** One reason why a takeover would not happen, or would fail. */
export interface Gap {
  /** A stable word for programs: an obstacle's cause, or one such as `quorum`. */
  readonly cause: string;
  readonly reason: string;
  readonly remedy: string;
  /** Set if the takeover may well work, but this node cannot tell. */
  readonly isUnknown?: true;
  /** Set if the resource would still run after a planned move. */
  readonly isSudden?: true;
}

/** A gap that concerns one of the nodes that could otherwise take over. */
export interface NodeGap extends Gap {
  readonly node: string;
}

export const VERDICT_CODES = [
  "ha.protected",
  "ha.unprotected",
  "ha.protection-unknown",
  "ha.pinned",
  "ha.not-running",
  "ha.unmanaged",
] as const;

/** Whether a resource survives the loss of its host. */
export interface Verdict extends Pick<Gap, "cause" | "reason" | "remedy"> {
  readonly code: (typeof VERDICT_CODES)[number];
  /** The group, or the first of the resources that must share a node. */
  readonly service: string;
  /** A node that could run it instead, whether or not the host's death could be proven. */
  readonly standby: string | null;
  /** From the loss of the host until the start elsewhere begins; null unless it is protected. */
  readonly outageMs: Millis | null;
  /** What the other nodes lack, even if one of them lacks nothing. */
  readonly obstacles: readonly NodeGap[];
  /** Why no other node could start it; present only while it waits for a silent node. */
  readonly stranded?: string;
}

/** What the other streams know. */
export interface Surroundings {
  /**
   * How long the cluster needs to prove a host dead, or why it could not act on its loss.
   * `acceptsStorage` is true if it is enough to lock the host out of the shared disks.
   */
  lossOf(host: NodeId, acceptsStorage: boolean): Millis | Gap;
  /** Why the other nodes would lose their leases together with this host; null if they would not. */
  leaseGap(host: NodeId): Gap | null;
  /** Why a node's copy of a resource's data will be of no use after `outageMs`; else null. */
  copyGap(id: ResourceId, node: string, outageMs: Millis): Gap | null;
}

/** Everything that a verdict rests on. */
export interface Grounds extends Surroundings {
  readonly situation: Situation;
  shown(id: ResourceId): Shown | undefined;
  restartsOf(id: ResourceId): readonly RestartCount[];
}

/** The resources on one host that must move together. */
export interface Service {
  readonly host: NodeId;
  /** Any of the members: rules and memory apply to all of them alike. */
  readonly id: ResourceId;
  readonly members: readonly ResourceId[];
}

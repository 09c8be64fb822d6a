/** What keeps a node from starting a resource. @module */
import type { NodeId, ResourceId } from "../../base/id.ts";

/** One reason why a start on a node would fail. */
export interface Obstacle {
  /** A stable word for programs, such as `unit-missing`. */
  readonly cause: string;
  /** A clause to which " on NODE" can be added, such as "nginx.service is missing". */
  readonly what: string;
  /** What to do on that node, as an imperative without a full stop. */
  readonly remedy: string;
  /**
   * Set if the resource waits while the obstacle lasts. Otherwise the node is still tried when the
   * resource would run nowhere, because a check may be wrong.
   */
  readonly isBinding?: true;
}

/** Whether a node could start a resource now. */
export type Readiness =
  | { readonly state: "ready" }
  | { readonly state: "not-ready"; readonly obstacles: readonly Obstacle[] }
  /** `why` is a phrase that follows the node's name. */
  | { readonly state: "unknown"; readonly why: string };

/** What the nodes have found out about their hosts, and what the records say about their data. */
export interface ReadinessFacts {
  obstacles(id: ResourceId, node: NodeId): readonly Obstacle[];
  /** Why a node without obstacles is not known to be ready, as a phrase that follows its name. */
  doubt(id: ResourceId, node: NodeId): string | null;
  /** The names of the replicated disks that a resource writes to. */
  disksOf?(id: ResourceId): readonly string[];
  /** The node that must release the data of a resource before another can use it; null if none. */
  soleOwnerOf?(id: ResourceId): string | null;
  /** Null if the node has reached this address on its present host, or does not test it. */
  reachDoubt?(id: ResourceId, node: NodeId): string | null;
}

/** The doubts about a node whose answer is outstanding. */
export const NOT_CHECKED = "has not checked yet";
export const NOT_REPORTED = "has not reported whether it is ready";

/** True for an obstacle that only means that a node's first answer is outstanding. */
export function isOutstanding({ cause }: Obstacle): boolean {
  return cause === "unreported" || cause === "check-pending";
}

/** The causes that say that a resource's data is not on a node. They are always binding. */
const DATA_CAUSES: readonly string[] = ["local-volume", "replica-missing", "data-missing"];
/** The causes that a migration removes, because it copies the guest's volumes. */
const CURED_BY_MIGRATION: readonly string[] = ["local-volume", "replica-missing", "replica-stale"];

export function isLackOfData({ cause }: Pick<Obstacle, "cause">): boolean {
  return DATA_CAUSES.includes(cause);
}

export function isCuredByMigration({ cause }: Pick<Obstacle, "cause">): boolean {
  return CURED_BY_MIGRATION.includes(cause);
}

/** A member that only adds a vote would get the definition, and could do nothing with it. */
export const NO_PROXMOX: Obstacle = {
  cause: "data-missing",
  what: "pentad does not serve Proxmox VE",
  remedy: "nothing, if that node is not meant for guests; else run pentad adopt /etc/pve",
  isBinding: true,
};

export const READY: Readiness = { state: "ready" };
export const NO_OBSTACLES: readonly Obstacle[] = [];

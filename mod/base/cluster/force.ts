/**
 * Forcing one node to continue alone: the administrator's request, and its possible cost.
 *
 * @module
 */
import type { NodeId, RequestId } from "../id.ts";

/** An administrator's request to let one node continue alone. */
export interface ForceOptions {
  /** False: change nothing, only report the cost. */
  readonly commit: boolean;
  readonly id: RequestId;
  readonly author: string;
  readonly reason: string;
  /** When the administrator made the request, in seconds since 1970. */
  readonly time: number;
}

/**
 * What the node knows before it continues alone: where its log ends, which voters answer, and what
 * may be lost.
 */
export interface ForceReport {
  /** Index of the last entry in the node's log. */
  readonly lastIndex: number;
  /** Term of the last entry in the node's log. */
  readonly lastTerm: number;
  /** The index up to which the node has applied its log. */
  readonly applied: number;
  /** The other voters. If any of them responds, this node should not continue alone. */
  readonly others: readonly {
    readonly node: NodeId;
    readonly name: string;
    readonly answers: boolean;
  }[];
  /** The replication set of the witness register and its term, as this node last read them. */
  readonly register: { readonly term: number; readonly set: readonly NodeId[] } | null;
  /** Sentences for the administrator, the most serious first. */
  readonly warnings: readonly string[];
}

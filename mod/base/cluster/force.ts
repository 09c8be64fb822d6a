/**
 * Forcing one node to continue alone: the administrator's request, and a report on the data that
 * may be lost.
 *
 * @module
 */
import { isNodeName, type NodeId, type RequestId } from "../id.ts";
import { type ClusterSpec, witnessVotes } from "./cluster.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

/** An administrator's request to let one node continue alone. */
export interface ForceOptions {
  /** False for a dry run, which only reports what might be lost if the node continued alone. */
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
  /**
   * The term and the replication set (the nodes that must store an entry for it to commit) that
   * this node last read from the witness.
   */
  readonly register: { readonly term: number; readonly set: readonly NodeId[] } | null;
  /** Sentences for the administrator, the most serious first. */
  readonly warnings: readonly string[];
}

/** Names a node that was removed by force, and the ID of the witness that has not recorded that. */
export const ELECTABLE_FILE = TREE_FILES.electable.path;

/**
 * Returns the node in that file. Once its witness votes in this cluster again, the leader replaces
 * the register, and the danger is over.
 */
export function findElectable(text: string, spec: ClusterSpec): string | null {
  const [name = "", witness] = text.trim().split(/\s+/, 2);
  const isReplaced = witnessVotes(spec) && spec.witness?.disk === witness;
  return isNodeName(name) && !isReplaced ? name : null;
}

/** The online members, as one node sees them. @module */
import type { NodeId } from "../id.ts";

/** The online members and their votes. */
export interface View {
  readonly epoch: number;
  /** Node ids in ascending order, this node included. */
  readonly online: readonly NodeId[];
  readonly present: number;
  readonly expected: number;
  readonly needed: number;
  readonly quorate: boolean;
  /** True if all online members report the same set of online members. */
  readonly installed: boolean;
  /**
   * An online voter that is better connected than this node: it can reach every node that this node
   * can, plus at least one more voter. The field is absent if there is none.
   */
  readonly wider?: NodeId;
}

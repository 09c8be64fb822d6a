/** The witness's Raft state, stored on the shared disk in a compare-and-swap register. @module */
import type { NodeId } from "../id.ts";

/**
 * The witness as a Raft voter without a log: a register on the shared disk that holds its vote and
 * the replication set. `set` names the nodes that must all store an entry before that entry is
 * committed.
 */
export interface WitnessRegister {
  /** Incremented by each write. A compare-and-swap specifies the version that it expects. */
  readonly version: number;
  readonly term: number;
  /** The node that the witness voted for in `term`; null if it has not voted. */
  readonly vote: NodeId | null;
  readonly subterm: number;
  readonly set: readonly NodeId[];
  readonly lastTerm: number;
  readonly lastIndex: number;
}

/**
 * Orderly shutdown of a node. Once nothing runs on it any more, it hands leadership to a voter
 * that holds the whole log, and stops campaigning, so that the others need no election timeout to
 * notice that it is gone. In a pair with a witness it first waits until the witness register names
 * both nodes again: if it named only this node, the other node could not lead while this node is
 * away.
 *
 * @module
 */
import { after, EPOCH, type Instant, NEVER } from "../../base/time.ts";
import { bestSuccessor, startTransfer } from "./leader_transfer.ts";
import type { Raft } from "./state.ts";

/**
 * How long a node that is shutting down tries to hand over leadership, in minimum election
 * timeouts. After that it stops, even if it is still the leader.
 */
const LIMIT_ELECTIONS = 6;

/**
 * Hands over leadership before this node stops. Does nothing until the node is told to stop.
 */
export class Leaving {
  readonly #raft: Raft;
  #asked = false;
  /**
   * True once no resource runs here any more. The node then tries to hand over leadership,
   * until `#until` at the latest.
   */
  #yielding = false;
  #until: Instant = EPOCH;

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /** Called when the node is told to stop. */
  onShutdown(): void {
    this.#asked = true;
    this.#raft.leaving = true;
  }

  /** Called when no resource runs here any more. */
  onEmpty(): void {
    if (!this.#asked) return;
    this.#yielding = true;
    this.#until = after(this.#raft.now, LIMIT_ELECTIONS * this.#raft.timing.electionMinMs);
  }

  /** Called after each event: hands over leadership, and reports when the node may stop. */
  tend(): void {
    const raft = this.#raft;
    if (!this.#yielding) return;
    if (raft.role !== "leader" || raft.now >= this.#until) {
      // If a leadership transfer is under way, do not let this node shut down until a new leader
      // has been elected.
      if (raft.leader !== null || raft.leadTransfer === null) this.#end();
      return;
    }
    if (raft.leadTransfer !== null) return;
    if (bestSuccessor(raft) === null) return this.#end();
    // Do not hand over leadership until the witness register lists both nodes as up to date;
    // otherwise the other node could not lead once this one has stopped. The register is updated as
    // soon as the other node has the whole log.
    if (raft.hasWitness && !raft.witness.shared) return;
    startTransfer(raft, null, (refused) => {
      if (refused !== null) this.#end();
    });
  }

  deadline(): Instant {
    return this.#yielding ? this.#until : NEVER;
  }

  #end(): void {
    if (!this.#yielding) return;
    this.#yielding = false;
    this.#raft.tell({ fact: "config.yielded" });
  }
}

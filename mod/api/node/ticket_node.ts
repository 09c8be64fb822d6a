/** A running node's interface for managing join tickets. @module */
import type { TicketState } from "../../base/cluster/ticket_state.ts";

/** A new join ticket, including the secret text that lets any host join the cluster. */
export interface NewTicket {
  readonly ticket: string;
  /** The ID that is shown in ticket lists and events. */
  readonly id: string;
}

/**
 * Manages join tickets; see `RunningNode.tickets`. A method that refuses a request throws a
 * ProblemError.
 */
export interface TicketNode {
  /** Creates a one-time ticket that is valid for `minutes`. */
  make(minutes: number): Promise<NewTicket>;
  /** The valid tickets that this node created; their secret text is not stored. */
  list(): readonly TicketState[];
  /** Revokes a ticket and returns its state before the revocation. */
  revoke(id: string): Promise<TicketState>;
}

/** The public state of a join ticket, without its secret. @module */
import type { Millis } from "../time.ts";

/**
 * A ticket that this node created. `open`: not used yet. `pending`: `node` has asked to join
 * but is not a member yet. `used`: `node` has joined.
 */
export interface TicketState {
  /** The first 8 hex digits of the ticket's id, as shown in events. */
  readonly id: string;
  readonly state: "open" | "pending" | "used";
  /** The name of the host that used the ticket; null if it is unused. */
  readonly node: string | null;
  readonly leftMs: Millis;
}

/**
 * The tickets that this node has issued: which are valid, and which host uses each. Pure.
 *
 * A member admits a host by sending it a welcome message; the first welcome uses up the ticket. A
 * host that did not receive its welcome (it crashed, or the network failed) repeats its join
 * request with the same ticket, name and addresses, and is welcomed again as the same member; any
 * other host with that ticket is refused. The ticket becomes invalid once the new member is heard
 * from, which proves that it has the cluster key, or is removed. Otherwise anybody who reads the
 * ticket later could repeat the join request, because name and addresses are not secret.
 *
 * @module
 */
import type { Member } from "../base/cluster/cluster.ts";
import type { TicketState } from "../base/cluster/ticket_state.ts";
import { type Problem, problem } from "../base/problem/problem.ts";
import { earliestOf, type Instant } from "../base/time.ts";
import type { Hello } from "./wire.ts";

/** Maximum number of valid tickets. */
const TICKETS_MAX = 64;

const SHORT_ID_DIGITS = 8;

/** The fields that a join request (`Hello`) and a member have in common. */
export type Machine = Pick<Hello, "name" | "links" | "peer">;

interface Ticket {
  readonly key: Uint8Array;
  readonly expires: Instant;
  /**
   * The name and addresses of the host that is using this ticket, as one string; null if the ticket
   * is unused.
   */
  usedBy: string | null;
  /**
   * True if the ticket can no longer be used to open a session; it is kept until it expires only so
   * that it still appears in the list of tickets.
   */
  isSpent: boolean;
}

export class OpenTickets {
  readonly #tickets = new Map<string, Ticket>();

  dropExpired(now: Instant): void {
    if (this.#tickets.size === 0) return;
    for (const [id, ticket] of this.#tickets) if (ticket.expires <= now) this.#tickets.delete(id);
  }

  /** When the next ticket expires. */
  deadline(): Instant {
    return earliestOf(this.#tickets, ({ expires }) => expires);
  }

  /**
   * Adds a ticket. If there are already {@link TICKETS_MAX}, the one that expires first is dropped.
   */
  add(id: string, key: Uint8Array, expires: Instant): void {
    if (this.#tickets.size >= TICKETS_MAX) {
      const [first] = [...this.#tickets].sort(([, a], [, b]) => a.expires - b.expires);
      if (first !== undefined) this.#tickets.delete(first[0]);
    }
    this.#tickets.set(id, { key, expires, usedBy: null, isSpent: false });
  }

  /** Returns a ticket's session key; null if the ticket is unknown, used up or expired. */
  keyOf(id: string, now: Instant): Uint8Array | null {
    const ticket = this.#tickets.get(id);
    return ticket !== undefined && !ticket.isSpent && ticket.expires > now ? ticket.key : null;
  }

  /** The tickets that have not expired and whose ID begins with `start`, in order of expiry. */
  states(members: readonly Member[], now: Instant, start = ""): TicketState[] {
    return [...this.#tickets].filter(([id, { expires }]) => expires > now && id.startsWith(start))
      .sort(([, a], [, b]) => a.expires - b.expires)
      .map(([id, { expires, usedBy, isSpent }]) => {
        const node = usedBy?.split(" ")[0] ?? null;
        const isUsed = isSpent || members.some(({ name }) => name === node);
        const state = node === null ? "open" : isUsed ? "used" : "pending";
        return { id: shortId(id), state, node, leftMs: expires - now };
      });
  }

  /** Why a ticket no longer admits any host; null if it is valid. */
  refusalOf(id: string): Problem | null {
    const ticket = this.#tickets.get(id);
    if (ticket === undefined) {
      return problem("join.bad-ticket", "the ticket has expired or was revoked");
    }
    return ticket.isSpent
      ? problem("join.bad-ticket", "a host has already joined with this ticket")
      : null;
  }

  /** True if the ticket `id` has been claimed by `host`. */
  isUsedBy(id: string, host: Machine): boolean {
    return this.#tickets.get(id)?.usedBy === hostText(host);
  }

  /** True if the ticket `id` has been claimed by a host other than `host`. */
  isUsedByOther(id: string, host: Machine): boolean {
    const usedBy = this.#tickets.get(id)?.usedBy ?? null;
    return usedBy !== null && usedBy !== hostText(host);
  }

  /** Claims the ticket `id` for `host`, so that no other host can join with it. */
  use(id: string, host: Machine): void {
    const ticket = this.#tickets.get(id);
    if (ticket !== undefined) ticket.usedBy = hostText(host);
  }

  /** Makes a ticket available again, because the host that used it did not become a member. */
  release(id: string): void {
    const ticket = this.#tickets.get(id);
    if (ticket !== undefined) ticket.usedBy = null;
  }

  /** Invalidates the tickets that these members joined with. */
  spend(members: readonly Member[]): void {
    if (members.length === 0) return;
    for (const ticket of this.#tickets.values()) {
      if (members.some((member) => hostText(member) === ticket.usedBy)) ticket.isSpent = true;
    }
  }

  /** Removes the tickets whose ID begins with `start`; returns their IDs. */
  remove(start: string): readonly string[] {
    const ids = [...this.#tickets.keys()].filter((each) => each.startsWith(start));
    for (const id of ids) this.#tickets.delete(id);
    return ids;
  }
}

/** The beginning of a ticket's ID, enough to tell tickets apart; the ID is not secret. */
export function shortId(id: string): string {
  return id.slice(0, SHORT_ID_DIGITS);
}

function hostText({ name, peer, links }: Machine): string {
  return `${name} ${peer} ${links.join()}`;
}

/**
 * The member's side of a join: admits new hosts, one per ticket.
 *
 * Tickets are kept in the daemon's memory, so a restart revokes all of them.
 *
 * @module
 */
import { type ClusterSpec, type Member, nameOf } from "../base/cluster/cluster.ts";
import { parseAddress } from "../base/address.ts";
import { toHex } from "../base/codec/bytes.ts";
import type { Core } from "../base/core.ts";
import type { KeyRing } from "../base/cluster/key_ring.ts";
import { Renewal } from "./renewal.ts";
import { isNodeName } from "../base/id.ts";
import { type Problem, problem } from "../base/problem/problem.ts";
import { formatReason, reason } from "../base/reason.ts";
import { equalSecrets } from "../base/codec/seal.ts";
import { after, earliest, type Instant } from "../base/time.ts";
import type { Fact, Outcome, Request } from "../streams.ts";
import type { TicketState } from "../base/cluster/ticket_state.ts";
import type { JoinEffect, JoinEvent, JoinOptions } from "./events.ts";
import { type Machine, OpenTickets, shortId } from "./open_tickets.ts";
import { PEERS_MAX, printTicket, ticketKey } from "./ticket.ts";
import { decodeHello, encodeAnswer, type Hello, JOIN_VERSION } from "./wire.ts";

/** Maximum number of joins in progress. */
const PENDING_MAX = 16;
/**
 * Length of a join ticket's ID in bytes; the ID is taken from the start of the ticket's random
 * bytes.
 */
const ID_BYTES = 16;

interface Pending {
  /** The session on which to reply to the joining host; null while the host is disconnected. */
  readonly session: number | null;
  readonly ticket: string;
  readonly hello: Hello;
}

/** Issues tickets and admits the hosts that use them. */
export class JoinCore implements Core<JoinEvent, JoinEffect> {
  readonly #options: JoinOptions;
  readonly #tickets = new OpenTickets();
  readonly #pending = new Map<string, Pending>();
  readonly #renewal: Renewal;
  #spec: ClusterSpec;
  #now: Instant;
  #next = 1;
  /** Text of the last join refusal that was logged, so that it is not logged twice in a row. */
  #denied = "";

  constructor(options: JoinOptions) {
    this.#options = options;
    const { self, boot, spec, clusterKey, otherKey = null, wall, startedAt } = options;
    this.#spec = spec;
    this.#now = startedAt;
    this.#renewal = new Renewal({ clusterKey, otherKey }, {
      self,
      boot,
      name: () => nameOf(this.#spec, self),
      time: () => wall.at(this.#now),
    });
  }

  /** The cluster keys that this node holds. */
  get keys(): KeyRing {
    return this.#renewal.ring;
  }

  step(event: JoinEvent, now: Instant): JoinEffect[] {
    this.#now = now;
    this.#tickets.dropExpired(now);
    switch (event.kind) {
      case "tick":
        return this.#renewal.onTick(now);
      case "fact":
        return this.#onFact(event.fact, now);
      case "keys-stored":
        return this.#onStored(event.ok, now);
      case "request":
        return this.#onRequest(event.request, now);
      case "session-frame":
        return this.#onHello(event.session, event.ticket, event.bytes);
      case "session-closed":
        // Keep the pending join when its session closes: the membership change may still be in
        // progress, and the host can ask for its outcome in a new session.
        for (const [tag, pending] of this.#pending) {
          if (pending.session === event.session) {
            this.#pending.set(tag, { ...pending, session: null });
          }
        }
        return [];
    }
  }

  deadline(): Instant {
    return earliest(this.#renewal.deadline(), this.#tickets.deadline());
  }

  /**
   * Returns the session key for the handshake with a host that joins with this ticket; null if the
   * ticket is unknown or no longer valid.
   */
  keyOf(ticket: string, now: Instant): Uint8Array | null {
    return this.#tickets.keyOf(ticket, now);
  }

  /** All tickets that have not expired, in order of expiry. */
  tickets(now: Instant): readonly TicketState[] {
    return this.#tickets.states(this.#spec.members, now);
  }

  /**
   * Called when the node's keys have been stored, or storing them has failed. Revokes all tickets
   * if the cluster key has changed: a key is renewed because an attacker may have it, and an
   * attacker who also has a ticket could use it to get the new key.
   */
  #onStored(ok: boolean, now: Instant): JoinEffect[] {
    const before = this.keys.clusterKey;
    const effects = this.#renewal.onStored(ok, now);
    return equalSecrets(before, this.keys.clusterKey) ? effects : [...effects, ...this.#end("")];
  }

  #onRequest(request: Request, now: Instant): JoinEffect[] {
    if (request.request === "join.revoke") return this.#revoke(request, now);
    return request.request === "join.invite" ? this.#invite(request, now) : [];
  }

  #revoke({ tag, id: start }: Extract<Request, { request: "join.revoke" }>, now: Instant) {
    const tickets = this.#tickets.states(this.#spec.members, now, start);
    const effects = this.#end(start);
    effects.push({ kind: "tell", fact: { fact: "join.revoked", tag, tickets } });
    return effects;
  }

  /**
   * Revokes the tickets whose ID begins with `start`. A host that is waiting for admission with
   * such a ticket is refused now and gets no key, even if the change that makes it a member is
   * committed later. A host that is already a member stays one.
   */
  #end(start: string): JoinEffect[] {
    const effects: JoinEffect[] = [];
    // Find the joins to cancel among the pending ones, not through the list of valid tickets: a
    // ticket may have expired since its host asked to join.
    for (const [waiting, { ticket, session, hello }] of this.#pending) {
      if (!ticket.startsWith(start)) continue;
      this.#pending.delete(waiting);
      effects.push(
        ...this.#refuse(session, hello, problem("join.bad-ticket", "the ticket was revoked")),
      );
    }
    for (const id of this.#tickets.remove(start)) {
      const because = reason("join.revoked", {});
      const text = `ticket=${shortId(id)}, revoked`;
      effects.push({ kind: "say", saying: { stream: "join", text, routine: false, because } });
    }
    return effects;
  }

  #invite(request: Extract<Request, { request: "join.invite" }>, now: Instant): JoinEffect[] {
    const id = toHex(request.secret.subarray(0, ID_BYTES));
    const secret = toHex(request.secret.subarray(ID_BYTES, ID_BYTES + 32));
    this.#tickets.add(id, ticketKey(secret), after(now, request.validMs));
    const self = this.#spec.members.find((member) => member.id === this.#options.self);
    const others = this.#spec.members.filter((member) => member !== self);
    const peers = [...(self ? [self] : []), ...others].slice(0, PEERS_MAX).map((member) =>
      member.peer
    );
    const ticket = printTicket({ cluster: this.#spec.id, id, secret, peers });
    return [
      {
        kind: "say",
        saying: {
          stream: "join",
          text: `ticket=${shortId(id)}, valid=${Math.round(request.validMs / 1000)}s`,
          routine: false,
          because: reason("join.invited", { ms: request.validMs }),
        },
      },
      { kind: "tell", fact: { fact: "join.ticket", tag: request.tag, ticket } },
    ];
  }

  #onFact(fact: Fact, now: Instant): JoinEffect[] {
    if (fact.fact === "config.applied") return this.#renewal.onApplied(fact, now);
    if (fact.fact === "heartbeat.member") {
      const { node, state } = fact.health;
      if (state === "online") {
        this.#tickets.spend(this.#spec.members.filter(({ id }) => id === node));
      }
      return [];
    }
    if (fact.fact === "config.spec") {
      const before = this.#spec.members;
      this.#spec = fact.spec;
      this.#tickets.spend(before.filter((member) => this.#memberLike(member) === undefined));
      return [];
    }
    if (fact.fact !== "config.outcome") return [];
    if (this.#renewal.onOutcome(fact.tag, fact.outcome, now)) return [];
    const pending = this.#pending.get(fact.tag);
    if (pending === undefined) return [];
    this.#pending.delete(fact.tag);
    return this.#onOutcome(pending, fact.outcome);
  }

  #onOutcome({ session, ticket, hello }: Pending, outcome: Outcome): JoinEffect[] {
    if (!outcome.ok) {
      // The membership change failed, so the ticket can be used again, unless the outcome is
      // unknown, or an earlier join request has already made the host a member.
      const isOpen = outcome.problem.code !== "config.unknown-outcome";
      if (isOpen && this.#memberLike(hello) === undefined) this.#tickets.release(ticket);
      return this.#refuse(session, hello, outcome.problem);
    }
    const member = this.#memberLike(hello);
    if (member === undefined) {
      return this.#refuse(
        session,
        hello,
        problem("join.refused", "another node removed the new member immediately"),
      );
    }
    return session === null ? [] : this.#welcome(session, member);
  }

  #onHello(session: number, ticket: string, bytes: Uint8Array): JoinEffect[] {
    const refusal = this.#tickets.refusalOf(ticket);
    const hello = decodeHello(bytes);
    if (refusal !== null) return this.#refuse(session, hello, refusal);
    if (hello === null) {
      return this.#refuse(
        session,
        hello,
        problem("join.refused", "the join request is malformed"),
      );
    }
    const fault = this.#fault(hello, ticket);
    if (fault !== null) return this.#refuse(session, hello, fault);
    const known = this.#memberLike(hello);
    if (known !== undefined && this.#tickets.isUsedBy(ticket, hello)) {
      return this.#welcome(session, known);
    }
    if (known !== undefined) {
      const why = `"${hello.name}" has already joined with another ticket: if that join never ` +
        `finished, retry it with the old ticket; otherwise, run pentad config member remove ` +
        `${hello.name} first`;
      return this.#refuse(session, hello, problem("join.refused", why));
    }
    // If the host resends its join request while its membership change is still in progress, reply
    // on the new session.
    for (const [tag, pending] of this.#pending) {
      if (pending.ticket !== ticket) continue;
      this.#pending.set(tag, { ...pending, session });
      return [];
    }
    const tag = `join:${this.#next++}`;
    // Tie the ticket to the host before the membership change is committed, so that two join
    // requests with the same ticket cannot both succeed.
    this.#tickets.use(ticket, hello);
    this.#pending.set(tag, { session, ticket, hello });
    const { name, links, peer } = hello;
    return [{
      kind: "ask",
      request: {
        request: "config.change-spec",
        tag,
        change: { change: "add-learner", name, links, peer },
      },
    }];
  }

  #fault(hello: Hello, ticket: string): Problem | null {
    if (hello.version !== JOIN_VERSION) {
      const why =
        `the new node uses version ${hello.version} of the join protocol, and this node uses version ${JOIN_VERSION}`;
      return problem("join.refused", why);
    }
    if (this.#tickets.isUsedByOther(ticket, hello)) {
      return problem("join.bad-ticket", "another host has already used the ticket");
    }
    if (!isNodeName(hello.name)) return problem("join.refused", "the node name is not a DNS label");
    if (hello.links.length === 0) {
      return problem("join.refused", "the join request contains no heartbeat address");
    }
    const bad = [...hello.links, hello.peer].find((address) => parseAddress(address) === null);
    if (bad !== undefined) {
      return problem("join.refused", `"${bad}" is not an address of the form HOST:PORT`);
    }
    const other = this.#spec.members.find((member) => member.name === hello.name);
    if (other !== undefined && !sameMachine(other, hello)) {
      return problem("join.refused", `the node name "${hello.name}" is already taken`);
    }
    const taken = this.#spec.members.find((member) =>
      member !== other &&
      (member.peer === hello.peer || member.links.some((link) => hello.links.includes(link)))
    );
    if (taken) {
      return problem(
        "join.refused",
        `"${taken.name}" already uses one of the new node's addresses`,
      );
    }
    const waits = [...this.#pending.values()].some((each) => each.ticket === ticket);
    if (!waits && this.#pending.size >= PENDING_MAX) {
      return problem("api.busy", "too many joins are in progress");
    }
    return null;
  }

  /**
   * Refuses a host that may not join, and reports the refusal only once, however often the host
   * retries.
   */
  #refuse(session: number | null, hello: Hello | null, refused: Problem): JoinEffect[] {
    if (session === null) return [];
    const effects: JoinEffect[] = [];
    const because = reason("join.denied", { node: hello?.name ?? "", why: refused.why });
    const text = `join refused, code=${refused.code}`;
    const said = formatReason(because);
    if (said !== this.#denied) {
      this.#denied = said;
      effects.push({ kind: "say", saying: { stream: "join", text, routine: false, because } });
    }
    const bytes = encodeAnswer({ kind: "refused", problem: refused });
    return [...effects, { kind: "session-frame", session, bytes }];
  }

  #memberLike(hello: Machine): Member | undefined {
    return this.#spec.members.find((member) =>
      member.name === hello.name && sameMachine(member, hello)
    );
  }

  #welcome(session: number, member: Member): JoinEffect[] {
    const because = reason("join.learner", { node: member.name });
    const { clusterKey } = this.#renewal.ring;
    return [
      {
        kind: "session-frame",
        session,
        bytes: encodeAnswer({ kind: "welcome", node: member.id, clusterKey, spec: this.#spec }),
      },
      { kind: "tell", fact: { fact: "join.member", node: member.id, because } },
      {
        kind: "say",
        saying: {
          stream: "join",
          text: `${member.name} id=${member.id}, role=${member.role}, peer=${member.peer}`,
          routine: false,
          because,
        },
      },
    ];
  }
}

function sameMachine(member: Member, hello: Machine): boolean {
  return member.peer === hello.peer && member.links.join() === hello.links.join();
}

/** The member's side of a join, for tests. @module */
import assert from "node:assert/strict";
import type { ClusterSpec } from "../../mod/base/cluster/cluster.ts";
import { bootId, clusterId, nodeId } from "../../mod/base/id.ts";
import { reason } from "../../mod/base/reason.ts";
import { instant } from "../../mod/base/time.ts";
import { Wall } from "../../mod/base/wall.ts";
import {
  decodeAnswer,
  encodeHello,
  JOIN_VERSION,
  JoinCore,
  type JoinEffect,
  parseTicket,
} from "../../mod/join/mod.ts";
import type { MemberState, Outcome, Request } from "../../mod/streams.ts";
import type { Answer, Hello } from "../../mod/join/wire.ts";

export const SPEC: ClusterSpec = {
  id: clusterId("ab".repeat(16)),
  name: "prod",
  profile: "fast",
  members: [{
    id: nodeId(1),
    name: "nodeA",
    role: "voter",
    votes: 1,
    links: ["127.0.0.1:5405"],
    peer: "127.0.0.1:5406",
  }],
  witness: null,
};
export const HELLO: Hello = {
  version: JOIN_VERSION,
  name: "nodeB",
  links: ["127.0.0.2:5405"],
  peer: "127.0.0.2:5406",
};
export const T0 = instant(1000);

/** Codes of all reasons in these effects. */
export function codes(effects: readonly JoinEffect[]): string[] {
  return effects.flatMap((effect) => {
    if (effect.kind === "say") return effect.saying.because?.code ?? [];
    return effect.kind === "tell" && "because" in effect.fact ? effect.fact.because.code : [];
  });
}

/** A member with one open ticket. */
export class Gate {
  readonly core = new JoinCore({
    self: nodeId(1),
    boot: bootId("0123456789abcdef"),
    spec: SPEC,
    clusterKey: new Uint8Array(32).fill(7),
    ...{ wall: new Wall(1_700_000_000, T0), startedAt: T0 },
  });
  readonly ticket: string;

  constructor(validMs = 60_000) {
    const secret = Uint8Array.from({ length: 48 }, (_, at) => at);
    const request: Request = { request: "join.invite", tag: "api:1", secret, validMs };
    const effects = this.core.step({ kind: "request", request }, T0);
    const told = effects.flatMap((effect) => effect.kind === "tell" ? [effect.fact] : []);
    assert.equal(told[0]?.fact, "join.ticket");
    assert.ok(told[0]?.fact === "join.ticket");
    const ticket = parseTicket(told[0].ticket);
    assert.ok(ticket !== null && ticket.cluster === SPEC.id);
    this.ticket = ticket.id;
  }

  hello(hello: Hello | Uint8Array, now = T0, session = 5): JoinEffect[] {
    const bytes = hello instanceof Uint8Array ? hello : encodeHello(hello);
    return this.core.step({ kind: "session-frame", session, ticket: this.ticket, bytes }, now);
  }

  invite(at: number, validMs: number): Request {
    const secret = new Uint8Array(48).fill(at);
    return { request: "join.invite", tag: `api:${at}`, secret, validMs };
  }

  outcome(tag: string, outcome: Outcome): JoinEffect[] {
    return this.core.step({ kind: "fact", fact: { fact: "config.outcome", tag, outcome } }, T0);
  }

  grow(hello: Hello): void {
    const member = { ...hello, id: nodeId(2), role: "learner" as const, votes: 1 };
    this.describe({ ...SPEC, members: [...SPEC.members, member] });
  }

  describe(spec: ClusterSpec): void {
    this.core.step({ kind: "fact", fact: { fact: "config.spec", spec, index: 3 } }, T0);
  }

  /** Reports a node as heard or not. */
  hear(node: number, state: MemberState): void {
    const health = {
      ...{ node: nodeId(node), state, boot: null, lastHeard: T0, vitals: null },
      ...{ silentMs: -Infinity, silentUntil: T0 },
    };
    const because = reason("heartbeat.heard", { node: "nodeB", links: 1, all: 1 });
    this.core.step({ kind: "fact", fact: { fact: "heartbeat.member", health, because } }, T0);
  }
}

/** The answers to joining machines. */
export function answers(effects: readonly JoinEffect[]): Answer[] {
  return effects.flatMap((effect) => {
    const answer = effect.kind === "session-frame" ? decodeAnswer(effect.bytes) : null;
    return answer === null ? [] : [answer];
  });
}

/** Tags of the requested changes. */
export function asked(effects: readonly JoinEffect[]): string[] {
  return effects.flatMap((effect) =>
    effect.kind === "ask" && "tag" in effect.request ? [effect.request.tag] : []
  );
}

/** The code of a refusal; undefined if the answer is not one. */
export function refusal(effects: readonly JoinEffect[]): string | undefined {
  const answer = answers(effects)[0];
  return answer?.kind === "refused" ? answer.problem.code : undefined;
}

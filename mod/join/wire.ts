/** The two messages of a join: hello, and welcome or refusal. @module */
import { CLUSTER_SPEC, type ClusterSpec, LINKS_MAX, specFault } from "../base/cluster/cluster.ts";
import { type NodeId, nodeId } from "../base/id.ts";
import { type Problem, type ProblemCode, PROBLEMS } from "../base/problem/problem.ts";
import { bytes, decode, encode, list, struct, text, u16, union } from "../base/codec/schema.ts";
import { KEY_BYTES } from "../base/codec/seal.ts";

/** Version of the join messages; a member refuses any other version and says why. */
export const JOIN_VERSION = 1;

export const HELLO = struct({
  version: u16,
  name: text(63),
  links: list(text(255), LINKS_MAX),
  peer: text(255),
});

export const ANSWER = union({
  welcome: [1, struct({ node: u16, clusterKey: bytes(KEY_BYTES), spec: CLUSTER_SPEC })],
  refused: [2, struct({ code: text(63), why: text(1000) })],
});

/** How a host that wants to join describes itself. */
export interface Hello {
  readonly version: number;
  readonly name: string;
  readonly links: readonly string[];
  readonly peer: string;
}

/** A member's reply to a join request (`Hello`). */
export type Answer =
  | {
    readonly kind: "welcome";
    readonly node: NodeId;
    readonly clusterKey: Uint8Array;
    readonly spec: ClusterSpec;
  }
  | { readonly kind: "refused"; readonly problem: Problem };

export function encodeHello(hello: Hello): Uint8Array {
  return encode(HELLO, hello);
}

/** Decodes a join request from untrusted bytes; null if it is malformed. */
export function decodeHello(input: Uint8Array): Hello | null {
  return decode(HELLO, input);
}

export function encodeAnswer(answer: Answer): Uint8Array {
  return answer.kind === "welcome" ? encode(ANSWER, answer) : encode(ANSWER, {
    kind: "refused",
    code: answer.problem.code,
    why: answer.problem.why.slice(0, 250),
  });
}

/** Decodes an answer from untrusted bytes; null if it is malformed. */
export function decodeAnswer(input: Uint8Array): Answer | null {
  const answer = decode(ANSWER, input);
  if (answer === null) return null;
  if (answer.kind === "refused") {
    // Avoid the `in` operator, which would accept an inherited name like "toString" as a code.
    const known = Object.hasOwn(PROBLEMS, answer.code);
    const code = known ? answer.code as ProblemCode : "join.refused";
    return { kind: "refused", problem: { code, why: answer.why } };
  }
  if (answer.clusterKey.length !== KEY_BYTES || answer.node < 1) return null;
  if (specFault(answer.spec) !== null) return null;
  return { ...answer, node: nodeId(answer.node), clusterKey: answer.clusterKey.slice() };
}

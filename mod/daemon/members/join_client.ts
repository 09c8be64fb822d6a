/**
 * The joining host's side of the join protocol: one encrypted session, one hello, one answer.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { dialJoin } from "../../config/mod.ts";
import { linuxClock } from "../../host/linux/system/clock.ts";
import { linuxRandom } from "../../host/linux/system/random.ts";
import { linuxTcp } from "../../host/linux/net/tcp.ts";
import { decodeAnswer, encodeHello, JOIN_VERSION, parseTicket, ticketKey } from "../../join/mod.ts";
import type { Identity } from "../lifecycle/identity.ts";

/**
 * How long a member may take to answer a join request. The limit is generous because the member has
 * to wait for a majority.
 */
const ANSWER_LIMIT_MS = 30_000;

/** Asks the members that the ticket names, one after the other, to admit this host. */
export async function joinCluster(
  text: string,
  self: { readonly name: string; readonly links: readonly string[]; readonly peer: string },
): Promise<Identity> {
  const ticket = parseTicket(text);
  if (ticket === null) {
    throw new ProblemError("join.bad-ticket", "the text is not a complete ticket");
  }
  const hello = encodeHello({ version: JOIN_VERSION, ...self });
  let last = "the ticket contains no address";
  for (const peer of ticket.peers) {
    const answer = await ask(peer, ticket.id, ticketKey(ticket.secret), hello);
    if (answer === null) {
      last =
        `"${peer}" gave no valid answer: the node is unreachable, or the ticket was used or has expired`;
      continue;
    }
    const decoded = decodeAnswer(answer);
    if (decoded === null) {
      throw new ProblemError("join.refused", `the answer from "${peer}" is malformed`);
    }
    if (decoded.kind === "refused") {
      throw new ProblemError(decoded.problem.code, decoded.problem.why);
    }
    if (decoded.spec.id !== ticket.cluster) {
      throw new ProblemError(
        "join.refused",
        `"${peer}" does not belong to the cluster that issued the ticket`,
      );
    }
    return { node: decoded.node, clusterKey: decoded.clusterKey, spec: decoded.spec };
  }
  throw new ProblemError("join.bad-ticket", last);
}

/** Runs one session with a member; null if the session ends without an answer. */
function ask(
  peer: string,
  ticketId: string,
  psk: Uint8Array,
  hello: Uint8Array,
): Promise<Uint8Array | null> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => finish(null), ANSWER_LIMIT_MS);
    const finish = (answer: Uint8Array | null): void => {
      clearTimeout(timer);
      // Resolve first: closing the session calls `finish(null)`, which would discard the answer.
      resolve(answer);
      session.close();
    };
    const session = dialJoin(
      { tcp: linuxTcp(), clock: linuxClock(), random: linuxRandom() },
      { address: peer, ticketId, psk },
      {
        onOpen: () => session.send(hello),
        onFrame: (bytes) => finish(bytes),
        onClose: () => finish(null),
      },
    );
  });
}

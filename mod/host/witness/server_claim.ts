/** Assigns a volume on a witness server to a cluster, using a one-time ticket. @module */
import { toHex } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { ServerHome } from "../../base/cluster/witness_home.ts";
import { randomBytes } from "../linux/system/random.ts";
import { machineMark } from "./machine_mark.ts";
import { dialServer } from "./server_dial.ts";
import { refusalText } from "./server_port.ts";
import { parseWitnessTicket } from "./server_ticket.ts";

/** The cluster that claims the volume. */
export interface ClaimingCluster {
  /** Id of the cluster: 32 hex digits. */
  readonly id: string;
  readonly name: string;
  /** The name of the node that sends the claim. */
  readonly node: string;
  /** Identifies this host; defaults to `machineMark()`, and tests can override it. */
  readonly self?: string;
}

/**
 * Claims the volume that a ticket refers to. The ticket cannot be used again afterwards. The caller
 * must save the returned value, because it contains the only copy of the volume's secret on this
 * side. Throws a ProblemError (`witness.bad-ticket`, `witness.used-ticket`, `witness.unreachable`).
 */
export async function claimTicket(
  ticket: string,
  cluster: ClaimingCluster,
  signal: AbortSignal = new AbortController().signal,
): Promise<ServerHome> {
  const parsed = parseWitnessTicket(ticket);
  if (parsed === null) {
    throw new ProblemError(
      "witness.bad-ticket",
      "the text is not a witness ticket, or part of the ticket is missing",
    );
  }
  const { id, addresses } = parsed;
  // Use the same secret for all attempts. If a reply is lost, the next attempt then repeats the
  // same claim.
  const secret = toHex(randomBytes(32));
  const { id: clusterId, name, node, self = machineMark() } = cluster;
  const failures: string[] = [];
  for (const address of [...addresses, ...addresses]) {
    const made = await dialServer({
      ...{ address, id, secret: parsed.secret, self, signal },
      greeting: { kind: "claim", cluster: clusterId, name, node, secret },
    });
    if ("failure" in made) {
      failures.push(made.failure);
      continue;
    }
    made.stream.close();
    const { welcome } = made;
    if (welcome.kind === "claimed") return { kind: "server", address, id, secret };
    if (welcome.kind === "opened") break;
    const at = welcome.detail === "" ? "" : ` (${welcome.detail})`;
    throw new ProblemError("witness.used-ticket", `${refusalText(welcome)}${at}`);
  }
  throw new ProblemError("witness.unreachable", [...new Set(failures)].join("; "));
}

/** Waits until the status shows reliably which nodes are alive. @module */
import { timingOf } from "../../base/timing.ts";
import type { StatusDocument } from "../../node/view.ts";
import { isThere, outOfTouch, profileOf } from "../../explain/mod.ts";
import type { Cli } from "../cli.ts";
import type { Client } from "./client.ts";

/**
 * How many missing heartbeats can be attributed to occasional packet loss. A node that has missed
 * more is probably down.
 */
const LOST_BEATS = 3;
const LOOK_MS = 100;

/**
 * Returns the status once every node has either been heard from or is known to be down. A node that
 * has just died counts as online until enough heartbeats are missing, so a decision that depends on
 * live nodes has to wait. So does a decision right after a node has joined or restarted, because
 * each member needs a few heartbeats to get in contact with it.
 */
export function settledStatus({ client, io }: Cli): Promise<StatusDocument> {
  return statusOnce(
    client,
    (status, isLate) =>
      io.signal.aborted || (overdue(status).length === 0 && (isLate || !lacksContact(status))),
  );
}

/**
 * Returns the status once no node is `unknown`, as one is for a few heartbeats after it has joined
 * or restarted. Unlike {@link settledStatus}, this does not wait for a silent node.
 */
export function knownStatus(client: Pick<Client, "get">): Promise<StatusDocument> {
  return statusOnce(
    client,
    ({ nodes }, isLate) => isLate || nodes.every(({ state }) => state !== "unknown"),
  );
}

/**
 * Reads the status until it `suffices`. `isLate` is true after the dead time, when missing contact
 * is a fault that the caller reports.
 */
async function statusOnce(
  client: Pick<Client, "get">,
  suffices: (status: StatusDocument, isLate: boolean) => boolean,
): Promise<StatusDocument> {
  for (const begun = performance.now();;) {
    const status = await client.get<StatusDocument>("/v1/status");
    const isLate = performance.now() - begun >= timingOf(profileOf(status)).deadMs;
    if (suffices(status, isLate)) return status;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/** True if a node that may be alive does not yet exchange heartbeats with all the others. */
function lacksContact({ nodes }: StatusDocument): boolean {
  return nodes.some(({ name, state }) =>
    isThere(state)
      ? outOfTouch({ nodes }, name).length > 0
      : state === "unknown" || state === "isolated"
  );
}

/**
 * Returns the nodes that count as present although several of their heartbeats are missing. Each
 * will soon either be heard from again or be considered down.
 */
export function overdue(status: StatusDocument): string[] {
  const { beatMs } = timingOf(profileOf(status));
  const there = status.nodes.filter(({ state }) =>
    ["online", "maintenance", "stopping"].includes(state)
  );
  return there.filter(({ silent_ms }) => (silent_ms ?? 0) > LOST_BEATS * beatMs)
    .map(({ name }) => name);
}

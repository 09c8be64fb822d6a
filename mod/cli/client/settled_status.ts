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
export async function settledStatus(cli: Cli): Promise<StatusDocument> {
  for (const begun = performance.now();;) {
    const status = await cli.client.get<StatusDocument>("/v1/status");
    const waits = overdue(status).length > 0 || (lacksContact(status) && !isLate(begun, status));
    if (!waits || cli.io.signal.aborted) return status;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/**
 * Returns the status once no node is `unknown`, as one is for a few heartbeats after it has joined
 * or restarted. Unlike {@link settledStatus}, this does not wait for a silent node.
 */
export async function knownStatus(client: Pick<Client, "get">): Promise<StatusDocument> {
  for (const begun = performance.now();;) {
    const status = await client.get<StatusDocument>("/v1/status");
    if (status.nodes.every(({ state }) => state !== "unknown") || isLate(begun, status)) {
      return status;
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/** After the dead time, missing contact is a fault, which the caller reports. */
function isLate(begun: number, status: StatusDocument): boolean {
  return performance.now() - begun >= timingOf(profileOf(status)).deadMs;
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

/** Waits until the status shows reliably which nodes are alive. @module */
import { timingOf } from "../../base/timing.ts";
import type { StatusDocument } from "../../node/view.ts";
import { profileOf } from "../../explain/mod.ts";
import type { Cli } from "../cli.ts";

/**
 * How many missing heartbeats can be attributed to occasional packet loss. A node that has missed
 * more is probably down.
 */
const LOST_BEATS = 3;
const LOOK_MS = 100;

/**
 * Returns the status once every node has either been heard from or is known to be down. A node that
 * has just died counts as online until enough heartbeats are missing, so a decision that depends on
 * live nodes has to wait.
 */
export async function settledStatus(cli: Cli): Promise<StatusDocument> {
  for (;;) {
    const status = await cli.client.get<StatusDocument>("/v1/status");
    if (overdue(status).length === 0 || cli.io.signal.aborted) return status;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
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

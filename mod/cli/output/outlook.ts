/**
 * Tells the user if and when a silent node's resources will be taken over, in the same words for
 * every command.
 *
 * @module
 */
import { inTime } from "../../base/cluster/death_outlook.ts";
import type { Millis } from "../../base/time.ts";
import { timingOf } from "../../base/timing.ts";
import type { StatusDocument } from "../../node/view.ts";
import { describeTakeover, outlookOf, profileOf, whenTaken } from "../../explain/mod.ts";
import type { Cli } from "../cli.ts";

/** Node states in which other nodes take over the node's resources. */
const SILENT: readonly string[] = ["down", "unheard"];

/** Returns one line for each silent node whose resources wait for proof of the node's death. */
export function silentLines(
  status: StatusDocument,
  isMeant: (name: string) => boolean = () => true,
): readonly string[] {
  const silent = status.nodes.filter(({ name, state }) => isMeant(name) && SILENT.includes(state));
  return silent.flatMap((node) => {
    const takeover = describeTakeover(node, status);
    if (takeover === "") return [];
    // Do not suggest confirming the death of an `unheard` node: another node still hears from
    // it, so the confirmation would be refused.
    const isAdvised = node.state === "down" && takeover === `takeover ${whenTaken(node)}`;
    return `"${node.name}" is ${node.state}; ${
      isAdvised ? `takeover ${outlookOf(node)}` : takeover
    }`;
  });
}

/**
 * Describes when an administrator's confirmation of a silent node's death takes effect: once the
 * node's lease is known to have expired.
 */
export function leaseText(status: StatusDocument, name: string): string {
  const { leaseMs, slackMs } = timingOf(profileOf(status));
  const silentMs: Millis = status.nodes.find((node) => node.name === name)?.silent_ms ?? 0;
  return inTime(leaseMs + slackMs - silentMs);
}

/** Prints when the resources of each silent node will be taken over. */
export async function tellSilent(cli: Cli): Promise<void> {
  for (const line of silentLines(await cli.client.get<StatusDocument>("/v1/status"))) {
    cli.print.note(line);
  }
}

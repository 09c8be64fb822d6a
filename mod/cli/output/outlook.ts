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
import { outlookOf, profileOf, whenTaken } from "../../explain/mod.ts";
import type { Cli } from "../cli.ts";

/** Node states in which other nodes take over the node's resources. */
const SILENT: readonly string[] = ["down", "unheard"];

/** Returns one line for each silent node whose resources wait for proof of the node's death. */
export function silentLines(
  { ha, nodes, quorate }: StatusDocument,
  isMeant: (name: string) => boolean = () => true,
): readonly string[] {
  return nodes.filter(({ name }) => isMeant(name) && !ha.dead.includes(name))
    .filter(({ state }) => SILENT.includes(state))
    .map((node) => {
      const when = !quorate
        ? "only once there is a quorum"
        : ha.mode === "disarmed"
        ? "only after pentad ha arm"
        // Do not suggest confirming the death of an `unheard` node: another node still hears from
        // it, so the confirmation would be refused.
        : node.state === "unheard"
        ? whenTaken(node)
        : outlookOf(node);
      return `"${node.name}" is ${node.state}; takeover ${when}`;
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

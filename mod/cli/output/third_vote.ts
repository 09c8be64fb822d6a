/**
 * The advice to add a third vote, in the same words for every command. A cluster of two nodes needs
 * a third vote, because a node on its own cannot distinguish a dead peer from a broken network.
 *
 * @module
 */
import type { WitnessState } from "../../api/node/storage_node.ts";
import { THIRD_VOTE } from "../../explain/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";

/**
 * After a join, advises the user to add a third vote if the cluster now has two nodes and no
 * witness; prints nothing if that cannot be determined.
 */
export async function tellThirdVote(cli: Cli): Promise<void> {
  try {
    const { nodes } = await cli.client.get<StatusDocument>("/v1/status");
    if (nodes.length !== 2) return;
    const { disk, place } = await cli.client.get<WitnessState>("/v1/storage/witness");
    if (disk === null && place === null) {
      cli.print.note(
        `if one of the two nodes fails, the other cannot take over or change anything; ` +
          `${THIRD_VOTE}`,
      );
    }
  } catch {
    // Ignore the error: the join itself has succeeded.
  }
}

/** `pentad ha switchover`: makes another node the writer of a database. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { databaseResource } from "../../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { tellDependents } from "../../ahead/ordering.ts";
import type { Cli } from "../../cli.ts";
import { printDone, runOperation } from "../../client/operation.ts";
import { checkedId, indexBeforeMove, reportMove, type RequestedMove } from "./orders.ts";

export function switchoverCommand(cli: Cli): CommandUnknownOpts {
  return new Command("switchover")
    .description("make another node the writer of a database, once that node has caught up")
    .argument("<id>")
    .argument("[node]", "the new writer; default: a follower that has caught up")
    .action(async (word, wanted) => {
      const [id, prefix] = [checkedId(word), databaseResource("")];
      if (!id.startsWith(prefix)) {
        throw new ProblemError(
          "ha.no-database",
          `"${id}" is not a database, such as ${prefix}shop`,
        );
      }
      const move = await requestSwitchover(cli, id, wanted);
      printDone(cli, !move.isThere);
      await reportMove(cli, move);
    });
}

/** Asks for a switchover of the database with this resource, without waiting for it. */
export async function requestSwitchover(
  cli: Cli,
  id: string,
  node: string | undefined,
): Promise<RequestedMove> {
  const ids = [checkedId(id)];
  const since = await indexBeforeMove(cli);
  const { result, changed } = await runOperation<{ readonly node: string }>(cli, {
    method: "POST",
    path: `/v1/databases/${id.slice(databaseResource("").length)}/switchover`,
    input: { node },
    printsJson: true,
  });
  if (changed) await tellDependents(cli, ids, "moves");
  return { id, ids, node: result?.node ?? "", since, runs: true, isThere: !changed };
}

/** `pentad ha switchover`: makes another node the writer of a database. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { databaseResource } from "../../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import { storedDatabase } from "../../database/stored.ts";
import { addressOf, checkedId, moveResource } from "./orders.ts";
import type { ResourceStatus } from "../../../node/view.ts";

export function switchoverCommand(cli: Cli): CommandUnknownOpts {
  return new Command("switchover")
    .description("make another node the writer of a database, once that node has caught up")
    .argument("<id>")
    .argument("[node]", "the new writer; default: a follower that has caught up")
    .action(async (id, wanted) => {
      const name = checkedId(id).slice(databaseResource("").length);
      const { database: { current } } = await storedDatabase(cli, name);
      const { node: writer } = await cli.client.get<ResourceStatus>(addressOf(id));
      const ready = Object.keys(current).filter((node) => node !== writer).toSorted();
      const [node = wanted] = wanted === undefined ? ready : [wanted];
      if (node === undefined || (node !== writer && !ready.includes(node))) {
        const why =
          `${node ?? "every follower"} is missing transactions; pentad database list shows when ` +
          "it has caught up";
        throw new ProblemError("ha.cannot-move", why);
      }
      await moveResource(cli, "relocate", { id, node, isDry: false });
    });
}

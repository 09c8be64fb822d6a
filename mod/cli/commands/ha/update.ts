/** `pentad ha update`: applies the files of a protected compose project. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../../cli.ts";
import { runOperation } from "../../client/operation.ts";
import { RESOURCES } from "./orders.ts";

export function updateCommand(cli: Cli): CommandUnknownOpts {
  return new Command("update")
    .description("restart a protected compose project from its present files, with new images")
    .argument("<name>", "the project's name, its group or its resource")
    .option("--no-pull", "pull only the images that the node does not have")
    .action(async (name, { pull }) => {
      const { result } = await runOperation<{ readonly id: string; readonly node: string }>(cli, {
        method: "POST",
        path: `${RESOURCES}/${encodeURIComponent(name)}/update`,
        input: { pull },
      });
      if (result) cli.print.note(`"${result.id}" was updated on ${result.node}`);
    });
}

/** `pentad help COMMAND…`: prints the same text as `--help`. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { nearest } from "../../../base/text/nearest.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import { listCommands } from "../../man/overview.ts";

export function helpCommand(
  cli: Cli,
  whole: () => Promise<CommandUnknownOpts>,
): CommandUnknownOpts {
  return new Command("help").description("explain a command")
    .argument("[command...]")
    .option("-a, --all", "list all commands by task, and the global options")
    .action(async (words, { all }) => {
      const program = await whole();
      if (all && words.length === 0) cli.io.out(listCommands(program, cli.io.columns));
      else find(program, words).outputHelp();
    });
}

/**
 * Looks up a subcommand by its path, such as `["config", "member"]`. Throws `cli.usage` at
 * the first unknown name.
 */
function find(program: CommandUnknownOpts, words: readonly string[]): CommandUnknownOpts {
  let command = program;
  for (const word of words) {
    const next = command.commands.find((each) =>
      each.name() === word || each.aliases().includes(word)
    );
    if (next === undefined) {
      const meant = nearest(word, command.commands.map((each) => each.name()));
      const hint = meant ? `, did you mean "${meant}"?` : "";
      throw new ProblemError("cli.usage", `unknown command "${word}"${hint}`);
    }
    command = next;
  }
  return command;
}

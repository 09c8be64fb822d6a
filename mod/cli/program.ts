/** The command tree, and the errors for a command line that does not match it. @module */
import {
  Command,
  CommanderError,
  type CommandUnknownOpts,
  InvalidArgumentError,
  Option,
} from "@commander-js/extra-typings";
import { nearest } from "../base/text/nearest.ts";
import { EXIT, ProblemError } from "../base/problem/problem.ts";
import type { Cli } from "./cli.ts";
import { loadCommands } from "./commands/all.ts";
import { resolveNames } from "./everyday/name_arguments.ts";
import { shellWord } from "../base/text/shell_word.ts";
import { PROGRAMS } from "./proxmox/programs.ts";
import { OVERVIEW } from "./man/overview.ts";
import { FORMATS } from "./output/print.ts";
import { lookupFor, withRemedy } from "./remedy.ts";

/** Maximum value of `--wait` in seconds: one day. */
const WAIT_SECONDS_MAX = 86_400;
/** Subcommands that users type without the command above them, each with that command. */
const PARENT_COMMANDS: ReadonlyMap<string, string> = new Map([
  ["reload", "ha"],
  ["arm", "ha"],
  ["disarm", "ha"],
  ["drain", "node"],
  ["maintenance", "node"],
]);

/**
 * Builds the command tree: all commands or, if the command line `words` is given, only the command
 * being run.
 */
export async function buildProgram(
  cli: Cli,
  words?: readonly string[],
): Promise<CommandUnknownOpts> {
  // The command name is the first argument that is not a global option or an option's value.
  const [name] = words === undefined ? [] : rootCommand(cli).parseOptions([...words]).operands;
  const program = rootCommand(cli, name);
  program.hook("preAction", (_, command) => {
    cli.globals = program.opts();
    cli.command = historyNameOf(command);
  });
  for (const command of await loadCommands(cli, () => buildProgram(cli), name)) {
    settle(command, cli);
    program.addCommand(command);
  }
  return program;
}

/** The global options of the command `name`. */
function rootCommand(cli: Cli, name?: string) {
  const data = new Option(
    "--data <path>",
    "read this state directory, backup or support bundle instead of querying a daemon",
  );
  const program = new Command("pentad")
    .description("a high-availability cluster in one executable")
    .option("--socket <path>", "path of the daemon's socket (or PENTAD_SOCKET)");
  // A global option would hide the one that `protect` has under this name.
  if (name !== "protect") program.addOption(data);
  const whole = program
    .option(
      "--api <url>",
      "address of a daemon's TCP API (or PENTAD_API); its token is read from PENTAD_TOKEN",
    )
    .addOption(new Option("-o, --output <format>", "output format").choices(FORMATS))
    .option("--json", "same as -o json; an error is one JSON object on standard error")
    .option("-q, --quiet", "print only the result: no column headers, no hints")
    .option(
      "--wait <seconds>",
      "time limit for a change (default 60); with this option, ha and node commands also wait for the effect",
      seconds,
    )
    .configureHelp({ formatHelp: () => OVERVIEW })
    .helpCommand(false);
  settle(whole, cli);
  return whole;
}

/** Finds the command and runs it. Throws ProblemErrors. */
export async function parse(cli: Cli, argv: readonly string[]): Promise<void> {
  try {
    // Accept `--version` in place of the command `version`, because many users try it first.
    const words = argv[0] === "--version" || argv[0] === "-V"
      ? ["version", ...argv.slice(1)]
      : await ofProxmox(cli, argv);
    const program = await buildProgram(cli, words);
    program.hook("preAction", (_, chosen) => resolveNames(cli, chosen, wordsOf(chosen).join(" ")));
    await program.parseAsync(words, { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return;
    // If a required subcommand is missing, the help is printed, and this counts as a usage error.
    if (error.code === "commander.help") cli.exit = EXIT.usage;
    else throw new ProblemError("cli.usage", sentence(error.message));
  }
}

/** Translates a Proxmox VE command line, and prints the equivalent pentad command. */
async function ofProxmox(cli: Cli, argv: readonly string[]): Promise<readonly string[]> {
  const program = PROGRAMS.find((each) => each === argv[0]);
  if (program === undefined) return argv;
  const { translated } = await import("./proxmox/translate.ts");
  const words = translated(program, argv.slice(1));
  if (words[0] !== program) cli.print.note(`pentad ${words.map(shellWord).join(" ")}`);
  return words;
}

/**
 * Makes every command throw an exception instead of exiting, and print nothing itself except help.
 */
function settle(command: CommandUnknownOpts, cli: Cli): void {
  command.exitOverride((error) => {
    if (error.code === "commander.missingArgument") throw missingArgument(command, error);
    const [word = ""] = command.args;
    const parent = command.parent === null ? PARENT_COMMANDS.get(word) : undefined;
    if (error.code === "commander.unknownCommand" && parent !== undefined) {
      const why = `unknown command "${word}", did you mean "${parent} ${word}"?`;
      throw new ProblemError("cli.usage", why);
    }

    // Pacemaker calls a relocation a move.
    const meansRelocate = error.code === "commander.unknownCommand" && command.args[0] === "move" &&
      command.commands.some((child) => child.name() === "relocate");
    if (!meansRelocate) throw error;
    throw new ProblemError("cli.usage", 'unknown command "move", did you mean "relocate"?');
  });
  if (command.commands.length > 0) command.helpCommand(false);
  command.configureOutput({
    writeOut: (text) => cli.io.out(text),
    writeErr: (text) => cli.io.err(text),
    outputError: () => {},
    getOutHelpWidth: () => cli.io.columns,
    getErrHelpWidth: () => cli.io.columns,
    getOutHasColors: () => false,
    getErrHasColors: () => false,
  });
  for (const child of command.commands) settle(child, cli);
}

/** The usage error for the first argument that `command` lacks, with a way to find its value. */
function missingArgument(command: CommandUnknownOpts, error: CommanderError): ProblemError {
  const argument = command.registeredArguments[command.args.length]?.name() ?? "";
  const remedy = lookupFor(wordsOf(command), argument);
  return withRemedy(new ProblemError("cli.usage", sentence(error.message)), remedy);
}

/** Arguments that name something. Others may be secret, such as a ticket or a file's content. */
const NAMING: readonly string[] = ["id", "name", "node", "device", "path", "kind", "on|off"];

/** A command as the history shows it, such as `ha set exec:web`. */
function historyNameOf(command: CommandUnknownOpts): string {
  const names = command.registeredArguments.flatMap((argument, at) =>
    NAMING.includes(argument.name()) ? command.args[at] ?? [] : []
  );
  return [...wordsOf(command), ...names].join(" ").replace(/[^\x20-\x7e]/g, "?").slice(0, 200)
    .trim();
}

/** The words after `pentad` that select a command. */
function wordsOf(command: CommandUnknownOpts): string[] {
  return command.parent === null ? [] : [...wordsOf(command.parent), command.name()];
}

/**
 * Rewrites an error message from the Commander library as a single line, with at most one "did you
 * mean" suggestion.
 */
export function sentence(message: string): string {
  const clause = message.replace(/^error: /, "").replace(/\s*\n\s*/g, " ")
    .replace(/\(Did you mean (?:one of )?([^,?)]+)[^)]*\)/, ', did you mean "$1"?')
    .replace(/^command-argument value/, "value")
    .replace(" ,", ",").replace(/'/g, '"').replace(/\.$/, "").trim()
    // These words differ by two letters, but following the suggestion would do harm.
    .replace('"move", did you mean "remove"?', '"move"');
  const choice = /"([^"]*)" is invalid.*Allowed choices are (.+)$/.exec(clause);
  const meant = choice && nearest(choice[1]?.toLowerCase() ?? "", (choice[2] ?? "").split(", "));
  return meant ? `${clause}; did you mean "${meant}"?` : clause;
}

function seconds(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) >= 1 && Number(text) <= WAIT_SECONDS_MAX) {
    return Number(text);
  }
  throw new InvalidArgumentError(`It must be a number of seconds from 1 to ${WAIT_SECONDS_MAX}.`);
}

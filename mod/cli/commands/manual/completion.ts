/** `pentad completion SHELL`: prints a script generated from the command tree. @module */
import { Argument, Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../../cli.ts";
import { takesServiceName } from "../../everyday/name_arguments.ts";

/** Prints the names of the services. It runs only where a command expects one. */
const LIST_NAMES = "pentad list --quiet --output plain 2>/dev/null | cut -f 1";

/** The subcommands and options that the shell offers as completions for a given command. */
export interface Words {
  /** The command with its parent commands, such as `config set`; empty for the program itself. */
  readonly chain: string;
  readonly words: readonly string[];
}

export function completionCommand(
  cli: Cli,
  whole: () => Promise<CommandUnknownOpts>,
): CommandUnknownOpts {
  return new Command("completion")
    .description("print a shell script that completes commands, options and the names of services")
    .addArgument(new Argument("<shell>").choices(SHELLS))
    .action(async (shell) => cli.io.out(completionFor(shell, await whole())));
}

/** The supported shells. */
export const SHELLS = ["bash", "zsh", "fish"] as const;

/** Returns the completion script for a shell. */
export function completionFor(shell: typeof SHELLS[number], program: CommandUnknownOpts): string {
  const all = wordsOf(program);
  return shell === "fish" ? fish(all) : shell === "zsh" ? zsh(all) : bash(all);
}

/** Lists the subcommands and options of `command` and, recursively, of its subcommands. */
export function wordsOf(command: CommandUnknownOpts, chain = ""): Words[] {
  const names = command.commands.map((child) => child.name());
  const options = command.options.flatMap((option) => option.long ? [option.long] : []);
  return [
    { chain, words: [...names, ...options] },
    ...command.commands.flatMap((child) => wordsOf(child, `${chain} ${child.name()}`.trim())),
  ];
}

function listNameChains(all: readonly Words[]): string[] {
  return all.map(({ chain }) => chain).filter(takesServiceName);
}

function cases(all: readonly Words[]): string {
  return all.map(({ chain, words }) => `    "${chain}") words="${words.join(" ")}";;`).join("\n");
}

/**
 * Returns a shell function that prints the possible completions. It identifies the current command
 * by joining the non-option words typed so far, as long as they form a known subcommand path.
 */
function shellFunction(all: readonly Words[]): string {
  return `_pentad_words() {
  local chain="" words="" word next operand=""
  for word in "$@"; do
    case "$word" in -*) continue;; esac
    next="\${chain:+$chain }$word"
    case "$next" in ${
    all.filter(({ chain }) => chain).map(({ chain }) => `"${chain}"`).join("|")
  }) chain="$next" operand="";; *) operand=1;; esac
  done
  case "$chain" in
${cases(all)}
  esac
  case "$operand$chain" in ${listNameChains(all).map((chain) => `"${chain}"`).join("|")})
    words="$words $(${LIST_NAMES})";;
  esac
  printf '%s' "$words"
}
`;
}

function bash(all: readonly Words[]): string {
  return `${shellFunction(all)}_pentad() {
  COMPREPLY=($(compgen -W "$(_pentad_words "\${COMP_WORDS[@]:1:COMP_CWORD-1}")" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _pentad pentad
`;
}

/**
 * On the first call, zsh runs the whole script as the body of the function `_pentad`, so the script
 * must also call the function that it defines.
 */
function zsh(all: readonly Words[]): string {
  return `#compdef pentad
${shellFunction(all)}_pentad() {
  compadd -- \${=$(_pentad_words "\${(@)words[2,CURRENT-1]}")}
}
if [[ "\${funcstack[1]}" = _pentad ]]; then _pentad "$@"; else compdef _pentad pentad; fi
`;
}

function fish(all: readonly Words[]): string {
  const lines = all.map(({ chain, words }) =>
    `    case '${chain}'\n      set found ${words.join(" ")}`
  );
  const chains = all.filter(({ chain }) => chain).map(({ chain }) => `'${chain}'`).join(" ");
  const named = listNameChains(all).map((chain) => `'${chain}'`).join(" ");
  return `function __pentad_words
  set -l chain ''
  set -l found
  set -l operand ''
  for word in (commandline -opc)[2..-1]
    string match -q -- '-*' $word; and continue
    set -l next (string trim -- "$chain $word")
    set operand 1
    contains -- "$next" ${chains}; and set chain "$next"; and set operand ''
  end
  switch "$chain"
${lines.join("\n")}
  end
  printf '%s\\n' $found
  if contains -- "$operand$chain" ${named}; and command -q pentad
    ${LIST_NAMES}
  end
end
complete -c pentad -f -a '(__pentad_words)'
`;
}

/** The help of the program as a whole: one screen for newcomers, and the full list. Pure. @module */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";

/** With the next prompt, it fits 24 lines of 80 columns. */
export const OVERVIEW =
  `Usage: pentad COMMAND [options]        keeps services running when a host fails

Set up    pentad init prod                  on the first host
          pentad deploy nodeB --witness root@witness
Protect   pentad protect server:office --source root@office
          pentad protect --help             units, databases, compose, guests
          pentad unprotect office           the way back
Every day pentad list                       all services, and where they run
          pentad status                     what is the case, and what to do
          pentad status office              the same for one service
          pentad restart office             also: start, stop
          pentad logs office -f             its output, from either host
          pentad shell office               a root shell in it
          pentad move office                to the other host
Maintain  pentad update                     all hosts' packages, one at a time
          pentad drill kill nodeA           prove a failover: resets that host
          pentad deploy nodeB --replace     replace a dead host
Diagnose  pentad check                      test this host and its cluster
          pentad explain                    what went wrong, and why
          pentad page                       the cluster in a browser
More      pentad help --all                 all commands, and the global options
          pentad help protect               one command; also: pentad man
`;

/** A command that no group names is listed under {@link OTHER}. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  "Set up a cluster": ["init", "join", "deploy", "leave", "witness", "storage", "heartbeat"],
  "Every day": ["list", "status", "start", "stop", "restart", "logs", "shell", "move"],
  "Protect services": ["protect", "unprotect", "service", "job", "database", "disk", "ha"],
  "Go back in time": ["snapshot", "backup", "restore"],
  "Maintain": ["update", "node", "operation", "config", "export", "apply", "ups"],
  "Watch": ["events", "page", "console", "notify", "metrics"],
  "Diagnose": ["check", "explain", "bundle", "capture", "replay"],
  "Try a failure": ["drill", "simulate", "demo"],
  "Come from another cluster manager": ["import", "shadow", "adopt", "ha-manager", "pvecm"],
  "Install pentad": ["install", "upgrade", "rollback", "uninstall", "daemon"],
  "Look things up": ["help", "man", "completion", "version"],
};
const OTHER = "Other";

/** Lists every command by task, with the names of its subcommands, and then the global options. */
export function listCommands(program: CommandUnknownOpts, columns: number): string {
  const help = program.createHelp();
  help.prepareContext({ helpWidth: columns });
  const formatSection = (title: string, rows: readonly (readonly [string, string])[]) => {
    const width = Math.max(10, ...rows.map(([term]) => term.length));
    const lines = rows.map(([term, text]) => help.formatItem(term, width, text, help));
    return rows.length === 0 ? "" : `\n${title}:\n${lines.join("\n")}\n`;
  };
  const commands = new Map(program.commands.map((command) => [command.name(), command]));
  const grouped = Object.values(GROUPS).flat();
  const rest = [...commands.keys()].filter((name) => !grouped.includes(name));
  const sections = Object.entries({ ...GROUPS, [OTHER]: rest }).map(([title, names]) =>
    formatSection(title, names.flatMap((name) => commands.get(name) ?? []).map(describeCommand))
  );
  const options = help.visibleOptions(program)
    .map((option) => [option.flags, help.optionDescription(option)] as const);
  sections.push(formatSection("Global options", options));
  return `Usage: pentad COMMAND [options]\n${sections.join("")}`;
}

function describeCommand(command: CommandUnknownOpts): readonly [string, string] {
  const aliases = command.aliases().map((alias) => `; also called ${alias}`).join("");
  const below = command.commands.map((each) => each.name()).join(", ");
  return [command.name(), `${command.description()}${aliases}${below && `\n(${below})`}`];
}

/**
 * All commands, in the order in which the manual lists them. Only the command named on the command
 * line is loaded, because loading all of them takes longer than running most commands.
 *
 * @module
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../cli.ts";

/**
 * Returns the whole command tree, from which help, manual pages and shell completions are
 * generated.
 */
type WholeProgram = () => Promise<CommandUnknownOpts>;

interface Part {
  /** The names and aliases of the commands that `load` returns. */
  readonly names: readonly string[];
  load(cli: Cli, whole: WholeProgram): Promise<readonly CommandUnknownOpts[]>;
}

const PARTS: readonly Part[] = [
  part("daemon", async (cli) => (await import("./daemon.ts")).daemonCommand(cli)),
  part("init", async (cli) => (await import("./init.ts")).initCommand(cli)),
  part("join", async (cli) => (await import("./join/mod.ts")).joinCommand(cli)),
  part("deploy", async (cli) => (await import("./deploy.ts")).deployCommand(cli)),
  part("leave", async (cli) => (await import("./leave.ts")).leaveCommand(cli)),
  {
    names: ["protect", "unprotect"],
    load: async (cli) => (await import("./protect/mod.ts")).protectCommands(cli),
  },
  {
    names: ["list", "start", "stop", "restart", "logs", "shell", "move"],
    load: async (cli) => (await import("../everyday/mod.ts")).everydayCommands(cli),
  },
  part("snapshot", async (cli) => (await import("./protect/snapshot.ts")).snapshotCommand(cli)),
  part("backup", async (cli) => (await import("../backup/mod.ts")).backupCommand(cli)),
  part("job", async (cli) => (await import("./protect/job.ts")).jobCommand(cli)),
  part("update", async (cli) => (await import("./node/update.ts")).updateCommand(cli)),
  part("service", async (cli) => (await import("./protect/service.ts")).serviceCommand(cli)),
  part("restore", async (cli) => (await import("./protect/restore.ts")).restoreCommand(cli)),
  part("status", async (cli) => (await import("./status.ts")).statusCommand(cli)),
  part("events", async (cli) => (await import("./events.ts")).eventsCommand(cli)),
  part("explain", async (cli) => (await import("./explain.ts")).explainCommand(cli)),
  part("metrics", async (cli) => (await import("./metrics.ts")).metricsCommand(cli)),
  part("notify", async (cli) => (await import("./notify.ts")).notifyCommand(cli)),
  part("page", async (cli) => (await import("./page.ts")).pageCommand(cli)),
  part("console", async (cli) => (await import("../console/mod.ts")).consoleCommand(cli)),
  part("check", async (cli) => (await import("./check.ts")).checkCommand(cli)),
  part("bundle", async (cli) => (await import("./bundle.ts")).bundleCommand(cli)),
  part("capture", async (cli) => (await import("./capture.ts")).captureCommand(cli)),
  part("node", async (cli) => (await import("./node/mod.ts")).nodeCommand(cli)),
  part("ups", async (cli) => (await import("./ups.ts")).upsCommand(cli)),
  {
    names: ["heartbeat", "quorum"],
    load: async (cli) => [(await import("./heartbeat/mod.ts")).heartbeatCommand(cli)],
  },
  part("config", async (cli) => (await import("./config/mod.ts")).configCommand(cli)),
  part("ha", async (cli) => (await import("./ha/mod.ts")).haCommand(cli)),
  {
    names: ["export", "apply"],
    load: async (cli) => (await import("./cluster_file/mod.ts")).clusterFileCommands(cli),
  },
  part("ha-manager", async (cli) => (await import("./proxmox.ts")).haManagerCommand(cli)),
  part("pvecm", async (cli) => (await import("./proxmox.ts")).pvecmCommand(cli)),
  part(
    "operation",
    async (cli) => (await import("./operations/operation.ts")).operationCommand(cli),
  ),
  part("database", async (cli) => (await import("./database/mod.ts")).databaseCommand(cli)),
  part("disk", async (cli) => (await import("./disk.ts")).diskCommand(cli)),
  part("storage", async (cli) => (await import("./storage/mod.ts")).storageCommand(cli)),
  part("witness", async (cli) => (await import("./witness.ts")).witnessServerCommand(cli)),
  part("simulate", async (cli) => (await import("./simulate.ts")).simulateCommand(cli)),
  part("import", async (cli) => (await import("./import/mod.ts")).importCommand(cli)),
  part("shadow", async (cli) => (await import("./import/shadow.ts")).shadowCommand(cli)),
  part("adopt", async (cli) => (await import("./import/adopt.ts")).adoptCommand(cli)),
  part("drill", async (cli) => (await import("./drill/mod.ts")).drillCommand(cli)),
  part("demo", async (cli) => (await import("./demo.ts")).demoCommand(cli)),
  part("replay", async (cli) => (await import("./replay.ts")).replayCommand(cli)),
  {
    names: ["install", "upgrade", "rollback", "uninstall"],
    load: async (cli, whole) => (await import("./install.ts")).installCommands(cli, whole),
  },
  part(
    "completion",
    async (cli, whole) => (await import("./manual/completion.ts")).completionCommand(cli, whole),
  ),
  part("man", async (cli, whole) => (await import("./manual/man.ts")).manCommand(cli, whole)),
  part("version", async (cli) => (await import("./manual/version.ts")).versionCommand(cli)),
  part("help", async (cli, whole) => (await import("./manual/help.ts")).helpCommand(cli, whole)),
];

function part(
  name: string,
  load: (cli: Cli, whole: WholeProgram) => Promise<CommandUnknownOpts>,
): Part {
  return { names: [name], load: async (cli, whole) => [await load(cli, whole)] };
}

/** Loads the command with this name, or all commands if the name is missing or unknown. */
export async function loadCommands(
  cli: Cli,
  whole: WholeProgram,
  name?: string,
): Promise<readonly CommandUnknownOpts[]> {
  const named = PARTS.filter(({ names }) => name !== undefined && names.includes(name));
  const parts = named.length === 0 ? PARTS : named;
  return (await Promise.all(parts.map((each) => each.load(cli, whole)))).flat();
}

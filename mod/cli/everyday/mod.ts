/** The everyday commands, which take the name that the user gave to `protect`. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../cli.ts";
import { printLogs, withLogOptions } from "../commands/ha/control.ts";
import { DRY_RUN } from "../commands/ha/orders.ts";
import { findService } from "./catalog.ts";
import { moveService, restartService, startService, stopService } from "./control.ts";
import { printServiceList } from "./show.ts";

const NAME_HELP = "a service, as pentad list names it";

export function everydayCommands(cli: Cli): readonly CommandUnknownOpts[] {
  const list = new Command("list")
    .description("list the services, each with its state, its host and its address")
    .action(() => printServiceList(cli));
  const start = takeName("start", "start a service, and wait until it runs")
    .option("--dry-run", DRY_RUN)
    .action(async (name, { dryRun = false }) => {
      await startService(cli, await findService(cli, name), dryRun);
    });
  const stop = takeName("stop", "stop a service; it stays stopped, also after a reboot")
    .option("--dry-run", DRY_RUN)
    .action(async (name, { dryRun = false }) => {
      await stopService(cli, await findService(cli, name), dryRun);
    });
  const restart = takeName("restart", "stop a service and start it again, on the same host")
    .option("--dry-run", DRY_RUN)
    .action(async (name, { dryRun = false }) => {
      await restartService(cli, await findService(cli, name), dryRun);
    });
  const logs = withLogOptions(takeName("logs", "print what a service has logged, from any host"))
    .action(async (name, options) => {
      await printLogs(cli, (await findService(cli, name)).service.id, options);
    });
  return [list, start, stop, restart, logs, shellCommand(cli), moveCommand(cli)];
}

function shellCommand(cli: Cli): CommandUnknownOpts {
  const description = "enter a server or a container, open a guest's console, or open a shell in " +
    "a service's data directory";
  return takeName("shell", description)
    .argument("[command...]", "run this instead of a shell; put -- before it")
    .option("--container <name>", "the one to enter, if a compose project has several")
    .option("--local", "fail if the service runs on another host, instead of going there over SSH")
    .action(async (name, words, { container, local: isLocal = false }) => {
      cli.mustBeHere();
      const { enterCopy, openShell } = await import("./shell.ts");
      const found = await findService(cli, name).catch((error) =>
        enterCopy(cli, name, words, error)
      );
      await openShell(cli, found, { words, container, isLocal });
    });
}

function moveCommand(cli: Cli): CommandUnknownOpts {
  const description =
    "move a service to another host: a virtual machine live, a database by a switchover";
  return takeName("move", description)
    .argument("[node]", "the host to move it to; default: its standby")
    .option("--dry-run", DRY_RUN)
    .action(async (name, node, { dryRun: isDry = false }) => {
      await moveService(cli, await findService(cli, name), { node, isDry });
    });
}

function takeName(verb: string, description: string) {
  return new Command(verb).description(description).argument("<name>", NAME_HELP);
}

/** `pentad drill …`: tests failure scenarios on the real cluster. @module */
import { Argument, Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { DRILL_SECONDS, type DrillKind } from "../../../base/cluster/drill.ts";
import type { Cli } from "../../cli.ts";
import { DRY_RUN_HELP } from "../../client/operation.ts";
import { wholeNumber } from "../../options.ts";
import { settingsOption } from "../settings_option.ts";

export function drillCommand(cli: Cli): CommandUnknownOpts {
  return new Command("drill")
    .description("deliberately make a node fail, and report how long the takeover takes")
    .addCommand(
      failureCommand(cli, "kill", "kill a node, as if it had lost power")
        .option("--keep-host", "kill only pentad and its resources, not the whole host"),
    )
    .addCommand(failureCommand(cli, "cut", "cut a node off, as if its cables were pulled"))
    .addCommand(failureCommand(cli, "hang", "make a node hang until its watchdog resets it"))
    .addCommand(watchdogCommand(cli))
    .addCommand(bootCommand(cli))
    .addCommand(rehearseCommand(cli))
    .addCommand(scheduleCommand(cli));
}

function watchdogCommand(cli: Cli): CommandUnknownOpts {
  return new Command("watchdog")
    .description(
      "let the hardware watchdog reset this host, and record how long that takes; exit code 3: " +
        "it does not reset the host",
    )
    .addOption(settingsOption())
    .option("--yes", "start the drill; without this option, only show what will happen")
    .option("--dry-run", "only show what will happen")
    .action(async ({ settings, yes = false, dryRun = false }) => {
      const { drillWatchdog } = await import("../../drill/watchdog.ts");
      await drillWatchdog(cli, { path: settings, yes, dryRun });
    });
}

function bootCommand(cli: Cli): CommandUnknownOpts {
  return new Command("boot")
    .description(
      "test-boot a virtual machine from its disk copy on another node, without networking, " +
        "and discard the changes; exit code 0: it boots, 3: it does not",
    )
    .argument("[machine]", "a running machine, such as vm:100; if omitted, show the latest results")
    .option(
      "--nightly <time>",
      "test every copy each night at this time, such as 03:00; off disables the tests",
    )
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (machine, { nightly, dryRun }) => {
      await (await import("../../drill/boot.ts")).testBoots(cli, { machine, nightly, dryRun });
    });
}

function rehearseCommand(cli: Cli): CommandUnknownOpts {
  return new Command("rehearse")
    .description(
      "check whether a takeover would work, without causing a failure; exit code 0: yes, 3: no",
    )
    .argument("[node]", "the node whose failure is rehearsed; default: the next node in rotation")
    .option(
      "--record",
      "record the result as a scheduled rehearsal, so that it appears in every node's events",
    )
    .action(async (node, { record = false }) => {
      await (await import("../../drill/rehearse.ts")).rehearseDrill(cli, node, record);
    });
}

function scheduleCommand(cli: Cli): CommandUnknownOpts {
  return new Command("schedule")
    .description(
      "rehearse a takeover regularly, and log the result as an event on every node",
    )
    .addArgument(
      new Argument("[when]", "how often to rehearse; default: the current setting, or monthly")
        .choices(["monthly", "weekly", "off", "show"] as const),
    )
    .option(
      "--day <n>",
      "day of the month (1 to 28) or of the week (1: Monday)",
      wholeNumber(1, 28),
    )
    .option("--at <time>", "local time of the nodes, as HH:MM (default 04:00)")
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (what, { day, at, dryRun }) => {
      const { scheduleDrills } = await import("../../drill/schedule.ts");
      await scheduleDrills(cli, { what, day, at, dryRun });
    });
}

function failureCommand(cli: Cli, kind: DrillKind, what: string) {
  const { min, max } = DRILL_SECONDS;
  return new Command(kind)
    .description(`${what}; it comes back automatically`)
    .argument("<node>", "any node except the one on which you run this command")
    .option(
      "--for <seconds>",
      `how long the node stays down, from ${min} to ${max} (default: until its resources run ` +
        `elsewhere)`,
      wholeNumber(min, max),
    )
    .option(
      "--check <command>",
      "health check command, run on this host to detect when the service responds again",
    )
    .option("--yes", "start the drill; without this option, only show what will happen")
    .option("--dry-run", "only show what will happen")
    .addOption(
      new Option("--accept-risk <risk>", "start even if status shows warnings")
        .choices(["warnings"]),
    )
    .action(async (node, options) => {
      const { for: seconds, yes = false, dryRun = false, acceptRisk, check } = options;
      const { keepHost = false } = options as { readonly keepHost?: boolean };
      const { runDrill } = await import("../../drill/run.ts");
      const acceptWarnings = acceptRisk !== undefined;
      await runDrill(cli, { kind, name: node }, {
        ...{ seconds, keepHost, yes, dryRun, acceptWarnings, check },
      });
    });
}

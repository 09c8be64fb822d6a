/** `pentad backup …`: the backups of a protected service, which restic makes. @module */
import {
  Command,
  type CommandUnknownOpts,
  InvalidArgumentError,
} from "@commander-js/extra-typings";
import { INTERVAL_S, KEPT_MAX, TIME_OF_DAY } from "../../base/backups/config.ts";
import { findTaskRemedy } from "../../base/backups/remedies.ts";
import { parseSize } from "../../base/size.ts";
import type { Cli } from "../cli.ts";
import { DRY_RUN_HELP, runOperation } from "../client/operation.ts";
import { duration, wholeNumber } from "../options.ts";
import { ProgressBar } from "../output/progress_bar.ts";
import { withNamedRemedies } from "./remedies.ts";
import { ENV_FILE_HELP, PASSWORD_FILE_HELP, withRepositoryLogin } from "./repository_login.ts";
import { locateBackups, printBackups, printOverview, printSettings } from "./show.ts";

const NAME_HELP = "a protected service, as in pentad list";
const OFF = "off";
const parseInterval = duration(1000 * INTERVAL_S.min, 1000 * INTERVAL_S.max);
const parseCount = wholeNumber(0, KEPT_MAX);

export function backupCommand(cli: Cli): CommandUnknownOpts {
  const list = new Command("list").alias("ls")
    .description("list the backups of a service, or the last one of each service")
    .argument("[name]", NAME_HELP)
    .action(
      withNamedRemedies((name) =>
        name === undefined ? printOverview(cli) : printBackups(cli, name)
      ),
    );
  const show = new Command("show")
    .description("show where and when a service is backed up")
    .argument("<name>", NAME_HELP)
    .action(withNamedRemedies((name) => printSettings(cli, name)));
  const unset = new Command("unset")
    .description("end the backups of a service, and forget the password; the repository stays")
    .argument("<name>", NAME_HELP)
    .option("--dry-run", DRY_RUN_HELP)
    .action(withNamedRemedies(async (name, { dryRun }) => {
      await runOperation(cli, { method: "DELETE", path: locateBackups(name), dryRun });
      const deed = dryRun ? "would no longer be" : "is no longer";
      cli.print.note(`${name} ${deed} backed up; its repository stays as it is`);
    }));
  const run = taskCommand(cli, "run", "back a service up now, and wait for the result");
  const trial = taskCommand(
    cli,
    "trial",
    "restore the newest backup into scratch room, and try it",
  );

  const command = new Command("backup")
    .description("back protected services up with restic, and try those backups");
  for (const each of [setCommand(cli), run, trial, list, show, unset]) command.addCommand(each);
  return command;
}

function setCommand(cli: Cli): CommandUnknownOpts {
  return new Command("set")
    .description("turn the backups of a service on, or change their settings")
    .argument("<name>", NAME_HELP)
    .option("--repository <location>", "any of restic's, such as sftp:backup@nas:/pentad")
    .option("--password-file <file>", `${PASSWORD_FILE_HELP} (default: a new password)`)
    .option("--env-file <file>", ENV_FILE_HELP)
    .option("--every <interval>", "the time between two backups (default: 1d)", parseInterval)
    .option("--at <time>", "a time of day at which one is made (default: 02:00)", parseTime)
    .option(
      "--keep-daily <count>",
      "keep the last backup of so many days (default: 14)",
      parseCount,
    )
    .option("--keep-weekly <count>", "and of so many weeks (default: 8)", parseCount)
    .option("--keep-monthly <count>", "and of so many months (default: 12)", parseCount)
    .option("--keep-all", "remove no backup, as an append-only repository requires")
    .option("--bandwidth <size>", "bytes per second, such as 10M, or off (default)", parseBandwidth)
    .option(
      "--trial-every <interval>",
      "the time between two trials, or off (default: 7d)",
      parseTrial,
    )
    .option("--without-standby", "accept that a host which is away does not try the repository")
    .option("--dry-run", DRY_RUN_HELP)
    .action(withNamedRemedies(async (name, options) => {
      const { every, bandwidth, trialEvery, dryRun } = options;
      const settings = {
        every_s: every && every / 1000,
        at: options.at,
        keep_daily: options.keepDaily,
        keep_weekly: options.keepWeekly,
        keep_monthly: options.keepMonthly,
        keep_all: options.keepAll,
        bandwidth: bandwidth === OFF ? null : bandwidth,
        trial_every_s: trialEvery === OFF ? null : trialEvery && trialEvery / 1000,
        without_standby: options.withoutStandby,
      };
      const call = { method: "PUT", path: locateBackups(name), dryRun, printsJson: true } as const;
      const ended = await withRepositoryLogin(
        cli,
        options,
        (fields) => runOperation<SetResult>(cli, { ...call, input: { ...fields, ...settings } }),
      );

      const isUnseen = !dryRun && ended.result?.password_unseen === true;
      const password = isUnseen ? await fetchPassword(cli, name) : undefined;
      if (cli.print.format === "json") return cli.print.json({ ...ended, password });
      if (password !== undefined) printPassword(cli, password);
      if (dryRun || options.repository === undefined) return;
      cli.print.note(`pentad now backs ${name} up; to watch that, run pentad backup run ${name}`);
    }));
}

interface SetResult {
  readonly password_unseen: boolean;
}

async function fetchPassword(cli: Cli, name: string): Promise<string | undefined> {
  const call = {
    method: "POST",
    path: `${locateBackups(name)}/password`,
    printsJson: true,
  } as const;
  return (await runOperation<{ readonly password: string }>(cli, call)).result?.password;
}

/** Only the password goes to standard output, so that it can be redirected into a file. */
function printPassword({ print }: Cli, password: string): void {
  print.warn(
    "this is the repository's password, and it is shown only once. Keep it somewhere else than on " +
      "these hosts: without it, nobody can restore a backup after they are lost",
  );
  print.line(password);
}

function taskCommand(cli: Cli, word: "run" | "trial", description: string): CommandUnknownOpts {
  return new Command(word)
    .description(description)
    .argument("<name>", NAME_HELP)
    .option("--dry-run", DRY_RUN_HELP)
    .action(withNamedRemedies(async (name, { dryRun }) => {
      const bar = new ProgressBar(cli);
      const { result } = await runOperation<{ readonly backup: string | null }>(cli, {
        method: "POST",
        path: `${locateBackups(name)}/${word}`,
        dryRun,
        bar,
      }).finally(() => bar.clear());
      const deed = word === "run" ? "is complete" : "has passed its trial";
      if (!dryRun) cli.print.note(`the backup ${result?.backup} of ${name} ${deed}`);
    }, findTaskRemedy));
}

function parseTime(text: string): string {
  const time = text.padStart("00:00".length, "0");
  if (TIME_OF_DAY.test(time)) return time;
  throw new InvalidArgumentError("It must be a time of day, such as 02:00");
}

function parseBandwidth(text: string): number | typeof OFF {
  const bytes = text === OFF ? OFF : parseSize(text);
  // A plain number is more likely meant as restic's KiB than as bytes.
  if (bytes === OFF || (bytes !== null && /[a-z]/i.test(text) && bytes >= 10 * 1024)) return bytes;
  throw new InvalidArgumentError("It must be off, or a size of at least 10K, such as 10M");
}

function parseTrial(text: string): number | typeof OFF {
  return text === OFF ? OFF : parseInterval(text);
}

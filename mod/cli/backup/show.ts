/** `pentad backup list` and `pentad backup show`. @module */
import type { ServiceBackupDocument } from "../../api/operations/backup_routes.ts";
import { describeSettings } from "../../base/backups/settings_text.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatBytes } from "../../base/size.ts";
import { summarizeTask } from "../../explain/services/backup_ages.ts";
import { warnOfBackups } from "../../explain/services/backup_warnings.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { mustBeOffered } from "../client/operation.ts";
import { safeText } from "../output/print.ts";
import { tabulateBackups } from "../output/services.ts";
import { localDate } from "../output/status.ts";

export function locateBackups(name: string): string {
  if (/^[\w/]/.test(name)) return `/v1/services/${encodeURIComponent(name)}/backup`;
  throw new ProblemError("ha.no-such-resource", `"${name}" is not the name of a service`);
}

export async function printOverview({ client, print }: Cli): Promise<void> {
  const status = await client.get<StatusDocument>("/v1/status");
  const { service_backups: all = [] } = status;
  if (print.format === "json") return print.json({ service_backups: all });
  print.table(...tabulateBackups(status));
  if (all.length === 0) print.note("No service has backups yet: see pentad backup set --help.");
}

export async function printBackups(cli: Cli, name: string): Promise<void> {
  const { service, backups } = await readDocument(cli, name);
  if (cli.print.format === "json") return cli.print.json({ service, backups });
  cli.print.table(
    ["ID", "TAKEN", "SIZE", "ADDED", "TRIAL"],
    backups.map((each) => [
      safeText(each.id.slice(0, 8)),
      localDate(Date.parse(each.taken_at)),
      formatBytes(each.bytes),
      formatBytes(each.added_bytes),
      each.tried ? "passed" : "–",
    ]),
  );

  cli.print.note("This list is as of the last backup; the repository has not been read now.");
  const status = await cli.client.get<StatusDocument>("/v1/status");
  const own = status.service_backups?.filter((each) => each.service === service);
  const warnings = warnOfBackups({ ...status, service_backups: own, backups_unreadable: [] });
  for (const { what } of warnings) cli.print.warn(what);
}

export async function printSettings(cli: Cli, name: string): Promise<void> {
  const { backups: _, ...shown } = await readDocument(cli, name);
  if (cli.print.format === "json") return cli.print.json(shown);
  const { at, service_backups: all } = await cli.client.get<StatusDocument>("/v1/status");
  const state = all?.find(({ service }) => service === shown.service);
  const { every_s: everyS, trial_every_s: trialEveryS } = shown;
  const settings = describeSettings({ ...shown, everyS, trialEveryS });

  const facts = {
    "repository": shown.repository,
    "variables": shown.variables.join(", "),
    "SSH key": shown.ssh_key,
    "schedule": settings.schedule,
    "keeps": settings.retention,
    "bandwidth": settings.bandwidth,
    "trials": settings.trials,
    "last backup": state && summarizeTask("backup", state, at),
    "last trial": state && summarizeTask("trial", state, at),
    "next backup": state?.backup.due_at && localDate(Date.parse(state.backup.due_at)),
  };
  for (const [label, text] of Object.entries(facts)) {
    if (text) cli.print.line(`${label.padEnd(13)}${safeText(text)}`);
  }
}

export function readDocument({ client }: Cli, name: string): Promise<ServiceBackupDocument> {
  return client.get<ServiceBackupDocument>(locateBackups(name)).catch(mustBeOffered);
}

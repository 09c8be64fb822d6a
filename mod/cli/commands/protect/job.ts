/** `pentad job …`: the timers and cron jobs that follow a protected service. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { isSourceGone, nameJob } from "../../../base/jobs/source.ts";
import type { JobStatus } from "../../../base/jobs/status.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { StatusDocument } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import { DRY_RUN_HELP, runOperation } from "../../client/operation.ts";
import { safeText } from "../../output/print.ts";
import { localDate } from "../../output/status.ts";

const NAME_HELP = "as in pentad job list";

export function jobCommand(cli: Cli): CommandUnknownOpts {
  const list = new Command("list").alias("ls")
    .description("list the jobs, with their last runs")
    .action(async () => {
      const { jobs = [] } = await cli.client.get<StatusDocument>("/v1/status");
      if (cli.print.format === "json") return cli.print.json({ jobs });
      cli.print.table(
        ["NAME", "SERVICE", "NODE", "SCHEDULE", "LAST RUN", "RESULT"],
        jobs.flatMap(formatRows),
      );
    });
  const run = new Command("run")
    .description("run a job now, where its service runs, and wait for its result")
    .argument("<name>", NAME_HELP)
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (name, { dryRun }) => {
      await runOperation(cli, {
        method: "POST",
        path: `${locateJob(name)}/run`,
        input: {},
        dryRun,
      });
      if (!dryRun) cli.print.note(`${nameJob(name)} has succeeded`);
    });
  const remove = new Command("remove").alias("rm")
    .description("give a job back to cron or systemd")
    .argument("<name>", NAME_HELP)
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (name, { dryRun }) => {
      await runOperation(cli, { method: "DELETE", path: locateJob(name), input: {}, dryRun });
    });
  const command = new Command("job").description(
    "list, run or remove the timers and cron jobs that follow a service",
  );
  for (const each of [list, run, remove]) command.addCommand(each);
  return command;
}

function locateJob(given: string): string {
  if (/^\w/.test(nameJob(given))) return `/v1/jobs/${encodeURIComponent(nameJob(given))}`;
  throw new ProblemError("ha.no-job", `"${given}" is not the name of a job`);
}

function formatRows({ name, service, node, fault, entries }: JobStatus): string[][] {
  const current = entries.filter((each) => each.running_since !== null || !isSourceGone(fault));
  const rows = current.map(({ schedule, running_since: since, last, overdue, due_at: due }) => {
    const startedAt = since ?? last?.started_at;
    const result = last ? `${last.outcome} on ${last.node}${last.why && `: ${last.why}`}` : "–";
    const state = since ? "running" : result;
    return [
      schedule,
      startedAt ? localDate(Date.parse(startedAt)) : "–",
      overdue && due ? `overdue since ${localDate(Date.parse(due))}; last run: ${state}` : state,
    ];
  });
  if (fault !== null || rows.length === 0) rows.push(["–", "–", fault ?? "–"]);
  return rows.map((row) => [name, service, node ?? "waiting", ...row].map(safeText));
}

/** Tells the administrator which running jobs a move waits for. @module */
import { JOB_WAIT_S } from "../../base/jobs/source.ts";
import { describeRunningJobs, type JobScope } from "../../explain/services/running_jobs.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { followOperation, mustSucceed, type OperationDocument } from "../client/operation.ts";

/** The answer of a route that may have left its command to an operation. */
export interface MoveAnswer {
  readonly operation?: string;
}

/** Names the running jobs in a dry run. */
export async function tellRunningJobs(cli: Cli, ...scopes: readonly JobScope[]): Promise<void> {
  const status = await cli.client.get<StatusDocument>("/v1/status");
  for (const line of scopes.flatMap((scope) => describeRunningJobs(status, scope))) {
    cli.print.note(line);
  }
}

/** Returns the field for a `--wait` beyond the daemon's own limit. A shorter one leaves the move requested. */
export async function extendJobWait(cli: Cli): Promise<{ readonly timeout_s?: number }> {
  if (cli.waitMs <= 1000 * JOB_WAIT_S) return {};
  const { jobs } = await cli.client.get<StatusDocument>("/v1/status");
  return jobs === undefined ? {} : { timeout_s: cli.waitMs / 1000 };
}

/** Names the jobs that defer a move. If it `mustWait`, it returns once the manager has the command. */
export async function followDeferredMove(
  cli: Cli,
  { operation: id }: MoveAnswer,
  mustWait = cli.waits,
): Promise<void> {
  if (id === undefined) return;
  const first = await cli.client.get<OperationDocument>(`/v1/operations/${id}`);
  const followMs = cli.waits ? cli.waitMs : undefined;
  mustSucceed(await followOperation(cli, first, { followMs, isEnough: () => !mustWait }));
  if (!mustWait) cli.print.note(`to follow that wait, run pentad operation show ${id}`);
}

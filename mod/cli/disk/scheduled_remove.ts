/** `pentad disk remove` for a disk that is replicated by periodic snapshots. @module */
import { scheduledPath, snapshotFolder } from "../../base/cluster/scheduled_copy.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { refuseResource, removeRecord, removeRule } from "./resource.ts";
import { readCopy } from "./scheduled.ts";

/** Stops the scheduled copying; the nodes keep their data. */
export async function removeScheduled(cli: Cli, name: string): Promise<void> {
  const { copy, version } = await readCopy(cli, name);
  if (version === 0) throw new ProblemError("storage.no-disk", `there is no disk "${name}"`);
  await refuseResource(cli, name);
  await removeRecord(cli, name, { path: scheduledPath(name), version });
  await removeRule(cli, name);
  if (copy === null) return;
  const folder = snapshotFolder(name, copy);
  cli.print.note(`"${copy.path}" on ${copy.source} and the snapshots in "${folder}" are kept`);
}

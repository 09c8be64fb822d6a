/**
 * `pentad disk use` for a scheduled copy: an administrator accepts the data loss that a takeover
 * would cause.
 *
 * @module
 */
import { printScheduled, scheduledPath } from "../../base/cluster/scheduled_copy.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatMillis } from "../../base/time.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { retryFailed } from "../client/retry_failed.ts";
import { writeTreeFile } from "../client/tree_file.ts";
import { localDate } from "../output/status.ts";
import { readCopy } from "./scheduled.ts";

/**
 * Lets a node take over a disk from its last snapshot, losing any later writes. Without
 * `acceptLoss`, it throws a ProblemError that says what would be lost.
 */
export async function useScheduled(
  cli: Cli,
  name: string,
  { node, acceptLoss }: { readonly node: string; readonly acceptLoss: boolean },
): Promise<void> {
  const { copy, version } = await readCopy(cli, name);
  if (copy === null) throw new ProblemError("storage.no-disk", `there is no disk "${name}"`);
  const id = `disk:${name}`;
  if (copy.source === node) return cli.print.note(`${node} already has the newest data`);
  const held = new Map(Object.entries(copy.snapshots)).get(node) ?? null;
  if (held === null) throw new ProblemError("storage.no-snapshot", `"${node}" has no snapshot`);
  const loss = `the data that ${copy.source} wrote after ${localDate(held.at)} (${
    formatMillis(Date.now() - held.at)
  } ago)`;
  if (!acceptLoss) {
    const { nodes } = await cli.client.get<StatusDocument>("/v1/status");
    const isUp = nodes.some((each) => each.name === copy.source && each.state === "online");
    const better = isUp ? `; to avoid the loss, run pentad ha migrate ${id} ${node}` : "";
    throw new ProblemError("storage.would-lose", `${loss} would be lost${better}`);
  }
  await writeTreeFile(cli, scheduledPath(name), {
    bytes: printScheduled({ ...copy, accepted: { node, id: held.id } }),
    ...{ version, reason: `disk ${name}: using the copy on ${node}, data loss accepted` },
  });
  await retryFailed(cli);
  cli.print.note(
    `${node} may now take over without ${loss}; if ${copy.source} comes back, it will keep ` +
      `that data`,
  );
}

/**
 * `pentad disk use`: lets an administrator switch to an old copy when the newer one will not come
 * back.
 *
 * @module
 */
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatMillis } from "../../base/time.ts";
import type { Cli } from "../cli.ts";
import { retryFailed } from "../client/retry_failed.ts";
import { localDate } from "../output/status.ts";
import { changeDisk, storedDisk } from "./change.ts";

export async function useCopy(
  cli: Cli,
  name: string,
  { on, acceptLoss }: { readonly on: string; readonly acceptLoss: boolean },
): Promise<void> {
  const { disk } = await storedDisk(cli, name);
  if (disk.current.includes(on)) return cli.print.note(`the copy on ${on} is already current`);
  const newer = disk.current.join();
  const lost = `everything written after ${localDate(disk.at)} (${
    formatMillis(Math.max(0, Date.now() - disk.at))
  } ago) is missing there; only ${newer} has it`;
  if (!acceptLoss) {
    throw new ProblemError("storage.would-lose", lost);
  }
  await changeDisk(
    cli,
    name,
    (before) => withLoss(before, on),
    `using the copy on ${on}, data loss accepted`,
  );
  await retryFailed(cli);
  cli.print.note(`the copy on ${on} will be used from now on: ${lost}`);
  cli.print.note(
    `the copy on ${newer} stays untouched and unused until you run pentad disk replace ` +
      `${name} --on ${newer}`,
  );
}

/**
 * Returns an updated disk record in which the old copy on `node` is the only current copy. Pure.
 */
export function withLoss(disk: ReplicatedDisk, node: string): ReplicatedDisk {
  if (!disk.nodes.includes(node)) {
    throw new ProblemError(
      "cli.usage",
      `${node} has no copy; the copies are on ${disk.nodes.join(", ")}`,
    );
  }
  const rejected = disk.nodes.filter((each) => each !== node);
  return { ...disk, current: [node], at: Date.now(), rejected, overwritten: [] };
}

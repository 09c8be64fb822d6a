/** `disk use`: an administrator switches to an old copy, because the newer one is lost. Pure. @module */
import { describeSoleOwner, isOwnedByOther } from "../../base/replication/sole_owner.ts";
import * as z from "zod";
import { without } from "../../base/cluster/disk_facts.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatMillis } from "../../base/time.ts";
import { retryFailed } from "../files/definitions.ts";
import { type Cluster, operation } from "../operation.ts";
import { LOSS_ACCEPTED } from "../record_writes.ts";
import { type Choice, useSnapshot } from "../scheduled/use.ts";
import { isOwnerAway, overruleOwner } from "./sole_owner.ts";
import { diskIn, diskName, isScheduled, nodeName, usage, writeDisk } from "./stored.ts";

export const DISK_USE = operation({
  name: "disk use",
  method: "POST",
  path: "/v1/disks/{name}/use",
  summary: "Continues with an old copy of a disk when the node with the newer one is lost for good",
  input: () => ({
    name: diskName(),
    node: nodeName(),
    accept_loss: z.boolean().default(false).meta({
      description: "Give up everything that was written since that copy was last current",
    }),
  }),
  result: () => z.strictObject({ node: z.string() }),
  problems: [
    "storage.no-disk",
    "storage.no-snapshot",
    "storage.would-lose",
    "storage.sole-owner",
    "cli.usage",
  ],
  subject: ({ name }) => name,
  // Another operation may be waiting for the very node that is lost, and must not delay this one.
  locks: () => [],
  begin({ name, node, accept_loss: acceptsLoss }, cluster) {
    const use = isScheduled(cluster.files, name) ? useSnapshot : useCopy;
    if (use({ name, node, acceptsLoss }, cluster)) retryFailed(cluster);
    return { result: { node }, did: `using the copy on ${node}, ${LOSS_ACCEPTED}` };
  },
});

/** Returns false if the copy is current anyway. */
function useCopy({ name, node, acceptsLoss }: Choice, cluster: Cluster): boolean {
  const disk = diskIn(cluster.files, name);
  const isListed = disk.current.includes(node);
  if (isListed && !(isOwnedByOther(disk, node) && isOwnerAway(disk, cluster))) {
    cluster.note(`the copy on ${node} is already current`);
    return false;
  }
  const next = withLoss(disk, node, cluster.now);
  const other = next.rejected.join();
  const lost = isListed ? describeSoleOwner(disk, node) : lossText(disk, { node, other }, cluster);
  if (!acceptsLoss) throw new ProblemError("storage.would-lose", lost);
  writeDisk(
    cluster.files,
    name,
    overruleOwner(next, { node, command: `disk use ${name}` }, cluster),
  );
  cluster.note(`the copy on ${node} will be used from now on: ${lost}`);
  cluster.note(
    `the copy on ${other} stays untouched and unused until you run pentad disk replace ` +
      `${name} --on ${other}`,
  );
  return true;
}

/** Describes what is lost if the copy on `node` is used instead of the one on `other`. */
function lossText(
  { current, flaws, at }: ReplicatedDisk,
  { node, other }: { readonly node: string; readonly other: string },
  { now, localDate }: Cluster,
): string {
  if (flaws[node] === "rolled-back") {
    return `the copy on ${node} is older than it once was, as after a restore from an image`;
  }
  if (current.length === 0 && flaws[other] === undefined) {
    return `the copy on ${other} may be newer: the two have not been compared`;
  }
  const age = formatMillis(Math.max(0, now - at));
  const rest = current.length === 0 ? `${other} has lost it` : `only ${other} has it`;
  return `everything written after ${localDate(at)} (${age} ago) is missing there; ${rest}`;
}

/**
 * Returns a record in which the old copy on `node` is the only current one. Throws if that copy is
 * no state that the disk ever had.
 */
export function withLoss(disk: ReplicatedDisk, node: string, now: number): ReplicatedDisk {
  if (!disk.nodes.includes(node)) {
    throw usage(`${node} has no copy; the copies are on ${disk.nodes.join(", ")}`);
  }
  if (disk.flaws[node] === "incomplete" || disk.isNew) {
    const why = `the copy on ${node} is empty or only partly synchronized, so it is not an older ` +
      "state of the disk, and no file system on it is intact";
    throw new ProblemError("storage.no-snapshot", why);
  }
  return {
    ...disk,
    current: [node],
    at: now,
    rejected: disk.nodes.filter((each) => each !== node),
    overwritten: [],
    disputed: [],
    flaws: without(disk.flaws, node),
    generations: without(disk.generations, node),
  };
}

/** `disk remove`: the cluster stops replicating a disk, and every node keeps its data. Pure. @module */
import { refuseVolume } from "../volumes/stored.ts";
import * as z from "zod";
import { isToBeMade } from "../../base/cluster/disk_place.ts";
import { diskPath } from "../../base/cluster/replicated_disk.ts";
import { scheduledPath, snapshotFolder } from "../../base/cluster/scheduled_copy.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { resourceIn } from "../files/definitions.ts";
import { type Cluster, operation } from "../operation.ts";
import { readCopy } from "../scheduled/stored.ts";
import {
  diskExists,
  diskName,
  dropParts,
  isScheduled,
  partsOf,
  readDisk,
  statusOfDisk,
} from "./stored.ts";

type Places = Record<string, string>;

export const DISK_REMOVE = operation({
  name: "disk remove",
  method: "DELETE",
  path: "/v1/disks/{name}",
  summary: "Stops replicating a disk whose resource has been removed; the nodes keep their data",
  input: () => ({ name: diskName() }),
  result: () =>
    z.strictObject({
      kept: z.record(z.string(), z.string()).meta({ description: "Where the data is, by node" }),
    }),
  problems: ["storage.no-disk", "storage.disk-used", "storage.volume-busy", "ha.bad-file"],
  subject: ({ name }) => name,
  locks: ({ name }) => [`disk ${name}`],
  begin({ name }, cluster) {
    mustExist(name, cluster);
    const { resource } = partsOf(name);
    const isShown = cluster.status.resources.some(({ id }) => id === resource);
    if (isShown || resourceIn(cluster, resource) !== null) {
      const why = `remove its resource first: run pentad ha remove ${resource}`;
      throw new ProblemError("storage.disk-used", why);
    }
    return { result: { kept: removeDisk(name, cluster) } };
  },
});

/**
 * Removes the record, the rule and, if it has stopped, the resource. Returns where the data stays.
 */
export function removeDisk(name: string, cluster: Cluster): Places {
  mustExist(name, cluster);
  refuseVolume(cluster.files, name, "remove");
  mustBeIdle(name, cluster);
  dropParts(cluster, name);
  return isScheduled(cluster.files, name) ? removeCopy(name, cluster) : removeDrbd(name, cluster);
}

function mustExist(name: string, { files }: Cluster): void {
  if (diskExists(files, name)) return;
  throw new ProblemError("storage.no-disk", `there is no disk "${name}"`);
}

function mustBeIdle(name: string, cluster: Cluster): void {
  const { resource } = partsOf(name);
  const defined = resourceIn(cluster, resource);
  const { state = "stopped" } = cluster.status.resources.find(({ id }) => id === resource) ?? {};
  if (state !== "stopped" || (defined !== null && defined.get("state") !== "stopped")) {
    const why = `"${resource}" has not stopped; first run pentad ha stop ${resource}`;
    throw new ProblemError("storage.disk-used", why);
  }
  const writer = statusOfDisk(cluster, name)?.writer ?? null;
  if (writer === null) return;
  const why = `${writer} is the writer; stop using the disk there, then run ` +
    `drbdadm secondary ${name}`;
  throw new ProblemError("storage.disk-used", why);
}

function removeDrbd(name: string, { files, note }: Cluster): Places {
  const kept = Object.entries(readDisk(files, name)?.devices ?? {})
    .filter(([, place]) => !isToBeMade(place));
  files.remove(diskPath(name));
  for (const [node, place] of kept) {
    note(`the data remains in ${place} on ${node} until you delete it`);
  }
  return Object.fromEntries(kept);
}

function removeCopy(name: string, { files, note }: Cluster): Places {
  const copy = readCopy(files, name);
  files.remove(scheduledPath(name));
  if (copy === null) return {};
  const folder = snapshotFolder(name, copy);
  note(`"${copy.path}" on ${copy.source} and the snapshots in "${folder}" are kept`);
  return { [copy.source]: copy.path };
}

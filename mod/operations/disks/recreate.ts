/** `disk recreate` starts a disk again, empty, after both its copies were lost. Pure. @module */
import * as z from "zod";
import { findPools, NO_FACTS } from "../../base/cluster/disk_facts.ts";
import { encodePool, homeOf } from "../../base/cluster/disk_place.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { retryFailed } from "../files/definitions.ts";
import { operation } from "../operation.ts";
import { LOSS_ACCEPTED } from "../record_writes.ts";
import { forgetPool } from "../snapshots/stored.ts";
import { deviceOf, diskIn, diskName, membersOf, writeDisk } from "./stored.ts";

export const DISK_RECREATE = operation({
  name: "disk recreate",
  method: "POST",
  path: "/v1/disks/{name}/recreate",
  summary: "Starts a replicated disk again, empty, after both its copies were lost",
  input: () => ({
    name: diskName(),
    accept_loss: z.boolean().default(false).meta({ description: "Give up all the disk's data" }),
  }),
  result: () => z.strictObject({ device: z.string() }),
  problems: ["storage.no-disk", "storage.would-lose", "storage.copy-unready"],
  subject: ({ name }) => name,
  locks: ({ name }) => [`disk ${name}`],
  begin({ name, accept_loss: acceptsLoss }, cluster) {
    const { files, now } = cluster;
    const disk = diskIn(files, name);
    const members = membersOf(cluster);
    const empty = recreated(disk, { name, members, now });
    if (!acceptsLoss) {
      throw new ProblemError("storage.would-lose", `the disk ${name} would begin again, empty`);
    }
    writeDisk(files, name, empty);
    if (disk.hasPool) forgetPool(files, name);
    const device = deviceOf(disk);
    const absent = disk.nodes.find((node) => !members.includes(node));
    cluster.note(`the disk ${name} begins again, empty; ${device} needs a new file system`);
    if (absent === undefined) retryFailed(cluster);
    else {cluster.note(
        `it becomes usable with its second copy: run pentad deploy ${absent} --replace`,
      );}
    return { result: { device }, did: `starting empty, ${LOSS_ACCEPTED}` };
  },
});

/**
 * Returns the record of a new disk in the same places. Throws unless every member has reported that
 * its copy is gone. A host that joins later overwrites nothing for a new disk.
 */
export function recreated(
  disk: ReplicatedDisk,
  { name, members, now }: {
    readonly name: string;
    readonly members: readonly string[];
    readonly now: number;
  },
): ReplicatedDisk {
  if (disk.inPlace !== undefined) {
    const why = `${name} was protected in place, and pentad never empties such a volume: run ` +
      `pentad ha remove group:${name} and pentad disk remove ${name}, restore your files, and ` +
      "protect the service again";
    throw new ProblemError("storage.copy-unready", why);
  }
  const present = disk.nodes.filter((node) => members.includes(node));
  const holder = present.find((node) => disk.flaws[node] !== "incomplete");
  if (holder !== undefined) {
    const why = `${holder} has not reported that its copy is gone; if it has one, continue with ` +
      `that: pentad disk use ${name} --on ${holder}`;
    throw new ProblemError("storage.copy-unready", why);
  }
  const [first] = present;
  if (first === undefined) {
    const why = `neither ${disk.nodes.join(" nor ")} is a member: let one of them join first`;
    throw new ProblemError("storage.copy-unready", why);
  }
  const pools = findPools(disk);
  const devices = Object.entries(disk.devices).map(([node, place]) =>
    [
      node,
      present.includes(node) ? place : encodePool(pools[node] ?? homeOf(place, name) ?? place),
    ] as const
  );
  const { hasPool: _, ...plain } = disk;
  return {
    ...plain,
    ...NO_FACTS,
    formerPools: pools,
    isNew: true,
    current: [first],
    at: now,
    devices: Object.fromEntries(devices),
    // What is left of a half-synchronized copy is not all zeros, as a new file is.
    unverified: present,
    rejected: [],
    overwritten: [],
    offered: {},
    faults: {},
    comparison: null,
    growth: undefined,
    sole: undefined,
  };
}

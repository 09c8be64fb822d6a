/** What an administrator decides about a disk of either kind. Pure. @module */
import * as z from "zod";
import { isFilePath } from "../../base/cluster/disk_place.ts";
import { isTuning } from "../../base/cluster/disk_tuning.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { INTERVAL_MS, LOSS_MS_MAX, type ScheduledCopy } from "../../base/cluster/scheduled_copy.ts";
import { resourceIn } from "../files/definitions.ts";
import type { Ground, InputOf } from "../operation.ts";
import { copyIn } from "../scheduled/stored.ts";
import { diskIn, diskName, isScheduled, nodeName, partsOf } from "./stored.ts";

const UNITS = ["", "K", "M", "G", "T", "P"] as const;

export function placeText() {
  return z.string().max(2048);
}

export function waiverList() {
  return z.array(z.string().min(1).max(400)).max(64).optional().meta({
    description: "Accept that encrypted data is exposed: encryption:copy, encryption:link",
  });
}

export function tuningTable() {
  return z.record(z.string(), z.string()).refine(
    isTuning,
    "must have only DRBD options for speed and timeouts, such as c-max-rate",
  );
}

export function definitionShape() {
  return {
    name: diskName(),
    nodes: z.array(nodeName()).max(64).optional().meta({
      description: "The nodes with a copy (default: all); with every_s, the first has the data",
    }),
    size: z.string().max(64).optional().meta({
      description: "Such as 100G; needed unless the copies are on existing devices",
    }),
    from: placeText().optional().meta({
      description: "Where each node keeps its copy: an empty device, a volume group or a " +
        "directory. With every_s: the btrfs subvolume or thin logical volume to send",
    }),
    places: z.record(nodeName(), placeText()).optional().meta({
      description: "Instead of nodes and from: the place of each copy, by node",
    }),
    network: z.string().max(64).optional().meta({
      description: "Replicate over this network, such as 10.1.0.0/24",
    }),
    addresses: z.record(nodeName(), z.string().max(64)).optional().meta({
      description: "Instead of network: the IP address for replication, by node",
    }),
    tuning: tuningTable().optional().meta({
      description: "The DRBD options that differ from pentad's defaults",
    }),
    every_s: z.int().min(INTERVAL_MS.min / 1000).max(INTERVAL_MS.max / 1000).optional().meta({
      description: "Send snapshots at this interval, instead of replicating each write",
    }),
    max_loss_s: z.int().min(0).max(LOSS_MS_MAX / 1000).optional().meta({
      description: "The greatest age of a snapshot for a takeover (default: twice every_s)",
    }),
    resource: z.boolean().optional().meta({
      description: "False for a disk without the resource disk:NAME, such as a virtual machine's",
    }),
  };
}

export type DiskDefinition = InputOf<ReturnType<typeof definitionShape>>;

/** Returns a definition that would create the same disk again. Throws if there is no such disk. */
export function definitionIn(cluster: Ground, name: string): DiskDefinition {
  const { files } = cluster;
  const copies = isScheduled(files, name)
    ? scheduledFields(copyIn(files, name))
    : replicatedFields(name, diskIn(files, name));
  const hasResource = resourceIn(cluster, partsOf(name).resource) !== null;
  return { name, ...copies, ...(!hasResource && { resource: false }) };
}

function scheduledFields(copy: ScheduledCopy): Omit<DiskDefinition, "name"> {
  return {
    // The first node must be the one that has the data now, or the others would set theirs aside.
    nodes: [...new Set([copy.source, ...Object.keys(copy.snapshots).toSorted()])],
    from: copy.path,
    every_s: Math.round(copy.everyMs / 1000),
    max_loss_s: Math.round(copy.maxLossMs / 1000),
  };
}

function replicatedFields(name: string, disk: ReplicatedDisk): Omit<DiskDefinition, "name"> {
  const { nodes, size, addresses, tuning } = disk;
  const places = nodes.map((node) => {
    const device = disk.devices[node] ?? "";
    return [
      node,
      size === null ? device : disk.identities[node]?.pool?.name ?? originOf(name, device),
    ] as const;
  });
  const [from, other] = places.map(([, place]) => place);
  return {
    ...(from === other ? { nodes: [...nodes], from } : { places: Object.fromEntries(places) }),
    ...(size !== null && { size: exactSize(size) }),
    ...(Object.keys(addresses).length > 0 && { addresses }),
    ...(Object.keys(tuning).length > 0 && { tuning }),
  };
}

/** Returns the volume group or directory in which pentad has created `device`, or else `device`. */
export function originOf(name: string, device: string): string {
  const file = `${name}.img`;
  if (isFilePath(device) && device.endsWith(`/${file}`)) return device.slice(0, -file.length);
  const [, group = device, volume] = /^\/dev\/([^/]+)\/pentad-([^/]+)$/.exec(device) ?? [];
  return volume === name ? group : device;
}

/** Uses the largest unit that needs no rounding. */
export function exactSize(bytes: number): string {
  const power = UNITS.findLastIndex((_, at) => bytes % 1024 ** at === 0);
  return `${bytes / 1024 ** power}${UNITS[power]}`;
}

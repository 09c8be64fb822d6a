/** The replicated disks and the scheduled copies of a cluster file. Pure. @module */
import { parseNetwork } from "../../base/cluster/own_network.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { printScheduled, scheduledPath } from "../../base/cluster/scheduled_copy.ts";
import { parseIp, sameNetwork } from "../../base/ip.ts";
import { formatBytes, parseSize } from "../../base/size.ts";
import { beginDisk, type NewDisk, startDisk, undoDisk } from "../disks/add.ts";
import { definitionIn, type DiskDefinition, exactSize, originOf } from "../disks/definition.ts";
import { DISK_KIND } from "../disks/kind.ts";
import { isAt } from "../disks/new_disk.ts";
import { diskIn, partsOf, usage, writeDisk } from "../disks/stored.ts";
import type { Cluster } from "../operation.ts";
import { SCHEDULED_KIND } from "../scheduled/kind.ts";
import { copyIn } from "../scheduled/stored.ts";
import { findUsableSize } from "../snapshots/stored.ts";
import { durationText, secondsIn } from "./durations.ts";
import { type Entry, entryOf, isSame, listAt } from "./entries.ts";
import type { MadeFor } from "./parts.ts";
import type { Refusal, StorageKind } from "./storage_kind.ts";

/** The entry of a replicated disk has the fields of `POST /v1/disks`. */
type DiskEntry = Omit<DiskDefinition, "name">;

const STEPS = {
  finish(cluster: Cluster, state: NewDisk): string | null {
    const step = startDisk(state, cluster);
    return "wait" in step ? step.wait : null;
  },
  undo: (cluster: Cluster, state: NewDisk) => "isUndone" in undoDisk(state, cluster),
};

export const DISKS: StorageKind<NewDisk> = {
  section: "disks",
  record: DISK_KIND,
  describe(ground, name) {
    const { name: _, ...definition } = definitionIn(ground, name);
    const usable = findUsableSize(ground.files, name);
    return entryOf(usable === null ? definition : { ...definition, size: exactSize(usable) });
  },
  madeFor({ files }, name, entry) {
    return madeFor(name, entry, diskIn(files, name).nodes);
  },
  change({ files }, name, entry) {
    const disk = diskIn(files, name);
    const given: DiskEntry = entry;
    const { tuning = {} } = given;
    if (!isSame(disk.tuning, tuning)) writeDisk(files, name, { ...disk, tuning });
    const refusals = [placeRefusal, sizeRefusal, networkRefusal];
    const compared = { ...disk, size: findUsableSize(files, name) ?? disk.size };
    return refusals.flatMap((refusal) => refusal(name, compared, given) ?? []);
  },
  begin: (cluster, name, entry) => beginDisk({ ...entry, name }, cluster),
  ...STEPS,
};

export const SCHEDULED_COPIES: StorageKind<NewDisk> = {
  section: "scheduled_copies",
  record: SCHEDULED_KIND,
  describe(ground, name) {
    const { nodes, from, every_s: everyS = 0, max_loss_s: lossS = 0, resource } = definitionIn(
      ground,
      name,
    );
    const maxLoss = lossS === 2 * everyS ? undefined : durationText(lossS);
    return entryOf({ nodes, from, every: durationText(everyS), max_loss: maxLoss, resource });
  },
  madeFor({ files }, name, entry) {
    return madeFor(name, entry, Object.keys(copyIn(files, name).snapshots));
  },
  change({ files }, name, entry) {
    const copy = copyIn(files, name);
    const { every_s: everyS, max_loss_s: lossS } = timesOf(entry);
    const times = { everyMs: 1000 * everyS, maxLossMs: 1000 * lossS };
    if (times.everyMs !== copy.everyMs || times.maxLossMs !== copy.maxLossMs) {
      files.write(scheduledPath(name), printScheduled({ ...copy, ...times }));
    }
    const remedy =
      `to set it up again, run pentad disk remove ${name}, and name ${copy.source} first`;
    const nodes = Object.keys(copy.snapshots).toSorted();
    if (!isSame(nodes, listAt(entry, "nodes").toSorted())) {
      return [{ key: "nodes", why: `its copies are on ${nodes.join(", ")}; ${remedy}` }];
    }
    const isThere = String(entry.from).replace(/\/+$/, "") === copy.path;
    return isThere ? [] : [{ key: "from", why: `its data is in ${copy.path}; ${remedy}` }];
  },
  begin: (cluster, name, entry) =>
    beginDisk({
      name,
      nodes: [...listAt(entry, "nodes")],
      from: String(entry.from),
      resource: entry.resource !== false,
      ...timesOf(entry),
    }, cluster),
  ...STEPS,
};

function timesOf({ every, max_loss: maxLoss }: Entry) {
  const everyS = secondsIn(String(every));
  return { every_s: everyS, max_loss_s: maxLoss ? secondsIn(String(maxLoss)) : 2 * everyS };
}

function madeFor(name: string, entry: Entry, nodes: readonly string[]): MadeFor {
  const { resource, rule } = partsOf(name);
  if (entry.resource === false) return {};
  return {
    resources: { [resource]: {} },
    rules: { [rule]: { kind: "node-affinity", resources: [resource], nodes, strict: true } },
  };
}

function placeRefusal(name: string, disk: ReplicatedDisk, given: DiskEntry): Refusal | null {
  const { places, from } = given;
  const nodes = places === undefined ? given.nodes ?? disk.nodes : Object.keys(places);
  if (!isSame(nodes.toSorted(), disk.nodes)) {
    const leaving = disk.nodes.find((node) => !nodes.includes(node)) ?? "NODE";
    const coming = nodes.find((node) => !disk.nodes.includes(node)) ?? "NODE";
    const why = `its copies are on ${disk.nodes.join(" and ")}; to move one with its data, run ` +
      `pentad disk move ${name} --from ${leaving} --to ${coming}`;
    return { key: places === undefined ? "nodes" : "places", why };
  }
  for (const [node, device] of Object.entries(disk.devices)) {
    const place = places?.[node] ?? from;
    if (place === undefined || isAt(name, { disk, node }, place)) continue;
    const why = `the copy on ${node} is in ${originOf(name, device)}; to replace it by one that ` +
      `is filled from the other node, run pentad disk replace ${name} --on ${node}=${place}`;
    return { key: places === undefined ? "from" : "places", why };
  }
  return null;
}

/** Growing cannot be undone, so it is no part of an operation that ends complete or undone. */
function sizeRefusal(name: string, disk: ReplicatedDisk, { size }: DiskEntry): Refusal | null {
  if (size === undefined) return null;
  const bytes = parseSize(size);
  if (bytes === null) throw usage(`"${size}" is not a valid size (for example, 100G)`);
  if (bytes === disk.size) return null;
  const now = disk.size === null ? "the size of its devices" : formatBytes(disk.size);
  const growth = disk.hasPool ? `protect ${name} --size` : `disk grow ${name}`;
  const why = disk.size !== null && bytes < disk.size
    ? `it has ${now}, and shrinking it would cut off data; pentad export shows its size`
    : `it has ${now}; to enlarge it, run pentad ${growth} ${size.replaceAll(" ", "")}`;
  return { key: "size", why };
}

function networkRefusal(_name: string, disk: ReplicatedDisk, given: DiskEntry): Refusal | null {
  const { addresses = disk.addresses, network } = given;
  const why =
    "it replicates over other addresses, which cannot be changed; pentad export shows them";
  if (!isSame(addresses, disk.addresses)) return { key: "addresses", why };
  if (network === undefined) return null;
  const wanted = parseNetwork(network);
  if (wanted === null) {
    throw usage(`"${network}" is not a valid network (for example, 10.1.0.0/24)`);
  }
  const isInside = (node: string) => {
    const address = parseIp(disk.addresses[node] ?? "");
    return address !== null && sameNetwork(address, wanted.address, wanted.prefix);
  };
  return disk.nodes.every(isInside) ? null : { key: "network", why };
}

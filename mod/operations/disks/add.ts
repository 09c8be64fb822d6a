/** `disk add`: the nodes set up their copies, and the resource starts once they have. Pure. @module */
import * as z from "zod";
import { diskPath, type ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { isSetUp, scheduledPath } from "../../base/cluster/scheduled_copy.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Asking } from "../calls.ts";
import type { Draft } from "../draft.ts";
import { resourceIn, setResource } from "../files/definitions.ts";
import { type Cluster, type Finish, operation, UNDONE, type Wait } from "../operation.ts";
import { awaitSnapshots, recordCopy } from "../scheduled/add.ts";
import { readCopy } from "../scheduled/stored.ts";
import { definitionShape } from "./definition.ts";
import { type PlannedDisk, recordDisk, whyNoCopy } from "./new_disk.ts";
import {
  defineParts,
  deviceOf,
  diskExists,
  diskIn,
  dropParts,
  mustBeFree,
  partsOf,
  readDisk,
} from "./stored.ts";

/** A disk whose copies are being set up. */
export interface NewDisk {
  readonly name: string;
  readonly isScheduled: boolean;
  /** True if the operation has defined the disk's resource and its rule. */
  readonly hasResource: boolean;
}

interface Added {
  readonly device: string | null;
  readonly resource: string | null;
}

export const DISK_ADD = operation({
  name: "disk add",
  method: "POST",
  path: "/v1/disks",
  summary:
    "Adds a replicated disk or a scheduled copy, and starts it once the nodes have set it up",
  input: () => ({
    ...definitionShape(),
    if_missing: z.boolean().optional().meta({ description: "Change nothing if it exists" }),
  }),
  result: () =>
    z.strictObject({
      device: z.string().nullable().meta({ description: "Null for a scheduled copy" }),
      resource: z.string().nullable(),
    }),
  problems: [
    "cli.usage",
    "storage.disk-exists",
    "storage.no-copy",
    "ha.exists",
    "ha.too-many",
    "ha.rule-exists",
    "ha.rule-conflict",
    "ha.bad-rule",
    "ha.bad-file",
    "config.bad-record",
  ],
  subject: ({ name }) => name,
  locks: ({ name }) => [`disk ${name}`],
  *begin(input, cluster) {
    const { name } = input;
    if (input.if_missing === true && diskExists(cluster.files, name)) {
      cluster.note(`the disk ${name} already exists; nothing changes`);
      return { result: resultOf(name, cluster) };
    }
    const state = yield* beginDisk(input, cluster);
    return { state, progress: "setting up the copies", preview: resultOf(name, cluster) };
  },
  steps: { next: startDisk, undo: undoDisk },
});

/**
 * Writes the record, and the stopped resource with its rule. Disks that are begun in one draft get
 * different ports and minors.
 */
export function* beginDisk(definition: PlannedDisk, cluster: Cluster): Asking<NewDisk> {
  const { name, resource: hasResource = true } = definition;
  const isScheduled = definition.every_s !== undefined;
  mustBeFree(cluster.files, name);
  const nodes = isScheduled
    ? recordCopy(definition, cluster)
    : yield* recordDisk(definition, cluster);
  if (hasResource) defineParts(cluster, name, { nodes, properties: { state: "stopped" } });
  return { name, isScheduled, hasResource };
}

/** Starts the resource once the nodes have set up their copies. Throws if one of them cannot. */
export function startDisk(added: NewDisk, cluster: Cluster): Wait | Finish<Added> {
  const wait = (added.isScheduled ? awaitSnapshots : awaitCopies)(added.name, cluster);
  return wait ?? finish(added, cluster);
}

/**
 * Removes the disk again. Each node then deletes the volume that it has created for it, and nothing
 * else. A disk that has become usable may hold data by now, so it is completed instead.
 */
export function undoDisk(added: NewDisk, cluster: Cluster): typeof UNDONE | Finish<Added> {
  const { name, isScheduled, hasResource } = added;
  const { resource } = partsOf(name);
  if (isUsable(added, cluster.files)) return finish(added, cluster);
  if (hasResource && resourceIn(cluster, resource)?.get("state") === "started") {
    const why = `"${resource}" has been started in the meantime; run pentad ha remove ` +
      `${resource}, then pentad disk remove ${name}`;
    throw new ProblemError("storage.disk-used", why);
  }
  if (hasResource) dropParts(cluster, name);
  cluster.files.remove(isScheduled ? scheduledPath(name) : diskPath(name));
  return UNDONE;
}

function isUsable({ name, isScheduled }: NewDisk, files: Draft): boolean {
  if (!isScheduled) return readDisk(files, name)?.isNew === false;
  const copy = readCopy(files, name);
  return copy !== null && isSetUp(copy);
}

function awaitCopies(name: string, { files, isOverdue }: Cluster): Wait | null {
  const disk = diskIn(files, name);
  if (!disk.isNew) return null;
  const fault = whyNoCopy(disk);
  if (fault !== null) throw new ProblemError("storage.no-copy", fault);
  if (!isOverdue) return { wait: `waiting for ${disk.nodes.join(" and ")} to set up their copies` };
  throw new ProblemError("storage.no-copy", explainDelay(disk));
}

function explainDelay({ nodes, identities, relocating, port }: ReplicatedDisk): string {
  const late = nodes.filter((node) => !identities[node] && !relocating.includes(node));
  if (late.length > 0) {
    return `${late.join(" and ")} did not set up a copy in time; look there for a high load, ` +
      "a slow disk, or a daemon that is stopped or too old";
  }
  return "the copies were set up, but DRBD did not start them in time; unless the hosts are " +
    `overloaded, check that they reach each other on TCP port ${port}`;
}

function finish({ name, isScheduled, hasResource }: NewDisk, cluster: Cluster): Finish<Added> {
  const result = resultOf(name, cluster);
  // Somebody may have removed the resource in the meantime, to give the disk to a virtual machine.
  const resource = hasResource ? result.resource : null;
  if (resource !== null) setResource(cluster, resource, { state: "started" });
  if (!isScheduled) {
    const { nodes, devices } = diskIn(cluster.files, name);
    for (const node of nodes) cluster.note(`${node} has its copy in ${devices[node]}`);
    cluster.note(
      `${nodes[0]} is copying the disk to ${nodes[1]}; you can use the disk in the meantime`,
    );
    if (resource !== null) {
      cluster.note(`only one node can write to it; see pentad ha show ${resource}`);
    }
  }
  return { result, did: "set up" };
}

function resultOf(name: string, cluster: Cluster): Added {
  const disk = readDisk(cluster.files, name);
  const { resource } = partsOf(name);
  return {
    device: disk === null ? null : deviceOf(disk),
    resource: resourceIn(cluster, resource) === null ? null : resource,
  };
}

/**
 * `disk move` and `disk replace` put one of the two copies somewhere else. Each is one transaction:
 * filling the new copy may take hours, and needs no decision, so it holds no operation open. Pure.
 *
 * @module
 */
import { describeSoleOwner } from "../../base/replication/sole_owner.ts";
import * as z from "zod";
import { factsWithout, findPools, without } from "../../base/cluster/disk_facts.ts";
import {
  ANYWHERE,
  decodePool,
  isFilePath,
  isToBeMade,
  volumeIn,
} from "../../base/cluster/disk_place.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { DiskStatus } from "../../node/view.ts";
import { editRule, resourceIn, ruleIn } from "../files/definitions.ts";
import { type Cluster, type Finish, type Ground, operation } from "../operation.ts";
import type { Asking } from "../calls.ts";
import { chooseLink, describeLink, isPublic } from "../links/choice.ts";
import { type Addresses, findLink } from "../links/search.ts";
import { placeText, waiverList } from "./definition.ts";
import { isAt, placeOf } from "./new_disk.ts";
import { isOwnerAway } from "./sole_owner.ts";
import {
  diskIn,
  diskName,
  membersOf,
  mustBeMembers,
  nodeName,
  partsOf,
  statusOfDisk,
  usage,
  writeDisk,
} from "./stored.ts";
import { withSectorBytes } from "../../base/replication/storage_traits.ts";
import { checkReplacement } from "../storage/disks.ts";

/** The copy on `from` is given up for an empty one on `node`, which may be the same node. */
export interface CopyMove {
  readonly from: string;
  readonly node: string;
  readonly place?: string | undefined;
  readonly acceptLoss?: boolean;
  readonly waive?: readonly string[] | undefined;
}

interface Moved {
  readonly nodes: string[];
}

const PROBLEMS = [
  "cli.usage",
  "storage.no-disk",
  "storage.disk-used",
  "storage.copy-unready",
  "storage.disputed-copy",
  "storage.unfit-place",
  "config.bad-record",
] as const;

function placeField() {
  return placeText().optional().meta({
    description: "The device, volume group or directory for the new copy",
  });
}

function movedResult() {
  return z.strictObject({
    nodes: z.array(z.string()).meta({
      description: "The nodes with a copy; GET /v1/disks/{name} shows when both are current",
    }),
  });
}

export const DISK_MOVE = operation({
  name: "disk move",
  method: "POST",
  path: "/v1/disks/{name}/move",
  summary: "Moves one of the two copies of a disk to another node",
  input: () => ({
    name: diskName(),
    from: nodeName(),
    to: nodeName(),
    place: placeField(),
    waive: waiverList(),
  }),
  result: movedResult,
  problems: [
    ...PROBLEMS,
    "storage.no-link",
    "ha.node-silent",
    "ha.bad-rule",
    "ha.rule-conflict",
    "ha.bad-file",
  ],
  subject: ({ name }) => name,
  locks: ({ name }) => [`disk ${name}`],
  begin: ({ name, from, to, place, waive }, cluster) =>
    moveCopy(name, { from, node: to, place, waive }, cluster),
});

export const DISK_REPLACE = operation({
  name: "disk replace",
  method: "POST",
  path: "/v1/disks/{name}/replace",
  summary: "Gives one node a new copy of a disk, on its old device or on another one",
  input: () => ({
    name: diskName(),
    node: nodeName(),
    place: placeField(),
    waive: waiverList(),
    accept_loss: z.boolean().default(false).meta({
      description: "Overwrite a copy that may have data that the other one lacks",
    }),
  }),
  result: movedResult,
  problems: PROBLEMS,
  subject: ({ name }) => name,
  locks: ({ name }) => [`disk ${name}`],
  begin: ({ name, node, place, accept_loss: acceptLoss, waive }, cluster) =>
    moveCopy(name, { from: node, node, place, acceptLoss, waive }, cluster),
});

function* moveCopy(name: string, move: CopyMove, cluster: Cluster): Asking<Finish<Moved>> {
  const { from, node } = move;
  mustBeMembers(membersOf(cluster), [node]);
  const disk = diskIn(cluster.files, name);
  if (isRepeated({ name, disk, move }, cluster)) {
    // A move by version 0.1.0 may have been interrupted before it changed the rule.
    if (from !== node) followWithRule(cluster, name, disk.nodes);
    const progress = disk.current.includes(node) ? "has" : "is receiving";
    cluster.note(`${node} already ${progress} its new copy`);
    return { result: { nodes: [...disk.nodes] } };
  }
  if (disk.sole?.node === from && isOwnerAway(disk, cluster)) {
    const other = disk.nodes.find((each) => each !== from) ?? "";
    const why = `${describeSoleOwner(disk, other)}: bring it back, or first run pentad disk use ` +
      `${name} --on ${other} --accept-loss`;
    throw new ProblemError("storage.copy-unready", why);
  }
  const shown = statusOfDisk(cluster, name);
  if (shown !== undefined && node !== from) refuseWriter(shown, from);
  const next = withCopyAt(disk, { ...move, size: shown?.size_bytes ?? null, now: cluster.now });
  const addresses = from === node ? next.addresses : yield* extendLink(next, cluster);
  const replacement = { name, before: disk, after: { ...next, addresses }, from, node };
  const checked = yield* checkReplacement({ ...replacement, waivers: move.waive }, cluster);
  writeDisk(cluster.files, name, checked);
  if (from !== node) followWithRule(cluster, name, next.nodes);
  const other = next.nodes.find((each) => each !== node);
  cluster.note(`${other} will copy the disk to ${node}; you can use the disk in the meantime`);
  if (from !== node) cluster.note(`${from} keeps its old copy until you delete it`);
  const did = `${node} gets a new copy to replace the one on ${from}`;
  return { result: { nodes: [...next.nodes] }, did };
}

/** The copy that stays keeps its address if the new node reaches that. */
function* extendLink({ nodes, addresses }: ReplicatedDisk, cluster: Cluster): Asking<Addresses> {
  const [name] = Object.values(addresses);
  const same = name === undefined ? null : yield* findLink(nodes, { name }, cluster);
  if (same !== null) return same;
  const link = yield* chooseLink({ kind: "disk", nodes }, cluster);
  if (name !== undefined && !isPublic(addresses) && isPublic(link.hosts)) {
    throw new ProblemError(
      "storage.no-link",
      `the disk would leave its private link; first connect the new node to ${name}`,
    );
  }
  describeLink(link, "disk").forEach((line) => cluster.note(line));
  return link.addresses;
}

/** True if the same request has been carried out before, and nothing suggests starting over. */
function isRepeated(
  { name, disk, move }: {
    readonly name: string;
    readonly disk: ReplicatedDisk;
    readonly move: CopyMove;
  },
  cluster: Ground,
): boolean {
  const { from, node, place = ANYWHERE } = move;
  if (!disk.nodes.includes(node) || !isAt(name, { disk, node }, place)) return false;
  const isFilling = disk.replacedAt === disk.at && !disk.current.includes(node);
  if (from !== node) {
    return !disk.nodes.includes(from) && (isFilling || membersOf(cluster).includes(from));
  }
  const isOrdered = disk.overwritten.includes(node) || disk.relocating.includes(node);
  const isCopying = statusOfDisk(cluster, name)?.work?.doing === "copying";
  const isSound = disk.current.length > 0 && !disk.rejected.includes(node) &&
    !Object.hasOwn(disk.faults, node);
  return isFilling && isSound && (isOrdered || isCopying);
}

/**
 * Throws if the node `from`, whose copy is to be given up, is or may be the disk's writer. Anything
 * that it wrote afterwards would be lost with its copy.
 */
function refuseWriter({ name, nodes, writer, size_bytes: size }: DiskStatus, from: string): void {
  if (size === null) {
    throw usage(`run this on ${nodes.join(" or ")}: only they know which node writes to the disk`);
  }
  if (writer !== from) return;
  const other = nodes.find((each) => each !== from);
  const why =
    `${from} is the writer; first move the disk's services to ${other}, for example with ` +
    `pentad ha migrate disk:${name} ${other}`;
  throw new ProblemError("storage.disk-used", why);
}

/** Lets the disk's resource run on `nodes`. A rule of that name about other resources stays. */
function followWithRule(cluster: Ground, name: string, nodes: readonly string[]): void {
  const { resource, rule: id } = partsOf(name);
  const rule = ruleIn(cluster, id);
  const listed = (key: string) => rule?.get(key)?.split(/[\s,;]+/) ?? [];
  if (!listed("resources").includes(resource) || !rule?.has("nodes")) return;
  // A rule that outlived its resource cannot be changed, and would mislead a later resource.
  if (resourceIn(cluster, resource) === null && listed("resources").length === 1) {
    return editRule(cluster, { edit: "remove", id });
  }
  const withPriority = (node: string) =>
    listed("nodes").find((entry) => entry.split(":")[0] === node) ?? node;
  editRule(cluster, { edit: "set", id, properties: { nodes: nodes.map(withPriority).join() } });
}

/**
 * Returns a record in which one copy is replaced by an empty one. Throws if data would be lost.
 * `size` is the size of the disk, if this node knows it.
 */
export function withCopyAt(
  disk: ReplicatedDisk,
  move: CopyMove & { readonly size: number | null; readonly now: number },
): ReplicatedDisk {
  const { from, node, place, acceptLoss = false } = move;
  if (!disk.nodes.includes(from)) {
    throw usage(`${from} has no copy; the copies are on ${disk.nodes.join(", ")}`);
  }
  const { [from]: old = "", ...others } = disk.devices;
  if (Object.hasOwn(others, node)) throw usage(`${node} already has the other copy`);
  const current = disk.current.filter((each) => each !== from);
  if (current.length === 0) {
    const why = disk.current.length === 0
      ? "neither copy is known to have all the data: choose one first; see pentad status"
      : `only ${from} has all the data: wait until both copies are current`;
    throw new ProblemError("storage.copy-unready", why);
  }
  const known = disk.size ?? move.size;
  const wanted = place ??
    (from === node ? old : isFilePath(old) || known !== null ? ANYWHERE : old);
  // Reuse the old location without parsing it: it may be a file, but `placeOf` would treat any path
  // outside /dev as a directory.
  const isAsBefore = from === node && [old, findPools(disk)[node]].includes(wanted);
  const to = isAsBefore ? old : placeOf(wanted, known !== null);
  const [group] = decodePool(to)?.split("/") ?? [];
  if (from === node && group !== undefined && old.startsWith(volumeIn(group, ""))) {
    const why =
      `the new volume would have the name of ${old}: first move the copy to another place, and delete that volume`;
    throw new ProblemError("storage.copy-unready", why);
  }
  const isSameDevice = from === node && to === old;
  if (from === node && disk.disputed.includes(from) && !acceptLoss) {
    const why = `the copies differed, and the one on ${current.join()} may have been restored ` +
      `from an image, so only ${from} may have some of the data`;
    throw new ProblemError("storage.disputed-copy", why);
  }
  const facts = factsWithout(disk, from);
  const at = disk.current.length > 1 ? move.now : disk.at;
  return {
    ...withSectorBytes(disk),
    ...(!isSameDevice &&
      { ...facts, flaws: { ...facts.flaws, [node]: "incomplete" }, relocating: [node] }),
    nodes: [...Object.keys(others), node].toSorted(),
    devices: { ...others, [node]: to },
    current,
    at,
    replacedAt: at,
    addresses: from === node ? disk.addresses : without(disk.addresses, from),
    size: isToBeMade(to) ? known : disk.size,
    rejected: disk.rejected.filter((each) => each !== from),
    disputed: facts.disputed,
    // If the new copy goes on the same device, the node must be allowed to overwrite the old copy.
    overwritten: isSameDevice ? [node] : [],
    faults: without(disk.faults, from),
  };
}

/** `disk grow`: both nodes check their room, and only then enlarge their volumes. Pure. @module */
import { refuseVolume } from "../volumes/stored.ts";
import * as z from "zod";
import { buildName, SECOND_RELEASE } from "../../base/build/build.ts";
import { isGrowthFault, type ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { problem, ProblemError } from "../../base/problem/problem.ts";
import { formatBytes, parseSize } from "../../base/size.ts";
import {
  type Cluster,
  type Finish,
  type FirstStep,
  operation,
  OverdueError,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrGiveUp,
} from "../operation.ts";
import { deviceOf, diskIn, diskName, faultOf, statusOfDisk, usage, writeDisk } from "./stored.ts";

const OUTCOMES = ["grown", "pending"] as const;

interface Growth {
  readonly name: string;
  readonly size: number;
  /** The size in the record before the operation. */
  readonly formerSize: number | null;
  /** False while the nodes are only checking their room. */
  readonly isOrdered: boolean;
}

interface Grown {
  readonly size_bytes: number;
  readonly outcome: typeof OUTCOMES[number];
}

export const DISK_GROW = operation({
  name: "disk grow",
  method: "POST",
  path: "/v1/disks/{name}/grow",
  summary: "Enlarges a disk while it is in use, if both nodes have room",
  input: () => ({
    name: diskName(),
    size: z.string().max(64).meta({ description: "The new size or the amount to add: 200G, +50G" }),
  }),
  result: () =>
    z.strictObject({
      size_bytes: z.int(),
      outcome: z.enum(OUTCOMES).meta({
        description: "pending: the size is stored, and DRBD applies it once the disk is in use",
      }),
    }),
  problems: ["cli.usage", "storage.no-disk", "storage.copy-unready", "storage.volume-busy"],
  subject: ({ name }) => name,
  locks: ({ name }) => [`disk ${name}`],
  begin: ({ name, size }, cluster) => beginGrowth(name, size, cluster),
  steps: { next: awaitOnWriter, undo: undoGrowth },
});

export function beginGrowth(
  name: string,
  text: string,
  cluster: Cluster,
): FirstStep<Growth, Grown> {
  const disk = diskIn(cluster.files, name);
  refuseVolume(cluster.files, name, "resize");
  const { size, present } = sizesOf(name, text, cluster);
  const isAsked = size === disk.size || (size === present && (disk.size ?? 0) <= present);
  const isSettled = disk.growth === undefined && !hasNoRoom(disk);
  const state = { name, size, formerSize: disk.size, isOrdered: true };
  if (isAsked && isSettled) {
    cluster.note(`the size of the disk is already set to ${formatBytes(size)}`);
    return { result: { size_bytes: size, outcome: outcomeOf(state, cluster) ?? "pending" } };
  }
  if (size < present && size !== disk.size) {
    throw usage(`the disk is ${formatBytes(present)} and cannot be shrunk`);
  }
  if (cluster.isDryRun) {
    cluster.note(`the disk would grow from ${formatBytes(present)} to ${formatBytes(size)}`);
    cluster.note("only the real command has both nodes check their room, before either grows");
  }
  if (size > present && canCheckRoom(disk, cluster)) {
    writeDisk(cluster.files, name, { ...withoutGrowth(disk), growth: { size, ready: [] } });
    const progress = `checking for room to grow to ${formatBytes(size)}`;
    return { state: { ...state, isOrdered: false }, progress };
  }
  if (size > present) mustBeOnline(disk, cluster);
  writeDisk(cluster.files, name, { ...withoutGrowth(disk), size });
  return { state, progress: `growing to ${formatBytes(size)}` };
}

function sizesOf(name: string, text: string, cluster: Cluster): { size: number; present: number } {
  const disk = diskIn(cluster.files, name);
  const present = statusOfDisk(cluster, name)?.size_bytes ?? disk.size;
  const asked = parseSize(text.replace(/^\+/, ""));
  if (asked === null) throw usage(`"${text}" is not a valid size (examples: 200G, +50G)`);
  if (present === null) {
    throw usage(`run this on ${disk.nodes.join(" or ")}: this node does not know the disk's size`);
  }
  const size = text.startsWith("+") ? present + asked : asked;
  if (!Number.isSafeInteger(size)) throw usage(`"${text}" is too large`);
  return { size, present };
}

/** A node with version 0.1.0 reacts only to a size that is stored, and shows no version itself. */
function canCheckRoom({ nodes }: ReplicatedDisk, { status }: Cluster): boolean {
  return !status.nodes.some(({ name, self, version }) =>
    version === undefined ? self : nodes.includes(name) && version === buildName(SECOND_RELEASE)
  );
}

/** A stored size is acted on at once, so it must not wait for a node that may have no room. */
function mustBeOnline({ nodes }: ReplicatedDisk, { status }: Cluster): void {
  const away = status.nodes.find(({ name, state }) => nodes.includes(name) && state !== "online");
  if (away === undefined) return;
  throw new ProblemError("storage.copy-unready", `${away.name} is ${away.state}`);
}

/** The other copy may grow first, but the file system can be enlarged only once the writer's has. */
function awaitOnWriter(growth: Growth, cluster: Cluster): Step<Growth, Grown> {
  const { files, status } = cluster;
  const writer = statusOfDisk(cluster, growth.name)?.writer ??
    status.resources.find(({ id, state }) => id === `disk:${growth.name}` && state === "started")
      ?.node;
  const isOnline = status.nodes.some(({ name, state }) => name === writer && state === "online");
  const mayHandOver = isOnline && canCheckRoom(diskIn(files, growth.name), cluster);
  if (!writer || writer === status.node?.name || !mayHandOver) return awaitGrowth(growth, cluster);

  return { state: growth, progress: `continuing on ${writer}, which uses the disk`, node: writer };
}

export function awaitGrowth(growth: Growth, cluster: Cluster): Step<Growth, Grown> {
  const { name, size } = growth;
  const disk = diskIn(cluster.files, name);
  const fault = faultOf(disk);
  if (isOrdered(growth, disk)) {
    const outcome = outcomeOf(growth, cluster);
    if (outcome !== null) return finish(growth, outcome, cluster);
    if (hasNoRoom(disk)) throw new ProblemError("storage.copy-unready", fault ?? "");
    const what = `the nodes have accepted ${formatBytes(size)}, and the disk grows as soon as ` +
      "both copies are connected";
    if (fault === null) return waitOrGiveUp(cluster, what);
    return { problem: problem("storage.copy-unready", `${fault}; ${what}`), isUndone: false };
  }
  if (fault !== null) throw new ProblemError("storage.copy-unready", fault);
  const silent = disk.nodes.filter((node) => !disk.growth?.ready.includes(node)).join(" and ");
  if (!cluster.isOverdue) return { wait: `waiting for ${silent} to check for room` };
  throw new OverdueError(`${silent} did not check for room in time, so the disk keeps its size`);
}

/** Withdraws the request, unless both nodes have accepted it: their volumes never shrink again. */
export function undoGrowth(growth: Growth, cluster: Cluster): UndoStep<Growth, Grown> {
  const disk = diskIn(cluster.files, growth.name);
  const isTooLate = !hasNoRoom(disk) || outcomeOf(growth, cluster) !== null;
  if (isOrdered(growth, disk) && isTooLate) return awaitGrowth(growth, cluster);
  writeDisk(cluster.files, growth.name, { ...withoutGrowth(disk), size: growth.formerSize });
  return UNDONE;
}

/** The second node that finds room stores the size, which orders both to enlarge their volumes. */
function isOrdered(growth: Growth, disk: ReplicatedDisk): boolean {
  return growth.isOrdered || (disk.growth === undefined && (disk.size ?? 0) >= growth.size);
}

/** Returns null while the disk is still expected to grow. A node without a copy cannot tell. */
function outcomeOf({ name, size }: Growth, cluster: Cluster): Grown["outcome"] | null {
  const disk = diskIn(cluster.files, name);
  const { size_bytes: present = null, writer = null } = statusOfDisk(cluster, name) ?? {};
  if (present === null) return hasNoRoom(disk) ? null : "grown";
  if (present >= size) return "grown";
  // DRBD 8.4 resizes only a disk that has a writer.
  const isReady = disk.nodes.every((node) => disk.offered[node] !== undefined);
  return writer === null && isReady ? "pending" : null;
}

function finish(growth: Growth, outcome: Grown["outcome"], cluster: Cluster): Finish<Grown> {
  const disk = diskIn(cluster.files, growth.name);
  const next = disk.hasPool
    ? `its snapshots have the new room; to enlarge its file system, run pentad protect ${growth.name} --size SIZE`
    : `enlarge the file system on it, for example with resize2fs ${deviceOf(disk)}`;
  cluster.note(
    outcome === "grown"
      ? `now ${next}`
      : `both nodes have room; the disk grows a few seconds after it is next used, then ${next}`,
  );
  return { result: { size_bytes: growth.size, outcome } };
}

function hasNoRoom({ faults }: ReplicatedDisk): boolean {
  return Object.values(faults).some(isGrowthFault);
}

/** Returns the record without a request to grow, and the nodes' replies to it. */
export function withoutGrowth(disk: ReplicatedDisk): ReplicatedDisk {
  const faults = Object.entries(disk.faults).filter(([, why]) => !isGrowthFault(why));
  return { ...disk, growth: undefined, offered: {}, faults: Object.fromEntries(faults) };
}

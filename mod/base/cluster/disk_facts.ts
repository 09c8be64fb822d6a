/**
 * The part of a disk's record that describes the data on each copy, rather than the host that should
 * have it. Version 0.1.0 drops these fields whenever it rewrites the record, so each may be missing,
 * and the nodes fill them in again. Pure.
 *
 * @module
 */
import { isDevicePath } from "./disk_place.ts";

/**
 * What is wrong with a copy. `incomplete`: it is empty or half synchronized, so it is no state that
 * the disk ever had. `rolled-back`: it is whole, but older than it once was.
 */
export const COPY_FLAWS = ["incomplete", "rolled-back"] as const;
export type CopyFlaw = typeof COPY_FLAWS[number];

/** How a node recognizes the device that holds its copy. */
export interface CopyIdentity {
  /** The device UUID in DRBD's metadata. */
  readonly uuid: string;
  /** The device's name in /dev/disk/by-id, if the name that the user gave can change at boot. */
  readonly path: string | null;
  /** Present for a thin volume that pentad has created. */
  readonly pool?: PoolUse | undefined;
  /** Set while a disk is new, if its thin volume was created for it, with zeros or as the clone it asks for. */
  readonly isZeroed?: true | undefined;
  /** The kernel that its host would boot next, if that has no DRBD that pentad can drive. */
  readonly unfitKernel?: string | undefined;
  /** The same kernel, if the disk has a pool, and that kernel has no dm-thin. */
  readonly kernelWithoutPool?: string | undefined;
  /** Why its host could not mount the disk's pool. */
  readonly poolObstacle?: string | undefined;
  /** The sector size of its device. Version 0.4.0 keeps this field and the next, but sets neither. */
  readonly sectorBytes?: number | undefined;
  /** Absent if its host could not find that out. */
  readonly isEncrypted?: boolean | undefined;
}

/** A pool that is so full gets no further volume or snapshot. */
export const POOL_FULL_PERCENT = 90;

export interface PoolUse {
  /** Such as `pve/data`. */
  readonly name: string;
  /** The highest of 0, 80, 90 and 100 that its data or its metadata has reached. */
  readonly percent: number;
}

/** A pool's bytes, as they were just measured. */
export interface PoolRoom {
  readonly size: number;
  readonly free: number;
  /** What deleting certain volumes would free. LVM can only estimate that, and does so generously. */
  readonly held: number;
}

export interface CopyFacts {
  readonly identities: Readonly<Record<string, CopyIdentity>>;
  /** The newest of DRBD's data generation UUIDs that each node's copy is known to have reached. */
  readonly generations: Readonly<Record<string, string>>;
  readonly flaws: Readonly<Record<string, CopyFlaw>>;
  /** The latest boot of each node in which its copy was checked. A valid seal names this boot. */
  readonly boots: Readonly<Record<string, string>>;
  /** The thin pools of copies whose identities were dropped, so that they are recreated there. */
  readonly formerPools: Readonly<Record<string, string>>;
  /** The nodes whose copies were out of DRBD's hands, and have not been compared since. */
  readonly unverified: readonly string[];
  /** The nodes that are to use another device, and whose DRBD may still have the former one. */
  readonly relocating: readonly string[];
  /** The nodes whose copies were set aside by a comparison, and may be the ones with all the data. */
  readonly disputed: readonly string[];
}

export const NO_FACTS: CopyFacts = {
  identities: {},
  generations: {},
  flaws: {},
  boots: {},
  formerPools: {},
  unverified: [],
  relocating: [],
  disputed: [],
};

const UUID = /^[0-9a-f]{16}$/;
const PATH_MAX = 300;

/** Reads the facts from the fields of a stored record; null if one of them is invalid. */
export function parseFacts(
  fields: Readonly<Record<string, unknown>>,
  nodes: readonly string[],
): CopyFacts | null {
  const { identities = {}, generations = {}, flaws = {}, boots = {}, formerPools = {} } = fields;
  const { unverified = [], relocating = [], disputed = [] } = fields;
  const isValid = isByNode(identities, nodes, isIdentity) && isByNode(generations, nodes, isUuid) &&
    isByNode(flaws, nodes, isFlaw) && isByNode(boots, nodes, isUuid) &&
    isByNode(formerPools, nodes, isPoolName) &&
    isNodes(unverified, nodes) && isNodes(relocating, nodes) && isNodes(disputed, nodes);
  return isValid
    ? { identities, generations, flaws, boots, formerPools, unverified, relocating, disputed }
    : null;
}

/** Returns a record in which the copy on `node` has a flaw, and is therefore not current. */
export function withFlaw<Disk extends CopyFacts & { readonly current: readonly string[] }>(
  disk: Disk,
  { node, flaw, now }: { readonly node: string; readonly flaw: CopyFlaw; readonly now: number },
): Disk {
  const flawed = { ...disk, flaws: { ...disk.flaws, [node]: flaw } };
  if (!disk.current.includes(node)) return flawed;
  const current = disk.current.filter((each) => each !== node);
  if (current.length > 0) return { ...flawed, current, at: now };
  // `at` stays, because it still tells how old the other copy is.
  return { ...flawed, current, lastCurrent: disk.current };
}

/**
 * Returns the nodes whose copies may hold the most data, if none is current. A copy that was rolled
 * back lacks the generation that began when the other one became old, so it is never the newer one.
 */
export function newestCopies(
  { nodes, flaws }: Pick<CopyFacts, "flaws"> & { readonly nodes: readonly string[] },
): readonly string[] {
  const sound = nodes.filter((node) => flaws[node] === undefined);
  return sound.length > 0 ? sound : nodes.filter((node) => flaws[node] === "rolled-back");
}

/** Returns the facts without any about the copy on `node`. */
export function factsWithout(facts: CopyFacts, node: string): CopyFacts {
  return {
    identities: without(facts.identities, node),
    generations: without(facts.generations, node),
    flaws: without(facts.flaws, node),
    boots: without(facts.boots, node),
    formerPools: without(facts.formerPools, node),
    unverified: facts.unverified.filter((each) => each !== node),
    relocating: facts.relocating.filter((each) => each !== node),
    disputed: facts.disputed.filter((each) => each !== node),
  };
}

/** Returns the name of each copy's thin pool, by node. */
export function findPools({ identities, formerPools }: CopyFacts): CopyFacts["formerPools"] {
  const known = Object.entries(identities).flatMap(([node, { pool }]) =>
    pool ? [[node, pool.name]] : []
  );
  return { ...formerPools, ...Object.fromEntries(known) };
}

/** Returns a table by node without the entry of `node`. */
export function without<Value>(
  byNode: Readonly<Record<string, Value>>,
  node: string,
): Readonly<Record<string, Value>> {
  return Object.fromEntries(Object.entries(byNode).filter(([each]) => each !== node));
}

export function isUuid(value: unknown): value is string {
  return typeof value === "string" && UUID.test(value);
}

export function isStablePath(value: unknown): value is string {
  return typeof value === "string" && value.length <= PATH_MAX && isDevicePath(value);
}

export function isKernelRelease(value: unknown): value is string {
  return typeof value === "string" && /^[\w.+~-]{1,64}$/.test(value);
}

export function isSectorSize(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) >= 512 && Number(value) <= 2 ** 30;
}

function isIdentity(value: unknown): value is CopyIdentity {
  const { uuid, path, pool, sectorBytes, isEncrypted = false, poolObstacle = "" } = Object(value);
  if (typeof poolObstacle !== "string") return false;
  if (sectorBytes !== undefined && !isSectorSize(sectorBytes)) return false;
  if (typeof isEncrypted !== "boolean") return false;
  const isPool = pool === undefined ||
    (typeof pool?.name === "string" && Number.isInteger(pool.percent));
  return isPool && isUuid(uuid) && (path === null || isStablePath(path));
}

function isPoolName(value: unknown): value is string {
  return typeof value === "string" && /^[\w+.-]+\/[\w+.-]+$/.test(value);
}

function isFlaw(value: unknown): value is CopyFlaw {
  return COPY_FLAWS.some((flaw) => flaw === value);
}

function isNodes(list: unknown, nodes: readonly string[]): list is readonly string[] {
  return Array.isArray(list) && list.every((node) => nodes.includes(node));
}

function isByNode<Value>(
  table: unknown,
  nodes: readonly string[],
  isValue: (value: unknown) => value is Value,
): table is Readonly<Record<string, Value>> {
  return typeof table === "object" && table !== null && !Array.isArray(table) &&
    Object.entries(table).every(([node, value]) => nodes.includes(node) && isValue(value));
}

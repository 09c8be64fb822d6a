/**
 * `ha/disks/NAME`: describes a disk that is mirrored on two nodes, and records which copies contain
 * every acknowledged write. Each change needs a majority, so the two nodes can never both be
 * recorded as having the only current copy. Older pentad versions ignore the file.
 *
 * @module
 */
import { decodeText, encodeText } from "../codec/bytes.ts";
import { isNodeName } from "../id.ts";
import { parseIp } from "../ip.ts";
import { type FormerMount, isFormerMount } from "../replication/in_place.ts";
import { isSoleGrant, type OwnableRecord } from "../replication/sole_owner.ts";
import { type CopyOrigin, isCopyOrigin } from "../server/kept_copy.ts";
import { DISKS_FOLDER } from "../tree_paths.ts";
import { type CopyFacts, isSectorSize, NO_FACTS, parseFacts } from "./disk_facts.ts";
import { isPlace } from "./disk_place.ts";
import { type DiskTuning, isTuning } from "./disk_tuning.ts";
import { parseJson } from "../codec/json.ts";

export { DISKS_FOLDER };

/**
 * The program that asks the daemon a yes/no question about this node's copy of a disk, such as
 * whether it may be used. It exits with 0 for yes. The daemon puts it in the PATH of resource
 * agents.
 */
export const ASK_COMMAND = "pentad-copy";
/**
 * The argument of {@link ASK_COMMAND} that asks whether this node's copy of the disk may be used.
 */
export const PROMOTION = "before-promotion";
/**
 * The exit status of `pentad-copy before-promotion` that means: this node's copy may be used, and
 * this node is already the writer.
 */
export const ALREADY_WRITER = 8;

/** A disk's name is also the name of its DRBD resource, so it appears in paths and commands. */
const NAME = /^[A-Za-z][A-Za-z0-9_-]{0,31}$/;
/**
 * Names that drbdadm(8) takes for other disks, and the keywords of drbd.conf that a user is likely to
 * choose. A node refuses the other keywords when it tries the disk's resource file.
 */
const RESERVED = /^(all|minor-\d+|common|device|disk|global|net|on|proxy|rate|resource|volume)$/;
/** A fault with this beginning concerns only the growth of a copy, which remains usable. */
export const GROWTH_FAULT = "its copy cannot grow: ";
/**
 * The range of DRBD minor numbers for the disks that pentad creates. It avoids the numbers that
 * administrators and other tools use, which start at 0 or 1000. An existing DRBD disk keeps its
 * number.
 */
export const MINORS = { first: 200, count: 400 } as const;
/**
 * TCP replication port of the first disk that pentad creates; each additional disk uses the next
 * port.
 */
export const FIRST_PORT = 5420;
const MINOR_MAX = 2 ** 20 - 1;
const PORT_MAX = 65_535;
/** Maximum file size to read; a valid file is much smaller. */
const BYTES_MAX = 4096;
const FAULT_MAX = 300;
/** Maximum size difference between a disk's two devices, as a fraction of the larger device. */
const DIFFERENCE_MAX = 0.05;

/** Which copies of a disk are current. */
export interface DiskCopies extends OwnableRecord {
  /** The names of the two nodes that have a copy. */
  readonly nodes: readonly string[];
  /** The nodes whose copies are current; none if that is unknown, as after a restore. */
  readonly current: readonly string[];
  /**
   * When `current` last changed, in milliseconds since 1970. An old copy holds the data as of this
   * time.
   */
  readonly at: number;
}

/** A comparison of all blocks of both copies. */
export interface DiskComparison {
  /** When the comparison was requested, in milliseconds since 1970. */
  readonly asked: number;
  /** When the comparison ended; null if it is still running or has not started. */
  readonly ended: number | null;
  /** How many bytes differed between the two copies, and were resynced from the active one. */
  readonly differed: number;
  /** How many bytes a running comparison has covered. Version 0.3.0 starts from the beginning. */
  readonly reached?: number;
}

/** A request to enlarge a disk, which changes nothing until both nodes have found room. */
export interface DiskGrowth {
  readonly size: number;
  /** The nodes that have room for this size. */
  readonly ready: readonly string[];
  /** True if only the current copies need room now. Version 0.3.0 ignores and drops it. */
  readonly ignoresOldCopy?: true;
}

/** A replicated disk. */
export interface ReplicatedDisk extends DiskCopies, CopyFacts {
  /** If no copy is current: the nodes whose copies were current last. */
  readonly lastCurrent?: readonly string[];
  /** DRBD minor number, the same on both nodes: /dev/drbdMINOR. */
  readonly minor: number;
  /** TCP port that both nodes use for replication. */
  readonly port: number;
  /**
   * IP addresses for replication, by node; a node that is not listed uses its heartbeat address.
   */
  readonly addresses: Readonly<Record<string, string>>;
  /** Requested size in bytes; null to use the size of the smaller of the two backing devices. */
  readonly size: number | null;
  /** Absent unless the nodes are checking their room. Version 0.1.0 ignores and drops it. */
  readonly growth?: DiskGrowth | undefined;
  /**
   * Size in bytes of the devices that the user specified for a new disk, or of those that are ready
   * for the disk to grow, by node.
   */
  readonly offered: Readonly<Record<string, number>>;
  /**
   * For each node, the block device or file that holds its copy, or the volume group or directory
   * in which to create the copy (see `disk_place.ts`).
   */
  readonly devices: Readonly<Record<string, string>>;
  /** True until both nodes have a copy. */
  readonly isNew: boolean;
  /** Why a node cannot set up its copy, by node. */
  readonly faults: Readonly<Record<string, string>>;
  /** The latest comparison of the two copies; null if there has been none. */
  readonly comparison: DiskComparison | null;
  /**
   * The nodes whose copies contain writes that an administrator abandoned in order to use an older
   * copy. These copies are preserved, but not used, until the administrator decides to overwrite
   * them.
   */
  readonly rejected: readonly string[];
  /**
   * The nodes that are to overwrite their devices with a new copy, regardless of any existing data.
   */
  readonly overwritten: readonly string[];
  /**
   * The value of `at` when the old copy was last given up for a new one. While the two are equal, that
   * copy is still being filled. Version 0.1.0 ignores and drops it.
   */
  readonly replacedAt?: number;
  /** The DRBD options in which this disk differs from pentad's defaults. */
  readonly tuning: DiskTuning;
  /** Present if the disk began as a volume with data, which was protected in place. */
  readonly inPlace?: FormerMount;
  /** No new copy may have larger sectors. Version 0.4.0 ignores and drops it; see `findSectorBytes`. */
  readonly sectorBytes?: number;
  /** Present while it is the kept copy of a whole server. Version 0.4.0 ignores and drops it. */
  readonly copyOf?: CopyOrigin | undefined;
  /** Present if its file system lies in a pool with snapshots. `size` then includes their room. */
  readonly hasPool?: true;
}

/** Default field values for a replicated disk in its normal state. */
export const UNEVENTFUL = {
  ...{ size: null, offered: {}, addresses: {}, faults: {}, comparison: null },
  ...{ rejected: [], overwritten: [] },
  ...NO_FACTS,
  tuning: {},
} as const;

/**
 * Returns the smaller and the larger device of a new disk, if their sizes are known and differ so much that
 * one of them was probably specified by mistake.
 */
export function unequalDevices(
  { offered }: Pick<ReplicatedDisk, "offered">,
): readonly { readonly node: string; readonly bytes: number }[] | null {
  const sizes = Object.entries(offered).map(([node, bytes]) => ({ node, bytes }))
    .toSorted((a, b) => a.bytes - b.bytes);
  const [small, large] = sizes;
  if (small === undefined || large === undefined) return null;
  return small.bytes < large.bytes * (1 - DIFFERENCE_MAX) ? sizes : null;
}

/**
 * Returns the record as it would be if the sole owner had gone on without the other copy. An accepted
 * loss of the owner's copy stays in force, but an order to overwrite it does not.
 */
export function distrustOtherCopy(disk: ReplicatedDisk, owner = disk.sole?.node): ReplicatedDisk {
  const { current, rejected } = disk;
  if (owner === undefined || rejected.includes(owner)) return disk;
  if (current.every((node) => node === owner)) return disk;
  if (current.includes(owner)) return { ...disk, current: [owner] };
  return { ...disk, current: [], lastCurrent: current, overwritten: [] };
}

/** Returns the record with the list from a node's status, which knows what a sole owner may have done. */
export function withShownCopies(
  disk: ReplicatedDisk,
  shown: Pick<DiskCopies, "current"> | undefined,
): ReplicatedDisk {
  return disk.sole === undefined || shown === undefined
    ? disk
    : { ...disk, current: shown.current };
}

export function isDiskName(name: string): boolean {
  return NAME.test(name);
}

/** True if a DRBD resource cannot have this name. */
export function isReservedName(name: string): boolean {
  return RESERVED.test(name);
}

export function isGrowthFault(why: string): boolean {
  return why.startsWith(GROWTH_FAULT);
}

export function diskPath(name: string): string {
  return `${DISKS_FOLDER}/${name}`;
}

/** Returns the name of the disk described by the file at `path`; null for other files. */
export function diskAt(path: string): string | null {
  if (!path.startsWith(`${DISKS_FOLDER}/`)) return null;
  const name = path.slice(DISKS_FOLDER.length + 1);
  return isDiskName(name) ? name : null;
}

/** Parses a disk's record; null if it is invalid, in which case no copy counts as current. */
export function parseDisk(bytes: Uint8Array): ReplicatedDisk | null {
  const text = bytes.length > BYTES_MAX ? null : decodeText(bytes);
  const value = parseJson(text ?? "") ?? null;
  const found = Object(value) as Readonly<Record<string, unknown>>;
  const { minor, port, size, devices, current, at, isNew, faults, comparison } = found;
  const { rejected, overwritten, addresses, offered = {}, tuning = {}, growth, sole } = found;
  if (!isTexts(devices) || !isTexts(faults) || !isTexts(addresses)) return null;
  const nodes = Object.keys(devices).toSorted();
  if (!isPart(current, nodes) || !isPart(rejected, nodes) || !isPart(overwritten, nodes)) {
    return null;
  }
  const facts = parseFacts(found, nodes);
  if (!isSizes(offered) || !isTuning(tuning) || facts === null) return null;
  if (growth !== undefined && !isGrowth(growth)) return null;
  if (sole !== undefined && !isSoleGrant(sole)) return null;
  if (found.inPlace !== undefined && !isFormerMount(found.inPlace)) return null;
  const isWhole = nodes.length === 2 && nodes.every(isNodeName) &&
    Object.values(devices).every(isPlace) &&
    current.length > 0 &&
    !current.some((node) => rejected.includes(node) || overwritten.includes(node)) &&
    Object.values(addresses).every((text) => parseIp(text) !== null) &&
    isBetween(minor, 0, MINOR_MAX) && isBetween(port, 1, PORT_MAX) &&
    (size === null || isBetween(size, 1)) && isBetween(at, 0) && typeof isNew === "boolean" &&
    isComparison(comparison);
  if (!isWhole) return null;
  const numbers = { minor: Number(minor), port: Number(port), at: Number(at) };
  return {
    ...{ ...numbers, nodes, current, devices, isNew, faults, comparison, rejected, overwritten },
    ...{ addresses, offered },
    ...facts,
    tuning,
    size: size === null ? null : Number(size),
    ...(growth !== undefined && { growth }),
    ...(sole !== undefined && { sole }),
    ...(found.inPlace !== undefined && { inPlace: found.inPlace }),
    ...(isSectorSize(found.sectorBytes) && { sectorBytes: found.sectorBytes }),
    ...(isCopyOrigin(found.copyOf) && { copyOf: found.copyOf }),
    ...(found.hasPool === true && { hasPool: true }),
    ...(isBetween(found.replacedAt, 0) && { replacedAt: Number(found.replacedAt) }),
    ...(found.unconfirmed === true && { current: [], lastCurrent: current }),
  };
}

/** Serializes a disk's record for the file `ha/disks/NAME`. */
export function printDisk({ nodes: _, faults, lastCurrent, ...disk }: ReplicatedDisk): Uint8Array {
  const told = Object.fromEntries(
    Object.entries(faults).map(([node, why]) => [node, why.slice(0, FAULT_MAX)]),
  );
  // Older versions cannot parse an empty list, so the last one stays, with a mark that withdraws it.
  const mark = { current: lastCurrent, unconfirmed: true };
  const stored = disk.current.length > 0 ? disk : { ...disk, ...mark };
  return encodeText(`${JSON.stringify({ ...stored, faults: told })}\n`);
}

/** True for a whole number within these bounds. */
export function isBetween(value: unknown, least: number, most = Number.MAX_SAFE_INTEGER): boolean {
  return Number.isSafeInteger(value) && Number(value) >= least && Number(value) <= most;
}

/** True if `value` is a subset of `nodes` without duplicates. */
function isPart(value: unknown, nodes: readonly string[]): value is readonly string[] {
  return Array.isArray(value) && new Set(value).size === value.length &&
    value.every((name) => nodes.includes(name));
}

function isComparison(value: unknown): value is DiskComparison | null {
  if (value === null) return true;
  const { asked, ended, differed, reached = 0 } = Object(value);
  return isBetween(asked, 0) && (ended === null || isBetween(ended, 0)) && isBetween(differed, 0) &&
    isBetween(reached, 0);
}

function isGrowth(value: unknown): value is DiskGrowth {
  const { size, ready } = Object(value);
  return isBetween(size, 1) && Array.isArray(ready) &&
    ready.every((node) => typeof node === "string");
}

function isSizes(value: unknown): value is Readonly<Record<string, number>> {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    Object.values(value).every((each) => isBetween(each, 1));
}

function isTexts(value: unknown): value is Readonly<Record<string, string>> {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    Object.values(value).every((each) => typeof each === "string");
}

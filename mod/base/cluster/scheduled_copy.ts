/**
 * `ha/copies/NAME`: a directory or volume on one node whose snapshots are periodically sent to
 * other nodes. The file records which node's data is current, and which snapshot each node has
 * fully received and stored durably. Each change needs a majority. Older pentad versions ignore the
 * file.
 *
 * @module
 */
import { decodeText, encodeText } from "../codec/bytes.ts";
import { isNodeName } from "../id.ts";
import type { Millis } from "../time.ts";
import { SCHEDULED_FOLDER } from "../tree_paths.ts";
import { isBetween, isDiskName } from "./replicated_disk.ts";
import { parseJson } from "../codec/json.ts";

export { SCHEDULED_FOLDER };

/** Bounds for the interval between two snapshots. */
export const INTERVAL_MS = { min: 60_000, max: 7 * 86_400_000 } as const;
/**
 * Upper limit for `maxLossMs`, the maximum age of a snapshot that a node may use for an automatic
 * takeover.
 */
export const LOSS_MS_MAX: Millis = 365 * 86_400_000;

/** Maximum number of nodes in a scheduled copy, including the source node. */
export const COPY_NODES_MAX = 8;

/** Matches absolute paths that need no shell quoting, because the paths are used in commands. */
const PATH = /^(\/[\w+@:-][\w+.@:-]*)+$/;
const PATH_LENGTH_MAX = 200;
const SNAPSHOT = /^([1-9]\d{0,8})-([1-9]\d{0,8})$/;

/** Maximum file size to read; a valid file is smaller. */
const BYTES_MAX = 8192;
const FAULT_MAX = 300;
const PORT_MAX = 65_535;

/**
 * The name of a snapshot, `TERM-NUMBER`. TERM increases whenever another node becomes the source of
 * the snapshots, so names stay unique even if two nodes both consider themselves the source.
 */
export type SnapshotId = string;

/** A snapshot that a node has. */
export interface HeldSnapshot {
  readonly id: SnapshotId;
  /**
   * The snapshot contains everything that was written before this time: milliseconds since 1970,
   * according to the clock of the node that holds the snapshot.
   */
  readonly at: number;
}

/**
 * Data loss that an administrator has accepted: `node` may take over with the snapshot `id`,
 * although newer writes are lost.
 */
export interface AcceptedLoss {
  readonly node: string;
  readonly id: SnapshotId;
}

/** What tells the source's data from other data at the same path. */
export interface DataProof {
  /** The term of the source that recorded this. */
  readonly term: number;
  /** The UUID of the subvolume, or that of the thin volume together with its ID in the pool. */
  readonly identity: string;
  /** True if the data was not empty at the last snapshot. */
  readonly hasContent: boolean;
}

/** A directory or volume whose snapshots are sent to other nodes. */
export interface ScheduledCopy {
  /** Path of the btrfs subvolume or thin logical volume, the same on all nodes. */
  readonly path: string;
  readonly everyMs: Millis;
  /** The maximum age of a snapshot with which a node may take over automatically. */
  readonly maxLossMs: Millis;
  /** When the copy was created, in milliseconds since 1970. Used to name its snapshot directory. */
  readonly since: number;
  /** The node whose data is current. */
  readonly source: string;
  /**
   * Incremented whenever another node becomes the source, that is, the node with the current data.
   */
  readonly term: number;
  /**
   * The snapshot that the current source node started from when it took over; null if there has
   * been no takeover.
   */
  readonly origin: SnapshotId | null;
  /**
   * True once pentad has started the resource that uses this data on the source node. Until then,
   * the data is not handed over even if the resource is assigned to another node, because a program
   * that pentad does not manage might still be using it.
   */
  readonly hasRun: boolean;
  /** True if no data was lost when the current source node took over from the previous one. */
  readonly isWhole: boolean;
  /** True if the source node has stopped writing and its newest snapshot contains all its data. */
  readonly isFinal: boolean;
  readonly accepted: AcceptedLoss | null;
  /** What the source's data must be; absent until the source has recorded it. */
  readonly proof?: DataProof;
  /**
   * Why the record may not describe the data any more. While this is set, no node uses, sends or
   * removes anything.
   */
  readonly doubt?: string;
  /** The node whose copy an administrator has chosen, to end the doubt. */
  readonly chosen?: string;
  /**
   * For a node without a usable snapshot: the newest one that the current data descends from, or
   * null if that is unknown. What the node has beyond that is set aside.
   */
  readonly forks?: Readonly<Record<string, SnapshotId | null>>;
  /** The port of each node's sshd, unless it listens on port 22. */
  readonly sshPorts?: Readonly<Record<string, number>>;
  /** The newest snapshot on each node; null if the node has no usable snapshot. */
  readonly snapshots: Readonly<Record<string, HeldSnapshot | null>>;
  /** For each node, the error that prevents it from creating or receiving snapshots. */
  readonly faults: Readonly<Record<string, string>>;
}

export function scheduledPath(name: string): string {
  return `${SCHEDULED_FOLDER}/${name}`;
}

/** Returns the name of the copy described by the file at `path`; null for other files. */
export function scheduledAt(path: string): string | null {
  if (!path.startsWith(`${SCHEDULED_FOLDER}/`)) return null;
  const name = path.slice(SCHEDULED_FOLDER.length + 1);
  return isDiskName(name) ? name : null;
}

/** True if `path` is a valid path for a scheduled copy. */
export function isCopyPath(path: string): boolean {
  return path.length <= PATH_LENGTH_MAX && PATH.test(path);
}

/** True if `path` names a logical volume (`/dev/GROUP/VOLUME`) rather than a directory. */
export function isThinPath(path: string): boolean {
  return /^\/dev\/(?!mapper\/)[^/]+\/[^/]+$/.test(path);
}

/**
 * Returns the directory for the snapshots of a copy: it is next to the data, because snapshots
 * share blocks with the data, and has the same path on all nodes. A new copy that reuses a name
 * gets a separate directory.
 */
export function snapshotFolder(
  name: string,
  { path, since }: Pick<ScheduledCopy, "path" | "since">,
): string {
  return `${path.slice(0, path.lastIndexOf("/"))}/.pentad/${name}-${since}`;
}

/** False until the first snapshot has reached every node, or the resource has run. */
export function isSetUp({ hasRun, snapshots }: ScheduledCopy): boolean {
  return hasRun || Object.values(snapshots).every((held) => held !== null);
}

export function snapshotId(term: number, number: number): SnapshotId {
  return `${term}-${number}`;
}

/** Parses the term and the number from a snapshot name; zeros if the name is invalid. */
export function partsOf(id: SnapshotId): { readonly term: number; readonly number: number } {
  const [, term = 0, number = 0] = SNAPSHOT.exec(id) ?? [];
  return { term: Number(term), number: Number(number) };
}

export function isSnapshotId(text: unknown): text is SnapshotId {
  return typeof text === "string" && SNAPSHOT.test(text);
}

/** Positive if the first snapshot is the newer one. */
export function compareSnapshots(one: SnapshotId, other: SnapshotId): number {
  const [a, b] = [partsOf(one), partsOf(other)];
  return a.term - b.term || a.number - b.number;
}

/**
 * Parses the file `ha/copies/NAME`; null if it is invalid, in which case no node may use its copy.
 */
export function parseScheduled(bytes: Uint8Array): ScheduledCopy | null {
  const text = bytes.length > BYTES_MAX ? null : decodeText(bytes);
  const value = parseJson(text ?? "") ?? null;
  const fields = recordOf(value);
  const snapshots = recordOf(fields?.snapshots);
  const faults = recordOf(fields?.faults);
  if (fields === null || snapshots === null || faults === null) return null;
  const { path, everyMs, maxLossMs, since, source, term, origin, accepted } = fields;
  const nodes = Object.keys(snapshots);
  const isWhole = typeof path === "string" && isCopyPath(path) &&
    isBetween(everyMs, INTERVAL_MS.min, INTERVAL_MS.max) && isBetween(maxLossMs, 0, LOSS_MS_MAX) &&
    isBetween(since, 0) && isBetween(term, 1) &&
    nodes.length > 1 && nodes.length <= COPY_NODES_MAX && nodes.every(isNodeName) &&
    typeof source === "string" && nodes.includes(source) &&
    (origin === null || isSnapshotId(origin)) &&
    [fields.hasRun, fields.isWhole, fields.isFinal].every((each) => typeof each === "boolean") &&
    (accepted === null || isAccepted(accepted)) &&
    Object.values(snapshots).every((each) => each === null || isHeld(each)) &&
    Object.values(faults).every((each) => typeof each === "string");
  return isWhole && hasValidOptions(fields) ? fields as unknown as ScheduledCopy : null;
}

/** Serializes a scheduled copy's record for the file `ha/copies/NAME`. */
export function printScheduled(copy: ScheduledCopy): Uint8Array {
  const faults = Object.fromEntries(
    Object.entries(copy.faults).map(([node, why]) => [node, why.slice(0, FAULT_MAX)]),
  );
  return encodeText(`${JSON.stringify({ ...copy, faults })}\n`);
}

function recordOf(value: unknown): Readonly<Record<string, unknown>> | null {
  const isRecord = typeof value === "object" && value !== null && !Array.isArray(value);
  return isRecord ? value as Readonly<Record<string, unknown>> : null;
}

/** Checks the fields that records of version 0.1.0 lack. */
function hasValidOptions(fields: Readonly<Record<string, unknown>>): boolean {
  const { proof, doubt = "", chosen = "" } = fields;
  const [forks, ports] = [recordOf(fields.forks ?? {}), recordOf(fields.sshPorts ?? {})];
  return (proof === undefined || isProof(proof)) &&
    typeof doubt === "string" && typeof chosen === "string" &&
    forks !== null && Object.values(forks).every((id) => id === null || isSnapshotId(id)) &&
    ports !== null && Object.values(ports).every((port) => isBetween(port, 1, PORT_MAX));
}

function isProof(value: unknown): boolean {
  const proof = recordOf(value);
  return proof !== null && isBetween(proof.term, 1) && typeof proof.identity === "string" &&
    typeof proof.hasContent === "boolean";
}

function isHeld(value: unknown): boolean {
  const held = recordOf(value);
  return held !== null && isSnapshotId(held.id) && isBetween(held.at, 0);
}

function isAccepted(value: unknown): boolean {
  const accepted = recordOf(value);
  return accepted !== null && isSnapshotId(accepted.id) && typeof accepted.node === "string";
}

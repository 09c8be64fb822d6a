/**
 * `ha/snapshots/NAME`: what the host that has a service's disk mounted last saw on it. The other
 * hosts show it, but the catalog on the disk alone decides. Pure.
 *
 * @module
 */
import { isObject, parseJson } from "../codec/json.ts";
import type { PoolState, Snapshot } from "./catalog.ts";
import { findStem } from "../stored/stored_file.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

export const SNAPSHOTS_FOLDER = findStem(TREE_FILES.snapshots);
/** JavaScript cannot print a later time. */
const TIME_MAX = 8.64e15;

/** Snapshots have been deleted before their time, for lack of room. */
export interface Shortage {
  /** When that last happened. */
  readonly at: number;
  readonly count: number;
  /** True if one of them held the state that a restore had replaced. */
  readonly hasLostUndo: boolean;
  /** The size of the pool at the time. */
  readonly poolBytes: number;
}

export interface SnapshotSummary extends Omit<PoolState, "notes"> {
  /** The fetched backups, which the restore of a stopped service finds only here. */
  readonly imports?: readonly Snapshot[];
  /** The snapshots that are kept because the service replaced many of its files after them. */
  readonly pinned: readonly number[];
  /** The one of them that precedes the earliest rewrite of nearly all files. */
  readonly beforeRewrite: number | null;
  readonly shortage: Shortage | null;
  /** What the pool lacks to keep its named snapshots and its newest one through a rewrite. */
  readonly missingBytes: number;
  /** Why the last attempt to take or delete a snapshot has failed. */
  readonly fault: string | null;
}

export function locateSummary(name: string): string {
  return `${SNAPSHOTS_FOLDER}/${name}`;
}

/** Returns null if there is no summary, or a damaged one, which its host then replaces. */
export function parseSummary(text: string): SnapshotSummary | null {
  const found = parseJson(text);
  if (!isObject(found) || !Array.isArray(found.snapshots) || !Array.isArray(found.pinned)) {
    return null;
  }
  const { shortage, poolBytes, usedBytes, volumeBytes, missingBytes } = found;
  const numbers = [poolBytes, usedBytes, volumeBytes, missingBytes];
  const times = [
    ...found.snapshots.map((each) => Object(each).takenAt),
    ...shortage === null ? [] : [Object(shortage).at],
  ];
  const isWhole = [...numbers, ...times].every(Number.isFinite) &&
    times.every((at) => Math.abs(at) <= TIME_MAX);
  return isWhole ? found as unknown as SnapshotSummary : null;
}

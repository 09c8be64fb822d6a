/** A snapshot, as the record of its volume lists it. @module */
import { isNode, isSize, matches } from "./fields.ts";

export const SNAPSHOT_NAME = /^\w[\w-]{0,63}$/;
export const SNAPSHOTS_MAX = 128;
const SNAPSHOT_STATES = ["taking", "complete", "deleting"] as const;
export const SNAPSHOT_ID = /^[0-9a-f]{12}$/;

export interface Snapshot {
  readonly name: string;
  /** Random, so that what an interrupted attempt has left never passes for a later snapshot. */
  readonly id: string;
  /** The size that the volume had. */
  readonly bytes: number;
  readonly state: typeof SNAPSHOT_STATES[number];
  /** The node that holds back the writes while the snapshot is being taken. */
  readonly taker: string;
  /** The nodes that have yet to take it, or to delete it. */
  readonly awaited: readonly string[];
  /** Why a node could not take it. */
  readonly fault?: string | undefined;
}

export function isSnapshot(value: unknown): value is Snapshot {
  const { name, id, bytes, state, taker, awaited, fault = "" } = Object(value);
  return matches(name, SNAPSHOT_NAME) && matches(id, SNAPSHOT_ID) && isSize(bytes) &&
    SNAPSHOT_STATES.includes(state) && isNode(taker) && typeof fault === "string" &&
    Array.isArray(awaited) && awaited.every(isNode);
}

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
  /** The nodes that do not have it: they were away, or their copy has been replaced since. */
  readonly lacking?: readonly string[];
  /** Why a node could not take it. */
  readonly fault?: string | undefined;
}

export function isSnapshot(value: unknown): value is Snapshot {
  const { name, id, bytes, state, taker, awaited, lacking = [], fault = "" } = Object(value);
  return matches(name, SNAPSHOT_NAME) && matches(id, SNAPSHOT_ID) && isSize(bytes) &&
    SNAPSHOT_STATES.includes(state) && isNode(taker) && typeof fault === "string" &&
    [awaited, lacking].every((nodes) => Array.isArray(nodes) && nodes.every(isNode));
}

export function findComplete(
  { snapshots }: { readonly snapshots: readonly Snapshot[] },
  name: string,
): Snapshot | undefined {
  return snapshots.find((each) => each.name === name && each.state === "complete");
}

/** Returns those of the `nodes` with a copy of the volume that have the snapshot too. */
export function listHolders({ lacking = [] }: Snapshot, nodes: readonly string[]): string[] {
  return nodes.filter((node) => !lacking.includes(node));
}

/** Lists the user's snapshots that one of the `nodes` lacks. Those of backups and clones are left out. */
export function listMissing(
  snapshots: readonly Snapshot[],
  nodes: readonly string[],
): { readonly snapshot: string; readonly node: string }[] {
  return snapshots
    .filter(({ name, state }) => state === "complete" && !/^(vzdump$|__)/.test(name))
    .flatMap(({ name, lacking = [] }) =>
      nodes.filter((node) => lacking.includes(node)).map((node) => ({ snapshot: name, node }))
    );
}

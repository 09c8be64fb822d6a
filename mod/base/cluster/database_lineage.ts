/**
 * The parts of a database's record that describe its data rather than its hosts. Version 0.1.0 ignores
 * them, and drops all of them whenever it rewrites the record. So each part is optional, and none
 * can be stale.
 *
 * @module
 */
import { isBetween } from "./replicated_disk.ts";
import { isObject } from "../codec/json.ts";

/** Maximum number of epochs in a record. */
export const EPOCHS_MAX = 16;
const WORD = /^[\w-]{0,64}$/;

/**
 * How far an instance's data has come. Each promotion begins an epoch, and within an epoch all
 * instances have the same transactions in the same order. So two positions in one epoch can be
 * compared.
 */
export interface Position {
  /** Tells this database from all others; empty if the data carries no identity. */
  readonly id: string;
  readonly epoch: number;
  /** The index at which the epoch began. It differs if someone else used the same epoch number. */
  readonly origin: number;
  /** Grows with each transaction. */
  readonly index: number;
}

/**
 * One epoch. For the newest, `index` is a position that every current instance has on its disk. For
 * the others, it is where the next epoch branched off.
 */
export interface Epoch extends Omit<Position, "id"> {
  readonly writer: string;
  /** True if the epoch has ended, and nothing beyond `index` was ever confirmed. */
  readonly isWhole: boolean;
}

/** The epochs that led to the present data, the oldest first. */
export interface Lineage {
  readonly id: string;
  readonly epochs: readonly Epoch[];
  /** The first epoch that was recorded. Nothing is known of how earlier ones ended. */
  readonly since?: number | undefined;
}

/** Permission to become the writer, until the instance has been promoted. */
export interface PendingClaim {
  /** The position of the instance before its promotion. */
  readonly position: Position;
  /** True if the instance is known to have every confirmed transaction. */
  readonly isWhole: boolean;
  /** The run of the server that may be promoted. */
  readonly run: string;
  /** The number of the epoch that the promotion begins. */
  readonly epoch: number;
}

/** What is known about one node's instance. A node without notes runs version 0.1.0. */
export interface InstanceNotes {
  /** The run of the server that follows the writer, according to its node. */
  readonly run?: string | undefined;
  /** The run of the server that the writer saw catching up. */
  readonly proven?: string | undefined;
  /** The node's answer to a survey; the position is null if its server could not tell. */
  readonly report?: { readonly survey: number; readonly position: Position | null } | undefined;
  /** Why the instance was last refused as the writer, or why it was set aside. */
  readonly refusal?: string | undefined;
  /** An administrator has given up the data that only this instance has. */
  readonly isDiscarded?: boolean | undefined;
  /** The instance is being overwritten, so its files are neither the old data nor the new. */
  readonly isPartial?: boolean | undefined;
  /** A new host has replaced the node, and has not yet found its instance fit to be filled. */
  readonly isNew?: boolean | undefined;
  /** The node is shutting down, and the writer may still be waiting for its server. */
  readonly isLeaving?: boolean | undefined;
  /** The node's daemon leaves the instance alone, since `pentad service unmanage`. */
  readonly isUnmanaged?: boolean | undefined;
  /** The node has rebooted as the sole owner, so its data may be in an epoch that was never recorded. */
  readonly mayBeAhead?: boolean | undefined;
  /** The node waits with following until the sole owner has committed all its epochs. */
  readonly awaitsLineage?: boolean | undefined;
}

export interface DataRecord {
  readonly lineage?: Lineage | undefined;
  readonly claim?: PendingClaim | undefined;
  /** The highest epoch number that was ever handed out. */
  readonly epoch?: number | undefined;
  /** Set while a node waits for the others to report their positions. */
  readonly survey?: number | undefined;
  readonly instances?: Readonly<Record<string, InstanceNotes>> | undefined;
  /**
   * Why the next writer is not chosen by the list of current instances. `restored`: the list came
   * from a backup, so all instances are compared. `accepted`: an administrator has chosen.
   */
  readonly basis?: "restored" | "accepted" | undefined;
}

type Check = (value: unknown) => boolean;

function isCount(value: unknown): boolean {
  return isBetween(value, 0);
}

function isWord(value: unknown): boolean {
  return typeof value === "string" && WORD.test(value);
}

function isText(value: unknown): boolean {
  return typeof value === "string";
}

function isFlag(value: unknown): boolean {
  return typeof value === "boolean";
}

function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}

function having(fields: Readonly<Record<string, Check>>): Check {
  return (value) =>
    isObject(value) && Object.entries(fields).every(([name, check]) => check(value[name]));
}

const PLACE = { epoch: isCount, origin: isCount, index: isCount };
const isPosition = having({ ...PLACE, id: isWord });
const isEpoch = having({ ...PLACE, writer: isText, isWhole: isFlag });
const isNotes = having({
  run: optional(isWord),
  proven: optional(isWord),
  report: optional(having({ survey: isCount, position: (at) => at === null || isPosition(at) })),
  refusal: optional(isText),
  isDiscarded: optional(isFlag),
  isPartial: optional(isFlag),
  isNew: optional(isFlag),
  isLeaving: optional(isFlag),
  isUnmanaged: optional(isFlag),
  mayBeAhead: optional(isFlag),
  awaitsLineage: optional(isFlag),
});

const FIELDS: Readonly<Record<keyof DataRecord, Check>> = {
  lineage: having({
    id: isWord,
    since: optional(isCount),
    epochs: (list) =>
      Array.isArray(list) && isBetween(list.length, 1, EPOCHS_MAX) && list.every(isEpoch),
  }),
  claim: having({ position: isPosition, isWhole: isFlag, run: isWord, epoch: isCount }),
  epoch: isCount,
  survey: isCount,
  instances: (notes) => isObject(notes) && Object.values(notes).every(isNotes),
  basis: (basis) => basis === "restored" || basis === "accepted",
};

/** Returns the parts of a parsed record that describe its data; null if one is invalid. */
export function dataRecordOf(record: Readonly<Record<string, unknown>>): DataRecord | null {
  const present = Object.entries(FIELDS).filter(([name]) => record[name] !== undefined);
  if (!present.every(([name, check]) => check(record[name]))) return null;
  return Object.fromEntries(present.map(([name]) => [name, record[name]]));
}

export function notesOf({ instances = {} }: DataRecord, node: string): InstanceNotes {
  return (Object.hasOwn(instances, node) ? instances[node] : undefined) ?? {};
}

/** Returns the record with some notes about one node replaced; `undefined` removes a note. */
export function withNotes<R extends DataRecord>(record: R, node: string, notes: InstanceNotes): R {
  const instances = { ...record.instances, [node]: { ...notesOf(record, node), ...notes } };
  return { ...record, instances };
}

/** Returns the record with the same notes replaced for every node that has notes. */
export function withAllNotes<R extends DataRecord>(record: R, notes: InstanceNotes): R {
  return Object.keys(record.instances ?? {})
    .reduce((changed, node) => withNotes(changed, node, notes), record);
}

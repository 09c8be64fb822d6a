/**
 * Decides whether an instance of a replicated database may become the writer. Pure.
 *
 * A node is current by the word of a majority, but its data can be emptied or restored behind the
 * cluster's back. That takes a restart of the server. So a server that has run ever since the writer
 * saw it catch up is *proven*. Any other must show the recorded identity and position, and must not
 * be behind any instance that can be reached.
 *
 * @module
 */
import { describeSoleOwner, isOwnedByOther } from "../../base/replication/sole_owner.ts";
import {
  type Lineage,
  notesOf,
  type PendingClaim,
  type Position,
  withNotes,
} from "../../base/cluster/database_lineage.ts";
import { type ReplicatedDatabase, trustedNodes } from "../../base/cluster/replicated_database.ts";
import { isAhead, isLater, isSameEpoch, shortfallOf } from "./lineage.ts";
import { heldBy, type InstanceIdentity, isSame } from "./writer.ts";

/** An instance that asks to become the writer. */
export interface Claimant extends InstanceIdentity {
  readonly self: string;
  readonly position: Position;
  /** Where the earlier epochs of the data ended, if the server keeps such a history. */
  readonly history?: readonly Omit<Position, "id">[] | undefined;
  /** False if the server confirms a transaction before all current followers have it. */
  readonly isSynchronous: boolean;
  /** The answers to this claim's survey, by node; null until the other nodes have been asked. */
  readonly reports: ReadonlyMap<string, Position | null> | null;
}

/** The answer to a claim. */
export type Claim =
  /** The instance may be promoted once a majority has stored `next`. */
  | { readonly verdict: "grant"; readonly next: ReplicatedDatabase & { claim: PendingClaim } }
  | { readonly verdict: "refuse"; readonly why: string }
  /** The instance must not write yet, although it may be the one with the newest data. */
  | { readonly verdict: "defer"; readonly why: string }
  /** Ask those of these nodes that can be reached for their positions, then claim again. */
  | { readonly verdict: "compare"; readonly nodes: readonly string[] };

/** Says why the record alone rules out `node` as the writer; null if it does not. */
export function refusalByRecord(database: ReplicatedDatabase, node: string): string | null {
  if (notesOf(database, node).isPartial) return `the data on ${node} is half overwritten`;
  if (notesOf(database, node).isUnmanaged) return `the instance on ${node} is unmanaged`;
  if (Object.hasOwn(database.current, node)) return null;
  if (database.basis === "restored" && !database.rejected.includes(node)) return null;
  const names = Object.keys(database.current).toSorted().join(" and ");
  return trustedNodes(database).length > 0
    ? `the instance on ${node} is old; ${names} has newer transactions`
    : `no instance is known to have every transaction, so ${node} may be old`;
}

/** True if a claim of this node should wait, because the sole owner is about to release the data. */
export function awaitsRelease(
  database: ReplicatedDatabase | null,
  { self, isAlive }: { readonly self: string; readonly isAlive: (node: string) => boolean },
): boolean {
  if (database?.sole === undefined || !isOwnedByOther(database, self)) return false;
  return isAlive(database.sole.node) && refusalByRecord(database, self) === null;
}

/**
 * Judges a claim. The other instances stay current until the claimant has been promoted, so that
 * they can still take over if its promotion fails. The record is rewritten even if the claimant was
 * already the writer. That raises its version, so any earlier change that is still in flight fails.
 */
export function judgeClaim(database: ReplicatedDatabase, claimant: Claimant): Claim {
  const { self, run, reports } = claimant;
  const claim = claimOf(database, claimant);
  const own = refusalByRecord(database, self) ?? refusalByData(database, claimant);
  if (own !== null) return { verdict: "refuse", why: own };
  if (isOwnedByOther(database, self)) {
    return { verdict: "defer", why: describeSoleOwner(database, self) };
  }
  const rivals = rivalsOf(database, claimant, claim);
  if (rivals.length > 0 && reports === null) return { verdict: "compare", nodes: rivals };
  for (const node of rivals) {
    const objection = judgeRival(database, { self, position: claim.position }, node, reports);
    if (objection !== null) return objection;
  }
  const { current } = database;
  const next = {
    ...withNotes(database, self, { refusal: undefined }),
    writer: self,
    current: Object.hasOwn(current, self) ? { ...current, [self]: heldBy(claimant) } : current,
    generation: database.generation + 1,
    claim: { ...claim, run, isWhole: claim.isWhole || hasEveryMarker(database, claimant) },
    lineage: withUnrecordedEnd(database, claimant),
    epoch: Math.max(claim.epoch, database.epoch ?? 0),
    survey: undefined,
  };
  return { verdict: "grant", next };
}

/** True if the claimant has begun an epoch as the sole owner, and rebooted before that was recorded. */
function hasUnrecordedEpoch(database: ReplicatedDatabase, { self, position }: Claimant): boolean {
  const { id, epochs = [] } = database.lineage ?? {};
  const isBeyond = position.id === id && epochs.every(({ epoch }) => epoch < position.epoch);
  return isBeyond && notesOf(database, self).mayBeAhead === true;
}

/**
 * Ends the newest recorded epoch where the claimant's data left it, so that its followers may catch up.
 * If the data cannot show that point, the recorded position stays: a restore may have gone back to it.
 */
function withUnrecordedEnd(database: ReplicatedDatabase, claimant: Claimant): Lineage | undefined {
  const { lineage } = database;
  const newest = lineage?.epochs.at(-1);
  if (!lineage || !newest || !hasUnrecordedEpoch(database, claimant)) return lineage;

  const { position, history } = claimant;
  const end = position.epoch === newest.epoch + 1
    ? position.origin
    : history?.find((epoch) => isSameEpoch(epoch, newest))?.index;
  const ended = { ...newest, index: end ?? newest.index };
  return { ...lineage, epochs: lineage.epochs.with(-1, ended) };
}

/**
 * True if an asynchronous sole owner has rebooted, and has the last marker of each follower. It cannot
 * show the writes since that marker, but had them on its disk before it sent them.
 */
function hasEveryMarker(database: ReplicatedDatabase, claimant: Claimant): boolean {
  const { self, isSynchronous, reports } = claimant;
  if (isSynchronous || !notesOf(database, self).mayBeAhead) return false;
  return Object.keys(database.checks).every((node) => node === self || reports?.get(node));
}

/** Returns the claim of this node that was granted earlier, if its data has not fallen back since. */
function earlierClaim(
  database: ReplicatedDatabase,
  { self, position }: Claimant,
): PendingClaim | null {
  const { writer, claim } = database;
  if (writer !== self || claim === undefined || claim.position.id !== position.id) return null;
  // A sole owner has replaced that claim in its lost note, perhaps after a restore.
  if (notesOf(database, self).mayBeAhead && position.epoch > claim.epoch) return null;
  return isLater(claim.position, position) ? null : claim;
}

function claimOf(database: ReplicatedDatabase, claimant: Claimant): Omit<PendingClaim, "run"> {
  const { self, run, position } = claimant;
  const earlier = earlierClaim(database, claimant);
  const newest = database.lineage?.epochs.at(-1)?.epoch ?? 0;
  const epoch = Math.max(position.epoch, newest, database.epoch ?? 0) + 1;
  if (earlier === null) {
    const isWhole = database.basis === undefined && notesOf(database, self).proven === run;
    return { position, isWhole, epoch };
  }
  // If the instance was promoted, but failed before that was recorded, it branched off back then.
  if (position.epoch >= earlier.epoch) return { ...earlier, epoch };
  return { ...earlier, position, epoch: earlier.run === run ? earlier.epoch : epoch };
}

function refusalByData(database: ReplicatedDatabase, claimant: Claimant): string | null {
  const { self, position } = claimant;
  const { basis, current, lineage } = database;
  if (basis === "accepted") return null;
  if (basis === undefined && !isSame(current[self], claimant)) {
    return `${self} had the newest transactions only in memory, and was restarted`;
  }
  const newest = lineage?.epochs.at(-1)?.epoch ?? 0;
  const isBeyond = position.id === lineage?.id && position.epoch > newest;
  // A backup knows nothing of later epochs, and a promotion is recorded only after it has happened.
  if (isBeyond && (basis === "restored" || earlierClaim(database, claimant) !== null)) return null;
  if (hasUnrecordedEpoch(database, claimant)) return null;
  const shortfall = shortfallOf(position, lineage);
  return shortfall === null ? null : `the data on ${self} ${shortfall}`;
}

/** Returns the nodes whose instances may have confirmed transactions that the claimant lacks. */
function rivalsOf(
  database: ReplicatedDatabase,
  { self, isSynchronous }: Claimant,
  { isWhole }: Pick<PendingClaim, "isWhole">,
): readonly string[] {
  const { basis, checks, current, rejected, writer } = database;
  if (basis === "accepted" || (isWhole && isSynchronous)) return [];
  const all = Object.keys(checks).filter((node) => node !== self);
  // Whatever the backup says about an instance may have changed since.
  if (basis === "restored") return all;
  const others = all.filter((node) => !rejected.includes(node));
  if (isWhole) return others.filter((node) => Object.hasOwn(current, node) && node !== writer);
  return others.filter((node) => {
    const { isDiscarded, isPartial, isNew, isUnmanaged } = notesOf(database, node);
    return !isDiscarded && !isPartial && !isNew && !isUnmanaged;
  });
}

/** Returns the answer to a claim that `rival` stands in the way of; null if it does not. */
function judgeRival(
  { basis }: ReplicatedDatabase,
  { self, position }: Pick<Claimant, "self" | "position">,
  rival: string,
  reports: Claimant["reports"],
): Claim | null {
  const theirs = reports?.get(rival) ?? null;
  // A rival without this database's data may be a new machine, and the old one had the newest.
  const isComparable = theirs !== null && theirs.id !== "" && theirs.id === position.id;
  if (basis === "restored" && !isComparable) {
    const why = `the configuration was restored, and the data on ${rival} cannot be compared`;
    return { verdict: "defer", why };
  }
  // A silent rival loses nothing: if it turns out to be ahead, it is set aside instead of following.
  if (theirs === null) return null;
  const isNewer = basis === "restored" ? isLater(theirs, position) : isAhead(theirs, position);
  const why = `the data on ${self} lacks transactions that ${rival} has`;
  return isNewer ? { verdict: "refuse", why } : null;
}

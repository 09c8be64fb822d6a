/**
 * Decides which of the two copies of a replicated disk may be used without the other one. Pure.
 *
 * The rule: a copy goes on alone only after a majority has recorded that the other one is old, and it
 * is put to use only if the record says that it is current. DRBD asks before it does either, and holds
 * back all writes until it has an answer.
 *
 * @module
 */
import type { DiskCopies } from "../../base/cluster/replicated_disk.ts";

/**
 * What DRBD is told, as the exit status of its handler `fence-peer` (drbd.conf(5)). It would also go
 * on after 5, "the peer does not answer and is probably dead", which is how copies come to differ.
 */
export const ANSWERS = { goOn: 4, beOld: 6 } as const;
export type CopyAnswer = typeof ANSWERS[keyof typeof ANSWERS];

/**
 * An answer to DRBD, which it may get only once a majority has stored `first`; null if it must wait
 * for another record.
 */
export interface Judgement<Copies, Answer> {
  readonly first: Copies | null;
  readonly answer: Answer | null;
}

/**
 * Answers the DRBD of the node `self`, which has lost its peer and wants to write, or to become the
 * writer. A writer whose copy is old keeps waiting: if its peer comes back, nothing is lost.
 *
 * The record is stored anew even if it says already what it should. An earlier change, which named the
 * peer's copy current, may still be under way: it expects the version that this one replaces.
 */
export function judgeAlone<Copies extends DiskCopies>(
  copies: Copies | null,
  { self, isWriter, now }: {
    readonly self: string;
    readonly isWriter: boolean;
    readonly now: number;
  },
): Judgement<Copies, CopyAnswer> {
  if (copies?.current.includes(self)) {
    return { first: only(copies, self, now), answer: ANSWERS.goOn };
  }
  return { first: null, answer: isWriter || copies === null ? null : ANSWERS.beOld };
}

/**
 * Answers pentad itself, before it makes the node `self` the writer. DRBD asks nobody while both nodes
 * are connected, and would allow it for a copy that is only just complete. If such a writer were left
 * alone by an orderly disconnect, and then died, neither copy could be used.
 *
 * Returns null if it must wait: the copies are equal, and the other node is about to record that. A
 * refusal would count as a failed start, and leave the disk without any node.
 */
export function judgePromotion(
  copies: DiskCopies | null,
  self: string,
  view: CopyView | null,
): true | CopyAnswer | null {
  if (copies?.current.includes(self)) return true;
  const isEqual = view?.isConnected === true && view.own === CURRENT && view.peer === CURRENT;
  return copies !== null && isEqual ? null : ANSWERS.beOld;
}

/**
 * Answers the DRBD of the node `self`, which is about to overwrite the copy of `target` with the other
 * one. From the first block until the end that copy is of no use, and the writer goes on without a
 * question if it loses the target meanwhile. So the record names only the source before.
 *
 * DRBD may overwrite a copy that is current: if both are equal except for writes that nobody
 * acknowledged, after the crash of a writer. The node that has it then gives its place away.
 *
 * A copy that a person has given up is never the source. Its node connects it after a restart, before
 * it learns of that; any answer but `true` makes DRBD end the connection.
 *
 * A source that is not current waits until the target has given its place away. The target never does
 * if its handler was killed, which DRBD takes for a yes. So a question that `isOverdue` is refused, and
 * both nodes ask again with the next connection.
 */
export function judgeResync<Copies extends DiskCopies & { readonly rejected?: readonly string[] }>(
  copies: Copies | null,
  { self, target, now, isOverdue = false }: {
    readonly self: string;
    readonly target: string;
    readonly now: number;
    readonly isOverdue?: boolean;
  },
): Judgement<Copies, true | CopyAnswer> {
  const source = copies?.nodes.find((name) => name !== target);
  if (copies === null || source === undefined) return { first: null, answer: null };
  if (copies.rejected?.includes(source)) return { first: null, answer: ANSWERS.beOld };
  if (copies.current.includes(self)) return { first: only(copies, source, now), answer: true };
  if (self === target) return { first: null, answer: true };
  return { first: null, answer: isOverdue ? ANSWERS.beOld : null };
}

function only<Copies extends DiskCopies>(copies: Copies, name: string, now: number): Copies {
  const isNews = copies.current.length > 1 || !copies.current.includes(name);
  return { ...copies, current: [name], at: isNews ? now : copies.at };
}

/** The state of a disk as the DRBD of one node sees it, in DRBD's own words. */
export interface CopyView {
  /** True if each write goes to both copies, and none of them is being overwritten. */
  readonly isConnected: boolean;
  /** State of this node's copy, and of the peer's: `UpToDate`, `Inconsistent`, … */
  readonly own: string;
  readonly peer: string;
}

const CURRENT = "UpToDate";

/**
 * Returns the record that follows from what DRBD on the node `self` sees; null if it stays.
 *
 * Only a node whose copy is current may name the other one current. After a resynchronization the
 * target says seconds too early that both copies are equal: if it loses its peer then, the peer writes
 * on without a question, because to it the target is still inconsistent.
 *
 * One case remains in which neither copy may be used until a person decides: the writer dies in the
 * moment after its peer has left in an orderly way, before this is recorded.
 */
export function copiesSeen<Copies extends DiskCopies>(
  copies: Copies,
  self: string,
  { isConnected, own, peer: theirs }: CopyView,
  now: number,
): Copies | null {
  const peer = copies.nodes.find((name) => name !== self);
  if (peer === undefined || !copies.current.includes(self)) return null;
  // If the peer has left in an orderly way, it has marked its copy as old, and this node goes on
  // without a question. DRBD says the same if somebody has used force here, whatever the peer does.
  const isLeft = !isConnected && theirs === "Outdated";
  if (!isLeft && !isConnected) return null;
  const current = [
    ...(own === CURRENT ? [self] : []),
    ...(isConnected && theirs === CURRENT ? [peer] : []),
  ].toSorted();
  const isSame = current.join() === copies.current.toSorted().join();
  return isSame || current.length === 0 ? null : { ...copies, current, at: now };
}

/**
 * True if somebody has overruled pentad (`drbdadm primary --force`, `drbdadm resume-io`): this node
 * writes to a copy that is old.
 */
export function isOverruled(
  copies: DiskCopies,
  self: string,
  { own, isPrimary, isFrozen, isReached }: CopyView & {
    readonly isPrimary: boolean;
    readonly isFrozen: boolean;
    readonly isReached: boolean;
  },
): boolean {
  return isPrimary && !isFrozen && !isReached && own === CURRENT && !copies.current.includes(self);
}

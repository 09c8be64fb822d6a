/**
 * Decides which of the two copies of a replicated disk may be used without the other one. Pure.
 *
 * The rule: a copy continues alone only after a majority has recorded that the other one is old,
 * and it is promoted only if the record says that it is current. DRBD asks before it does either,
 * and holds back all writes until it has an answer.
 *
 * @module
 */
import { isOwnedByOther } from "../../base/replication/sole_owner.ts";
import { type CopyFacts, without } from "../../base/cluster/disk_facts.ts";
import type { DiskCopies, ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { isWhole } from "./disk_states.ts";

/** The fields of a disk's record that these rules read and change. */
export type JudgedCopies =
  & DiskCopies
  & Pick<CopyFacts, "flaws" | "generations" | "relocating">
  & Pick<ReplicatedDisk, "rejected" | "overwritten">;

/**
 * Replies to DRBD, as exit statuses of its `fence-peer` handler (drbd.conf(5)). Status 5, "the peer
 * does not answer and is probably dead", is never used: DRBD would resume writing, and the copies
 * could diverge. Status 1 fails a promotion, and marks neither copy as old.
 */
export const ANSWERS = { goOn: 4, beOld: 6, refuse: 1 } as const;
export type CopyAnswer = typeof ANSWERS[keyof typeof ANSWERS];

/**
 * A reply to DRBD. If `first` is set, it is an updated record of the disk's current copies, which a
 * majority must store before `answer` is sent. `answer` is null if DRBD must wait until the record
 * changes.
 */
export interface Judgement<Copies, Answer> {
  readonly first: Copies | null;
  readonly answer: Answer | null;
}

/**
 * Replies to DRBD on the node `self`, which has lost its peer and wants to write, or to become the
 * writer. A writer whose copy is old keeps waiting: if its peer comes back, nothing is lost.
 *
 * A node does not become the writer at the cost of the copy that a guest elsewhere needs
 * (`isContested`): that guest may be running, and its writes would be blocked for good.
 *
 * The record is stored again even if it is already correct. This invalidates any earlier change
 * that marks the peer's copy as current and is still in flight, because that change expects the
 * previous version.
 */
export function judgeAlone<Copies extends DiskCopies>(
  copies: Copies | null,
  { self, isWriter, isContested = false, now }: {
    readonly self: string;
    readonly isWriter: boolean;
    readonly isContested?: boolean | undefined;
    readonly now: number;
  },
): Judgement<Copies, CopyAnswer> {
  if (copies?.current.includes(self)) {
    if (isOwnedByOther(copies, self)) return { first: null, answer: null };
    if (isContested && !isWriter) return { first: null, answer: ANSWERS.refuse };
    return { first: only(copies, self, now), answer: ANSWERS.goOn };
  }
  return { first: null, answer: isWriter || copies === null ? null : ANSWERS.beOld };
}

/**
 * Decides whether pentad may make the node `self` the writer. pentad has to check this itself,
 * because DRBD calls no handler while both nodes are connected, and would promote a copy that has
 * only just become complete. If the peer of such a writer disconnected cleanly and the writer then
 * died, neither copy could be used.
 *
 * Returns null if the promotion must wait: the copies are equal, and the other node is about to
 * record that, or it has yet to release the disk as its sole owner. A refusal would count as a failed
 * start, and leave the disk with no node to run on.
 */
export function judgePromotion(
  copies: JudgedCopies | null,
  self: string,
  view: CopyView | null,
): true | CopyAnswer | null {
  if (copies?.current.includes(self)) return isOwnedByOther(copies, self) ? null : true;
  const isEqual = view?.isConnected === true && view.own === CURRENT && view.peer === CURRENT;
  if (copies === null || !isEqual) return ANSWERS.beOld;
  return copies.current.length > 0 || isComparable(copies) ? null : ANSWERS.beOld;
}

/**
 * True if a comparison of the two copies can show which one has all the data. It cannot if either
 * has lost data, or has been set aside.
 */
function isComparable({ flaws, rejected }: JudgedCopies): boolean {
  return Object.keys(flaws).length === 0 && rejected.length === 0;
}

/**
 * Replies to DRBD on the node `self`, which is about to overwrite the copy of `target` with the
 * other one. The target's copy is unusable until this resynchronization is complete, and if the
 * connection is lost in the meantime, the writer continues without asking pentad. So the record of
 * current copies is first changed to name only the source.
 *
 * DRBD may overwrite a copy that is current. This happens after a writer crashes, when the copies
 * differ only in writes that were never acknowledged. The node with that copy then records the
 * source as current instead of itself.
 *
 * A copy that an administrator has abandoned is never the source. This has to be checked, because a
 * restarted node connects such a copy before it learns of the administrator's decision. Any reply
 * but `true` makes DRBD drop the connection. Nor is a copy with a flaw ever the source.
 *
 * If no copy is current, as after a restore of the configuration, DRBD has just compared the
 * generations of the two. If both are whole, its source has everything that its target has.
 *
 * A source that is not current waits until the target has recorded it as current. The target never
 * does so if its handler script was killed, which DRBD treats as permission to proceed. So a
 * request that has waited too long (`isOverdue`) is refused, and both nodes ask again with the next
 * connection. The same holds for the peer of a sole owner, whatever the list says.
 */
export function judgeResync<Copies extends JudgedCopies>(
  copies: Copies | null,
  { self, target, now, isOverdue = false, peer = "" }: {
    readonly self: string;
    readonly target: string;
    readonly now: number;
    readonly isOverdue?: boolean;
    /** The state of the other node's copy, according to DRBD. */
    readonly peer?: string | undefined;
  },
): Judgement<Copies, true | CopyAnswer> {
  const source = copies?.nodes.find((name) => name !== target);
  if (copies === null || source === undefined) return { first: null, answer: null };
  if (copies.rejected.includes(source)) return { first: null, answer: ANSWERS.beOld };
  if (copies.flaws[source] !== undefined) return { first: null, answer: ANSWERS.beOld };
  if (self === source && isOwnedByOther(copies, self)) {
    return { first: null, answer: isOverdue ? ANSWERS.beOld : null };
  }
  const first = overwriting(only(copies, source, now), target);
  if (copies.current.includes(self)) return { first, answer: true };
  if (copies.current.length > 0 && self === target) return { first: null, answer: true };
  const isCompared = copies.current.length === 0 && isComparable(copies) && isWhole(peer);
  if (isCompared && self === source) return { first, answer: true };
  return { first: null, answer: isOverdue ? ANSWERS.beOld : null };
}

/** Records that the copy on `target` is worthless until it is current again. */
function overwriting<Copies extends JudgedCopies>(copies: Copies, target: string): Copies {
  const flaws = { ...copies.flaws, [target]: "incomplete" };
  // A node with version 0.1.0 does not report that it has attached its new device.
  const relocating = copies.relocating.filter((node) => node !== target);
  return { ...copies, flaws, relocating, generations: without(copies.generations, target) };
}

function only<Copies extends DiskCopies>(copies: Copies, name: string, now: number): Copies {
  const isNews = copies.current.length > 1 || !copies.current.includes(name);
  return { ...copies, current: [name], at: isNews ? now : copies.at };
}

/** The state of a disk as DRBD on one node sees it, in DRBD's own terms. */
export interface CopyView {
  /** True if each write goes to both copies, and neither is being overwritten. */
  readonly isConnected: boolean;
  /** State of this node's copy, and of the peer's: `UpToDate`, `Inconsistent`, … */
  readonly own: string;
  readonly peer: string;
}

const CURRENT = "UpToDate";

/**
 * Returns the record of which copies are current, updated from the state that DRBD reports on the
 * node `self`; null if it is unchanged.
 *
 * Only a node whose copy is current may mark the other copy as current. After a resynchronization,
 * the target reports that both copies are equal a few seconds too early: if the connection is lost
 * then, the peer keeps writing without asking, because it still considers the target inconsistent.
 *
 * One case remains in which neither copy may be used until an administrator decides: the writer
 * dies just after its peer has disconnected cleanly, before this is recorded.
 */
export function copiesSeen<Copies extends JudgedCopies>(
  copies: Copies,
  self: string,
  { isConnected, own, peer: theirs }: CopyView,
  now: number,
): Copies | null {
  const peer = copies.nodes.find((name) => name !== self);
  if (peer === undefined || !copies.current.includes(self)) return null;
  // A peer that disconnects cleanly marks its copy `Outdated`, and DRBD on this node continues
  // without asking pentad. This state is not proof that the peer's copy is old, because DRBD also
  // reports it after a forced promotion of this node.
  const isLeft = !isConnected && theirs === "Outdated";
  if (!isLeft && !isConnected) return null;
  const current = [
    ...(own === CURRENT ? [self] : []),
    ...(isConnected && theirs === CURRENT ? [peer] : []),
  ].filter((node) => !isGivenUp(copies, node)).toSorted();
  const isSame = current.join() === copies.current.toSorted().join();
  return isSame || current.length === 0 ? null : withCurrent(copies, current, now);
}

/**
 * Returns a record that lists both copies, if it lists none and DRBD has found them equal; otherwise
 * null. If there is a writer, only its word counts, for the reason given at {@link copiesSeen}.
 */
export function copiesCompared<Copies extends JudgedCopies>(
  copies: Copies,
  { isConnected, own, peer, isPeerPrimary }: CopyView & { readonly isPeerPrimary: boolean },
  now: number,
): Copies | null {
  const isEqual = isConnected && own === CURRENT && peer === CURRENT && !isPeerPrimary;
  if (copies.current.length > 0 || !isEqual || !isComparable(copies)) return null;
  return withCurrent(copies, copies.nodes, now);
}

/** DRBD may still be using such a copy, because its node has not yet read the record. */
function isGivenUp({ rejected, overwritten, relocating }: JudgedCopies, node: string): boolean {
  return [...rejected, ...overwritten, ...relocating].includes(node);
}

/** What was known about a copy before it was brought up to date no longer holds. */
function withCurrent<Copies extends JudgedCopies>(
  copies: Copies,
  current: readonly string[],
  at: number,
): Copies {
  const gained = current.filter((node) => !copies.current.includes(node));
  const flaws = gained.reduce(without, copies.flaws);
  return { ...copies, current, at, flaws, generations: gained.reduce(without, copies.generations) };
}

/**
 * True if an administrator has overridden pentad (`drbdadm primary --force`, `drbdadm resume-io`):
 * this node writes to a copy that is old.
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
  const isOld = copies.current.length > 0 && !copies.current.includes(self);
  return isPrimary && !isFrozen && !isReached && own === CURRENT && isOld;
}

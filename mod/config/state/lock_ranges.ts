/**
 * Splits, replaces and merges the ranges that one owner has locked on one inode. Pure functions.
 *
 * @module
 */
import type { Lock, LockCommand } from "../wire/locks.ts";

type Range = Pick<Lock, "start" | "end">;

/** True if two inclusive ranges share a byte. */
export function overlaps(a: Range, b: Range): boolean {
  return a.start <= b.end && b.start <= a.end;
}

/** True if one of the locks in `held` is of the given kind and covers the whole given range. */
export function covers(
  held: readonly Lock[],
  { start, end }: Range,
  kind: LockCommand["kind"],
): boolean {
  return held.some((lock) => lock.kind === kind && lock.start <= start && end <= lock.end);
}

/**
 * Returns a key for the locks of one owner on one inode. Owners on different nodes may get the same
 * key.
 */
export function ownerKey(
  { ino, type, owner }: Pick<LockCommand, "ino" | "type" | "owner">,
): string {
  return `${ino} ${type} ${owner}`;
}

/** Returns the parts of a lock that are outside a range: none, one or two. */
function outside(lock: Lock, { start, end }: Range): Lock[] {
  if (!overlaps(lock, { start, end })) return [lock];
  const left = lock.start < start ? [{ ...lock, end: start - 1n }] : [];
  const right = lock.end > end ? [{ ...lock, start: end + 1n }] : [];
  return [...left, ...right];
}

/**
 * Applies a lock command that conflicts with no other owner, and returns the owner's new locks: the
 * command's range is locked as requested or unlocked, and adjacent locks of the same kind are
 * merged (fcntl(2)).
 */
export function withCommand(own: readonly Lock[], command: LockCommand, node: number): Lock[] {
  const { kind, start, end, owner, type, pid } = command;
  const pieces = own.flatMap((lock) => outside(lock, command));
  if (kind !== "unlock") pieces.push({ node, type, kind, owner, start, end, pid });
  pieces.sort((a, b) => a.start < b.start ? -1 : 1);
  const merged: Lock[] = [];
  for (const piece of pieces) {
    const last = merged.at(-1);
    if (last?.kind === piece.kind && last.end + 1n === piece.start) {
      merged[merged.length - 1] = { ...last, end: piece.end, pid };
    } else merged.push(piece);
  }
  return merged;
}

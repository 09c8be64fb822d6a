/**
 * Finds the last snapshot before a service began to replace its files, as ransomware does. The pool
 * shows how much was written after a snapshot, and the file system how much of that was growth. When
 * the rest jumps, that snapshot is pinned, so that later ones cannot push it out. Pure.
 *
 * @module
 */
import type { Millis } from "../time.ts";

const MIB = 1024 ** 2;
/** A jump replaces so many times as much as the interval before it. */
const JUMP = 3;
/** These are shares of a service's data: what may be noise, and what is a jump in any case. */
const [NOISE_SHARE, JUMP_SHARE] = [0.01, 0.5];
/** A pin outlasts its surge from the first share on, and marks a whole rewrite from the second. */
const [KEPT_SHARE, COMPLETE_SHARE] = [0.25, 0.75];
const NOISE_BYTES = MIB;
/** The file system's own journal would look like a rewrite of less data than this. */
const DATA_BYTES_MIN = 16 * MIB;
export const PINS_MAX = 8;

/** How full the pool and the service's file system are. */
export interface Fill {
  readonly usedBytes: number;
  readonly dataBytes: number;
}

/** A snapshot, and the fill when it was taken. */
export interface Mark extends Fill {
  readonly id: number;
  readonly at: number;
}

export interface Pin {
  readonly id: number;
  readonly dataBytes: number;
  /** An estimate, which counts a block again in each interval. */
  readonly replacedBytes: number;
  /** True while the writes that have followed it go on. */
  readonly isOpen: boolean;
  /** True once the pool has been measured, and nearly all of its data was replaced. */
  readonly isComplete: boolean;
  /** True if it is only a precaution, which never counts as complete. */
  readonly isSpare: boolean;
}

export interface RewriteWatch {
  /** The newest snapshot, at which the present interval began. */
  readonly mark: Mark | null;
  /** The one before it, which is the last good one if a rewrite began just before the mark. */
  readonly former: Mark | null;
  /** What the interval between the two has replaced. */
  readonly formerBytes: number;
  /** The open pins stay open while each interval replaces so much. */
  readonly surgeBytes: number;
  /** The oldest comes first. */
  readonly pins: readonly Pin[];
}

export const NO_REWRITES: RewriteWatch = {
  mark: null,
  former: null,
  formerBytes: 0,
  surgeBytes: 0,
  pins: [],
};

/** Pins the newest snapshot if the writes since then are a jump. */
export function noticeJump(watch: RewriteWatch, fill: Fill): RewriteWatch {
  const { mark, former, formerBytes, pins } = watch;
  if (mark === null) return watch;

  const noise = Math.max(NOISE_BYTES, NOISE_SHARE * mark.dataBytes);
  const surgeBytes = Math.min(Math.max(noise, JUMP * formerBytes), shareOf(JUMP_SHARE, mark));
  if (countReplaced(mark, fill) < surgeBytes) return watch;

  const spare = former ? [{ ...openPin(former, formerBytes), isSpare: true }] : [];
  const added = [...spare, openPin(mark, 0)].filter(({ id }) => !pins.some((pin) => pin.id === id));
  return { ...watch, surgeBytes, pins: limitPins([...pins, ...added]) };
}

/** Ends an interval with a new snapshot. A short one proves no calm, so it ends no surge. */
export function endInterval(given: RewriteWatch, next: Mark, everyMs: Millis): RewriteWatch {
  const watch = noticeJump(given, next);
  const { mark, formerBytes, surgeBytes } = watch;
  if (mark === null) return { ...watch, mark: next };

  const bytes = countReplaced(mark, next);
  const isShort = Math.abs(next.at - mark.at) < everyMs / 2;
  const isOpen = isShort || bytes >= surgeBytes;
  const pins = watch.pins.flatMap((pin) => {
    if (!pin.isOpen) return [pin];
    const replacedBytes = pin.replacedBytes + bytes;
    const isKept = isOpen || replacedBytes >= shareOf(KEPT_SHARE, pin);
    return isKept ? [{ ...pin, isOpen, replacedBytes }] : [];
  });
  const recentBytes = isShort ? Math.max(formerBytes, bytes) : bytes;
  return { mark: next, former: mark, formerBytes: recentBytes, surgeBytes, pins };
}

/**
 * Returns the pins that may precede a whole rewrite, and should be measured. During a surge that is
 * only the newest: an older one may stand for ordinary work, and must not take its room.
 */
export function listSuspects({ pins }: RewriteWatch): readonly Pin[] {
  return pins.filter((pin, at) =>
    !pin.isComplete && !pin.isSpare && (!pin.isOpen || at === pins.length - 1) &&
    pin.replacedBytes >= shareOf(COMPLETE_SHARE, pin)
  );
}

/** `fill.usedBytes` is what the newest snapshot holds that the pinned one does not. */
export function recordMeasure(watch: RewriteWatch, id: number, fill: Fill): RewriteWatch {
  const pins = watch.pins.map((pin) => {
    if (pin.id !== id) return pin;
    const replacedBytes = countReplaced({ usedBytes: 0, dataBytes: pin.dataBytes }, fill);
    return { ...pin, replacedBytes, isComplete: replacedBytes >= shareOf(COMPLETE_SHARE, pin) };
  });
  return { ...watch, pins };
}

/** Forgets the deleted snapshots, and keeps the room that they have freed from hiding new writes. */
export function recordDeletion(
  watch: RewriteWatch,
  remaining: readonly number[],
  freedBytes: number,
): RewriteWatch {
  const { mark, former, pins } = watch;
  return {
    ...watch,
    mark: mark && remaining.includes(mark.id)
      ? { ...mark, usedBytes: mark.usedBytes - freedBytes }
      : null,
    former: former && remaining.includes(former.id) ? former : null,
    pins: pins.filter(({ id }) => remaining.includes(id)),
  };
}

/**
 * A restore answers the rewrites so far. Their pins stay, but give way to those of the next one. It
 * also ends a surge, so a pin that few writes have followed is dropped.
 */
export function recordRestore({ mark, pins }: RewriteWatch, fill: Fill): RewriteWatch {
  const bytes = mark === null ? 0 : countReplaced(mark, fill);
  const kept = pins.filter((pin) =>
    !pin.isOpen || pin.replacedBytes + bytes >= shareOf(KEPT_SHARE, pin)
  );
  const answered = { isOpen: false, isComplete: false, isSpare: true };
  return { ...NO_REWRITES, pins: kept.map((pin) => ({ ...pin, ...answered })) };
}

/**
 * Returns the pins in the order in which they give way. The earliest whole rewrite comes last,
 * because the state before a later one may be damaged already.
 */
export function rankPins(pins: readonly Pin[]): readonly Pin[] {
  const complete = pins.filter(({ isComplete }) => isComplete);
  return [...pins.filter(({ isComplete }) => !isComplete), ...complete.toReversed()];
}

function openPin({ id, dataBytes }: Mark, replacedBytes: number): Pin {
  return { id, dataBytes, replacedBytes, isOpen: true, isComplete: false, isSpare: false };
}

function limitPins(pins: readonly Pin[]): readonly Pin[] {
  const surplus = rankPins(pins.slice(0, -1)).slice(0, Math.max(0, pins.length - PINS_MAX));
  return pins.filter((pin) => !surplus.includes(pin));
}

/** Deleted data counts too, and new data does not. */
function countReplaced(from: Fill, to: Fill): number {
  return Math.max(0, to.usedBytes - from.usedBytes - (to.dataBytes - from.dataBytes));
}

function shareOf(share: number, { dataBytes }: Pick<Fill, "dataBytes">): number {
  return share * Math.max(DATA_BYTES_MIN, dataBytes);
}

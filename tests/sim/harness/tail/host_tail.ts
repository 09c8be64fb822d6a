/**
 * A host's tail file, which holds the newest log entries (`host/tail`): its bytes, what crashes and
 * a lying disk do to them, and a check of what is recovered from them.
 *
 * The format cannot tell a damaged last record from one that was never finished. So only a record
 * that has a successor is ever lost, misdirected or damaged.
 *
 * @module
 */
import type { Prng } from "../../../../mod/base/prng.ts";
import type { StoredEntry } from "../../../../mod/host/ports.ts";
import type { TailWrite } from "../../../../mod/host/tail/log_tail.ts";
import { BLOCK_BYTES, EPOCH_MAX } from "../../../../mod/host/tail/tail_format.ts";
import { recoverTail } from "../../../../mod/host/tail/tail_recovery.ts";
import type { Lie } from "../store/bad_places.ts";
import type { World } from "../../../../mod/sim/world.ts";

const SECTOR_BYTES = 512;
/** Every record is at least this long, so its checksum covers these bytes. */
const COVERED_BYTES = 40;

/** How often each thing has happened to tail files. */
export interface TailCounts {
  tailAppends: number;
  /** Epochs that began while a daemon was running. */
  tailEpochs: number;
  /** Databases that were opened with entries that existed only in the tail file. */
  tailRecoveries: number;
  tailTorn: number;
  /** Writes that failed, so that their entries went to the database. */
  tailFailed: number;
  /** Records that were lost, misdirected or damaged. */
  tailSpoiled: number;
  /** Databases that were refused because of their tail file. */
  tailRefused: number;
}

/** Returns counts that are all 0. */
export function noTailCounts(): TailCounts {
  return {
    tailAppends: 0,
    tailEpochs: 0,
    tailRecoveries: 0,
    tailTorn: 0,
    tailFailed: 0,
    tailSpoiled: 0,
    tailRefused: 0,
  };
}

/** A write to the tail file, or a transaction that begins a new epoch. */
export type TailMoment = "write" | "epoch";

/** A durable record, and the bytes that it replaced. */
interface Written {
  readonly at: number;
  readonly before: Uint8Array;
}

/** The tail file on a host's own disk. */
export class HostTail {
  /** A generator of its own, so that a run without tail files draws the same numbers elsewhere. */
  readonly prng: Prng;
  readonly counts = noTailCounts();
  /** Called if a recovery gives a result that the daemon's writes do not explain. */
  onViolation: (what: string) => void = () => {};
  /** The indexes at which the log may end after a crash; null if they are unknown. */
  ends: readonly number[] | null = null;
  /** True if the next write fails. */
  failsOnce = false;
  /** A fault that strikes in the middle of the next such moment. */
  trap: { readonly during: TailMoment; readonly strike: () => void } | null = null;
  readonly #world: World;
  #bytes = new Uint8Array(0);
  /** The durable records of the current epoch. */
  #written: Written[] = [];
  #armed: Lie | null = null;
  #isSpoiled = false;
  #opens = 0;

  constructor(world: World, name: string) {
    this.#world = world;
    this.prng = world.prng(`tail ${name}`);
  }

  get size(): number {
    return this.#bytes.length;
  }

  /** Number of daemons that have used the file. */
  get opens(): number {
    return this.#opens;
  }

  /** True if no valid record is damaged, and no lie is pending. */
  get isWhole(): boolean {
    return this.#armed === null && !this.#isSpoiled;
  }

  /**
   * Prepares the file for a new daemon, and returns its first epoch; null if the daemon runs
   * without the file. Once a host has used the file, it always does.
   */
  begin(): number | null {
    const { tailFileShare, tailFileBytes } = this.#world.options;
    if (this.#opens === 0 && !this.prng.chance(tailFileShare)) return null;
    if (this.size === 0) this.#bytes = new Uint8Array(tailFileBytes);
    this.#opens++;
    this.invalidate();
    // Some daemons begin just below the largest epoch, so that the number wraps around. Only the
    // first daemon may, because a later one could meet its predecessor's records.
    const isLate = this.#opens === 1 && this.prng.chance(0.2);
    return isLate ? EPOCH_MAX - this.prng.between(0, 3) : this.prng.between(1, EPOCH_MAX);
  }

  /** Called when the database has stored a new epoch, so that no record is valid any more. */
  invalidate(): void {
    this.#written = [];
    this.#isSpoiled = false;
  }

  /** Replaces the file with a copy of another one, or removes it. */
  replace(other: HostTail | null): void {
    this.#bytes = other === null ? new Uint8Array(0) : other.#bytes.slice();
    this.invalidate();
    this.#isSpoiled = other !== null && other.#isSpoiled;
    this.#armed = null;
    this.ends = null;
  }

  /** Carries out a whole write. */
  put({ buffer, length, at }: TailWrite): void {
    const previous = this.#written.at(-1);
    if (this.#armed !== null && previous !== undefined) this.#mishandle(previous, this.#armed);
    this.#written.push({ at, before: this.#bytes.slice(at, at + length) });
    this.#bytes.set(buffer.subarray(0, length), at);
  }

  /** Carries out a part of a write: its first bytes, and some of the sectors after them. */
  tear({ buffer, length, at }: TailWrite): void {
    this.counts.tailTorn++;
    // Most records are much shorter than their block, so prefer short beginnings.
    const first = Math.floor(length ** this.prng.fraction());
    this.#bytes.set(buffer.subarray(0, first), at);
    for (let sector = SECTOR_BYTES; sector < length; sector += SECTOR_BYTES) {
      if (!this.prng.chance(0.5)) continue;
      this.#bytes.set(buffer.subarray(sector, sector + SECTOR_BYTES), at + sector);
    }
  }

  /** Makes the disk mishandle a record that it has acknowledged, as soon as another one follows. */
  lie(lie: Lie): void {
    this.#armed = lie;
  }

  /** Flips a bit in a valid record other than the last. Returns false if there is none. */
  damage(): boolean {
    const record = this.prng.pick(this.#written.slice(0, -1));
    if (record === undefined) return false;
    const at = record.at + this.prng.between(0, COVERED_BYTES - 1);
    this.#bytes[at] = (this.#bytes[at] ?? 0) ^ 1 << this.prng.between(0, 7);
    this.#spoil();
    return true;
  }

  /** Returns what {@link recover} would, without counting or checking it. */
  read(epoch: number, end: number): StoredEntry[] | string {
    return recoverTail(this.#bytes, epoch, end);
  }

  /**
   * Returns the entries to add to a database with this epoch whose log ends at `end`, or a
   * description of the damage.
   */
  recover(epoch: number, end: number): StoredEntry[] | string {
    const found = this.read(epoch, end);
    if (typeof found === "string") {
      this.counts.tailRefused++;
      if (!this.#isSpoiled) this.onViolation(`no fault explains that ${found}`);
    } else if (found.length > 0) this.counts.tailRecoveries++;
    return found;
  }

  /** Checks the last index of a log that was opened without any sign of damage. */
  checkEnd(end: number): void {
    if (this.ends === null || this.ends.includes(end)) return;
    this.onViolation(`the log ends at ${end} instead of ${this.ends.join(" or ")}`);
  }

  /** Undoes a write and, if it was misdirected, repeats it at another block. */
  #mishandle({ at, before }: Written, lie: Lie): void {
    const record = this.#bytes.slice(at, at + before.length);
    this.#bytes.set(before, at);
    if (lie === "misdirected") {
      const blocks = (this.size - record.length) / BLOCK_BYTES;
      this.#bytes.set(record, this.prng.between(0, blocks) * BLOCK_BYTES);
    }
    this.#armed = null;
    this.#spoil();
  }

  #spoil(): void {
    this.#isSpoiled = true;
    this.counts.tailSpoiled++;
  }
}

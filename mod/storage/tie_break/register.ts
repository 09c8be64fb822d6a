/**
 * The witness register on the witness disks: read, compare, write and verify.
 *
 * If the disk supports it, a single command compares and writes. On other disks the registration
 * makes the two steps safe: if another node preempts this one in between, the target refuses the
 * write. This node first waits for its earlier writes to complete. After a write that was accepted,
 * a second read confirms that it reached the disk. So this node writes only while it is registered,
 * and a write counts only after both the registration and the content were seen again on a majority
 * of the disks. Any two majorities share a disk, so a node that reads one majority sees what was
 * written to another. The content with the higher ballot is newer; if the ballots are equal, the
 * one with the higher version.
 *
 * @module
 */
import type { WitnessRegister } from "../../streams.ts";
import { equalBytes } from "../../base/codec/bytes.ts";
import { BLOCK_BYTES, type Decoded } from "../layout/block.ts";
import {
  type Ballot,
  decodeStored,
  encodeRegister,
  REGISTER_BLOCK,
  type StoredRegister,
} from "../layout/layout.ts";
import {
  failureText,
  isState,
  isUnsupported,
  on,
  type Procedure,
  readReservations,
} from "../procedure.ts";
import type { PendingAborts } from "../disk/preempt.ts";
import { isProtected } from "../reservation_keys.ts";

const OFFSET = REGISTER_BLOCK * BLOCK_BYTES;

/** A witness disk on which this node is registered. */
export interface Seat {
  /** Index of the disk. */
  readonly index: number;
  readonly uuid: string;
  /** This node's key on the disk. */
  readonly key: string;
  /** True if the target supports PREEMPT AND ABORT. */
  readonly aborts: boolean;
  readonly pending: PendingAborts;
  /** The path of the disk, for messages. */
  readonly path: string;
  /**
   * True while this node still has the same registration on the disk as when this object was
   * created.
   */
  readonly stands: () => boolean;
}

/** The content of a `storage.swap` request. */
export interface SwapRequest {
  readonly expect: number;
  readonly held: boolean;
  readonly register: WitnessRegister;
}

/** The disks on which a compare-and-swap of the witness register is performed. */
export interface SwapPlace {
  readonly seats: readonly Seat[];
  /** The number of disks to which the witness register must be written. */
  readonly needed: number;
  readonly isHeld: () => boolean;
  /** True if the write casts a vote while the other node is registered, and may write too. */
  readonly isContested?: boolean;
  /**
   * The ballot (which orders writes across several disks) under which this node holds the witness
   * vote; null if a single disk carries the vote, or this node does not hold it.
   */
  readonly ballot: Ballot | null;
}

/**
 * The result of a compare-and-swap of the witness register. `register` is what was written or, if
 * the swap was refused, the current content; null if that is unknown.
 */
export interface SwapEnd {
  readonly ok: boolean;
  readonly register: WitnessRegister | null;
  /** Why the swap failed, for messages; empty on success. */
  readonly why: string;
}

/** The witness register on one disk, and the raw bytes from which it was decoded. */
export interface SeatRegister {
  readonly seat: Seat;
  readonly found: Decoded<StoredRegister>;
  readonly bytes: Uint8Array | null;
}

/**
 * Reads the witness register from one disk; if the disk does not answer, the register counts as
 * damaged.
 */
export function* readSeat(seat: Seat): Procedure<SeatRegister> {
  const result = yield* on(seat.index, readBlock());
  if (typeof result === "string") {
    return { seat, found: { found: "damaged", why: result }, bytes: null };
  }
  return { seat, found: decodeStored(result, seat.uuid), bytes: result };
}

function* readBlock(): Procedure<Uint8Array | string> {
  const result = yield { call: "read", offset: OFFSET, length: BLOCK_BYTES };
  return result.result === "bytes" ? result.bytes : failureText(result);
}

/**
 * Returns the newest valid copy of the witness register among those read from the disks; null if
 * there is none.
 */
export function newest(read: readonly SeatRegister[]): StoredRegister | null {
  const sound = read.flatMap(({ found }) => found.found === "ok" ? [found.value] : []);
  return sound.sort(compareStored).at(-1) ?? null;
}

function compareStored(a: StoredRegister, b: StoredRegister): number {
  return compareBallots(a.ballot, b.ballot) || a.register.version - b.register.version ||
    a.register.term - b.register.term || a.register.subterm - b.register.subterm;
}

function compareBallots(a: Ballot, b: Ballot): number {
  return a.epoch - b.epoch || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);
}

/**
 * Overwrites the witness register on one disk, provided that this node is still registered on it,
 * and verifies the write. `there` is the register's current content. Returns null on success, or
 * else the reason for the failure.
 */
export function* writeSeat(
  { seat, bytes: there }: SeatRegister,
  stored: StoredRegister,
  isContested = false,
): Procedure<string | null> {
  if (there === null) return "this node does not know the current register";
  const bytes = encodeRegister(stored.register, seat.uuid, stored.ballot);
  return yield* on(seat.index, writeBlock(seat, { there, bytes, isContested }));
}

function* writeBlock(
  { key, stands }: Seat,
  { there, bytes, isContested }: { there: Uint8Array; bytes: Uint8Array; isContested: boolean },
): Procedure<string | null> {
  if (!stands()) return "this node's registration has changed";
  let written = yield { call: "compare-and-write", offset: OFFSET, expect: there, bytes };
  if (isUnsupported(written) && !isContested) {
    // First wait for any unanswered earlier write of ours. If it landed after this one, it would
    // restore an outdated witness register, which could let a node commit even though it lacks the
    // changes committed since.
    const drained = yield { call: "drain" };
    if (drained.result !== "done") return failureText(drained);
    if (!stands()) return "this node's registration has changed";
    written = yield { call: "write", offset: OFFSET, bytes };
  }
  if (written.result !== "done") return failureText(written);
  const after = yield* readReservations();
  if (!isState(after)) return failureText(after);
  if (!isProtected(after, key)) return "this node lost its registration during the write";
  const again = yield { call: "read", offset: OFFSET, length: BLOCK_BYTES };
  if (again.result !== "bytes") return failureText(again);
  return equalBytes(again.bytes, bytes) ? null : "another node wrote the register";
}

/**
 * Performs a compare-and-swap on the witness register. If the request needs the witness vote,
 * checks right before the first write that this node still holds it.
 */
export function* swap(ask: SwapRequest, place: SwapPlace): Procedure<SwapEnd> {
  const { seats, needed } = place;
  const read: SeatRegister[] = [];
  let why = "this node is not registered";
  for (const seat of seats) {
    const before = yield* on(seat.index, readReservations());
    if (!isState(before)) why = failureText(before);
    else if (isProtected(before, seat.key)) {
      const each = yield* readSeat(seat);
      if (each.found.found === "ok") read.push(each);
      else why = `the register is ${each.found.found}: ${each.found.why}`;
    }
  }
  const known = newest(read);
  if (known === null || read.length < needed) return refused(why);
  const there = known.register;
  if (there.version !== ask.expect) {
    return refused(`the register has version ${there.version}, not ${ask.expect}`, there);
  }
  if (ask.register.version !== ask.expect + 1) {
    return refused("the register's new version must be the current version plus 1", there);
  }
  if (ask.held && !place.isHeld()) return refused("the witness vote is not held", there);
  const ballot = ask.held && place.ballot !== null ? place.ballot : known.ballot;
  if (compareBallots(known.ballot, ballot) > 0) {
    return refused("another node has taken the witness vote in the meantime", there);
  }
  let written = 0;
  for (const each of read) {
    const failed = yield* writeSeat(each, { ballot, register: ask.register }, place.isContested);
    if (failed === null) written += 1;
    else why = failed;
  }
  return written >= needed ? { ok: true, register: ask.register, why: "" } : refused(why);
}

function refused(why: string, register: WitnessRegister | null = null): SwapEnd {
  return { ok: false, register, why };
}

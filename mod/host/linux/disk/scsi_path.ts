/**
 * One path to a SCSI disk, which is one I_T nexus. Sends commands through SG_IO and reads the
 * responses.
 *
 * @module
 */
import { toHex } from "../../../base/codec/bytes.ts";
import { CommandFile } from "../../ffi/block_ioctl.ts";
import type { DiskFailure, ReservationCapabilities, ReservationState } from "../../ports.ts";
import {
  ALLOCATION_MAX,
  inquiry,
  NO_KEY,
  persistentReserveIn,
  persistentReserveOut,
  type PrInAction,
  type PrOut,
  type ScsiCommand,
  testUnitReady,
} from "../../scsi/command.ts";
import { execute } from "../../scsi/execute.ts";
import { pageBytes } from "../../scsi/identity.ts";
import {
  type Completion,
  failureOf,
  isAstray,
  isUnwritten,
  type Outcome,
} from "../../scsi/outcome.ts";
import { tellsOfEjection } from "../../scsi/sense.ts";
import {
  bytesNeeded,
  decodeCapabilities,
  decodeKeys,
  decodeReservation,
} from "../../scsi/reply.ts";
import { DESCRIPTOR_BYTES_MAX } from "../../scsi/reply.ts";
import { errnoText } from "../system/errno_text.ts";
import { failureOfErrno, isNoSuchCall } from "./errno.ts";
import { isFailure } from "./worker_disk.ts";

/**
 * Timeout for one command, the same as in the kernel's own disk driver. A shorter timeout would
 * make the kernel reset the logical unit sooner, which every other nexus would notice. Callers have
 * their own deadlines.
 */
const COMMAND_MS = 30_000;
/** Initial allocation length for reading reservations. It has room for 511 keys. */
const ALLOCATION_FIRST = 4096;
/**
 * Initial allocation length for reading a page of vital product data. It fits into one byte,
 * because old targets evaluate only one byte of the length.
 */
const PAGE_FIRST = 252;
/** Maximum allocation length. It is a multiple of 4 bytes, as host adapters require. */
const LENGTH_MAX = ALLOCATION_MAX & ~3;
/**
 * Maximum number of attempts to read a consistent state: registrations may change between the two
 * commands that read it.
 */
const SNAPSHOTS_MAX = 8;

/** The target's responses to READ KEYS and READ RESERVATION, decoded and raw. */
export interface Snapshot {
  readonly state: ReservationState;
  readonly keys: Uint8Array;
  readonly reservation: Uint8Array;
}

/**
 * What a SCSI path can reach. `unit`: the disk. `target`: only the storage target, which reports
 * that the disk must be accessed over another path. `nowhere`: nothing responds.
 */
export type Reach = "unit" | "target" | "nowhere";

/**
 * A device file that accepts SCSI commands. If `scsi` returns a number, that is the errno of a
 * command that was not sent.
 */
export interface ScsiFile {
  scsi(command: ScsiCommand, timeoutMs: number): Completion | number;
  close(): void;
}

/** Opens the device file for a path to the disk; returns an errno if that fails. */
export type OpenScsi = (name: string) => ScsiFile | number;

function openDevice(name: string): ScsiFile | number {
  return CommandFile.open(name);
}

/** One path to a SCSI disk. Every method blocks. */
export class ScsiPath {
  readonly name: string;
  /** The key that we registered over this path; null if none. */
  key: string | null = null;
  readonly #file: ScsiFile;
  #ejected = false;
  #registrations = 0;

  private constructor(name: string, file: ScsiFile) {
    this.name = name;
    this.#file = file;
  }

  /**
   * Opens the device file for a path to the disk. Fails with `unsupported` if the kernel does not
   * accept SCSI commands for it.
   */
  static open(name: string, openFile: OpenScsi = openDevice): ScsiPath | DiskFailure {
    const file = openFile(name);
    if (typeof file === "number") return failureOfErrno(file, `open "${name}"`);
    const end = file.scsi(inquiry(null), COMMAND_MS);
    if (typeof end !== "number") return new ScsiPath(name, file);
    file.close();
    const refused = isNoSuchCall(end) || failureOfErrno(end, "").failure === "denied";
    return refused
      ? {
        failure: "unsupported",
        detail: `"${name}" does not accept SCSI commands: ${errnoText(end)}`,
      }
      : failureOfErrno(end, `SG_IO on "${name}"`);
  }

  /**
   * Sends a command, and retries it as needed to learn its outcome; see
   * `scsi/execute.ts`.
   */
  run(command: ScsiCommand, options: { readonly registers?: boolean } = {}): Outcome {
    const sender = {
      send: (each: ScsiCommand) => {
        const end = this.#file.scsi(each, COMMAND_MS);
        if (typeof end !== "number") return end;
        return {
          end: "lost",
          why: `SG_IO on "${this.name}" failed with ${errnoText(end)}`,
        } as const;
      },
      pause,
    };
    const { outcome, attentions } = execute(sender, command, options);
    if (attentions.some(tellsOfEjection)) this.#ejected = true;
    return outcome;
  }

  /**
   * True if the target has reported over this path that registrations were removed, and the
   * registrations have not been read since.
   */
  get ejected(): boolean {
    return this.#ejected;
  }

  /**
   * Resets {@link ejected}. Call this after clearing the SCSI unit attentions on every path and
   * then reading the disk's registrations.
   */
  looked(): void {
    this.#ejected = false;
  }

  /**
   * Returns whether this path reaches the disk, only the target, or nothing. Clears pending unit
   * attentions.
   */
  reach(): Reach {
    const outcome = this.run(testUnitReady());
    if (outcome.end === "lost") return "nowhere";
    return isAstray(outcome) ? "target" : "unit";
  }

  /**
   * Sends REGISTER, or REGISTER AND IGNORE EXISTING KEY. If the Linux target (LIO) cannot store its
   * list of registrations, it carries out the command and still reports a failure. After such a
   * failure, a second REGISTER that replaces the new key with itself shows whether the key was
   * registered.
   */
  register(ask: PrOut): Outcome {
    const key = ask.actionKey ?? NO_KEY;
    const outcome = this.#register(ask);
    if (!isUnwritten(outcome)) return outcome;
    const again = this.#register({ action: "register", key, actionKey: key, persist: false });
    if (!isUnwritten(again)) return again;
    const keys = this.ask("keys");
    const there = !isFailure(keys) && decodeKeys(keys)?.keys.includes(key) === true;
    if (!there) return outcome;
    this.key = key;
    return { end: "good", data: new Uint8Array(0) };
  }

  /**
   * How many times a key has been registered over this path. Each registration increments
   * PRGENERATION.
   */
  get registrations(): number {
    return this.#registrations;
  }

  #register(ask: PrOut): Outcome {
    const key = ask.actionKey ?? NO_KEY;
    const outcome = this.run(persistentReserveOut(ask), { registers: key !== NO_KEY });
    if (outcome.end === "good") this.key = key === NO_KEY ? null : key;
    if (outcome.end === "good" || isUnwritten(outcome)) this.#registrations += 1;
    return outcome;
  }

  /** Returns the complete response to a PERSISTENT RESERVE IN. */
  ask(action: PrInAction): Uint8Array | DiskFailure {
    const build = (length: number) => persistentReserveIn(action, length);
    if (action !== "capabilities") {
      // The Linux target (LIO) silently omits registrations that do not fit into the response, so
      // the response must leave room for one more.
      const spare = action === "fullStatus" ? DESCRIPTOR_BYTES_MAX : 0;
      return this.#whole(build, { first: ALLOCATION_FIRST, spare, needed: bytesNeeded });
    }
    const command = build(ALLOCATION_FIRST);
    const outcome = this.run(command);
    return outcome.end === "good" ? outcome.data : failureOf(outcome, command.name);
  }

  /** Returns a complete page of vital product data. */
  page(page: number): Uint8Array | DiskFailure {
    const build = (length: number) => inquiry(page, length);
    return this.#whole(build, { first: PAGE_FIRST, spare: 0, needed: pageBytes });
  }

  /**
   * Retries a command with a larger allocation length until the response fits with at least `spare`
   * bytes left over.
   */
  #whole(
    build: (length: number) => ScsiCommand,
    { first, spare, needed }: {
      readonly first: number;
      readonly spare: number;
      readonly needed: (answer: Uint8Array) => number | null;
    },
  ): Uint8Array | DiskFailure {
    for (let length = first;;) {
      const command = build(length);
      const outcome = this.run(command);
      if (outcome.end !== "good") return failureOf(outcome, command.name);
      const bytes = needed(outcome.data);
      if (bytes === null) return damaged(command.name, outcome.data);
      const last = length === LENGTH_MAX;
      const whole = bytes <= outcome.data.length;
      if (whole && (last || bytes + spare <= length)) return outcome.data.subarray(0, bytes);
      if (last) {
        return {
          failure: "io",
          detail: `${command.name}: the response is too long: ${bytes} bytes`,
        };
      }
      length = Math.min(LENGTH_MAX, Math.max(2 * length, bytes + spare));
    }
  }

  /** Returns the responses to READ KEYS and READ RESERVATION from the same generation. */
  snapshot(): Snapshot | DiskFailure {
    for (let tries = 0; tries < SNAPSHOTS_MAX; tries++) {
      const keys = this.ask("keys");
      if (isFailure(keys)) return keys;
      const reservation = this.ask("reservation");
      if (isFailure(reservation)) return reservation;
      const read = decodeKeys(keys);
      const held = decodeReservation(reservation);
      if (read === null) return damaged("READ KEYS", keys);
      if (held === null) return damaged("READ RESERVATION", reservation);
      if (read.generation !== held.generation) continue;
      const { key: holder, type } = held.held ?? { key: null, type: null };
      return { state: { ...read, holder, type }, keys, reservation };
    }
    return { failure: "io", detail: "The registrations changed while pentad was reading them" };
  }

  /** Returns the response to REPORT CAPABILITIES; null if the target does not support it. */
  capabilities(): { value: ReservationCapabilities; raw: Uint8Array } | null | DiskFailure {
    const raw = this.ask("capabilities");
    if (isFailure(raw)) return raw.failure === "unsupported" ? null : raw;
    const value = decodeCapabilities(raw);
    return value === null ? damaged("REPORT CAPABILITIES", raw) : { value, raw };
  }

  close(): void {
    this.#file.close();
  }
}

/** Builds the failure for a response that violates the standard. */
export function damaged(name: string, bytes: Uint8Array): DiskFailure {
  return { failure: "io", detail: `${name}: malformed response ${toHex(bytes.subarray(0, 64))}` };
}

function pause(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

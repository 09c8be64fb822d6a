/**
 * Encodes the NVMe reservation commands that pentad sends to a namespace, and decodes the
 * responses. Pure; never throws.
 *
 * NVM Express Base Specification 2.0, "Reservation Acquire/Register/Release/Report command" (7.2 to
 * 7.5) and "Identify" (5.17). Numbers are little-endian.
 *
 * The commands are sent directly instead of through the block layer (linux/pr.h), which has three
 * limitations. It can read reservations only since Linux 6.19. It replaces the key of a registered
 * host only if it is given an old key. And it removes a registration by replacing its key with 0.
 *
 * @module
 */
import { Reader, toHex, Writer } from "../../base/codec/bytes.ts";
import type { ReservationCapabilities, ReservationState, ReservationType } from "../ports.ts";
import { NO_KEY } from "../scsi/command.ts";
import { REGISTRATIONS_MAX } from "../scsi/reply.ts";

/** A command that is ready to be sent. */
export interface NvmeCommand {
  /** The command's name as log and error messages show it, for example `Reservation Register`. */
  readonly name: string;
  /** An admin command goes to the controller, all others to the namespace. */
  readonly admin: boolean;
  /**
   * The namespace ID. The default is the namespace that was opened, or none if the command does not
   * need one.
   */
  readonly namespace?: number;
  readonly opcode: number;
  readonly cdw10: number;
  readonly cdw11: number;
  /** The data sent to the controller, or the maximum length of its response. */
  readonly transfer:
    | { readonly way: "none" }
    | { readonly way: "out"; readonly bytes: Uint8Array<ArrayBuffer> }
    | { readonly way: "in"; readonly lengthMax: number };
}

/** The actions of a command: the values of its RREGA, RACQA or RRELA field. */
const ACTIONS = {
  register: 0,
  unregister: 1,
  replace: 2,
  acquire: 0,
  preempt: 1,
  preemptAndAbort: 2,
  release: 0,
  clear: 1,
} as const;
const OPCODE = { flush: 0x00, register: 0x0d, report: 0x0e, acquire: 0x11, release: 0x15 };
const IDENTIFY = 0x06;
/** IEKEY: ignore the host's existing key. */
const IGNORE_KEY = 1 << 3;
/** CPTPL 3: registrations persist through a power loss. */
const PERSIST = 3 * 2 ** 30;
/** CPTPL 2: registrations are lost in a power loss. */
const FORGET = 2 * 2 ** 30;
/** EDS: use host identifiers of 128 bits, as Linux always does. */
const EXTENDED = 1;
/** The SCSI reservation types that correspond to NVMe's RTYPE values 1 to 6. */
const TYPES: readonly ReservationType[] = [1, 3, 5, 6, 7, 8];

/** Length of the header of a Reservation Report, before the first registration. */
const HEADER_BYTES = 64;
/** Length of each registration in a Reservation Report. */
const ENTRY_BYTES = 64;
/** The length of a report with the maximum number of registrations. */
export const REPORT_BYTES_MAX = HEADER_BYTES + REGISTRATIONS_MAX * ENTRY_BYTES;
const IDENTIFY_BYTES = 4096;

/**
 * Builds a Reservation Register command. The action `replace` replaces the key `old`, or any
 * existing key if `old` is null.
 */
export function register(
  action: "register" | "unregister" | "replace",
  { old, key, persist }: {
    readonly old: string | null;
    readonly key: string;
    readonly persist: boolean | null;
  },
): NvmeCommand {
  const flags = (old === null ? IGNORE_KEY : 0) +
    (persist === null ? 0 : persist ? PERSIST : FORGET);
  const bytes = new Writer(16).bytes(keyBytes(old ?? NO_KEY)).bytes(keyBytes(key)).finish();
  return command("Reservation Register", OPCODE.register, ACTIONS[action] + flags, bytes);
}

/** Reservation Acquire: reserves the namespace, or removes the registration `victim`. */
export function acquire(
  action: "acquire" | "preempt" | "preemptAndAbort",
  { key, victim = NO_KEY, type }: {
    readonly key: string;
    readonly victim?: string;
    readonly type: ReservationType;
  },
): NvmeCommand {
  const bytes = new Writer(16).bytes(keyBytes(key)).bytes(keyBytes(victim)).finish();
  return command("Reservation Acquire", OPCODE.acquire, ACTIONS[action] + typeBits(type), bytes);
}

/** Reservation Release: releases the reservation, or (`clear`) removes all registrations too. */
export function release(
  action: "release" | "clear",
  { key, type }: { readonly key: string; readonly type?: ReservationType },
): NvmeCommand {
  const bits = type === undefined ? 0 : typeBits(type);
  return command("Reservation Release", OPCODE.release, ACTIONS[action] + bits, keyBytes(key));
}

/** Reservation Report: asks for the reservation and the registrations. */
export function reservationReport(lengthMax = REPORT_BYTES_MAX): NvmeCommand {
  return {
    ...{ name: "Reservation Report", admin: false, opcode: OPCODE.report },
    // NUMD is the length in double words, minus one.
    ...{ cdw10: lengthMax / 4 - 1, cdw11: EXTENDED },
    transfer: { way: "in", lengthMax },
  };
}

/**
 * Builds a Flush command. A reserved namespace refuses it, like a write, if this host is not
 * registered; otherwise it is harmless.
 */
export function flush(): NvmeCommand {
  const transfer = { way: "none" } as const;
  return { name: "Flush", admin: false, opcode: OPCODE.flush, cdw10: 0, cdw11: 0, transfer };
}

/** Builds an Identify command for the namespace (CNS 0) or for its controller (CNS 1). */
export function identify(what: "namespace" | "controller"): NvmeCommand {
  return {
    ...{ name: "Identify", admin: true, opcode: IDENTIFY },
    ...{ cdw10: what === "namespace" ? 0 : 1, cdw11: 0 },
    transfer: { way: "in", lengthMax: IDENTIFY_BYTES },
  };
}

/** The registration of one host. A report lists a host once for each controller that it uses. */
export interface NvmeRegistration {
  readonly key: string;
  readonly holds: boolean;
  readonly controller: number;
  /** HOSTID: identifies the host, whichever controller it uses. */
  readonly host: string;
}

/** A decoded Reservation Report, which lists each registered host once. */
export interface NvmeReport {
  readonly state: ReservationState;
  readonly persists: boolean;
  readonly registrations: readonly NvmeRegistration[];
}

/**
 * Decodes a Reservation Report. Returns null if it is damaged or truncated, or has too many
 * registrations.
 */
export function decodeReport(reply: Uint8Array): NvmeReport | null {
  const reader = new Reader(reply);
  const generation = u32(reader);
  const rtype = reader.u8();
  const count = u16(reader);
  reader.u16();
  const persists = (reader.u8() & 1) !== 0;
  reader.bytes(HEADER_BYTES - 10);
  const type = rtype === 0 ? null : TYPES[rtype - 1] ?? null;
  if (!reader.ok() || count > REGISTRATIONS_MAX || (rtype !== 0 && type === null)) return null;
  const found = new Map<string, NvmeRegistration>();
  for (let at = 0; at < count; at++) {
    const controller = u16(reader);
    const holds = (reader.u8() & 1) !== 0;
    reader.bytes(5);
    const key = toHex(reader.bytes(8).slice().reverse());
    const host = toHex(reader.bytes(16));
    reader.bytes(32);
    const known = found.get(host);
    found.set(host, known ?? { key, holds, controller, host });
  }
  if (!reader.ok()) return null;
  const registrations = [...found.values()];
  const shared = type === 7 || type === 8;
  const holder = shared ? NO_KEY : registrations.find(({ holds }) => holds)?.key ?? null;
  const held = type !== null && holder !== null && registrations.length > 0;
  const keys = registrations.map(({ key }) => key);
  const state = { generation, keys, holder: held ? holder : null, type: held ? type : null };
  return { state, persists, registrations };
}

/** What Identify reports about a namespace. */
export interface NvmeNamespace {
  /**
   * Name of the namespace, the same on every host; it begins with `eui.`. Null if there is none.
   */
  readonly name: string | null;
  /** The reservation features; null if the namespace does not support reservations. */
  readonly capabilities: Omit<ReservationCapabilities, "persistActive"> | null;
}

/** Decodes the response to Identify Namespace; null if it is truncated. */
export function decodeNamespace(reply: Uint8Array): NvmeNamespace | null {
  if (reply.length < IDENTIFY_BYTES) return null;
  /** The fields RESCAP, NGUID and EUI64. */
  const [can = 0, long, short] = [reply[31], reply.subarray(104, 120), reply.subarray(120, 128)];
  const id = [long, short].find((bytes) => bytes.some((byte) => byte !== 0));
  const types = TYPES.filter((_, at) => (can & (2 << at)) !== 0);
  return {
    name: id === undefined ? null : `eui.${toHex(id)}`,
    capabilities: can === 0
      ? null
      : { allTargetPorts: false, initiatorPorts: false, persist: (can & 1) !== 0, types },
  };
}

/** Returns the model and firmware revision from the response to Identify Controller. */
export function decodeModel(reply: Uint8Array): string {
  const text = new TextDecoder("latin1");
  const field = (from: number, to: number) =>
    text.decode(reply.subarray(from, to)).replace(/[^\x20-\x7e]/g, "").trim();
  return `${field(24, 64)} ${field(64, 72)}`.trim();
}

/**
 * The result of a command. `astray`: not executed, because this path does not lead to the namespace
 * at the moment. `lost`: this path failed, and the command may have been executed.
 */
export type NvmeEnd = "done" | "conflict" | "unsupported" | "astray" | "lost" | "failed";

/** Results by Status Code Type and Status Code: NVMe Base, "Status Field". */
const STATUS: Readonly<Record<number, NvmeEnd>> = {
  0x000: "done",
  0x001: "unsupported",
  0x002: "unsupported",
  0x083: "conflict",
  // Asymmetric Namespace Access (ANA) errors: persistent loss, inaccessible, and in transition.
  0x301: "astray",
  0x302: "astray",
  0x303: "astray",
  // From Linux itself: host path error, and command aborted by host.
  0x370: "lost",
  0x371: "lost",
};

/** Interprets a positive return value from the ioctl, which is an NVMe status. */
export function endOf(status: number): NvmeEnd {
  return STATUS[status & 0x7ff] ?? "failed";
}

function command(
  name: string,
  opcode: number,
  cdw10: number,
  bytes: Uint8Array,
): NvmeCommand {
  const transfer = { way: "out", bytes: new Uint8Array(bytes) } as const;
  return { name, admin: false, opcode, cdw10: cdw10 >>> 0, cdw11: 0, transfer };
}

function typeBits(type: ReservationType): number {
  return (TYPES.indexOf(type) + 1) << 8;
}

function keyBytes(key: string): Uint8Array {
  return Uint8Array.fromHex(key).reverse();
}

function u16(reader: Reader): number {
  return reader.u8() + reader.u8() * 2 ** 8;
}

function u32(reader: Reader): number {
  return u16(reader) + u16(reader) * 2 ** 16;
}

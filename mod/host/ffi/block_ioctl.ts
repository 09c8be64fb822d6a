/**
 * ioctl(2) on disks: SCSI commands (scsi/sg.h, SG_IO) and block-layer reservations
 * (linux/pr.h). The calls block. If a path to the disk hangs, they block the thread even beyond
 * their timeout.
 *
 * @module
 */
import type { ScsiCommand } from "../scsi/command.ts";
import type { Completion } from "../scsi/outcome.ts";
import { IGNORE_KEY, PR_IOCTL, type PrEnd, prEnd, prType } from "../scsi/pr_ioctl.ts";
import type { ReservationType } from "../ports.ts";
import { HERE } from "./abi.ts";
import { addressOf, cString, errno, openLibc } from "./libc.ts";
import { CStruct } from "./struct.ts";

const SG_IO = BigInt(HERE.SG_IO);
/** The value of `interface_id` in struct sg_io_hdr (scsi/sg.h). */
const INTERFACE_ID = "S".charCodeAt(0);
const DIRECTION = {
  ...{ none: HERE.SG_DXFER_NONE, out: HERE.SG_DXFER_TO_DEV, in: HERE.SG_DXFER_FROM_DEV },
} as const;
/** Size of the buffer for sense data. None of our decoders reads more than this. */
const SENSE_BYTES = 64;
/** Flags for opening a disk. O_NONBLOCK keeps open(2) from waiting for a medium. */
const OPEN_FLAGS = HERE.O_RDWR | HERE.O_CLOEXEC | HERE.O_NONBLOCK;

/** struct sg_io_hdr, version 3. */
export const SG_IO_HDR = new CStruct(
  {
    interface_id: "i32",
    dxfer_direction: "i32",
    cmd_len: "u8",
    mx_sb_len: "u8",
    iovec_count: "u16",
    dxfer_len: "u32",
    dxferp: "pointer",
    cmdp: "pointer",
    sbp: "pointer",
    /** The timeout for the command, in milliseconds. */
    timeout: "u32",
    flags: "u32",
    pack_id: "i32",
    usr_ptr: "pointer",
    status: "u8",
    masked_status: "u8",
    msg_status: "u8",
    sb_len_wr: "u8",
    host_status: "u16",
    driver_status: "u16",
    resid: "i32",
    duration: "u32",
    info: "u32",
  } as const,
);

/** struct pr_registration, the argument of IOC_PR_REGISTER */
export const PR_REGISTRATION = new CStruct(
  { old_key: "u64", new_key: "u64", flags: "u32", __pad: "u32" } as const,
);
/** struct pr_reservation, the argument of IOC_PR_RESERVE and IOC_PR_RELEASE */
export const PR_RESERVATION = new CStruct({ key: "u64", type: "u32", flags: "u32" } as const);
/** struct pr_preempt: `old_key` is the caller's key, `new_key` the victim's. */
export const PR_PREEMPT = new CStruct(
  { old_key: "u64", new_key: "u64", type: "u32", flags: "u32" } as const,
);
/** struct pr_clear, the argument of IOC_PR_CLEAR */
export const PR_CLEAR = new CStruct({ key: "u64", flags: "u32", __pad: "u32" } as const);
/** struct pr_read_keys, the argument of IOC_PR_READ_KEYS */
export const PR_READ_KEYS = new CStruct(
  { generation: "u32", num_keys: "u32", keys_ptr: "pointer" } as const,
);
/** struct pr_read_reservation, the argument of IOC_PR_READ_RESERVATION */
export const PR_READ_RESERVATION = new CStruct(
  { key: "u64", generation: "u32", type: "u32" } as const,
);

const SYMBOLS = {
  // int open(const char *pathname, int flags, ...);
  open: { parameters: ["buffer", "i32", "u32"], result: "i32" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
  // int ioctl(int fd, unsigned long request, ...);
  ioctl: { parameters: ["i32", "u64", "buffer"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

let loaded: Library | null = null;

/** An open disk device to which SCSI and reservation commands can be sent. */
export class CommandFile {
  readonly path: string;
  readonly #libc: Library;
  readonly #fd: number;

  private constructor(path: string, libc: Library, fd: number) {
    this.path = path;
    this.#libc = libc;
    this.#fd = fd;
  }

  /** Opens a disk; returns an errno on failure. */
  static open(path: string, flags = OPEN_FLAGS): CommandFile | number {
    const libc = loaded ??= openLibc(SYMBOLS);
    const name = cString(path);
    const fd = libc.open(name, flags, 0);
    return fd < 0 ? errno() : new CommandFile(path, libc, fd);
  }

  /** Sends one SCSI command; returns an errno if the kernel does not accept it. */
  scsi(command: ScsiCommand, timeoutMs: number): Completion | number {
    const { transfer } = command;
    const data = transfer.way === "out"
      ? transfer.bytes
      : new Uint8Array(transfer.way === "in" ? transfer.lengthMax : 0);
    const sense = new Uint8Array(SENSE_BYTES);
    const header = SG_IO_HDR.encode({
      interface_id: INTERFACE_ID,
      dxfer_direction: DIRECTION[transfer.way],
      cmd_len: command.cdb.length,
      mx_sb_len: SENSE_BYTES,
      dxfer_len: data.length,
      dxferp: data.length === 0 ? 0n : addressOf(data),
      cmdp: addressOf(command.cdb),
      sbp: addressOf(sense),
      timeout: timeoutMs,
    });
    if (this.#libc.ioctl(this.#fd, SG_IO, header) < 0) return errno();
    const left = SG_IO_HDR.get(header, "resid");
    const moved = Math.min(data.length, Math.max(0, data.length - left));
    return {
      status: SG_IO_HDR.get(header, "status"),
      hostStatus: SG_IO_HDR.get(header, "host_status"),
      driverStatus: SG_IO_HDR.get(header, "driver_status"),
      sense: sense.subarray(0, SG_IO_HDR.get(header, "sb_len_wr")),
      data: transfer.way === "in" ? data.subarray(0, moved) : new Uint8Array(0),
    };
  }

  /**
   * IOC_PR_REGISTER: replaces the key `old`, or any existing key if `old` is null. Zero means "no
   * key".
   */
  prRegister(old: bigint | null, key: bigint): PrEnd {
    const flags = old === null ? IGNORE_KEY : 0;
    return this.#pr(
      PR_IOCTL.register,
      PR_REGISTRATION.encode({ old_key: old ?? 0n, new_key: key, flags }),
    );
  }

  /** Sends IOC_PR_RESERVE or IOC_PR_RELEASE. */
  prHold(call: "reserve" | "release", key: bigint, type: ReservationType): PrEnd {
    return this.#pr(PR_IOCTL[call], PR_RESERVATION.encode({ key, type: prType(type) }));
  }

  /** Sends IOC_PR_PREEMPT or IOC_PR_PREEMPT_ABORT. */
  prPreempt(
    call: "preempt" | "preemptAbort",
    ask: { readonly key: bigint; readonly victim: bigint; readonly type: ReservationType },
  ): PrEnd {
    return this.#pr(
      PR_IOCTL[call],
      PR_PREEMPT.encode({ old_key: ask.key, new_key: ask.victim, type: prType(ask.type) }),
    );
  }

  /** IOC_PR_CLEAR: removes the reservation and all registrations. */
  prClear(key: bigint): PrEnd {
    return this.#pr(PR_IOCTL.clear, PR_CLEAR.encode({ key }));
  }

  /** IOC_PR_READ_KEYS: returns at most `max` keys; `total` is the number that exist. */
  prReadKeys(
    max: number,
  ): { readonly generation: number; readonly total: number; readonly keys: bigint[] } | PrEnd {
    const keys = new BigUint64Array(max);
    const ask = PR_READ_KEYS.encode({
      num_keys: max,
      keys_ptr: addressOf(new Uint8Array(keys.buffer)),
    });
    const end = this.#pr(PR_IOCTL.readKeys, ask);
    if (end.end !== "done") return end;
    const total = PR_READ_KEYS.get(ask, "num_keys");
    const generation = PR_READ_KEYS.get(ask, "generation");
    return { generation, total, keys: [...keys.subarray(0, Math.min(total, max))] };
  }

  /** IOC_PR_READ_RESERVATION; type 0 means that there is no reservation. */
  prReadReservation():
    | { readonly generation: number; readonly key: bigint; readonly type: number }
    | PrEnd {
    const ask = PR_READ_RESERVATION.encode({});
    const end = this.#pr(PR_IOCTL.readReservation, ask);
    if (end.end !== "done") return end;
    return {
      generation: PR_READ_RESERVATION.get(ask, "generation"),
      key: PR_READ_RESERVATION.get(ask, "key"),
      type: PR_READ_RESERVATION.get(ask, "type"),
    };
  }

  close(): void {
    this.#libc.close(this.#fd);
  }

  #pr(request: number, argument: Uint8Array<ArrayBuffer>): PrEnd {
    const result = this.#libc.ioctl(this.#fd, BigInt(request), argument);
    return prEnd(result, result < 0 ? errno() : 0);
  }
}

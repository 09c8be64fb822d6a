/**
 * ioctl(2) on NVMe namespaces: raw commands (linux/nvme_ioctl.h). The calls block. If a path to the
 * disk hangs, they block the thread even beyond their timeout.
 *
 * @module
 */
import type { NvmeCommand } from "../nvme/command.ts";
import { HERE } from "./abi.ts";
import { addressOf, cString, errno, openLibc } from "./libc.ts";
import { CStruct } from "./struct.ts";

/** struct nvme_passthru_cmd from linux/nvme_ioctl.h */
export const NVME_PASSTHRU_CMD = new CStruct(
  {
    opcode: "u8",
    flags: "u8",
    rsvd1: "u16",
    nsid: "u32",
    cdw2: "u32",
    cdw3: "u32",
    metadata: "u64",
    addr: "u64",
    metadata_len: "u32",
    data_len: "u32",
    cdw10: "u32",
    cdw11: "u32",
    cdw12: "u32",
    cdw13: "u32",
    cdw14: "u32",
    cdw15: "u32",
    timeout_ms: "u32",
    result: "u32",
  } as const,
);

/** Flags for opening a namespace. O_NONBLOCK keeps open(2) from blocking. */
const OPEN_FLAGS = HERE.O_RDWR | HERE.O_CLOEXEC | HERE.O_NONBLOCK;

/** Flags for opening a file read-only. */
export const READ_ONLY_FLAGS = HERE.O_CLOEXEC | HERE.O_NONBLOCK;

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

/**
 * The result of an NVMe command: the controller's status, or an errno if the kernel rejected the
 * command.
 */
export type NvmeCompletion =
  | { readonly status: number; readonly data: Uint8Array }
  | { readonly errno: number };

/** An NVMe namespace that is open for commands. */
export class NvmeFile {
  readonly path: string;
  readonly #libc: Library;
  readonly #fd: number;
  readonly #namespace: number;

  private constructor(path: string, libc: Library, parts: { fd: number; namespace: number }) {
    this.path = path;
    this.#libc = libc;
    this.#fd = parts.fd;
    this.#namespace = parts.namespace;
  }

  /**
   * Opens a namespace; returns an errno on failure. Use `READ_ONLY_FLAGS` for a disk in use:
   * closing a disk that was open for writing makes udev probe it for a new file system.
   */
  static open(path: string, flags = OPEN_FLAGS): NvmeFile | number {
    const libc = loaded ??= openLibc(SYMBOLS);
    const fd = libc.open(cString(path), flags, 0);
    if (fd < 0) return errno();
    const namespace = libc.ioctl(fd, BigInt(HERE.NVME_IOCTL_ID), new Uint8Array(0));
    if (namespace > 0) return new NvmeFile(path, libc, { fd, namespace });
    const code = errno();
    libc.close(fd);
    return code;
  }

  /** Sends one command. */
  send(command: NvmeCommand, timeoutMs: number): NvmeCompletion {
    const { transfer } = command;
    const data = transfer.way === "out"
      ? transfer.bytes
      : new Uint8Array(transfer.way === "in" ? transfer.lengthMax : 0);
    const ask = NVME_PASSTHRU_CMD.encode({
      opcode: command.opcode,
      nsid: command.namespace ??
        (command.admin && command.cdw10 !== 0 ? 0 : this.#namespace),
      addr: data.length === 0 ? 0n : addressOf(data),
      data_len: data.length,
      cdw10: command.cdw10,
      cdw11: command.cdw11,
      timeout_ms: timeoutMs,
    });
    const call = command.admin ? HERE.NVME_IOCTL_ADMIN_CMD : HERE.NVME_IOCTL_IO_CMD;
    const status = this.#libc.ioctl(this.#fd, BigInt(call), ask);
    return status < 0 ? { errno: errno() } : { status, data };
  }

  close(): void {
    this.#libc.close(this.#fd);
  }
}

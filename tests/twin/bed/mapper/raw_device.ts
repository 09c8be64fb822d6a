/** A real block device below the mappings, which is open exclusively, as the kernel would have it. @module */
import { HERE } from "../../../../mod/host/ffi/abi.ts";
import { cString, openLibc } from "../../../../mod/host/ffi/libc.ts";
import { linkAt } from "../../../../mod/host/linux/fs/files.ts";
import { type Blocks, KernelError, SECTOR } from "./blocks.ts";

const TRANSFER = { parameters: ["i32", "buffer", "usize", "usize"], result: "isize" } as const;
const LIBC = openLibc({
  open: { parameters: ["buffer", "i32"], result: "i32" },
  pread: TRANSFER,
  pwrite: TRANSFER,
  fsync: { parameters: ["i32"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
});

export class RawDevice implements Blocks {
  readonly #descriptor: number;
  readonly #sysfs: string;

  /** Throws if the device is mounted, or mapped by another host. */
  constructor(number: number) {
    this.#sysfs = `/sys/dev/block/${formatDeviceNumber(number)}`;
    const name = linkAt(this.#sysfs)?.split("/").at(-1);
    if (name === undefined) throw new KernelError("ENXIO");
    const flags = HERE.O_RDWR | HERE.O_EXCL | HERE.O_CLOEXEC;
    this.#descriptor = LIBC.open(cString(`/dev/${name}`), flags);
    if (this.#descriptor < 0) throw new KernelError("EBUSY");
  }

  get bytes(): number {
    return Number(Deno.readTextFileSync(`${this.#sysfs}/size`)) * SECTOR;
  }

  read(offset: number, into: Uint8Array): void {
    this.#transfer(LIBC.pread, offset, into);
  }

  write(offset: number, data: Uint8Array): void {
    this.#transfer(LIBC.pwrite, offset, data);
  }

  /** This machine's cache outlives a host's power cut. */
  flush(): void {}

  close(): void {
    LIBC.fsync(this.#descriptor);
    LIBC.close(this.#descriptor);
  }

  #transfer(call: typeof LIBC.pread, offset: number, buffer: Uint8Array): void {
    const length = BigInt(buffer.length);
    const moved = call(this.#descriptor, buffer as Uint8Array<ArrayBuffer>, length, BigInt(offset));
    if (moved !== length) throw new KernelError("EIO");
  }
}

export function formatDeviceNumber(number: number): string {
  return `${number >> 8 & 0xfff}:${number & 0xff | number >> 12 & 0xfff00}`;
}

/** Returns null unless the text has the form `MAJOR:MINOR`. */
export function parseDeviceNumber(text: string): number | null {
  if (!/^\d+:\d+$/.test(text)) return null;
  const [major = 0, minor = 0] = text.split(":").map(Number);
  return minor & 0xff | major << 8 | (minor & 0xfff00) << 12;
}

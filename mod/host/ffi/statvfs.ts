/**
 * The size and free space of a file system: statvfs(3). The runtime has this call only in
 * `node:fs`, which takes 5 MiB of memory in each thread that imports it.
 *
 * @module
 */
import { cString, openLibc } from "./libc.ts";
import { CStruct } from "./struct.ts";

/** The beginning of `struct statvfs`, which is the same in glibc and musl. */
export const STATVFS = new CStruct({
  ...{ f_bsize: "u64", f_frsize: "u64", f_blocks: "u64", f_bfree: "u64", f_bavail: "u64" },
  ...{ f_files: "u64", f_ffree: "u64" },
});
/** The size of the whole `struct statvfs`, in bytes. */
export const STATVFS_BYTES = 112;

const SYMBOLS = {
  // int statvfs(const char *path, struct statvfs *buf);
  statvfs: { parameters: ["buffer", "buffer"], result: "i32" },
  // Runs statvfs(3) on a separate thread, so that a hung disk does not block the caller.
  statvfsLater: {
    name: "statvfs",
    parameters: ["buffer", "buffer"],
    result: "i32",
    nonblocking: true,
  },
} as const satisfies Deno.ForeignLibraryInterface;

/** The capacity of a file system, and how much of it is free. */
export interface Capacity {
  readonly bytes: number;
  readonly freeBytes: number;
  /** Like `freeBytes`, without the blocks that are reserved for root. */
  readonly availableBytes: number;
  /** Total number of inodes; 0 if the file system has no fixed number. */
  readonly inodes: number;
  readonly freeInodes: number;
}

let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

/** Returns the capacity of the file system that contains `path`; null if that fails. */
export function capacitySync(path: string): Capacity | null {
  const result = new Uint8Array(STATVFS_BYTES);
  return decode((library ??= openLibc(SYMBOLS)).statvfs(cString(path), result), result);
}

/** Like {@link capacitySync}, without blocking this thread. */
export async function capacity(path: string): Promise<Capacity | null> {
  // The buffers must stay referenced until the call has returned.
  const buffers = [cString(path), new Uint8Array(STATVFS_BYTES)] as const;
  return decode(await (library ??= openLibc(SYMBOLS)).statvfsLater(...buffers), buffers[1]);
}

function decode(code: number, result: Uint8Array): Capacity | null {
  if (code !== 0) return null;
  const field = (name: keyof typeof STATVFS.offsets) => Number(STATVFS.get(result, name));
  const blockBytes = field("f_frsize");
  return {
    bytes: field("f_blocks") * blockBytes,
    freeBytes: field("f_bfree") * blockBytes,
    availableBytes: field("f_bavail") * blockBytes,
    inodes: field("f_files"),
    freeInodes: field("f_ffree"),
  };
}

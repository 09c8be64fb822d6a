/**
 * Identifies a file with statx(2). Unlike the runtime's stat, this keeps all bits of the inode
 * number, and does not ask a file server, which may be dead.
 *
 * @module
 */
import { HERE } from "./abi.ts";
import { cString, openLibc } from "./libc.ts";

const { AT_FDCWD, AT_NO_AUTOMOUNT, AT_SYMLINK_NOFOLLOW, S_IFMT, S_IFDIR, S_IFREG } = HERE;
const AT_STATX_DONT_SYNC = 0x4000;
const STATX_TYPE_NLINK_INO = 0x105;
const STATX_CTIME = 0x80;
/** `struct statx` has the same layout on all architectures. */
const STATX_BYTES = 256;
const OFFSETS = { links: 16, mode: 28, inode: 32, ctime: 96, special: 128, device: 136 } as const;
const S_IFBLK = 0o060000;

const SYMBOLS = {
  // int statx(int dirfd, const char *path, int flags, unsigned int mask, struct statx *buf);
  statx: { parameters: ["i32", "buffer", "i32", "u32", "buffer"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

export interface Inode {
  /** `DEVICE:INODE`, as find(1) prints `%D:%i`. */
  readonly id: string;
  readonly type: "directory" | "file" | "other";
  /** How many names it has; none if it has been deleted. */
  readonly names: number;
  /** The number of the device, if the file is the node of a block device. */
  readonly blockDevice?: number;
}

const bytes = new Uint8Array(STATX_BYTES);
const view = new DataView(bytes.buffer);
let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

/** Follows links, also those in /proc. Returns null if the file is gone or out of reach. */
export function identifyFile(path: string): Inode | null {
  const flags = AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
  const { statx } = library ??= openLibc(SYMBOLS);
  if (statx(AT_FDCWD, cString(path), flags, STATX_TYPE_NLINK_INO, bytes) !== 0) return null;
  const links = view.getUint32(OFFSETS.links, true);
  const format = view.getUint16(OFFSETS.mode, true) & S_IFMT;
  const inode: Inode = {
    id: `${readDevice(OFFSETS.device)}:${view.getBigUint64(OFFSETS.inode, true)}`,
    type: format === S_IFDIR ? "directory" : format === S_IFREG ? "file" : "other",
    names: format === S_IFDIR ? Math.min(1, links) : links,
  };
  if (format !== S_IFBLK) return inode;
  return { ...inode, blockDevice: Number(readDevice(OFFSETS.special)) };
}

function readDevice(at: number): bigint {
  return makeDevice(BigInt(view.getUint32(at, true)), BigInt(view.getUint32(at + 4, true)));
}

/**
 * Returns the time of a file's last change, or null if the file is gone. The runtime's stat cuts that
 * time to whole seconds, so it cannot tell the order of two changes within one.
 */
export function readChangeTime(path: string): Date | null {
  const flags = AT_NO_AUTOMOUNT | AT_SYMLINK_NOFOLLOW;
  const { statx } = library ??= openLibc(SYMBOLS);
  if (statx(AT_FDCWD, cString(path), flags, STATX_CTIME, bytes) !== 0) return null;

  const seconds = Number(view.getBigInt64(OFFSETS.ctime, true));
  const nanoseconds = view.getUint32(OFFSETS.ctime + 8, true);
  return new Date(seconds * 1000 + Math.floor(nanoseconds / 1e6));
}

/** makedev(3), for the 12 bits that the kernel's major numbers have. */
export function makeDevice(major: bigint, minor: bigint): bigint {
  return (minor & 0xffn) | (major << 8n) | ((minor & ~0xffn) << 12n);
}

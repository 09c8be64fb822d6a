/**
 * FUSE protocol constants, as in linux/fuse.h (7.31 and newer; sizes in bytes). Errors are in
 * `errno.ts`.
 *
 * @module
 */

/** FUSE_KERNEL_VERSION: the only major version there is. */
export const MAJOR = 7;
/**
 * The oldest supported minor version, that of Linux 5.4. The structures here do not fit older
 * kernels.
 */
export const MINOR_MIN = 31;
/** FUSE_KERNEL_MINOR_VERSION in the linux/fuse.h that these constants were taken from. */
export const MINOR = 38;

/**
 * Size of struct fuse_in_header: u32 len, opcode; u64 unique, nodeid; u32 uid, gid, pid; u16
 * extlen, padding.
 */
export const IN_HEADER_BYTES = 40;
/** Size of struct fuse_out_header: u32 len; i32 error; u64 unique. */
export const OUT_HEADER_BYTES = 16;
/** Size of struct fuse_entry_out: 40 bytes and a fuse_attr. */
export const ENTRY_OUT_BYTES = 128;
/** Size of struct fuse_dirent, without the name. */
export const DIRENT_BYTES = 24;

/** max_pages in INIT: the most that Linux allows by default. */
export const PAGES_MAX = 256;
/** Maximum size of one WRITE or READ: 256 pages of 4096 bytes, one MiB. */
export const TRANSFER_BYTES_MAX = PAGES_MAX * 4096;

/** enum fuse_opcode: the opcodes that are supported here. */
export const OPCODE = {
  lookup: 1,
  forget: 2,
  getattr: 3,
  setattr: 4,
  readlink: 5,
  symlink: 6,
  mknod: 8,
  mkdir: 9,
  unlink: 10,
  rmdir: 11,
  rename: 12,
  link: 13,
  open: 14,
  read: 15,
  write: 16,
  statfs: 17,
  release: 18,
  fsync: 20,
  setxattr: 21,
  getxattr: 22,
  listxattr: 23,
  removexattr: 24,
  flush: 25,
  init: 26,
  opendir: 27,
  readdir: 28,
  releasedir: 29,
  fsyncdir: 30,
  getlk: 31,
  setlk: 32,
  setlkw: 33,
  access: 34,
  create: 35,
  interrupt: 36,
  destroy: 38,
  /** The kernel's answer to FUSE_NOTIFY_RETRIEVE, which pentad never sends. It gets no reply. */
  notifyReply: 41,
  batchForget: 42,
  fallocate: 43,
  readdirplus: 44,
  rename2: 45,
} as const;

/** enum fuse_notify_code: the notices that are used here. */
export const NOTICE = { inode: 2, entry: 3, delete: 6 } as const;

/** FATTR_*: which members of fuse_setattr_in are valid. */
export const FATTR = {
  mode: 1 << 0,
  uid: 1 << 1,
  gid: 1 << 2,
  size: 1 << 3,
  atime: 1 << 4,
  mtime: 1 << 5,
  handle: 1 << 6,
  atimeNow: 1 << 7,
  mtimeNow: 1 << 8,
  lockOwner: 1 << 9,
} as const;

/** FOPEN_*: flags in the reply to OPEN and OPENDIR. */
export const FOPEN = { directIo: 1 << 0, keepCache: 1 << 1, cacheDir: 1 << 3 } as const;

/** FUSE_GETATTR_FH: the GETATTR request contains a valid file handle. */
export const GETATTR_HANDLE = 1;
/** FUSE_READ_LOCKOWNER and FUSE_WRITE_LOCKOWNER: the lock owner is valid. */
export const LOCKOWNER = 2;
/** FUSE_RELEASE_FLOCK_UNLOCK: the flock(2) lock must be released too. */
export const RELEASE_FLOCK_UNLOCK = 2;
/** FUSE_LK_FLOCK: the request concerns a flock(2) lock, not an fcntl(2) lock. */
export const LOCK_FLOCK = 1;

/** RENAME_* of renameat2(2); RENAME_WHITEOUT (4) is refused. */
export const RENAME = { noReplace: 1, exchange: 2 } as const;

/** Flags of open(2), which are the same on x86-64 and arm64 (asm-generic/fcntl.h). */
export const OPEN = {
  accessMode: 0o3,
  readOnly: 0o0,
  writeOnly: 0o1,
  exclusive: 0o200,
  truncate: 0o1000,
  append: 0o2000,
  /** O_DSYNC, a part of O_SYNC. */
  dataSync: 0o10000,
} as const;

/** F_RDLCK, F_WRLCK, F_UNLCK of fcntl(2), indexed by their numbers. */
export const LOCK_KINDS = ["read", "write", "unlock"] as const;

/** File types: the S_IFMT bits of inode(7), and DT_* of readdir(3). */
export const FILE_TYPES = {
  file: { mode: 0o100000, entry: 8 },
  directory: { mode: 0o040000, entry: 4 },
  link: { mode: 0o120000, entry: 10 },
} as const;
/** The permission bits, including setuid, setgid and sticky. */
export const PERMISSION_BITS = 0o7777;

/** INIT flags (FUSE_*); bits 32 and above are sent in flags2. */
export const INIT = {
  asyncRead: 1n << 0n,
  posixLocks: 1n << 1n,
  /** The kernel passes O_TRUNC with OPEN, so that opening a file to overwrite it is one request. */
  atomicTruncate: 1n << 3n,
  bigWrites: 1n << 5n,
  flockLocks: 1n << 10n,
  /** The kernel drops the cached pages of a file when its size or mtime changes. */
  autoInvalidateData: 1n << 12n,
  readdirplus: 1n << 13n,
  /**
   * The kernel sends READDIRPLUS only if the program that lists a directory also stats its files.
   */
  readdirplusAuto: 1n << 14n,
  parallelDirectories: 1n << 18n,
  /** No file in the mount is ever setuid, so the kernel need not check that before each write. */
  handleKillPrivileges: 1n << 19n,
  /**
   * After the connection is aborted, reading the FUSE device returns ECONNABORTED instead of
   * ENODEV.
   */
  abortError: 1n << 21n,
  maxPages: 1n << 22n,
  cacheSymlinks: 1n << 23n,
  handleKillPrivilegesV2: 1n << 28n,
  /** FUSE_INIT_EXT: the flags2 field is valid. */
  extended: 1n << 30n,
} as const;

/** Size of a directory entry in bytes, padded to a multiple of 8 (FUSE_REC_ALIGN). */
export function direntBytes(nameBytes: number, plus: boolean): number {
  const whole = (plus ? ENTRY_OUT_BYTES : 0) + DIRENT_BYTES + nameBytes;
  return Math.ceil(whole / 8) * 8;
}

/**
 * The kernel's requests and the replies to them, in decoded form. These types are the interface
 * between the FUSE codec and the file system implementation. Only the codec knows the protocol's
 * numeric constants (linux/fuse.h).
 *
 * @module
 */

/** The process that sent a request. */
export interface Caller {
  readonly uid: number;
  readonly gid: number;
  /** Process ID; 0 if the process is in another PID namespace. */
  readonly pid: number;
}

/** A locked byte range; `end` is inclusive, and 2 ** 63 − 1 means "to the end of the file". */
export interface LockRange {
  readonly kind: "read" | "write" | "unlock";
  readonly start: bigint;
  readonly end: bigint;
  readonly pid: number;
}

/** What SETATTR sets; absent fields stay as they are. Times are whole seconds since 1970. */
export interface SetAttributes {
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly size?: number;
  readonly mtime?: number | "now";
  readonly atime?: number | "now";
}

/** How a file is opened: the flags of open(2), without those that only concern the kernel. */
export interface OpenFlags {
  readonly read: boolean;
  readonly write: boolean;
  readonly truncate: boolean;
  readonly append: boolean;
  /** With CREATE: the file must not exist. */
  readonly exclusive: boolean;
}

/**
 * One FUSE call and its arguments. The `node` of the request is the inode concerned, or the
 * directory that contains `name`.
 */
export type FuseCall =
  | {
    readonly call: "init";
    readonly major: number;
    readonly minor: number;
    readonly flags: bigint;
    readonly maxReadahead: number;
  }
  | { readonly call: "destroy" }
  | { readonly call: "lookup"; readonly name: string }
  /** The kernel expects no reply to this call. */
  | {
    readonly call: "forget";
    readonly forgets: readonly { readonly node: number; readonly count: number }[];
  }
  | { readonly call: "getattr"; readonly handle: number | null }
  | {
    readonly call: "setattr";
    readonly handle: number | null;
    readonly set: SetAttributes;
    /** The lock owner ID of the process that is changing the file's size. */
    readonly owner?: bigint;
  }
  | { readonly call: "readlink" }
  | { readonly call: "symlink"; readonly name: string; readonly target: string }
  | { readonly call: "mknod"; readonly name: string; readonly mode: number }
  | { readonly call: "mkdir"; readonly name: string; readonly mode: number }
  | { readonly call: "unlink" | "rmdir"; readonly name: string }
  | {
    readonly call: "rename";
    readonly name: string;
    readonly directory: number;
    readonly to: string;
    readonly noReplace: boolean;
    readonly exchange: boolean;
  }
  | { readonly call: "link"; readonly target: number; readonly name: string }
  | { readonly call: "open"; readonly flags: OpenFlags }
  | {
    readonly call: "create";
    readonly name: string;
    readonly flags: OpenFlags;
    readonly mode: number;
  }
  | {
    readonly call: "read";
    readonly handle: number;
    readonly offset: number;
    readonly size: number;
    /** The process's lock owner; absent if the kernel does not report it. */
    readonly owner?: bigint;
  }
  | {
    readonly call: "write";
    readonly handle: number;
    readonly offset: number;
    readonly data: Uint8Array;
    /** The process's lock owner; absent if the kernel does not report it. */
    readonly owner?: bigint;
    /** O_SYNC, O_DSYNC or RWF_DSYNC: the write must be committed before it is answered. */
    readonly sync?: true;
  }
  | { readonly call: "statfs" }
  /**
   * One descriptor of an open file was closed; there may be others. `owner` is the process's lock
   * owner.
   */
  | { readonly call: "flush"; readonly handle: number; readonly owner: bigint }
  /**
   * The last descriptor was closed. `flockOwner` is the owner of a flock(2) lock that must be
   * released too; null if there is none.
   */
  | { readonly call: "release"; readonly handle: number; readonly flockOwner: bigint | null }
  | { readonly call: "fsync" | "fsyncdir"; readonly handle: number }
  | { readonly call: "opendir" }
  | {
    readonly call: "readdir";
    readonly handle: number;
    readonly offset: number;
    readonly size: number;
    readonly plus: boolean;
  }
  | { readonly call: "releasedir"; readonly handle: number }
  | { readonly call: "access"; readonly mask: number }
  | {
    readonly call: "getlk";
    readonly handle: number;
    readonly owner: bigint;
    readonly range: LockRange;
  }
  | {
    readonly call: "setlk";
    readonly handle: number;
    readonly owner: bigint;
    readonly range: LockRange;
    readonly flock: boolean;
    readonly wait: boolean;
  }
  | {
    readonly call: "fallocate";
    readonly handle: number;
    readonly offset: number;
    readonly length: number;
    readonly mode: number;
  }
  /**
   * A signal interrupted the caller of the request `target`. The kernel expects no reply to this
   * call.
   */
  | { readonly call: "interrupt"; readonly target: number }
  | { readonly call: "setxattr" | "getxattr" | "listxattr" | "removexattr" }
  /** Any other opcode: answered with ENOSYS, and the kernel does not ask again. */
  | { readonly call: "unsupported"; readonly opcode: number }
  /** Malformed bytes, or a name that is not UTF-8 (EILSEQ): answered with that error. */
  | { readonly call: "malformed"; readonly errno: Errno };

/** A kernel request. */
export type FuseRequest = FuseCall & {
  /** Number that identifies the request; the reply echoes it. */
  readonly unique: number;
  /** Inode number; the root is 1. */
  readonly node: number;
  readonly caller: Caller;
};

/** A request of the kind `Call`. */
export type RequestOf<Call extends FuseCall["call"]> = Extract<
  FuseRequest,
  { readonly call: Call }
>;

/** What stat(2) shows. */
export interface Attributes {
  readonly node: number;
  readonly kind: "file" | "directory" | "link";
  /** Permission bits only. */
  readonly mode: number;
  readonly size: number;
  readonly links: number;
  readonly uid: number;
  readonly gid: number;
  /** Modification time, in seconds since 1970; atime and ctime are the same. */
  readonly mtime: number;
  /**
   * How long the kernel may cache these attributes, in milliseconds; the mount can invalidate them
   * earlier.
   */
  readonly validMs: number;
}

/** One name in a directory. */
export interface DirectoryEntry {
  readonly name: string;
  readonly attributes: Attributes;
  /** Offset at which the next READDIR continues after this entry. */
  readonly next: number;
}

/** Errors by their C names; only the codec maps them to numbers. */
export type Errno =
  | "EPERM"
  | "ENOENT"
  | "EINTR"
  | "EIO"
  | "EBADF"
  | "EAGAIN"
  | "EACCES"
  | "EBUSY"
  | "EEXIST"
  | "EXDEV"
  | "ENOTDIR"
  | "EISDIR"
  | "EINVAL"
  | "EFBIG"
  | "ENOSPC"
  | "EROFS"
  | "ENAMETOOLONG"
  | "ENOSYS"
  | "ENOTEMPTY"
  | "EPROTO"
  | "EILSEQ"
  | "EOPNOTSUPP"
  | "ESTALE"
  | "EDEADLK"
  | "ENOLCK"
  | "ETIMEDOUT";

/** The reply to one request. */
export type FuseReply =
  | { readonly reply: "error"; readonly errno: Errno }
  | { readonly reply: "ok" }
  /**
   * With `posixLocks`, the kernel forwards fcntl(2) locks to the mount as GETLK and SETLK. With
   * `flockLocks`, it also forwards flock(2) locks.
   */
  | { readonly reply: "init"; readonly posixLocks?: boolean; readonly flockLocks?: boolean }
  | { readonly reply: "entry"; readonly attributes: Attributes }
  /** LOOKUP of a name that does not exist, and how long the kernel may cache that. */
  | { readonly reply: "absent"; readonly validMs: number }
  | { readonly reply: "attributes"; readonly attributes: Attributes }
  | { readonly reply: "data"; readonly data: Uint8Array }
  | {
    readonly reply: "opened";
    readonly handle: number;
    readonly direct: boolean;
    readonly keepCache: boolean;
  }
  | {
    readonly reply: "created";
    readonly attributes: Attributes;
    readonly handle: number;
    /** True if reads and writes bypass the kernel's page cache; the default is false. */
    readonly direct?: boolean;
  }
  | { readonly reply: "written"; readonly size: number }
  /** The reply to READDIR: as many entries as fit into the requested size. */
  | { readonly reply: "directory"; readonly entries: readonly DirectoryEntry[] }
  | {
    readonly reply: "statfs";
    readonly blocks: number;
    readonly free: number;
    readonly files: number;
    readonly filesFree: number;
    readonly blockSize: number;
    readonly nameMax: number;
  }
  | { readonly reply: "lock"; readonly range: LockRange };

/** Notices that make the kernel drop what it has cached. */
export type FuseNotice =
  | { readonly notice: "inode"; readonly node: number }
  | { readonly notice: "entry"; readonly directory: number; readonly name: string }
  /** Invalidates a cached directory entry, and also reports the deletion to inotify(7) watchers. */
  | {
    readonly notice: "delete";
    readonly directory: number;
    readonly child: number;
    readonly name: string;
  };

/** How file locks are encoded in log entries, in snapshots and in the database. @module */
import { Writer } from "../../base/codec/bytes.ts";
import {
  bool,
  bytes,
  choice,
  decode,
  encode,
  hex,
  type Infer,
  list,
  type Schema,
  struct,
  u16,
  u32,
  u64,
} from "../../base/codec/schema.ts";

/** Offset of the last possible byte of a file, as in fcntl(2). */
export const OFFSET_MAX = 2n ** 63n - 1n;
/** Maximum number of commands in one log entry. */
export const COMMANDS_MAX = 64;
/** Maximum number of locks on one inode. */
export const LOCKS_PER_FILE_MAX = 1024;
/** Maximum number of locks per node, so that a node that takes too many affects only itself. */
export const LOCKS_PER_NODE_MAX = 1024;
/**
 * Maximum number of nodes that the lock table tracks; it tracks every member that has ever locked a
 * file.
 */
export const INCARNATIONS_MAX = 4096;
/** Maximum size in bytes of the locks of one inode, or of all lock sessions. */
export const LOCKS_BYTES_MAX = 128 * 1024;
/** The all-zero session id, which stands for a node that has never locked a file. */
export const NO_INCARNATION = "0".repeat(16);

/**
 * A 64-bit integer as a bigint, because a number holds only 53 bits: owners are hashes computed by
 * the kernel, and ranges end at {@link OFFSET_MAX}.
 */
const wide: Schema<bigint> = {
  shape: { is: "hex", length: 8 },
  write(writer, value) {
    writer.u32(Number(value >> 32n)).u32(Number(value & 0xffff_ffffn));
  },
  read(reader) {
    const high = BigInt(reader.u32());
    return high << 32n | BigInt(reader.u32());
  },
};

const TYPE = choice(["posix", "flock"]);

const COMMAND = struct({
  type: TYPE,
  kind: choice(["read", "write", "unlock"]),
  ino: u64,
  owner: wide,
  start: wide,
  end: wide,
  pid: u32,
});

/**
 * A log entry with file lock commands from one node; they are applied in order, in one step.
 */
export const LOCKS_ENTRY = struct({
  node: u16,
  incarnation: hex(8),
  /**
   * The id of the sender's previous lock session (a node starts a new one with each mount). A log
   * entry that begins a session is ignored unless the lock table still lists this id for the
   * sender.
   */
  before: hex(8),
  /**
   * Sequence number of the log entry within its sender's session, used to ignore duplicates.
   */
  seq: u64,
  commands: list(COMMAND, COMMANDS_MAX),
});

/**
 * Releases all file locks that a node took during one mount. The leader writes this entry when it
 * knows that the node can no longer write anything under those locks.
 */
export const RELEASE_ENTRY = struct({ node: u16, incarnation: hex(8) });

const LOCK = struct({
  node: u16,
  type: TYPE,
  kind: choice(["read", "write"]),
  owner: wide,
  start: wide,
  end: wide,
  pid: u32,
});
const LOCKS = list(LOCK, LOCKS_PER_FILE_MAX);
const LIVES = list(
  struct({ node: u16, incarnation: hex(8), seq: u64, gone: bool }),
  INCARNATIONS_MAX,
);

/**
 * The locks of one inode, as they are stored in the database and in a snapshot. The key is the
 * inode number, and the body is empty if there are no locks. Key 0 is special: it holds the list of
 * the nodes' lock sessions (one per mount).
 */
export const STORED_LOCKS = struct({ key: u64, body: bytes(LOCKS_BYTES_MAX) });

/**
 * Locks or unlocks a byte range of a file for one owner on the node that sent the entry, or changes
 * the kind of the lock. `end` is inclusive.
 */
export type LockCommand = Infer<typeof COMMAND>;
/** A log entry that contains lock commands from one lock session. */
export type LocksEntry = Infer<typeof LOCKS_ENTRY>;
/** One locked range. */
export type Lock = Infer<typeof LOCK>;
/**
 * A node's lock session: it begins with a mount, and the node's file locks belong to it. If `gone`
 * is true, the session has ended and its lock commands are ignored.
 */
export type Incarnation = Infer<typeof LIVES>[number];

/** Encodes the locks of one inode; empty if there are none. */
export function encodeLocks(locks: readonly Lock[]): Uint8Array {
  return locks.length === 0 ? new Uint8Array(0) : encode(LOCKS, locks);
}

/** Decodes the locks of one inode; null if the bytes are invalid. */
export function decodeLocks(body: Uint8Array): readonly Lock[] | null {
  return body.length === 0 ? [] : decode(LOCKS, body);
}

/** Encodes the list of the nodes' lock sessions (one per mount). */
export function encodeLives(lives: readonly Incarnation[]): Uint8Array {
  return encode(LIVES, lives);
}

/** Decodes the list of the nodes' lock sessions (one per mount); null if it is invalid. */
export function decodeIncarnations(body: Uint8Array): readonly Incarnation[] | null {
  return body.length === 0 ? [] : decode(LIVES, body);
}

/** Serializes changed parts of the lock table for the rolling CRC of the replicated state. */
export function bytesOfStored(stored: readonly Infer<typeof STORED_LOCKS>[]): Uint8Array {
  const writer = new Writer();
  for (const each of stored) STORED_LOCKS.write(writer, each);
  return writer.finish();
}

/**
 * What is wrong with a decoded entry of lock commands, as a message fragment; null if nothing is.
 */
export function locksFault({ incarnation, seq, commands }: LocksEntry): string | null {
  if (incarnation === NO_INCARNATION) return "the incarnation is missing";
  if (seq < 1) return "the sequence number is invalid";
  const bad = commands.some(({ ino, start, end }) => ino < 1 || start > end || end > OFFSET_MAX);
  return bad ? "a range is invalid" : null;
}

/** Messages between the replicas, and the content of log entries. @module */
import { CLUSTER_SPEC, type ClusterSpec, LINKS_MAX } from "../../base/cluster/cluster.ts";
import { MEMBERS_MAX } from "../../base/id.ts";
import { Writer } from "../../base/codec/bytes.ts";
import {
  bool,
  bytes,
  choice,
  decode,
  encode,
  encoded,
  f64,
  hex,
  type Infer,
  list,
  option,
  type Schema,
  struct,
  text,
  u16,
  u32,
  u64,
  union,
} from "../../base/codec/schema.ts";
import { MESSAGE_SLABS, Slabs } from "../../base/codec/slabs.ts";
import { PROFILE_NAMES } from "../../base/timing.ts";
import type { Operation, Transaction } from "../../streams.ts";
import { LOG_SHOWN_MAX, LOG_TEXT_MAX } from "../fuse/limits.ts";
import { LOCKS_ENTRY, type LocksEntry, RELEASE_ENTRY, STORED_LOCKS } from "./locks.ts";

/** Maximum size of one file, in bytes. */
export const FILE_BYTES_MAX = 1024 * 1024;
/** Maximum length of a path, in bytes. */
export const PATH_BYTES_MAX = 4096;
/** Maximum number of operations in one transaction. */
export const OPERATIONS_MAX = 1024;
/**
 * Maximum number of ranges that one patch writes. The limit ensures that the transaction made from
 * the patch never has too many operations, whatever the file contains when the patch is applied.
 */
const PATCH_WRITES_MAX = OPERATIONS_MAX / 2;
/** Maximum size of one encoded log entry, in bytes: a whole file, and room for the other fields. */
export const ENTRY_BYTES_MAX = FILE_BYTES_MAX + 128 * 1024;
/**
 * Maximum size of the log entries in one Raft append message, in bytes; a longer entry is sent
 * alone.
 */
export const APPEND_BYTES_MAX = 256 * 1024;
/** Maximum length in bytes of the clause that says why a transaction was refused. */
export const WHY_BYTES_MAX = 1000;
/**
 * Maximum size of one chunk of a snapshot, in bytes; an item (a row, for example) that exceeds the
 * normal chunk size is sent in a chunk of its own.
 */
export const CHUNK_BYTES_MAX = 512 * 1024;
/** Maximum number of items (rows, for example) in one snapshot chunk. */
export const PARTS_MAX = 16_384;
/**
 * Maximum number of message formats that a node may list when it tells a peer which newer formats
 * it can read.
 */
const FORMS_MAX = 64;
/** Maximum number of log entries in one Raft append message. */
export const APPEND_ENTRIES_MAX = 1024;

const PATH = text(PATH_BYTES_MAX);

const OPERATION = union({
  create: [1, struct({ path: PATH })],
  write: [2, struct({ path: PATH, offset: u32, data: bytes(FILE_BYTES_MAX) })],
  truncate: [3, struct({ path: PATH, size: u32 })],
  rename: [4, struct({ path: PATH, to: PATH })],
  remove: [5, struct({ path: PATH })],
  mkdir: [6, struct({ path: PATH })],
  rmdir: [7, struct({ path: PATH })],
  utime: [8, struct({ path: PATH, mtime: u64 })],
}, "op") as unknown as Schema<Operation>;

/** The fields of a transaction, in their order on the wire. */
export const TRANSACTION_FIELDS = {
  request: hex(8),
  base: u64,
  expect: list(struct({ path: PATH, version: u64 }), OPERATIONS_MAX),
  operations: list(OPERATION, OPERATIONS_MAX),
  author: text(255),
  reason: text(1000),
  time: u64,
};
const TRANSACTION = struct(TRANSACTION_FIELDS);

/** A transaction whose operations the leader computes from a patch (`state/patch.ts`). */
const PATCHED = struct({
  request: hex(8),
  base: u64,
  patch: struct({
    ino: u64,
    seen: struct({ path: PATH, version: u64, length: u32 }),
    keep: option(u32),
    size: option(u32),
    writes: list(struct({ offset: u32, data: bytes(FILE_BYTES_MAX) }), PATCH_WRITES_MAX),
    tail: bytes(FILE_BYTES_MAX),
    mtime: option(u64),
    incarnation: option(hex(8)),
  }),
  author: text(255),
  reason: text(1000),
  time: u64,
});

const SPEC_TAG = 2;
const FORCED_TAG = 3;
const ENTRY = union({
  noop: [0, struct({})],
  /** `writer` is the node whose client proposed the transaction. */
  transaction: [1, struct({ writer: u16, transaction: TRANSACTION })],
  /** `highest` is the highest node id ever assigned; ids are never reused. */
  spec: [SPEC_TAG, struct({ spec: CLUSTER_SPEC, highest: u16 })],
  /** An administrator has forced one voter to become the sole member (`raft/force_single.ts`). */
  forced: [
    FORCED_TAG,
    struct({
      spec: CLUSTER_SPEC,
      highest: u16,
      writer: u16,
      /** The members that the new cluster spec removes; they may still run resources. */
      out: list(struct({ id: u16, name: text(63) }), MEMBERS_MAX),
      request: hex(8),
      author: text(255),
      reason: text(1000),
      time: u64,
    }),
  ],
  locks: [4, LOCKS_ENTRY],
  "locks-release": [5, RELEASE_ENTRY],
});

/**
 * A cluster spec that one node adopted without a majority, the members that it removed, and the
 * administrator who asked for it.
 */
export interface ForcedEntry {
  readonly kind: "forced";
  readonly spec: ClusterSpec;
  readonly highest: number;
  readonly writer: number;
  readonly out: readonly { readonly id: number; readonly name: string }[];
  readonly request: string;
  readonly author: string;
  readonly reason: string;
  readonly time: number;
}

/** A decoded log entry. */
export type Entry =
  | { readonly kind: "noop" }
  | { readonly kind: "transaction"; readonly writer: number; readonly transaction: Transaction }
  | { readonly kind: "spec"; readonly spec: ClusterSpec; readonly highest: number }
  | ForcedEntry
  | { readonly kind: "locks" } & LocksEntry
  | { readonly kind: "locks-release"; readonly node: number; readonly incarnation: string };

const CHANGE = union({
  "add-learner": [
    1,
    struct({ name: text(63), links: list(text(255), LINKS_MAX), peer: text(255) }),
  ],
  promote: [2, struct({ node: u16 })],
  remove: [3, struct({ node: u16 })],
  profile: [4, struct({ profile: choice(PROFILE_NAMES) })],
  witness: [5, struct({ disk: option(hex(16)) })],
  rename: [6, struct({ node: u16, name: text(63) })],
  readdress: [7, struct({ node: u16, links: list(text(255), LINKS_MAX), peer: text(255) })],
});

/** One entry of `.clusterlog`. */
const LOG_ENTRY = struct({
  uid: u64,
  time: u64,
  pri: u16,
  tag: text(63),
  pid: u32,
  node: text(63),
  user: text(63),
  msg: text(LOG_TEXT_MAX),
});

/** A message between replicas. */
export const MESSAGE = union({
  append: [
    1,
    struct({
      term: u64,
      prevIndex: u64,
      prevTerm: u64,
      entries: list(
        struct({ term: u64, body: encoded(ENTRY as Schema<unknown>, ENTRY_BYTES_MAX) }),
        APPEND_ENTRIES_MAX,
      ),
      commit: u64,
      /**
       * Number of the round in which the leader confirms that it still leads before it serves reads
       * (Raft's ReadIndex); the reply echoes it.
       */
      round: u64,
    }),
  ],
  "append-reply": [
    2,
    struct({
      term: u64,
      ok: bool,
      /**
       * If `ok` is true, the sender's log is durable up to this index; otherwise the leader should
       * continue from this index.
       */
      index: u64,
      /** Cumulative CRC of all log entries up to and including `index`. */
      chain: u32,
      applied: u64,
      /** Rolling CRC of all changes to the state, at index `applied`. */
      state: u32,
      /** Hash of the content of the tree and of the file locks, at index `applied`. */
      content: u32,
      round: u64,
      /** True if the sender was found to differ from its peers, and is waiting to be rebuilt. */
      diverged: bool,
    }),
  ],
  /**
   * Asks for the receiver's vote or, with `pre`, only whether it would vote. `transfer` is set if
   * the leader itself wants the sender to take over.
   */
  vote: [
    3,
    struct({ term: u64, pre: bool, transfer: bool, lastIndex: u64, lastTerm: u64 }),
  ],
  "vote-reply": [4, struct({ term: u64, pre: bool, granted: bool })],
  forward: [
    5,
    struct({
      id: u64,
      ask: union({
        propose: [1, struct({ transaction: TRANSACTION })],
        change: [2, struct({ change: CHANGE })],
        barrier: [3, struct({})],
        transfer: [4, struct({ to: option(u16) })],
        /**
         * Asks the leader to apply a patch to a file. Older versions cannot read this request, so
         * it is sent only to a leader that has announced support for it (`state/dialect.ts`).
         */
        patch: [5, PATCHED],
      }),
    }),
  ],
  "forward-reply": [
    6,
    struct({
      id: u64,
      answer: union({
        done: [1, struct({ index: u64, crc32: u32 })],
        refused: [2, struct({ code: text(63), why: text(WHY_BYTES_MAX) })],
        barrier: [3, struct({ ok: bool, index: u64 })],
      }),
    }),
  ],
  /**
   * Asks the leader to remove a lock directory below `priv/lock` that is no longer being renewed.
   * There is no reply.
   */
  unlock: [16, struct({ path: PATH, version: u64 })],
  /**
   * Asks the leader to append this entry of lock commands to the log. The sender resends the
   * request until it sees the entry applied.
   */
  locks: [17, LOCKS_ENTRY],
  /**
   * The sender has mounted the replicated file system, and subscribes to the entries of
   * `.clusterlog`: the existing ones, and new ones as they are written.
   */
  "log-ask": [18, struct({})],
  /** Entries of `.clusterlog` that the receiver may not have yet. There is no reply. */
  log: [19, struct({ entries: list(LOG_ENTRY, LOG_SHOWN_MAX) })],
  /**
   * Lists the message formats, among those added after the first release, that the sender can read
   * (`state/dialect.ts`). If `ask` is set, the sender wants to know which of them the receiver can
   * read.
   */
  reads: [20, struct({ term: u64, forms: list(text(31), FORMS_MAX), ask: bool })],
  /** One chunk of the leader's state, for a member that the log can no longer bring up to date. */
  snapshot: [
    7,
    struct({
      term: u64,
      /** Sequence number that the leader gave this snapshot transfer. */
      transfer: u64,
      /** Index of the last log entry that the state includes. */
      index: u64,
      /** Term of the entry at `index`. */
      lastTerm: u64,
      /** Cumulative CRC of all log entries up to and including `index`. */
      chain: u32,
      /** Rolling CRC of all changes to the state, up to `index`. */
      state: u32,
      /**
       * True if the receiver differs from its peers, and must replace its state with this snapshot.
       */
      forced: bool,
      /** Chunk number, starting at 0. */
      at: u64,
      last: bool,
      /** CRC-32 of this chunk's body. */
      crc: u32,
      /** CRC-32 of the bodies of all chunks up to and including this one. */
      whole: u32,
      body: bytes(CHUNK_BYTES_MAX),
    }),
  ],
  "snapshot-reply": [
    8,
    struct({
      term: u64,
      transfer: u64,
      /** Number of the snapshot chunk that is needed next; all earlier chunks have arrived. */
      next: u64,
      /** True if the whole state is installed and durable, or was not needed. */
      done: bool,
    }),
  ],
  /**
   * The leader of `term` asks the receiver to take over the leadership. `lastIndex` and `lastTerm`
   * identify the last entry in the leader's log.
   */
  "timeout-now": [9, struct({ term: u64, lastIndex: u64, lastTerm: u64 })],
  /** The receiver is no longer a member, according to the cluster spec at this index. */
  removed: [10, struct({ index: u64 })],
  /**
   * The sender is recovering from a loss of data (`raft/recovery.ts`). `nonce` identifies this
   * recovery; 0 means that the sender has all its data again. `known` is true if it still knows its
   * term and vote.
   */
  recovery: [11, struct({ term: u64, nonce: u64, known: bool })],
  /**
   * Tells a replica that lost data that its recovery, identified by `nonce`, is complete once it
   * holds all log entries up to `commit`.
   */
  recovered: [12, struct({ term: u64, nonce: u64, commit: u64 })],
  /** The receiver's log holds less than the receiver has acknowledged, so it has lost data. */
  lost: [13, struct({ term: u64 })],
  /**
   * The receiver's data differs from the leader's. If `sure` is set, a majority agrees with the
   * leader.
   */
  differs: [14, struct({ term: u64, index: u64, sure: bool })],
});

const PART = union({
  /** The newest cluster spec: its log entry, and its index. */
  spec: [1, struct({ index: u64, body: bytes(ENTRY_BYTES_MAX) })],
  /**
   * A row of the tree, and the first part of its content; `size` is the length of the whole
   * content.
   */
  row: [
    2,
    struct({
      ino: u64,
      parent: u64,
      name: text(255),
      type: choice(["file", "directory"]),
      mtime: f64,
      version: u64,
      writer: u16,
      size: u32,
      data: bytes(CHUNK_BYTES_MAX),
    }),
  ],
  /** The next part of the content of a file that did not fit into the preceding snapshot item. */
  more: [3, struct({ data: bytes(CHUNK_BYTES_MAX) })],
  /** The outcome of a recent client request, kept so that a retry is not applied twice. */
  request: [
    4,
    struct({ index: u64, request: hex(8), problem: text(63), why: text(WHY_BYTES_MAX) }),
  ],
  /** The locks of one inode. */
  locks: [6, STORED_LOCKS],
  /** The end of the snapshot, with the number of rows and requests that were sent. */
  end: [5, struct({ rows: u32, requests: u32 })],
});
const PARTS = list(PART, PARTS_MAX);

/** One item in a snapshot chunk, such as a row or the locks on an inode. */
export type Part = Infer<typeof PART>;

/**
 * Encodes the body of a chunk; `size` is its approximate length, so that the buffer need not grow.
 */
export function encodeParts(parts: readonly Part[], size = 256): Uint8Array {
  const writer = new Writer(size);
  PARTS.write(writer, parts);
  return writer.finish();
}

/** Decodes the parts of a chunk; null if the bytes are invalid. */
export function decodeParts(body: Uint8Array): readonly Part[] | null {
  return decode(PARTS, body);
}

/** A message between replicas. */
export type Message = Infer<typeof MESSAGE>;
/** The messages of kind `K`. */
export type MessageOf<K extends Message["kind"]> = Extract<Message, { readonly kind: K }>;
/** A request that a follower forwards to the leader. */
export type ForwardedRequest = MessageOf<"forward">["ask"];
/** The leader's answer to a forwarded request. */
export type Answer = MessageOf<"forward-reply">["answer"];

/** Encodes a message. */
export function encodeMessage(message: Message): Uint8Array {
  return encode(MESSAGE, message, MESSAGE_SLABS);
}

/** Decodes a message from untrusted bytes; null if they are invalid. */
export function decodeMessage(input: Uint8Array): Message | null {
  return decode(MESSAGE, input);
}

const ENTRY_SCHEMA = ENTRY as unknown as Schema<Entry>;

/** A log entry that holds a cluster spec. */
export type SpecEntry = Extract<Entry, { readonly kind: "spec" }>;

/** Holds the bodies of log entries, which are dropped in the order in which they were made. */
export const ENTRY_SLABS = new Slabs();

/** Encodes a log entry. */
export function encodeEntry(entry: Entry): Uint8Array {
  return encode(ENTRY_SCHEMA, entry, ENTRY_SLABS);
}

/** Decodes a log entry from stored or received bytes; null if they are invalid. */
export function decodeEntry(input: Uint8Array): Entry | null {
  return decode(ENTRY_SCHEMA, input);
}

/**
 * Returns false if a log entry cannot contain a cluster spec. This quick check avoids decoding most
 * entries.
 */
export function mayDescribe(body: Uint8Array): boolean {
  return body[0] === SPEC_TAG || body[0] === FORCED_TAG;
}

/**
 * Assembles a snapshot from its chunks without trusting their content. It enforces the limits of a
 * tree, checks at the end that the rows form a tree, and allocates no memory for sizes and counts
 * that the sender merely claims.
 *
 * @module
 */
import { isProblemCode } from "../../base/problem/problem.ts";
import { concat } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { specFault } from "../../base/cluster/cluster.ts";
import { NODE_ID_MAX } from "../../base/id.ts";
import type { StoredLocks, StoredRequest, StoredRow, StoredSpec } from "../../host/ports.ts";
import { storedFault } from "../state/lock_table.ts";
import { LOCKS_PER_NODE_MAX } from "../wire/locks.ts";
import { DEPTH_MAX, pathFault } from "../state/path.ts";
import { REQUEST_WINDOW } from "../state/request_dedup.ts";
import type { Chunk } from "./encoder.ts";
import { INODES_MAX, ROOT_INO, TREE_BYTES_MAX } from "../state/tree.ts";
import {
  decodeEntry,
  decodeParts,
  FILE_BYTES_MAX,
  OPERATIONS_MAX,
  type Part,
} from "../wire/messages.ts";

/** The content of a whole snapshot. */
export interface SnapshotContent {
  readonly spec: StoredSpec | null;
  readonly rows: readonly StoredRow[];
  readonly requests: readonly StoredRequest[];
  readonly locks: readonly StoredLocks[];
}

/**
 * Maximum number of locked inodes in a snapshot: the most that all members of a cluster can lock
 * between them.
 */
const LOCKED_INODES_MAX = 64 * LOCKS_PER_NODE_MAX;

/**
 * Maximum number of files and directories in a snapshot: the limit for the file tree, plus room for
 * the list of removed members, which `force-single` writes even if the tree is full.
 */
const ENTRIES_MAX = INODES_MAX + 2;
/**
 * Maximum size of all files in a snapshot, in bytes: the limit for the file tree, plus room for the
 * file that lists removed members.
 */
const BYTES_MAX = TREE_BYTES_MAX + FILE_BYTES_MAX;

type RowPart = Extract<Part, { kind: "row" }>;

/** Reads the chunks of one snapshot, in order. After an error, the reader must be discarded. */
export class SnapshotReader {
  readonly #index: number;
  readonly #check = new TreeCheck();
  readonly #rows: StoredRow[] = [];
  readonly #requests: StoredRequest[] = [];
  readonly #locks: StoredLocks[] = [];
  #spec: StoredSpec | null = null;
  #open: { readonly row: RowPart; readonly pieces: Uint8Array[]; missing: number } | null = null;
  #next = 0;
  #whole = 0;
  #bytes = 0;
  #ended = false;

  /** `index`: the log index of the last entry that the snapshot includes. */
  constructor(index: number) {
    this.#index = index;
  }

  /** Number of the chunk that is needed next. */
  get next(): number {
    return this.#next;
  }

  /**
   * Consumes the next chunk of the snapshot. Returns a short description of what is wrong with it;
   * null if it is valid.
   */
  take({ at, last, crc, whole, body }: Chunk): string | null {
    if (at !== this.#next) return `chunk ${at} arrived instead of chunk ${this.#next}`;
    if (crc32(body) !== crc) return `chunk ${at} failed its CRC-32 check`;
    this.#whole = crc32(body, this.#whole);
    if (this.#whole !== whole) return `the chunks up to ${at} failed their CRC-32 check`;
    const parts = decodeParts(body);
    if (parts === null) return `chunk ${at} is malformed`;
    for (const part of parts) {
      const fault = this.#ended ? "the snapshot has data after its end marker" : this.#part(part);
      if (fault !== null) return fault;
    }
    this.#next++;
    return last === this.#ended ? null : "the snapshot's end marker is missing or misplaced";
  }

  /**
   * Called after the last chunk. Returns the whole content or, as a message fragment, why it is not
   * a valid state.
   */
  finish(): SnapshotContent | string {
    return this.#check.finish() ?? storedFault(this.#locks) ??
      { spec: this.#spec, rows: this.#rows, requests: this.#requests, locks: this.#locks };
  }

  #part(part: Part): string | null {
    if (part.kind === "more") return this.#more(part.data);
    if (this.#open !== null) return `the content of inode ${this.#open.row.ino} is truncated`;
    switch (part.kind) {
      case "spec":
        return this.#onSpec(part);
      case "row":
        return this.#row(part);
      case "request":
        return this.#request(part);
      case "locks":
        if (this.#locks.length > LOCKED_INODES_MAX) return "the snapshot has too many locks";
        this.#locks.push({ key: part.key, body: part.body.slice() });
        return null;
      case "end":
        this.#ended = true;
        return part.rows === this.#rows.length && part.requests === this.#requests.length
          ? null
          : "the number of rows or requests in the snapshot is wrong";
    }
  }

  #onSpec({ index, body }: StoredSpec): string | null {
    const entry = decodeEntry(body);
    if (entry?.kind !== "spec" || index < 1 || index > this.#index || this.#spec !== null) {
      return "the cluster spec in the snapshot is invalid";
    }
    this.#spec = { index, body: body.slice() };
    return specFault(entry.spec);
  }

  #row(row: RowPart): string | null {
    const fault = rowFault(row, this.#index);
    if (fault !== null) return `inode ${row.ino}: ${fault}`;
    if (this.#rows.length >= ENTRIES_MAX) {
      return `the snapshot has more than ${ENTRIES_MAX} entries`;
    }
    this.#open = { row, pieces: [], missing: row.size };
    return this.#more(row.data);
  }

  #more(data: Uint8Array): string | null {
    const open = this.#open;
    if (open === null) return "the snapshot contains data that belongs to no file";
    if (data.length > open.missing) {
      return `the content of inode ${open.row.ino} is longer than its stated size`;
    }
    this.#bytes += data.length;
    if (this.#bytes > BYTES_MAX) return `the snapshot is larger than ${BYTES_MAX} bytes`;
    open.missing -= data.length;
    // `data` is a view into a received frame, so it is copied if it must wait for the rest of the
    // file.
    open.pieces.push(open.missing === 0 ? data : data.slice());
    if (open.missing > 0) return null;
    const { size: _size, kind: _kind, type, ...row } = open.row;
    const whole: StoredRow = { ...row, kind: type, data: concat(...open.pieces) };
    this.#rows.push(whole);
    this.#open = null;
    return this.#check.add(whole);
  }

  #request({ kind: _kind, ...request }: Extract<Part, { kind: "request" }>): string | null {
    const { index, problem } = request;
    const before = this.#requests.at(-1)?.index ?? 0;
    if (index <= before || index > this.#index || index + REQUEST_WINDOW < this.#index) {
      return `request ${request.request} is out of order`;
    }
    if (problem !== "" && !isProblemCode(problem)) {
      return `the problem code "${problem}" is unknown`;
    }
    this.#requests.push(request);
    return null;
  }
}

function rowFault(
  { ino, name, type, version, writer, size }: RowPart,
  index: number,
): string | null {
  // Inode numbers are derived from the log index of the entry that created the inode, so the
  // snapshot's last index gives an upper bound.
  if (ino <= ROOT_INO || ino > (index + 1) * OPERATIONS_MAX) return "its number is invalid";
  if (pathFault(name) !== null || name.includes("/")) return "its name is invalid";
  if (version < 1 || version > index) return "its version is invalid";
  if (writer < 1 || writer > NODE_ID_MAX) return "its writer is invalid";
  if (size > (type === "file" ? FILE_BYTES_MAX : 0)) return `its size ${size} is invalid`;
  return null;
}

/**
 * Checks whether database rows (one per file or directory) form a valid file tree. Each row is
 * checked when it arrives, so that after hundreds of thousands of rows only the directories are
 * left to check.
 */
export class TreeCheck {
  readonly #inodes = new Set<number>();
  readonly #names = new Map<number, Set<string>>();
  /** The inode of each directory's parent, by the inode of the directory. */
  readonly #directories = new Map<number, number>();

  /**
   * Adds a file or directory to the check. Returns a short description of its conflict with one
   * that was added earlier; null if there is no conflict.
   */
  add({ ino, parent, name, kind }: StoredRow): string | null {
    if (this.#inodes.has(ino)) return `inode ${ino} appears twice`;
    this.#inodes.add(ino);
    const siblings = this.#names.get(parent) ?? new Set();
    if (siblings.has(name)) return `"${name}" appears twice in one directory`;
    this.#names.set(parent, siblings.add(name));
    if (kind === "directory") this.#directories.set(ino, parent);
    return null;
  }

  /**
   * Returns why the files and directories added so far do not form a valid tree, as a message
   * fragment; null if they do.
   */
  finish(): string | null {
    for (const parent of this.#names.keys()) {
      if (parent !== ROOT_INO && !this.#directories.has(parent)) {
        return `inode ${parent} has entries, but is not a directory`;
      }
    }
    for (const ino of this.#directories.keys()) {
      let at = ino;
      // A cycle of directories never reaches the root.
      for (let depth = 0; at !== ROOT_INO; depth++) {
        if (depth >= DEPTH_MAX) return `directory ${ino} is not below the root`;
        at = this.#directories.get(at) ?? ROOT_INO;
      }
    }
    return null;
  }
}

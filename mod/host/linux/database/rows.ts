/** Reads the rows of the database, and computes their CRC-32s. @module */
import type { DatabaseSync } from "node:sqlite";
import { toHex } from "../../../base/codec/bytes.ts";
import { crc32 } from "../../../base/codec/checksum.ts";
import type {
  StoredEntry,
  StoredLocks,
  StoredRecovery,
  StoredRequest,
  StoredRow,
} from "../../ports.ts";

/** Thrown if a database is damaged; `DatabasePort.open` reports the message. */
export class Damage extends Error {
  override readonly name = "Damage";
}

/** A row as SQLite returns it. */
type Row = Record<string, unknown>;

/**
 * The only row of the `meta` table: Raft's term and vote, and how far the log is applied and
 * compacted.
 */
export interface Meta {
  term: number;
  vote: number;
  diverged: boolean;
  applied: number;
  appliedTerm: number;
  stateCrc: number;
  base: number;
  baseTerm: number;
  baseChain: number;
  specIndex: number;
  spec: Uint8Array | null;
  /** The history contains every transaction after this log index. */
  since: number;
  /**
   * Content hash of the tree and the file locks, computed from the state in memory; null if it was
   * not stored.
   */
  content: number | null;
}

/** The values for a database whose `meta` table is still empty. */
export const EMPTY_META: Meta = {
  ...{ term: 0, vote: 0, diverged: false, applied: 0, appliedTerm: 0, stateCrc: 0 },
  ...{ base: 0, baseTerm: 0, baseChain: 0, specIndex: 0, spec: null, since: 0 },
  content: 0,
};

/**
 * Reads the row of `meta`; null if the database is new. Throws {@link Damage} if the row fails its
 * CRC-32 check.
 */
export function readMeta(database: DatabaseSync): Meta | null {
  const row = database.prepare("SELECT * FROM meta").get();
  if (row === undefined) return null;
  const meta: Meta = {
    term: Number(row.term),
    vote: Number(row.vote),
    diverged: row.diverged === 1,
    applied: Number(row.applied),
    appliedTerm: Number(row.applied_term),
    stateCrc: Number(row.state_crc),
    base: Number(row.base),
    baseTerm: Number(row.base_term),
    baseChain: Number(row.base_chain),
    specIndex: Number(row.spec_index),
    spec: row.spec === null ? null : bytesOf(row.spec),
    since: Number(row.since),
    // Databases from before schema version 5 have no content hash.
    content: typeof row.content === "number" ? row.content : null,
  };
  const crc = row.content === undefined ? metaCrcOfForm4(meta) : metaCrc(meta);
  if (crc !== row.crc) {
    throw new Damage("the row that contains the term and the vote fails its CRC-32 check");
  }
  return meta;
}

/** The only row of the `origin` table, which identifies the database. */
export interface Origin {
  /** The database's own id: 32 random hex digits. */
  readonly uuid: string;
  readonly opens: number;
  readonly recovery: StoredRecovery | null;
}

/** Creates the row of the `origin` table for a new database, with a random id. */
export function freshOrigin(recovery: StoredRecovery | null = null): Origin {
  return { uuid: toHex(crypto.getRandomValues(new Uint8Array(16))), opens: 0, recovery };
}

/** Reads the row of `origin`; throws {@link Damage} if it fails its CRC-32 check. */
export function readOrigin(database: DatabaseSync): Origin {
  const row = database.prepare("SELECT * FROM origin").get() ?? {};
  const nonce = Number(row.nonce);
  const recovery = nonce === 0 ? null : { nonce, known: row.known === 1, why: String(row.why) };
  const origin = { uuid: String(row.uuid), opens: Number(row.opens), recovery };
  if (originCrc(origin) !== row.crc) {
    throw new Damage("the row that identifies the database fails its CRC-32 check");
  }
  return origin;
}

/**
 * Returns all log entries after the last compacted one (`base`). Throws if one is missing, or if
 * they do not reach the applied index.
 */
export function readEntries(database: DatabaseSync, { base, applied }: Meta): StoredEntry[] {
  const entries: StoredEntry[] = [];
  const rows = database.prepare("SELECT * FROM log WHERE idx > ? ORDER BY idx");
  let next = base + 1;
  for (const row of rows.iterate(base)) {
    const entry = entryFrom(row);
    if (entry.index !== next) throw new Damage(`log entry ${next} is missing`);
    next++;
    entries.push(entry);
  }
  if (applied < base || applied >= next) {
    throw new Damage(
      `entry ${applied} was applied, but the log contains only entries ${base + 1} to ${next - 1}`,
    );
  }
  return entries;
}

/** Decodes a row of the log; throws {@link Damage} if it fails its CRC-32 check. */
export function entryFrom(row: Row): StoredEntry {
  const entry = { index: Number(row.idx), term: Number(row.term), body: bytesOf(row.body) };
  if (entryCrc(entry) !== row.crc) {
    throw new Damage(`log entry ${entry.index} fails its CRC-32 check`);
  }
  return entry;
}

/** Returns all rows of the tree, each checked against its CRC-32. */
export function readTree(database: DatabaseSync): StoredRow[] {
  const rows: StoredRow[] = [];
  for (const each of database.prepare("SELECT * FROM tree ORDER BY ino").iterate()) {
    rows.push(rowFrom(each));
  }
  return rows;
}

/** Decodes a row of the tree; throws {@link Damage} if it fails its CRC-32 check. */
export function rowFrom(each: Row): StoredRow {
  const row: StoredRow = {
    ino: Number(each.ino),
    parent: Number(each.parent),
    name: String(each.name),
    kind: each.kind === "directory" ? "directory" : "file",
    mtime: Number(each.mtime),
    version: Number(each.version),
    writer: Number(each.writer),
    data: bytesOf(each.data),
  };
  if (rowCrc(row) !== each.crc) {
    throw new Damage(`tree row ${row.ino} ("${row.name}") fails its CRC-32 check`);
  }
  return row;
}

/**
 * Returns the requests that are remembered so that a retry is not applied again, in log order.
 * Schema version 1 stored them in the `history` table.
 */
export function readRequests(
  database: DatabaseSync,
  table: "request" | "history",
): StoredRequest[] {
  const requests: StoredRequest[] = [];
  for (const row of database.prepare(`SELECT * FROM ${table} ORDER BY idx`).iterate()) {
    requests.push(requestFrom(row));
  }
  return requests;
}

/** Decodes the stored outcome of a request; throws {@link Damage} if it fails its CRC-32 check. */
export function requestFrom(row: Row): StoredRequest {
  const each: StoredRequest = {
    index: Number(row.idx),
    request: String(row.request),
    problem: String(row.problem),
    why: String(row.why),
  };
  if (requestCrc(each) !== row.crc) {
    throw new Damage(`request ${each.index} fails its CRC-32 check`);
  }
  return each;
}

/** Returns all file locks, each row checked against its CRC-32. */
export function readLocks(database: DatabaseSync): StoredLocks[] {
  const rows = database.prepare("SELECT * FROM locks ORDER BY key").all();
  return rows.map(locksFrom);
}

/** Decodes the file locks on one inode; throws {@link Damage} if they fail their CRC-32. */
export function locksFrom(row: Row): StoredLocks {
  const each = { key: Number(row.key), body: bytesOf(row.body) };
  if (locksCrc(each) !== row.crc) {
    throw new Damage(`lock row ${each.key} fails its CRC-32 check`);
  }
  return each;
}

/** Returns a column value as bytes; the result is empty if the value is not a blob. */
export function bytesOf(value: unknown): Uint8Array {
  return value instanceof Uint8Array ? value : new Uint8Array(0);
}

/** The CRC-32 that is stored in the row of `meta`. */
export function metaCrc(meta: Meta): number {
  return crcOf([meta.content ?? -1, metaCrcOfForm4(meta)]);
}

/** The CRC-32 of the `meta` row, as computed by schema versions 2 to 4. */
export function metaCrcOfForm4(meta: Meta): number {
  const { term, vote, diverged, applied, appliedTerm, stateCrc } = meta;
  const { base, baseTerm, baseChain, specIndex, spec, since } = meta;
  return crcOf(
    [
      ...[term, vote, diverged ? 1 : 0, applied, appliedTerm, stateCrc],
      ...[base, baseTerm, baseChain, specIndex, spec === null ? 0 : 1, since],
    ],
    [],
    spec ?? undefined,
  );
}

/** The CRC-32 that is stored in the row of `origin`. */
export function originCrc({ uuid, opens, recovery }: Origin): number {
  const { nonce = 0, known = true, why = "" } = recovery ?? {};
  return crcOf([opens, nonce, known ? 1 : 0], [uuid, why]);
}

/** The CRC-32 that is stored with a log entry. */
export function entryCrc({ index, term, body }: StoredEntry): number {
  return crcOf([index, term], [], body);
}

/** The CRC-32 that is stored with a row of the tree. */
export function rowCrc(
  { ino, parent, name, kind, mtime, version, writer, data }: StoredRow,
): number {
  return crcOf([ino, parent, mtime, version, writer], [name, kind], data);
}

/** The CRC-32 that is stored with the file locks on one inode. */
export function locksCrc({ key, body }: StoredLocks): number {
  return crcOf([key], [], body);
}

/** The CRC-32 that is stored with the outcome of a client request. */
export function requestCrc({ index, request, problem, why }: StoredRequest): number {
  return crcOf([index], [request, problem, why]);
}

/**
 * Buffer in which a row's numbers and strings are hashed; a row whose strings do not fit gets a
 * buffer of its own.
 */
const SCRATCH = new DataView(new ArrayBuffer(4096));
const SCRATCH_BYTES = new Uint8Array(SCRATCH.buffer);
const NUMBER_BYTES = 8;
const ENCODER = new TextEncoder();
const NO_BYTES = new Uint8Array(0);

/**
 * CRC-32 of a row's values. Numbers are hashed as f64, because a damaged number may have any value.
 */
export function crcOf(
  numbers: readonly number[],
  texts: readonly string[] = [],
  bytes: Uint8Array = NO_BYTES,
): number {
  let most = NUMBER_BYTES * numbers.length;
  // No UTF-16 unit takes more than three bytes in UTF-8.
  for (const text of texts) most += NUMBER_BYTES + 3 * text.length;
  const view = most <= SCRATCH.byteLength ? SCRATCH : new DataView(new ArrayBuffer(most));
  const place = view === SCRATCH ? SCRATCH_BYTES : new Uint8Array(view.buffer);
  let at = 0;
  for (const number of numbers) {
    view.setFloat64(at, number);
    at += NUMBER_BYTES;
  }
  for (const text of texts) {
    const start = at + NUMBER_BYTES;
    const written = writeText(text, place, start);
    view.setFloat64(at, written);
    at = start + written;
  }
  if (at + bytes.length > place.length) return crc32(bytes, crc32(place.subarray(0, at)));
  // Copying a few bytes takes less time than a second call.
  place.set(bytes, at);
  return crc32(place.subarray(0, at + bytes.length));
}

/** Writes UTF-8 and returns its length. Most texts are short and ASCII, and need no native call. */
function writeText(text: string, place: Uint8Array, start: number): number {
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) return ENCODER.encodeInto(text, place.subarray(start)).written;
    place[start + at] = code;
  }
  return text.length;
}

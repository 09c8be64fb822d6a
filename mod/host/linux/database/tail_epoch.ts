/**
 * How the database keeps track of its tail file, which holds the newest log entries
 * (`tail_format.ts`): which records in that file are valid, and what happens to them after a crash.
 *
 * While a daemon may write to the file, the database has a schema version of its own. A version of
 * pentad that does not support the file refuses such a database, because it would lack the newest
 * log entries. A clean shutdown moves them all to the database, and restores the usual schema
 * version.
 *
 * A failed upgrade must be able to roll back to 0.1.0, which does not support the file, even if the
 * new version has crashed. So the file is used only after this version has closed the same database
 * cleanly: see `markOf`.
 *
 * @module
 */
import type { DatabaseSync } from "node:sqlite";
import { crc32 } from "../../../base/codec/checksum.ts";
import type { StoredEntry } from "../../ports.ts";
import { BLOCK_BYTES, EPOCH_MAX, TAIL_BYTES, TAIL_SUFFIX } from "../../tail/tail_format.ts";
import { recoverTail } from "../../tail/tail_recovery.ts";
import { syncDirectory } from "../fs/atomic_write.ts";
import { folderOf } from "../fs/files.ts";
import { pragma } from "./disk_reserve.ts";
import { Damage, entryCrc, readMeta } from "./rows.ts";
import { FORM, FORM_TAIL } from "./schema.ts";

/**
 * Prepares the tail file (a journal of the newest log entries) for the database at `path`. Returns
 * the new epoch, the generation number that valid records must carry; null if pentad 0.1.0 was the
 * last version to use this database, or if the file could not be created, for example because the
 * disk is full.
 */
export function beginTail(database: DatabaseSync, path: string): number | null {
  if (pragma(database.prepare("PRAGMA application_id")) !== markOf(database)) return null;
  if (!allocate(`${path}${TAIL_SUFFIX}`)) return null;
  // Pick a random epoch (the number that marks valid records): the journal file may still contain
  // records from another database, which must not count as valid.
  const [random = 0] = crypto.getRandomValues(new Uint32Array(1));
  const epoch = 1 + random % EPOCH_MAX;
  inTransaction(database, () => {
    putEpoch(database, epoch);
    database.exec(`PRAGMA user_version = ${FORM_TAIL}`);
  });
  return epoch;
}

/**
 * Sets the epoch: only records that carry this number are valid in the journal (`config.db-tail`).
 * The epoch is stored in a header field that SQLite itself does not use, and is committed
 * atomically with the current transaction.
 */
export function putEpoch(database: DatabaseSync, epoch: number): void {
  database.exec(`PRAGMA application_id = ${epoch}`);
}

/**
 * Records that the database contains all log entries, and that this version of pentad has closed
 * it.
 */
export function endTail(database: DatabaseSync): void {
  database.exec(`PRAGMA user_version = ${FORM}; PRAGMA application_id = ${markOf(database)}`);
}

/**
 * Returns the clean-shutdown mark, which is stored in the database header (`application_id`) while
 * the journal `config.db-tail` is not in use. The mark is derived from the log's last index. pentad
 * 0.1.0 does not update it, so a mismatch reveals that 0.1.0 has changed the log. While the log is
 * empty it is 0, as in every new database.
 */
function markOf(database: DatabaseSync): number {
  const { base, term } = database.prepare("SELECT base, term FROM meta").get() ?? {};
  const end = Math.max(Number(base ?? 0), lastIndex(database));
  if (end === 0) return 0;
  return 1 + crc32(new TextEncoder().encode(`${end} ${Number(term)}`)) % EPOCH_MAX;
}

function lastIndex(database: DatabaseSync): number {
  return Number(database.prepare("SELECT max(idx) AS last FROM log").get()?.last ?? 0);
}

/**
 * Moves the log entries that exist only in the journal (`config.db-tail`) into the database at
 * `path`, if its daemon did not shut down cleanly. Throws {@link Damage} if some of them are
 * missing.
 */
export function takeTail(database: DatabaseSync, path: string): void {
  if (pragma(database.prepare("PRAGMA user_version")) !== FORM_TAIL) return;
  const epoch = pragma(database.prepare("PRAGMA application_id"));
  const end = Math.max(readMeta(database)?.base ?? 0, lastIndex(database));
  const entries = entriesOnlyInTail(tailBytes(path), { epoch, end });
  inTransaction(database, () => {
    const put = database.prepare("INSERT INTO log VALUES (?, ?, ?, ?)");
    for (const entry of entries) put.run(entry.index, entry.term, entry.body, entryCrc(entry));
    endTail(database);
  });
}

/** What a database records about its tail file. */
export interface TailState {
  /** The number that valid records carry. */
  readonly epoch: number;
  /** Index of the last log entry in the database itself. */
  readonly end: number;
}

/**
 * Returns the log entries that the tail file with this content has and its database lacks. Throws
 * {@link Damage} if some of them are missing.
 */
export function entriesOnlyInTail(bytes: Uint8Array, { epoch, end }: TailState): StoredEntry[] {
  const entries = recoverTail(bytes, epoch, end);
  if (typeof entries === "string") throw new Damage(entries);
  return entries;
}

function inTransaction(database: DatabaseSync, body: () => void): void {
  database.exec("BEGIN IMMEDIATE");
  try {
    body();
    database.exec("COMMIT");
  } catch (error) {
    database.exec("ROLLBACK");
    throw error;
  }
}

/** Reads the tail file of a database. Throws {@link Damage} if it does not exist. */
export function tailBytes(database: string): Uint8Array {
  const path = `${database}${TAIL_SUFFIX}`;
  try {
    return Deno.readFileSync(path);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    throw new Damage(`the database's tail file does not exist: ${path}`);
  }
}

/**
 * Preallocates the journal file by filling it with zeros, unless it already has its full size:
 * syncing a file that has just grown takes twice as long. Returns false on failure.
 */
function allocate(path: string): boolean {
  try {
    using file = Deno.openSync(path, { create: true, write: true, mode: 0o600 });
    if (file.statSync().size >= TAIL_BYTES) return true;
    // Fill the file one block at a time. After a single large write, the kernel would account for
    // every later small write to that part of the file as an equally large one.
    const zeros = new Uint8Array(BLOCK_BYTES);
    for (let at = 0; at < TAIL_BYTES;) at += file.writeSync(zeros);
    file.syncSync();
    syncDirectory(folderOf(path));
    return true;
  } catch {
    return false;
  }
}

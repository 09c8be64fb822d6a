/**
 * The disk space reserve that lets the database keep writing: free space on the disk, and
 * free pages in the database file.
 *
 * The history, which only administrators need, is trimmed before the disk is full. Another program
 * that is filling the disk takes every block that is freed, so the reserve consists of blocks that
 * pentad never gives back: free pages, the write-ahead log, and spare files.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { LEAST_SPACE_BYTES } from "../../../base/cluster/vitals.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { linkIfReusable, overwrite, refillSpareFiles } from "../fs/atomic_write.ts";
import { folderOf, isThere } from "../fs/files.ts";
import { freeBytesAt } from "../fs/free_space.ts";
import { isReusable } from "../fs/spare_files.ts";
import { RESERVED_BYTES, WAL_SUFFIX } from "./wal_check.ts";

/**
 * Desired size of the disk space reserve: enough to write some large files and their log entries.
 */
export const RESERVE_BYTES = 32 * 1024 * 1024;
/** The number of free pages that the file keeps in case the disk fills without warning. */
export const SPARE_PAGES = 768;
/** Refilling writes all spare pages, so it waits until only this many are left. */
const REFILL_PAGES = 512;
const SPARE_WAL_SUFFIX = `${WAL_SUFFIX}.spare`;

/** Measures and refills the disk space reserve of one database. */
export class DiskReserve {
  readonly #database: DatabaseSync;
  readonly #path: string;
  readonly #pageBytes: number;
  readonly #free: StatementSync;

  constructor(database: DatabaseSync, path: string) {
    this.#database = database;
    this.#path = path;
    this.#pageBytes = pragma(database.prepare("PRAGMA page_size"));
    this.#free = database.prepare("PRAGMA freelist_count");
  }

  /** Takes what the reserve lacks, if the disk can spare it. After a throw, the caller rolls back. */
  refill(): void {
    if ((capacitySync(this.#path)?.freeBytes ?? 0) < LEAST_SPACE_BYTES) return;
    refillSpareFiles(folderOf(this.#path));
    if (pragma(this.#free) >= REFILL_PAGES) return;

    // No reader ever sees this row. Its pages get their blocks from the checkpoint.
    this.#database.exec(`
      BEGIN IMMEDIATE;
      INSERT INTO log VALUES (-1, 0, zeroblob(${SPARE_PAGES * this.#pageBytes}), 0);
      DELETE FROM log WHERE idx = -1;
      COMMIT;
      PRAGMA wal_checkpoint;
      PRAGMA shrink_memory;
    `);
  }

  /**
   * Number of bytes by which the disk space reserve is too small; negative if it is larger than
   * necessary.
   */
  get missingBytes(): number {
    return this.#missingOnDisk - pragma(this.#free) * this.#pageBytes;
  }

  /**
   * Number of free pages to keep in the database file, to make up for missing free space on the
   * disk.
   */
  get pagesToKeep(): number {
    return Math.max(0, Math.ceil(this.#missingOnDisk / this.#pageBytes));
  }

  /**
   * Number of bytes by which the free disk space is smaller than the reserve. If the free space is
   * unknown, the disk is assumed to have enough.
   */
  get #missingOnDisk(): number {
    return RESERVE_BYTES - (freeBytesAt(this.#path) ?? Infinity);
  }
}

/** Keeps the blocks of the write-ahead log, which SQLite deletes when it closes the database. */
export function keepWal(database: string): void {
  linkIfReusable(`${database}${WAL_SUFFIX}`, `${database}${SPARE_WAL_SUFFIX}`);
}

/**
 * Turns what {@link keepWal} has kept into an empty write-ahead log, unless there is one. Returns true
 * if the log has all its blocks, so that the database can be opened on a full disk.
 */
export function reuseWal(database: string): boolean {
  const wal = `${database}${WAL_SUFFIX}`;
  const spare = `${database}${SPARE_WAL_SUFFIX}`;
  try {
    if (isThere(spare) && !isThere(wal) && isReusable(Deno.lstatSync(spare))) {
      // SQLite would replay the old frames, although the database may have changed since.
      overwrite(spare, new Uint8Array(RESERVED_BYTES));
      Deno.renameSync(spare, wal);
    }
    if (isThere(spare)) Deno.removeSync(spare);
    return Deno.statSync(wal).size >= RESERVED_BYTES;
  } catch {
    return false;
  }
}

/** Returns the numeric value of an SQLite pragma. */
export function pragma(statement: StatementSync): number {
  return Number(Object.values(statement.get() ?? {})[0] ?? 0);
}

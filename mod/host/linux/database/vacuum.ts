/**
 * Vacuums the configuration database while the node is running: pages that deleted rows have left
 * free are returned to the file system.
 *
 * SQLite's `VACUUM` rewrites the whole file, and blocks all commits until it finishes. A file with
 * `auto_vacuum = INCREMENTAL` can return a few pages at a time instead. The file's header records
 * this mode; versions of pentad that do not use it read and write such a file like any other.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { folderOf } from "../fs/files.ts";
import { freeBytesAt } from "../fs/free_space.ts";
import { type DiskReserve, pragma, SPARE_PAGES } from "./disk_reserve.ts";
import { RESERVED_BYTES, reserveWal, WAL_SUFFIX } from "./wal_check.ts";

/** The value of `PRAGMA auto_vacuum` for a file that can be vacuumed in steps. */
const INCREMENTAL = 2;
/**
 * Minimum fraction of the file that is kept as free pages, if that is more than
 * {@link SPARE_PAGES}.
 */
const SPARE_RATIO = 1 / 8;
/**
 * Number of pages that one step returns to the file system. A step takes a few milliseconds, and
 * a commit waits for one step at most.
 */
const STEP_PAGES = 16;
/**
 * Maximum size of a file that is rebuilt at startup: a larger one would keep the node offline for
 * too long.
 */
const REBUILD_BYTES_MAX = 512 * 1024 * 1024;
/** Free disk space that must be left while the file is rebuilt. */
const DISK_SPARE_BYTES = 64 * 1024 * 1024;

/** Allows an empty file to be vacuumed in steps. Has no effect on a file with tables. */
export function allowVacuum(database: DatabaseSync): void {
  database.exec("PRAGMA auto_vacuum = INCREMENTAL");
}

/**
 * True for a file that an older version of pentad created: its free pages stay in it until it is
 * rebuilt.
 */
export function needsRebuild(database: DatabaseSync): boolean {
  return pragma(database.prepare("PRAGMA auto_vacuum")) !== INCREMENTAL;
}

/**
 * Rewrites the file with the same rows, in one transaction, so that it can be vacuumed in steps.
 * `shorten` is called first, to delete rows that need not be copied. If the file is too large, or
 * the disk has no room for the copy, the file stays as it is, and the node works with it as before.
 */
export function rebuild(database: DatabaseSync, path: string, shorten: () => void): void {
  if (2 * usedBytes(database) + DISK_SPARE_BYTES > (freeBytesAt(path) ?? 0)) return;
  shorten();
  if (usedBytes(database) > REBUILD_BYTES_MAX) return;
  try {
    // SQLite's temporary copy contains secrets, so it must not be in a public directory.
    const folder = folderOf(path).replaceAll("'", "''");
    database.exec(`PRAGMA temp_store_directory = '${folder}'`);
    allowVacuum(database);
    database.exec("VACUUM");
  } catch {
    // If rebuilding fails, SQLite rolls back the transaction, and the file stays as it was.
  }
  // All pages of the new file went through the write-ahead log. Truncate it, because it would
  // otherwise stay as large as the database file.
  database.exec("PRAGMA temp_store_directory = ''; PRAGMA wal_checkpoint(TRUNCATE);");
  reserveWal(path);
}

/** Returns free pages to the file system, a few at a time. */
export class Vacuum {
  readonly #log: string;
  readonly #free: StatementSync;
  readonly #all: StatementSync;
  readonly #step: StatementSync;
  readonly #reserve: DiskReserve;
  #begun = false;

  /** `path`: the path of the open database file. */
  constructor(database: DatabaseSync, path: string, reserve: DiskReserve) {
    this.#reserve = reserve;
    this.#log = `${path}${WAL_SUFFIX}`;
    this.#free = database.prepare("PRAGMA freelist_count");
    this.#all = database.prepare("PRAGMA page_count");
    this.#step = database.prepare(`PRAGMA incremental_vacuum(${STEP_PAGES})`);
  }

  /**
   * Releases up to {@link STEP_PAGES} free pages to the file system, in a separate transaction,
   * if there are enough of them. Returns true if it did, because there may be more.
   */
  step(): boolean {
    const spare = Math.max(
      SPARE_PAGES,
      SPARE_RATIO * pragma(this.#all),
      this.#reserve.pagesToKeep,
    );
    // Start vacuuming only when more than twice as many pages are free as are kept in reserve:
    // releasing pages that are soon needed again would waste two writes.
    this.#begun = pragma(this.#free) > (this.#begun ? spare : 2 * spare);
    if (!this.#begun || this.#isHeldUp()) return false;
    // Read all rows of the result: SQLite releases one page for each row that is read.
    this.#step.all();
    return true;
  }

  /**
   * True while a long read keeps SQLite from emptying its write-ahead log, which each vacuum step
   * would make even longer.
   */
  #isHeldUp(): boolean {
    return Deno.statSync(this.#log).size > 2 * RESERVED_BYTES;
  }
}

function usedBytes(database: DatabaseSync): number {
  const [all, free, size] = ["page_count", "freelist_count", "page_size"]
    .map((name) => pragma(database.prepare(`PRAGMA ${name}`))) as [number, number, number];
  return (all - free) * size;
}

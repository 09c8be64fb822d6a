/**
 * The disk space reserve that lets the database keep writing: free space on the disk, and
 * free pages in the database file.
 *
 * A node that cannot write stops all its resources. The history, which only administrators need, is
 * therefore trimmed before the disk is full. If another program is filling the disk, the pages that
 * this frees stay in the database file: if they were returned to the file system, that program
 * would use them up.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { freeBytesAt } from "../fs/free_space.ts";

/**
 * Desired size of the disk space reserve: enough to write some large files and their log entries.
 */
export const RESERVE_BYTES = 32 * 1024 * 1024;

/** Measures the disk space reserve of one database. */
export class DiskReserve {
  readonly #path: string;
  readonly #pageBytes: number;
  readonly #free: StatementSync;

  constructor(database: DatabaseSync, path: string) {
    this.#path = path;
    this.#pageBytes = pragma(database.prepare("PRAGMA page_size"));
    this.#free = database.prepare("PRAGMA freelist_count");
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

/** Returns the numeric value of an SQLite pragma. */
export function pragma(statement: StatementSync): number {
  return Number(Object.values(statement.get() ?? {})[0] ?? 0);
}

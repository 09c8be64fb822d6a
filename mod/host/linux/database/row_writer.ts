/**
 * Writes rows in groups: the call into SQLite costs more than the row itself, so one statement
 * writes many rows.
 *
 * @module
 */
import type { DatabaseSync, SQLInputValue, StatementSync } from "node:sqlite";

/**
 * Number of rows that each prepared statement writes, largest first. The last statement writes the
 * rows that are left over.
 */
const SIZES = [16, 4, 1] as const;
/**
 * A row with a longer value is written alone, because a statement keeps its values in memory until
 * it is used again.
 */
const SHORT_BYTES_MAX = 16 * 1024;

/** Writes rows to one table; a row replaces an existing one with the same key. */
export class RowWriter {
  readonly #columns: number;
  readonly #statements: readonly StatementSync[];
  /** Values of rows that are not written yet, one row after the other. */
  #values: SQLInputValue[] = [];

  constructor(database: DatabaseSync, table: string, columns: number) {
    this.#columns = columns;
    const row = `(${Array(columns).fill("?").join(", ")})`;
    this.#statements = SIZES.map((size) =>
      database.prepare(`INSERT OR REPLACE INTO ${table} VALUES ${Array(size).fill(row).join(", ")}`)
    );
  }

  /** Adds a row, which is written no later than the next call to {@link flush}. */
  put(...values: readonly SQLInputValue[]): void {
    if (values.some(isLong)) {
      this.flush();
      this.#statements.at(-1)?.run(...values);
      return;
    }
    for (const value of values) this.#values.push(value);
    if (this.#values.length === SIZES[0] * this.#columns) this.flush();
  }

  /** Drops the rows that have not been written yet, because their transaction has failed. */
  discard(): void {
    this.#values = [];
  }

  /** Writes all rows that were added and have not been written yet. */
  flush(): void {
    for (let place = 0; this.#values.length > 0; place++) {
      const length = (SIZES[place] ?? 1) * this.#columns;
      while (this.#values.length >= length) {
        this.#statements[place]?.run(...this.#values.splice(0, length));
      }
    }
  }
}

function isLong(value: SQLInputValue): boolean {
  return value instanceof Uint8Array && value.length > SHORT_BYTES_MAX;
}

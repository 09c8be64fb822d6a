/**
 * Reads a whole database back and checks every row, in slices, so that other work on the thread
 * continues in between. A separate connection reads one consistent state, regardless of concurrent
 * commits. Only the history, which is long and changes only at its ends, is read page by page, so
 * that it does not keep SQLite from emptying its write-ahead log.
 *
 * Data that is in the system's page cache is not read from the disk again. So if one of its disk
 * sectors has gone bad, that is noticed only later.
 *
 * @module
 */
import { DatabaseSync } from "node:sqlite";
import { contentOf, locksPart, rowPart, withPart } from "../../../base/codec/content_sum.ts";
import {
  DAMAGE_LISTED_MAX,
  type DamagedPart,
  type VerifiedPart,
  type VerifyReport,
} from "../../../base/cluster/verify_report.ts";
import { databaseUri } from "./read_only.ts";
import { HistoryReader } from "./history_rows.ts";
import {
  bytesOf,
  entryFrom,
  locksFrom,
  type Meta,
  readMeta,
  readOrigin,
  requestFrom,
  rowFrom,
} from "./rows.ts";

/** A step of the verification ends after about this many bytes. */
const STEP_BYTES = 256 * 1024;
/** A step of the verification ends after this many rows, even if they are short. */
const STEP_ROWS = 128;

type Row = Record<string, unknown>;

/**
 * Verifies a database file; each call to `next` runs one step. Throws if the file cannot be opened.
 */
export function* verifySteps(
  path: string,
  { immutable = false }: { readonly immutable?: boolean } = {},
): Generator<void, VerifyReport> {
  const database = new DatabaseSync(databaseUri(path, { immutable }), { readOnly: true });
  try {
    database.exec("PRAGMA busy_timeout = 5000");
    return yield* new Check(database).run();
  } finally {
    database.close();
  }
}

/** Verifies a database file in one go, without pausing. */
export function verifyFile(
  path: string,
  options: { readonly immutable?: boolean } = {},
): VerifyReport {
  const steps = verifySteps(path, options);
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

class Check {
  readonly #database: DatabaseSync;
  readonly #damaged: DamagedPart[] = [];
  readonly #rows = { log: 0, tree: 0, locks: 0, requests: 0, history: 0 };
  #count = 0;
  #bytes = 0;
  #since = 0;

  constructor(database: DatabaseSync) {
    this.#database = database;
  }

  *run(): Generator<void, VerifyReport> {
    this.#database.exec("BEGIN");
    const meta = this.#meta();
    if (meta !== null) {
      yield* this.#log(meta);
      yield* this.#state(meta);
      yield* this.#table("requests", "SELECT * FROM request ORDER BY idx", requestFrom);
    }
    // End the read transaction only if no damage was found: after a damaged page, SQLite may refuse
    // even a COMMIT. In that case, the transaction ends when the connection is closed.
    if (this.#count === 0) this.#database.exec("COMMIT");
    yield* this.#history();
    return {
      rows: this.#rows,
      applied: meta?.applied ?? 0,
      damaged: this.#damaged,
      count: this.#count,
    };
  }

  #meta(): Meta | null {
    return this.#try("meta", null, () => {
      readOrigin(this.#database);
      return readMeta(this.#database);
    }) ?? null;
  }

  /**
   * Checks that the log has no gap, and extends from the last compacted entry to the last applied
   * one.
   */
  *#log({ base, applied }: Meta): Generator<void> {
    let next = base + 1;
    yield* this.#table("log", "SELECT * FROM log ORDER BY idx", (row) => {
      const index = Number(row.idx);
      if (index !== next && index > base) {
        this.#note("log", next, `log entry ${next} is missing`);
      }
      next = Math.max(next, index + 1);
      return entryFrom(row);
    });
    if (applied >= next) this.#note("log", applied, `log entry ${applied} is missing`);
  }

  /**
   * Checks the CRC-32 of every row of the tree and the file locks, and the content hash of all
   * these rows together.
   */
  *#state({ content }: Meta): Generator<void> {
    let sum = contentOf([], []);
    const before = this.#count;
    yield* this.#table("tree", "SELECT * FROM tree ORDER BY ino", (row) => {
      sum = withPart(sum, rowPart(rowFrom(row)));
    });
    yield* this.#table("locks", "SELECT * FROM locks ORDER BY key", (row) => {
      sum = withPart(sum, locksPart(locksFrom(row)));
    });
    if (content === null || content === sum || this.#count > before) return;
    this.#note(
      "content",
      null,
      "the rows of the tree are readable, but differ from those that were written",
    );
  }

  *#table(
    part: Exclude<keyof VerifyReport["rows"], "history">,
    sql: string,
    check: (row: Row) => void,
  ): Generator<void> {
    let rows: IterableIterator<Row> | null = null;
    rows = this.#try(part, null, () => this.#database.prepare(sql).iterate()) ?? null;
    if (rows === null) return;
    for (;;) {
      const step = this.#try(part, null, () => rows.next());
      if (step === undefined || step.done) return;
      const row = step.value;
      this.#rows[part]++;
      this.#try(part, keyOf(row), () => check(row));
      if (this.#isLong(row)) yield;
    }
  }

  *#history(): Generator<void> {
    const reader = this.#try("history", null, () => new HistoryReader(this.#database));
    let after = -1;
    for (let more = reader !== undefined; more; yield) {
      const page = this.#try("history", null, () => reader?.check(after, STEP_ROWS, STEP_BYTES));
      if (page === undefined) return;
      this.#rows.history += page.rows;
      for (const { index, why } of page.damaged) this.#note("history", index, why);
      ({ last: after, more } = page);
    }
  }

  /**
   * Counts a row that was read. Returns true if enough rows or bytes have been read for one step.
   */
  #isLong(row: Row): boolean {
    this.#bytes += bytesOf(row.body).length + bytesOf(row.data).length;
    this.#since++;
    if (this.#bytes < STEP_BYTES && this.#since < STEP_ROWS) return false;
    this.#bytes = 0;
    this.#since = 0;
    return true;
  }

  #try<T>(part: VerifiedPart, at: number | null, body: () => T): T | undefined {
    try {
      return body();
    } catch (error) {
      this.#note(part, at, error instanceof Error ? error.message : String(error));
      return undefined;
    }
  }

  #note(part: VerifiedPart, at: number | null, why: string): void {
    this.#count++;
    if (this.#damaged.length < DAMAGE_LISTED_MAX) this.#damaged.push({ part, at, why });
  }
}

function keyOf(row: Row): number {
  return Number(row.idx ?? row.ino ?? row.key);
}

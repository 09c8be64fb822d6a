/**
 * The rows of a database that are wrong because the disk lied: it acknowledged a write, but did not
 * carry it out or wrote it over another row. This goes unnoticed while the daemon is
 * running, because the daemon has everything in memory; a verification or the next daemon that
 * reads the database finds it. Each row's checksum covers the row's key, and a log has no gaps, so misplaced rows and
 * missing log entries are found. A stale row in the correct location is detected by the content
 * hash, which is kept beside the applied index.
 *
 * A lost write at the very end of the log does not count as damage, because no software could tell
 * it from an entry that was never written. It counts only once another entry has been written after
 * it.
 *
 * @module
 */
import type { Prng } from "../../../../mod/base/prng.ts";
import type { DatabaseBatch, StoredEntry } from "../../../../mod/host/ports.ts";

/**
 * How a disk mishandles a write that it acknowledges. `dropped`: nothing was written.
 * `misdirected`: one database row was written over another.
 */
export type Lie = "dropped" | "misdirected";

/**
 * The log entries and configuration tree rows that exist in the database before a batch is written.
 */
export interface Places {
  readonly entries: readonly StoredEntry[];
  readonly rows: ReadonlyMap<number, unknown>;
}

/** Keeps track of the log entries and tree rows of one database that are damaged. */
export class BadPlaces {
  readonly #prng: Prng;
  readonly #entries = new Set<number>();
  readonly #rows = new Set<number>();
  #armed: Lie | null = null;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** True if nothing is damaged and no fault is pending. */
  get isEmpty(): boolean {
    return this.#armed === null && this.#entries.size === 0 && this.#rows.size === 0;
  }

  /**
   * Makes the disk drop or misdirect the next suitable batch of writes, as `lie` specifies, but
   * still acknowledge the batch.
   */
  arm(lie: Lie): void {
    this.#armed = lie;
  }

  clear(): void {
    this.#armed = null;
    this.#entries.clear();
    this.#rows.clear();
  }

  /**
   * Describes the damage that a reader finds, or returns null; `last` is the last index of the log.
   */
  found(last: number): string | null {
    for (const index of this.#entries) {
      if (index < last) return `log entry ${index} is missing`;
    }
    for (const ino of this.#rows) return `tree row ${ino} is not what was written`;
    return null;
  }

  /**
   * Called when a daemon has read the database and found no damage: any entries lost from the end
   * of the log no longer count, because the daemon resumes appending where the log actually ends.
   */
  forgetEnd(): void {
    this.#entries.clear();
  }

  /** Called for each batch of writes that the disk acknowledges. */
  note(batch: DatabaseBatch, places: Places): void {
    this.#mend(batch);
    // Never simulate the loss of a write batch that truncates the log, because no reader could
    // detect that: the entries that should have been removed would still look valid.
    const plain = batch.truncateFrom === undefined && batch.install === undefined;
    const entries = (batch.entries ?? []).map(({ index }) => index);
    const rows = (batch.applied?.rows ?? []).map(({ ino }) => ino);
    if (this.#armed === null || !plain || entries.length + rows.length === 0) return;
    if (this.#armed === "dropped") this.#drop(entries, [...rows, ...batch.applied?.removed ?? []]);
    else if (!this.#misdirect({ entries, rows }, places)) return;
    this.#armed = null;
  }

  #drop(entries: readonly number[], rows: readonly number[]): void {
    for (const index of entries) this.#entries.add(index);
    for (const ino of rows) this.#rows.add(ino);
  }

  /** Writes one row or log entry over another one; returns false if there is none to overwrite. */
  #misdirect(
    written: { readonly entries: readonly number[]; readonly rows: readonly number[] },
    places: Places,
  ): boolean {
    const { entries, rows } = written;
    const others = [...places.rows.keys()].filter((ino) => !rows.includes(ino));
    const ino = this.#prng.pick(rows);
    const victim = this.#prng.pick(others);
    if (ino !== undefined && victim !== undefined) {
      this.#drop([], [ino, victim]);
      return true;
    }
    const index = this.#prng.pick(entries);
    const other = this.#prng.pick(places.entries)?.index;
    if (index === undefined || other === undefined || entries.includes(other)) return false;
    this.#drop([index, other], []);
    return true;
  }

  /**
   * Stops treating rows and log entries as damaged once this batch writes them again or deletes
   * them.
   */
  #mend({ entries, truncateFrom, applied, compact, install }: DatabaseBatch): void {
    if (this.#entries.size + this.#rows.size === 0) return;
    for (const { index } of entries ?? []) this.#entries.delete(index);
    for (const { ino } of applied?.rows ?? []) this.#rows.delete(ino);
    const base = install?.base.index ?? compact?.base.index ?? 0;
    for (const index of [...this.#entries]) {
      if (index <= base || index >= (truncateFrom ?? Infinity)) this.#entries.delete(index);
    }
    if (install === undefined) return;
    this.#rows.clear();
    if (!install.keepLog) this.#entries.clear();
  }
}

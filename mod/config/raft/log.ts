/**
 * The log in memory: the entries after its base, which is the last entry that was dropped. A CRC is
 * chained over the bodies of all entries since the very first one, so comparing one number shows
 * whether two logs are the same up to an index. Only entries that have been applied are dropped.
 * The index, term and CRC of the base are kept.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import type { Slabs } from "../../base/codec/slabs.ts";
import type { LogBase, StoredEntry } from "../../host/ports.ts";
import { APPEND_BYTES_MAX, APPEND_ENTRIES_MAX } from "../wire/messages.ts";

interface Kept extends StoredEntry {
  readonly chain: number;
  /** Total size in bytes of the bodies of all entries up to and including this one. */
  readonly end: number;
}

/** The starting point of a log that has never been compacted. */
export const LOG_BEGINNING: LogBase = { index: 0, term: 0, chain: 0 };

/** The log of one replica. Indexes begin at 1; index 0 is the empty log, of term 0. */
export class Log {
  #entries: Kept[] = [];
  #base: LogBase;
  /** Total size in bytes of the bodies of all entries that compaction has dropped. */
  #start = 0;

  constructor(stored: readonly StoredEntry[], base: LogBase = LOG_BEGINNING) {
    this.#base = base;
    for (const { index, term, body } of stored) {
      const added = this.append(term, body);
      assert(added.index === index, "A stored log has no gap");
    }
  }

  /**
   * Index, term and CRC of the last entry that was dropped. That entry and all before it have been
   * applied.
   */
  get base(): LogBase {
    return this.#base;
  }

  /** Index of the last entry; if the log is empty, that of the last entry dropped by compaction. */
  get last(): number {
    return this.#base.index + this.#entries.length;
  }

  /** Term of the last entry; if the log is empty, that of the last entry dropped by compaction. */
  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#base.term;
  }

  /** Total size in bytes of the bodies of the log entries in memory. */
  get bytes(): number {
    return this.bytesBetween(this.#base.index, this.last);
  }

  /** Term of the entry at an index; undefined if there is no such entry, or if it was dropped. */
  termAt(index: number): number | undefined {
    return index === this.#base.index ? this.#base.term : this.#at(index)?.term;
  }

  /**
   * CRC over the bodies of all entries up to and including an index; undefined if there is no entry
   * at that index, or if it was dropped.
   */
  chainAt(index: number): number | undefined {
    return index === this.#base.index ? this.#base.chain : this.#at(index)?.chain;
  }

  /** The entry at an index; undefined if there is no such entry, or if it was dropped. */
  at(index: number): StoredEntry | undefined {
    return this.#at(index);
  }

  /**
   * Total size in bytes of the entry bodies after index `after`, up to and including `upTo`.
   * Entries dropped by compaction count as zero.
   */
  bytesBetween(after: number, upTo: number): number {
    const [from, to] = [this.#endOf(after), this.#endOf(upTo)];
    return Math.max(0, to - from);
  }

  /** Adds an entry at the end of the log, and returns it. */
  append(term: number, body: Uint8Array): StoredEntry {
    const { chain, end } = this.#entries.at(-1) ?? { chain: this.#base.chain, end: this.#start };
    const entry = {
      index: this.last + 1,
      term,
      body,
      chain: crc32(body, chain),
      end: end + body.length,
    };
    this.#entries.push(entry);
    return entry;
  }

  /** Drops the entry at index `from` and all later ones. */
  truncate(from: number): void {
    assert(
      from > this.#base.index,
      "Entries up to the base have been applied and are never truncated",
    );
    this.#entries.length = Math.min(this.#entries.length, from - this.#base.index - 1);
  }

  /** Drops the entries up to and including an index. The caller has already applied them. */
  compact(index: number): void {
    const entry = this.#at(index);
    assert(entry !== undefined, "A log is compacted up to an entry that it holds");
    this.#entries.splice(0, index - this.#base.index);
    this.#base = { index, term: entry.term, chain: entry.chain };
    this.#start = entry.end;
  }

  /**
   * Makes the log begin after the entry `base`, because this replica has installed a snapshot that
   * covers everything up to that entry. The entries after `base` stay if `keep` is set, and are
   * dropped otherwise.
   */
  restart(base: LogBase, keep: boolean): void {
    if (keep) {
      assert(this.chainAt(base.index) === base.chain, "A retained log contains the new base");
      if (base.index > this.#base.index) this.compact(base.index);
      return;
    }
    this.#entries = [];
    this.#base = base;
    this.#start = 0;
  }

  /**
   * Returns the entries starting at an index, as many as fit into one append message, but at least
   * one if there is any.
   */
  from(index: number): readonly StoredEntry[] {
    const found: StoredEntry[] = [];
    let size = 0;
    for (let at = index; found.length < APPEND_ENTRIES_MAX; at++) {
      const entry = this.#at(at);
      if (entry === undefined) break;
      size += entry.body.length;
      if (found.length > 0 && size > APPEND_BYTES_MAX) break;
      found.push(entry);
    }
    return found;
  }

  /**
   * The first index of the term to which the entry at `index` belongs, but not below `floor`. If
   * the leader's log conflicts with this log at `index`, the leader retries from the returned
   * index.
   */
  startOfTerm(index: number, floor: number): number {
    const term = this.termAt(index);
    let at = index;
    while (at > floor && this.termAt(at - 1) === term) at--;
    return Math.max(at, floor);
  }

  /** True if a log that ends in this term and index is at least as up to date as this one. */
  isUpToDate(lastTerm: number, lastIndex: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.last);
  }

  /** Moves the bodies of all entries into `slabs`. The log may change at each yield. */
  *defragment(slabs: Slabs): Generator<void> {
    for (let at = 0;; at++) {
      const entry = this.#entries[at];
      if (entry === undefined) return;
      this.#entries[at] = { ...entry, body: slabs.share(entry.body) };
      yield;
    }
  }

  #at(index: number): Kept | undefined {
    return this.#entries[index - this.#base.index - 1];
  }

  #endOf(index: number): number {
    if (index <= this.#base.index) return this.#start;
    return (this.#at(index) ?? this.#entries.at(-1))?.end ?? this.#start;
  }
}

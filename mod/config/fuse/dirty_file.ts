/**
 * The uncommitted changes of an open file. They are kept as a delta, so that they can be
 * applied to whatever the file contains when they are committed, even to another writer's newer
 * version.
 *
 * This delta is called a draft. It keeps the first `keep` bytes of the file and writes ranges
 * over them. The new length is `size` or, if the file was never truncated, whatever results from
 * the writes. Appended data goes to the end of the file as of the commit.
 *
 * @module
 */
import type { Patch } from "../state/patch.ts";
import { Extents } from "./extents.ts";

const NOTHING = new Uint8Array(0);

/** The uncommitted changes made through one handle. */
export class Draft {
  #keep = Infinity;
  #size: number | null = null;
  readonly #extents = new Extents();
  readonly #tail = new Extents();
  #mtime: number | null = null;
  /** True if the program wrote data or set the length. */
  #written = false;
  /** True if O_TRUNC emptied the file, but another handle has committed data to it since then. */
  #overtaken = false;
  /** Lock owners of the processes that made the changes; null stands for an unknown process. */
  readonly #writers = new Set<bigint | null>();

  /** True if there is nothing to commit. */
  get empty(): boolean {
    return !this.written && this.#size === null;
  }

  /**
   * True if the program wrote data, or set the length or the mtime; O_TRUNC alone does not count.
   */
  get written(): boolean {
    return this.#written || this.#mtime !== null;
  }

  /** True if O_TRUNC emptied the file and nothing has been written to it since. */
  get emptied(): boolean {
    return !this.#written && this.#size !== null;
  }

  /** True if the program wrote data or set the length; O_TRUNC alone does not count. */
  get hasContent(): boolean {
    return this.#written;
  }

  /** Records the lock owner of a process that made some of the changes; null if it is unknown. */
  sign(owner: bigint | null): void {
    this.#writers.add(owner);
  }

  /** True if the process with the lock owner ID `owner` is known to have made some changes. */
  isBy(owner: bigint): boolean {
    return this.#writers.has(owner);
  }

  /** True if all changes are known to come from processes other than the lock owner `owner`. */
  isOfOthers(owner: bigint): boolean {
    return this.#writers.size > 0 && !this.isBy(owner) && !this.#writers.has(null);
  }

  /**
   * The modification time that a program has set, in seconds since 1970; null if the time of the
   * transaction is to be used.
   */
  get mtime(): number | null {
    return this.#mtime;
  }

  /** Number of written but uncommitted bytes held in memory. */
  get bytes(): number {
    return this.#extents.bytes + this.#tail.bytes;
  }

  /** Returns the length after applying the uncommitted changes to a file of `base` bytes. */
  length(base: number): number {
    return this.#size ?? Math.max(base, this.#extents.end) + this.#tail.bytes;
  }

  /**
   * Empties the file, as O_TRUNC does. That alone is not committed until the last descriptor is
   * closed.
   */
  clear(): void {
    this.#keep = 0;
    this.#size = 0;
    this.#overtaken = false;
  }

  /**
   * Called if this handle was opened with O_TRUNC and data has since been committed through another
   * handle, for example by a program that opened /dev/stdout. The pending truncation no longer
   * discards that data, unless the program also writes at an offset through this handle.
   */
  overtake(): void {
    if (!this.emptied) return;
    [this.#keep, this.#size] = [Infinity, null];
    this.#overtaken = true;
  }

  /** Writes at an offset. `base` is the content of the file without these changes. */
  write(offset: number, data: Uint8Array, base: Uint8Array): void {
    if (this.#overtaken) this.clear();
    this.#written = true;
    this.#settleTail(base.length);
    this.#extents.write(offset, data);
    if (this.#size !== null) this.#size = Math.max(this.#size, offset + data.length);
  }

  /** Writes at the end of the file. */
  append(data: Uint8Array, base: Uint8Array): void {
    this.#overtaken = false;
    if (this.#size !== null || this.#extents.count > 0) {
      return this.write(this.length(base.length), data, base);
    }
    this.#written = true;
    this.#tail.write(this.#tail.end, data);
  }

  /** Truncates or extends the file, as ftruncate(2) does. */
  truncate(size: number, base: Uint8Array): void {
    this.#overtaken = false;
    this.#written = true;
    this.#settleTail(base.length);
    this.#keep = Math.min(this.#keep, size);
    this.#extents.cut(size);
    this.#size = size;
  }

  /** Sets the modification time. */
  touch(mtime: number): void {
    this.#mtime = mtime;
  }

  /**
   * Applies the uncommitted changes to the content `base`, and returns the result.
   */
  view(base: Uint8Array): Uint8Array {
    if (this.empty) return base;
    const view = new Uint8Array(this.length(base.length));
    view.set(base.subarray(0, Math.min(this.#keep, view.length)));
    for (const { start, bytes } of this.#extents.all()) view.set(bytes, start);
    for (const { bytes } of this.#tail.all()) view.set(bytes, view.length - bytes.length);
    return view;
  }

  /** Merges `later`, a newer set of uncommitted changes to the same file, into this set. */
  absorb(later: Draft, base: Uint8Array): void {
    const length = this.length(base.length);
    if (later.#size !== null && later.#keep < length) this.truncate(later.#keep, base);
    for (const { start, bytes } of later.#extents.all()) this.write(start, bytes, base);
    for (const { bytes } of later.#tail.all()) this.append(bytes, base);
    if (later.#size !== null && later.#size !== this.length(base.length)) {
      this.truncate(later.#size, base);
    }
    if (later.#mtime !== null) this.#mtime = later.#mtime;
    this.#written ||= later.#written;
    for (const writer of later.#writers) this.#writers.add(writer);
  }

  /**
   * The uncommitted changes as a patch, which the leader applies to the file; null if there are
   * none.
   */
  patch(): Patch | null {
    if (this.empty) return null;
    return {
      keep: this.#keep === Infinity ? null : this.#keep,
      size: this.#size,
      writes: this.#extents.all().map(({ start, bytes }) => ({ offset: start, data: bytes })),
      tail: this.#tail.all()[0]?.bytes ?? NOTHING,
      mtime: this.#mtime,
    };
  }

  /** Number of separate byte ranges written, not counting data appended with O_APPEND. */
  get ranges(): number {
    return this.#extents.count;
  }

  /**
   * A patch that rewrites the whole file: its new content is `base` plus the uncommitted changes.
   */
  whole(base: Uint8Array): Patch {
    const data = this.view(base);
    const writes = [{ offset: 0, data }];
    return { keep: 0, size: data.length, writes, tail: NOTHING, mtime: this.#mtime };
  }

  /**
   * Converts data appended with O_APPEND into an ordinary write at the current end of the file.
   * This is needed before a later change at a fixed offset, which may overlap that data.
   */
  #settleTail(base: number): void {
    if (this.#tail.count === 0) return;
    for (const { bytes } of this.#tail.all()) this.#extents.write(base, bytes);
    this.#tail.cut(0);
  }
}

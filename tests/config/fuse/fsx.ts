/**
 * Random operations on one file through two descriptors of a process, compared with plain bytes.
 * Like fsx, but repeatable from a seed. PENTAD_FSX_OPERATIONS and PENTAD_FSX_SEEDS override the
 * defaults.
 *
 * @module
 */
import assert from "node:assert/strict";
import { equalBytes } from "../../../mod/base/codec/bytes.ts";
import { Prng } from "../../../mod/base/prng.ts";

/** Maximum file length: longer files find no more bugs, and take longer to compare. */
const SIZE_MAX = 48 * 1024;
const WRITE_MAX = 9 * 1024;
/**
 * All written data comes from this pool, which has no zeros: generating each byte would take most
 * of the time.
 */
const BYTES = bytesWithoutZeros(8 * WRITE_MAX);
/** Number of recent operations that a failure message lists. */
const TOLD = 12;

/** One descriptor of the tested file. */
export interface Descriptor {
  write(offset: number, data: Uint8Array): void;
  /** Returns up to `size` bytes. */
  read(offset: number, size: number): Uint8Array;
  truncate(size: number): void;
  sync(): void;
  close(): void;
}

/** Opens the tested file. `append`: with O_APPEND; `empty`: with O_TRUNC. */
export type Open = (how: { readonly append: boolean; readonly empty: boolean }) => Descriptor;

/** The number of operations and seeds, from the environment or by default. */
export function amount(defaults: { readonly operations: number; readonly seeds: number }) {
  const { operations, seeds } = defaults;
  return {
    operations: Number(Deno.env.get("PENTAD_FSX_OPERATIONS") ?? operations),
    seeds: Number(Deno.env.get("PENTAD_FSX_SEEDS") ?? seeds),
  };
}

interface Opened {
  file: Descriptor;
  append: boolean;
  /** It has written data that is not synced. */
  dirty: boolean;
  readTo: number;
}

/** See the module's documentation. */
export class Fsx {
  readonly #prng: Prng;
  readonly #open: Open;
  readonly #files: Opened[];
  readonly #said: string[] = [];
  #model = new Uint8Array(0);

  constructor(seed: number, open: Open) {
    this.#prng = new Prng(seed);
    this.#open = open;
    this.#files = [this.#opened(true), this.#opened(false)];
  }

  /** Performs this many operations, and checks everything that is read. */
  run(operations: number): void {
    for (let at = 0; at < operations; at++) this.#step(at);
    for (const { file } of this.#files) file.close();
    const { file } = this.#opened(false);
    this.#compare(file.read(0, SIZE_MAX), 0, SIZE_MAX);
    file.close();
  }

  #step(at: number): void {
    const which = this.#below(2);
    const opened = this.#files[which] ?? assert.fail();
    const kind = this.#below(100);
    const { length } = this.#model;
    const offset = this.#below(Math.min(SIZE_MAX, length + 2000) + 1);
    this.#note(`${at}: descriptor ${which}`);
    if (kind < 40) return this.#read(opened, offset);
    if (kind < 70) return this.#write(opened, offset);
    if (kind < 80) return this.#truncate(opened);
    if (kind < 90) return this.#sync(opened);
    // Closing commits what was written through this descriptor.
    this.#note("close and open");
    opened.file.close();
    opened.dirty = false;
    this.#files[which] = this.#opened(this.#below(10) === 0);
  }

  #read(opened: Opened, anywhere: number): void {
    const { file } = opened;
    const size = 1 + this.#below(WRITE_MAX);
    // Programs usually continue reading where they stopped.
    const offset = this.#below(2) === 0 ? opened.readTo : anywhere;
    this.#note(`read ${offset} +${size}`);
    const found = file.read(offset, size);
    opened.readTo = offset + found.length;
    this.#compare(found, offset, size);
  }

  #write(opened: Opened, offset: number): void {
    const at = opened.append ? this.#model.length : offset;
    const length = Math.min(1 + this.#below(WRITE_MAX), SIZE_MAX - at);
    if (length <= 0) return;
    this.#only(opened);
    const from = this.#below(BYTES.length - length + 1);
    const data = BYTES.subarray(from, from + length);
    this.#note(`write ${at} +${length}${opened.append ? " at the end" : ""}`);
    opened.file.write(at, data);
    opened.dirty = true;
    const model = new Uint8Array(Math.max(this.#model.length, at + length));
    model.set(this.#model);
    model.set(data, at);
    this.#model = model;
  }

  #truncate(opened: Opened): void {
    const size = this.#below(SIZE_MAX);
    this.#only(opened);
    this.#note(`truncate ${size}`);
    opened.file.truncate(size);
    opened.dirty = true;
    const model = new Uint8Array(size);
    model.set(this.#model.subarray(0, size));
    this.#model = model;
  }

  #sync(opened: Opened): void {
    this.#note("sync");
    opened.file.sync();
    opened.dirty = false;
  }

  /**
   * Syncs the other descriptors: each commits its own writes, so only one may have unsynced ones.
   */
  #only(writer: Opened): void {
    for (const each of this.#files) if (each !== writer && each.dirty) this.#sync(each);
  }

  #opened(empty: boolean): Opened {
    for (const each of this.#files ?? []) if (empty && each.dirty) this.#sync(each);
    const append = this.#below(3) === 0;
    if (empty) this.#model = new Uint8Array(0);
    this.#note(`open${append ? " to append" : ""}${empty ? " and empty" : ""}`);
    const file = this.#open({ append, empty });
    // Others see the effect of O_TRUNC only when the file is closed or synced.
    if (empty) file.sync();
    return { file, append, dirty: false, readTo: 0 };
  }

  #compare(found: Uint8Array, offset: number, size: number): void {
    const expected = this.#model.subarray(offset, offset + size);
    if (equalBytes(found, expected)) return;
    const differs = expected.findIndex((byte, at) => found[at] !== byte);
    const what =
      `${found.length} bytes, expected ${expected.length}; first difference at ${differs}`;
    assert.fail(`read ${offset} +${size}: ${what}\n${this.#said.join("\n")}`);
  }

  #below(end: number): number {
    return Math.floor(this.#prng.fraction() * end);
  }

  #note(what: string): void {
    this.#said.push(what);
    if (this.#said.length > 3 * TOLD) this.#said.shift();
  }
}

function bytesWithoutZeros(length: number): Uint8Array {
  const prng = new Prng(length);
  return Uint8Array.from({ length }, () => 1 + Math.floor(prng.fraction() * 255));
}

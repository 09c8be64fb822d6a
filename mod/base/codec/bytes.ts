/**
 * Bounds-checked reading and writing of big-endian bytes.
 *
 * A `Reader` never throws and never reads past its end. The first read that does not fit sets
 * `failed`, and all later reads return zero or nothing. So decoders need to check `ok()` only once,
 * at the end.
 *
 * @module
 */
import { assert } from "../assert.ts";

const TEXT_DECODER = new TextDecoder("utf-8", { fatal: true });
const EXACT_DECODER = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const TEXT_ENCODER = new TextEncoder();
/**
 * Strings of at most this many bytes are encoded and decoded in plain JavaScript, which is faster
 * for them than calling native code.
 */
const SHORT_BYTES = 64;
/** The first code point beyond ASCII (RFC 20). */
const ASCII_END = 0x80;
const [ZERO, NINE, SMALL_A] = [48, 57, 97] as const;
const EMPTY = new Uint8Array(0);
/** Converts between a double and its two halves. */
const DOUBLE = new DataView(new ArrayBuffer(8));
/** For each length, a reusable list for the character codes of a short name. */
const CODES: number[][] = [];

/** Encodes `text` as UTF-8. */
export function encodeText(text: string): Uint8Array {
  return TEXT_ENCODER.encode(text);
}

/** Decodes UTF-8; null if the bytes are not valid. Drops a leading byte order mark. */
export function decodeText(bytes: Uint8Array): string | null {
  try {
    return TEXT_DECODER.decode(bytes);
  } catch {
    return null;
  }
}

/**
 * Like `decodeText`, but for names: it keeps a byte order mark as part of the name, so that
 * `encodeText` returns the original bytes.
 */
export function decodeName(bytes: Uint8Array): string | null {
  return nameIn(bytes, 0, bytes.length);
}

function nameIn(bytes: Uint8Array, from: number, to: number): string | null {
  if (to - from <= SHORT_BYTES) {
    const codes = CODES[to - from] ??= new Array<number>(to - from).fill(0);
    let all = 0;
    for (let at = from; at < to; at++) all |= codes[at - from] = bytes[at] as number;
    if (all < ASCII_END) return String.fromCharCode.apply(null, codes);
  }
  try {
    return EXACT_DECODER.decode(bytes.subarray(from, to));
  } catch {
    return null;
  }
}

/** The number of bytes that `encodeText` would return. */
export function textLength(text: string): number {
  for (let at = 0; at < text.length; at++) {
    if (text.charCodeAt(at) >= ASCII_END) return TEXT_ENCODER.encode(text).length;
  }
  return text.length;
}

/** Truncates `text` to at most `max` bytes of UTF-8 without splitting a character. */
export function clipText(text: string, max: number): string {
  // A UTF-16 code unit takes at most three bytes.
  if (3 * text.length <= max) return text;
  const bytes = TEXT_ENCODER.encode(text);
  if (bytes.length <= max) return text;
  let end = max;
  // A byte of the form 10xxxxxx continues a character, so cut before the byte that starts it.
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
  return new TextDecoder().decode(bytes.subarray(0, end));
}

/** Encodes `bytes` as lower-case hex digits. */
export function toHex(bytes: Uint8Array): string {
  return bytes.toHex();
}

/** Decodes hex digits; null if the text is not lower-case hex of even length. */
export function fromHex(text: string): Uint8Array | null {
  if (!isHex(text)) return null;
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i++) {
    bytes[i] = 16 * digitOf(text, 2 * i) + digitOf(text, 2 * i + 1);
  }
  return bytes;
}

function isHex(text: string): boolean {
  return text.length % 2 === 0 && /^[0-9a-f]*$/.test(text);
}

/** The value of the hex digit at index `at`; the text must be lower-case hex. */
function digitOf(text: string, at: number): number {
  const code = text.charCodeAt(at);
  return code <= NINE ? code - ZERO : code - SMALL_A + 10;
}

/** Concatenates byte strings. */
export function concat(...parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** True if both byte strings are equal. Not for secrets: use `equalSecrets` in `seal.ts`. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Reads big-endian values. A read beyond the end sets `failed`, and returns zero or nothing. */
export class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;
  #failed = false;
  /** The last name that was read. A transaction repeats its path, which then needs one string. */
  #name = "";

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** True if every read so far stayed within the input. */
  ok(): boolean {
    return !this.#failed;
  }

  /** True if every read stayed within the input and nothing is left. */
  done(): boolean {
    return !this.#failed && this.#at === this.#bytes.length;
  }

  /** The number of bytes not yet read. */
  left(): number {
    return this.#bytes.length - this.#at;
  }

  /** Marks the input as malformed; for errors that the reader itself cannot detect. */
  fail(): void {
    this.#failed = true;
  }

  u8(): number {
    return this.#take(1) ? this.#byte(-1) : 0;
  }

  u16(): number {
    return this.#take(2) ? this.#byte(-2) * 2 ** 8 + this.#byte(-1) : 0;
  }

  u32(): number {
    return this.#take(4) ? this.#word(-4) : 0;
  }

  /**
   * An unsigned 64-bit number. Values above 2^53 − 1 count as malformed, because no counter in
   * pentad gets that high.
   */
  u64(): number {
    if (!this.#take(8)) return 0;
    const high = this.#word(-8);
    // The runtime would store the result of the arithmetic below as a boxed number, however small.
    if (high === 0) return this.#word(-4);
    const value = high * 2 ** 32 + this.#word(-4);
    if (Number.isSafeInteger(value)) return value;
    this.#failed = true;
    return 0;
  }

  f64(): number {
    if (!this.#take(8)) return 0;
    DOUBLE.setUint32(0, this.#word(-8));
    DOUBLE.setUint32(4, this.#word(-4));
    return DOUBLE.getFloat64(0);
  }

  /** The next `length` bytes, as a view of the input. */
  bytes(length: number): Uint8Array {
    return this.#take(length) ? this.#bytes.subarray(this.#at - length, this.#at) : EMPTY;
  }

  /** The next `length` bytes as a name ({@link decodeName}); fails unless they are UTF-8. */
  name(length: number): string {
    if (!this.#take(length)) return "";
    const from = this.#at - length;
    if (this.#repeatsName(from)) return this.#name;
    const name = nameIn(this.#bytes, from, this.#at);
    if (name === null) this.#failed = true;
    return this.#name = name ?? "";
  }

  /** True if the bytes from `from` to the current position are the last name, and it is ASCII. */
  #repeatsName(from: number): boolean {
    const name = this.#name;
    if (name.length !== this.#at - from) return false;
    for (let at = 0; at < name.length; at++) {
      const code = name.charCodeAt(at);
      if (code !== this.#bytes[from + at] || code >= ASCII_END) return false;
    }
    return true;
  }

  /**
   * Returns a byte that was already read; `from` is a negative offset from the current position.
   */
  #byte(from: number): number {
    return this.#bytes[this.#at + from] as number;
  }

  #word(from: number): number {
    const high = this.#byte(from) << 24 | this.#byte(from + 1) << 16;
    return (high | this.#byte(from + 2) << 8 | this.#byte(from + 3)) >>> 0;
  }

  #take(length: number): boolean {
    if (this.#failed || length < 0 || this.#at + length > this.#bytes.length) {
      this.#failed = true;
      return false;
    }
    this.#at += length;
    return true;
  }
}

/** Writes big-endian values into a growing buffer. A value out of range fails an assertion. */
export class Writer {
  #bytes: Uint8Array;
  #at = 0;

  /**
   * `capacity` is the initial size of the buffer. If exactly that many bytes are written,
   * {@link finish} returns the buffer without copying it.
   */
  constructor(capacity = 256) {
    this.#bytes = new Uint8Array(capacity);
  }

  /** The number of bytes written so far. */
  get length(): number {
    return this.#at;
  }

  u8(value: number): this {
    if (!(Number.isInteger(value) && value >= 0 && value <= 0xff)) unfit(value, "u8");
    this.#room(1);
    this.#bytes[this.#at++] = value;
    return this;
  }

  u16(value: number): this {
    if (!(Number.isInteger(value) && value >= 0 && value <= 0xffff)) unfit(value, "u16");
    this.#room(2);
    this.#bytes[this.#at++] = value >>> 8;
    this.#bytes[this.#at++] = value;
    return this;
  }

  u32(value: number): this {
    if (!(Number.isInteger(value) && value >= 0 && value <= 0xffffffff)) unfit(value, "u32");
    this.#room(4);
    this.#word(value);
    return this;
  }

  u64(value: number): this {
    if (!(Number.isSafeInteger(value) && value >= 0)) unfit(value, "u64");
    this.#room(8);
    this.#word(Math.floor(value / 2 ** 32));
    this.#word(value >>> 0);
    return this;
  }

  f64(value: number): this {
    this.#room(8);
    DOUBLE.setFloat64(0, value);
    this.#word(DOUBLE.getUint32(0));
    this.#word(DOUBLE.getUint32(4));
    return this;
  }

  /**
   * Writes a short ASCII text, preceded by its length as u16. If the text is long or not ASCII,
   * writes nothing and returns false.
   */
  ascii(text: string): boolean {
    const { length } = text;
    if (length > SHORT_BYTES) return false;
    this.#room(2 + length);
    const start = this.#at + 2;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code >= ASCII_END) return false;
      this.#bytes[start + i] = code;
    }
    this.u16(length);
    this.#at += length;
    return true;
  }

  bytes(value: Uint8Array): this {
    this.#room(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
    return this;
  }

  /** Writes lower-case hex digits as bytes. Returns false, and writes nothing, for other text. */
  hex(text: string): boolean {
    if (!isHex(text)) return false;
    this.#room(text.length / 2);
    for (let at = 0; at < text.length; at += 2) {
      this.#bytes[this.#at++] = 16 * digitOf(text, at) + digitOf(text, at + 1);
    }
    return true;
  }

  /** Returns what was written, in an array that later writes do not change. */
  finish(): Uint8Array {
    // A full buffer can be returned without copying, because the next write allocates a new one.
    if (this.#at === this.#bytes.length) return this.#bytes;
    return this.#bytes.slice(0, this.#at);
  }

  /** Like {@link finish}, but also prepares the writer for the next value. */
  take(): Uint8Array {
    const taken = this.finish();
    if (taken === this.#bytes) this.#bytes = new Uint8Array(taken.length);
    this.#at = 0;
    return taken;
  }

  /** Like {@link take}, but returns a view that is valid only until the next write. */
  lend(): Uint8Array {
    const lent = this.#bytes.subarray(0, this.#at);
    this.#at = 0;
    return lent;
  }

  /** The number of bytes that fit before the buffer grows. */
  get capacity(): number {
    return this.#bytes.length;
  }

  #word(value: number): void {
    this.#bytes[this.#at++] = value >>> 24;
    this.#bytes[this.#at++] = value >>> 16;
    this.#bytes[this.#at++] = value >>> 8;
    this.#bytes[this.#at++] = value;
  }

  #room(length: number): void {
    if (this.#at + length <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#bytes.length * 2, this.#at + length));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}

/**
 * Throws for a value that is out of range. This is a separate function so that the message is built
 * only on failure.
 */
function unfit(value: number, kind: string): never {
  assert(false, `The value ${value} fits in ${kind}`);
}

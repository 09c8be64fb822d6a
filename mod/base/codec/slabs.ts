/**
 * Stores many short byte arrays in a few buffers. A buffer of its own costs an array about 250
 * bytes and several calls of the C library's allocator, and long-lived buffers that lie between
 * freed ones keep that library from returning memory to the kernel.
 *
 * @module
 */

/** Size of a shared buffer. It is not freed for as long as any of its arrays is in use. */
export const SLAB_BYTES = 64 * 1024;
/** Longer arrays keep a buffer of their own. */
export const SHARED_BYTES_MAX = 4096;

/** Places byte arrays in shared buffers. */
export class Slabs {
  readonly #slabBytes: number;
  #slab = new ArrayBuffer(0);
  #used = 0;

  /** `slabBytes` must be at least {@link SHARED_BYTES_MAX}. */
  constructor(slabBytes = SLAB_BYTES) {
    this.#slabBytes = slabBytes;
  }

  /** Returns `length` zeros, in a shared buffer if they are few. */
  allocate(length: number): Uint8Array<ArrayBuffer> {
    if (length > SHARED_BYTES_MAX) return new Uint8Array(length);
    if (this.#used + length > this.#slab.byteLength) {
      this.#slab = new ArrayBuffer(this.#slabBytes);
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#slab, this.#used, length);
    this.#used += length;
    return bytes;
  }

  /** Returns a copy, in a shared buffer if it is short. */
  copy(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }

  /** Returns the same bytes, in a shared buffer if that saves memory. They must not be modified. */
  share(bytes: Uint8Array): Uint8Array {
    return bytes.length === 0 || bytes.length > SHARED_BYTES_MAX ? bytes : this.copy(bytes);
  }
}

/**
 * For messages, which are dropped once they have been sent or handled. Code that keeps many of them
 * for long must copy them, because each one keeps its whole buffer alive. The buffers are small,
 * because on an idle node they live long enough for V8 to move some to the old generation.
 */
export const MESSAGE_SLABS = new Slabs(2 * SHARED_BYTES_MAX);

/**
 * Stores many short byte arrays in a few buffers. A buffer of its own costs an array about 250
 * bytes, and long-lived buffers that lie between freed ones keep the C library from returning that
 * memory to the kernel.
 *
 * @module
 */

/** Size of a shared buffer. It is not freed for as long as any of its arrays is in use. */
export const SLAB_BYTES = 64 * 1024;
/** Longer arrays keep a buffer of their own. */
export const SHARED_BYTES_MAX = 4096;

/** Copies byte arrays into shared buffers. */
export class Slabs {
  #slab = new Uint8Array(0);
  #used = 0;

  /** Returns the same bytes, in a shared buffer if that saves memory. They must not be modified. */
  share(bytes: Uint8Array): Uint8Array {
    if (bytes.length === 0 || bytes.length > SHARED_BYTES_MAX) return bytes;
    if (this.#used + bytes.length > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    this.#slab.set(bytes, this.#used);
    return this.#slab.subarray(this.#used, this.#used += bytes.length);
  }
}

/**
 * A queue of short messages from one thread to another, in shared memory. A message costs a third
 * of what `postMessage` does, which serializes it and dispatches an event for it.
 *
 * The memory starts with two counters: the bytes written and the bytes read, both modulo 2^32. Each
 * has one writer. The rest is a ring of bytes.
 *
 * @module
 */
import { setImmediate } from "node:timers";
import { MESSAGE_SLABS } from "../../base/codec/slabs.ts";

/** A power of two, so that a counter's position in the ring stays the same when it wraps. */
export const RING_BYTES = 64 * 1024;
const [WRITTEN, READ] = [0, 1];
const COUNTERS_BYTES = 2 * Int32Array.BYTES_PER_ELEMENT;

/** One end of a queue: one thread may push, and one other thread may listen. */
export class SharedQueue {
  /** The other thread builds its end from this. */
  readonly memory: SharedArrayBuffer;
  readonly #counters: Int32Array<SharedArrayBuffer>;
  readonly #ring: Uint8Array;
  #closed = false;

  constructor(memory = new SharedArrayBuffer(COUNTERS_BYTES + RING_BYTES)) {
    this.memory = memory;
    this.#counters = new Int32Array(memory, 0, 2);
    this.#ring = new Uint8Array(memory, COUNTERS_BYTES);
  }

  /** Appends a message; returns false if there is no room for it. Call {@link wake} afterwards. */
  push(message: Uint8Array): boolean {
    const written = Atomics.load(this.#counters, WRITTEN);
    const used = (written - Atomics.load(this.#counters, READ)) | 0;
    if (message.length > RING_BYTES - used) return false;
    const at = written & (RING_BYTES - 1);
    const first = RING_BYTES - at;
    if (message.length <= first) this.#ring.set(message, at);
    else {
      this.#ring.set(message.subarray(0, first), at);
      this.#ring.set(message.subarray(first));
    }
    Atomics.store(this.#counters, WRITTEN, written + message.length);
    return true;
  }

  /** Wakes the listening thread. */
  wake(): void {
    Atomics.notify(this.#counters, WRITTEN);
  }

  /**
   * Passes on whatever has been pushed, until {@link close}: each time one or more whole messages,
   * back to back, in an array of their own.
   */
  listen(onMessages: (bytes: Uint8Array) => void): void {
    const look = () => {
      if (this.#closed) return;
      const read = Atomics.load(this.#counters, READ);
      const written = Atomics.load(this.#counters, WRITTEN);
      if (written !== read) onMessages(this.#take(read, (written - read) | 0));
      if (this.#closed) return;
      const { async, value } = Atomics.waitAsync(this.#counters, WRITTEN, written);
      // If more has arrived already, let this thread's other work run first.
      if (async) void value.then(look);
      else setImmediate(look);
    };
    look();
  }

  /** Stops listening. */
  close(): void {
    this.#closed = true;
    this.wake();
  }

  #take(read: number, length: number): Uint8Array {
    const bytes = MESSAGE_SLABS.allocate(length);
    const at = read & (RING_BYTES - 1);
    const first = Math.min(length, RING_BYTES - at);
    bytes.set(this.#ring.subarray(at, at + first));
    if (first < length) bytes.set(this.#ring.subarray(0, length - first), first);
    Atomics.store(this.#counters, READ, read + length);
    return bytes;
  }
}

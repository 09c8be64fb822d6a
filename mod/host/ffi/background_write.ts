/**
 * A write on a thread of the C library, which wakes no other thread when it ends: aio(7). The caller
 * asks for the result when it is awake anyway. A non-blocking call of the runtime would always cost
 * a turn of the event loop.
 *
 * @module
 */
import { addressOf, openLibc } from "./libc.ts";
import { CStruct } from "./struct.ts";

/** The beginning of glibc's `struct aiocb`. */
export const AIOCB = new CStruct({
  ...{ aio_fildes: "i32", aio_lio_opcode: "i32", aio_reqprio: "i32" },
  ...{ aio_buf: "pointer", aio_nbytes: "u64" },
  ...{ sigev_value: "pointer", sigev_signo: "i32", sigev_notify: "i32" },
});
/** The size of the whole `struct aiocb`, and the offset of its field `aio_offset`. */
export const [AIOCB_BYTES, AIO_OFFSET_AT] = [168, 128];
/** From bits/sigevent-consts.h and asm-generic/errno.h. */
export const [SIGEV_NONE, EINPROGRESS] = [1, 115];

const SYMBOLS = {
  // void aio_init(const struct aioinit *init); never called, but only glibc has it. musl's structure
  // differs, and it starts a thread for each write.
  aio_init: { parameters: ["buffer"], result: "void" },
  // int aio_write(struct aiocb *aiocbp);
  aio_write: { parameters: ["buffer"], result: "i32" },
  // int aio_error(const struct aiocb *aiocbp);
  aio_error: { parameters: ["buffer"], result: "i32" },
  // ssize_t aio_return(struct aiocb *aiocbp); the low half of the result is all of it.
  aio_return: { parameters: ["buffer"], result: "i32" },
  // int aio_suspend(const struct aiocb *const list[], int nitems, const struct timespec *timeout);
  aio_suspend: { parameters: ["buffer", "i32", "pointer"], result: "i32", nonblocking: true },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];
type Bytes = Uint8Array<ArrayBuffer>;

let loaded: Library | null | undefined;

/** Writes to one open file, one write at a time. */
export class BackgroundWrite {
  readonly #libc: Library;
  readonly #request = new Uint8Array(AIOCB_BYTES);
  readonly #fields = new DataView(this.#request.buffer);
  /** The buffer whose address is in the request; the reference keeps it alive. */
  #buffer: Bytes | null = null;

  private constructor(libc: Library, file: number) {
    this.#libc = libc;
    this.#request.set(AIOCB.encode({ aio_fildes: file, sigev_notify: SIGEV_NONE }));
  }

  /** Returns null unless the C library is glibc 2.34 or newer. */
  static of(file: number): BackgroundWrite | null {
    try {
      loaded = loaded === undefined ? openLibc(SYMBOLS) : loaded;
    } catch {
      loaded = null;
    }
    return loaded && new BackgroundWrite(loaded, file);
  }

  /**
   * Starts to write the first `length` bytes of `buffer` at the file offset `at`. Returns false if
   * nothing was started, for example because the host has no room for another thread. Otherwise the
   * caller must keep this object until {@link result} is known.
   */
  start(buffer: Bytes, length: number, at: number): boolean {
    const { aio_buf, aio_nbytes } = AIOCB.offsets;
    if (buffer !== this.#buffer) this.#fields.setBigUint64(aio_buf, addressOf(buffer), true);
    this.#buffer = buffer;
    this.#fields.setBigUint64(aio_nbytes, BigInt(length), true);
    this.#fields.setBigUint64(AIO_OFFSET_AT, BigInt(at), true);
    return this.#libc.aio_write(this.#request) === 0;
  }

  /** The number of bytes written; -1 if the write failed, null while it is in progress. */
  result(): number | null {
    if (this.#libc.aio_error(this.#request) === EINPROGRESS) return null;
    return this.#libc.aio_return(this.#request);
  }

  /** Waits for the {@link result}. */
  async ended(): Promise<number> {
    const list = BigUint64Array.of(addressOf(this.#request));
    for (;;) {
      await this.#libc.aio_suspend(list, list.length, null);
      // A signal also ends the wait.
      const count = this.result();
      if (count !== null) return count;
    }
  }
}

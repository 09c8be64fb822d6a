/**
 * Writes to the tail file, which holds the newest log entries (`tail_format.ts`). The node's own
 * thread starts each write, which then waits for the disk on a background thread; such a thread
 * wakes up much faster than a Worker.
 *
 * @module
 */
import { fileLibrary, O_CLOEXEC, O_DSYNC, O_RDWR } from "../../ffi/file.ts";
import { cString } from "../../ffi/libc.ts";
import type { TailFile, TailWrite } from "../../tail/log_tail.ts";
import { TAIL_BYTES, TAIL_SUFFIX } from "../../tail/tail_format.ts";

/** The open tail file of a database. */
export class LinuxTailFile implements TailFile {
  readonly size = TAIL_BYTES;
  readonly #file: number;
  #written = Promise.resolve();

  private constructor(file: number) {
    this.#file = file;
  }

  /**
   * Opens the tail file of the database at `path`. Returns null on failure, in which case every
   * commit must use a database transaction.
   */
  static open(path: string): LinuxTailFile | null {
    const name = cString(`${path}${TAIL_SUFFIX}`);
    const file = fileLibrary().open(name, O_RDWR | O_DSYNC | O_CLOEXEC, 0);
    return file < 0 ? null : new LinuxTailFile(file);
  }

  /** Resolves when the last write has completed. */
  get written(): Promise<void> {
    return this.#written;
  }

  write({ buffer, length, at }: TailWrite, done: (ok: boolean) => void): void {
    this.#written = fileLibrary().pwriteLater(this.#file, buffer, BigInt(length), BigInt(at))
      .then((count) => done(Number(count) === length));
  }

  close(): void {
    fileLibrary().close(this.#file);
  }
}

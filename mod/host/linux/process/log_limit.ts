/**
 * Keeps the output of resources from filling the run directory, which is a small tmpfs that the whole
 * host shares.
 *
 * @module
 */
import { capacitySync } from "../../ffi/statvfs.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { readableNames } from "../fs/readable.ts";

/** A resource's log is truncated when it exceeds this size. */
const LOG_BYTES_MAX = 256 * 1024;
/** Number of bytes from the end of a truncated log that are kept in a second file. */
const LOG_BYTES_KEPT = 64 * 1024;
/** The logs are checked when the free space has shrunk by this much, or is less than this. */
const STEP_BYTES = 1024 * 1024;
/** A log that reaches this size between two checks is reported. */
const FLOOD_BYTES = 8 * 1024 * 1024;
/** The files to which a resource's processes keep writing: its log, and the output of its start. */
const GROWING = /\.(log|start)$/;

/** More output than a resource's log is meant to take. */
export interface Flood {
  /** The log's file name without its extension, which is the resource's ID. */
  readonly id: string;
  readonly bytes: number;
}

/** The largest flood that {@link LogWatch.look} has not returned yet. */
let unreported: Flood | null = null;

/** Truncates a log that is too long. Called from time to time; a failure is ignored. */
export function boundLog(path: string): void {
  try {
    inMemory(path, () => {
      using file = Deno.openSync(path, { read: true, write: true });
      const { size } = file.statSync();
      if (size <= LOG_BYTES_MAX) return;
      file.seekSync(size - LOG_BYTES_KEPT, Deno.SeekMode.Start);
      const kept = new Uint8Array(LOG_BYTES_KEPT);
      const length = file.readSync(kept) ?? 0;
      // Truncate first, because the log may have left no space for the copy. The resource writes in
      // append mode, so its next output goes to the start of the file.
      file.truncateSync(0);
      if (size >= Math.max(FLOOD_BYTES, unreported?.bytes ?? 0)) {
        unreported = {
          id: path.slice(path.lastIndexOf("/") + 1, path.lastIndexOf(".")),
          bytes: size,
        };
      }
      Deno.writeFileSync(`${path}.1`, kept.subarray(0, length), { mode: 0o600 });
    });
  } catch {
    // Ignore the error: usually there is no log yet.
  }
}

/**
 * Keeps the output of a resource's last run in the second file, where `logs` finds it. The new run
 * gets a file of its own, because its last line is quoted as the cause of its exit.
 */
export function rotateLog(path: string): void {
  boundLog(path);
  try {
    inMemory(path, () => {
      if (Deno.statSync(path).size > 0) Deno.renameSync(path, `${path}.1`);
    });
  } catch {
    // Before the first run, there is no log.
  }
}

/**
 * Truncates logs between the checks of their resources, which may be far apart. While nothing is
 * written, a look costs one system call, however many resources there are.
 */
export class LogWatch {
  readonly #folder: string;
  /** The most free space seen since the logs were last checked. */
  #mostFree = Infinity;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Must be called every few seconds. Returns the largest flood since the last call, if any. */
  look(): Flood | null {
    const free = this.#freeBytes();
    if (free < STEP_BYTES || free < this.#mostFree - STEP_BYTES) {
      const names = readableNames(this.#folder).filter((name) => GROWING.test(name));
      for (const name of names) boundLog(`${this.#folder}/${name}`);
      this.#mostFree = this.#freeBytes();
    } else this.#mostFree = Math.max(this.#mostFree, free);
    const flood = unreported;
    unreported = null;
    return flood;
  }

  #freeBytes(): number {
    return inMemory(this.#folder, capacitySync)?.freeBytes ?? Infinity;
  }
}

/**
 * Writes the important events to the event record, a file in the state directory, so that they
 * survive a daemon restart or a reboot. Nothing waits for these writes: events queue in memory, one
 * write at a time is in progress, and if the disk hangs, the oldest queued events are dropped.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { diskBytesAt } from "../../host/linux/fs/free_space.ts";
import type { Overview, SampleLine } from "../../node/view.ts";
import { encodeEvent, encodeSample, type Told } from "./recorded_event.ts";
import { type Entry, type RingFile, RingWriter } from "./ring_writer.ts";
import { offThread } from "../../host/linux/fs/off_thread.ts";
import { within } from "../../host/waiting.ts";

/** File name of the event record in the state directory. */
export const RECORD_FILE = STATE_FILES.events.path;
/** Maximum size of the event record; enough for several months in a quiet cluster. */
const BYTES_MAX = 64 * 1024 * 1024;
/** On a small disk, the event record takes up at most this fraction of the space. */
const DISK_SHARE = 1 / 64;
const QUEUE_MAX = 4096;
/** Events are collected for this long and then written in one batch. */
const GATHER_MS: Millis = 500;
/** Delay before a failed write is retried. */
const AGAIN_MS: Millis = 30_000;
/** How long an orderly stop waits for the last events. */
const CLOSE_MS: Millis = 1000;

/** The event record of one node. */
export class EventRecord {
  readonly #path: string;
  #queue: Entry[] = [];
  #writer: RingWriter | null = null;
  #file: Deno.FsFile | null = null;
  #writing: Promise<void> | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /**
   * True if the next write must be synced. Queued events must survive a power cut, but periodic
   * samples of the node's state need not.
   */
  #mustSync = false;
  #closed = false;

  constructor(state: string) {
    this.#path = `${state}/${RECORD_FILE}`;
  }

  /** Records a sample of the node's state; must be called every `SAMPLE_MS`. */
  sample(now: Overview, late?: SampleLine["late"], lags?: SampleLine["lags"]): void {
    if (now.cluster !== null) this.#add(encodeSample(now, late, lags), false);
  }

  /**
   * Records an event. Transactions are left out: they have a history of their own, and there may be
   * thousands per second.
   */
  note(told: Told): void {
    if (told.stream === "config" && told.code === null) return;
    this.#add(encodeEvent(told), true);
  }

  /** Resolves when everything that was recorded so far can be read from the file. */
  async flushed(): Promise<void> {
    clearTimeout(this.#timer);
    await this.#writing;
    await this.#write();
  }

  /** Writes the remaining events, unless the disk hangs, and closes the file. */
  async close(): Promise<void> {
    await within(CLOSE_MS, this.flushed());
    clearTimeout(this.#timer);
    this.#closed = true;
    this.#release();
  }

  #add(content: Uint8Array, mustLast: boolean): void {
    if (this.#closed) return;
    this.#mustSync ||= mustLast;
    if (this.#queue.push({ ms: Date.now(), content }) > QUEUE_MAX) this.#queue.shift();
    if (this.#writing === null && this.#queue.length === 1) this.#plan(GATHER_MS);
  }

  #plan(afterMs: Millis): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#write(), afterMs);
  }

  /** Writes all queued events; on an error, they stay in the queue for the next attempt. */
  #write(): Promise<void> {
    if (this.#queue.length === 0 || this.#closed) return Promise.resolve();
    return this.#writing ??= this.#attempt().then((again) => {
      this.#writing = null;
      if (this.#closed) this.#release();
      else if (this.#queue.length > 0) this.#plan(again);
    });
  }

  async #attempt(): Promise<Millis> {
    const [queue, mustSync] = [this.#queue, this.#mustSync];
    [this.#queue, this.#mustSync] = [[], false];
    try {
      const writer = this.#writer ??= await this.#open();
      await offThread(this.#path, async () => {
        await writer.append(queue);
        if (mustSync) await writer.sync();
      });
      return GATHER_MS;
    } catch {
      // The disk is full, read-only or broken. Other parts of the daemon report that.
      this.#queue = [...queue, ...this.#queue].slice(-QUEUE_MAX);
      this.#mustSync ||= mustSync;
      this.#release();
      return AGAIN_MS;
    }
  }

  async #open(): Promise<RingWriter> {
    const file = await offThread(
      this.#path,
      (path) => Deno.open(path, { read: true, write: true, create: true, mode: 0o600 }),
    );
    this.#file = file;
    const diskBytes = await diskBytesAt(this.#path) ?? Infinity;
    const bytesMax = Math.min(BYTES_MAX, DISK_SHARE * diskBytes);
    return await offThread(this.#path, () => RingWriter.open(new DiskFile(file), bytesMax));
  }

  #release(): void {
    if (this.#writing !== null && this.#closed) return;
    this.#file?.close();
    [this.#file, this.#writer] = [null, null];
  }
}

/** A file whose operations run outside the node's thread. Only one is in progress at a time. */
class DiskFile implements RingFile {
  readonly #file: Deno.FsFile;

  constructor(file: Deno.FsFile) {
    this.#file = file;
  }

  async size(): Promise<number> {
    return (await this.#file.stat()).size;
  }

  async read(at: number, length: number): Promise<Uint8Array> {
    await this.#file.seek(at, Deno.SeekMode.Start);
    const bytes = new Uint8Array(length);
    let filled = 0;
    while (filled < length) {
      // deno-lint-ignore no-await-in-loop -- each read continues the last one
      const count = await this.#file.read(bytes.subarray(filled));
      if (count === null) break;
      filled += count;
    }
    return bytes.subarray(0, filled);
  }

  async write(at: number, bytes: Uint8Array): Promise<void> {
    await this.#file.seek(at, Deno.SeekMode.Start);
    for (let done = 0; done < bytes.length;) {
      // deno-lint-ignore no-await-in-loop -- each write continues the last one
      done += await this.#file.write(bytes.subarray(done));
    }
  }

  sync(): Promise<void> {
    return this.#file.syncData();
  }
}

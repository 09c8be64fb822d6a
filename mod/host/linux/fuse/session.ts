/**
 * Serves one mounted file system until it is unmounted.
 *
 * Another thread waits for requests (poll(2)), so that timers, sockets and the watchdog keep
 * working. This thread reads them, because switching threads costs more than most requests. After
 * each request, this thread keeps polling the device for a moment, because a program's open, read
 * and close come in quick succession. However many requests are waiting, this thread handles them
 * only for a limited time before the event loop continues: heartbeats come first.
 *
 * @module
 */
import {
  type FuseDevice,
  MNT_DETACH,
  MNT_FORCE,
  UMOUNT_NOFOLLOW,
  unmount,
} from "../../ffi/fuse_device.ts";
import { ENODEV } from "../../ffi/file.ts";
import type { FuseHandlers, FuseSession } from "../../ports.ts";
import { errnoText } from "../system/errno_text.ts";
import { type Mount, mountAt, readMounts } from "./mountinfo.ts";

/** How long the device is polled for another request after each request. */
export const SPIN_MS = 0.03;
/**
 * How long requests are handled before control returns to the event loop. A request that has
 * already started may run past this limit.
 */
export const TURN_MS = 2;
/**
 * Maximum number of notifications to the kernel that are written concurrently. Each write can block
 * in the kernel, and then ties up one of the runtime's roughly 30 pool threads.
 */
export const NOTICES_AT_ONCE_MAX = 4;
/** Maximum number of notifications waiting to be written; more are dropped. */
export const NOTICES_MAX = 65_536;
/**
 * Number of consecutive read(2) errors that end the session. A single error may be spurious,
 * because other calls change errno, too.
 */
const READ_ERRORS_MAX = 3;
/** Error number for an aborted connection, from asm-generic/errno.h. */
const ECONNABORTED = 103;

/** The FUSE device functions that a session uses. */
export type FuseChannel = Pick<
  FuseDevice,
  "read" | "write" | "writeAside" | "wait" | "ring" | "close"
>;

/** What a {@link LinuxFuseSession} needs. */
export interface FuseSessionParts {
  readonly device: FuseChannel;
  /** The mount that this session serves, and removes when it ends. */
  readonly mount: Mount;
  readonly handlers: FuseHandlers;
  /** Returns the time of a monotonic clock in milliseconds, with fractions. */
  readonly now: () => number;
}

/** One mounted file system. */
export class LinuxFuseSession implements FuseSession {
  readonly #device: FuseChannel;
  readonly #mount: Mount;
  readonly #handlers: FuseHandlers;
  readonly #now: () => number;
  /** Notifications to the kernel that are waiting to be written. */
  #notices: Uint8Array[] = [];
  readonly #writing = new Set<Promise<void>>();
  /** Why the session is ending; null until it begins to end. */
  #end: string | null = null;
  #ending: Promise<void> | null = null;
  #closed = false;

  constructor(parts: FuseSessionParts) {
    this.#device = parts.device;
    this.#mount = parts.mount;
    this.#handlers = parts.handlers;
    this.#now = parts.now;
  }

  /** Serves requests until the session ends, then reports why it ended. */
  async run(): Promise<void> {
    while (!this.#closed) {
      await this.#device.wait();
      if (!this.#closed) this.#turn();
    }
    this.#ending ??= this.#unmount();
    await this.#ending;
    await Promise.all(this.#writing);
    this.#device.close();
    this.#handlers.onClosed(this.#end ?? "unmounted");
  }

  reply(bytes: Uint8Array): void {
    // Errors from writing a reply need no handling. ENOENT: the request was aborted. ENODEV: the
    // mount is gone, which the next read reports. EINVAL: the reply was malformed, and the kernel
    // has turned it into an EIO.
    if (!this.#closed) this.#device.write(ownBytes(bytes));
  }

  notify(bytes: Uint8Array): void {
    if (this.#closed || this.#notices.length >= NOTICES_MAX) return;
    this.#notices.push(bytes);
    this.#writeNotices();
  }

  unmount(): void {
    this.#end ??= "unmounted";
    this.#ending ??= this.#unmount().then(() => this.#close());
  }

  /** Handles waiting requests for a limited time. */
  #turn(): void {
    this.#take();
    if (!this.#closed) this.#handlers.onRest();
  }

  #take(): void {
    const started = this.#now();
    let spinUntil = 0;
    let errors = 0;
    for (;;) {
      const result = this.#device.read();
      if (result.got === "request") {
        errors = 0;
        this.#handlers.onRequest(result.bytes);
        if (this.#closed) return;
        const now = this.#now();
        if (now - started >= TURN_MS) return;
        spinUntil = now + SPIN_MS;
      } else if (result.got === "nothing") {
        errors = 0;
        if (this.#now() >= spinUntil) return;
      } else if (result.got === "error" && ++errors >= READ_ERRORS_MAX) {
        this.#end ??= whyClosed(result.errno);
        return this.#close();
      }
    }
  }

  /** Stops taking requests, and wakes the thread that waits for them. */
  #close(): void {
    this.#closed = true;
    this.#notices = [];
    this.#device.ring();
  }

  #writeNotices(): void {
    while (this.#writing.size < NOTICES_AT_ONCE_MAX) {
      const next = this.#notices.shift();
      if (next === undefined) return;
      const writing: Promise<void> = this.#device.writeAside(ownBytes(next)).then(() => {
        this.#writing.delete(writing);
        this.#writeNotices();
      });
      this.#writing.add(writing);
    }
  }

  /**
   * Unmounts the file system. If a normal unmount fails, for example because files are open, it
   * forces one: MNT_FORCE aborts pending requests, so that no program waits forever for a reply.
   */
  async #unmount(): Promise<void> {
    for (const flags of [0, MNT_DETACH | MNT_FORCE]) {
      // Do not remove a foreign mount that covers this session's mount.
      if (mountAt(readMounts(), this.#mount.target)?.id !== this.#mount.id) return;
      if (await unmount(this.#mount.target, flags | UMOUNT_NOFOLLOW)) return;
    }
  }
}

/**
 * Casts `bytes` to an array backed by a plain ArrayBuffer. This is safe because a session never
 * writes to the device from memory that is shared with another thread.
 */
function ownBytes(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return bytes as Uint8Array<ArrayBuffer>;
}

function whyClosed(errno: number): string {
  if (errno === ENODEV) return "another program unmounted the file system";
  if (errno === ECONNABORTED) return "another program aborted the FUSE connection";
  return `reading the device failed with ${errnoText(errno)}`;
}

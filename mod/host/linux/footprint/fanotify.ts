/** A group of fanotify(7) that is only notified, so no process ever waits for it. @module */
import { cString, errno, openLibc } from "../../ffi/libc.ts";

export const FAN_OPEN = 0x20;
/** FAN_MODIFY and FAN_CLOSE_WRITE. Only the second one shows a write through a mapping. */
export const FAN_WRITES = 0x02 | 0x08;
export const FAN_ACCESSES = FAN_OPEN | FAN_WRITES;
const FAN_EVENT_ON_CHILD = 0x0800_0000;
const FAN_ONDIR = 0x4000_0000;
const [FAN_CLOEXEC, FAN_NONBLOCK] = [0x01, 0x02];
const MARK = {
  add: 0x01,
  remove: 0x02,
  mount: 0x10,
  ignoredMask: 0x20,
  survivesModify: 0x40,
  flush: 0x80,
  fileSystem: 0x100,
  ignore: 0x400,
} as const;
const IGNORING = MARK.add | MARK.ignoredMask | MARK.survivesModify;
/** O_RDONLY, O_NONBLOCK and O_CLOEXEC, on all supported architectures. */
const EVENT_FILE_FLAGS = 0o4000 | 0o2000000;
const AT_FDCWD = -100;
const POLLIN = 1;
const EAGAIN = 11;
/** ENOMEM, ENFILE and EMFILE. The kernel drops an event whose file it cannot open. */
const EXHAUSTED = [12, 23, 24];
/** `struct fanotify_event_metadata` */
const EVENT = { bytes: 24, mask: 8, fd: 16, pid: 20 } as const;
/** Each event takes a descriptor until it has been handled. */
const EVENTS_PER_READ = 256;

const SYMBOLS = {
  // int fanotify_init(unsigned int flags, unsigned int event_f_flags);
  fanotify_init: { parameters: ["u32", "u32"], result: "i32" },
  // int fanotify_mark(int fd, unsigned int flags, uint64_t mask, int dirfd, const char *path);
  fanotify_mark: { parameters: ["i32", "u32", "u64", "i32", "buffer"], result: "i32" },
  read: { parameters: ["i32", "buffer", "usize"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
  poll: { parameters: ["buffer", "usize", "i32"], result: "i32", nonblocking: true },
} as const satisfies Deno.ForeignLibraryInterface;

let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

export interface FileEvent {
  readonly mask: number;
  /** The file, opened through the mount that the process has used. Negative if events were lost. */
  readonly fd: number;
  readonly pid: number;
}

export class Fanotify {
  readonly #libc = library ??= openLibc(SYMBOLS);
  readonly #buffer = new Uint8Array(EVENT.bytes * EVENTS_PER_READ);
  readonly #fd: number;

  /** Throws if the kernel refuses. */
  constructor() {
    this.#fd = this.#libc.fanotify_init(FAN_CLOEXEC | FAN_NONBLOCK, EVENT_FILE_FLAGS);
    if (this.#fd < 0) throw new Error(`the kernel refuses fanotify (errno ${errno()})`);
  }

  /** Begins or ends the reports for the file system of a path. Returns false if the kernel refuses. */
  watch(path: string, change: "add" | "remove"): boolean {
    return this.#mark(MARK[change] | MARK.fileSystem, FAN_ACCESSES | FAN_ONDIR, path);
  }

  /** Resolves when one of the groups has an event, or after `limitMs`. */
  static async awaitAny(groups: readonly Fanotify[], limitMs: number): Promise<void> {
    const waits = new Int32Array(groups.flatMap((group) => [group.#fd, POLLIN]));
    await (library ??= openLibc(SYMBOLS)).poll(waits, BigInt(groups.length), limitMs);
    // This keeps the buffer alive while the kernel uses it.
    waits.fill(0);
  }

  /** Passes on some of the waiting events. Returns false if there were none. */
  read(handle: (events: readonly FileEvent[]) => void): boolean {
    const length = this.#libc.read(this.#fd, this.#buffer, BigInt(this.#buffer.length));
    const failure = length < 0 ? errno() : 0;
    const view = new DataView(this.#buffer.buffer);
    const events: FileEvent[] = EXHAUSTED.includes(failure) ? [{ mask: 0, fd: -1, pid: 0 }] : [];
    for (let at = 0; at < length; at += EVENT.bytes) {
      const field = (offset: number) => view.getInt32(at + offset, true);
      events.push({ mask: field(EVENT.mask), fd: field(EVENT.fd), pid: field(EVENT.pid) });
    }
    try {
      handle(events);
    } finally {
      for (const { fd } of events) if (fd >= 0) this.#libc.close(fd);
    }
    return failure !== EAGAIN;
  }

  ignoreMount(place: string | number): void {
    this.#mark(IGNORING | MARK.mount, FAN_ACCESSES, place);
  }

  ignoreFile(fd: number, mask: number): void {
    this.#mark(IGNORING, mask, fd);
  }

  /** Ignores what is directly in it. Linux has the first form since 6.0. */
  ignoreDirectory(path: string, mask: number): boolean {
    return [MARK.add | MARK.ignore | MARK.survivesModify, IGNORING]
      .some((flags) => this.#mark(flags, mask | FAN_EVENT_ON_CHILD | FAN_ONDIR, path));
  }

  /** Ends the ignoring of all files and directories, but not that of mounts. */
  heedAll(): void {
    this.#mark(MARK.flush, 0, "/");
  }

  close(): void {
    this.#libc.close(this.#fd);
  }

  #mark(flags: number, mask: number, place: string | number): boolean {
    const [fd, path] = typeof place === "number" ? [place, null] : [AT_FDCWD, cString(place)];
    return this.#libc.fanotify_mark(this.#fd, flags, BigInt(mask), fd, path) === 0;
  }
}

/**
 * /dev/fuse and the mount functions. The C prototype of each function is given above its symbol.
 *
 * Calls that may block run outside the event loop's thread (`nonblocking`). Their errno belongs to
 * another thread and cannot be read, so they report only success or failure.
 *
 * @module
 */
import { HERE } from "./abi.ts";
import { cString, errno, openLibc } from "./libc.ts";

const { O_RDWR, O_CLOEXEC, O_NONBLOCK, POLLIN } = HERE;
/** Flags for mount(2). */
export const MS_NOSUID = BigInt(HERE.MS_NOSUID);
export const MS_NODEV = BigInt(HERE.MS_NODEV);
export const MS_NOATIME = BigInt(HERE.MS_NOATIME);
const MS_BIND = 4096n;
/** Flags for umount2(2). */
export const { MNT_FORCE, MNT_DETACH, UMOUNT_NOFOLLOW } = HERE;
const EFD_FLAGS = HERE.EFD_CLOEXEC | HERE.EFD_NONBLOCK;

/** Error numbers, from asm-generic/errno-base.h and errno.h. */
const EINTR = 4;
const ENOENT = 2;
const EAGAIN = 11;

const SYMBOLS = {
  // int open(const char *pathname, int flags, ...);
  // deno-lint-ignore pentad/no-disk-wait -- opens only /dev/fuse
  open: { parameters: ["buffer", "i32", "u32"], result: "i32" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
  // ssize_t read(int fd, void *buf, size_t count);
  read: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  // ssize_t write(int fd, const void *buf, size_t count);
  write: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  writeAside: {
    name: "write",
    parameters: ["i32", "buffer", "usize"],
    result: "isize",
    nonblocking: true,
  },
  // int poll(struct pollfd *fds, nfds_t nfds, int timeout);
  poll: { parameters: ["buffer", "u64", "i32"], result: "i32", nonblocking: true },
  // int eventfd(unsigned int initval, int flags);
  eventfd: { parameters: ["u32", "i32"], result: "i32" },
  // int mount(const char *source, const char *target, const char *filesystemtype,
  //           unsigned long mountflags, const void *data);
  // deno-lint-ignore pentad/no-disk-wait -- another thread has just looked up the path; errno is needed
  mount: { parameters: ["buffer", "buffer", "buffer", "u64", "buffer"], result: "i32" },
  mountAside: {
    name: "mount",
    parameters: ["buffer", "buffer", "buffer", "u64", "pointer"],
    result: "i32",
    nonblocking: true,
  },
  // int umount2(const char *target, int flags);
  umount2: { parameters: ["buffer", "i32"], result: "i32", nonblocking: true },
  openAside: {
    name: "open",
    parameters: ["buffer", "i32", "u32"],
    result: "i32",
    nonblocking: true,
  },
  // int ioctl(int fd, unsigned long request, ...);
  ioctl: { parameters: ["i32", "u64", "buffer"], result: "i32", nonblocking: true },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

let loaded: Library | null = null;

function library(): Library {
  loaded ??= openLibc(SYMBOLS);
  return loaded;
}

/**
 * Buffers whose address another thread is using, kept here so that they are not garbage-collected.
 */
const pinned = new Set<Uint8Array>();

async function aside<T>(buffer: Uint8Array, call: Promise<T>): Promise<T> {
  pinned.add(buffer);
  try {
    return await call;
  } finally {
    pinned.delete(buffer);
  }
}

/** Mounts with the default options, on another thread; returns false if the kernel refuses. */
export async function mount(source: string, target: string, type: string): Promise<boolean> {
  const [from, to, name] = [cString(source), cString(target), cString(type)];
  const call = library().mountAside(from, to, name, type === "bind" ? MS_BIND : 0n, null);
  return await aside(from, aside(to, aside(name, call))) === 0;
}

/**
 * Unmounts the topmost file system at `target`; returns false if the kernel refuses. `flags` is
 * passed to umount2(2).
 */
export async function unmount(target: string, flags: number): Promise<boolean> {
  const path = cString(target);
  return await aside(path, library().umount2(path, flags)) === 0;
}

/**
 * Sets or clears the immutable attribute of a directory (`i` in chattr(1)). While it is set, not
 * even root can create or remove anything there. Returns false on failure: many file systems have
 * no such attribute, and a container might lack the permission to change it.
 */
export async function setImmutable(directory: string, on: boolean): Promise<boolean> {
  const { openAside, ioctl, close } = library();
  const path = cString(directory);
  const fd = await aside(path, openAside(path, O_CLOEXEC | O_NONBLOCK, 0));
  if (fd < 0) return false;
  try {
    // The kernel reads and writes an int, although the ioctl is declared as taking a long.
    const flags = new Uint32Array(2);
    const bytes = new Uint8Array(flags.buffer);
    const call = (request: number) => aside(bytes, ioctl(fd, BigInt(request), bytes));
    if (await call(HERE.FS_IOC_GETFLAGS) !== 0) return false;
    const [before = 0] = flags;
    const after = on ? before | HERE.FS_IMMUTABLE_FL : before & ~HERE.FS_IMMUTABLE_FL;
    if (after === before) return true;
    flags[0] = after;
    return await call(HERE.FS_IOC_SETFLAGS) === 0;
  } finally {
    close(fd);
  }
}

/**
 * The result of reading /dev/fuse: a request, no request yet, a read to be retried, or an errno.
 */
export type ReadResult =
  | { readonly got: "request"; readonly bytes: Uint8Array }
  | { readonly got: "nothing" | "retry" }
  | { readonly got: "error"; readonly errno: number };

const NOTHING: ReadResult = { got: "nothing" };
const RETRY: ReadResult = { got: "retry" };

/** An open /dev/fuse. Once `mount` is called, the kernel sends its requests through it. */
export class FuseDevice {
  readonly #libc: Library;
  readonly #fd: number;
  readonly #bell: number;
  readonly #buffer: Uint8Array<ArrayBuffer>;
  /**
   * Two `struct pollfd { int fd; short events; short revents; }` entries: one for /dev/fuse, and
   * one for the eventfd that wakes `wait`.
   */
  readonly #polled = new Int32Array(4);
  readonly #polledBytes = new Uint8Array(this.#polled.buffer);

  private constructor(
    libc: Library,
    parts: { fd: number; bell: number; bufferBytes: number },
  ) {
    this.#libc = libc;
    this.#fd = parts.fd;
    this.#bell = parts.bell;
    this.#buffer = new Uint8Array(parts.bufferBytes);
    this.#polled.set([parts.fd, POLLIN, parts.bell, POLLIN]);
  }

  /** Opens the device at `path`; returns an errno on failure. */
  static open(path: string, bufferBytes: number): FuseDevice | number {
    const libc = library();
    const fd = libc.open(cString(path), O_RDWR | O_CLOEXEC | O_NONBLOCK, 0);
    if (fd < 0) return errno();
    const bell = libc.eventfd(0, EFD_FLAGS);
    if (bell >= 0) return new FuseDevice(libc, { fd, bell, bufferBytes });
    const code = errno();
    libc.close(fd);
    return code;
  }

  /**
   * Calls mount(2) with this device; returns 0 or an errno. Does not wait for the INIT request that
   * the kernel sends.
   */
  mount(
    ask: { source: string; target: string; type: string; flags: bigint; data: string },
  ): number {
    const { source, target, type, flags, data } = ask;
    const whole = cString(`fd=${this.#fd},${data}`);
    const code = this.#libc.mount(cString(source), cString(target), cString(type), flags, whole);
    return code === 0 ? 0 : errno();
  }

  /** Reads the next request into a new buffer, or reports why there is none. Never blocks. */
  read(): ReadResult {
    const got = Number(this.#libc.read(this.#fd, this.#buffer, BigInt(this.#buffer.length)));
    if (got >= 0) return { got: "request", bytes: this.#buffer.slice(0, got) };
    const code = errno();
    if (code === EAGAIN) return NOTHING;
    // ENOENT: the request was aborted while it was being read.
    return code === EINTR || code === ENOENT ? RETRY : { got: "error", errno: code };
  }

  /** Writes a reply; returns 0 or an errno. */
  write(bytes: Uint8Array<ArrayBuffer>): number {
    return this.#libc.write(this.#fd, bytes, BigInt(bytes.length)) < 0 ? errno() : 0;
  }

  /** Writes a notification on another thread, because the kernel may block the call. */
  async writeAside(bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    const call = this.#libc.writeAside(this.#fd, bytes, BigInt(bytes.length));
    await aside(bytes, call);
  }

  /** Waits, on another thread, until there is a request or an error, or `ring` is called. */
  async wait(): Promise<void> {
    await aside(this.#polledBytes, this.#libc.poll(this.#polledBytes, 2n, -1));
  }

  /** Wakes a pending `wait`, and makes every later `wait` return immediately. */
  ring(): void {
    this.#libc.write(this.#bell, new Uint8Array([1, 0, 0, 0, 0, 0, 0, 0]), 8n);
  }

  /**
   * Closes the device. Call this only while no `wait` and no `writeAside` is in progress: another
   * file may soon get the same descriptor.
   */
  close(): void {
    this.#libc.close(this.#fd);
    this.#libc.close(this.#bell);
  }
}

/**
 * Process handles that cannot refer to a reused pid (pidfd_open(2), pidfd_send_signal(2)), and the
 * kernel's clocks (clock_gettime(2)).
 *
 * @module
 */
import { type Instant, instant } from "../../base/time.ts";
import { HERE } from "./abi.ts";
import { openLibc } from "./libc.ts";

const SYS_PIDFD_SEND_SIGNAL = BigInt(HERE.SYS_pidfd_send_signal);
const SYS_PIDFD_OPEN = BigInt(HERE.SYS_pidfd_open);
const SYS_PIDFD_GETFD = BigInt(HERE.SYS_pidfd_getfd);
const { CLOCK_BOOTTIME } = HERE;

export const { SIGINT, SIGKILL, SIGTERM } = HERE;

const SYMBOLS = {
  // long syscall(long number, ...);
  syscall: { parameters: ["i64", "i64", "i64", "i64", "i64"], result: "i64" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
  // int getsockopt(int sockfd, int level, int optname, void *optval, socklen_t *optlen);
  getsockopt: { parameters: ["i32", "i32", "i32", "buffer", "buffer"], result: "i32" },
  // int poll(struct pollfd *fds, nfds_t nfds, int timeout);
  poll: { parameters: ["buffer", "u64", "i32"], result: "i32" },
  // int clock_gettime(clockid_t clockid, struct timespec *tp);
  clock_gettime: { parameters: ["i32", "buffer"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

let loaded: Library | null = null;

function library(): Library {
  loaded ??= openLibc(SYMBOLS);
  return loaded;
}

/**
 * struct timespec { time_t tv_sec; long tv_nsec; }, both 64 bits wide and little-endian. The low
 * half of each is enough for 136 years, and is read without a BigInt.
 */
const timespec = new Uint32Array(4);
const timespecBytes = new Uint8Array(timespec.buffer);

/** Reads the clock that keeps running while the host is suspended. */
export function boottime(): Instant {
  return instant(clockMs(CLOCK_BOOTTIME));
}

/** Reads one of the kernel's clocks, in milliseconds. */
export function clockMs(clock: number): number {
  if (library().clock_gettime(clock, timespecBytes) !== 0) {
    throw new Error(`Cannot read clock ${clock}`);
  }
  return (timespec[0] ?? 0) * 1000 + (timespec[2] ?? 0) / 1e6;
}

/** Opens a handle of the process `pid`; null if it is gone, or the kernel has no such handles. */
export function openPidfd(pid: number): number | null {
  const fd = Number(library().syscall(SYS_PIDFD_OPEN, BigInt(pid), 0n, 0n, 0n));
  return fd < 0 ? null : fd;
}

/**
 * Reads integer options of another process's socket, by pidfd_getfd(2). An option that the socket
 * lacks is 0. Returns null if the kernel does not lend the socket.
 */
export function readSocketOptions(
  { pid, descriptor }: { readonly pid: number; readonly descriptor: number },
  options: readonly (readonly [level: number, name: number])[],
): number[] | null {
  const libc = library();
  const pidfd = openPidfd(pid);
  if (pidfd === null) return null;
  const fd = Number(libc.syscall(SYS_PIDFD_GETFD, BigInt(pidfd), BigInt(descriptor), 0n, 0n));
  libc.close(pidfd);
  if (fd < 0) return null;

  const values = options.map(([level, name]) => {
    const value = new Int32Array(1);
    libc.getsockopt(fd, level, name, value, Uint32Array.of(value.byteLength));
    return value[0] ?? 0;
  });
  libc.close(fd);
  return values;
}

export function closePidfd(fd: number): void {
  library().close(fd);
}

/**
 * Calls poll(2) without waiting; each `struct pollfd` is two elements. A handle is readable once its
 * process has exited.
 */
export function pollPidfds(fds: Int32Array<ArrayBuffer>): number {
  return library().poll(fds, BigInt(fds.length / 2), 0);
}

/**
 * Sends a signal to the process `pid`. It first opens a pidfd, and then calls `same()` to confirm
 * that the pid still belongs to the intended process. Returns false if the process is gone, the pid
 * has been reused, or permission is denied.
 */
export async function signalProcess(
  pid: number,
  signal: number,
  same: () => Promise<boolean>,
): Promise<boolean> {
  const libc = library();
  const fd = openPidfd(pid);
  if (fd === null) return false;
  try {
    if (!await same()) return false;
    return libc.syscall(SYS_PIDFD_SEND_SIGNAL, BigInt(fd), BigInt(signal), 0n, 0n) === 0n;
  } finally {
    libc.close(fd);
  }
}

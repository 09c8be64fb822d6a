/**
 * The watchdog device's ioctls (linux/watchdog.h), and the log in which its driver describes itself.
 *
 * @module
 */
import { HERE } from "./abi.ts";
import { cString, openLibc } from "./libc.ts";

/** WDIOC_SETTIMEOUT takes seconds, and returns the timeout that was set. */
const { WDIOC_GETSUPPORT, WDIOC_KEEPALIVE, WDIOC_SETTIMEOUT, WDIOC_GETTIMEOUT } = HERE;
const { WDIOC_SETOPTIONS, WDIOS_DISABLECARD } = HERE;
/** A flag in watchdog_info.options: the device only raises an alarm and resets nothing. */
export const { WDIOF_ALARMONLY } = HERE;
/** Another flag: closing the device stops it only after the magic character. */
export const { WDIOF_MAGICCLOSE } = HERE;

/**
 * The magic character `V` from linux/watchdog.h. Writing it before the device is closed disarms the
 * watchdog.
 */
const MAGIC = new Uint8Array([0x56]);
const { O_WRONLY, O_CLOEXEC } = HERE;

/** struct watchdog_info: u32 options, u32 firmware_version, u8 identity[32] */
const INFO_BYTES = 40;
const IDENTITY_AT = 8;

const SYMBOLS = {
  // int open(const char *pathname, int flags, ...);
  open: { parameters: ["buffer", "i32", "u32"], result: "i32" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
  // ssize_t write(int fd, const void *buf, size_t count);
  write: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  // int ioctl(int fd, unsigned long request, ...);
  ioctl: { parameters: ["i32", "u64", "buffer"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

/** What a device reports about itself. */
export interface WatchdogInfo {
  readonly options: number;
  readonly identity: string;
}

/**
 * An open watchdog device. Opening it arms most watchdogs; an IPMI watchdog is armed by the first
 * keepalive.
 */
export class WatchdogFile {
  readonly #libc: Library;
  readonly #fd: number;
  readonly #value = new Int32Array(1);
  readonly #bytes = new Uint8Array(this.#value.buffer);

  private constructor(libc: Library, fd: number) {
    this.#libc = libc;
    this.#fd = fd;
  }

  /** Opens the device, which usually arms it. Returns null if it is missing or in use. */
  static open(path: string): WatchdogFile | null {
    const libc = openLibc(SYMBOLS);
    const fd = libc.open(cString(path), O_WRONLY | O_CLOEXEC, 0);
    return fd < 0 ? null : new WatchdogFile(libc, fd);
  }

  get descriptor(): number {
    return this.#fd;
  }

  /** Returns the device's capability flags and name; null if the file is not a watchdog. */
  info(): WatchdogInfo | null {
    const bytes = new Uint8Array(INFO_BYTES);
    if (this.#libc.ioctl(this.#fd, BigInt(WDIOC_GETSUPPORT), bytes) !== 0) return null;
    const text = new TextDecoder("latin1").decode(bytes.subarray(IDENTITY_AT));
    return {
      options: new DataView(bytes.buffer).getUint32(0, true),
      identity: text.split("\0", 1)[0] ?? "",
    };
  }

  /**
   * Requests a timeout in seconds. Returns the timeout that is now in effect, or null if the device
   * does not report it.
   */
  setTimeout(seconds: number): number | null {
    this.#value[0] = seconds;
    this.#libc.ioctl(this.#fd, BigInt(WDIOC_SETTIMEOUT), this.#bytes);
    this.#value[0] = 0;
    const told = this.#libc.ioctl(this.#fd, BigInt(WDIOC_GETTIMEOUT), this.#bytes) === 0;
    return told ? this.#value[0] ?? null : null;
  }

  /**
   * Restarts the countdown; returns false if the device refuses. Some devices lack the ioctl for
   * this, and accept only a write.
   */
  keepAlive(): boolean {
    return this.#libc.ioctl(this.#fd, BigInt(WDIOC_KEEPALIVE), this.#bytes) === 0 ||
      this.#libc.write(this.#fd, new Uint8Array(1), 1n) === 1n;
  }

  /**
   * Stops the countdown. Returns false if it continues, which is the case if the driver was loaded
   * with nowayout.
   */
  stop(): boolean {
    this.#value[0] = WDIOS_DISABLECARD;
    return this.#libc.ioctl(this.#fd, BigInt(WDIOC_SETOPTIONS), this.#bytes) === 0;
  }

  /** Closes the device, which keeps counting down. The kernel treats this as a keepalive. */
  leave(): void {
    this.#libc.close(this.#fd);
  }

  /**
   * Writes the magic character and closes the device. Call {@link stop} first: the IPMI driver
   * treats every write, and any close without the magic character, as a keepalive. With nowayout
   * the driver ignores the character, and only a watchdog that was stopped stays disarmed.
   */
  close(): void {
    this.#libc.write(this.#fd, MAGIC, 1n);
    this.#libc.close(this.#fd);
  }
}

/** SYSLOG_ACTION_READ_ALL and SYSLOG_ACTION_SIZE_BUFFER of syslog(2). Neither changes the log. */
const [READ_LOG, MEASURE_LOG] = [3, 10];
const LOG_BYTES_MAX = 16 * 1024 * 1024;

/** Returns the newest part of the kernel's log, with each line's priority; null if that is denied. */
export function readKernelLog(): string | null {
  // int klogctl(int type, char *bufp, int len);
  const { klogctl } = openLibc({
    klogctl: { parameters: ["i32", "buffer", "i32"], result: "i32" },
  });
  const size = klogctl(MEASURE_LOG, null, 0);
  if (size <= 0) return null;
  // The lines get a prefix that the kernel's buffer does not hold.
  const bytes = new Uint8Array(Math.min(2 * size, LOG_BYTES_MAX));
  const length = klogctl(READ_LOG, bytes, bytes.length);
  return length < 0 ? null : new TextDecoder().decode(bytes.subarray(0, length));
}

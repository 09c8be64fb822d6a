/**
 * Socket types that the runtime does not support: netlink(7), packet(7) and raw(7).
 *
 * @module
 */
import { HERE } from "./abi.ts";
import { EIO } from "./file.ts";
import { addressOf, errno, openLibc } from "./libc.ts";

export const { AF_NETLINK, AF_PACKET, SOCK_RAW } = HERE;
const { SOCK_CLOEXEC, SOCK_NONBLOCK, MSG_DONTWAIT } = HERE;
/** Constants for setsockopt(2) and packet(7). */
export const { SOL_SOCKET, SO_ATTACH_FILTER, SOL_PACKET, PACKET_ADD_MEMBERSHIP } = HERE;

const SYMBOLS = {
  // int socket(int domain, int type, int protocol);
  socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
  // int bind(int sockfd, const struct sockaddr *addr, socklen_t addrlen);
  bind: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  // int connect(int sockfd, const struct sockaddr *addr, socklen_t addrlen);
  connect: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  // int getsockopt(int sockfd, int level, int optname, void *optval, socklen_t *optlen);
  getsockopt: { parameters: ["i32", "i32", "i32", "buffer", "buffer"], result: "i32" },
  // int setsockopt(int sockfd, int level, int optname, const void *optval, socklen_t optlen);
  setsockopt: { parameters: ["i32", "i32", "i32", "buffer", "u32"], result: "i32" },
  // ssize_t sendto(int sockfd, const void *buf, size_t len, int flags,
  //                const struct sockaddr *dest_addr, socklen_t addrlen);
  sendto: { parameters: ["i32", "buffer", "usize", "i32", "buffer", "u32"], result: "isize" },
  sendInBackground: {
    name: "sendto",
    parameters: ["i32", "buffer", "usize", "i32", "buffer", "u32"],
    result: "isize",
    nonblocking: true,
  },
  // ssize_t recv(int sockfd, void *buf, size_t len, int flags);
  recv: { parameters: ["i32", "buffer", "usize", "i32"], result: "isize" },
  // int ioctl(int fd, unsigned long request, ...);
  ioctl: { parameters: ["i32", "u64", "buffer"], result: "i32" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
  closeInBackground: { name: "close", parameters: ["i32"], result: "i32", nonblocking: true },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

let loaded: Library | null = null;

/** Each line is a struct sock_filter { u16 code; u8 jt, jf; u32 k; } from linux/filter.h. */
export type SocketFilter = readonly (readonly [number, number, number, number])[];

/** A non-blocking raw socket. */
export class RawSocket {
  readonly #libc: Library;
  readonly #fd: number;
  readonly #buffer = new Uint8Array(64 * 1024);

  private constructor(libc: Library, fd: number) {
    this.#libc = libc;
    this.#fd = fd;
  }

  /** Opens a raw socket of this address family; returns an errno on failure. */
  static open(family: number, protocol: number, type: number = SOCK_RAW): RawSocket | number {
    loaded ??= openLibc(SYMBOLS);
    const fd = loaded.socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
    return fd < 0 ? errno() : new RawSocket(loaded, fd);
  }

  /** The file descriptor, which is valid until the socket is closed. */
  get descriptor(): number {
    return this.#fd;
  }

  /** Binds the socket to an address. Returns 0 or an errno. */
  bind(address: Uint8Array<ArrayBuffer>): number {
    return this.#libc.bind(this.#fd, address, address.length) === 0 ? 0 : errno();
  }

  /** Sets a socket option. Returns 0 or an errno. */
  set(level: number, option: number, value: Uint8Array<ArrayBuffer>): number {
    const code = this.#libc.setsockopt(this.#fd, level, option, value, value.length);
    return code === 0 ? 0 : errno();
  }

  /** Switches a socket option on. Returns 0 or an errno. */
  enable(level: number, option: number): number {
    return this.set(level, option, new Uint8Array(Int32Array.of(1).buffer));
  }

  /** Drops the packets that the filter rejects. Returns 0 or an errno. */
  filter(lines: SocketFilter): number {
    const program = new Uint8Array(8 * lines.length);
    const view = new DataView(program.buffer);
    for (const [at, [code, yes, no, value]] of lines.entries()) {
      view.setUint16(8 * at, code, true);
      program.set([yes, no], 8 * at + 2);
      view.setUint32(8 * at + 4, value, true);
    }
    // struct sock_fprog { u16 len; struct sock_filter *filter; }
    const option = new Uint8Array(16);
    const optionView = new DataView(option.buffer);
    optionView.setUint16(0, lines.length, true);
    optionView.setBigUint64(8, addressOf(program), true);
    const code = this.set(SOL_SOCKET, SO_ATTACH_FILTER, option);
    // The kernel reads the filter through a raw pointer. Using `program` once more here keeps the
    // garbage collector from freeing it before the system call has returned.
    return program.length === 0 ? EIO : code;
  }

  /** Restricts the socket to packets from this address. Returns 0 or an errno. */
  connect(address: Uint8Array<ArrayBuffer>): number {
    return this.#libc.connect(this.#fd, address, address.length) === 0 ? 0 : errno();
  }

  /** Reads an integer option; null if that fails. */
  get(level: number, option: number): number | null {
    const value = new Int32Array(1);
    const length = Uint32Array.of(value.byteLength);
    const code = this.#libc.getsockopt(this.#fd, level, option, value, length);
    return code === 0 ? value[0] ?? null : null;
  }

  /** Sends one packet. Returns 0 or an errno. */
  send(bytes: Uint8Array<ArrayBuffer>, to: Uint8Array<ArrayBuffer>): number {
    const size = BigInt(bytes.length);
    const sent = Number(this.#libc.sendto(this.#fd, bytes, size, 0, to, to.length));
    return sent < 0 ? errno() : 0;
  }

  /** For a request that may block in the kernel. Resolves with whether all of it was sent. */
  async sendInBackground(
    bytes: Uint8Array<ArrayBuffer>,
    to: Uint8Array<ArrayBuffer>,
  ): Promise<boolean> {
    const size = BigInt(bytes.length);
    const sent = await this.#libc.sendInBackground(this.#fd, bytes, size, 0, to, to.length);
    return Number(sent) === bytes.length;
  }

  /** Returns a received packet in a new buffer; null if there is none, or if it cannot be read. */
  receive(): Uint8Array<ArrayBuffer> | null {
    const size = BigInt(this.#buffer.length);
    const got = Number(this.#libc.recv(this.#fd, this.#buffer, size, MSG_DONTWAIT));
    return got <= 0 ? null : this.#buffer.slice(0, got);
  }

  /**
   * Returns how many milliseconds ago the packet that was received last arrived; 0 if that is not
   * known. The kernel notes the arrivals only after the first call.
   */
  readPacketAge(): number {
    // struct __kernel_old_timeval { long seconds, microseconds; }
    const time = new BigInt64Array(2);
    const now = Date.now();
    if (this.#libc.ioctl(this.#fd, BigInt(HERE.SIOCGSTAMP_OLD), time) < 0) return 0;
    return Math.max(0, now - Number(time[0]) * 1000 - Number(time[1]) / 1000);
  }

  /** True if an ICMP error was waiting: IP_RECVERR in ip(7). */
  takeQueuedError(): boolean {
    return this.#libc.recv(this.#fd, this.#buffer, 0n, MSG_DONTWAIT | HERE.MSG_ERRQUEUE) >= 0;
  }

  close(): void {
    this.#libc.close(this.#fd);
  }

  /** For a packet socket, whose close(2) waits for an RCU grace period: tens of milliseconds. */
  closeInBackground(): void {
    void this.#libc.closeInBackground(this.#fd);
  }
}

/**
 * Non-blocking Unix sockets with abstract names and the credentials of their peers, which the
 * runtime does not offer: unix(7).
 *
 * @module
 */
import { encodeText, equalBytes } from "../../base/codec/bytes.ts";
import { HERE } from "../../host/ffi/abi.ts";
import { addressOf, errno, openLibc } from "../../host/ffi/libc.ts";
import { CMSGHDR, MSGHDR } from "../../host/ffi/message.ts";
import { CStruct } from "../../host/ffi/struct.ts";
import type { Credentials } from "./access.ts";

const { AF_UNIX, SOCK_CLOEXEC, SOCK_NONBLOCK, SOL_SOCKET, SCM_CREDENTIALS, SO_PEERCRED } = HERE;

const SYMBOLS = {
  // int socket(int domain, int type, int protocol);
  socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
  // int bind(int sockfd, const struct sockaddr *addr, socklen_t addrlen);
  bind: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  // int connect(int sockfd, const struct sockaddr *addr, socklen_t addrlen);
  connect: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  // int listen(int sockfd, int backlog);
  listen: { parameters: ["i32", "i32"], result: "i32" },
  // int accept4(int sockfd, struct sockaddr *addr, socklen_t *addrlen, int flags);
  accept4: { parameters: ["i32", "pointer", "pointer", "i32"], result: "i32" },
  // int getsockopt(int sockfd, int level, int optname, void *optval, socklen_t *optlen);
  getsockopt: { parameters: ["i32", "i32", "i32", "buffer", "buffer"], result: "i32" },
  // int setsockopt(int sockfd, int level, int optname, const void *optval, socklen_t optlen);
  setsockopt: { parameters: ["i32", "i32", "i32", "buffer", "u32"], result: "i32" },
  // ssize_t send(int sockfd, const void *buf, size_t len, int flags);
  send: { parameters: ["i32", "buffer", "usize", "i32"], result: "isize" },
  // ssize_t recv(int sockfd, void *buf, size_t len, int flags);
  recv: { parameters: ["i32", "buffer", "usize", "i32"], result: "isize" },
  // ssize_t recvmsg(int sockfd, struct msghdr *msg, int flags);
  recvmsg: { parameters: ["i32", "buffer", "i32"], result: "isize" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

const libc = openLibc(SYMBOLS);

export const UCRED = new CStruct({ pid: "i32", uid: "u32", gid: "u32" });
/** The size of `struct sockaddr_un`. */
export const ADDRESS_BYTES = 110;

/** The address for an abstract name. libqb pads names with NULs, which are then part of them. */
export function abstractAddress(name: string): Uint8Array<ArrayBuffer> {
  const address = new Uint8Array(ADDRESS_BYTES);
  address[0] = AF_UNIX;
  address.set(encodeText(name), 3);
  return address;
}

/** A socket. Methods that return a number return 0 or an errno, unless they say otherwise. */
export class UnixSocket {
  readonly descriptor: number;

  private constructor(descriptor: number) {
    this.descriptor = descriptor;
  }

  /** Opens a socket of this type, and binds it if there is a name. Returns an errno on failure. */
  static open(type: number, name: string | null): UnixSocket | number {
    const descriptor = libc.socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0) return errno();
    const socket = new UnixSocket(descriptor);
    if (name === null || libc.bind(descriptor, abstractAddress(name), ADDRESS_BYTES) === 0) {
      return socket;
    }
    const failure = errno();
    socket.close();
    return failure;
  }

  listen(backlog: number): number {
    return libc.listen(this.descriptor, backlog) === 0 ? 0 : errno();
  }

  /** Returns an errno on failure. */
  accept(): UnixSocket | number {
    const descriptor = libc.accept4(this.descriptor, null, null, SOCK_CLOEXEC | SOCK_NONBLOCK);
    return descriptor < 0 ? errno() : new UnixSocket(descriptor);
  }

  connect(address: Uint8Array<ArrayBuffer>): number {
    return libc.connect(this.descriptor, address, address.length) === 0 ? 0 : errno();
  }

  /** Sets an integer option. */
  set(option: number, value: number): number {
    const bytes = Int32Array.of(value);
    const code = libc.setsockopt(this.descriptor, SOL_SOCKET, option, bytes, bytes.byteLength);
    return code === 0 ? 0 : errno();
  }

  /** The process that connected this stream; null if that cannot be read. */
  peer(): Credentials | null {
    const bytes = new Uint8Array(UCRED.sizeBytes);
    const length = Uint32Array.of(bytes.length);
    const code = libc.getsockopt(this.descriptor, SOL_SOCKET, SO_PEERCRED, bytes, length);
    return code === 0 ? credentialsIn(bytes) : null;
  }

  /** Sends all of `bytes`. If a stream takes only a part, that counts as EAGAIN. */
  send(bytes: Uint8Array<ArrayBuffer>): number {
    const sent = Number(libc.send(this.descriptor, bytes, BigInt(bytes.length), HERE.MSG_NOSIGNAL));
    if (sent < 0) return errno();
    return sent === bytes.length ? 0 : HERE.EAGAIN;
  }

  /** Returns how many bytes were read: 0 at the end or after an error, null if none are waiting. */
  receive(buffer: Uint8Array<ArrayBuffer>): number | null {
    const size = Number(libc.recv(this.descriptor, buffer, BigInt(buffer.length), 0));
    if (size >= 0) return size;
    return errno() === HERE.EAGAIN ? null : 0;
  }

  close(): void {
    libc.close(this.descriptor);
  }
}

/** A received datagram. */
export interface Datagram {
  /** Valid until the next datagram is received. */
  readonly bytes: Uint8Array;
  /** Null unless the datagram came from the expected address, and with credentials. */
  readonly sender: Credentials | null;
}

/** Receives datagrams from sockets with SO_PASSCRED. It truncates them to its size. */
export class DatagramBuffer {
  readonly #data: Uint8Array<ArrayBuffer>;
  readonly #source = new Uint8Array(new ArrayBuffer(ADDRESS_BYTES));
  /** It has no room for descriptors, so the kernel closes any that a sender attaches. */
  readonly #control = new Uint8Array(new ArrayBuffer(CMSGHDR.sizeBytes + UCRED.sizeBytes));
  readonly #vector = new BigUint64Array(new ArrayBuffer(16));
  readonly #blank: Uint8Array;
  readonly #header = new Uint8Array(new ArrayBuffer(MSGHDR.sizeBytes));

  constructor(sizeBytes: number) {
    this.#data = new Uint8Array(sizeBytes);
    this.#vector.set([addressOf(this.#data), BigInt(sizeBytes)]);
    this.#blank = MSGHDR.encode({
      msg_name: addressOf(this.#source),
      msg_namelen: ADDRESS_BYTES,
      msg_iov: addressOf(this.#vector),
      msg_iovlen: 1n,
      msg_control: addressOf(this.#control),
      msg_controllen: BigInt(this.#control.length),
    });
  }

  /** Returns null if no datagram is waiting. */
  receive(socket: UnixSocket, expected: Uint8Array): Datagram | null {
    this.#header.set(this.#blank);
    this.#control.fill(0);
    const size = Number(libc.recvmsg(socket.descriptor, this.#header, 0));
    if (size < 0) return null;
    const isKnown = MSGHDR.get(this.#header, "msg_namelen") === ADDRESS_BYTES &&
      equalBytes(this.#source, expected) &&
      CMSGHDR.get(this.#control, "cmsg_type") === SCM_CREDENTIALS;
    const sender = isKnown ? credentialsIn(this.#control.subarray(CMSGHDR.sizeBytes)) : null;
    return { bytes: this.#data.subarray(0, size), sender };
  }
}

function credentialsIn(bytes: Uint8Array): Credentials {
  return {
    pid: UCRED.get(bytes, "pid"),
    uid: UCRED.get(bytes, "uid"),
    gid: UCRED.get(bytes, "gid"),
  };
}

/**
 * Sets options on TCP sockets that the runtime opens but does not let us configure. The runtime
 * does not expose their file descriptors either, so we find a listening socket by searching all
 * open files of this process.
 *
 * @module
 */
import { HERE } from "./abi.ts";
import { openLibc } from "./libc.ts";

const { SOL_SOCKET, SO_ACCEPTCONN, IPPROTO_TCP, TCP_MAXSEG, AF_INET, AF_INET6 } = HERE;
/** Size of struct sockaddr_in6; the structure for IPv4 is shorter. */
const ADDRESS_BYTES = 28;

const SYMBOLS = {
  // int getsockopt(int sockfd, int level, int optname, void *optval, socklen_t *optlen);
  getsockopt: { parameters: ["i32", "i32", "i32", "buffer", "buffer"], result: "i32" },
  // int setsockopt(int sockfd, int level, int optname, const void *optval, socklen_t optlen);
  setsockopt: { parameters: ["i32", "i32", "i32", "buffer", "u32"], result: "i32" },
  // int getsockname(int sockfd, struct sockaddr *addr, socklen_t *addrlen);
  getsockname: { parameters: ["i32", "buffer", "buffer"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

let loaded: Library | null = null;

/**
 * Limits the segment size of all connections that this process accepts on a port from now on. It
 * applies in both directions, because the other end learns the limit when it connects. Returns the
 * number of listeners found.
 */
export function limitSegments(port: number, bytes: number): number {
  const libc = loaded ??= openLibc(SYMBOLS);
  const size = Int32Array.of(bytes);
  let found = 0;
  for (const { name } of Deno.readDirSync("/proc/self/fd")) {
    const socket = Number(name);
    if (!isListening(libc, socket) || portOf(libc, socket) !== port) continue;
    const code = libc.setsockopt(socket, IPPROTO_TCP, TCP_MAXSEG, size, size.byteLength);
    if (code === 0) found++;
  }
  return found;
}

/**
 * True if the file is a listening socket; false for anything else, including files that are not
 * sockets.
 */
function isListening(libc: Library, file: number): boolean {
  const value = new Int32Array(1);
  const length = Uint32Array.of(value.byteLength);
  return libc.getsockopt(file, SOL_SOCKET, SO_ACCEPTCONN, value, length) === 0 && value[0] === 1;
}

function portOf(libc: Library, socket: number): number | null {
  const address = new DataView(new ArrayBuffer(ADDRESS_BYTES));
  const length = Uint32Array.of(ADDRESS_BYTES);
  if (libc.getsockname(socket, new Uint8Array(address.buffer), length) !== 0) return null;
  // sa_family_t sin_family in host byte order; in_port_t sin_port in network byte order.
  const family = address.getUint16(0, true);
  return family === AF_INET || family === AF_INET6 ? address.getUint16(2) : null;
}

/**
 * Ends the TCP connections of an address that leaves this host. A client that only waits, as for a
 * queue, would otherwise never learn that its server has gone. See sock_diag(7), linux/inet_diag.h.
 *
 * @module
 */
import { AF_NETLINK, RawSocket } from "../../ffi/socket.ts";
import { type Connection, scheduleTickles } from "./tickle.ts";

const NETLINK_SOCK_DIAG = 4;
const [SOCK_DIAG_BY_FAMILY, SOCK_DESTROY] = [20, 21];
const [NLM_F_REQUEST, NLM_F_DUMP] = [1, 0x300];
const [INET_DIAG_REQ_BYTECODE, INET_DIAG_BC_S_COND] = [1, 7];
const [AF_INET, AF_INET6, IPPROTO_TCP] = [2, 10, 6];
/** ESTABLISHED, FIN_WAIT1, CLOSE_WAIT and LAST_ACK: the peer has not confirmed our end. */
const OPEN_STATES = 1 << 1 | 1 << 4 | 1 << 8 | 1 << 9;
/** The sizes of struct nlmsghdr and struct inet_diag_sockid. */
const [HEADER, SOCKET_ID] = [16, 48];
const KERNEL = Uint8Array.of(AF_NETLINK, ...new Uint8Array(11));
/** All calls are synchronous, on the thread that renews the lease. */
const CONNECTIONS_MAX = 8192;

interface OpenSocket extends Connection {
  readonly family: number;
  readonly id: Uint8Array;
}

let isPreloaded = false;

/** The first request makes the kernel load modules from a disk, which a move must not wait for. */
export function preloadSocketDiagnostics(): void {
  if (isPreloaded) return;
  isPreloaded = true;
  const socket = RawSocket.open(AF_NETLINK, NETLINK_SOCK_DIAG);
  if (typeof socket === "number") return;
  const request = buildRequest(SOCK_DIAG_BY_FAMILY, AF_INET, new Uint8Array(SOCKET_ID));
  void socket.sendInBackground(request, KERNEL).finally(() => socket.close());
}

/**
 * Resets the connections whose local end is `address`. That takes CONFIG_INET_DIAG_DESTROY, and
 * reaches a client only while the host has the address, so each client is tickled as well.
 */
export function closeConnections(address: Uint8Array): void {
  // A socket of IPv6 may serve IPv4 too.
  const families = address.length === 4 ? [AF_INET, AF_INET6] : [AF_INET6];
  const found = families.flatMap((family) => listSockets(family, address))
    .slice(0, CONNECTIONS_MAX);
  if (found.length === 0) return;
  scheduleTickles(address, found);
  const socket = RawSocket.open(AF_NETLINK, NETLINK_SOCK_DIAG);
  if (typeof socket === "number") return;
  for (const { family, id } of found) socket.send(buildRequest(SOCK_DESTROY, family, id), KERNEL);
  socket.close();
}

function listSockets(family: number, address: Uint8Array): OpenSocket[] {
  const socket = RawSocket.open(AF_NETLINK, NETLINK_SOCK_DIAG);
  if (typeof socket === "number") return [];
  const found: OpenSocket[] = [];
  const query = Uint8Array.of(...new Uint8Array(SOCKET_ID), ...buildFilter(address));
  socket.send(buildRequest(SOCK_DIAG_BY_FAMILY, family, query), KERNEL);
  // The kernel produces each part of the list during the call that reads the previous one.
  while (found.length < CONNECTIONS_MAX) {
    const bytes = socket.receive();
    if (bytes === null) break;
    found.push(...parseSockets(bytes, address.length));
  }
  socket.close();
  return found;
}

/** struct inet_diag_msg { u8 family, state, timer, retrans; struct inet_diag_sockid id; … } */
function* parseSockets(bytes: Uint8Array<ArrayBuffer>, size: number): Generator<OpenSocket> {
  const view = new DataView(bytes.buffer);
  const least = HEADER + 4 + SOCKET_ID;
  for (let at = 0; at + least <= bytes.length;) {
    const length = view.getUint32(at, true);
    if (length < least || view.getUint16(at + 4, true) !== SOCK_DIAG_BY_FAMILY) return;
    const family = view.getUint8(at + HEADER);
    // struct inet_diag_sockid { be16 sport, dport; be32 src[4], dst[4]; u32 if, cookie[2]; }
    const id = bytes.slice(at + HEADER + 4, at + least);
    const peerEnd = family === AF_INET ? 24 : 36;
    yield { family, id, ports: id.subarray(0, 4), peer: id.subarray(peerEnd - size, peerEnd) };
    at += (length + 3) & ~3;
  }
}

/** struct inet_diag_req_v2 { u8 family, protocol, ext, pad; u32 states; } and then `rest`. */
function buildRequest(type: number, family: number, rest: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(HEADER + 8 + rest.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, bytes.length, true);
  view.setUint16(4, type, true);
  view.setUint16(6, NLM_F_REQUEST | (type === SOCK_DESTROY ? 0 : NLM_F_DUMP), true);
  bytes.set([family, IPPROTO_TCP], HEADER);
  view.setUint32(HEADER + 4, OPEN_STATES, true);
  bytes.set(rest, HEADER + 8);
  return bytes;
}

/** An attribute with a program that selects the sockets of a local address, on any port. */
function buildFilter(address: Uint8Array): readonly number[] {
  const length = 12 + address.length;
  const attribute = [4 + length, 0, INET_DIAG_REQ_BYTECODE, 0];
  // struct inet_diag_bc_op { u8 code, yes; u16 no; }: a jump beyond the end rejects the socket.
  const operation = [INET_DIAG_BC_S_COND, length, length + 4, 0];
  // struct inet_diag_hostcond { u8 family, prefix_len; i32 port; be32 addr[]; }
  const family = address.length === 4 ? AF_INET : AF_INET6;
  const condition = [family, 8 * address.length, 0, 0, 0xff, 0xff, 0xff, 0xff];
  return [...attribute, ...operation, ...condition, ...address];
}

/**
 * Tickle ACKs. A client answers a segment outside its window with an acknowledgement (RFC 9293,
 * 3.10.7.4). That goes to the new holder of the address, which resets the unknown connection. A
 * connection that is alive takes no harm.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { RawSocket } from "../../ffi/socket.ts";

const [AF_INET, AF_INET6, IPPROTO_TCP, IPPROTO_RAW] = [2, 10, 6, 255];
const [SEGMENT_BYTES, ACK, HOP_LIMIT] = [20, 0x10, 64];
/** This host does not know when another one has the address: the slowest takeover takes a minute. */
const DELAYS_MS: readonly Millis[] = [250, 1000, 2000, 4000, 8000, 16_000, 32_000, 64_000, 128_000];

export interface Connection {
  readonly peer: Uint8Array;
  /** The local port and the peer's, as in a TCP header. */
  readonly ports: Uint8Array;
}

export function scheduleTickles(address: Uint8Array, connections: readonly Connection[]): void {
  for (const ms of DELAYS_MS) {
    Deno.unrefTimer(setTimeout(() => sendTickles(address, connections), ms));
  }
}

function sendTickles(address: Uint8Array, connections: readonly Connection[]): void {
  const family = address.length === 4 ? AF_INET : AF_INET6;
  const socket = RawSocket.open(family, IPPROTO_RAW);
  if (typeof socket === "number") return;
  // struct sockaddr_in or sockaddr_in6
  const target = new Uint8Array(28);
  target[0] = family;
  for (const connection of connections) {
    target.set(connection.peer, family === AF_INET ? 4 : 8);
    socket.send(buildTickle(address, connection), target);
  }
  socket.close();
}

function buildTickle(address: Uint8Array, { peer, ports }: Connection): Uint8Array<ArrayBuffer> {
  // The kernel fills in the length and the checksum of an IPv4 header.
  const head = address.length === 4
    ? [0x45, 0, 0, 0, 0, 0, 0, 0, HOP_LIMIT, IPPROTO_TCP, 0, 0]
    : [0x60, 0, 0, 0, 0, SEGMENT_BYTES, IPPROTO_TCP, HOP_LIMIT];
  const segment = head.length + 2 * address.length;
  const packet = new Uint8Array(segment + SEGMENT_BYTES);
  packet.set([...head, ...address, ...peer, ...ports]);
  // The length of the header in words, the flags and a window.
  packet.set([SEGMENT_BYTES / 4 << 4, ACK, 0xff, 0xff], segment + 12);
  const view = new DataView(packet.buffer);
  let sum = IPPROTO_TCP + SEGMENT_BYTES;
  for (let at = head.length; at < packet.length; at += 2) sum += view.getUint16(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  view.setUint16(segment + 16, ~sum);
  return packet;
}

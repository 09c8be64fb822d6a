/**
 * Wraps a captured message in UDP packet headers, so that any capture tool can read it. A message
 * sent over TCP also becomes a single packet, regardless of how it was segmented.
 *
 * ```text
 * 0  4  magic "PNTC"
 * 4  1  number of the layout (`decoded.ts`)
 * 5  …  drop reason and description, each prefixed with its length as u16
 * …  …  the message itself
 * ```
 *
 * @module
 */
import { parseAddress } from "../base/address.ts";
import { clipText, concat, Writer } from "../base/codec/bytes.ts";
import { choice, encode, hex, struct, text } from "../base/codec/schema.ts";
import { parseIp } from "../base/ip.ts";
import { type Decoded, type Layout, LAYOUTS } from "./decoded.ts";
import type { Exchange } from "./exchange.ts";
import { lineOf } from "./line.ts";

export const MAGIC = "504e5443";
const LINE_BYTES_MAX = 1000;
const HEAD = struct({
  magic: hex(4),
  layout: choice(Object.keys(LAYOUTS) as Layout[] as [Layout]),
  dropped: text(63),
  line: text(LINE_BYTES_MAX),
});
/**
 * Linux "cooked" capture (LINKTYPE_LINUX_SLL): records who sent a packet, and needs no MAC address.
 */
export const COOKED = 113;
const [RECEIVED, SENT] = [0, 4];
/** ARPHRD_NONE: an interface without a link layer. */
const NO_LINK_LAYER = 0xfffe;
const [V4, V6] = [0x0800, 0x86dd];
const UDP = 17;
const TTL = 64;
const UDP_HEADER_BYTES = 8;
const V4_HEADER_BYTES = 20;
/** Maximum size of a captured packet; the rest is truncated. */
export const PACKET_BYTES_MAX = 16 * 1024;
const NOWHERE = Uint8Array.of(0, 0, 0, 0);

/** A packet, and its original length before truncation. */
export interface Packet {
  readonly bytes: Uint8Array;
  readonly length: number;
}

/** Wraps a captured message in a UDP packet. */
export function packetOf(exchange: Exchange, decoded: Decoded): Packet {
  const line = clipText(lineOf(exchange, decoded), LINE_BYTES_MAX);
  const { layout } = decoded;
  const head = encode(HEAD, { magic: MAGIC, layout, dropped: exchange.dropped, line });
  const [from, to] = endsOf(exchange);
  const space = PACKET_BYTES_MAX - head.length - 64;
  const datagram = udp(from, to, concat(head, decoded.bytes.subarray(0, space)));
  const isV4 = from.ip.length === 4;
  const cooked = new Writer(16).u16(exchange.sent ? SENT : RECEIVED).u16(NO_LINK_LAYER)
    .bytes(new Uint8Array(10)).u16(isV4 ? V4 : V6).finish();
  const bytes = concat(cooked, isV4 ? ipv4(from, to, datagram) : ipv6(from, to, datagram));
  return { bytes, length: bytes.length + Math.max(0, decoded.bytes.length - space) };
}

interface End {
  readonly ip: Uint8Array;
  readonly port: number;
}

/**
 * Returns the packet's source and destination. A disk or a joining host has no address in the
 * capture, so it gets the unspecified address (all zeros).
 */
function endsOf({ from, to }: Exchange): readonly [End, End] {
  const [a, b] = [endOf(from.address), endOf(to.address)];
  const [first, second] = [a ?? b, b ?? a];
  const size = Math.max(first?.ip.length ?? 4, second?.ip.length ?? 4);
  const none: End = { ip: size === 4 ? NOWHERE : new Uint8Array(16), port: 0 };
  const fitting = (end: End | null) => end?.ip.length === size ? end : none;
  return [fitting(a), fitting(b)];
}

function endOf(address: string): End | null {
  const { hostname = "", port = 0 } = parseAddress(address) ?? {};
  const ip = parseIp(hostname);
  return ip === null ? null : { ip, port };
}

function udp(from: End, to: End, body: Uint8Array): Uint8Array {
  const length = UDP_HEADER_BYTES + body.length;
  const header = new Writer(UDP_HEADER_BYTES).u16(from.port).u16(to.port).u16(length);
  const clear = concat(header.u16(0).finish(), body);
  const pseudo = new Writer(4).u16(UDP).u16(length).finish();
  new DataView(clear.buffer).setUint16(
    6,
    checksum(concat(from.ip, to.ip, pseudo, clear)) || 0xffff,
  );
  return clear;
}

/** Wraps a datagram in an IPv4 packet (RFC 791, section 3.1). */
function ipv4(from: End, to: End, datagram: Uint8Array): Uint8Array {
  const header = new Writer(V4_HEADER_BYTES).u8(0x45).u8(0)
    .u16(V4_HEADER_BYTES + datagram.length).u32(0).u8(TTL).u8(UDP).u16(0)
    .bytes(from.ip).bytes(to.ip).finish();
  new DataView(header.buffer, header.byteOffset).setUint16(10, checksum(header));
  return concat(header, datagram);
}

/** Wraps a datagram in an IPv6 packet (RFC 8200, section 3). */
function ipv6(from: End, to: End, datagram: Uint8Array): Uint8Array {
  const header = new Writer(40).u32(0x6000_0000).u16(datagram.length).u8(UDP).u8(TTL);
  return concat(header.bytes(from.ip).bytes(to.ip).finish(), datagram);
}

/** Computes the Internet checksum (RFC 1071). */
function checksum(bytes: Uint8Array): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 2) {
    sum += (bytes[at] ?? 0) * 256 + (bytes[at + 1] ?? 0);
  }
  while (sum > 0xffff) sum = (sum & 0xffff) + Math.floor(sum / 0x10000);
  return ~sum & 0xffff;
}

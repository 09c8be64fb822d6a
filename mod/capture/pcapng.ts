/**
 * Writes captures in the pcapng format (draft-ietf-opsawg-pcapng), which Wireshark, tshark and
 * tcpdump read. Each heartbeat link, the TCP channel between peers and each disk appear as separate
 * interfaces.
 *
 * @module
 */
import { concat, encodeText } from "../base/codec/bytes.ts";
import { decoded } from "./decoded.ts";
import type { Exchange } from "./exchange.ts";
import { COOKED, PACKET_BYTES_MAX, packetOf } from "./packet.ts";

const SECTION = 0x0a0d0d0a;
const INTERFACE = 1;
const PACKET = 6;
const BYTE_ORDER = 0x1a2b3c4d;
const OPTION_NAME = 2;
const OPTION_DROPS = 4;
const OPTION_APPLICATION = 4;

/** Writes one capture. */
export class PcapngWriter {
  readonly #media = new Map<string, number>();

  /** Returns the beginning of the file. `version` is the pentad version. */
  begin(version: string): Uint8Array {
    const content = concat(u32(BYTE_ORDER), u16(1), u16(0), u32(0xffffffff), u32(0xffffffff));
    return block(SECTION, content, [[OPTION_APPLICATION, encodeText(`pentad ${version}`)]]);
  }

  /** Returns one packet. `lost`: the number of packets that are missing before it. */
  packet(exchange: Exchange, lost = 0): Uint8Array {
    const { at, medium } = exchange;
    const known = this.#media.get(medium);
    const number = known ?? this.#media.size;
    this.#media.set(medium, number);
    const { bytes, length } = packetOf(exchange, decoded(exchange));
    const micros = Math.round(at * 1000);
    const time = concat(u32(Math.floor(micros / 2 ** 32)), u32(micros % 2 ** 32));
    const content = concat(u32(number), time, u32(bytes.length), u32(length), padded(bytes));
    const drops: readonly Option[] = lost === 0 ? [] : [[OPTION_DROPS, concat(u32(lost), u32(0))]];
    const packet = block(PACKET, content, drops);
    return known === undefined ? concat(describe(medium), packet) : packet;
  }
}

type Option = readonly [number, Uint8Array];

function describe(medium: string): Uint8Array {
  const content = concat(u16(COOKED), u16(0), u32(PACKET_BYTES_MAX));
  return block(INTERFACE, content, [[OPTION_NAME, encodeText(medium)]]);
}

function block(type: number, content: Uint8Array, options: readonly Option[]): Uint8Array {
  const encoded = options.flatMap(([code, value]) => [
    ...[u16(code), u16(value.length), padded(value)],
  ]);
  const end = options.length === 0 ? [] : [u32(0)];
  const body = concat(content, ...encoded, ...end);
  const length = u32(12 + body.length);
  return concat(u32(type), length, body, length);
}

function padded(bytes: Uint8Array): Uint8Array {
  return concat(bytes, new Uint8Array((4 - bytes.length % 4) % 4));
}

/** Numbers are in the byte order declared in the pcapng section header: little-endian. */
function u16(value: number): Uint8Array {
  return Uint8Array.of(value & 0xff, value >>> 8);
}

function u32(value: number): Uint8Array {
  return concat(u16(value % 0x10000), u16(Math.floor(value / 0x10000)));
}

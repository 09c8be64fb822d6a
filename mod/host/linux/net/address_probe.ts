/**
 * Asks the neighbours, through packet(7), whether another host has an address. See "Probing for an
 * address" in `mod/ha/DESIGN.md`.
 *
 * @module
 */
import { after, type Millis } from "../../../base/time.ts";
import type { ProbeResult } from "../../address_port.ts";
import { ProbeHistory, PROBES } from "../../../base/probe_history.ts";
import { boottime } from "../../ffi/pidfd.ts";
import { AF_PACKET, PACKET_ADD_MEMBERSHIP, RawSocket } from "../../ffi/socket.ts";
import { type SocketFilter, SOL_PACKET } from "../../ffi/socket.ts";
import { errnoText } from "../system/errno_text.ts";
import { claimantIn, ETH_P_ARP, ETH_P_IPV6 } from "./arp_ndp.ts";
import { probeFrame, requestFrame, solicitedGroup } from "./arp_ndp.ts";
import type { LinkInfo } from "./netlink.ts";

/** The longest pause between two reads, so that a busy network does not fill the socket's queue. */
const READ_EVERY_MS: Millis = 10;
/** Maximum number of frames that are read at a time while a probe waits for answers. */
const FRAMES_MAX = 1024;

/**
 * Socket filter that passes only neighbour discovery, which is ICMPv6 types 135 and 136.
 * Without it, the answer to a probe could be lost among other packets on a busy network.
 */
const ND_ONLY: SocketFilter = [
  [0x30, 0, 0, 20], // load the next-header field
  [0x15, 0, 4, 58], // reject the packet unless it is ICMPv6
  [0x30, 0, 0, 54], // load the ICMPv6 type
  [0x35, 0, 2, 135], // reject types below 135
  [0x25, 1, 0, 136], // reject types above 136
  [0x06, 0, 0, 0xffff], // accept the whole packet
  [0x06, 0, 0, 0], // reject the packet
];

/** One probe for one address, with what precedes it. */
export class AddressProbe {
  readonly #socket: RawSocket;
  readonly #link: LinkInfo;
  readonly #address: Uint8Array;
  #history = new ProbeHistory();
  #timer: ReturnType<typeof setTimeout> | undefined;

  private constructor(socket: RawSocket, link: LinkInfo, address: Uint8Array) {
    this.#socket = socket;
    this.#link = link;
    this.#address = address;
  }

  /** Returns an errno on failure. */
  static open(link: LinkInfo, address: Uint8Array): AddressProbe | number {
    const socket = listen(link, address);
    return typeof socket === "number" ? socket : new AddressProbe(socket, link, address);
  }

  /**
   * Keeps asking who has the address, until `run` or `close` is called. These are ordinary requests
   * from the address that `sender` returns: a probe would make a node that is taking the address
   * give up.
   */
  prepare(sender: () => Uint8Array | null): void {
    // This makes the kernel note when each answer arrives, which it begins to do a moment later.
    this.#socket.readPacketAge();
    this.#timer = setTimeout(() => this.#keepAsking(sender), 1);
  }

  #keepAsking(sender: () => Uint8Array | null): void {
    const ip = sender();
    const askedAt = boottime();
    const frame = ip === null ? null : requestFrame(this.#address, { mac: this.#link.mac, ip });
    if (frame !== null && this.#send(frame) === 0) this.#history.onRequest(askedAt);
    else this.#history = new ProbeHistory();
    this.#listen(this.#history.requestPauseMs, (isOver) => {
      this.#recordAnswers();
      if (isOver) this.#keepAsking(sender);
    });
  }

  /** Sends one ordinary request from the address `ip`, waits for an answer, and closes the socket. */
  ask(ip: Uint8Array, ms: Millis, done: (isAnswered: boolean) => void): void {
    this.#send(requestFrame(this.#address, { mac: this.#link.mac, ip }));
    this.#listen(ms, (isOver) => {
      const isAnswered = [...this.#claimants()].length > 0;
      if (!isAnswered && !isOver) return;
      this.close();
      done(isAnswered);
    });
  }

  /** Probes, and closes the socket. From now on, any answer means that the address is in use. */
  run(done: (result: ProbeResult) => void): void {
    clearTimeout(this.#timer);
    this.#recordAnswers();
    const everyMs = this.#history.probePauseMs(boottime());
    const end = (result: ProbeResult) => {
      this.close();
      done(result);
    };
    const probe = (left: number) => {
      if (left === 0) return end({ holder: null });
      const code = this.#send(probeFrame(this.#address, this.#link.mac));
      if (code !== 0) return end({ failure: probeFailure(code) });
      this.#listen(everyMs, (isOver) => {
        const [holder] = this.#claimants();
        if (holder !== undefined) end({ holder });
        else if (isOver) probe(left - 1);
      });
    };
    probe(PROBES);
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#socket.closeInBackground();
  }

  /**
   * Calls `read` until `ms` have passed, often at first, so that a quick answer is known to be
   * quick. The time counts from now, so that neighbours get all of it even if this process was
   * delayed.
   */
  #listen(ms: Millis, read: (isOver: boolean) => void): void {
    const since = boottime();
    const look = () => {
      const waitedMs = boottime() - since;
      const pauseMs = Math.min(waitedMs, READ_EVERY_MS, ms - waitedMs);
      // Set first, so that `read` can cancel it.
      if (waitedMs < ms) this.#timer = setTimeout(look, Math.max(1, pauseMs));
      read(waitedMs >= ms);
    };
    look();
  }

  /** An answer that has waited for this process, as during a fork, was not slow. */
  #recordAnswers(): void {
    for (const mac of this.#claimants()) {
      const ageMs = this.#socket.readPacketAge();
      this.#history.onAnswer(mac, after(boottime(), -ageMs));
    }
  }

  /** Reads the frames that have arrived, and yields the sender of each that claims the address. */
  *#claimants(): Generator<string> {
    for (let count = 0; count < FRAMES_MAX; count++) {
      const frame = this.#socket.receive();
      if (frame === null) break;
      const mac = claimantIn(frame, { address: this.#address, own: this.#link.mac });
      if (mac !== null) yield mac;
    }
  }

  #send(frame: Uint8Array<ArrayBuffer>): number {
    return this.#socket.send(frame, packetAddress(this.#link, this.#address));
  }
}

/** The message for a probe that failed with this errno. */
export function probeFailure(code: number): string {
  return `cannot check whether another host has the address: ${errnoText(code)}`;
}

/**
 * Opens a socket that receives what neighbours announce about `address` on `link`. Returns an errno
 * if that fails.
 */
function listen(link: LinkInfo, address: Uint8Array): RawSocket | number {
  // Open the socket without a protocol, so that it receives nothing until it is bound.
  const socket = RawSocket.open(AF_PACKET, 0);
  if (typeof socket === "number") return socket;
  const v6 = address.length === 16;
  const code = (v6 ? socket.filter(ND_ONLY) || join(socket, link, address) : 0) ||
    socket.bind(packetAddress(link, address));
  if (code === 0) return socket;
  socket.close();
  return code;
}

function join(socket: RawSocket, link: LinkInfo, address: Uint8Array): number {
  // struct packet_mreq { i32 ifindex; u16 type, alen; u8 address[8]; }; type 0: multicast
  const option = new Uint8Array(16);
  const view = new DataView(option.buffer);
  view.setInt32(0, link.index, true);
  view.setUint16(6, 6, true);
  option.set(solicitedGroup(address), 8);
  return socket.set(SOL_PACKET, PACKET_ADD_MEMBERSHIP, option);
}

/**
 * Builds a struct sockaddr_ll { u16 family; be16 protocol; i32 ifindex; u16 hatype; u8 pkttype,
 * halen; u8 addr[8]; }.
 */
export function packetAddress(link: LinkInfo, address: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(20);
  const view = new DataView(bytes.buffer);
  view.setUint16(0, AF_PACKET, true);
  view.setUint16(2, address.length === 4 ? ETH_P_ARP : ETH_P_IPV6, false);
  view.setInt32(4, link.index, true);
  return bytes;
}

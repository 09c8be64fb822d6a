/** UDP datagrams over Linux sockets. @module */
import { formatAddress, listenAddress, unboundText } from "./address.ts";
import { parseAddress } from "../../../base/address.ts";
import { parseIp } from "../../../base/ip.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { senderOf, type SendNow, socketAddress } from "../../ffi/runtime_socket.ts";
import type { UdpPort, UdpSocket } from "../../ports.ts";

/**
 * Size of the receive buffer. It is longer than any UDP payload over IPv4, so that no datagram is
 * truncated unnoticed.
 */
const DATAGRAM_BYTES_MAX = 65_536;
/**
 * Maximum number of datagrams waiting for the kernel to accept them. More are dropped, just as they
 * would be by a full queue in the network.
 */
const SENDING_MAX = 1024;
/** Pause after a failed receive, so that a persistent error does not keep a processor busy. */
const FAULT_PAUSE_MS = 20;
/**
 * Maximum number of parsed addresses that are cached: replies to unknown senders must not use up
 * all memory.
 */
const ADDRESSES_MAX = 1024;

/**
 * A socket that knows the address to which it is bound, with the real port if port 0 was requested.
 */
export interface LinuxUdpSocket extends UdpSocket {
  readonly address: string;
}

/** Sends and receives datagrams on this host. */
export function linuxUdp(): { open(...args: OpenArguments): LinuxUdpSocket } & UdpPort {
  return { open: (local, onPacket) => new Socket(bind(local), onPacket) };
}

type OpenArguments = Parameters<UdpPort["open"]>;
type OnPacket = OpenArguments[1];

function bind(local: string): Deno.DatagramConn {
  const address = listenAddress(local);
  try {
    return Deno.listenDatagram({ transport: "udp", ...address });
  } catch (cause) {
    const why = unboundText(local, cause);
    throw new ProblemError("heartbeat.bad-address", why, { cause });
  }
}

/** True if another program on this host is using the UDP address `local` (`HOST:PORT`). */
export function isTaken(local: string): boolean {
  try {
    Deno.listenDatagram({ transport: "udp", ...listenAddress(local) }).close();
    return false;
  } catch (error) {
    return error instanceof Deno.errors.AddrInUse;
  }
}

/** A receiver's address for the runtime and, unless its host is a name or has a zone, for the kernel. */
interface Destination {
  readonly address: Deno.NetAddr;
  readonly raw: Uint8Array<ArrayBuffer> | null;
}

class Socket implements LinuxUdpSocket {
  readonly address: string;
  readonly #connection: Deno.DatagramConn;
  readonly #addresses = new Map<string, Destination | null>();
  /** Saves the runtime's promise, and the turn of the event loop that settles it. */
  readonly #sendNow: SendNow | null;
  #sending = 0;
  #closed = false;

  constructor(connection: Deno.DatagramConn, onPacket: OnPacket) {
    this.#connection = connection;
    this.address = formatAddress(connection.addr as Deno.NetAddr);
    this.#sendNow = senderOf(connection.addr as Deno.NetAddr, null);
    // An exception in `onPacket` is a bug: as an unhandled rejection, it terminates the process.
    void this.#receive(onPacket);
  }

  send(to: string, bytes: Uint8Array): void {
    const destination = this.#addressOf(to);
    if (this.#closed || destination === null || this.#sending >= SENDING_MAX) return;
    const { address, raw } = destination;
    if (raw !== null && this.#sending === 0 && (this.#sendNow?.(bytes, raw) ?? 0) > 0) return;
    this.#sending++;
    this.#connection.send(bytes, address).catch(() => {
      // Ignore a datagram that is too long, has no route, is refused by the other side, or was sent
      // just before the socket was closed: datagrams may be lost anyway.
    }).finally(() => this.#sending--);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#connection.close();
  }

  async #receive(onPacket: OnPacket): Promise<void> {
    const buffer = new Uint8Array(DATAGRAM_BYTES_MAX);
    while (!this.#closed) {
      let received: [Uint8Array, Deno.Addr];
      try {
        received = await this.#connection.receive(buffer);
      } catch {
        if (this.#closed) return;
        await new Promise((resolve) => setTimeout(resolve, FAULT_PAUSE_MS));
        continue;
      }
      if (this.#closed) return;
      const [bytes, from] = received;
      onPacket(formatAddress(from as Deno.NetAddr), bytes.slice());
    }
  }

  /**
   * Parses an address. The result is cached, because peers are few
   * and their addresses never change.
   */
  #addressOf(text: string): Destination | null {
    const known = this.#addresses.get(text);
    if (known !== undefined) return known;
    const parsed = parseAddress(text);
    const ip = parsed && parseIp(parsed.hostname);
    const destination: Destination | null = parsed &&
      { address: { transport: "udp", ...parsed }, raw: ip && socketAddress(ip, parsed.port) };
    if (this.#addresses.size >= ADDRESSES_MAX) this.#addresses.clear();
    this.#addresses.set(text, destination);
    return destination;
  }
}

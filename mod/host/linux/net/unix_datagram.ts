/** Sends datagrams to a service on a local Unix socket: unix(7), SOCK_DGRAM. @module */
import { within } from "../../waiting.ts";
import { removeInMemory } from "../fs/memory_paths.ts";

const CLOSE_MS = 1000;

/** Socket paths and queue limit for {@link Datagrams}. */
export interface DatagramsOptions {
  /** Path of the sending socket, in a private directory. */
  readonly own: string;
  /** Path of the service's socket; if it is null, nothing is sent. */
  readonly to: string | null;
  /**
   * Maximum number of datagrams that are queued while the service is not reading; more are dropped.
   */
  readonly waitingMax: number;
}

/**
 * Sends datagrams and ignores errors: a service that is missing or hung must not stop a cluster
 * node.
 */
export class Datagrams {
  readonly #socket: Deno.DatagramConn | null;
  readonly #to: Deno.UnixAddr | null;
  readonly #own: string;
  readonly #waitingMax: number;
  #sent: Promise<void> = Promise.resolve();
  #waiting = 0;

  constructor({ own, to, waitingMax }: DatagramsOptions) {
    this.#own = own;
    this.#waitingMax = waitingMax;
    this.#to = to === null ? null : { transport: "unixpacket", path: to };
    this.#socket = this.#to === null ? null : open(own);
  }

  /**
   * Sends a datagram in the background. Returns false if it was dropped because too many datagrams
   * are waiting.
   */
  send(bytes: Uint8Array): boolean {
    const [socket, to] = [this.#socket, this.#to];
    if (socket === null || to === null) return true;
    if (this.#waiting >= this.#waitingMax) return false;
    this.#waiting++;
    // Send one datagram at a time: the runtime refuses a second send while the first is under way.
    this.#sent = this.#sent.then(() => socket.send(bytes, to))
      .then(() => {}, () => {})
      .finally(() => void this.#waiting--);
    return true;
  }

  /**
   * Waits until all datagrams are sent, for at most {@link CLOSE_MS}, and closes the socket. The
   * wait is limited because a service that hangs must not keep a node from stopping.
   */
  async close(): Promise<void> {
    await within(CLOSE_MS, this.#sent);
    if (this.#socket === null) return;
    this.#socket.close();
    removeInMemory(this.#own);
  }
}

function open(path: string): Deno.DatagramConn | null {
  removeInMemory(path);
  try {
    return Deno.listenDatagram({ transport: "unixpacket", path });
  } catch {
    return null;
  }
}

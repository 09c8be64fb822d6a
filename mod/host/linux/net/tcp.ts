/** Byte streams over TCP and Unix sockets on Linux. @module */
import { parseAddress } from "../../../base/address.ts";
import { concat } from "../../../base/codec/bytes.ts";
import { MESSAGE_SLABS } from "../../../base/codec/slabs.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { TcpConnection, TcpEvents, TcpListener, TcpPort } from "../../ports.ts";
import { limitSegments, senderOf, type SendNow } from "../../ffi/runtime_socket.ts";
import { formatAddress, listenAddress, unboundText } from "./address.ts";

/**
 * Maximum TCP segment size for connections that this host accepts: with its headers, a segment fits
 * into a packet of 1280 bytes, which every IPv6 path carries. Hosts with jumbo frames would send
 * longer packets. If a switch silently drops those, the connection hangs as soon as it carries a
 * lot of data.
 */
const SEGMENT_BYTES = 1280 - 40 - 20;
/** Maximum number of bytes that are read from a socket at once. */
const READ_BYTES = 64 * 1024;
/** Short messages that are waiting to be sent are written together, up to this many bytes. */
const WRITE_BYTES = 64 * 1024;
/**
 * From this write on, a TCP connection writes directly to the kernel. The runtime would send only
 * once the whole event has been handled, and the peer would wait for that. Finding the socket takes
 * some time, which a connection that ends after its handshake is not worth.
 */
export const DIRECT_FROM = 8;
/** Pause after a failed accept, for example when no file descriptor is left. */
const FAULT_PAUSE_MS = 20;

/**
 * A listener that knows the address to which it is bound, with the real port if port 0 was
 * requested.
 */
export interface LinuxTcpListener extends TcpListener {
  readonly address: string;
}

type ListenArguments = Parameters<TcpPort["listen"]>;

/** Opens and accepts TCP connections on this host. */
export function linuxTcp(): TcpPort & { listen(...args: ListenArguments): LinuxTcpListener } {
  return {
    listen: (local, onAccept) => new Listener(bind(local), onAccept),
    connect: (remote, events) => new Connection(events, remote),
  };
}

/** Connects to a Unix socket; the connection works like one over TCP. */
export function connectUnix(path: string, events: TcpEvents): TcpConnection {
  return new Connection(events, { path });
}

function bind(local: string): Deno.TcpListener {
  const address = listenAddress(local);
  try {
    const listener = Deno.listen({ transport: "tcp", ...address });
    shorten((listener.addr as Deno.NetAddr).port);
    return listener;
  } catch (cause) {
    const why = unboundText(local, cause);
    throw new ProblemError("heartbeat.bad-address", why, { cause });
  }
}

function shorten(port: number): void {
  try {
    limitSegments(port, SEGMENT_BYTES);
  } catch {
    // Limiting the TCP segment size needs /proc and a known C library. Without the limit,
    // connections still work as long as the MTU is configured correctly.
  }
}

class Listener implements LinuxTcpListener {
  readonly address: string;
  readonly #listener: Deno.TcpListener;
  #closed = false;

  constructor(listener: Deno.TcpListener, onAccept: ListenArguments[1]) {
    this.#listener = listener;
    this.address = formatAddress(listener.addr as Deno.NetAddr);
    void this.#accept(onAccept);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#listener.close();
  }

  async #accept(onAccept: ListenArguments[1]): Promise<void> {
    while (!this.#closed) {
      let socket: Deno.TcpConn;
      try {
        socket = await this.#listener.accept();
      } catch {
        if (this.#closed) return;
        await new Promise((resolve) => setTimeout(resolve, FAULT_PAUSE_MS));
        continue;
      }
      const connection = new Connection(null, null);
      connection.run(socket, onAccept(connection));
    }
  }
}

type Remote = string | { readonly path: string };
type Socket = Deno.TcpConn | Deno.UnixConn;

/**
 * A connection over TCP or a Unix socket. An exception in `events` is a bug: as an unhandled
 * rejection, it terminates the process.
 */
class Connection implements TcpConnection {
  readonly #abort = new AbortController();
  #socket: Socket | null = null;
  #queue: Uint8Array[] = [];
  #queued = 0;
  #writing = false;
  #writes = 0;
  #sendNow: SendNow | null = null;
  #closed = false;

  /**
   * Opens an outgoing connection to `remote`. If `remote` is null, the caller passes an open socket
   * to {@link run} later.
   */
  constructor(events: TcpEvents | null, remote: Remote | null) {
    if (events !== null && remote !== null) void this.#connect(remote, events);
  }

  write(bytes: Uint8Array): void {
    if (this.#closed || bytes.length === 0) return;
    const socket = this.#writing ? null : this.#socket;
    if (socket !== null && ++this.#writes === DIRECT_FROM) this.#sendNow = directTo(socket);
    const sent = this.#queued === 0 ? this.#sendNow?.(bytes) ?? 0 : 0;
    if (sent === bytes.length) return;
    // The runtime waits for room for the rest, or meets the same error and reports it.
    this.#queue.push(bytes.subarray(sent));
    this.#queued += bytes.length - sent;
    if (socket !== null) void this.#drain(socket);
  }

  queued(): number {
    return this.#queued;
  }

  /** Closes the connection immediately; data that has not been sent yet is dropped. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#queue = [];
    this.#queued = 0;
    this.#abort.abort();
    closeQuietly(this.#socket);
  }

  /** Uses a socket that is already open, and reports its events until it is closed. */
  run(socket: Socket, events: TcpEvents): void {
    void this.#serve(socket, events);
  }

  async #connect(remote: Remote, events: TcpEvents): Promise<void> {
    const socket = await this.#dial(remote);
    if (socket !== null) return await this.#serve(socket, events, true);
    this.close();
    events.onClose();
  }

  async #dial(remote: Remote): Promise<Socket | null> {
    const local = typeof remote === "string" ? null : remote.path;
    const address = typeof remote === "string" ? parseAddress(remote) : null;
    try {
      // Always continue asynchronously, so that no event is reported before connect() has returned.
      await Promise.resolve();
      if (this.#closed) return null;
      if (local !== null) return await Deno.connect({ transport: "unix", path: local });
      if (address === null) return null;
      return await Deno.connect({ transport: "tcp", ...address, signal: this.#abort.signal });
    } catch {
      return null;
    }
  }

  async #serve(socket: Socket, events: TcpEvents, dialed = false): Promise<void> {
    this.#socket = socket;
    if (this.#closed) closeQuietly(socket);
    else {
      setNoDelay(socket);
      if (dialed) events.onOpen?.();
      if (this.#queued > 0 && !this.#writing) void this.#drain(socket);
      await this.#read(socket, events);
      this.close();
    }
    events.onClose();
  }

  async #read(socket: Socket, events: TcpEvents): Promise<void> {
    const buffer = new Uint8Array(READ_BYTES);
    while (!this.#closed) {
      let length: number | null;
      try {
        length = await socket.read(buffer);
      } catch {
        return;
      }
      if (length === null) return;
      if (!this.#closed) events.onData(MESSAGE_SLABS.copy(buffer.subarray(0, length)));
    }
  }

  async #drain(socket: Socket): Promise<void> {
    this.#writing = true;
    while (this.#queue.length > 0 && !this.#closed) {
      const piece = this.#nextPiece();
      try {
        for (let at = 0; at < piece.length && !this.#closed;) {
          const length = await socket.write(piece.subarray(at));
          at += length;
          this.#queued = Math.max(0, this.#queued - length);
        }
      } catch {
        // The write failed. Closing aborts the pending read, which then reports the disconnect.
        this.close();
      }
    }
    this.#writing = false;
  }

  #nextPiece(): Uint8Array {
    let count = 0;
    let length = 0;
    for (const bytes of this.#queue) {
      if (count > 0 && length + bytes.length > WRITE_BYTES) break;
      count++;
      length += bytes.length;
    }
    const pieces = this.#queue.splice(0, count);
    const [only] = pieces;
    return count === 1 && only !== undefined ? only : concat(...pieces);
  }
}

function directTo({ localAddr, remoteAddr }: Socket): SendNow | null {
  return "port" in localAddr && "port" in remoteAddr ? senderOf(localAddr, remoteAddr) : null;
}

function setNoDelay(socket: Socket): void {
  try {
    if ("setNoDelay" in socket) socket.setNoDelay(true);
  } catch {
    // Setting TCP_NODELAY fails only on a closed socket, and the first read reports the closure.
  }
}

function closeQuietly(socket: Socket | null): void {
  try {
    socket?.close();
  } catch {
    // If closing fails, the socket is already closed.
  }
}

/**
 * Answers the health checks of load balancers. It runs on the thread that renews the lease, so it
 * has no copy of the state that could go stale. Anybody may connect, so it limits what clients can
 * cost that thread, which an HTTP server of the runtime would not.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import type { Millis } from "../../base/time.ts";

export const CONNECTIONS_MAX = 128;
const REQUEST_MS: Millis = 2000;
const REQUEST_BYTES_MAX = 4096;
/** A request that comes byte by byte must not cost a turn for each. */
const READS_MAX = 16;
/** After this many connections the listener rests, which caps the rate at 800 a second. */
const BURST = 8;
const REST_MS: Millis = 10;
const REQUEST_LINE = /^(?:GET|HEAD|OPTIONS) \/([\w.:@-]{1,100})(?:\?\S*)? HTTP\/1\.[01]\r?\n/;
const LATIN1 = new TextDecoder("latin1");

const SERVING = encodeResponse("200 OK");
const NOT_SERVING = encodeResponse("503 Service Unavailable");

export class HealthServer {
  readonly #serves: (name: string) => boolean;
  /** The oldest comes first. */
  readonly #connections = new Set<Deno.Conn>();
  #listener: Deno.TcpListener | null = null;
  /** Why the port is closed although it should be open. */
  fault: string | null = null;

  constructor(serves: (name: string) => boolean) {
    this.#serves = serves;
  }

  /** Listens on this port from now on; null closes it. After a failure, each call tries again. */
  setPort(port: number | null): void {
    if (port === this.#listener?.addr.port) return;
    this.#listener?.close();
    this.#listener = this.fault = null;
    for (const connection of this.#connections) this.#drop(connection);
    if (port === null) return;
    try {
      this.#listener = listenEverywhere(port);
      void this.#accept(this.#listener);
    } catch (error) {
      this.fault = `port ${port}: ${messageOf(error)}`;
    }
  }

  async #accept(listener: Deno.TcpListener): Promise<void> {
    for (let count = 1; listener === this.#listener; count++) {
      const connection = await listener.accept().catch(() => null);
      if (connection !== null) void this.#answer(connection);
      if (count % BURST === 0) await new Promise((resolve) => setTimeout(resolve, REST_MS));
    }
  }

  async #answer(connection: Deno.Conn): Promise<void> {
    // Refusing the newest instead would let idle clients lock the load balancer out.
    const [oldest = connection] = this.#connections.add(connection);
    if (this.#connections.size > CONNECTIONS_MAX) this.#drop(oldest);
    const timer = setTimeout(() => this.#drop(connection), REQUEST_MS);
    try {
      const name = await readName(connection);
      // Nothing may be awaited between the question and the write.
      await connection.write(name !== null && this.#serves(name) ? SERVING : NOT_SERVING);
    } catch {
      // The client has gone, or was dropped.
    } finally {
      clearTimeout(timer);
      this.#drop(connection);
    }
  }

  #drop(connection: Deno.Conn): void {
    if (this.#connections.delete(connection)) connection.close();
  }
}

function listenEverywhere(port: number): Deno.TcpListener {
  try {
    return Deno.listen({ hostname: "::", port });
  } catch {
    // The host may have no IPv6.
    return Deno.listen({ hostname: "0.0.0.0", port });
  }
}

/** Reads all the headers, because closing a socket with unread data resets the connection. */
async function readName(connection: Deno.Conn): Promise<string | null> {
  const bytes = new Uint8Array(REQUEST_BYTES_MAX);
  let length = 0;
  for (let reads = 0; length < bytes.length && reads < READS_MAX; reads++) {
    const count = await connection.read(bytes.subarray(length));
    if (count === null) break;
    length += count;
    const text = LATIN1.decode(bytes.subarray(0, length));
    if (/\n\r?\n/.test(text)) return REQUEST_LINE.exec(text.replace(/%3a/i, ":"))?.[1] ?? null;
  }
  return null;
}

function encodeResponse(status: string): Uint8Array {
  const headers = "Content-Length: 0\r\nCache-Control: no-store\r\nConnection: close";
  return encodeText(`HTTP/1.1 ${status}\r\n${headers}\r\n\r\n`);
}

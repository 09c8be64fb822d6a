/**
 * Accepts the API's TCP connections and checks their token before it forwards them to Deno's HTTP
 * server. That server limits neither the number of connections nor the time in which a request's
 * headers must arrive. To protect it, a client is forwarded only after presenting a valid token.
 * Only a few clients without a valid token can be connected at the same time, and only for a short
 * time; invalid tokens are answered slowly and logged as events.
 *
 * @module
 */
import { concat, decodeText, encodeText } from "../../base/codec/bytes.ts";
import type { Problem } from "../../base/problem/problem.ts";
import { problemResponse } from "./problem_json.ts";

/** Maximum number of connections, including those that have not presented a valid token yet. */
export const CONNECTIONS_MAX = 256;
/**
 * Maximum number of connections that have not presented a valid token yet; beyond that, a new
 * connection replaces the oldest.
 */
export const STRANGERS_MAX = 64;
/**
 * Number of file descriptors to reserve for each connection. A connection uses up to three;
 * counting six keeps all connections together within half of the process's limit on open files.
 */
const DESCRIPTORS_PER_CONNECTION = 6;
/** Time limit for receiving the headers of the first request. */
const HEAD_MS = 10_000;
const HEAD_BYTES_MAX = 64 * 1024;
/**
 * Size in bytes of the read buffer for request headers; the headers of most requests fit in it.
 * Every unauthenticated connection has such a buffer, so larger buffers would be the main cost of a
 * connection flood.
 */
const HEAD_PIECE_BYTES = 2048;
/**
 * Delay between accepting connections while the server is at its connection limit, so that a flood
 * of new connections cannot keep the thread from serving other clients.
 */
const CROWDED_MS = 2;
/**
 * A connection is closed if it is idle for this long after a response. Event streams avoid this by
 * sending keepalives.
 */
const IDLE_MS = 120_000;
/**
 * Time limit for the response to a request. It is longer than any request takes: testing a fence
 * device waits for a node to reboot, and a shutdown waits until the node's resources have moved.
 */
const ANSWER_MS = 1_800_000;
/** Delay before responding to a request with an invalid token. */
const WRONG_TOKEN_MS = 1000;
/** Minimum interval between two logged events that report invalid tokens. */
const TELL_MS = 60_000;
/**
 * Pause before the next attempt to accept a connection after running out of file descriptors.
 */
const SCARCE_MS = 100;
const COPY_BYTES = 64 * 1024;

/** An accepted connection, encrypted or not. */
type TcpConn = Deno.TcpConn | Deno.TlsConn;

/** The options of {@link TcpFront}. */
export interface TcpFrontOptions {
  readonly listener: Deno.Listener<TcpConn, Deno.NetAddr>;
  /** The path of the Unix socket on which the HTTP server listens for the forwarded connections. */
  readonly inner: () => string;
  /** Returns why an `Authorization` header is rejected, or null if it is accepted. */
  readonly refusal: (authorization: string | null) => Problem | null;
  /** Logs an event with this text. */
  readonly tell: (text: string) => void;
  readonly headMs?: number;
  readonly idleMs?: number;
}

/** Accepts TCP connections and forwards those with a valid token. */
export class TcpFront {
  readonly #options: TcpFrontOptions;
  readonly #strangers = new Set<TcpConn>();
  readonly #known = new Set<TcpConn>();
  readonly #most = connectionsMax();
  #closed = false;
  /**
   * How many invalid tokens have not been logged yet, and the address that sent the last one.
   */
  #wrong = { count: 0, from: "" };
  #telling: ReturnType<typeof setTimeout> | undefined;

  constructor(options: TcpFrontOptions) {
    this.#options = options;
    this.#accept();
  }

  /** Stops accepting connections, and closes those that have not presented a valid token. */
  stop(): void {
    if (this.#closed) return;
    this.#closed = true;
    clearTimeout(this.#telling);
    this.#options.listener.close();
    for (const stranger of this.#strangers) close(stranger);
  }

  /** Closes all connections, and stops accepting new ones. */
  close(): void {
    this.stop();
    for (const known of this.#known) close(known);
  }

  async #accept(): Promise<void> {
    while (!this.#closed) {
      try {
        // deno-lint-ignore no-await-in-loop -- accepts one connection at a time
        this.#greet(await this.#options.listener.accept());
        // deno-lint-ignore no-await-in-loop
        if (this.#isFull) await new Promise((next) => setTimeout(next, CROWDED_MS));
      } catch {
        // deno-lint-ignore no-await-in-loop
        if (!this.#closed) await new Promise((again) => setTimeout(again, SCARCE_MS));
      }
    }
  }

  get #isFull(): boolean {
    return this.#strangers.size >= Math.min(STRANGERS_MAX, this.#most) ||
      this.#strangers.size + this.#known.size >= this.#most;
  }

  async #greet(connection: TcpConn): Promise<void> {
    if (this.#isFull) {
      const [oldest = connection] = this.#strangers;
      // Stop tracking the oldest unauthenticated connection before it has finished closing, so that
      // each connection in a burst evicts a different one.
      this.#strangers.delete(oldest);
      close(oldest);
      if (oldest === connection) return;
    }
    this.#strangers.add(connection);
    const late = setTimeout(() => close(connection), this.#options.headMs ?? HEAD_MS);
    try {
      const head = await readHead(connection);
      if (head === null) return;
      const authorization = /^authorization: *(.*?) *\r?$/im.exec(head.text)?.[1] ?? null;
      const problem = this.#options.refusal(authorization);
      clearTimeout(late);
      if (problem !== null) {
        if (authorization !== null) await this.#onWrongToken(connection);
        return await refuse(connection, problem, head.text);
      }
      this.#strangers.delete(connection);
      this.#known.add(connection);
      await this.#relay(connection, head.bytes);
    } catch {
      // The client closed the connection, so it needs no answer.
    } finally {
      clearTimeout(late);
      this.#strangers.delete(connection);
      this.#known.delete(connection);
      close(connection);
    }
  }

  async #relay(client: TcpConn, head: Uint8Array): Promise<void> {
    const server = await Deno.connect({ transport: "unix", path: this.#options.inner() });
    const end = () => {
      close(client);
      close(server);
    };
    let late = setTimeout(end, ANSWER_MS);
    const wait = (limitMs: number) => {
      clearTimeout(late);
      late = setTimeout(end, limitMs);
    };
    const idleMs = this.#options.idleMs ?? IDLE_MS;
    try {
      await writeAll(server, head);
      await Promise.all([
        copy(client, server, () => wait(ANSWER_MS)),
        copy(server, client, () => wait(idleMs)),
      ]);
    } finally {
      clearTimeout(late);
      end();
    }
  }

  /**
   * Delays the response to an invalid token and reports the attempt, so that guessing a token is
   * slow and visible.
   */
  async #onWrongToken({ remoteAddr: { hostname } }: TcpConn): Promise<void> {
    this.#wrong = { count: this.#wrong.count + 1, from: hostname };
    if (this.#telling === undefined) this.#tell();
    await new Promise((done) => setTimeout(done, WRONG_TOKEN_MS));
  }

  #tell(): void {
    const { count, from } = this.#wrong;
    this.#telling = undefined;
    if (count === 0 || this.#closed) return;
    this.#wrong = { count: 0, from: "" };
    const times = count === 1 ? "an invalid token" : `${count} invalid tokens, most recently`;
    this.#options.tell(`the API received ${times} from ${from}`);
    this.#telling = setTimeout(() => this.#tell(), TELL_MS);
  }
}

/**
 * Returns a maximum number of connections that leaves enough file descriptors for resources, disks
 * and peers.
 */
function connectionsMax(): number {
  let soft = Infinity;
  try {
    const limits = Deno.readTextFileSync("/proc/self/limits");
    soft = Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  } catch {
    // Without /proc, the limit on open files is unknown, and {@link CONNECTIONS_MAX} applies.
  }
  return Math.max(1, Math.min(CONNECTIONS_MAX, Math.floor(soft / DESCRIPTORS_PER_CONNECTION)));
}

/**
 * Reads the headers of the first request and any bytes that came after them; null if the connection
 * ended before the headers were complete, or if they are too long.
 */
async function readHead(
  connection: Deno.Conn,
): Promise<{ readonly text: string; readonly bytes: Uint8Array } | null> {
  const chunk = new Uint8Array(HEAD_PIECE_BYTES);
  let bytes: Uint8Array = new Uint8Array(0);
  while (bytes.length < HEAD_BYTES_MAX) {
    // deno-lint-ignore no-await-in-loop -- each read returns the next part of the headers
    const got = await connection.read(chunk);
    if (got === null) return null;
    // The headers end with CR LF CR LF, which may be split across two reads, so start searching
    // three bytes before the new data.
    const from = Math.max(0, bytes.length - 3);
    bytes = concat(bytes, chunk.subarray(0, got));
    const end = endOfHead(bytes, from);
    if (end < 0) continue;
    const head = bytes.subarray(0, end);
    return { text: decodeText(head) ?? String.fromCharCode(...head), bytes };
  }
  return null;
}

/** The position after the blank line that ends the headers; -1 if it has not arrived yet. */
function endOfHead(bytes: Uint8Array, from: number): number {
  for (let at = bytes.indexOf(0x0a, from); at >= 0; at = bytes.indexOf(0x0a, at + 1)) {
    const next = bytes[at + 1] === 0x0d ? at + 2 : at + 1;
    if (bytes[next] === 0x0a) return next + 1;
  }
  return -1;
}

async function refuse(connection: TcpConn, problem: Problem, head: string): Promise<void> {
  const answer = problemResponse(problem, "");
  const body = await answer.text();
  const headers = [...answer.headers].map(([name, value]) => `${name}: ${value}\r\n`).join("");
  const length = `content-length: ${encodeText(body).length}\r\nconnection: close\r\n`;
  const text = `HTTP/1.1 ${answer.status} Unauthorized\r\n${headers}${length}\r\n`;
  await writeAll(connection, encodeText(text + (head.startsWith("HEAD ") ? "" : body)));
  await connection.closeWrite();
}

async function copy(from: Deno.Conn, to: Deno.Conn, onMove: () => void): Promise<void> {
  const chunk = new Uint8Array(COPY_BYTES);
  for (let got = await from.read(chunk); got !== null; got = await from.read(chunk)) {
    onMove();
    // deno-lint-ignore no-await-in-loop -- read no more than the other end accepts
    await writeAll(to, chunk.subarray(0, got));
  }
  await to.closeWrite();
}

async function writeAll(to: Deno.Conn, bytes: Uint8Array): Promise<void> {
  // deno-lint-ignore no-await-in-loop -- the bytes must arrive in order
  for (let at = 0; at < bytes.length;) at += await to.write(bytes.subarray(at));
}

function close(connection: Deno.Conn): void {
  try {
    connection.close();
  } catch {
    // The connection is already closed.
  }
}

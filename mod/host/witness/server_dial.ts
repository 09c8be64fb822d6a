/**
 * Connects to a witness server and waits for its welcome message, or explains why that failed.
 *
 * @module
 */
import { parseAddress } from "../../base/address.ts";
import { decode, encode } from "../../base/codec/schema.ts";
import { randomBytes } from "../linux/system/random.ts";
import {
  type Hello,
  type Introduction,
  sayHello,
  type SealedStream,
  WITNESS_VERSION,
} from "./sealed_stream.ts";
import { GREETING, type Greeting, WELCOME, type Welcome, witnessKey } from "./server_wire.ts";

/** Time limit for connecting to the server and receiving its welcome message. */
const DIAL_MS = 5000;

/** The server to connect to, and this node's identity. */
export interface ServerDialOptions {
  /** The server's address, as `HOST:PORT`; a host name is resolved again each time. */
  readonly address: string;
  readonly id: string;
  /** The secret of the volume, or of its ticket: 64 hex digits. */
  readonly secret: string;
  /** Identifies this host (see `machineMark()`), so that a witness on the same host is refused. */
  readonly self: string;
  readonly greeting: Greeting;
  /** Aborts the attempt to connect. */
  readonly signal: AbortSignal;
}

/**
 * A connection to a server that has replied to this node's first message, even if the reply is a
 * refusal.
 */
export interface Dialed {
  readonly stream: SealedStream;
  readonly server: Introduction;
  readonly welcome: Welcome;
}

/** Why there is no connection, for display. */
export interface NotDialed {
  readonly failure: string;
}

/** Connects to a server; never rejects. */
export async function dialServer(ask: ServerDialOptions): Promise<Dialed | NotDialed> {
  const { address, signal } = ask;
  const place = parseAddress(address);
  if (place === null) return { failure: `"${address}" is not HOST:PORT` };
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), DIAL_MS);
  const ends = AbortSignal.any([signal, late.signal]);
  let socket: Deno.TcpConn | null = null;
  const end = () => closeQuietly(socket);
  ends.addEventListener("abort", end);
  let made: Dialed | NotDialed | null = null;
  try {
    socket = await Deno.connect({ transport: "tcp", ...place, signal: ends });
    socket.setNoDelay(true);
    socket.setKeepAlive(true);
    made = await greet(socket, ask);
  } catch (error) {
    made = { failure: `${address} ${reasonOf(error)}` };
  } finally {
    clearTimeout(timer);
    ends.removeEventListener("abort", end);
  }
  if (late.signal.aborted) made = { failure: `${address} did not respond within ${DIAL_MS} ms` };
  if ("failure" in made) closeQuietly(socket);
  return made;
}

async function greet(socket: Deno.TcpConn, ask: ServerDialOptions): Promise<Dialed | NotDialed> {
  const { address, id, secret, self, greeting } = ask;
  const hello = await sayHello(socket, { id, psk: witnessKey(secret), secret: randomBytes(32) });
  if (hello.kind !== "open") return { failure: `${address} ${refusalOf(hello)}` };
  const { stream, server } = hello;
  if (server.machine === self) {
    return { failure: `${address} is the local host; a witness must run on another host` };
  }
  await stream.send(encode(GREETING, greeting));
  const answer = await stream.receive();
  const welcome = answer && decode(WELCOME, answer);
  if (welcome === null) return { failure: `${address} closed the connection` };
  return { stream, server, welcome };
}

function refusalOf(hello: Exclude<Hello, { kind: "open" }>): string {
  switch (hello.kind) {
    case "unknown":
      return "does not know this volume, or has a different secret for it: the volume may " +
        "have been removed";
    case "version":
      return `uses version ${hello.version} of the protocol, but this node uses version ` +
        `${WITNESS_VERSION}`;
    case "closed":
      return "closed the connection: the server may be busy, or may not be a witness server";
  }
}

function reasonOf(error: unknown): string {
  if (error instanceof Deno.errors.ConnectionRefused) {
    return "refused the connection: no witness server is running there";
  }
  const why = error instanceof Error ? error.message : String(error);
  return `cannot be reached: ${why}`;
}

function closeQuietly(socket: Deno.TcpConn | null): void {
  try {
    socket?.close();
  } catch {
    // The socket is already closed.
  }
}

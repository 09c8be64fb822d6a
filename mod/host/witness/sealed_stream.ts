/**
 * An encrypted connection between a node and a witness server: the same Noise handshake as between
 * nodes, followed by messages.
 *
 * ```
 * every message   u32 length, body
 * node    →       volume id 16 bytes, Noise message 1 (version)
 * server  ←       Noise message 2 (version, machine, start), or one byte: 0, the volume is unknown
 * both            encrypted messages
 * ```
 *
 * The id is sent unencrypted, because it selects the key; it is bound into the transcript. Each
 * connection negotiates new keys. A replayed first message is answered, but its sender cannot
 * encrypt the greeting that must follow. A refusal is not authenticated, so it is only shown to the
 * user and never acted on.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { concat, encodeText, fromHex, Reader, toHex, Writer } from "../../base/codec/bytes.ts";
import {
  type CipherState,
  type Directions,
  Handshake,
  MESSAGE_OVERHEAD_BYTES,
} from "../../base/codec/noise.ts";
import { decode, encode, hex, type Infer, struct, u16 } from "../../base/codec/schema.ts";
import { TAG_BYTES } from "../../base/codec/seal.ts";
import { MESSAGE_BYTES_MAX } from "./server_wire.ts";

/** Version of the handshake and the messages. A node refuses a server that uses another one. */
export const WITNESS_VERSION = 1;

/** The operations of a socket. Once the socket is closed, they reject, or `read` returns null. */
export interface Socket {
  read(into: Uint8Array): Promise<number | null>;
  write(bytes: Uint8Array): Promise<number>;
  close(): void;
}

/** The reply from a server that has no volume with this id and key. */
const UNKNOWN = 0;

/** What the server reports about itself. */
const INTRODUCTION = struct({
  version: u16,
  /** `machineMark()` of the server's host. */
  machine: hex(16),
  /** A random value, generated when the server starts. */
  start: hex(8),
});
/** What the server reports about itself, without the protocol version. */
export type Introduction = Omit<Infer<typeof INTRODUCTION>, "version">;

const VERSION = struct({ version: u16 });
const PROLOGUE = encodeText("pentad witness connection");
const LENGTH_BYTES = 4;
const ID_BYTES = 16;
const HELLO_BYTES = ID_BYTES + MESSAGE_OVERHEAD_BYTES + 2;
/**
 * Maximum length of the server's handshake reply. It leaves room for future protocol versions to
 * add fields.
 */
const ANSWER_BYTES_MAX = 1024;

/** The parameters of a handshake; `secret` is 32 random bytes that must never be reused. */
export interface HelloOptions {
  readonly id: string;
  readonly psk: Uint8Array;
  readonly secret: Uint8Array;
}

/**
 * The result of a node's handshake. `closed`: the other end closed the connection, or is not a
 * witness server.
 */
export type Hello =
  | { readonly kind: "open"; readonly stream: SealedStream; readonly server: Introduction }
  | { readonly kind: "unknown" }
  | { readonly kind: "version"; readonly version: number }
  | { readonly kind: "closed" };

/** The node's side of the handshake. The server is authenticated only if the result is `open`. */
export async function sayHello(socket: Socket, options: HelloOptions): Promise<Hello> {
  const { id, psk, secret } = options;
  const named = fromHex(id);
  assert(named?.length === ID_BYTES, "A volume's id is 32 hex digits");
  const handshake = new Handshake({ psk, prologue: concat(PROLOGUE, named), secret });
  const first = handshake.write(encode(VERSION, { version: WITNESS_VERSION }));
  assert(first !== null, "The first message needs no key agreement, so it cannot fail");
  await writeAll(socket, withLength(concat(named, first)));
  const answer = await readMessage(socket, { min: 1, max: ANSWER_BYTES_MAX });
  if (answer === null) return { kind: "closed" };
  if (answer.length === 1) return { kind: answer[0] === UNKNOWN ? "unknown" : "closed" };
  const payload = handshake.read(answer);
  const version = payload && decode(VERSION, payload.subarray(0, 2))?.version;
  if (payload === null || version === null || version === undefined) return { kind: "closed" };
  if (version !== WITNESS_VERSION) return { kind: "version", version };
  const server = decode(INTRODUCTION, payload);
  if (server === null) return { kind: "closed" };
  const keys = handshake.split();
  return { kind: "open", stream: new SealedStream(socket, keys, "node"), server };
}

/** What a server needs to accept a connection. */
export interface HostOptions {
  readonly self: Introduction;
  /**
   * Returns the keys of a volume, the most likely one first; the list is empty if there is no such
   * volume.
   */
  readonly keysOf: (id: string) => readonly Uint8Array[];
  readonly random: (length: number) => Uint8Array;
}

/**
 * A connection to a node that knows a key of the volume, or to an attacker who is replaying old
 * data. Only the former can then send a valid encrypted message.
 */
export interface Met {
  readonly stream: SealedStream;
  readonly id: string;
  /** Index of the key that the node used, among the keys of the volume. */
  readonly key: number;
}

/** The server's side of the handshake; returns null if it failed. */
export async function meetHello(socket: Socket, options: HostOptions): Promise<Met | null> {
  const body = await readMessage(socket, { min: HELLO_BYTES, max: HELLO_BYTES });
  if (body === null) return null;
  const named = body.subarray(0, ID_BYTES);
  const id = toHex(named);
  for (const [key, psk] of options.keysOf(id).entries()) {
    const secret = options.random(32);
    const handshake = new Handshake({ psk, prologue: concat(PROLOGUE, named), secret });
    if (handshake.read(body.subarray(ID_BYTES)) === null) continue;
    // Include the server's protocol version in the reply, so that a node with a different version
    // can report the mismatch.
    const introduction = encode(INTRODUCTION, { version: WITNESS_VERSION, ...options.self });
    const answer = handshake.write(introduction);
    if (answer === null) return null;
    await writeAll(socket, withLength(answer));
    return { stream: new SealedStream(socket, handshake.split(), "server"), id, key };
  }
  await writeAll(socket, withLength(Uint8Array.of(UNKNOWN)));
  return null;
}

/** Exchanges messages over a connection whose keys have been agreed. */
export class SealedStream {
  readonly #socket: Socket;
  readonly #sending: CipherState;
  readonly #receiving: CipherState;
  #written: Promise<void> = Promise.resolve();

  constructor(socket: Socket, keys: Directions, end: "node" | "server") {
    this.#socket = socket;
    this.#sending = end === "node" ? keys.toResponder : keys.toInitiator;
    this.#receiving = end === "node" ? keys.toInitiator : keys.toResponder;
  }

  /** Returns the next message; null if the connection ended or the data is not authentic. */
  async receive(max = MESSAGE_BYTES_MAX): Promise<Uint8Array | null> {
    const body = await readMessage(this.#socket, { min: TAG_BYTES, max: max + TAG_BYTES });
    return body && this.#receiving.open(body);
  }

  /** Sends a message after all earlier ones. Rejects if the connection is broken. */
  send(plain: Uint8Array): Promise<void> {
    const sealed = this.#sending.seal(plain, new Uint8Array(0), LENGTH_BYTES);
    new DataView(sealed.buffer, sealed.byteOffset).setUint32(0, sealed.length - LENGTH_BYTES);
    const written = this.#written.then(() => writeAll(this.#socket, sealed));
    // Report a write error only to this message's sender: it must not reject the promise on which
    // later messages are queued.
    this.#written = written.catch(() => {});
    return written;
  }

  close(): void {
    try {
      this.#socket.close();
    } catch {
      // Ignore the error: the other end has already closed the connection.
    }
  }
}

function withLength(body: Uint8Array): Uint8Array {
  return new Writer(LENGTH_BYTES + body.length).u32(body.length).bytes(body).finish();
}

async function writeAll(socket: Socket, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length;) at += await socket.write(bytes.subarray(at));
}

/**
 * Reads one message. Checks the length before allocating memory. Returns null if the length is
 * invalid or the connection ended.
 */
async function readMessage(
  socket: Socket,
  { min, max }: { readonly min: number; readonly max: number },
): Promise<Uint8Array | null> {
  const header = await readExactly(socket, LENGTH_BYTES);
  if (header === null) return null;
  const length = new Reader(header).u32();
  return length < min || length > max ? null : await readExactly(socket, length);
}

async function readExactly(socket: Socket, length: number): Promise<Uint8Array | null> {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) {
    let count: number | null;
    try {
      count = await socket.read(bytes.subarray(at));
    } catch {
      return null;
    }
    if (count === null) return null;
    at += count;
  }
  return bytes;
}

/**
 * One encrypted connection between two nodes, or between a member and a joining host: handshake and
 * framing as a pure state machine. It turns received bytes into {@link ChannelOutput}s, without I/O
 * or timers.
 *
 * ```
 * every message   u32 length, body
 * initiator  →    mode u8, id 16 bytes, Noise message 1 (introduction)
 * responder  ←    Noise message 2 (introduction)
 * initiator  →    an empty frame: the proof that it is not a replay
 * both            sealed frames: stream u8 (the number of the core), payload
 * ```
 *
 * The mode (member or join) and the id (of the cluster or the ticket) are not encrypted, because
 * the responder needs them to choose the key. The handshake authenticates both, as well as the
 * roles of the two ends. Until the other end is authenticated, only messages of exactly the right
 * length are read. Any violation closes the channel with its {@link ChannelFault}; untrusted bytes
 * never cause an exception.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { concat, encodeText, fromHex, Reader, toHex, Writer } from "../../base/codec/bytes.ts";
import type { BootId } from "../../base/id.ts";
import {
  type CipherState,
  type Directions,
  Handshake,
  MESSAGE_OVERHEAD_BYTES,
} from "../../base/codec/noise.ts";
import { decode, encode, hex, struct, u16 } from "../../base/codec/schema.ts";
import { deriveKey, TAG_BYTES } from "../../base/codec/seal.ts";
import { MESSAGE_SLABS } from "../../base/codec/slabs.ts";

/** Version of the handshake and framing protocol; a node refuses any other. */
export const PEER_VERSION = 4;
/** Maximum length of the payload of one frame. */
export const FRAME_BYTES_MAX = 2 * 1024 * 1024;
/** The stream number of frames that have no payload: a connection's first frame, and keepalives. */
export const STREAM_ALIVE = 0;
/**
 * The stream numbers that frames with a payload may have, for connections between members and for
 * those from joining hosts. Each number identifies the core that exchanges the frames.
 */
export const STREAMS_OF_MODE = { member: [2, 3], join: [5] } as const satisfies Readonly<
  Record<ChannelMode, readonly number[]>
>;

/** Who connects to a member: another member, or a joining host that has a ticket. */
export type ChannelMode = "member" | "join";

/**
 * Why a channel was closed. `refused`: this node does not know the key that the initiator named.
 */
export type ChannelFault =
  | "refused"
  | "malformed"
  | "oversized"
  | "unsealed"
  | "version"
  | "wrong-stream";

/** What each end tells the other about itself. `node` is 0 for a host that has no node id yet. */
export interface Introduction {
  readonly node: number;
  readonly boot: BootId;
}

/** An action that a channel asks its caller to perform; actions must be performed in order. */
export type ChannelOutput =
  | { readonly kind: "write"; readonly bytes: Uint8Array }
  /** The other end has been authenticated. `id` is the cluster or ticket id (32 hex digits). */
  | {
    readonly kind: "open";
    readonly mode: ChannelMode;
    readonly id: string;
    readonly peer: Introduction;
    /** The key that both ends share. */
    readonly psk: Uint8Array;
  }
  | { readonly kind: "frame"; readonly stream: number; readonly bytes: Uint8Array }
  /** The last output of a channel. */
  | { readonly kind: "close"; readonly why: ChannelFault };

/**
 * Returns the candidate keys for an incoming connection, most likely first, given its mode (member
 * or join) and its cluster or ticket id. If there are none, the connection is refused.
 */
export type KeyLookup = (mode: ChannelMode, id: string) => readonly Uint8Array[];

/** The options of a channel; `secret` is 32 random bytes. */
export type ChannelOptions =
  & { readonly self: Introduction; readonly secret: Uint8Array }
  & (
    | {
      readonly role: "initiator";
      readonly mode: ChannelMode;
      readonly id: string;
      readonly psk: Uint8Array;
    }
    | { readonly role: "responder"; readonly lookup: KeyLookup }
  );

const MODES: readonly ChannelMode[] = ["member", "join"];
const PROLOGUE = encodeText("pentad peer channel");
const INTRODUCTION = struct({ version: u16, node: u16, boot: hex(8) });
const INTRODUCTION_BYTES = 12;
const LENGTH_BYTES = 4;
const NOTHING = new Uint8Array(0);
const NAMED_BYTES = 17;
const HELLO_BYTES = NAMED_BYTES + MESSAGE_OVERHEAD_BYTES + INTRODUCTION_BYTES;
const ANSWER_BYTES = MESSAGE_OVERHEAD_BYTES + INTRODUCTION_BYTES;
/**
 * Minimum length of an encrypted frame: the stream number and the authentication tag, without any
 * payload.
 */
const SEALED_BYTES_MIN = 1 + TAG_BYTES;
const SEALED_BYTES_MAX = SEALED_BYTES_MIN + FRAME_BYTES_MAX;

/** Derives the pre-shared key for connections between members from the cluster key. */
export function peerKey(clusterKey: Uint8Array): Uint8Array {
  return deriveKey(clusterKey, "pentad peer");
}

type State = "new" | "hello" | "answer" | "proof" | "open" | "closed";

/** One end of a connection. */
export class Channel {
  readonly #options: ChannelOptions;
  readonly #header = new Uint8Array(LENGTH_BYTES);
  #state: State;
  /** Body length of the incoming message; null while its header is still being received. */
  #length: number | null = null;
  /** Buffer for a body that arrives in several reads. */
  #body: Uint8Array | null = null;
  #filled = 0;
  #handshake: Handshake | null = null;
  #sending: CipherState | null = null;
  #receiving: CipherState | null = null;
  #opening: Extract<ChannelOutput, { kind: "open" }> | null = null;

  constructor(options: ChannelOptions) {
    this.#options = options;
    this.#state = options.role === "initiator" ? "new" : "hello";
  }

  /** True between the `open` output and the `close` output. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** Returns the initiator's first message. Called once, when the connection is established. */
  start(): ChannelOutput[] {
    const options = this.#options;
    assert(
      options.role === "initiator" && this.#state === "new",
      "Only an initiator starts the handshake, and only once",
    );
    const named = nameKey(options.mode, options.id);
    this.#handshake = handshakeOf(options.psk, named, options.secret);
    const message = this.#handshake.write(introduce(options.self));
    assert(message !== null, "Writing the first handshake message cannot fail");
    this.#state = "answer";
    return [{ kind: "write", bytes: withLength(concat(named, message)) }];
  }

  /** Consumes bytes as they arrive from the connection. */
  receive(bytes: Uint8Array): ChannelOutput[] {
    const out: ChannelOutput[] = [];
    let at = 0;
    while (at < bytes.length && this.#state !== "closed") {
      at += this.#length === null
        ? this.#takeHeader(bytes, at, out)
        : this.#takeBody(bytes, at, { length: this.#length, out });
    }
    return out;
  }

  /** Encrypts one frame for the connection. The channel must be open, and the payload must fit. */
  seal(stream: number, payload: Uint8Array): Uint8Array {
    assert(
      this.#state === "open" && this.#sending !== null,
      "Frames are sent only on an open channel",
    );
    assert(
      payload.length <= FRAME_BYTES_MAX,
      `A payload of ${payload.length} bytes fits in a frame`,
    );
    const plain = MESSAGE_SLABS.allocate(1 + payload.length);
    plain[0] = stream;
    plain.set(payload, 1);
    return headed(this.#sending.seal(plain, NOTHING, LENGTH_BYTES));
  }

  /**
   * Copies received bytes into the next message's length header; returns how many bytes were
   * consumed.
   */
  #takeHeader(bytes: Uint8Array, from: number, out: ChannelOutput[]): number {
    let at = from;
    while (this.#filled < LENGTH_BYTES && at < bytes.length) {
      this.#header[this.#filled++] = bytes[at++] as number;
    }
    if (this.#filled === LENGTH_BYTES) {
      this.#filled = 0;
      this.#beginBody(out);
    }
    return at - from;
  }

  /** Consumes the available bytes of a body; a body that arrives whole is read without copying. */
  #takeBody(
    bytes: Uint8Array,
    from: number,
    { length, out }: { length: number; out: ChannelOutput[] },
  ): number {
    const taken = bytes.subarray(from, from + length - this.#filled);
    let body = taken;
    if (taken.length < length) {
      body = this.#body ??= new Uint8Array(length);
      body.set(taken, this.#filled);
      this.#filled += taken.length;
      if (this.#filled < length) return taken.length;
    }
    this.#filled = 0;
    this.#body = null;
    this.#length = null;
    this.#onMessage(body, out);
    return taken.length;
  }

  /**
   * Checks the length in a complete header. No memory is allocated for a body whose length is
   * invalid for the current state.
   */
  #beginBody(out: ChannelOutput[]): void {
    const length = new Reader(this.#header).u32();
    const { min, max } = this.#bounds();
    if (length > max) return this.#close("oversized", out);
    if (length < min) return this.#close("malformed", out);
    this.#length = length;
  }

  #bounds(): { min: number; max: number } {
    switch (this.#state) {
      case "hello":
        return { min: HELLO_BYTES, max: HELLO_BYTES };
      case "answer":
        return { min: ANSWER_BYTES, max: ANSWER_BYTES };
      case "proof":
        return { min: SEALED_BYTES_MIN, max: SEALED_BYTES_MIN };
      case "open":
        return { min: SEALED_BYTES_MIN, max: SEALED_BYTES_MAX };
      case "new":
      case "closed":
        // No message is valid before the handshake has started or after the channel has closed.
        return { min: 0, max: -1 };
    }
  }

  #onMessage(body: Uint8Array, out: ChannelOutput[]): void {
    if (this.#state === "hello") this.#onHello(body, out);
    else if (this.#state === "answer") this.#onAnswer(body, out);
    else this.#onFrame(body, out);
  }

  #onHello(body: Uint8Array, out: ChannelOutput[]): void {
    const options = this.#options;
    assert(options.role === "responder", "Only a responder waits for a hello");
    const named = body.subarray(0, NAMED_BYTES);
    const mode = MODES[named[0] ?? 0xff];
    if (mode === undefined) return this.#close("malformed", out);
    const id = toHex(named.subarray(1));
    const keys = options.lookup(mode, id);
    if (keys.length === 0) return this.#close("refused", out);
    const met = readWith(keys, (psk) => handshakeOf(psk, named, options.secret), body);
    const peer = this.#meet(met?.payload ?? null, out);
    if (met === null || peer === null) return;
    const { handshake, psk } = met;
    // A member has a node id; a joining host has none yet.
    if ((peer.node === 0) !== (mode === "join")) return this.#close("malformed", out);
    const answer = handshake.write(introduce(options.self));
    if (answer === null) return this.#close("malformed", out);
    this.#turn(handshake.split());
    this.#opening = { kind: "open", mode, id, peer, psk };
    this.#state = "proof";
    out.push({ kind: "write", bytes: withLength(answer) });
  }

  #onAnswer(body: Uint8Array, out: ChannelOutput[]): void {
    const { mode, id, psk } = this.#options as Extract<ChannelOptions, { role: "initiator" }>;
    assert(this.#handshake !== null, "The handshake reply is read only after the hello was sent");
    const peer = this.#meet(this.#handshake.read(body), out);
    if (peer === null) return;
    if (peer.node === 0) return this.#close("malformed", out);
    this.#turn(this.#handshake.split());
    this.#state = "open";
    const proof = this.seal(STREAM_ALIVE, new Uint8Array(0));
    out.push({ kind: "write", bytes: proof }, { kind: "open", mode, id, peer, psk });
  }

  #onFrame(body: Uint8Array, out: ChannelOutput[]): void {
    const plain = this.#receiving?.open(body) ?? null;
    const stream = plain?.[0];
    if (plain === null || stream === undefined) return this.#close("unsealed", out);
    if (this.#state === "proof") {
      assert(this.#opening !== null, "The initiator's proof frame is read only after its hello");
      if (stream !== STREAM_ALIVE) return this.#close("wrong-stream", out);
      this.#state = "open";
      out.push(this.#opening);
      return;
    }
    if (stream === STREAM_ALIVE && plain.length === 1) return;
    const allowed: readonly number[] = STREAMS_OF_MODE[this.#mode()];
    if (!allowed.includes(stream)) return this.#close("wrong-stream", out);
    out.push({ kind: "frame", stream, bytes: plain.subarray(1) });
  }

  #mode(): ChannelMode {
    if (this.#options.role === "initiator") return this.#options.mode;
    assert(this.#opening !== null, "A responder learns the mode from the hello");
    return this.#opening.mode;
  }

  /**
   * Reads the other end's node id and incarnation from a decrypted handshake payload. If the
   * payload is invalid, closes the channel and returns null.
   */
  #meet(payload: Uint8Array | null, out: ChannelOutput[]): Introduction | null {
    const read = payload && decode(INTRODUCTION, payload);
    if (payload === null) this.#close("unsealed", out);
    else if (read === null) this.#close("malformed", out);
    else if (read.version !== PEER_VERSION) this.#close("version", out);
    else return { node: read.node, boot: read.boot as BootId };
    return null;
  }

  #turn({ toInitiator, toResponder }: Directions): void {
    const initiator = this.#options.role === "initiator";
    this.#sending = initiator ? toResponder : toInitiator;
    this.#receiving = initiator ? toInitiator : toResponder;
  }

  #close(why: ChannelFault, out: ChannelOutput[]): void {
    this.#state = "closed";
    this.#body = null;
    out.push({ kind: "close", why });
  }
}

/** Decrypts the initiator's first message with the first key that works; null if no key does. */
function readWith(
  keys: readonly Uint8Array[],
  begin: (psk: Uint8Array) => Handshake,
  body: Uint8Array,
):
  | { readonly handshake: Handshake; readonly payload: Uint8Array; readonly psk: Uint8Array }
  | null {
  for (const psk of keys) {
    const handshake = begin(psk);
    const payload = handshake.read(body.subarray(NAMED_BYTES));
    if (payload !== null) return { handshake, payload, psk };
  }
  return null;
}

function handshakeOf(psk: Uint8Array, named: Uint8Array, secret: Uint8Array): Handshake {
  return new Handshake({ psk, prologue: concat(PROLOGUE, named), secret });
}

function nameKey(mode: ChannelMode, id: string): Uint8Array {
  const bytes = fromHex(id);
  assert(bytes?.length === NAMED_BYTES - 1, `Id "${id}" is 32 hex digits`);
  return concat(Uint8Array.of(MODES.indexOf(mode)), bytes);
}

function introduce({ node, boot }: Introduction): Uint8Array {
  return encode(INTRODUCTION, { version: PEER_VERSION, node, boot });
}

function withLength(body: Uint8Array): Uint8Array {
  return new Writer(LENGTH_BYTES + body.length).u32(body.length).bytes(body).finish();
}

/** Fills in the length header at the start of `message`, where space was left for it. */
function headed(message: Uint8Array): Uint8Array {
  let rest = message.length - LENGTH_BYTES;
  for (let at = LENGTH_BYTES - 1; at >= 0; at--) {
    message[at] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return message;
}

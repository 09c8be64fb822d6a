/**
 * The handshake for encrypted connections: `Noise_NNpsk0_25519_AESGCM_SHA256` (The Noise Protocol
 * Framework, revision 34, sections 5, 7.5 and 9). Two messages:
 *
 * ```
 * → psk, e
 * ← e, ee
 * ```
 *
 * Anyone who learns the psk can read the first payload; only the two ends can read the second and
 * everything after it. A replayed first message is answered, but its sender cannot continue: the
 * responder trusts the other end only after the first encrypted frame that follows.
 *
 * No input makes this code throw. Once a message has been rejected, the object must not be used
 * again.
 *
 * @module
 */
import { assert } from "../assert.ts";
import { concat, encodeText } from "./bytes.ts";
import {
  agree,
  hmac,
  KEY_BYTES,
  NONCE_BYTES,
  open,
  publicKeyOf,
  seal,
  sha256,
  TAG_BYTES,
} from "./seal.ts";

/** Bytes that a handshake message adds to its payload: a public key and a tag. */
export const MESSAGE_OVERHEAD_BYTES = KEY_BYTES + TAG_BYTES;

/**
 * Name of the protocol. It is exactly 32 bytes long, so it serves as its own hash (section 5.2).
 */
const PROTOCOL = encodeText("Noise_NNpsk0_25519_AESGCM_SHA256");
const NOTHING = new Uint8Array(0);

/** One direction of an established channel: a key and a counter that never repeats. */
export class CipherState {
  readonly #key: Uint8Array;
  /** The nonce (section 12.3): four bytes of zeros, then the counter, big-endian. */
  readonly #nonce = new Uint8Array(NONCE_BYTES);
  #counter = 0;

  constructor(key: Uint8Array) {
    this.#key = key;
  }

  /**
   * Encrypts the next outgoing message; `room` reserves that many bytes before the
   * ciphertext for a header.
   */
  seal(plain: Uint8Array, clear: Uint8Array = NOTHING, room = 0): Uint8Array {
    return seal({ key: this.#key, nonce: this.#next(), clear }, plain, room);
  }

  /** Decrypts the next incoming message; null if it is not authentic. */
  open(sealed: Uint8Array, clear: Uint8Array = NOTHING): Uint8Array | null {
    return open({ key: this.#key, nonce: this.#next(), clear }, sealed);
  }

  #next(): Uint8Array {
    assert(Number.isSafeInteger(this.#counter), "The nonce counter of a channel never overflows");
    const nonce = this.#nonce;
    let rest = this.#counter++;
    for (let at = NONCE_BYTES - 1; rest > 0; at--) {
      nonce[at] = rest % 256;
      rest = Math.floor(rest / 256);
    }
    return nonce;
  }
}

/** The ciphers for both directions, available after the handshake. */
export interface Directions {
  readonly toResponder: CipherState;
  readonly toInitiator: CipherState;
}

/** What each end needs for the handshake. */
export interface HandshakeOptions {
  readonly psk: Uint8Array;
  /** Data that both ends must already agree on; it is mixed into the transcript hash. */
  readonly prologue: Uint8Array;
  /** This end's ephemeral private key: 32 random bytes, never used twice. */
  readonly secret: Uint8Array;
}

/** One end of the handshake. The initiator writes, then reads; the responder reads, then writes. */
export class Handshake {
  readonly #secret: Uint8Array;
  #chaining: Uint8Array = PROTOCOL;
  #hash: Uint8Array = PROTOCOL;
  #cipher: CipherState | null = null;
  #theirs: Uint8Array | null = null;
  #messages = 0;

  constructor({ psk, prologue, secret }: HandshakeOptions) {
    this.#secret = secret;
    this.#mixHash(prologue);
    this.#mixKeyAndHash(psk);
  }

  /**
   * Builds the next message with `payload` encrypted; null if the other end's public key is
   * invalid.
   */
  write(payload: Uint8Array): Uint8Array | null {
    const mine = publicKeyOf(this.#secret);
    this.#mixPublicKey(mine);
    if (this.#theirs !== null && !this.#mixAgreement(this.#theirs)) return null;
    this.#messages++;
    assert(this.#cipher !== null, "A psk handshake is encrypted from the first message");
    const sealed = this.#cipher.seal(payload, this.#hash);
    this.#mixHash(sealed);
    return concat(mine, sealed);
  }

  /** Decrypts the payload of the other end's message; null if it is not authentic. */
  read(message: Uint8Array): Uint8Array | null {
    if (message.length < MESSAGE_OVERHEAD_BYTES) return null;
    // Copy the other end's public key: it is needed for the reply, and the caller may reuse the
    // message buffer before then.
    this.#theirs = message.slice(0, KEY_BYTES);
    this.#mixPublicKey(this.#theirs);
    if (this.#messages > 0 && !this.#mixAgreement(this.#theirs)) return null;
    this.#messages++;
    assert(this.#cipher !== null, "A psk handshake is encrypted from the first message");
    const sealed = message.subarray(KEY_BYTES);
    const payload = this.#cipher.open(sealed, this.#hash);
    this.#mixHash(sealed);
    return payload;
  }

  /** Returns the ciphers for both directions; call it once, after both messages. */
  split(): Directions {
    assert(this.#messages === 2, "Both handshake messages have been exchanged");
    const [first, second] = expand(this.#chaining, NOTHING);
    return { toResponder: new CipherState(first), toInitiator: new CipherState(second) };
  }

  #mixHash(data: Uint8Array): void {
    this.#hash = sha256(this.#hash, data);
  }

  #mixKey(material: Uint8Array): void {
    const [chaining, key] = expand(this.#chaining, material);
    this.#chaining = chaining;
    this.#cipher = new CipherState(key);
  }

  #mixKeyAndHash(psk: Uint8Array): void {
    const [chaining, hash, key] = expand(this.#chaining, psk);
    this.#chaining = chaining;
    this.#mixHash(hash);
    this.#cipher = new CipherState(key);
  }

  /**
   * With a psk, an ephemeral public key is mixed not only into the hash, but also into the
   * encryption key (section 9.2).
   */
  #mixPublicKey(key: Uint8Array): void {
    this.#mixHash(key);
    this.#mixKey(key);
  }

  #mixAgreement(theirs: Uint8Array): boolean {
    const shared = agree(this.#secret, theirs);
    if (shared === null) return false;
    this.#mixKey(shared);
    return true;
  }
}

/**
 * The protocol's HKDF function (section 4.3): derives three keys from a chaining key and new
 * material.
 */
function expand(chaining: Uint8Array, material: Uint8Array): [Uint8Array, Uint8Array, Uint8Array] {
  const temporary = hmac(chaining, material);
  const first = hmac(temporary, Uint8Array.of(1));
  const second = hmac(temporary, first, Uint8Array.of(2));
  return [first, second, hmac(temporary, second, Uint8Array.of(3))];
}

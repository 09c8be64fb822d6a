/**
 * Cryptography: authenticated encryption, key derivation and key agreement. Like `checksum.ts`,
 * this file calls the runtime from pure code. Every function depends only on its arguments; random
 * bytes are passed in.
 *
 * AES-256-GCM: NIST SP 800-38D. HKDF: RFC 5869. X25519: RFC 7748.
 *
 * @module
 */
import type { Buffer } from "node:buffer";
import { assert } from "../assert.ts";
import { concat, encodeText, fromHex } from "./bytes.ts";

/** Length of a symmetric key in bytes. */
export const KEY_BYTES = 32;
/** Length of an AES-GCM nonce in bytes. */
export const NONCE_BYTES = 12;
/** Length of the authentication tag that encryption adds, in bytes. */
export const TAG_BYTES = 16;

const CIPHER = "aes-256-gcm";
/** The DER prefix of a raw X25519 private key: PKCS #8, RFC 8410 section 7. */
const PKCS8_PREFIX = known("302e020100300506032b656e04220420");
/** The DER prefix of a raw X25519 public key: SubjectPublicKeyInfo, RFC 8410 section 4. */
const SPKI_PREFIX = known("302a300506032b656e032100");

let loaded: typeof import("node:crypto") | null = null;

/** Returns `node:crypto`, which is loaded on first use because it takes 5 MiB in each thread. */
function runtime(): typeof import("node:crypto") {
  return loaded ??= process.getBuiltinModule("node:crypto");
}

function bufferOf(...parts: readonly Uint8Array[]): Buffer {
  return process.getBuiltinModule("node:buffer").Buffer.from(concat(...parts));
}

function known(hex: string): Uint8Array {
  const bytes = fromHex(hex);
  assert(bytes !== null, "The literal is valid hex");
  return bytes;
}

/** The parameters of an encryption. Never use a (key, nonce) pair for two different messages. */
export interface SealInput {
  readonly key: Uint8Array;
  readonly nonce: Uint8Array;
  /** Authenticated but not encrypted (associated data). */
  readonly clear: Uint8Array;
}

/** An implementation of AES-256-GCM; see {@link seal} and {@link open}. */
export interface Cipher {
  seal(input: SealInput, plain: Uint8Array, room: number): Uint8Array;
  open(input: SealInput, sealed: Uint8Array): Uint8Array | null;
}

/** AES-256-GCM as implemented by `node:crypto`. */
export const RUNTIME_CIPHER: Cipher = {
  seal(input, plain, room) {
    const cipher = runtime().createCipheriv(CIPHER, input.key, input.nonce);
    if (input.clear.length > 0) cipher.setAAD(input.clear);
    const body = cipher.update(plain);
    cipher.final();
    const sealed = new Uint8Array(room + body.length + TAG_BYTES);
    sealed.set(body, room);
    sealed.set(cipher.getAuthTag(), room + body.length);
    return sealed;
  },
  open(input, sealed) {
    if (sealed.length < TAG_BYTES) return null;
    const split = sealed.length - TAG_BYTES;
    try {
      const decipher = runtime().createDecipheriv(CIPHER, input.key, input.nonce);
      if (input.clear.length > 0) decipher.setAAD(input.clear);
      decipher.setAuthTag(sealed.subarray(split));
      const plain = decipher.update(sealed.subarray(0, split));
      decipher.final();
      return bytesOf(plain);
    } catch {
      return null;
    }
  },
};

let cipher = RUNTIME_CIPHER;

/** Makes this thread use another AES-256-GCM implementation, such as a faster one. */
export function useCipher(next: Cipher): void {
  cipher = next;
}

/**
 * Encrypts and authenticates `plain`; returns the ciphertext followed by the tag. `room` reserves
 * that many bytes before the ciphertext for a header.
 */
export function seal(input: SealInput, plain: Uint8Array, room = 0): Uint8Array {
  return cipher.seal(input, plain, room);
}

/**
 * Reverses {@link seal}; null if the ciphertext, the associated data, the nonce or the key differs.
 */
export function open(input: SealInput, sealed: Uint8Array): Uint8Array | null {
  return cipher.open(input, sealed);
}

/** Converts a buffer that nothing else uses to a `Uint8Array`, without copying. */
function bytesOf(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
}

/** Derives a 32-byte key for one purpose with HKDF-SHA-256; `info` names the purpose. */
export function deriveKey(secret: Uint8Array, info: string, salt = new Uint8Array(0)): Uint8Array {
  return new Uint8Array(runtime().hkdfSync("sha256", secret, salt, encodeText(info), KEY_BYTES));
}

/** The SHA-256 of the concatenated parts. */
export function sha256(...parts: readonly Uint8Array[]): Uint8Array {
  const hash = runtime().createHash("sha256");
  for (const part of parts) hash.update(part);
  return bytesOf(hash.digest());
}

/** HMAC-SHA-256. */
export function hmac(key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array {
  const mac = runtime().createHmac("sha256", key);
  for (const part of parts) mac.update(part);
  return bytesOf(mac.digest());
}

/** Compares secrets in constant time. */
export function equalSecrets(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && runtime().timingSafeEqual(a, b);
}

/** The X25519 public key for a secret of 32 random bytes. */
export function publicKeyOf(secret: Uint8Array): Uint8Array {
  const spki = runtime().createPublicKey(privateKey(secret)).export({
    format: "der",
    type: "spki",
  });
  return new Uint8Array(spki.subarray(SPKI_PREFIX.length));
}

/**
 * The X25519 shared secret of our secret and the other end's public key. Null if that key is
 * invalid, or if the result would be all zeros (a point of small order: RFC 7748 section 6.1).
 */
export function agree(secret: Uint8Array, theirPublicKey: Uint8Array): Uint8Array | null {
  if (theirPublicKey.length !== KEY_BYTES) return null;
  try {
    const shared = runtime().diffieHellman({
      privateKey: privateKey(secret),
      publicKey: runtime().createPublicKey({
        key: bufferOf(SPKI_PREFIX, theirPublicKey),
        format: "der",
        type: "spki",
      }),
    });
    return shared.some((byte) => byte !== 0) ? new Uint8Array(shared) : null;
  } catch {
    return null;
  }
}

function privateKey(secret: Uint8Array) {
  assert(secret.length === KEY_BYTES, "An X25519 secret is 32 bytes");
  return runtime().createPrivateKey({
    key: bufferOf(PKCS8_PREFIX, secret),
    format: "der",
    type: "pkcs8",
  });
}

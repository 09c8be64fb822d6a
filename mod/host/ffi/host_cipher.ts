/**
 * AES-256-GCM using the host's OpenSSL. The runtime's built-in cipher creates two stream objects
 * for each message, which takes ten times as long as encrypting a heartbeat.
 *
 * The C prototype of each function is given above its symbol; see EVP_EncryptInit(3).
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import {
  type Cipher,
  KEY_BYTES,
  NONCE_BYTES,
  RUNTIME_CIPHER,
  type SealInput,
  TAG_BYTES,
} from "../../base/codec/seal.ts";
import { MESSAGE_SLABS } from "../../base/codec/slabs.ts";
import { equalBytes } from "../../base/codec/bytes.ts";

const LIBRARY = "libcrypto.so.3";
/** Constants from openssl/crypto.h and openssl/evp.h. */
const OPENSSL_INIT_NO_LOAD_CONFIG = 0x80n;
const EVP_CTRL_GCM_GET_TAG = 0x10;
const EVP_CTRL_GCM_SET_TAG = 0x11;

const SYMBOLS = {
  // int OPENSSL_init_crypto(uint64_t opts, const OPENSSL_INIT_SETTINGS *settings);
  OPENSSL_init_crypto: { parameters: ["u64", "pointer"], result: "i32" },
  // const EVP_CIPHER *EVP_aes_256_gcm(void);
  EVP_aes_256_gcm: { parameters: [], result: "pointer" },
  // EVP_CIPHER_CTX *EVP_CIPHER_CTX_new(void);
  EVP_CIPHER_CTX_new: { parameters: [], result: "pointer" },
  // int EVP_CIPHER_CTX_ctrl(EVP_CIPHER_CTX *ctx, int cmd, int p1, void *p2);
  EVP_CIPHER_CTX_ctrl: { parameters: ["pointer", "i32", "i32", "buffer"], result: "i32" },
  // int EVP_CipherInit_ex(EVP_CIPHER_CTX *ctx, const EVP_CIPHER *type, ENGINE *impl,
  //     const unsigned char *key, const unsigned char *iv, int enc);
  EVP_CipherInit_ex: {
    parameters: ["pointer", "pointer", "pointer", "buffer", "buffer", "i32"],
    result: "i32",
  },
  // int EVP_CipherUpdate(EVP_CIPHER_CTX *ctx, unsigned char *out, int *outl,
  //     const unsigned char *in, int inl);
  EVP_CipherUpdate: { parameters: ["pointer", "buffer", "buffer", "buffer", "i32"], result: "i32" },
  // int EVP_CipherFinal_ex(EVP_CIPHER_CTX *ctx, unsigned char *outm, int *outl);
  EVP_CipherFinal_ex: { parameters: ["pointer", "buffer", "buffer"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

/**
 * Returns an AES-256-GCM cipher that uses the host's OpenSSL library; null if that library is
 * missing, or if its results differ from those of the runtime's own cipher.
 */
export function hostCipher(): Cipher | null {
  let library: Library;
  try {
    library = Deno.dlopen(LIBRARY, SYMBOLS).symbols;
  } catch {
    return null;
  }
  // The host's OpenSSL configuration may load additional libraries, which pentad does not need.
  if (library.OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, null) !== 1) return null;
  const [sealing, opening] = [1, 0].map((way) => prepared(library, way));
  if (!sealing || !opening) return null;
  const cipher = new HostCipher(library, { sealing, opening });
  return isRight(cipher) ? cipher : null;
}

/** Creates an OpenSSL cipher context; `way` is 1 to encrypt, 0 to decrypt. Null on failure. */
function prepared(library: Library, way: number): Deno.PointerValue {
  const context = library.EVP_CIPHER_CTX_new();
  const kind = library.EVP_aes_256_gcm();
  if (context === null || kind === null) return null;
  return library.EVP_CipherInit_ex(context, kind, null, null, null, way) === 1 ? context : null;
}

class HostCipher implements Cipher {
  readonly #library: Library;
  readonly #sealing: Deno.PointerValue;
  readonly #opening: Deno.PointerValue;
  /** Receives the number of output bytes from each OpenSSL call. */
  readonly #length = new Uint8Array(Int32Array.BYTES_PER_ELEMENT);
  /**
   * The output buffer for EVP_CipherFinal_ex. GCM produces no final bytes, but the library may
   * still write here.
   */
  readonly #rest = new Uint8Array(TAG_BYTES);
  /** The authentication tag, on its way to or from OpenSSL. */
  readonly #tag = new Uint8Array(TAG_BYTES);

  constructor(
    library: Library,
    contexts: { readonly sealing: Deno.PointerValue; readonly opening: Deno.PointerValue },
  ) {
    this.#library = library;
    this.#sealing = contexts.sealing;
    this.#opening = contexts.opening;
  }

  seal(input: SealInput, plain: Uint8Array, room: number): Uint8Array {
    const sealed = MESSAGE_SLABS.allocate(room + plain.length + TAG_BYTES);
    const done = this.#begin(this.#sealing, input) &&
      this.#update(this.#sealing, sealed.subarray(room), plain) &&
      this.#library.EVP_CipherFinal_ex(this.#sealing, this.#rest, this.#length) === 1 &&
      this.#control(this.#sealing, EVP_CTRL_GCM_GET_TAG);
    assert(done, "Encryption with OpenSSL never fails");
    sealed.set(this.#tag, room + plain.length);
    return sealed;
  }

  open(input: SealInput, sealed: Uint8Array): Uint8Array | null {
    const split = sealed.length - TAG_BYTES;
    if (split < 0) return null;
    const plain = MESSAGE_SLABS.allocate(split);
    for (let at = 0; at < TAG_BYTES; at++) this.#tag[at] = sealed[split + at] as number;
    const isAuthentic = this.#begin(this.#opening, input) &&
      this.#update(this.#opening, plain, sealed.subarray(0, split)) &&
      this.#control(this.#opening, EVP_CTRL_GCM_SET_TAG) &&
      this.#library.EVP_CipherFinal_ex(this.#opening, this.#rest, this.#length) === 1;
    return isAuthentic ? plain : null;
  }

  #begin(context: Deno.PointerValue, { key, nonce, clear }: SealInput): boolean {
    // Check the lengths, because OpenSSL would read past the end of a key that is too short.
    assert(
      key.length === KEY_BYTES && nonce.length === NONCE_BYTES,
      "AES-256-GCM takes a 32-byte key and a 12-byte nonce",
    );
    const { EVP_CipherInit_ex: init } = this.#library;
    const [own, once] = [ownBytes(key), ownBytes(nonce)];
    return init(context, null, null, own, once, -1) === 1 && this.#update(context, null, clear);
  }

  /**
   * Passes `part` of a message to OpenSSL, which writes the result to `out`. If `out` is null, the
   * part is authenticated but not encrypted.
   */
  #update(context: Deno.PointerValue, out: Uint8Array | null, part: Uint8Array): boolean {
    if (part.length === 0) return true;
    const to = out === null ? null : ownBytes(out);
    const { EVP_CipherUpdate: update } = this.#library;
    return update(context, to, this.#length, ownBytes(part), part.length) === 1;
  }

  #control(context: Deno.PointerValue, command: number): boolean {
    return this.#library.EVP_CIPHER_CTX_ctrl(context, command, TAG_BYTES, this.#tag) === 1;
  }
}

/** Narrows the type without copying: data to be encrypted is never in shared memory. */
function ownBytes(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return bytes as Uint8Array<ArrayBuffer>;
}

/** Compares a cipher with the runtime's, and checks that it rejects a tampered message. */
function isRight(cipher: Cipher): boolean {
  const bytes = Uint8Array.from({ length: 100 }, (_, at) => at);
  const input = {
    key: bytes.subarray(0, KEY_BYTES),
    nonce: bytes.subarray(0, NONCE_BYTES),
    clear: bytes.subarray(0, 5),
  };
  const [sealed, expected] = [cipher, RUNTIME_CIPHER].map((each) => each.seal(input, bytes, 0));
  if (!sealed || !expected || !equalBytes(sealed, expected)) return false;
  const plain = cipher.open(input, sealed);
  sealed[0] = 1 ^ (sealed[0] ?? 0);
  return plain !== null && equalBytes(plain, bytes) && cipher.open(input, sealed) === null;
}

/** The host's AES-256-GCM and the runtime's must be the same function. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { KEY_BYTES, NONCE_BYTES, RUNTIME_CIPHER, TAG_BYTES } from "../../../mod/base/codec/seal.ts";
import { hostCipher } from "../../../mod/host/ffi/host_cipher.ts";
import { isSkipped } from "../../support/skip.ts";

const host = hostCipher();
const ignore = isSkipped("the host's cipher", host === null ? "no libcrypto" : null);

function bytes(length: number) {
  return fc.uint8Array({ minLength: length, maxLength: length });
}

const INPUT = fc.record({
  key: bytes(KEY_BYTES),
  nonce: bytes(NONCE_BYTES),
  clear: fc.uint8Array({ maxLength: 40 }),
});
const MESSAGE = fc.oneof(fc.uint8Array({ maxLength: 40 }), fc.uint8Array({ maxLength: 5000 }));

Deno.test({
  name: "the host and the runtime produce the same ciphertext, and decrypt each other's",
  ignore,
  fn: async () => {
    assert.ok(host);
    await fc.assert(fc.property(INPUT, MESSAGE, fc.nat(8), (input, plain, room) => {
      const sealed = host.seal(input, plain, room);
      assert.deepEqual(sealed, RUNTIME_CIPHER.seal(input, plain, room));
      assert.deepEqual(host.open(input, sealed.subarray(room)), plain);
      assert.deepEqual(RUNTIME_CIPHER.open(input, sealed.subarray(room)), plain);
    }));
  },
});

Deno.test({
  name: "the host rejects modified or truncated messages, and still decrypts the next one",
  ignore,
  fn: async () => {
    assert.ok(host);
    await fc.assert(fc.property(INPUT, MESSAGE, fc.nat(), (input, plain, at) => {
      const sealed = host.seal(input, plain, 0);
      const changed = sealed.slice();
      const place = at % changed.length;
      changed[place] = (changed[place] ?? 0) ^ 1;
      assert.equal(host.open(input, changed), null);
      assert.equal(host.open(input, sealed.subarray(0, at % sealed.length)), null);
      const clear = new Uint8Array([...input.clear, 0]);
      assert.equal(host.open({ ...input, clear }, sealed), null);
      assert.deepEqual(host.open(input, sealed), plain);
    }));
    assert.equal(
      host.open(
        {
          key: new Uint8Array(KEY_BYTES),
          nonce: new Uint8Array(NONCE_BYTES),
          clear: new Uint8Array(),
        },
        new Uint8Array(TAG_BYTES - 1),
      ),
      null,
    );
  },
});

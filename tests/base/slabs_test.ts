import assert from "node:assert/strict";
import * as fc from "fast-check";
import { SHARED_BYTES_MAX, Slabs } from "../../mod/base/codec/slabs.ts";

Deno.test("arrays from Slabs begin as zeros, and never overlap", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(SHARED_BYTES_MAX + 10), { maxLength: 30 }), (lengths) => {
      const slabs = new Slabs(2 * SHARED_BYTES_MAX);
      const arrays = lengths.map((length, at) => {
        const bytes = slabs.allocate(length);
        assert.deepEqual(bytes, new Uint8Array(length));
        return bytes.fill(at + 1);
      });
      assert.deepEqual(arrays, lengths.map((length, at) => new Uint8Array(length).fill(at + 1)));
    }),
  );
});

Deno.test("Slabs.copy() copies short and long arrays, and only the short ones share a buffer", () => {
  const slabs = new Slabs();
  const sources = [1, SHARED_BYTES_MAX, SHARED_BYTES_MAX + 1].map((size) => new Uint8Array(size));
  const copies = sources.map((bytes) => slabs.copy(bytes));
  for (const bytes of sources) bytes.fill(1);
  assert.ok(copies.every((bytes) => !bytes.includes(1)));
  assert.deepEqual(copies.map(({ buffer }) => buffer === copies[0]?.buffer), [true, true, false]);
});

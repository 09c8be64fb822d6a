/** The host's CRC-32, compared with the runtime's. */
import assert from "node:assert/strict";
import { crc32 } from "node:zlib";
import * as fc from "fast-check";
import { hostCrc32 } from "../../../mod/host/ffi/host_crc.ts";

Deno.test("hostCrc32() agrees with the runtime for any part of a buffer, and any seed", async () => {
  const host = hostCrc32();
  assert.ok(host !== null);
  const seeds = fc.integer({ min: 0, max: 0xffffffff });
  const buffers = fc.uint8Array({ maxLength: 5000, size: "max" });
  await fc.assert(fc.property(buffers, fc.nat(9), seeds, (whole, from, seed) => {
    const part = whole.subarray(from);
    assert.equal(host(part, seed), part.length === 0 ? seed : crc32(part, seed));
  }));
  assert.equal(host(new Uint8Array(0), 7), 7);
});

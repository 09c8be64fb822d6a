/** Each call gets new random bytes from the kernel. */
import assert from "node:assert/strict";
import { randomBytes } from "../../../mod/host/linux/system/random.ts";

Deno.test("randomBytes() fills any length, even beyond the limit of one system call", () => {
  for (const length of [0, 1, 32, 255, 256, 257, 100_000]) {
    const bytes = randomBytes(length);
    assert.equal(bytes.length, length);
    // The chance that 16 bytes at the end are all 0 is 2^-128.
    if (length > 16) assert.ok(bytes.subarray(-16).some((byte) => byte !== 0));
  }
  assert.notDeepEqual(randomBytes(32), randomBytes(32));
});

/** The capacity of a file system, compared with what the runtime reports. */
import assert from "node:assert/strict";
import { statfsSync } from "node:fs";
import { capacity, capacitySync } from "../../../mod/host/ffi/statvfs.ts";

Deno.test("capacity() reports the size of a file system, and null for a missing path", async () => {
  const { blocks, bsize, files } = statfsSync(".");
  for (const measure of [capacity, capacitySync]) {
    const found = await measure(".");
    assert.ok(found !== null);
    assert.deepEqual([found.bytes, found.inodes], [blocks * bsize, files]);
    assert.ok(0 < found.availableBytes && found.availableBytes <= found.freeBytes);
    assert.ok(found.freeBytes < found.bytes && found.freeInodes <= found.inodes);
    assert.equal(await measure("./no such path"), null);
  }
});

/** Files that stay open between readings. */
import assert from "node:assert/strict";
import { POLLED_BYTES_MAX, polledText } from "../../../mod/host/linux/fs/polled.ts";

Deno.test("each reading of a file in /proc has the kernel's current text", () => {
  const reads = () => Number(/^syscr: (\d+)$/m.exec(polledText("/proc/self/io") ?? "")?.[1]);
  const before = reads();
  assert.ok(reads() > before);
});

Deno.test("a file that could not be opened or read is tried again, and a long one is cut", () => {
  const folder = Deno.makeTempDirSync();
  const path = `${folder}/file`;
  try {
    assert.equal(polledText(path), null);
    Deno.mkdirSync(path);
    assert.equal(polledText(path), null);
    Deno.removeSync(path);
    Deno.writeTextFileSync(path, "x".repeat(POLLED_BYTES_MAX + 1));
    assert.equal(polledText(path)?.length, POLLED_BYTES_MAX);
    Deno.writeTextFileSync(path, "short");
    assert.equal(polledText(path), "short");
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

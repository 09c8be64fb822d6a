/** Parsing and formatting of human-readable sizes. */
import assert from "node:assert/strict";
import { formatBytes, parseSize } from "../../mod/base/size.ts";

Deno.test("parseSize() accepts the units of LVM and Proxmox VE, in any letter case", () => {
  const gib = 1024 ** 3;
  const cases: readonly (readonly [string, number | null])[] = [
    ...[["4096", 4096], ["1K", 1024], ["100G", 100 * gib], ["100g", 100 * gib]] as const,
    ...[[" 100 GiB ", 100 * gib], ["100GB", 100 * gib], ["1.5T", 1536 * gib]] as const,
    ...[["", null], ["G", null], ["0", null], ["-1G", null], ["1,5G", null]] as const,
    ...[["1e3", null], ["9999999P", null], ["100 G G", null]] as const,
  ];
  for (const [text, bytes] of cases) assert.equal(parseSize(text), bytes, text);
});

Deno.test("formatBytes() output is short, and parses back to nearly the same size", () => {
  assert.deepEqual(
    [0, 1, 4096, 1536 * 1024, 100 * 1024 ** 3, 1023 * 1024 ** 2, 2 ** 52].map(formatBytes),
    ["0 bytes", "1 bytes", "4 KiB", "1.5 MiB", "100 GiB", "1023 MiB", "4 PiB"],
  );
  for (let bytes = 1; bytes < 2 ** 50; bytes = Math.ceil(bytes * 1.37)) {
    const again = parseSize(formatBytes(bytes).replace(" bytes", "")) ?? 0;
    assert.ok(Math.abs(again - bytes) <= 0.05 * bytes, `${bytes}: ${formatBytes(bytes)}`);
  }
});

import assert from "node:assert/strict";
import { formatTransfer } from "../../mod/base/text/transfer.ts";

const MIB = 1024 ** 2;

Deno.test("the progress of a copy leaves out what is unknown", () => {
  const cases = [
    [1536 * MIB, 20_480 * MIB, 110 * MIB, "1.5 GiB of 20 GiB, 110 MiB/s, 2 m 53 s left"],
    [MIB, 2 * MIB, 10 * MIB, "1 MiB of 2 MiB, 10 MiB/s, 1 s left"],
    [MIB, MIB, MIB, "1 MiB of 1 MiB, 1 MiB/s"],
    [MIB, null, MIB, "1 MiB, 1 MiB/s"],
    [0, MIB, 0, "0 bytes of 1 MiB"],
    [0, MIB, NaN, "0 bytes of 1 MiB"],
  ] as const;
  for (const [doneBytes, totalBytes, bytesPerS, text] of cases) {
    assert.equal(formatTransfer({ doneBytes, totalBytes, bytesPerS }), text);
  }
});

/** The CRC-32 of a row must never change, because existing databases contain it. */
import assert from "node:assert/strict";
import { concat, encodeText, Writer } from "../../../mod/base/codec/bytes.ts";
import { crc32 } from "../../../mod/base/codec/checksum.ts";
import { crcOf } from "../../../mod/host/linux/database/rows.ts";

Deno.test("crcOf() covers the numbers, the length-prefixed texts and the bytes", () => {
  const bytes = Uint8Array.of(1, 2, 3);
  const short = ["", "name", "größer", "\ud800"];
  for (const texts of [[], short, ["x".repeat(4096)], ["€".repeat(5000), ...short]]) {
    const numbers = [0, -1, 1.5, 2 ** 53, NaN];
    const writer = new Writer();
    for (const number of numbers) writer.f64(number);
    for (const text of texts) writer.f64(encodeText(text).length).bytes(encodeText(text));
    assert.equal(crcOf(numbers, texts, bytes), crc32(concat(writer.finish(), bytes)));
  }
});

/** Files in the formats in which editors save them. */
import assert from "node:assert/strict";
import { fileText } from "../../../mod/ha/files/text.ts";
import { readResources } from "../../../mod/ha/files/resources.ts";

function bytesOf(text: string, encode: (code: number) => readonly number[]): Uint8Array {
  return new Uint8Array([...text].flatMap((char) => encode(char.charCodeAt(0))));
}

const TEXT = "exec: a\n\tcommand x\n\tcomment für\n";
const FORMS: readonly (readonly [string, Uint8Array, boolean])[] = [
  ["UTF-8", new TextEncoder().encode(TEXT), false],
  ["UTF-8 with a mark", new TextEncoder().encode(`\ufeff${TEXT}`), false],
  ["UTF-16, little end first", bytesOf(`\ufeff${TEXT}`, (code) => [code % 256, code >> 8]), false],
  ["UTF-16, big end first", bytesOf(`\ufeff${TEXT}`, (code) => [code >> 8, code % 256]), false],
  ["Latin-1", bytesOf(TEXT, (code) => [code]), true],
];
for (const [what, bytes, lossy] of FORMS) {
  Deno.test(`fileText() reads ${what}`, () => {
    const read = fileText(bytes);
    assert.equal(read.lossy, lossy);
    if (!lossy) assert.equal(read.text, TEXT);
  });
}

Deno.test("in a file that is not UTF-8, only lines where the encoding matters are errors", () => {
  const latin = (text: string) => fileText(bytesOf(text, (code) => [code]));
  const good = readResources(latin("# für uns\nexec: a\n\tcommand x\n\tcomment für alle\n"), "");
  assert.deepEqual([good.resources.size, good.faults], [1, []]);
  const bad = readResources(latin("exec: a\n\tcommand x\nexec: b\n\tcommand für\n"), "");
  assert.deepEqual([...bad.resources.keys(), ...bad.unreadable], ["exec:a", "exec:b"]);
  assert.match(bad.faults[0]?.why ?? "", /the file is not UTF-8/);
});

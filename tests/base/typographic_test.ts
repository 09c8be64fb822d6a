/** Typographic marks in commands that were pasted. */
import assert from "node:assert/strict";
import { typographicFault } from "../../mod/base/text/typographic.ts";
import { splitWords } from "../../mod/base/text/words.ts";

Deno.test("typographicFault() finds typographic substitutes for ASCII marks, but ignores prose", () => {
  const faults = (line: string) => typographicFault(splitWords(line) ?? []);
  for (
    const [line, mark] of [
      ["pgrep -f “svc db”", "“"],
      ["pgrep –f web", "–"],
      ["sh -c ‘exit 1’", "‘"],
      ["curl —fail http://a", "—"],
      ["curl\u200b http://a", "U+200B"],
    ] as const
  ) {
    assert.ok(faults(line)?.includes(mark), `${line}: ${faults(line)}`);
  }
  for (
    const line of [
      `notify --title "It’s up – again"`,
      `/srv/Büro/start --name="“web”"`,
      "curl -sf http://127.0.0.1/",
      "echo\u00a0a",
    ]
  ) assert.equal(faults(line), null, line);
});

/** Calls of sendmail, as the programs on a standby make them. */
import assert from "node:assert/strict";
import { parseSubmission } from "../../../mod/base/text/sendmail.ts";

const LETTER =
  'From: me\nDate: then\nTo: "Doe, J" <j@a.test>,\n\tk@a.test (K)\nBcc: b\n\nTo: nobody\n';

const CALLS = [
  ["cron", "-FCronDaemon -i -B8BITMIME -oem root", "me@host", "root"],
  ["PHP", "-t -i", "me@host", "j@a.test k@a.test b"],
  ["mail", "-i -F Name -f <x@a.test> -- a,c -d", "x@a.test", "a c -d"],
  ["a bounce", "-f <> root", "", "root"],
] as const;

for (const [caller, line, from, to] of CALLS) {
  Deno.test(`the envelope of ${caller}: sendmail ${line}`, () => {
    assert.deepEqual(parseSubmission(["-fme@host", ...line.split(" ")], LETTER, "now"), {
      from,
      to: to.split(" "),
      message: LETTER.replace("Bcc: b\n", ""),
    });
  });
}

Deno.test("a text without a header gets one, and one with CRLF keeps its own", () => {
  const complete = (text: string) => parseSubmission(["-fme", "root"], text, "now").message;
  assert.equal(complete("disk 2: failed\n"), "From: <me>\nDate: now\n\ndisk 2: failed\n");
  assert.equal(complete("from: a\r\n\r\nb\r\n"), "Date: now\nfrom: a\r\n\nb\r\n");
});

/**
 * Files of the maximum size, filled with what is most expensive for a careless parser. Nothing is
 * timed: a parser that reads a line again for each character would not finish here.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { readDatacenter } from "../../../mod/ha/files/datacenter.ts";
import { readGroups } from "../../../mod/ha/files/groups.ts";
import { readResources } from "../../../mod/ha/files/resources.ts";
import { readRules } from "../../../mod/ha/rules/rules.ts";

/** The size limit of a file in the tree. */
const FILE_MAX = 1024 * 1024;
const GOOD = "exec: a\n\tcommand x\n";

function filled(piece: string, head = ""): string {
  return head + piece.repeat(Math.floor((FILE_MAX - head.length - 2) / piece.length)) + "x\n";
}

function readAll(text: string): void {
  const { resources, faults } = readResources(text, GOOD);
  assert.ok(faults.length < FILE_MAX / 4);
  assert.ok(resources.size <= 10_000);
  readRules(text, "");
  readGroups(text, "");
  readDatacenter(text);
}

const PIECES: Readonly<Record<string, string>> = {
  blanks: " ",
  tabs: "\t",
  brackets: "[",
  "lines of brackets": "[\n",
  colons: ":",
  quotes: "'\"\\",
  "blank lines": "\n",
  "carriage returns": "\r",
  "one section again and again": "exec: a\n",
  "properties of one section": "\ta b\n",
  "lines that belong to nobody": "x\n\ty\n\n",
};
for (const [what, piece] of Object.entries(PIECES)) {
  Deno.test(`a file full of ${what} is read`, () => {
    readAll(filled(piece));
    readAll(filled(piece, "exec: b\n\tcommand y\n\tcomment "));
    readAll(filled(piece, "ha: "));
  });
}

Deno.test("a file full of sections, or of properties that look like typos, is read", () => {
  const numbered = (line: (at: number) => string) =>
    Array.from({ length: 70_000 }, (_, at) => line(at));
  readAll(numbered((at) => `exec: ${at}\n`).join(""));
  readAll(`exec: b\n\tcommand y\n${numbered((at) => `\tstat${at} x\n`).join("")}`);
});

Deno.test("a file with any content is read, and the previous definitions stay in force", async () => {
  const piece = fc.array(fc.constantFrom(..." \t\n\r:#[]'a\u00a0\u2028".split("")), {
    minLength: 1,
    maxLength: 6,
  }).map((all) => all.join(""));
  await fc.assert(
    fc.property(piece, (each) => {
      // A separate line that is invalid in every section.
      const { resources } = readResources(`<<<<\n${filled(each)}`, GOOD);
      assert.ok([...resources.keys()].some((id) => id === "exec:a"));
    }),
    { numRuns: 20 },
  );
});

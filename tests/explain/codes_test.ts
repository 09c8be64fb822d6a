/** Every code has a helpful explanation that names only existing commands. */
import assert from "node:assert/strict";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { Cli } from "../../mod/cli/cli.ts";
import { buildProgram } from "../../mod/cli/program.ts";
import { explanationOf, EXPLANATIONS } from "../../mod/explain/codes/mod.ts";
import { allCodes, meaningOf } from "../../mod/explain/mod.ts";

const TEXT_MAX = 220;

Deno.test("every code has an explanation, and every explanation has a code", () => {
  const codes = new Set(allCodes());
  assert.ok(codes.size > 300);
  assert.deepEqual([...codes].filter((code) => explanationOf(code) === null), []);
  assert.deepEqual(Object.keys(EXPLANATIONS).filter((code) => !codes.has(code)), []);
  assert.equal(explanationOf("constructor"), null);
});

Deno.test("an explanation adds to the message, and says what to do", () => {
  const faults = allCodes().flatMap((code) => {
    const { means = "", causes = "", fix = "" } = explanationOf(code) ?? {};
    const parts = [means, causes, fix];
    const isRepeated = new Set([...parts, meaningOf(code)?.meaning]).size < 4;
    const isRight = parts.every((part) => part.length > 3 && !/[{}]|[.!]$/.test(part)) &&
      means.length <= TEXT_MAX && causes.length <= TEXT_MAX;
    return isRight && !isRepeated ? [] : [code];
  });
  assert.deepEqual(faults, []);
});

/**
 * The first word of a command in a sentence that the program does not recognize; null if there is
 * none.
 */
function unknownIn(program: CommandUnknownOpts, text: string): string | null {
  let command = program;
  for (const word of text.split(/[\s;:,)]+/)) {
    if (word.startsWith("--")) {
      const [name] = word.split("=");
      if (!command.options.some(({ long }) => long === name)) return word;
      continue;
    }
    const next = command.commands.find((each) => {
      return each.name() === word || each.aliases().includes(word);
    });
    // "pentad" may also be the subject of a sentence.
    if (next === undefined && command === program) return null;
    const isComplete = command.commands.length === 0 || command.registeredArguments.length > 0;
    if (next === undefined && !isComplete) return word;
    if (next === undefined && !/^[A-Z]+$/.test(word)) return null;
    command = next ?? command;
  }
  return null;
}

Deno.test("an explanation names only commands that the program understands", async () => {
  const program = await buildProgram(new Cli(null as never, null as never));
  assert.equal(unknownIn(program, "node fence-test tries it"), "fence-test");
  assert.equal(unknownIn(program, "ha set RESOURCE --monitr …"), "--monitr");
  const faults = Object.entries(EXPLANATIONS).flatMap(([code, parts]) => {
    const commands = parts.flatMap((part = "") => part.split(/\bpentad /).slice(1));
    return commands.flatMap((text) => {
      const word = unknownIn(program, text);
      return word === null ? [] : [`${code}: ${word}`];
    });
  });
  assert.deepEqual(faults, []);
});

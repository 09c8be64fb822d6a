/** The help is short, and yet no command is missing from it. `docs_test.ts` parses its examples. */
import assert from "node:assert/strict";
import { Command } from "@commander-js/extra-typings";
import { Cli } from "../../../mod/cli/cli.ts";
import { realIo } from "../../../mod/cli/io.ts";
import { listCommands } from "../../../mod/cli/man/overview.ts";
import { buildProgram } from "../../../mod/cli/program.ts";
import { cli, done } from "../world.ts";

Deno.test("--help and the next prompt fit 24 lines of 80 columns", async () => {
  const { out } = done(await cli(["--help"]));
  const lines = out.split("\n");
  assert.ok(lines.length <= 24, `${lines.length} lines`);
  assert.deepEqual(lines.filter((line) => line.length > 80), []);
  assert.equal(done(await cli(["help"])).out, out);
  const bare = await cli([]);
  assert.deepEqual([bare.code, bare.err], [2, out]);
});

Deno.test("help --all lists each command once, also one without a group, and the options", async () => {
  const program = await buildProgram(new Cli(realIo(), null));
  const { out } = done(await cli(["help", "--all"]));
  const names = program.commands.map((each) => each.name());
  assert.deepEqual(out.match(/(?<=^ {2})[a-z][\w-]*/gm)?.toSorted(), names.toSorted());
  for (const { flags } of program.options) assert.ok(out.includes(flags), flags);
  program.addCommand(new Command("novel").description("is new"));
  assert.match(listCommands(program, 80), /\nOther:\n[^]* {2}novel +is new\n/);
});

Deno.test("both ways to ask about protect show its examples", async () => {
  const { out } = done(await cli(["protect", "--help"]));
  assert.match(out, /Examples:[^]*nginx[^]*compose\.yaml[^]*postgresql[^]*vm:100/);
  assert.equal(done(await cli(["help", "protect"])).out, out);
});

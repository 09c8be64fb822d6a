/**
 * The manual contains every command and option, as troff source and as the output of `pentad man`.
 */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { parseSettings } from "../../../mod/base/settings_parser.ts";
import { settingsSchema } from "../../../mod/base/settings_schema.ts";
import { type Io, realIo } from "../../../mod/cli/io.ts";
import { Cli } from "../../../mod/cli/cli.ts";
import { allPages } from "../../../mod/cli/commands/manual/man.ts";
import { SETTINGS_EXAMPLE, settingsPage } from "../../../mod/cli/man/settings_page.ts";
import { escape } from "../../../mod/cli/man/troff.ts";
import { buildProgram } from "../../../mod/cli/program.ts";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { cli } from "../world.ts";

async function program(): Promise<CommandUnknownOpts> {
  const refuse = () => Promise.reject(new Error("Nothing runs here"));
  const io: Io = realIo();
  return await buildProgram(
    new Cli(io, {
      ...{ daemon: refuse, disks: refuse, offline: refuse },
      file: null,
      command: [],
    }),
  );
}

/** Every executable command, with its full name. */
function leaves(command: CommandUnknownOpts, chain = ""): [string, CommandUnknownOpts][] {
  const here = `${chain} ${command.name()}`.trim();
  const own = command.commands.length === 0
    ? [[here, command] as [string, CommandUnknownOpts]]
    : [];
  return [...own, ...command.commands.flatMap((each) => leaves(each, here))];
}

function plain(text: string): string {
  return text.replaceAll("\\-", "-").replaceAll("\\(aq", "'").replace(/\\f[BIR]/g, "");
}

Deno.test("every command, argument and option is explained, in help and in the manual", async () => {
  const whole = plain((await allPages(await program())).map(({ text }) => text).join("\n"));
  const all = leaves(await program());
  assert.ok(all.length > 50, `${all.length}`);
  for (const [chain, command] of all) {
    assert.ok(command.description().length > 5, chain);
    assert.ok(whole.includes(`.SS ${chain}`), chain);
    for (const { flags, description } of command.options) {
      assert.ok(description.length > 3, `${chain} ${flags}`);
      assert.ok(whole.includes(`${flags}\n`), `${chain} ${flags}`);
    }
  }
  for (const code of Object.values(EXIT)) assert.ok(whole.includes(`.B ${code}\n`), `${code}`);
});

Deno.test("the man page of the settings file lists every key, and its example is valid", () => {
  const { text } = settingsPage(settingsSchema(), "1.0.0");
  const keys = [...plain(text).matchAll(/^\.TP\n(.*)\n/gm)].map(([, key]) => key);
  const all = parseSettings(SETTINGS_EXAMPLE, "example");
  for (const key of Object.keys(all)) assert.ok(keys.includes(key), key);
  for (const key of ["bind.links", "api.token", "history.days", "backup.when"]) {
    assert.ok(keys.includes(key), key);
  }
  assert.equal(all.name, "nodeA");
  for (const bound of ["from 32 to 4096; default 256", "Text of 16 to 256 characters; required"]) {
    assert.ok(text.includes(bound), bound);
  }
});

Deno.test("non-ASCII characters and troff requests are escaped", () => {
  assert.equal(escape("…\n.so\n'x\\ é-"), "\\&...\n\\&.so\n\\&\\(aqx\\e \\[u00E9]\\-");
});

/** Whether this host has a formatter; prints a note if not. */
async function has(program: string): Promise<boolean> {
  const asked = new Deno.Command(program, { args: ["--version"], stdout: "null", stderr: "null" });
  const there = await asked.output().then(({ success }) => success, () => false);
  if (!there) console.log(`skipped  pages through ${program}: this host has none`);
  return there;
}

const FORMATTERS: readonly (readonly [string, readonly string[]])[] = [
  ["groff", ["-man", "-Tutf8", "-ww"]],
  ["groff", ["-man", "-Tascii", "-ww"]],
  ["man", ["--warnings", "-l", "-"]],
];

for (const [formatter, args] of FORMATTERS) {
  const ignore = !await has(formatter);
  Deno.test(`${formatter} ${args.join(" ")} has no complaints about any page`, {
    ignore,
  }, async () => {
    for (const { name, text } of await allPages(await program())) {
      const child = new Deno.Command(formatter, {
        args: [...args],
        ...{ stdin: "piped", stdout: "piped", stderr: "piped" } as const,
      }).spawn();
      const writer = child.stdin.getWriter();
      await writer.write(new TextEncoder().encode(text));
      await writer.close();
      const { success, stdout, stderr } = await child.output();
      assert.ok(success, name);
      assert.equal(new TextDecoder().decode(stderr), "", name);
      assert.ok(stdout.length > 300, name);
    }
  });
}

Deno.test("man prints a page, lists the pages, and reports an unknown one", async () => {
  const { out } = await cli(["man"]);
  assert.match(out, /^\.\\" Made by pentad .*\n\.TH PENTAD 8/);
  assert.match((await cli(["man", "ha"])).out, /\.TH PENTAD\\-HA 8/);
  assert.match(
    (await cli(["man", "--list"])).out,
    /^pentad\.8\n(pentad-[a-z-]+\.8\n)+pentad-settings\.5\n$/,
  );
  const { schema, pages } = JSON.parse((await cli(["man", "--json"])).out);
  assert.deepEqual([schema, pages[0]], ["pentad.man/1", "pentad.8"]);
  assert.equal((await cli(["man", "status"])).code, 2);
});

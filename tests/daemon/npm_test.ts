/** The npm package: a command without dependencies. */
import assert from "node:assert/strict";
import manifest from "../../deno.json" with { type: "json" };
import npmManifest from "../../package.json" with { type: "json" };
import { npm } from "../../scripts/build/packages/npm.ts";
import { executable } from "../support/pentad_command.ts";
import { build } from "./built.ts";

Deno.test("npm installs the executable as a command, in a directory with any name", async () => {
  assert.equal(
    npmManifest.version,
    manifest.version,
    "an installation from git has the same version",
  );
  const folder = Deno.makeTempDirSync({ prefix: "pentad-npm-" });
  const place = `${folder}/mit Leerzeichen, äöü`;
  try {
    Deno.mkdirSync(place);
    const program = Deno.readFileSync(executable() ?? await build(`${folder}/pentad`));
    const parts = { version: manifest.version, machine: Deno.build.arch, program, papers: [] };
    const made = npm({ ...parts, licence: "Licence", notices: [], seconds: 1_767_225_600 });
    Deno.writeFileSync(`${place}/pentad.tgz`, made);
    const run = async (command: string, ...args: readonly string[]) => {
      const env = { PENTAD_CACHE: `${folder}/cache`, npm_config_cache: `${folder}/npm` };
      const { success, stdout, stderr } = await new Deno.Command(command, {
        ...{ args: [...args], cwd: place, env, stdin: "null" },
      }).output();
      assert.ok(success, new TextDecoder().decode(stderr));
      return new TextDecoder().decode(stdout);
    };
    await run("npm", "install", "--global", "--offline", "--prefix", place, "./pentad.tgz");
    assert.match(
      await run(`${place}/bin/pentad`, "version"),
      new RegExp(`^pentad ${manifest.version}`),
    );
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

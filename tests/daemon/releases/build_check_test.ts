/** A build that has left something out fails its own check. */
import assert from "node:assert/strict";
import { decodeText } from "../../../mod/base/codec/bytes.ts";
import { must } from "../../../scripts/lab/shell.ts";

const ROOT = new URL("../../../", import.meta.url).pathname;

function edit(path: string, from: string, to: string): void {
  const text = Deno.readTextFileSync(path);
  assert.ok(text.includes(from), `${path} lacks ${from}`);
  Deno.writeTextFileSync(path, text.replace(from, to));
}

Deno.test("a broken linked file is replaced by a packed one, and a broken packed one fails the build", async () => {
  const copy = Deno.makeTempDirSync({ prefix: "pentad-build-check-" });
  try {
    const parts = ["main.ts", "mod", "scripts", "deno.json", "deno.lock", "LICENSE"];
    await must("cp", "-R", ...parts.map((part) => ROOT + part), copy);
    const kept = "...program.filter(({ path }) => !/watchdog_worker|^inspector-/.test(path)),";
    edit(`${copy}/scripts/build/unpacking.ts`, "...program,", kept);
    edit(`${copy}/scripts/build/unpacking.ts`, "{ level }", "{ level: 0 }");
    const page = '{ ...await bundlePage(), style: "" }';
    edit(`${copy}/scripts/build/sources.ts`, "await bundlePage()", page);
    Deno.mkdirSync(`${copy}/dist`);
    Deno.writeTextFileSync(`${copy}/dist/pentad`, "the last build");

    const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--no-check", `${copy}/scripts/build.ts`],
      // deno links with any runtime, but a full one ignores the program.
      env: { DENORT_BIN: Deno.execPath() },
    }).output();
    const [out, err] = [decodeText(stdout) ?? "", decodeText(stderr) ?? ""];
    assert.equal(code, 1, out + err);
    assert.match(out, /^packed, not linked \(the linked file fails its check: "pentad self-check"/);
    assert.match(err, /^error: The packed file fails its check/);
    assert.match(err, /console page: .*\/console\.css is empty/);
    assert.deepEqual(err.match(/^\S+ (worker|process)(?=: )/gm), [
      "watchdog worker",
      "inspector process",
    ]);
    assert.deepEqual([...Deno.readDirSync(`${copy}/dist`)].map(({ name }) => name), ["pentad"]);
    assert.equal(Deno.readTextFileSync(`${copy}/dist/pentad`), "the last build");
  } finally {
    Deno.removeSync(copy, { recursive: true });
  }
});

/** `deno task NAME --help`, and what a task says to arguments that it does not know. */
import assert from "node:assert/strict";
import manifest from "../../deno.json" with { type: "json" };

const ROOT = new URL("../..", import.meta.url).pathname;
const SCRIPTS = Object.entries(manifest.tasks).flatMap(([task, line]) => {
  const [script] = /scripts\/\w+\.ts/.exec(line) ?? [];
  return script === undefined ? [] : [{ task, script }];
});

/** The script may neither write nor start programs, so one that goes to work fails at once. */
async function run(script: string, ...words: readonly string[]) {
  const denied = ["--deny-run", "--deny-write", "--deny-net"];
  // With an empty cache, Deno itself would report its downloads.
  const args = ["run", "--quiet", "-A", ...denied, "--no-check", script, ...words];
  const ran = await new Deno.Command(Deno.execPath(), { args, cwd: ROOT, stdin: "null" }).output();
  const [out = "", err = ""] = [ran.stdout, ran.stderr].map((all) => new TextDecoder().decode(all));
  return { code: ran.code, out, err };
}

for (const { task, script } of SCRIPTS) {
  Deno.test(`deno task ${task} --help prints the usage, and does nothing else`, async () => {
    const { code, out, err } = await run(script, "--help");
    assert.deepEqual([code, err], [0, ""]);
    assert.match(out, new RegExp(`^\`?deno task ${task}\\b`));
    assert.doesNotMatch(out, /@module|^ \*/m);
  });
}

Deno.test("every task runs a script or pentad, so that nothing happens before --help is read", () => {
  for (const [task, line] of Object.entries(manifest.tasks)) {
    assert.match(line, /^deno run [^&|;]+$/, task);
  }
});

Deno.test("a task refuses a wrong argument without a stack trace", async () => {
  const cases = [
    ...["ok", "fix", "test", "sim", "blackbox", "build", "bench"].map((
      name,
    ) => [name, "--nonsense"]),
    ["test", "--seeds", "many"],
    ["test", "--seed", "0"],
    ["compare", "--hosts", "pve1"],
    ["mutants", "--kind", "other"],
    ["sim", "--tail", "long"],
    ["sim", "--profile", "nonsense"],
    ["mutants", "--every", "other"],
  ];
  for (const [name, ...words] of cases) {
    const { code, err } = await run(`scripts/${name}.ts`, ...words);
    assert.equal(code, 2, `${name}: ${err}`);
    assert.match(err, /^error: .*\n--help shows the usage\n$/);
  }
});

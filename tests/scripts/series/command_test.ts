/** `--part`, `--resume` and `--join` on the command line of `deno task test`. */
import assert from "node:assert/strict";
import { logResult, logRun } from "../../../scripts/checks/series/run_log.ts";
import { listSeries } from "../../../scripts/checks/series/steps.ts";
import { createResult, createTempFile } from "./fixture.ts";

const SERIES = listSeries({ seed: 7, seeds: 40, folder: "/nowhere" });

async function runCommand(...words: readonly string[]): Promise<{ code: number; text: string }> {
  const args = ["run", "-A", "--no-check", "scripts/test.ts", ...words];
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  return { code, text: new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr) };
}

Deno.test("a part runs a step once, and --join passes only when the other steps are there too", async () => {
  using real = createTempFile();
  using rest = createTempFile();
  logRun(rest.path, 7, "1/1");
  const others = SERIES.filter(({ name }) =>
    name !== "10 seeds: early takeovers of replicated disks"
  );
  for (const step of others) logResult(rest.path, createResult(step));
  const before = await runCommand("--join", rest.path);
  assert.equal(before.code, 1);
  assert.match(
    before.text,
    /^MISSING +10 seeds: early .*\n.*\n\d+ passed, 0 failed, 1 missing\n$/m,
  );

  const part = ["--part", "1/1", "--resume", real.path, "--only", "early takeovers"];
  const first = await runCommand(...part, "--seed", "7");
  assert.match(first.text, /^1 steps in .*, seed 7 /m);
  const second = await runCommand(...part);
  assert.match(second.text, /^0 steps in .*, seed 7 .*\nsat out +10 seeds: .* \(passed at \S+\)$/m);

  const after = await runCommand("--join", rest.path, real.path);
  assert.equal(after.code, 0, after.text);
  assert.match(after.text, /^part 1\/1 at \S+: 1 passed, 0 failed, /m);
});

Deno.test("--record leaves the parts of an unfinished series as they are", async () => {
  using log = createTempFile();
  logRun(log.path, 7, "1/2");
  const { code, text } = await runCommand("--join", log.path, "--record");
  assert.equal(code, 1);
  assert.match(text, /^--record would change the parts/m);
  assert.doesNotMatch(text, /now has the durations/);
});

Deno.test("the listings of the parts have each step once, and say which durations are estimates", async () => {
  const listed: string[] = [];
  for (const part of ["1/2", "2/2"]) {
    const { text } = await runCommand("--part", part, "--list");
    listed.push(...text.match(/^.+(?=\n {2}\d+ s, (?:recorded|estimated), )/gm) ?? []);
  }
  assert.deepEqual(listed.sort(), SERIES.map(({ name }) => name).sort());
});

Deno.test("--only names the part that has the step, if that is another one", async () => {
  const list = (part: string) => runCommand("--part", part, "--list", "--only", "early takeovers");
  const [first, second] = [await list("1/2"), await list("2/2")];
  assert.deepEqual([first.code, second.code].sort(), [0, 2]);
  if (first.code === 0) assert.match(second.text, /is in part 1\/2, not in part 2\/2/);
  else assert.match(first.text, /is in part 2\/2, not in part 1\/2/);
});

Deno.test("parts that could not be joined are refused, and no file changes", async () => {
  using empty = createTempFile();
  using notes = createTempFile();
  using seven = createTempFile();
  using eight = createTempFile();
  Deno.writeTextFileSync(notes.path, "notes\n");
  logRun(seven.path, 7, "1/2");
  logRun(eight.path, 8, "2/2");
  const readAll = () => [empty, notes, seven].map(({ path }) => Deno.readTextFileSync(path));
  const before = readAll();

  // If a refusal is lost, only this short step runs.
  const part = ["--part", "1/1", "--only", "early takeovers"];
  const cases: readonly [string[], RegExp][] = [
    [["--list", "--part", "3/2"], /--part takes at most 2/],
    [["--list", "--part", "0/2"], /from 1 to 2/],
    [["--list", "--part", "2"], /such as 2\/5/],
    [[...part, "--seed", "7"], /--part needs --resume/],
    [[...part, "--resume", empty.path], /all parts need the same seed/],
    [[...part, "--resume", notes.path], /was not written by --resume/],
    [[...part, "--resume", seven.path, "--seed", "8"], / has 7, and --seed is 8/],
    [
      [...part, "--resume", `${empty.path}.missing/log`, "--seed", "7"],
      /cannot write .*: No such file/,
    ],
    [["--join", seven.path, eight.path], / has 7, and \S+ has 8/],
    [["--join", `${empty.path}.missing`], /cannot read .*: No such file/],
    [["--join", empty.path], /was not written by --resume/],
    [["--join"], /--join needs/],
    [["--list", seven.path], /is no option/],
  ];
  for (const [words, message] of cases) {
    const { code, text } = await runCommand(...words);
    assert.match(text, message);
    assert.equal(code, 2);
  }
  assert.deepEqual(readAll(), before);
});

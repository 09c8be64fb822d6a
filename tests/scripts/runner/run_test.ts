/** Whole runs of small steps: what fails a run, what is retried, and what its last lines say. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readStat } from "../../../mod/host/linux/process/proc.ts";
import { type Step, testStep } from "../../../scripts/checks/steps.ts";
import { until } from "../../../scripts/lab/shell.ts";

const ROOT = new URL("../../..", import.meta.url).pathname;
const MAIN = new URL("./run_main.ts", import.meta.url).pathname;

/** What each test file may use. `isFirst(name)` is true only in the first run of a test. */
const PRELUDE = `
  import { setUp } from "${ROOT}tests/support/set_up.ts";
  import { isSkipped } from "${ROOT}tests/support/skip.ts";
  import { until } from "${ROOT}scripts/lab/shell.ts";
  const isFirst = (name) =>
    Deno.mkdir(import.meta.dirname + "/" + name).then(() => true, () => false);
`;

interface RunOptions {
  readonly strict?: boolean;
  /** How the step differs from one that simply runs the file. */
  readonly step?: Partial<Step>;
  /** The same for further steps. */
  readonly others?: readonly Partial<Step>[];
}

/** A temporary directory with one test file, and a run whose steps have this file. */
class Run implements Disposable {
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-run-" });

  constructor(tests: string) {
    Deno.writeTextFileSync(`${this.folder}/fake_test.ts`, PRELUDE + tests);
  }

  start({ strict = false, step = {}, others = [] }: RunOptions = {}) {
    const fake = testStep("fake", `${this.folder}/fake_test.ts`);
    const steps = [step, ...others].map((each) => ({ ...fake, ...each }));
    return new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--no-check", MAIN, JSON.stringify({ steps, strict })],
      cwd: ROOT,
      env: { TMPDIR: this.folder },
      stdout: "piped",
    }).spawn();
  }

  /** Returns the exit code, and the lines that follow the steps' own output. */
  async end(options?: RunOptions): Promise<[number, ...string[]]> {
    const { code, stdout } = await this.start(options).output();
    const [, last = ""] = new TextDecoder().decode(stdout).split(/^\d+ steps in .*, seed 7 .*\n/m);
    return [code, ...last.trimEnd().split("\n")];
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.folder, { recursive: true });
  }
}

const NO_RETRY = "0 retried after a timeout of the set-up";
const ONE_RETRY = "1 retried after a timeout of the set-up";

Deno.test("a confirmed write that is lost once fails the run", async () => {
  using run = new Run(`
    import { mustBeKept } from "${ROOT}tests/daemon/databases/takeovers.ts";
    Deno.test("a takeover", async () => {
      mustBeKept({ confirmed: new Set([1, 2]) }, new Set(await isFirst("a") ? [1] : [1, 2]));
    });
  `);
  const [code, failure = "", ...rest] = await run.end();
  assert.match(failure, /^FAILED +fake: a takeover: error: /);
  assert.deepEqual([code, ...rest], [1, NO_RETRY, "0 passed, 1 failed"]);
});

Deno.test("a timeout of the set-up is retried once, and the retry is counted", async () => {
  using run = new Run(`
    Deno.test("slow (a => b)", async () => {
      if (await isFirst("a")) await setUp(() => until("it forms", 0, () => false));
    });
    Deno.test("steady", () => {});
  `);
  assert.deepEqual(await run.end(), [
    0,
    "retried  fake: slow (a => b)",
    ONE_RETRY,
    "2 passed, 0 failed",
  ]);
});

Deno.test("a retry forgives no timeout of a scene, no other error, and no second failure", async () => {
  using run = new Run(`
    Deno.test("scene", async () => {
      if (await isFirst("a")) await until("it moves", 0, () => false);
    });
    Deno.test("crash", async () => {
      if (await isFirst("b")) await setUp(() => Promise.reject(new Error("exit 70")));
    });
    Deno.test("twice", async () => {
      if (await isFirst("c")) await setUp(() => until("it forms", 0, () => false));
      throw new Error("lost");
    });
  `);
  assert.deepEqual(await run.end(), [
    1,
    "retried  fake: twice",
    "FAILED   fake: scene: error: TimedOut: it moves: not within 0 s",
    "FAILED   fake: crash: error: Error: exit 70",
    "FAILED   fake: twice: error: Error: lost",
    ONE_RETRY,
    "0 passed, 3 failed",
  ]);
});

Deno.test("each skip is named, and a strict run allows only what the machine cannot have", async () => {
  using run = new Run(`
    Deno.test("copies", { ignore: isSkipped("btrfs", "not installed: btrfs-progs") }, () => {});
    Deno.test("resets", { ignore: isSkipped("watchdog", "no /dev/watchdog") }, () => {});
  `);
  const skips = [
    "skipped  fake: btrfs: not installed: btrfs-progs",
    "skipped  fake: watchdog: no /dev/watchdog",
    "           copies",
    "           resets",
  ];
  assert.deepEqual(await run.end(), [0, ...skips, NO_RETRY, "0 passed, 0 failed, 2 skipped"]);
  assert.deepEqual(await run.end({ strict: true }), [
    1,
    ...skips,
    "FAILED   fake: --strict allows no such skip: btrfs: not installed: btrfs-progs",
    NO_RETRY,
    "0 passed, 1 failed, 2 skipped",
  ]);
});

Deno.test("one twin runs beside a heavy step, and three run together after it", async () => {
  using run = new Run(`
    import assert from "node:assert/strict";
    import { existsSync } from "node:fs";
    const hasBegun = (name) => existsSync(import.meta.dirname + "/" + name);
    Deno.test("a step", async () => {
      const name = Deno.env.get("NAME");
      await isFirst(name);
      const awaited = name === "heavy" ? ["a"] : ["a", "b", "c"];
      await until("the others begin", 120, () => awaited.every(hasBegun));
      if (name === "heavy") assert.ok(!hasBegun("b"));
    });
  `);
  const step = { heavy: true, env: { NAME: "heavy" } };
  const others = ["a", "b", "c"].map((NAME) => ({ twin: true, env: { NAME } }));
  assert.deepEqual(await run.end({ step, others }), [0, NO_RETRY, "4 passed, 0 failed"]);
});

Deno.test("a step that exits with 0 before its tests have ended fails", async () => {
  using run = new Run("");
  assert.deepEqual(await run.end({ step: { arguments: ["eval", "Deno.exit(0)"] } }), [
    1,
    "FAILED   fake: see its output",
    NO_RETRY,
    "0 passed, 1 failed",
  ]);
});

/** Leaves an orphan in the step's process group and a child in another session, and hangs. */
const HANGING = `
  Deno.test("quick", () => {});
  Deno.test("hangs", async () => {
    const script = "(sleep 999 & echo $! > new); setsid sleep 999 & echo $! >> new; mv new pids; wait";
    await new Deno.Command("sh", { args: ["-c", script], cwd: import.meta.dirname }).spawn().status;
  });
`;

async function untilHanging({ folder }: Run): Promise<number[]> {
  await until("the test hangs", 300, () => existsSync(`${folder}/pids`));
  return Deno.readTextFileSync(`${folder}/pids`).trim().split("\n").map(Number);
}

async function untilGone(pids: readonly number[]): Promise<void> {
  assert.equal(pids.length, 2);
  await until("its processes are gone", 60, () => pids.every((pid) => readStat(pid) === null));
}

Deno.test("a step that hangs shows where, and Ctrl-C ends all of its processes", async () => {
  using run = new Run(HANGING);
  const child = run.start();
  const pids = await untilHanging(run);
  const args = ["-qrx", "--include=*.log", "hangs \\.\\.\\. *", run.folder];
  const grep = new Deno.Command("grep", { args });
  await until("its log names the test", 60, () => grep.outputSync().success);
  child.kill("SIGINT");
  assert.equal((await child.output()).code, 130);
  await untilGone(pids);
});

Deno.test("a step that reaches its time limit fails, and all of its processes end", async () => {
  // On a busy machine, a short limit may come before the test has begun to hang.
  for (let seconds = 2;; seconds *= 2) {
    using run = new Run(HANGING);
    const [code, failure = "", ...rest] = await run.end({ step: { minutesMax: seconds / 60 } });
    assert.deepEqual([code, ...rest], [1, NO_RETRY, "0 passed, 1 failed"]);
    if (!existsSync(`${run.folder}/pids`) || !failure.includes('"hangs"')) {
      assert.ok(seconds < 100, failure);
      continue;
    }
    assert.match(failure, /fake: reached its time limit in "hangs", \d+ s after its last output$/);
    return await untilGone(await untilHanging(run));
  }
});

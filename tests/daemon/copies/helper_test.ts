/** The program that DRBD runs, with the daemon's end of the pipe. No DRBD is needed. */
import assert from "node:assert/strict";
import { answersPath, DISK_EVENTS, helperScript } from "../../../mod/daemon/copies/helper.ts";
import { AnswerPipes, type AskedQuestion } from "../../../mod/daemon/copies/pipes.ts";

interface World {
  readonly folder: string;
  ask(...words: readonly string[]): Deno.ChildProcess;
}

async function withHelper(body: (world: World) => Promise<void>): Promise<void> {
  const top = await Deno.makeTempDir({ prefix: "pentad-copies-" });
  const [folder, known] = [`${top}/run`, `${top}/known`];
  try {
    for (const path of [folder, known]) await Deno.mkdir(path);
    for (const name of ["data", "minor-200"]) await Deno.writeTextFile(`${known}/${name}`, "");
    await Deno.writeTextFile(`${top}/helper`, helperScript(folder, known), { mode: 0o700 });
    const ask = (...args: readonly string[]) =>
      new Deno.Command(`${top}/helper`, { args: [...args], stdin: "null" }).spawn();
    await body({ folder, ask });
  } finally {
    await Deno.remove(top, { recursive: true });
  }
}

/** Waits until this many processes have sent a request. */
async function asked(pipes: AnswerPipes, count: number): Promise<readonly AskedQuestion[]> {
  for (;;) {
    const waiting = pipes.waiting();
    if (waiting.length === count) return waiting;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

Deno.test("each request gets its own answer, not a stale one left in the pipe", async () => {
  await withHelper(async ({ folder, ask }) => {
    const pipes = new AnswerPipes(folder, DISK_EVENTS);
    await pipes.open("data");
    pipes.answer("data", { id: "1 0.5" }, 4);
    const first = ask("fence-peer", "data");
    const [question] = await asked(pipes, 1);
    assert.ok(question !== undefined);
    assert.deepEqual([question.event, question.about], ["fence-peer", "data"]);
    pipes.answer("data", question, 6);
    assert.equal((await first.status).code, 6);
    assert.deepEqual(pipes.waiting(), [], "a process that has ended asks no more");
    pipes.close();
  });
});

Deno.test("a disk that reuses the name of a removed disk gets a new pipe", async () => {
  await withHelper(async ({ folder, ask }) => {
    const pipes = new AnswerPipes(folder, DISK_EVENTS);
    await pipes.open("data");
    Deno.removeSync(answersPath(folder, "data"));
    await pipes.open("data");
    assert.ok(Deno.statSync(answersPath(folder, "data")).isFifo);
    const child = ask("fence-peer", "data");
    const [question] = await asked(pipes, 1);
    assert.ok(question !== undefined);
    pipes.answer("data", question, 4);
    assert.equal((await child.status).code, 4);
    pipes.close();
  });
});

Deno.test("repeated answers do not fill the pipe of a process that does not read them", async () => {
  await withHelper(async ({ folder, ask }) => {
    const pipes = new AnswerPipes(folder, DISK_EVENTS);
    await pipes.open("data");
    const child = ask("fence-peer", "data");
    const [question] = await asked(pipes, 1);
    assert.ok(question !== undefined);
    child.kill("SIGSTOP");
    for (let count = 0; count < 10_000; count++) pipes.answer("data", question, 6);
    child.kill("SIGCONT");
    assert.equal((await child.status).code, 6);
    pipes.close();
  });
});

Deno.test("an answer that another process has consumed is sent again", async () => {
  await withHelper(async ({ folder, ask }) => {
    const pipes = new AnswerPipes(folder, DISK_EVENTS);
    await pipes.open("data");
    const child = ask("fence-peer", "data");
    const [question] = await asked(pipes, 1);
    assert.ok(question !== undefined);
    assert.deepEqual(pipes.unanswered("data"), [question]);
    child.kill("SIGSTOP");
    pipes.answer("data", question, 6);
    assert.deepEqual(pipes.unanswered("data"), []);
    using other = await Deno.open(answersPath(folder, "data"), { read: true, write: true });
    await other.read(new Uint8Array(1000));
    child.kill("SIGCONT");
    // It may have read part of the first answer, and then cannot parse the next line.
    let isDone = false;
    const ended = child.status.finally(() => isDone = true);
    while (!isDone) {
      pipes.repeat();
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    assert.equal((await ended).code, 6);
    pipes.close();
  });
});

Deno.test("a request waits while the daemon restarts", async () => {
  await withHelper(async ({ folder, ask }) => {
    const before = new AnswerPipes(folder, DISK_EVENTS);
    await before.open("data");
    await Deno.symlink(answersPath(folder, "data"), answersPath(folder, "minor-200"));
    const child = ask("before-resync-source", "minor-200");
    await asked(before, 1);
    before.close();
    const after = new AnswerPipes(folder, DISK_EVENTS);
    await after.open("data");
    const [question] = await asked(after, 1);
    assert.ok(question !== undefined);
    after.answer("data", question, 0);
    assert.equal((await child.status).code, 0);
    after.close();
  });
});

Deno.test("other events of pentad's disks need no answer", async () => {
  await withHelper(async ({ ask }) => {
    assert.equal((await ask("after-resync-target", "minor-200").status).code, 0);
  });
});

Deno.test("the daemon's own request needs no program, and ends with its answer or its time limit", async () => {
  await withHelper(async ({ folder }) => {
    const pipes = new AnswerPipes(folder, DISK_EVENTS);
    const answer = pipes.ask("data", "before-promotion", 60_000);
    const [question] = await asked(pipes, 1);
    assert.ok(question !== undefined);
    pipes.answer("data", question, 6);
    assert.equal(await answer, 6);

    const late = pipes.ask("data", "before-promotion", 1);
    await asked(pipes, 0);
    assert.equal(await late, null);
  });
});

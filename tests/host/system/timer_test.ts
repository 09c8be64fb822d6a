/** Timers and periodic work, which share one alarm. */
import assert from "node:assert/strict";
import { after, NEVER } from "../../../mod/base/time.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { Alarm } from "../../../mod/host/linux/system/alarm.ts";
import { every } from "../../../mod/host/linux/system/periodic.ts";
import { Timer } from "../../../mod/host/linux/system/timer.ts";

Deno.test("a timer fires once, never early, and not after it is cancelled", async () => {
  const fired: string[] = [];
  const done = Promise.withResolvers<number>();
  const begun = boottime();
  const [moved, cancelled] = ["moved", "cancelled"].map((name) =>
    new Timer(() => fired.push(name))
  );
  for (const timer of [moved, cancelled]) timer?.set(after(begun, 1));
  moved?.set(after(begun, 10));
  cancelled?.set(NEVER);
  new Timer(() => done.resolve(boottime())).set(after(begun, 30));
  assert.ok(await done.promise >= begun + 30);
  assert.deepEqual(fired, ["moved"]);
});

Deno.test("a timer with slack fires together with the next timer without", async () => {
  const fired: string[] = [];
  const done = Promise.withResolvers<void>();
  const note = (name: string) => () => {
    fired.push(name);
    queueMicrotask(() => fired.push("the turn ends") === 4 && done.resolve());
  };
  new Timer(note("patient"), 3_600_000).set(boottime());
  new Timer(note("exact")).set(after(boottime(), 20));
  await done.promise;
  assert.deepEqual(fired, ["patient", "exact", "the turn ends", "the turn ends"]);
});

Deno.test("a timer that is set for now lets the event loop run before it fires again", async () => {
  const done = Promise.withResolvers<void>();
  const seen: string[] = [];
  const timer = new Timer(() => {
    if (seen.push("fired") > 1) return done.resolve();
    timer.set(boottime());
    queueMicrotask(() => seen.push("the turn ends"));
  });
  timer.set(boottime());
  await done.promise;
  assert.deepEqual(seen, ["fired", "the turn ends", "fired"]);
});

Deno.test("every() reports how long a blocked thread has kept another timer waiting", async () => {
  const held = Promise.withResolvers<number>();
  const stop = every(10, held.resolve);
  new Timer(() => {}).set(boottime());
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60);
  const heldMs = await held.promise;
  stop();
  assert.ok(heldMs >= 59, `${heldMs} ms`);
});

Deno.test("every() also reports a thread that is blocked by another timer's work", async () => {
  const held = Promise.withResolvers<number>();
  let hasBlocked = false;
  const stop = every(10, (heldMs) => hasBlocked && held.resolve(heldMs));
  new Timer(() => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60);
    hasBlocked = true;
  }).set(boottime());
  const heldMs = await held.promise;
  stop();
  assert.ok(heldMs >= 59, `${heldMs} ms`);
});

Deno.test("an alarm that is moved to an earlier time does not wait for the later one", async () => {
  const done = Promise.withResolvers<void>();
  const alarm = new Alarm(done.resolve);
  alarm.set(3_600_000);
  alarm.set(1);
  await done.promise;
  alarm.stop();
});

Deno.test("an alarm rings neither for a setting that was replaced nor after it is stopped", async () => {
  let rings = 0;
  const [replaced, stopped] = [new Alarm(() => rings++), new Alarm(() => rings++)];
  for (const alarm of [replaced, stopped]) alarm.set(1);
  replaced.set(3_600_000);
  stopped.stop();
  await new Promise<void>((resolve) => new Timer(resolve).set(after(boottime(), 20)));
  replaced.stop();
  assert.equal(rings, 0);
});

/** Runs a program with one timer; returns its exit code and its output. */
async function runTimer(work: string): Promise<[number, string]> {
  const module = (path: string) => JSON.stringify(import.meta.resolve(`../../../mod/host/${path}`));
  const program = `
    import { Timer } from ${module("linux/system/timer.ts")};
    import { boottime } from ${module("ffi/pidfd.ts")};
    addEventListener("unhandledrejection", (event) => event.preventDefault());
    new Timer(() => { ${work} }).set(boottime() + 50);`;
  const { code, stdout } = await new Deno.Command(Deno.execPath(), { args: ["eval", program] })
    .output();
  return [code, new TextDecoder().decode(stdout)];
}

Deno.test("a program runs until its last timer has fired, and no longer", async () => {
  assert.deepEqual(await runTimer('console.log("fired")'), [0, "fired\n"]);
});

Deno.test("an exception in a timer's work ends the program, even one that handles rejections", async () => {
  assert.deepEqual(await runTimer('throw new Error("a bug")'), [1, ""]);
});

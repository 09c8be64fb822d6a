/** Which work blocked the thread that sends heartbeats. */
import assert from "node:assert/strict";
import { ThreadWatch, WATCH_MS } from "../../mod/daemon/lifecycle/thread_watch.ts";

function watched() {
  const world = { now: 0, waited: 0 };
  const told: string[] = [];
  const watch = new ThreadWatch({
    limitMs: () => 500,
    tell: (text) => told.push(text),
    now: () => world.now,
    waitedMs: () => world.waited,
  });
  const pass = (lateMs: number) => {
    world.now += WATCH_MS + lateMs;
    watch.look(lateMs);
    return told.splice(0);
  };
  return { world, watch, pass };
}

Deno.test("ThreadWatch names the longest task of a period in which the thread was blocked", () => {
  const { watch, pass } = watched();
  assert.deepEqual(pass(499), []);
  watch.note("the API's call status", 700);
  watch.note("a tick", 900);
  watch.note("a beat", 30);
  assert.deepEqual(pass(2000), [
    "heartbeats and lease renewal were delayed by 2.0 s: a tick took 900 ms",
  ]);
  assert.equal(watch.last?.held_ms, 2000);
  watch.note("a tick", 700);
  assert.deepEqual(pass(1000), [], "a shorter one soon after it is not told");
  assert.match(pass(3000)[0] ?? "", /suspended/, "what was noted before is forgotten");
});

Deno.test("ThreadWatch distinguishes waiting for a processor from the thread's own work", () => {
  const { world, watch, pass } = watched();
  watch.note("a tick", 900);
  world.waited += 800;
  assert.match(pass(1000)[0] ?? "", /for 800 ms of that time, the process was waiting/);
});

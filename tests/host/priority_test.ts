/**
 * Only one thread gets a higher priority: threads and processes that it starts do not inherit it.
 */
import assert from "node:assert/strict";

const MODULE = new URL("../../mod/host/ffi/priority.ts", import.meta.url).href;

/** Prints the nice values of the main thread, a Worker and a child process (proc_pid_stat(5)). */
const PROGRAM = `
import { goFirst } from "${MODULE}";
const niceOf = (text) => text.slice(text.lastIndexOf(")") + 2).split(" ")[16];
const own = () => niceOf(Deno.readTextFileSync("/proc/thread-self/stat"));
const went = goFirst();
const child = await new Deno.Command("cat", { args: ["/proc/self/stat"] }).output();
const code = 'const text = Deno.readTextFileSync("/proc/thread-self/stat");' +
  'postMessage(text.slice(text.lastIndexOf(")") + 2).split(" ")[16]);';
const worker = new Worker("data:text/javascript," + encodeURIComponent(code), { type: "module" });
const there = await new Promise((done) => worker.onmessage = ({ data }) => done(data));
worker.terminate();
console.log(JSON.stringify([went, own(), there, niceOf(new TextDecoder().decode(child.stdout))]));
`;

Deno.test("goFirst() affects only the calling thread", { ignore: Deno.uid() !== 0 }, async () => {
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", "--no-check", PROGRAM],
  }).output();
  const text = new TextDecoder().decode(stdout);
  assert.notEqual(text, "", new TextDecoder().decode(stderr));
  const [went, own, worker, child] = JSON.parse(text);
  // A container may not allow this.
  assert.deepEqual([own, worker, child], [went ? "-10" : "0", "0", "0"]);
});

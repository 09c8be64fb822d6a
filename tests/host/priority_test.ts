/**
 * The threads that must be on time get the highest priority, and the other threads of their process
 * a lower one. No process that they start inherits either, except the keeper's queries.
 */
import assert from "node:assert/strict";
import { isSkipped, ROOT_MISSING } from "../support/skip.ts";

const MODULE = new URL("../../mod/host/ffi/priority.ts", import.meta.url).href;
const QUERY_MODULE = new URL("../../mod/host/linux/pause/query.ts", import.meta.url).href;

/** Prints the nice values of threads and child processes (proc_pid_stat(5)). */
const PROGRAM = `
import { goFirst, raiseHelpers, startWorker } from "${MODULE}";
import { queryUrgently } from "${QUERY_MODULE}";
const niceOf = (text) => text.slice(text.lastIndexOf(")") + 2).split(" ")[16];
const own = () => niceOf(Deno.readTextFileSync("/proc/thread-self/stat"));
const child = () =>
  niceOf(new TextDecoder().decode(new Deno.Command("cat", { args: ["/proc/self/stat"] }).outputSync().stdout));
const code = \`const niceOf = \${niceOf}; onmessage = () => postMessage([(\${own})(), (\${child})()]);\`;
const module = new URL("data:text/javascript," + encodeURIComponent(code));
const ask = async (worker) => {
  worker.postMessage(null);
  const answer = await new Promise((done) => worker.onmessage = ({ data }) => done(data));
  worker.terminate();
  return answer;
};
const went = goFirst();
const plain = await ask(new Worker(module, { type: "module" }));
const later = new Worker(module, { type: "module" });
raiseHelpers();
const swept = await ask(later);
let starting;
globalThis.Worker = class extends Worker {
  constructor(...args) {
    super(...args);
    const stats = [...Deno.readDirSync("/proc/self/task")].map(({ name }) => {
      try { return Deno.readTextFileSync("/proc/self/task/" + name + "/stat"); } catch { return ""; }
    });
    starting ??= niceOf(stats.filter((text) => text.includes("(worker")).at(-1));
  }
};
const usual = await ask(startWorker(module, "usual"));
const urgent = await ask(startWorker(module, "urgent", { urgent: true }));
const query = niceOf((await queryUrgently(["cat", "/proc/self/stat"])).out);
const main = [own(), child()];
console.log(JSON.stringify({ went, main, plain, swept, starting, usual, urgent, query }));
`;

Deno.test(
  "A raised priority is lent to a query or a starting thread, and kept only by an urgent thread",
  {
    ignore: isSkipped("priorities of threads", ROOT_MISSING),
  },
  async () => {
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["eval", "--no-check", PROGRAM],
    }).output();
    const text = new TextDecoder().decode(stdout);
    assert.notEqual(text, "", new TextDecoder().decode(stderr));
    const { went, ...seen } = JSON.parse(text);
    // A container may not allow a higher priority.
    const [high, helper] = went ? ["-20", "-10"] : ["0", "0"];
    // Each pair is a thread and a process that it has started.
    assert.deepEqual(seen, {
      main: [high, "0"],
      plain: ["0", "0"],
      swept: [helper, "0"],
      starting: high,
      usual: [helper, "0"],
      urgent: [high, "0"],
      query: high,
    });
  },
);

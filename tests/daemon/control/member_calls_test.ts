/** Calls between members over a channel that loses frames, and the processes that print logs. */
import assert from "node:assert/strict";
import { nodeId, resourceId } from "../../../mod/base/id.ts";
import { logCommand } from "../../../mod/daemon/control/log_commands.ts";
import { LogReaders, READERS_MAX } from "../../../mod/daemon/control/log_readers.ts";
import { MemberCalls } from "../../../mod/daemon/control/member_calls.ts";
import { addedTo } from "../../../mod/daemon/control/service.ts";
import type { LogSource } from "../../../mod/ha/mod.ts";
import type { Answer } from "../../../mod/streams.ts";
import { isSkipped } from "../../support/skip.ts";

const [A, B] = [nodeId(1), nodeId(2)];
const RELOAD = { kind: "reload", id: "exec:web" } as const;
const PATH = "/usr/bin:/bin";

/** Two members; `passes` decides the fate of each frame. */
function pair(serve: () => Promise<Answer>, passes: () => boolean) {
  const limits = { serve, repeatMs: 1, repeatsMax: 8 };
  const a: MemberCalls = new MemberCalls({
    ...limits,
    send: (_to, bytes) => passes() && queueMicrotask(() => b.onFrame(A, bytes)),
  });
  const b: MemberCalls = new MemberCalls({
    ...limits,
    send: (_to, bytes) => passes() && queueMicrotask(() => a.onFrame(B, bytes)),
  });
  return { a, b };
}

Deno.test("a slow call is carried out once and answered, whichever frames are lost", async () => {
  for (let period = 3; period < 8; period++) {
    let [frames, served] = [0, 0];
    const enough = Promise.withResolvers<Answer>();
    const { a } = pair(() => (served++, enough.promise), () => {
      if (++frames === 60) enough.resolve({ outcome: "done", text: "reloaded" });
      return frames % period !== 1;
    });
    assert.deepEqual(await a.call(B, RELOAD), { outcome: "done", text: "reloaded" });
    assert.equal(served, 1);
  }
});

Deno.test("a call to a silent member ends, an error is an answer, and noise is dropped", async () => {
  const fail = () => Promise.reject(new Error("Broken"));
  assert.equal(await pair(fail, () => false).a.call(B, RELOAD), null);
  const { a, b } = pair(fail, () => true);
  for (let length = 0; length < 64; length++) b.onFrame(A, new Uint8Array(length).fill(91));
  assert.deepEqual(await a.call(B, RELOAD), { outcome: "failed", text: "Broken" });
});

Deno.test("addedTo() finds where the end of a log continues", () => {
  const cases = [["abc", "cde", "de"], ["aa", "aaa", "a"], ["ab", "ab", ""], ["", "x", "x"]];
  for (const [before = "", after = "", added] of cases) {
    assert.equal(addedTo([...before], [...after]).join(""), added);
  }
});

/** Reads until the log ends, or contains `last`. */
async function textOf(readers: LogReaders, last?: string): Promise<string> {
  for (let all = "";;) {
    const { outcome, text } = await readers.read("reader");
    all += text;
    if (outcome !== "pending" || (last !== undefined && all.includes(last))) return all;
  }
}

function database(engine: "redis" | "postgresql", parameters: Record<string, string>): LogSource {
  const action = { kind: "ocf", provider: "", type: "", checkLevel: 0, parameters } as const;
  return { from: "database", engine, action };
}

const UNSANITIZED = { sanitizeOps: false, sanitizeResources: false };

Deno.test("logs in files survive rotation and odd names", UNSANITIZED, async () => {
  const run = Deno.makeTempDirSync({ prefix: "pentad logs '$x" });
  const readers = new LogReaders(PATH);
  const write = (name: string, text: string) => Deno.writeTextFileSync(`${run}/${name}`, text);
  const open = (source: LogSource, follow = false) => {
    const range = { lines: 3, follow, since: null };
    readers.open("reader", logCommand({ id: resourceId("ocf:shop"), source, run }, range));
  };
  try {
    write("a log.1", "1\n2\n3\n");
    write("a log", "4\n");
    open({ from: "file", path: `${run}/a log` });
    assert.equal(await textOf(readers), "2\n3\n4\n");

    write("redis.conf", `logfile ""\r\nLOGFILE\t"${run}/a log" \r\n# logfile /other\n`);
    open(database("redis", { config: `${run}/redis.conf` }));
    assert.equal(await textOf(readers), "2\n3\n4\n");

    Deno.mkdirSync(`${run}/databases`);
    write("databases/shop.log", "pentad: operation start\nLOG: ready\n");
    open(database("postgresql", { pgdata: run }), true);
    assert.equal(await textOf(readers, "\n"), "LOG: ready\n");
    write("collected", "LOG: collected\n");
    write("current_logfiles", "stderr collected\n");
    assert.equal(await textOf(readers, "\n"), "LOG: collected\n");
  } finally {
    readers.closeAll();
    Deno.removeSync(run, { recursive: true });
  }
});

Deno.test("a service cannot make its log show what it may not read", {
  ...UNSANITIZED,
  ignore: isSkipped("logs of other users", Deno.uid() === 0 ? null : "not root"),
}, async () => {
  const run = Deno.makeTempDirSync({ prefix: "pentad-logs-" });
  const readers = new LogReaders(PATH);
  const read = (source: LogSource) => {
    const range = { lines: 3, follow: false, since: null };
    readers.open("reader", logCommand({ id: resourceId("ocf:shop"), source, run }, range));
    return textOf(readers);
  };
  const script = `chmod 755 .; umask 077; echo secret >secret; mkdir own; cd own
    echo line >log; ln -s ../secret log.1; ln -s ../secret link; ln -s own/link ../outer; mkfifo pipe
    echo "stderr $0/secret" >current_logfiles; echo "logfile $0/secret" >redis.conf
    chown -hR nobody .`;
  try {
    assert.ok(
      new Deno.Command("sh", { args: ["-ec", script, run], cwd: run }).outputSync().success,
    );
    assert.equal(await read({ from: "file", path: `${run}/own/log` }), "line\n");
    const sources = [
      ...["own/link", "outer", "own/pipe"].map((name): LogSource => {
        return { from: "file", path: `${run}/${name}` };
      }),
      database("postgresql", { pgdata: `${run}/own` }),
      database("redis", { config: `${run}/own/redis.conf` }),
    ];
    for (const source of sources) assert.match(await read(source), /^pentad: .* may read\n$/);
  } finally {
    readers.closeAll();
    Deno.removeSync(run, { recursive: true });
  }
});

Deno.test("open logs are limited, and closing one ends its processes", UNSANITIZED, async () => {
  const readers = new LogReaders(PATH);
  readers.open("reader", ["sh", "-c", "sleep 1000 & echo $!; wait"]);
  const stat = `/proc/${Number(await textOf(readers, "\n"))}/stat`;
  const outcomes = Array.from({ length: READERS_MAX }, (_, at) => readers.open(`${at}`, ["true"]));
  assert.equal(outcomes.findIndex(({ outcome }) => outcome === "failed"), READERS_MAX - 1);
  readers.closeAll();
  assert.equal((await readers.read("reader")).outcome, "absent");
  while (/\) [^ZX]/.test(await Deno.readTextFile(stat).catch(() => ""))) {
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
});

Deno.test("after a slow start of one log's process, the next one waits", UNSANITIZED, async () => {
  const clock = { ms: 0, step: 10 };
  const readers = new LogReaders(PATH, () => clock.ms += clock.step);
  readers.open("reader", ["echo", "first"]);
  assert.equal(await textOf(readers), "first\n");
  clock.step = 0;
  readers.open("reader", ["echo", "second"]);
  clock.ms += 39;
  assert.deepEqual(await readers.read("reader"), { outcome: "pending", text: "" });
  clock.ms += 1;
  assert.equal(await textOf(readers), "second\n");
});

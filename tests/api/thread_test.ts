/** The API in a separate thread: clients see the same as without one. */
import assert from "node:assert/strict";
import { startApi } from "../../mod/api/thread/api_thread.ts";
import { FarNode } from "../../mod/api/thread/far_node.ts";
import { SharedQueue } from "../../mod/api/thread/shared_queue.ts";
import { readEvents } from "../../mod/cli/client/sse.ts";
import { FakeNode } from "./fakes/fake_node.ts";

async function withApi(
  body: (
    node: FakeNode,
    ask: (path: string, init?: RequestInit) => Promise<Response>,
  ) => Promise<void>,
): Promise<void> {
  const directory = Deno.makeTempDirSync();
  const socket = `${directory}/run/api.sock`;
  const node = new FakeNode();
  const server = await startApi(node, { socket, onLost: (why) => assert.fail(why) });
  const client = Deno.createHttpClient({ proxy: { transport: "unix", path: socket } });
  try {
    await body(node, (path, init = {}) => fetch(`http://127.0.0.1${path}`, { ...init, client }));
  } finally {
    client.close();
    await server.close();
    Deno.removeSync(directory, { recursive: true });
  }
}

Deno.test("reads, writes and refusals pass between the threads intact", async () => {
  await withApi(async (node, ask) => {
    node.put("file", "text");
    const status = await (await ask("/v1/status")).json();
    assert.deepEqual(status, JSON.parse(JSON.stringify(node.overview())));
    assert.equal(await (await ask("/v1/config/file")).text(), "text");
    const made = await ask("/v1/config/new", {
      ...{ method: "PUT", body: "x", headers: { "If-None-Match": "*" } },
    });
    assert.equal(made.status, 201);
    await made.body?.cancel();
    assert.equal(new TextDecoder().decode(node.read("new") ?? assert.fail()), "x");
    const missing = await ask("/v1/config/nowhere");
    assert.equal(missing.status, 404);
    assert.equal((await missing.json()).code, "config.not-found");
    const refused = await ask("/v1/join", {
      ...{ method: "POST", body: JSON.stringify({ ticket: "bad" }) },
    });
    assert.equal((await refused.json()).code, "join.bad-ticket");
  });
});

Deno.test("more changes at once than the shared queue holds all get their own answer", async () => {
  await withApi(async (node, ask) => {
    const textOf = (at: number) => `${at} `.repeat(1000);
    const answers = await Promise.all(Array.from({ length: 100 }, async (_, at) => {
      const init = { method: "PUT", body: textOf(at), headers: { "If-None-Match": "*" } };
      const answer = await ask(`/v1/config/file-${at}`, init);
      return { version: (await answer.json()).version, node: answer.headers.get("Pentad-Node") };
    }));
    answers.forEach((answer, at) => {
      const path = `file-${at}`;
      assert.deepEqual(answer, { version: node.entry(path)?.version, node: node.stamp().node });
      assert.equal(new TextDecoder().decode(node.read(path) ?? assert.fail()), textOf(at));
    });
  });
});

Deno.test("a cached stamp is returned without querying the node's thread", () => {
  const { port1, port2 } = new MessageChannel();
  let isAsked = false;
  port2.onmessage = () => isAsked = true;
  const queues = { changes: new SharedQueue().memory, successes: new SharedQueue().memory };
  const node = new FarNode({ now: port1, lock: new SharedArrayBuffer(4), post() {}, ...queues });
  const stamp = { node: "nodeA", quorate: true, version: 7 };
  node.stamped(stamp);
  assert.deepEqual(node.stamp(60_000), stamp);
  assert.equal(isAsked, false);
  port1.close();
  port2.close();
});

Deno.test("the node's thread wakes a watcher, and forgets it when it disconnects", async () => {
  await withApi(async (node, ask) => {
    const { body } = await ask("/v1/events");
    const events = readEvents(body ?? assert.fail());
    for (const text of ["one", "two", "three"]) {
      node.say(text);
      // deno-lint-ignore no-await-in-loop -- one wake-up per event
      const { value } = await events.next();
      assert.equal(JSON.parse(value?.data ?? "").text, text);
    }
    assert.equal(node.listeners, 1);
    await events.return(undefined);
    while (node.listeners > 0) await new Promise((turn) => setTimeout(turn, 1));
  });
});

Deno.test("an export is streamed in chunks, and an occupied socket path is refused", async () => {
  await withApi(async (node, ask) => {
    node.exported = "a tree\n";
    assert.equal(await (await ask("/v1/config-export")).text(), "a tree\n");
  });
  const file = Deno.makeTempFileSync();
  try {
    await assert.rejects(
      startApi(new FakeNode(), { socket: file, onLost: () => {} }),
      /exists, but is not a socket/,
    );
  } finally {
    Deno.removeSync(file);
  }
});

Deno.test("a crashed API thread is restarted, and the node keeps running", async () => {
  const node = new FakeNode();
  const lost: string[] = [];
  const module = new URL("./fakes/fallen_worker.ts", import.meta.url);
  const server = await startApi(node, {
    ...{ socket: "/nowhere", module },
    onLost: (why) => lost.push(why),
  });
  while (node.lines.length < 2) await new Promise((turn) => setTimeout(turn, 1));
  await server.close();
  assert.match(lost[0] ?? "", /A fault of its own/);
});

Deno.test("the node's regular report makes the thread recreate a socket that was removed", async () => {
  const directory = Deno.makeTempDirSync();
  const socket = `${directory}/api.sock`;
  let report = () => {};
  const server = await startApi(new FakeNode(), {
    socket,
    onLost: (why) => assert.fail(why),
    every(_periodMs, work) {
      report = work;
      return () => {};
    },
  });
  try {
    Deno.removeSync(socket);
    const watcher = Deno.watchFs(directory);
    report();
    for await (const { paths } of watcher) if (paths.includes(socket)) break;
    assert.ok(Deno.statSync(socket).isSocket);
  } finally {
    await server.close();
    Deno.removeSync(directory, { recursive: true });
  }
});

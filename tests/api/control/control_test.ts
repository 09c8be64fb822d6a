/** `ha restart`, `ha reload` and `ha logs` with nodes that are old, silent, slow or hostile. */
import assert from "node:assert/strict";
import { createApp } from "../../../mod/api/app.ts";
import {
  databasePath,
  DURABLE,
  newDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { readEvents } from "../../../mod/cli/client/sse.ts";
import type { MemberCall } from "../../../mod/operations/control/calls.ts";
import type { Answer } from "../../../mod/streams.ts";
import { done, withDaemon, type World } from "../../cli/world.ts";
import { withGroup } from "../../operations/interrupted/cluster.ts";
import { setNode } from "../../operations/interrupted/manager.ts";
import { FakeNode } from "../fakes/fake_node.ts";

const DONE: Answer = { outcome: "done", text: "" };

/** Lets `answer` play the members; returns the calls, each as "NODE KIND". */
function withMembers(
  node: FakeNode,
  answer: (call: MemberCall, name: string) => Answer | undefined,
): string[] {
  const calls: string[] = [];
  node.callMember = (name, call) => {
    calls.push(`${name} ${call.kind}`);
    return Promise.try(() => answer(call, name) ?? DONE);
  };
  return calls;
}

function withInstances(node: FakeNode): void {
  const instances = ["nodeA", "nodeB"]
    .map((name) => ({ node: name, state: "started", reason: "", detail: "" }));
  const rest = { state: "started", wanted: "started", node: null, reason: "", detail: "" };
  node.document = { ...node.document, resources: [{ id: "exec:web", ...rest, instances }] };
}

async function refusal({ cli }: World, line: string): Promise<string> {
  const { code, err } = await cli(["ha", ...line.split(" ")]);
  assert.notEqual(code, 0, line);
  return /code +(\S+)/.exec(err)?.[1] ?? err;
}

Deno.test("no node is asked for anything if one that is needed runs a released version", async () => {
  await withDaemon(async (world) => {
    withInstances(world.node);
    setNode(world.node, "nodeB", { version: "0.1.0+1da4955c" });
    const calls = withMembers(world.node, () => DONE);
    for (const verb of ["restart", "reload", "logs"]) {
      assert.equal(await refusal(world, `${verb} exec:web`), "ha.node-too-old");
      assert.equal(await refusal(world, `${verb} exec:none`), "ha.no-such-resource");
      assert.equal(await refusal(world, `${verb} exec:web --node nodeZ`), "ha.no-such-node");
    }
    assert.deepEqual(calls, []);
    done(await world.cli(["ha", "restart", "exec:web", "--node", "nodeA"]));
  });
});

Deno.test("instances take turns, and the first failure spares the others", async () => {
  await withDaemon(async (world) => {
    withInstances(world.node);
    const turns = withMembers(world.node, () => DONE);
    done(await world.cli(["ha", "restart", "exec:web"]));
    const kinds = ["restart", "restart-progress"];
    assert.deepEqual(turns, ["nodeA", "nodeB"].flatMap((at) => kinds.map((it) => `${at} ${it}`)));
    for (
      const [verb, kind, outcome, code] of [
        ["restart", "restart", "failed", "ha.cannot-restart"],
        ["restart", "restart-progress", "failed", "ha.restart-failed"],
        ["reload", "reload", "failed", "ha.reload-failed"],
      ] as const
    ) {
      const answer = (call: MemberCall) => call.kind === kind ? { outcome, text: "no" } : DONE;
      const calls = withMembers(world.node, answer);
      assert.equal(await refusal(world, `${verb} exec:web`), code);
      assert.deepEqual(calls.filter((call) => call.startsWith("nodeB")), []);
    }
  });
});

Deno.test("a follower that does not start spares the writer", async () => {
  await withDaemon(async (world) => {
    const { node } = world;
    const record = (current: readonly string[], fault: string, at = 1) => {
      const database: ReplicatedDatabase = {
        ...newDatabase([], at),
        writer: "nodeA",
        generation: 1,
        current: Object.fromEntries(current.map((name) => [name, DURABLE])),
        checks: { nodeA: "", nodeB: fault },
        instances: { nodeB: { proven: "run" } },
      };
      node.put(databasePath("shop"), new TextDecoder().decode(printDatabase(database)));
    };
    const rest = { state: "started", wanted: "started", node: "nodeA", reason: "", detail: "" };
    node.document = { ...node.document, resources: [{ id: "ocf:shop", ...rest }] };
    record(["nodeA", "nodeB"], "");
    const calls = withMembers(node, () => void record(["nodeA"], "unknown variable"));
    assert.equal(await refusal(world, "restart ocf:shop"), "ha.restart-failed");
    const { err } = await world.cli(["ha", "restart", "ocf:shop"]);
    assert.match(err, /nodeB is not current: unknown variable; .* add --node nodeA/);
    assert.deepEqual(calls, ["nodeB restart-follower"]);
    // Only a follower that has just left, as it does after an edit, is worth waiting for.
    record(["nodeA"], "");
    assert.equal(await refusal(world, "restart ocf:shop --dry-run"), "ha.cannot-restart");
    record(["nodeA"], "", Date.now());
    assert.equal((await world.cli(["ha", "restart", "ocf:shop", "--dry-run"])).code, EXIT.changes);
  });
});

Deno.test("what a resource cannot do, and a node that is silent, are errors of their own", async () => {
  await withDaemon(async (world) => {
    withGroup(world.node);
    withMembers(world.node, () => ({ outcome: "unsupported", text: "it cannot" }));
    assert.equal(await refusal(world, "reload group:app"), "ha.no-reload");
    assert.equal(await refusal(world, "logs group:app"), "ha.no-logs");
    withMembers(world.node, () => {
      throw new ProblemError("ha.node-silent", "it does not answer");
    });
    assert.equal(await refusal(world, "logs exec:a"), "ha.node-silent");
    assert.equal(await refusal(world, "reload exec:a"), "ha.node-silent");
  });
});

Deno.test("a restart whose node has died says where the resource is now", async () => {
  await withDaemon(async ({ node, cli }) => {
    withGroup(node);
    withMembers(node, ({ kind }) => {
      if (kind === "restart") return DONE;
      const resources = node.document.resources.map((each) => ({ ...each, node: "nodeB" }));
      node.document = { ...node.document, resources };
      throw new ProblemError("ha.node-silent", "it does not answer");
    });
    const { err } = await cli(["ha", "restart", "exec:a"]);
    assert.match(err, /restarts too: exec:b\n[^]*exec:a has left nodeA, .* started on nodeB/);
  });
});

Deno.test("lines are whole and labelled, and cannot drive a terminal", async () => {
  await withDaemon(async ({ node, cli }) => {
    withGroup(node);
    const pages = new Map<string, string[]>();
    withMembers(node, (call) => {
      const all = ["\x1b[1mone\x1b[0m\ttw", "o\r\n\x1b[2J\r\u202e\x9b\n\nevent: gap\nend"];
      if (call.kind === "open-log") pages.set(call.reader, call.id === "exec:a" ? all : ["b\n"]);
      const text = call.kind === "read-log" ? pages.get(call.reader)?.shift() : undefined;
      return text === undefined ? DONE : { outcome: "pending", text };
    });
    const lines = ["one\ttwo", "\\x1b[2J\\x0d\\x202e\\x9b", "", "event: gap", "end"];
    const expected = [...lines.map((line) => `exec:a | ${line}\n`), "exec:b | b\n"];
    assert.equal(done(await cli(["ha", "logs", "group:app"])).out, expected.join(""));
  });
});

Deno.test("a flood is read no faster than the client takes it, and closed when that leaves", async () => {
  const node = new FakeNode();
  withGroup(node);
  const closed = Promise.withResolvers<void>();
  const calls = withMembers(node, ({ kind }) => {
    if (kind === "close-log") closed.resolve();
    // A line that never ends must not collect in memory either.
    return kind === "read-log" ? { outcome: "pending", text: "x".repeat(8192) } : DONE;
  });
  const stopping = new AbortController();
  const app = createApp(node, { stopping: stopping.signal, stallMs: 1000 });
  const { body } = await app.request("/v1/ha/resources/exec:a/logs?follow=true&node=nodeA");
  assert.ok(body);
  const reader = body.getReader();
  await reader.read();
  await closed.promise;
  assert.ok(calls.length < 12, `${calls.length} calls`);
  stopping.abort();
});

Deno.test("a followed log is opened again after a gap", { sanitizeOps: false }, async () => {
  const node = new FakeNode();
  withGroup(node);
  const answers: Answer[] = [{ outcome: "absent", text: "" }, { outcome: "done", text: "back\n" }];
  withMembers(node, ({ kind }) => kind === "read-log" ? answers.shift() : DONE);
  const { body } = await createApp(node).request("/v1/ha/resources/exec:a/logs?follow=true");
  assert.ok(body);
  const seen: string[] = [];
  for await (const { event } of readEvents(body)) if (seen.push(event) === 3) break;
  assert.deepEqual(seen, ["begin", "gap", "line"]);
});

Deno.test("only a whole server has a shell", async () => {
  await withDaemon(async (world) => {
    assert.equal(await refusal(world, "shell exec:web"), "ha.no-shell");
  });
});

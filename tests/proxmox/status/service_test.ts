/** The IPC operations on status and log, with the bodies that Proxmox VE's client sends. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { concat, decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { ClusterLog } from "../../../mod/config/fuse/virtual/cluster_log.ts";
import { Replica } from "../../../mod/proxmox/ipc/replica.ts";
import type { FromStatus } from "../../../mod/proxmox/status/messages.ts";
import { type StatusReply, StatusService } from "../../../mod/proxmox/status/service.ts";
import { DUMP_BYTES_MAX } from "../../../mod/proxmox/status/statistics.ts";
import { testSeed } from "../../support/seed.ts";

function z(text: string): Uint8Array {
  return encodeText(`${text}\0`);
}

function field(text: string): Uint8Array {
  return concat(encodeText(text), new Uint8Array(256 - text.length));
}

function textOf(reply: StatusReply): string {
  return typeof reply === "string" ? reply : decodeText(reply) ?? "";
}

function start() {
  let listener = (_: FromStatus) => {};
  const status = new StatusService({
    post: (message) => listener(message),
    major: () => 8,
    files: new Replica(),
    graphs: { add: () => {}, flush: () => Promise.resolve(), close: () => {} },
    resolve: () => Promise.resolve("192.0.2.1"),
  });
  const setQuorum = (quorate: number) => {
    const nodelist = { a: { id: nodeId(1), online: 1 }, b: { id: nodeId(2), online: 0 } };
    const cluster = { name: "c", version: 1, nodes: 2, quorate };
    status.onMessage({
      kind: "members",
      members: { nodename: "a", version: 1, cluster, nodelist },
    });
  };
  setQuorum(1);
  const next = <Kind extends FromStatus["kind"]>(kind: Kind) =>
    new Promise<Extract<FromStatus, { kind: Kind }>>((resolve) => {
      listener = (message) => message.kind === kind && resolve(message as never);
    });
  return { status, setQuorum, next, [Symbol.dispose]: () => status.close() };
}

Deno.test("keys are set, read, counted and deleted; the mount gets a summary", async () => {
  using made = start();
  const { status, next, setQuorum } = made;
  const get = (node: string) => textOf(status.get(concat(field("tasklist"), field(node))));
  const set = (value: Uint8Array) => {
    assert.equal(textOf(status.set(concat(field("tasklist"), value))), "");
    return status.counters().kvstore.a?.tasklist;
  };
  const first = set(z("[]"));
  assert.deepEqual(["", "a", "b", "constructor"].map(get), ["[]\0", "[]\0", "ENOENT", "ENOENT"]);
  assert.equal(set(z("[]")), first);
  assert.notEqual(set(z("[1]")), first);
  assert.equal(set(new Uint8Array(0)), undefined);
  assert.equal(get(""), "ENOENT");

  assert.equal(textOf(status.statistics()), "\0");
  status.set(concat(field("rrd/pve2-node/a"), z("1::2")));
  const { status: summary } = await next("summary");
  assert.equal(decodeText(summary.statistics), "pve2-node/a:1::2\n\0");
  assert.deepEqual(summary.addresses, { a: "192.0.2.1" });

  const { clinfo } = status.counters();
  setQuorum(0);
  const members = JSON.parse(textOf(status.members()));
  assert.deepEqual([members.cluster.quorate, members.version], [0, status.counters().clinfo]);
  assert.notEqual(members.version, clinfo);
});

Deno.test("messages join the cluster log, and are read by user, newest first", async () => {
  using made = start();
  const { status, next } = made;
  const log = new ClusterLog();
  const write = async (lines: readonly (readonly [string, string])[]) => {
    for (const [user, text] of lines) {
      status.log(concat(Uint8Array.of(4, user.length + 1, 4), z(user), z("tag"), z(text)), 77);
    }
    for (const each of (await next("log")).messages) log.add("a", { ...each, time: 5 });
    status.onMessage({ kind: "log", entries: log.entries });
  };
  const reply = (count: number, user: string) =>
    status.readLog(concat(Uint8Array.of(count), new Uint8Array(15), z(user)));
  const read = (count: number, user: string) => JSON.parse(textOf(reply(count, user))).data;
  await write([["ann@pve", "one"], ["bob@pve", "two"], ["ann@pve", 'a "third"\n']]);
  assert.deepEqual(read(1, "ann@pve"), [
    {
      uid: 3,
      time: 5,
      pri: 4,
      tag: "tag",
      pid: 77,
      node: "a",
      user: "ann@pve",
      msg: 'a "third"\n',
    },
  ]);
  assert.deepEqual(["", "ann@pve", "eve@pve"].map((user) => read(0, user).length), [3, 2, 0]);
  await write(Array(250).fill(["ann@pve", "\x01".repeat(9000)]));
  assert.ok(reply(255, "").length <= DUMP_BYTES_MAX && read(255, "").length > 0);
});

Deno.test("no request body makes an operation throw", async () => {
  using made = start();
  const { status } = made;
  const part = fc.oneof(
    fc.uint8Array({ maxLength: 20 }),
    fc.constantFrom(
      field("rrd/x"),
      field("nodeip"),
      field("__proto__"),
      new Uint8Array(256).fill(200),
    ),
  );
  const check = fc.property(fc.array(part, { maxLength: 3 }), (parts) => {
    const body = concat(...parts);
    for (const call of ["set", "get", "log", "readLog"] as const) status[call](body, 1);
    JSON.stringify(status.counters());
  });
  await fc.assert(check, { seed: testSeed(), numRuns: 500 });
  assert.equal(status.set(new Uint8Array(255)), "EINVAL");
  assert.equal(status.log(Uint8Array.of(6, 1, 1, 0, 0), 1), "EINVAL");
});

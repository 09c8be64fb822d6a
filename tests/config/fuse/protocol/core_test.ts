/**
 * Mounts of complete replicas that process a kernel's bytes, despite elections, lost messages and
 * crashes.
 */
import assert from "node:assert/strict";
import { decodeText, encodeText } from "../../../../mod/base/codec/bytes.ts";
import { Prng } from "../../../../mod/base/prng.ts";
import { instant } from "../../../../mod/base/time.ts";
import { LOCK_EXPIRY_MS, timingOf } from "../../../../mod/base/timing.ts";
import type { Attributes } from "../../../../mod/config/fuse/protocol/requests.ts";
import { encodeReply } from "../../../../mod/config/fuse/protocol/mod.ts";
import type { Outcome } from "../../../sim/harness/fuse/walk.ts";
import { CONFIG_LIMITS } from "../../../../mod/config/raft/compaction.ts";
import { runsOf } from "../../../support/runs.ts";
import { CALLER, World } from "../world.ts";

const { fuseCallMs: CALL_MS } = timingOf("fast");
/** fuse_in_header: u32 len, opcode; u64 unique, nodeid; …; then an empty fuse_getattr_in. */
const GETATTR_ROOT = new Uint8Array(
  new Uint32Array([56, 3, 99_998, 0, 1, ...Array(9).fill(0)]).buffer,
);

Deno.test("writes through one node's mount can be read through the others", () => {
  const world = new World(3);
  const leader = world.desk.leader()?.id ?? 0;
  for (const id of [1, 2, 3]) {
    const path = `file${id}`;
    const text = id === leader ? "by the leader" : "by a follower";
    assert.ok(world.wait((done) => world.program(id).writeFile(path, encodeText(text), done)).ok);
    assert.equal(world.text(id, path), text, "it is there when close is answered");
    world.desk.run(200);
    for (const other of [1, 2, 3]) {
      const read = world.wait<Uint8Array>((done) => world.program(other).readFile(path, done));
      assert.ok(read.ok && decodeText(read.value) === text);
    }
  }
  assert.ok(world.kernel(3).notices.length > 0, "kernels are told of what others did");
});

Deno.test("a read on a mount is answered immediately, and postpones no deadline", () => {
  const world = new World(3);
  world.desk.run(500);
  const id = [1, 2, 3].find((each) => each !== world.desk.leader()?.id) ?? 0;
  const others = [1, 2, 3].filter((each) => each !== id);
  for (const other of others) world.desk.cut.add(`${id}-${other}`);
  world.put(id, {}, { path: "f", text: "x" }, () => {});
  world.desk.run(1);
  const core = world.desk.node(id).core ?? assert.fail();
  const due = core.deadline();
  for (let ms = 1; ms <= 20; ms++) {
    const effects = core.step({ kind: "fuse", bytes: GETATTR_ROOT }, instant(world.desk.now + ms));
    assert.deepEqual(effects.map(({ kind }) => kind), ["fuse-reply"]);
    assert.equal(core.deadline(), due, "the leader is asked again in time");
  }
});

Deno.test("the kernel is told not to cache pages of a newly created file", () => {
  const flags = { read: true, write: true, truncate: false, append: false, exclusive: false };
  const request = { call: "create", name: "f", flags, mode: 0, unique: 2, node: 1 } as const;
  const attributes: Attributes = {
    ...{ node: 1025, mode: 0o640, size: 0, links: 1, uid: 0, gid: 0 },
    ...{ kind: "file", mtime: 0, validMs: 0 },
  };
  const openFlags = (direct: boolean) => {
    const reply = { reply: "created", attributes, handle: 1, direct } as const;
    const bytes = encodeReply({ ...request, caller: CALLER }, reply);
    return new DataView(bytes.buffer, bytes.byteOffset).getUint32(bytes.length - 8, true);
  };
  assert.deepEqual([openFlags(true), openFlags(false)], [1, 0], "FOPEN_DIRECT_IO");
});

Deno.test("directories, renames, times and virtual files work across mounts too", () => {
  const world = new World(3);
  const [one, two] = [world.program(1), world.program(2)];
  assert.ok(world.wait<unknown>((done) => one.mkdir("nodes", done)).ok);
  assert.ok(world.wait<unknown>((done) => one.mkdir("nodes/node1", done)).ok);
  assert.ok(world.wait<unknown>((done) => one.mkdir("local/lxc", done)).ok);
  assert.ok(world.wait((done) => one.writeFile("lxc/100.conf", encodeText("x"), done)).ok);
  world.desk.run(200);
  const list = world.wait<Uint8Array>((done) => two.readFile(".vmlist", done));
  assert.ok(list.ok);
  assert.equal(JSON.parse(decodeText(list.value) ?? "").ids["100"].node, "node1");
  const other = world.wait((done) => two.writeFile("nodes/node1/100.conf", encodeText("x"), done));
  assert.ok(other.ok, "no guest's file");
  assert.ok(world.wait((done) => two.rename("nodes/node1/100.conf", "x", done)).ok);
  const set = { mtime: 77 };
  assert.ok(world.wait<unknown>((done) => two.setattr("x", set, done)).ok);
  world.desk.run(200);
  const found = world.wait<{ mtime: number }>((done) => one.stat("x", done));
  assert.ok(found.ok && found.value.mtime === 77);
  assert.deepEqual(world.wait((done) => two.rename("x", "lxc/100.conf", done)), {
    ...{ ok: false, errno: "ENOENT" },
  });
});

Deno.test("a mount becomes read-only as soon as quorum is lost, and writable when it returns", () => {
  const world = new World(3);
  assert.ok(world.wait((done) => world.program(1).writeFile("f", encodeText("old"), done)).ok);
  world.cut(1, [2, 3]);
  world.view(2, [2, 3]);
  world.view(3, [2, 3]);
  world.desk.run(3000);
  const refused = world.wait((done) => world.program(1).writeFile("f", encodeText("new"), done));
  assert.deepEqual(refused, { ok: false, errno: "EROFS" });
  const local = world.wait<{ mode: number }>((done) => world.program(1).stat("f", done));
  assert.ok(local.ok && (local.value.mode & 0o222) === 0);
  const read = world.wait<Uint8Array>((done) => world.program(1).readFile("f", done));
  assert.ok(read.ok && decodeText(read.value) === "old");
  assert.ok(world.wait((done) => world.program(2).writeFile("f", encodeText("two"), done)).ok);
  world.heal();
  world.desk.run(3000);
  assert.equal(world.text(1, "f"), "two");
  assert.ok(world.wait((done) => world.program(1).writeFile("f", encodeText("back"), done)).ok);
});

Deno.test("during a network partition, a close fails within its time limit", () => {
  const world = new World(3);
  const leader = world.desk.leader()?.id ?? 0;
  const follower = [1, 2, 3].find((id) => id !== leader) ?? 0;
  for (const id of [follower, leader]) {
    let ended: Outcome<null> | null = null;
    const program = world.program(id);
    const opened = world.wait<{ node: number; handle: number }>((done) =>
      program.open(`f${id}`, { write: true, create: true, truncate: true }, done)
    );
    assert.ok(opened.ok);
    world.wait<number>((done) => program.write(opened.value, 0, encodeText("x"), done));
    for (const other of [1, 2, 3]) world.cut(other, [1, 2, 3].filter((each) => each !== other));
    world.view(id, [1, 2, 3]);
    program.close(opened.value, (outcome) => ended = outcome);
    world.desk.run(CALL_MS + 1);
    const outcome = ended as Outcome<null> | null;
    assert.ok(outcome !== null && !outcome.ok, `node ${id}`);
    assert.match(outcome.ok ? "" : outcome.errno, /^(ETIMEDOUT|EAGAIN)$/);
    world.heal();
    world.desk.until(() => world.desk.leader()?.core?.view().quorate === true);
  }
});

Deno.test("if the leader dies during a close, the next leader commits it exactly once", () => {
  const world = new World(3);
  const leader = world.desk.leader() ?? assert.fail();
  const id = world.desk.nodes.find((node) => node.id !== leader.id)?.id ?? 0;
  const append = { append: true };
  const put = (text: string) =>
    world.wait<null>((done) => world.put(id, append, { path: "log", text }, done));
  assert.ok(put("one\n").ok);
  let ended: Outcome<null> | null = null;
  world.put(id, append, { path: "log", text: "two\n" }, (outcome) => ended = outcome);
  world.desk.run(1);
  world.desk.crash(leader);
  world.desk.until(() => ended !== null, CALL_MS + 100);
  const outcome = ended as Outcome<null> | null;
  assert.ok(outcome?.ok, JSON.stringify(outcome));
  assert.equal(world.text(id, "log"), "one\ntwo\n");
});

Deno.test("a mount keeps working when its replica installs another node's tree", () => {
  const world = new World(3, 1, { ...CONFIG_LIMITS, tailBytes: 0, tailEntries: 4 });
  const { desk } = world;
  assert.ok(world.wait((done) => world.program(1).writeFile("f", encodeText("old"), done)).ok);
  desk.run(500);
  const away = [1, 2, 3].find((id) => id !== desk.leader()?.id) ?? 0;
  const others = [1, 2, 3].filter((id) => id !== away);
  const found = world.wait<{ node: number }>((done) => world.program(away).stat("f", done));
  assert.ok(found.ok);
  world.cut(away, others);
  desk.run(2000);
  const writer = world.program(others[0] ?? 0);
  for (let number = 0; number < 40; number++) {
    const text = encodeText(`new ${number}`);
    assert.ok(world.wait((done) => writer.writeFile("f", text, done)).ok);
  }
  world.kernel(away).notices.length = 0;
  world.heal();
  desk.until(() => world.text(away, "f") === "new 39");
  desk.until(() => desk.node(away).database.installs === 1);
  const told = world.kernel(away).notices.some((each) =>
    each.notice === "inode" && each.node === found.value.node
  );
  assert.ok(told, "the kernel forgets what it knew");
  assert.ok(world.wait((done) => world.program(away).writeFile("f", encodeText("x"), done)).ok);
});

Deno.test("a dead node's lock is free 120 s after its last renewal, and not before", () => {
  const world = new World(3);
  const [one, two] = [world.program(1), world.program(2)];
  const path = "priv/lock/storage-x";
  for (const each of ["priv", "priv/lock", path]) {
    assert.ok(world.wait<unknown>((done) => one.mkdir(each, done)).ok);
  }
  world.desk.run(60_000);
  assert.ok(world.wait<unknown>((done) => one.setattr(path, { mtime: "now" }, done)).ok);
  world.desk.run(200);
  const denied = world.wait<unknown>((done) => two.setattr(path, { mtime: "now" }, done));
  assert.deepEqual(denied, { ok: false, errno: "EACCES" });
  const wish = () => {
    assert.ok(world.wait<unknown>((done) => two.setattr(path, { mtime: 0 }, done)).ok);
    world.desk.run(200);
    return world.desk.node(2).core?.stat(path) !== null;
  };
  world.desk.run(LOCK_EXPIRY_MS - 1000);
  assert.ok(wish(), "it is there");
  world.desk.run(1000);
  assert.ok(!wish(), "it is gone");
  assert.ok(world.wait<unknown>((done) => two.mkdir(path, done)).ok);
});

/** Appends lines to one file from all nodes while nodes crash and messages are lost. */
function storm(seed: number): void {
  const world = new World(3, seed);
  const { desk } = world;
  const prng = new Prng(seed);
  const results = new Map<string, string>();
  let begun = 0;
  const write = (id: number): void => {
    const text = `${id}:${begun++}\n`;
    results.set(text, "died");
    world.put(
      id,
      { append: true },
      { path: "log", text },
      (outcome) => results.set(text, outcome.ok ? "ok" : outcome.errno),
    );
  };
  desk.loss = 0.05;
  for (let step = 0; step < 60; step++) {
    const id = prng.between(1, 3);
    const node = desk.node(id);
    if (node.core !== null) write(id);
    if (prng.chance(0.05) && desk.nodes.every((each) => each.core !== null)) {
      desk.crash(node);
      world.kernel(id).abort();
      desk.at(500, () => {
        desk.start(node);
        world.mount(id);
      });
    }
    if (prng.chance(0.1)) world.cut(id, [1, 2, 3].filter((each) => each !== id));
    if (prng.chance(0.2)) world.heal();
    desk.run(prng.between(1, 300));
  }
  desk.loss = 0;
  world.heal();
  desk.run(20_000);
  for (const each of desk.nodes) {
    assert.ok(each.core !== null);
    assert.equal(world.kernel(each.id).pending, 0, "every call is answered");
  }
  const log = world.text(1, "log") ?? "";
  assert.equal(world.text(2, "log"), log);
  assert.equal(world.text(3, "log"), log);
  const lines = log.split(/(?<=\n)/);
  for (const [text, result] of results) {
    const count = lines.filter((line) => line === text).length;
    if (result === "ok") assert.equal(count, 1, `${seed}: "${text}" was acknowledged`);
    else if (result === "EROFS" || result === "EAGAIN") {
      assert.equal(count, 0, `${seed}: "${text}" was refused with ${result}`);
    } else assert.ok(count <= 1, `${seed}: "${text}" is there ${count} times`);
  }
  assert.equal(lines.filter((line) => line !== "" && !results.has(line)).length, 0);
  assert.ok([...results.values()].filter((result) => result === "ok").length > 10);
}

Deno.test("loss, partitions and crashes: acknowledged writes appear once, refused writes never", () => {
  for (let seed = 1; seed <= runsOf(40); seed++) storm(seed);
});

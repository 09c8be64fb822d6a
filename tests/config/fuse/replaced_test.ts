/** A replica that was too far behind installs the complete tree, and its mount keeps working. */
import assert from "node:assert/strict";
import { OFFSET_MAX } from "../../../mod/config/wire/locks.ts";
import { Bench, CALL_MS, type Seat, word } from "./bench.ts";
import { CUT, READ, System, WRITE } from "./system.ts";

/** Two nodes; the first does not apply committed entries. */
function desk(): { bench: Bench; late: Seat; ahead: Seat; system: System } {
  const bench = new Bench(2);
  bench.elsewhere({ op: "create", path: "a" }, { op: "create", path: "user.cfg" });
  return { bench, late: bench.seat(1), ahead: bench.seat(2), system: new System(bench.seat(1)) };
}

Deno.test("pending, open and deleted files are reconciled when the tree is replaced", () => {
  const { bench, late, ahead, system } = desk();
  const pending = system.opened("new", CUT, true);
  system.write(pending, "mine");
  const gone = system.opened("a", { ...WRITE, read: true });
  const node = system.node("user.cfg");
  const before = JSON.parse(system.cat(".version"))["user.cfg"];
  bench.auto = false;
  const operations = [
    { op: "create", path: "new" },
    { op: "remove", path: "a" },
    { op: "remove", path: "user.cfg" },
  ] as const;
  for (const operation of operations) {
    const transaction = {
      ...{ request: bench.nextId(), base: 0, expect: [], operations: [operation] },
      ...{ author: "", reason: "", time: 1 },
    };
    bench.propose({ from: null, tag: "", transaction });
    bench.commit([ahead]);
  }
  late.notices.length = 0;
  late.adopt(ahead);
  assert.deepEqual(late.notices.filter((each) => each.notice === "inode" && each.node === node), [
    { notice: "inode", node },
  ]);
  bench.auto = true;
  assert.equal(system.close(pending), "ok");
  assert.equal(late.text("new"), "mine", "it is the file that another node created");
  assert.equal(system.read(gone), "ESTALE");
  assert.equal(system.write(gone, "x"), "ok");
  assert.equal(system.close(gone), "ESTALE", "what was written to it is nowhere");
  assert.equal(system.stat("a"), "ENOENT");
  assert.ok(JSON.parse(system.cat(".version"))["user.cfg"] > before, "the counter rose");
  assert.equal(system.open("user.cfg", READ), "ENOENT");
});

Deno.test("a conflict ends the commit even if its entry is never applied locally", () => {
  const { bench, late, ahead, system } = desk();
  const fd = system.opened("a", WRITE);
  system.write(fd, "x");
  bench.auto = false;
  const flush = late.ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  bench.refuse("config.version-mismatch");
  late.adopt(ahead);
  assert.equal(late.answers.get(flush), undefined);
  bench.pass(CALL_MS);
  assert.equal(word(late.answers.get(flush)), "ETIMEDOUT");
  bench.auto = true;
  assert.equal(system.fsync(fd), "ok", "the next one tries anew");
  assert.equal(late.mount.deadline(), Infinity);
});

Deno.test("a commit contained in the installed tree completes, and its file's locks are released", () => {
  const { bench, late, ahead, system } = desk();
  const fd = system.opened("a", WRITE);
  const range = { kind: "write", start: 0n, end: OFFSET_MAX, pid: 7 } as const;
  const lock = { call: "setlk", handle: fd.handle, owner: 5n, flock: true, wait: true } as const;
  assert.equal(word(late.call(fd.node, { ...lock, range })), "ok");
  system.write(fd, "x");
  bench.auto = false;
  late.ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  const tag = bench.waiting[0]?.tag ?? "";
  bench.commit([ahead]);
  // The leader's answer, delivered after the time limit because this replica has not applied that
  // far yet.
  late.mount.onOutcome(tag, { ok: true, index: bench.index, crc32: 0 }, bench.now);
  bench.pass(CALL_MS);
  late.adopt(ahead);
  late.ask(fd.node, { call: "release", handle: fd.handle, flockOwner: 5n });
  bench.commitAll();
  assert.equal(late.text("a"), "x");
  assert.equal(ahead.replica.locks.count(late.id), 0);
});

Deno.test("a file moved in the meantime is found at its new path, and not at its old one", () => {
  const { bench, late, ahead, system } = desk();
  bench.elsewhere({ op: "mkdir", path: "here" }, { op: "mkdir", path: "there" });
  bench.elsewhere({ op: "rename", path: "a", to: "here/a" });
  const directory = system.node("here");
  system.node("here/a");
  // The kernel caches that the name does not exist.
  assert.equal(system.stat("there/a"), "ENOENT");
  const operations = [{ op: "rename", path: "here/a", to: "there/a" }] as const;
  const request = bench.nextId();
  const rest = { base: 0, expect: [], author: "", reason: "", time: 1 };
  bench.propose({ from: null, tag: "", transaction: { request, operations, ...rest } });
  bench.commit([ahead]);
  late.notices.length = 0;
  late.adopt(ahead);
  assert.deepEqual(late.notices.filter(({ notice }) => notice === "entry"), [
    { notice: "entry", directory, name: "a" },
    { notice: "entry", directory: system.node("there"), name: "a" },
  ]);
});

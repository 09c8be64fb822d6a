/** The kernel's cache is invalidated as soon as it becomes stale. */
import assert from "node:assert/strict";
import { SWEEP_MAX } from "../../../../mod/config/fuse/limits.ts";
import type { FuseNotice } from "../../../../mod/config/fuse/protocol/requests.ts";
import { Bench, CALL_MS, type Seat, word } from "../bench.ts";
import { CUT, System, WRITE } from "../system.ts";

function desk(): { bench: Bench; seat: Seat; system: System; other: System } {
  const bench = new Bench(2);
  const seat = bench.first;
  return { bench, seat, system: new System(seat), other: new System(bench.seat(2)) };
}

function told(seat: Seat): FuseNotice[] {
  return seat.notices.splice(0);
}

Deno.test("names and attributes are cached for long, and invalidated when another node changes them", () => {
  const { seat, system, other } = desk();
  const absent = seat.call(1, { call: "lookup", name: "f" });
  assert.ok(absent.reply === "absent" && absent.validMs > 10_000);
  other.put("f", "x");
  assert.deepEqual(told(seat), [{ notice: "entry", directory: 1, name: "f" }]);
  const found = system.stat("f");
  assert.ok(typeof found !== "string" && found.validMs > 10_000);
  other.put("f", "y");
  assert.deepEqual(told(seat), [{ notice: "inode", node: found.node }]);
  other.unlink("f");
  const gone = { notice: "delete", directory: 1, child: found.node, name: "f" };
  assert.deepEqual(told(seat), [gone]);
});

Deno.test("a remote rename invalidates both names, but not the inode that it replaced", () => {
  const { seat, system, other } = desk();
  other.put("a", "x");
  other.put("b", "y");
  const [a, b] = [system.node("a"), system.node("b")];
  told(seat);
  other.rename("a", "b");
  const notices = told(seat);
  assert.deepEqual(
    new Set(notices.map((each) => JSON.stringify(each))),
    new Set([
      JSON.stringify({ notice: "entry", directory: 1, name: "a" }),
      JSON.stringify({ notice: "entry", directory: 1, name: "b" }),
      JSON.stringify({ notice: "inode", node: a }),
    ]),
  );
  assert.notEqual(a, b);
});

Deno.test("the kernel gets no notices about entries that it never looked up", () => {
  const { bench, seat, other } = desk();
  bench.elsewhere({ op: "mkdir", path: "d" });
  told(seat);
  other.put("d/f", "x");
  other.put("d/f", "y");
  other.unlink("d/f");
  assert.deepEqual(told(seat), []);
});

Deno.test("the kernel gets no notices about inodes that it has forgotten", () => {
  const { seat, system, other } = desk();
  other.put("f", "x");
  const node = system.node("f");
  system.node("f");
  told(seat);
  seat.ask(node, { call: "forget", forgets: [{ node, count: 1 }] });
  other.put("f", "y");
  assert.deepEqual(told(seat), [{ notice: "inode", node }]);
  seat.ask(node, { call: "forget", forgets: [{ node, count: 1 }] });
  other.put("f", "z");
  assert.deepEqual(told(seat), []);
});

Deno.test("the kernel learns of its own changes from the reply or from its own writes", () => {
  const { seat, system } = desk();
  system.mkdir("d");
  const node = system.node("d");
  told(seat);
  system.rename("d", "e");
  assert.deepEqual(told(seat), [{ notice: "inode", node }], "its mode may be another one there");
  system.rmdir("e");
  assert.deepEqual(told(seat), []);
  for (const text of ["x", "longer"]) {
    const fd = system.opened("f", CUT, true);
    system.write(fd, text);
    const found = system.stat("f");
    assert.ok(
      typeof found !== "string" && found.validMs === 0,
      "nothing holds that is not committed",
    );
    system.close(fd);
    assert.deepEqual(told(seat), []);
  }
  system.unlink("f");
  assert.deepEqual(told(seat), []);
});

Deno.test("a change applied after its caller got an error is announced like a remote change", () => {
  const { bench, seat } = desk();
  bench.auto = false;
  const unique = seat.ask(1, { call: "mkdir", name: "d", mode: 0 });
  seat.ask(1, { call: "interrupt", target: unique });
  bench.pass(CALL_MS);
  bench.commit();
  assert.deepEqual(told(seat), [{ notice: "entry", directory: 1, name: "d" }]);
});

Deno.test("a notice for a directory that the kernel has locked is sent only after our reply", () => {
  const { bench, seat, other } = desk();
  bench.auto = false;
  const mkdir = seat.ask(1, { call: "mkdir", name: "d", mode: 0 });
  const theirs = bench.seat(2).ask(1, { call: "mkdir", name: "e", mode: 0 });
  bench.waiting.reverse();
  bench.commit();
  assert.equal(word(bench.seat(2).answers.get(theirs)), "ok");
  assert.deepEqual(told(seat), [], "the kernel waits for our answer with the directory locked");
  bench.commit();
  assert.equal(word(seat.answers.get(mkdir)), "ok");
  assert.deepEqual(told(seat), [{ notice: "entry", directory: 1, name: "e" }]);
  assert.ok(typeof other.stat("e") !== "string");
});

Deno.test("gaining or losing quorum invalidates the attributes of all known inodes", () => {
  const { bench, seat, system } = desk();
  const names = Array.from({ length: SWEEP_MAX + 10 }, (_, at) => `f${at}`);
  bench.elsewhere(...names.map((path) => ({ op: "create", path }) as const));
  const nodes = names.map((name) => system.node(name));
  told(seat);
  seat.setFrozen(true);
  const first = told(seat);
  const links = [8, 9, 10, 11].map((node) => ({ notice: "inode", node }));
  assert.ok(first.length <= SWEEP_MAX, "so many in one step");
  assert.equal(seat.mount.deadline(), bench.now, "and the rest at once");
  bench.pass(0);
  const all = [...first, ...told(seat)].flatMap((each) => each.notice === "inode" ? each.node : []);
  assert.deepEqual(new Set(all), new Set(nodes));
  assert.equal(seat.mount.deadline(), Infinity);
  for (const name of ["openvz", "local", "lxc", "qemu-server"]) system.node(name);
  seat.setFrozen(false);
  assert.deepEqual(told(seat).slice(0, 4), links, "links first: programs ask them");
});

Deno.test("a discarded draft leaves no cached pages or size behind", () => {
  const { bench, seat, system } = desk();
  system.put("f", "old");
  told(seat);
  const fd = system.opened("f", WRITE);
  system.write(fd, "longer than it was");
  bench.auto = false;
  const flush = seat.ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  bench.refuse("config.no-quorum");
  assert.equal(word(seat.answers.get(flush)), "EROFS");
  system.release(fd);
  assert.deepEqual(told(seat), [{ notice: "inode", node: fd.node }]);
  const found = system.stat("f");
  assert.ok(typeof found !== "string" && found.size === 3);
});

/** Everything from open to close is one transaction, applied completely or not at all. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { EXTENTS_MAX, RANGES_MAX, RETRIES_MAX } from "../../../mod/config/fuse/limits.ts";
import { FILE_BYTES_MAX } from "../../../mod/config/wire/messages.ts";
import { transactionFault } from "../../../mod/config/wire/validate.ts";
import { Bench, CALL_MS, type Seat, word } from "./bench.ts";
import { flush } from "./desk.ts";
import { CUT, READ, System, WRITE } from "./system.ts";

/** One node with a file `f` that contains `old`. */
function desk(): { bench: Bench; system: System; seat: Seat } {
  const bench = new Bench();
  bench.elsewhere({ op: "create", path: "f" }, {
    ...{ op: "write", path: "f", offset: 0, data: new TextEncoder().encode("old") },
  });
  return { bench, system: new System(bench.first), seat: bench.first };
}

Deno.test("writes to a file form one transaction, committed on close", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "new");
  system.write(fd, "er", 3);
  assert.equal(seat.text("f"), "old", "nothing is committed before the close");
  assert.equal(bench.log.length, 1);
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("f"), "newer");
  assert.equal(bench.log.length, 2, "truncate and both writes are one transaction");
  assert.deepEqual(bench.log[1]?.transaction.operations.map((each) => each.op), [
    "truncate",
    "write",
  ]);
});

Deno.test("close returns only once the transaction is applied", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", WRITE);
  system.write(fd, "N");
  bench.auto = false;
  const flush = seat.ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  assert.equal(seat.answers.get(flush), undefined);
  bench.commit();
  assert.equal(word(seat.answers.get(flush)), "ok");
  assert.equal(seat.text("f"), "Nld");
});

Deno.test("a child that only inherited the descriptor does not commit its parent's writes", () => {
  const { system, seat, bench } = desk();
  const [parent, child] = [1n, 2n];
  const { node, handle } = system.opened("f", WRITE);
  const write = (text: string, offset: number, owner: bigint) => {
    const data = new TextEncoder().encode(text);
    assert.equal(word(seat.call(node, { call: "write", handle, offset, data, owner })), "ok");
  };
  const close = (owner: bigint) => word(seat.call(node, { call: "flush", handle, owner }));
  const set = { size: 0 };
  assert.equal(
    seat.call(node, { call: "setattr", handle, set, owner: parent }).reply,
    "attributes",
  );
  assert.equal(close(child), "ok", "execve(2) closes it");
  write("half", 0, parent);
  assert.equal(close(child), "ok");
  assert.equal(seat.text("f"), "old", "nobody sees half of it");
  write(" and half", 4, parent);
  assert.equal(close(parent), "ok");
  assert.equal(seat.text("f"), "half and half");
  assert.equal(bench.log.length, 2);
  write("HALF", 0, parent);
  write("HALF", 9, child);
  assert.equal(close(child), "ok");
  assert.equal(seat.text("f"), "HALF and HALF", "who wrote some of it commits it");
});

Deno.test("a program can read a temporary file that was written before it started", () => {
  const { system, seat } = desk();
  const { node, handle } = system.opened("tmp.1", { ...WRITE, exclusive: true }, true);
  const data = new TextEncoder().encode("for the child");
  seat.call(node, { call: "write", handle, offset: 0, data, owner: 1n });
  assert.equal(word(seat.call(node, { call: "flush", handle, owner: 2n })), "ok");
  assert.equal(system.cat("tmp.1"), "for the child");
});

Deno.test("the writer sees its own writes; others see the old content until the commit", () => {
  const { system, bench } = desk();
  const reader = system.opened("f", READ);
  const fd = system.opened("f", { ...CUT, read: true });
  assert.equal(system.read(fd), "");
  assert.equal(system.read(reader), "old", "nobody sees the file empty");
  system.write(fd, "a longer text");
  assert.equal(system.read(fd), "a longer text");
  assert.equal(system.read(reader), "old");
  assert.equal(system.cat("f"), "old");
  const seen = system.stat("f");
  assert.ok(typeof seen !== "string" && seen.size === 13 && seen.validMs === 0);
  const through = system.fstat(reader);
  assert.ok(typeof through !== "string" && through.size === 3, "each handle has its own view");
  system.close(fd);
  assert.equal(system.read(reader), "a longer text");
  assert.equal(bench.log.length, 2);
});

Deno.test("a sequential reader reads one version to the end, and the next one from the start", () => {
  const { bench, system } = desk();
  const replace = (text: string) =>
    bench.elsewhere({ op: "truncate", path: "f", size: 0 }, {
      ...{ op: "write", path: "f", offset: 0, data: new TextEncoder().encode(text) },
    });
  const fd = system.opened("f", READ);
  assert.equal(system.read(fd, 0, 2), "ol");
  replace("a longer one");
  const through = system.fstat(fd);
  assert.ok(typeof through !== "string" && through.size === 3);
  assert.equal(system.read(fd, 2, 9), "d");
  assert.equal(system.read(fd, 3, 9), "", "the end is the end");
  assert.equal(system.read(fd, 3, 9), "onger one", "who waits for more (tail -f) gets it");
  replace("short");
  assert.equal(system.read(fd, 12, 9), "");
  assert.equal(system.read(fd, 0, 9), "short");
  replace("again, long");
  assert.equal(system.read(fd, 7, 4), "long", "another place is another read");
});

Deno.test("a new file is visible locally at once, and on other nodes only when complete", () => {
  const bench = new Bench(2);
  const [here, there] = [new System(bench.seat(1)), new System(bench.seat(2))];
  const fd = here.opened("new", CUT, true);
  here.write(fd, "content");
  assert.deepEqual(here.list("")?.slice(-1), ["new"]);
  assert.equal(here.cat("new"), "content");
  assert.equal(there.stat("new"), "ENOENT");
  assert.equal(here.close(fd), "ok");
  assert.equal(there.cat("new"), "content");
  assert.equal(bench.log.length, 1, "created and written in one transaction");
});

Deno.test("a file keeps its inode number after a commit, until the kernel forgets it", () => {
  const bench = new Bench();
  const [system, seat] = [new System(bench.first), bench.first];
  const fd = system.opened("new", CUT, true);
  system.write(fd, "x");
  system.close(fd);
  const row = seat.replica.tree.find("new");
  assert.ok(row !== null && row.ino !== fd.node);
  assert.equal(system.node("new"), fd.node);
  const forgets = [{ node: fd.node, count: 2 }];
  seat.ask(fd.node, { call: "forget", forgets });
  assert.equal(system.node("new"), row.ino);
});

Deno.test("O_EXCL creates a file cluster-wide immediately, and only one caller succeeds", () => {
  const bench = new Bench(2);
  const flags = { ...WRITE, exclusive: true };
  const call = { call: "create", name: "lock", flags, mode: 0 } as const;
  bench.auto = false;
  const first = bench.seat(1).ask(1, call);
  const second = bench.seat(2).ask(1, call);
  assert.equal(bench.seat(1).answers.get(first), undefined);
  bench.commitAll();
  assert.equal(bench.seat(1).answers.get(first)?.reply, "created");
  assert.equal(word(bench.seat(2).answers.get(second)), "EEXIST");
});

Deno.test("a shell redirection never exposes an empty file: open, dup2, close, write", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  assert.equal(system.flush(fd), "ok", "the first descriptor is closed before anything is written");
  assert.equal(seat.text("f"), "old");
  system.write(fd, "text");
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("f"), "text");
  assert.equal(bench.log.length, 2);
});

Deno.test("a file that was only truncated or created is committed on the last close", () => {
  const { system, seat } = desk();
  const emptied = system.opened("f", CUT);
  assert.equal(system.close(emptied), "ok");
  assert.equal(seat.text("f"), "");
  const created = system.opened("new", WRITE, true);
  assert.equal(system.close(created), "ok");
  assert.equal(seat.text("new"), "");
  const synced = system.opened("more", WRITE, true);
  assert.equal(system.fsync(synced), "ok");
  assert.equal(seat.text("more"), "", "fsync does not wait for the close");
});

Deno.test("closing a file that was only truncated fails without quorum", () => {
  const { system, seat } = desk();
  const fd = system.opened("f", CUT);
  seat.setFrozen(true);
  assert.equal(system.flush(fd), "EROFS");
});

Deno.test("fsync commits the data written so far, and close commits the rest", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "one");
  assert.equal(system.fsync(fd), "ok");
  assert.equal(seat.text("f"), "one");
  assert.equal(system.flush(fd), "ok", "nothing is left to do");
  assert.equal(bench.log.length, 2);
  system.write(fd, "two", 3);
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("f"), "onetwo");
});

Deno.test("a write with O_SYNC is committed by the time it returns, or never", () => {
  const { bench, system, seat } = desk();
  const { node, handle } = system.opened("f", { ...WRITE, append: true });
  const write = (text: string) => {
    const data = new TextEncoder().encode(text);
    return seat.ask(node, { call: "write", handle, offset: 0, data, sync: true });
  };
  bench.auto = false;
  const first = write("er");
  assert.equal(seat.answers.get(first), undefined);
  bench.commit();
  assert.equal(word(seat.answers.get(first)), "ok");
  assert.equal(seat.text("f"), "older");
  bench.reachable = false;
  const second = write("!");
  bench.pass(CALL_MS);
  assert.equal(word(seat.answers.get(second)), "EAGAIN");
  bench.reachable = true;
  assert.equal(word(seat.answers.get(write("!"))), "EAGAIN", "it would be there twice");
  assert.equal(system.close({ node, handle }), "EAGAIN");
  bench.commitAll();
  assert.equal(seat.text("f"), "older");
});

Deno.test("data written during a commit goes into the next commit", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", { ...CUT, read: true });
  system.write(fd, "one");
  bench.auto = false;
  const sync = seat.ask(fd.node, { call: "fsync", handle: fd.handle });
  system.write(fd, "two", 3);
  assert.equal(system.read(fd), "onetwo");
  const flush = seat.ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  bench.commit();
  assert.equal(word(seat.answers.get(sync)), "ok");
  assert.equal(seat.answers.get(flush), undefined);
  assert.equal(seat.text("f"), "one");
  bench.commit();
  assert.equal(word(seat.answers.get(flush)), "ok");
  assert.equal(seat.text("f"), "onetwo");
});

Deno.test("if another writer commits first, the draft is applied on top of the newer version", () => {
  const bench = new Bench(2);
  const [here, there] = [new System(bench.seat(1)), new System(bench.seat(2))];
  here.put("f", "0123456789");
  const fd = here.opened("f", WRITE);
  here.write(fd, "AB", 0);
  bench.auto = false;
  const flush = bench.seat(1).ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  bench.auto = true;
  bench.elsewhere({ op: "write", path: "f", offset: 8, data: new TextEncoder().encode("YZ") });
  bench.commitAll();
  assert.equal(word(bench.seat(1).answers.get(flush)), "ok");
  assert.equal(there.cat("f"), "AB234567YZ");
  const codes = bench.log.map((each) => each.transaction.request);
  assert.equal(new Set(codes).size, codes.length, "a new try is a new request");
});

Deno.test("concurrent appends from two nodes are all kept", () => {
  const bench = new Bench(2);
  const [here, there] = [new System(bench.seat(1)), new System(bench.seat(2))];
  here.put("log", "0\n");
  const append = { ...WRITE, append: true };
  const fds = [here.opened("log", append), there.opened("log", append)] as const;
  here.write(fds[0], "here\n", 2);
  there.write(fds[1], "there\n", 2);
  bench.auto = false;
  for (const [at, fd] of fds.entries()) {
    bench.seat(at + 1).ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  }
  bench.auto = true;
  bench.commitAll();
  assert.equal(here.cat("log"), "0\nhere\nthere\n");
});

Deno.test("a continuous appender does not starve other writers on its node", () => {
  const { bench, system, seat } = desk();
  const append = { ...WRITE, append: true };
  const close = (text: string) => {
    const fd = system.opened("f", append);
    system.write(fd, text);
    return seat.ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  };
  bench.auto = false;
  let busy = close("+");
  const other = close("other");
  for (let tries = 0; seat.answers.get(other) === undefined; tries++) {
    assert.ok(tries < 100, "its turn comes");
    bench.commit();
    // It was answered, and writes again before anything else is committed.
    if (seat.answers.get(busy) !== undefined) busy = close("+");
  }
  assert.equal(word(seat.answers.get(other)), "ok");
  assert.equal(seat.text("f"), "old+other");
});

Deno.test("thousands of requests can be queued on a file that is then removed", () => {
  const { bench, system, seat } = desk();
  const open = Array.from({ length: 4000 }, () => system.opened("f", CUT));
  bench.auto = false;
  const asked = open.map(({ node, handle }) =>
    seat.ask(node, { call: "release", handle, flockOwner: null })
  );
  bench.elsewhere({ op: "remove", path: "f" });
  bench.commitAll();
  assert.ok(asked.every((each) => word(seat.answers.get(each)) === "ok"));
  assert.equal(bench.waiting.length, 0);
});

Deno.test("a writer that always loses the race eventually gives up if the leader does not support patches", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", WRITE);
  system.write(fd, "x");
  [bench.auto, bench.patches] = [false, false];
  const flush = seat.ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  let tries = 0;
  for (; seat.answers.get(flush) === undefined; tries++) {
    assert.ok(tries < 100, "it gives up");
    bench.elsewhere({ op: "utime", path: "f", mtime: tries });
    bench.commit();
  }
  assert.equal(word(seat.answers.get(flush)), "EAGAIN");
  assert.equal(tries, 1 + RETRIES_MAX);
  assert.equal(seat.text("f"), "old");
});

Deno.test("if two nodes create the same name, the second writes to the first one's file", () => {
  const bench = new Bench(2);
  const [here, there] = [new System(bench.seat(1)), new System(bench.seat(2))];
  const fds = [here.opened("f", CUT, true), there.opened("f", CUT, true)] as const;
  here.write(fds[0], "a longer text");
  there.write(fds[1], "short");
  assert.equal(here.close(fds[0]), "ok");
  assert.equal(there.read(fds[1]), "short");
  assert.equal(there.close(fds[1]), "ok");
  assert.equal(here.cat("f"), "short", "O_TRUNC holds for the file that came to be");
});

Deno.test("truncate(2) is a separate transaction, and also truncates others' uncommitted writes", () => {
  const { bench, system, seat } = desk();
  assert.equal(system.truncate("f", 1), "ok");
  assert.equal(seat.text("f"), "o");
  assert.equal(system.truncate("f", 3), "ok");
  assert.equal(seat.text("f"), "o\0\0");
  const fd = system.opened("f", WRITE);
  system.write(fd, "0123456789");
  assert.equal(system.truncate("f", 2), "ok");
  assert.equal(seat.text("f"), "o\0", "it does not wait for the close of another");
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("f"), "01", "and what came before it is cut");
  assert.equal(bench.log.length, 5);
});

Deno.test("ftruncate(2) is committed together with the writes through its handle", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", WRITE);
  const set = { size: 1 };
  const reply = seat.call(fd.node, { call: "setattr", handle: fd.handle, set });
  assert.ok(reply.reply === "attributes" && reply.attributes.size === 1);
  assert.equal(seat.text("f"), "old");
  system.write(fd, "x", 2);
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("f"), "o\0x");
  assert.equal(bench.log.length, 2);
});

Deno.test("ftruncate(2) and fallocate(2) extend what O_TRUNC emptied, not the old content", () => {
  for (const call of ["setattr", "fallocate"] as const) {
    const { system, seat } = desk();
    const emptied = system.opened("f", CUT);
    const { node, handle } = system.opened("f", WRITE);
    const reply = seat.call(
      node,
      call === "setattr"
        ? { call, handle, set: { size: 2 } }
        : { call, handle, offset: 0, length: 2, mode: 0 },
    );
    assert.notEqual(reply.reply, "error");
    assert.equal(system.close({ node, handle }), "ok");
    assert.equal(system.close(emptied), "ok");
    assert.equal(seat.text("f"), "\0\0");
  }
});

Deno.test("many changes to a large file fit into one transaction, however long its path is", () => {
  const { bench, system, seat } = desk();
  const names = Array.from({ length: 8 }, () => "n".repeat(250));
  const paths = names.map((_, at) => names.slice(0, at + 1).join("/"));
  const path = paths.pop() ?? assert.fail();
  for (const each of paths) assert.equal(system.mkdir(each), "ok");
  assert.equal(system.put(path, new Uint8Array(FILE_BYTES_MAX)), "ok");
  const fd = system.opened(path, WRITE);
  const data = new Uint8Array(4000).fill(65);
  for (let at = 0; at < 256; at++) system.write(fd, data, at * 4096);
  assert.equal(system.close(fd), "ok");
  const { transaction } = bench.log.at(-1) ?? assert.fail();
  assert.equal(transactionFault(transaction), null);
  assert.equal(seat.replica.tree.find(path)?.data.filter((byte) => byte === 65).length, 1_024_000);
});

Deno.test("no number of scattered writes undoes what another node committed in the meantime", () => {
  for (const count of [EXTENTS_MAX, EXTENTS_MAX + 1]) {
    for (const isLate of [false, true]) {
      const { bench, system, seat } = desk();
      const size = 3 * count;
      assert.equal(system.put("f", ".".repeat(size)), "ok");
      const fd = system.opened("f", WRITE);
      for (let at = 0; at < count; at++) assert.equal(system.write(fd, "w", 3 * at), "ok");
      bench.auto = !isLate;
      const closing = isLate ? flush(seat, fd) : null;
      bench.elsewhere(
        { op: "write", path: "f", offset: 1, data: encodeText("o") },
        { op: "write", path: "f", offset: size, data: encodeText("end") },
      );
      bench.commitAll();
      if (closing === null) assert.equal(system.close(fd), "ok");
      else assert.equal(word(seat.answers.get(closing)), "ok");
      assert.equal(seat.text("f"), `wo.${"w..".repeat(count - 1)}end`);
      const { transaction } = bench.log.at(-1) ?? assert.fail();
      assert.ok(transaction.operations.length <= EXTENTS_MAX);
    }
  }
});

Deno.test("a write that leaves too many separate ranges is refused, and nothing is committed", () => {
  const { system, seat } = desk();
  const fd = system.opened("f", WRITE);
  for (let at = 0; at < RANGES_MAX; at++) assert.equal(system.write(fd, "w", 2 * at), "ok");
  assert.equal(system.write(fd, "w", 2 * RANGES_MAX), "EAGAIN");
  assert.equal(system.close(fd), "EAGAIN");
  assert.equal(seat.text("f"), "old");
});

Deno.test("a time set on a file that is being written is part of its transaction", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("copy", CUT, true);
  system.write(fd, "x");
  assert.equal(system.utime("copy", 12_345), "ok");
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.replica.tree.find("copy")?.mtime, 12_345);
  assert.equal(bench.log.length, 2);
  assert.equal(system.utime("copy", 777), "ok");
  assert.equal(seat.replica.tree.find("copy")?.mtime, 777);
  assert.equal(bench.log.length, 3);
});

Deno.test("a handle that is released without a flush is still committed", () => {
  const { system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "sent away");
  system.release(fd);
  assert.equal(seat.text("f"), "sent away");
});

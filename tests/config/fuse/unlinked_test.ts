/** Files that are renamed, replaced or unlinked while a program writes to them. */
import assert from "node:assert/strict";
import { ORPHAN_BYTES_MAX } from "../../../mod/config/fuse/limits.ts";
import { FILE_BYTES_MAX } from "../../../mod/config/wire/messages.ts";
import { Bench, type Seat, word } from "./bench.ts";
import { CUT, READ, System, WRITE } from "./system.ts";

const FLUSH = { call: "flush", owner: 1n } as const;

/** One node with a file `f` that contains `old`. */
function desk(): { bench: Bench; system: System; seat: Seat } {
  const bench = new Bench();
  bench.elsewhere({ op: "create", path: "f" }, {
    ...{ op: "write", path: "f", offset: 0, data: new TextEncoder().encode("old") },
  });
  return { bench, system: new System(bench.first), seat: bench.first };
}

Deno.test("writes follow the inode when an open file is renamed", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "new");
  bench.elsewhere({ op: "rename", path: "f", to: "g" });
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("g"), "new");
  assert.equal(seat.text("f"), null);
});

Deno.test("late writes to an unlinked file vanish without an error", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", { ...WRITE, read: true });
  system.write(fd, "N");
  assert.equal(system.unlink("f"), "ok");
  assert.equal(system.read(fd), "Nld", "who has it open goes on");
  const seen = system.fstat(fd);
  assert.ok(typeof seen !== "string" && seen.links === 0 && seen.size === 3);
  assert.equal(system.write(fd, "X", 1), "ok");
  const before = bench.log.length;
  assert.equal(system.close(fd), "ok");
  assert.equal(bench.log.length, before, "nothing is proposed");
  assert.equal(seat.text("f"), null);
  assert.equal(word(seat.call(fd.node, { call: "getattr", handle: null })), "ESTALE");
});

Deno.test("better: writing to a file that another node replaced fails with ESTALE", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "late");
  bench.elsewhere({ op: "create", path: "tmp" }, { op: "rename", path: "tmp", to: "f" });
  assert.equal(system.close(fd), "ESTALE");
  assert.equal(seat.text("f"), "", "the new file is untouched");
});

Deno.test("unlinking a pending file is purely local", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("new", { ...CUT, read: true }, true);
  system.write(fd, "x");
  assert.equal(system.unlink("new"), "ok");
  assert.equal(system.stat("new"), "ENOENT");
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("new"), null);
  assert.equal(bench.log.length, 1);
});

Deno.test("a pending file can be renamed before it is committed, even over an existing file", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("tmp", CUT, true);
  system.write(fd, "new");
  assert.equal(system.rename("tmp", "tmp2"), "ok");
  assert.equal(bench.log.length, 1, "no transaction is needed");
  assert.equal(system.stat("tmp"), "ENOENT");
  assert.equal(system.rename("tmp2", "f"), "ok");
  assert.equal(seat.text("f"), "new", "what was written so far replaced the old file");
  assert.equal(seat.text("tmp2"), null);
  system.write(fd, "er", 3);
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("f"), "newer");
});

Deno.test("a temporary file renamed over another file has its written content, and is not empty", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("tmp", { ...WRITE, exclusive: true }, true);
  system.write(fd, "new");
  assert.equal(seat.text("tmp"), "", "O_EXCL creates it at once");
  assert.equal(system.rename("tmp", "f"), "ok");
  assert.equal(seat.text("f"), "new", "although it is still open");
  system.write(fd, "er", 3);
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("f"), "newer");

  system.put("left", "left over");
  const again = system.opened("left", CUT);
  system.write(again, "newest");
  bench.auto = false;
  const rename = seat.ask(1, system.renameCall("left", "f"));
  bench.commit();
  system.write(again, "!", 6);
  bench.commit();
  assert.equal(word(seat.answers.get(rename)), "ok", "it does not wait for later writes");
  assert.equal(seat.text("f"), "newest");
});

Deno.test("a file that cannot be committed does not replace another one", () => {
  const { system, seat } = desk();
  const fd = system.opened("tmp", { ...WRITE, exclusive: true }, true);
  assert.equal(system.write(fd, "too long", FILE_BYTES_MAX), "EFBIG");
  assert.equal(system.rename("tmp", "f"), "EFBIG");
  assert.equal(seat.text("f"), "old");
  assert.equal(system.rename("tmp", "tmp2"), "ok", "a free name is no loss");
});

Deno.test("rename and unlink wait for a file's creation that is in progress", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("tmp", CUT, true);
  system.write(fd, "new");
  bench.auto = false;
  const flush = seat.ask(fd.node, { call: "flush", handle: fd.handle, owner: 1n });
  const rename = seat.ask(1, system.renameCall("tmp", "f"));
  assert.equal(bench.waiting.length, 1);
  bench.commit();
  assert.equal(word(seat.answers.get(flush)), "ok");
  assert.equal(seat.answers.get(rename), undefined);
  bench.commit();
  assert.equal(word(seat.answers.get(rename)), "ok");
  assert.equal(seat.text("f"), "new");

  const other = system.opened("other", CUT, true);
  system.write(other, "x");
  seat.ask(other.node, { call: "flush", handle: other.handle, owner: 1n });
  const unlink = seat.ask(1, { call: "unlink", name: "other" });
  bench.commitAll();
  assert.equal(word(seat.answers.get(unlink)), "ok");
  assert.equal(seat.text("other"), null);
});

Deno.test("rename and unlink of a file that may have been created wait until the outcome is known", () => {
  const { bench, system, seat } = desk();
  const doubtful = (path: string) => {
    const fd = system.opened(path, CUT, true);
    system.write(fd, "new");
    bench.auto = false;
    seat.ask(fd.node, { ...FLUSH, handle: fd.handle });
    bench.refuse("config.unknown-outcome");
    bench.auto = true;
    return fd;
  };
  const renamed = doubtful("tmp");
  assert.equal(system.rename("tmp", "tmp2"), "ok");
  assert.equal(system.close(renamed), "ok");
  assert.deepEqual([seat.text("tmp"), seat.text("tmp2")], [null, "new"]);
  const removed = doubtful("tmp");
  assert.equal(system.unlink("tmp"), "ok");
  assert.equal(system.close(removed), "ok");
  assert.equal(seat.text("tmp"), null);
  doubtful("tmp");
  bench.auto = false;
  const unlink = seat.ask(1, { call: "unlink", name: "tmp" });
  bench.refuse("config.no-quorum");
  assert.equal(word(seat.answers.get(unlink)), "ETIMEDOUT", "it is still not known");
});

Deno.test("renaming a file over a pending one unlinks the pending file and discards its writes", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("new", CUT, true);
  system.write(fd, "pending");
  assert.equal(system.rename("f", "new"), "ok");
  assert.equal(system.cat("new"), "old");
  assert.equal(system.close(fd), "ok");
  assert.equal(seat.text("new"), "old");

  const late = system.opened("late", CUT, true);
  system.write(late, "pending");
  bench.auto = false;
  const rename = seat.ask(1, system.renameCall("new", "late"));
  seat.ask(1, { call: "interrupt", target: rename });
  bench.commit();
  bench.auto = true;
  assert.equal(system.close(late), "ok");
  assert.equal(seat.text("late"), "old", "the same where nobody waits for the rename any more");
});

Deno.test("renaming a pending file over another one unlinks the target", () => {
  const { system, seat } = desk();
  const fds = [system.opened("a", CUT, true), system.opened("b", CUT, true)] as const;
  system.write(fds[0], "a");
  system.write(fds[1], "b");
  assert.equal(system.rename("a", "b"), "ok");
  assert.equal(system.close(fds[1]), "ok");
  assert.equal(seat.text("b"), null);
  assert.equal(system.close(fds[0]), "ok");
  assert.equal(seat.text("b"), "a");
});

Deno.test("a pending file that is open only for reading can be renamed over an existing file", () => {
  const { bench, system, seat } = desk();
  const creator = system.opened("new", CUT, true);
  const reader = system.opened("new", READ);
  bench.auto = false;
  system.release(creator);
  bench.refuse("config.unknown-outcome");
  bench.auto = true;
  assert.equal(system.rename("new", "f"), "ok");
  assert.equal(seat.text("f"), "");
  assert.equal(system.close(reader), "ok");
});

Deno.test("an unlinked file keeps its data for all open handles, even after fsync and close", () => {
  const { bench, system, seat } = desk();
  const [writer, other] = [system.opened("f", { ...CUT, read: true }), system.opened("f", READ)];
  assert.equal(system.unlink("f"), "ok");
  const before = bench.log.length;
  system.write(writer, "temporary");
  assert.equal(system.read(other), "temporary", "it is the same for all who have it open");
  assert.equal(system.fsync(writer), "ok");
  assert.equal(system.read(writer), "temporary");
  // A child that inherited the descriptor writes more, and exits.
  system.write(writer, "!", 9);
  assert.equal(word(seat.call(writer.node, { ...FLUSH, handle: writer.handle })), "ok");
  assert.equal(system.read(writer), "temporary!");
  const seen = system.fstat(other);
  assert.ok(typeof seen !== "string" && seen.size === 10);
  system.close(writer);
  assert.equal(system.read(other), "temporary!");
  system.close(other);
  assert.equal(bench.log.length, before, "nobody else hears of it");
});

Deno.test("an unlinked file that was never committed also works as a temporary file", () => {
  const { system } = desk();
  const fd = system.opened("new", { ...CUT, read: true }, true);
  assert.equal(system.unlink("new"), "ok");
  system.write(fd, "x");
  system.fsync(fd);
  assert.equal(system.read(fd), "x");
});

Deno.test("writes to unlinked files are bounded, and the program gets an error", () => {
  const { system } = desk();
  const whole = new Uint8Array(FILE_BYTES_MAX);
  const answers = new Set<string>();
  for (let at = 0; at <= ORPHAN_BYTES_MAX / FILE_BYTES_MAX; at++) {
    const fd = system.opened(`f${at}`, { ...CUT, read: true }, true);
    assert.equal(system.unlink(`f${at}`), "ok");
    system.write(fd, whole);
    answers.add(system.fsync(fd));
  }
  assert.deepEqual([...answers], ["ok", "ENOSPC"]);
});

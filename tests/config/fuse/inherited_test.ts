/** Processes share one open file: each close reports truthfully whether the data was committed. */
import assert from "node:assert/strict";
import { FILE_BYTES_MAX } from "../../../mod/config/wire/messages.ts";
import { Bench, CALL_MS, type Seat, word } from "./bench.ts";
import { CUT, type Fd, System, WRITE } from "./system.ts";

const [PARENT, CHILD, OTHER] = [1n, 2n, 3n];

/**
 * One node, on which several processes have inherited one descriptor of a file `f` that contains
 * `old`.
 */
class Family {
  readonly bench = new Bench();
  readonly seat: Seat = this.bench.first;
  readonly #fd: Fd;

  constructor() {
    const data = new TextEncoder().encode("old");
    this.bench.elsewhere({ op: "create", path: "f" }, { op: "write", path: "f", offset: 0, data });
    this.#fd = new System(this.seat).opened("f", WRITE);
  }

  write(owner: bigint, text: string, offset = 0): string {
    const { node, handle } = this.#fd;
    const data = new TextEncoder().encode(text);
    return word(this.seat.call(node, { call: "write", handle, offset, data, owner }));
  }

  /** Returns the request's number, because a close may have to wait. */
  close(owner: bigint): number {
    const { node, handle } = this.#fd;
    return this.seat.ask(node, { call: "flush", handle, owner });
  }

  allocate(length: number): void {
    const { node, handle } = this.#fd;
    const call = { call: "fallocate", handle, offset: 0, length, mode: 0 } as const;
    assert.equal(word(this.seat.call(node, call)), "ok");
  }

  /** The last process has closed the descriptor. */
  release(): void {
    const { node, handle } = this.#fd;
    this.seat.call(node, { call: "release", handle, flockOwner: null });
  }

  answer(unique: number): string {
    return word(this.seat.answers.get(unique));
  }
}

Deno.test("data that an exiting child could not commit is committed by the next close", () => {
  const family = new Family();
  const { bench, seat } = family;
  family.write(CHILD, "new");
  bench.auto = bench.reachable = false;
  // A process that just exits does not see the result of its closes.
  const ending = family.close(CHILD);
  bench.pass(CALL_MS);
  assert.equal(family.answer(ending), "EAGAIN");
  bench.auto = bench.reachable = true;
  const closing = family.close(PARENT);
  bench.commitAll();
  assert.equal(family.answer(closing), "ok");
  assert.equal(seat.text("f"), "new");
});

Deno.test("close waits for the caller's in-flight writes, even if others keep writing", () => {
  const family = new Family();
  const { bench, seat } = family;
  family.write(PARENT, "N");
  family.write(CHILD, "E", 1);
  bench.auto = false;
  family.close(CHILD);
  family.write(OTHER, "W", 2);
  const closing = family.close(PARENT);
  assert.equal(seat.answers.get(closing), undefined, "nothing is committed yet");
  bench.commitAll();
  assert.equal(family.answer(closing), "ok");
  assert.equal(seat.text("f")?.slice(0, 2), "NE");
});

Deno.test("close reports an error if a child's refused write left the content incomplete", () => {
  const family = new Family();
  family.write(CHILD, "new");
  assert.equal(family.write(CHILD, "x", FILE_BYTES_MAX), "EFBIG");
  assert.equal(family.answer(family.close(PARENT)), "EFBIG");
});

Deno.test("the node logs data of an exited program that could not be committed", () => {
  const family = new Family();
  const { bench, seat } = family;
  family.write(PARENT, "new");
  bench.auto = bench.reachable = false;
  family.close(PARENT);
  bench.pass(CALL_MS);
  family.release();
  bench.auto = bench.reachable = true;
  bench.commitAll();
  assert.equal(seat.text("f"), "old");
  assert.deepEqual(seat.sayings, ["f was closed but not committed"]);
});

Deno.test("closing a file commits the caller's fallocate(2), even if others write to it", () => {
  const family = new Family();
  family.allocate(5);
  family.write(CHILD, "new");
  assert.equal(family.answer(family.close(PARENT)), "waits");
  family.bench.commitAll();
  assert.equal(family.seat.text("f"), "new\0\0");
});

for (const [name, created] of [["f", false], ["new", true]] as const) {
  Deno.test(`a child's writes through /dev/stdout are kept: the ${created ? "new" : "old"} file`, () => {
    const { bench, seat } = new Family();
    const system = new System(seat);
    const stdout = system.opened(name, CUT, created);
    const again = system.opened(name, CUT);
    system.write(again, "written");
    assert.equal(system.close(again), "ok");
    assert.equal(system.read(stdout), "written");
    const seen = system.stat(name);
    assert.equal(typeof seen === "string" ? seen : seen.size, 7);
    assert.equal(system.close(stdout), "ok");
    bench.commitAll();
    assert.equal(seat.text(name), "written");
  });
}

Deno.test("appends through /dev/stdout go to the file that O_TRUNC emptied", () => {
  const { bench, seat } = new Family();
  const system = new System(seat);
  const stdout = system.opened("f", CUT);
  for (const line of ["one\n", "two\n"]) {
    const again = system.opened("f", { ...WRITE, append: true });
    system.write(again, line);
    assert.equal(system.close(again), "ok");
  }
  assert.equal(system.close(stdout), "ok");
  bench.commitAll();
  assert.equal(seat.text("f"), "one\ntwo\n");
});

Deno.test("rewriting a file replaces all of it, even if another writer committed after the O_TRUNC", () => {
  const { seat } = new Family();
  const system = new System(seat);
  const [first, second] = [system.opened("f", CUT), system.opened("f", CUT)];
  system.write(second, "a longer text");
  assert.equal(system.close(second), "ok");
  system.write(first, "short");
  assert.equal(system.close(first), "ok");
  assert.equal(seat.text("f"), "short");
});

for (const how of ["ftruncate", "fallocate"] as const) {
  Deno.test(`${how}(2) changes the length of what was committed after O_TRUNC, not its content`, () => {
    const { seat } = new Family();
    const system = new System(seat);
    const [first, second] = [system.opened("f", CUT), system.opened("f", WRITE)];
    system.write(second, "hello");
    assert.equal(system.close(second), "ok");
    const { node, handle } = first;
    const reply = how === "ftruncate"
      ? seat.call(node, { call: "setattr", handle, set: { size: 8 } })
      : seat.call(node, { call: "fallocate", handle, offset: 0, length: 8, mode: 0 });
    assert.notEqual(reply.reply, "error");
    assert.equal(system.close(first), "ok");
    assert.equal(seat.text("f"), "hello\0\0\0");
  });
}

Deno.test("setting the time after O_TRUNC does not empty content that is committed later", () => {
  const { bench, seat } = new Family();
  const system = new System(seat);
  const stdout = system.opened("f", CUT);
  assert.equal(system.utime("f", 12_345), "ok");
  const again = system.opened("f", WRITE);
  system.write(again, "hello");
  assert.equal(system.close(again), "ok");
  assert.equal(seat.text("f"), "hello", "O_TRUNC came first");
  assert.equal(system.close(stdout), "ok");
  bench.commitAll();
  assert.equal(seat.text("f"), "hello");
});

Deno.test("truncate(2) supersedes O_TRUNC, which then does not empty content that is committed later", () => {
  const { bench, seat } = new Family();
  const system = new System(seat);
  const stdout = system.opened("f", CUT);
  assert.equal(system.truncate("f", 2), "ok");
  assert.equal(seat.text("f"), "\0\0");
  const again = system.opened("f", { ...WRITE, append: true });
  system.write(again, "hello");
  assert.equal(system.close(again), "ok");
  assert.equal(system.close(stdout), "ok");
  bench.commitAll();
  assert.equal(seat.text("f"), "\0\0hello");
});

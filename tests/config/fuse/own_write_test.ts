/**
 * A program reads what it wrote, through any of its descriptors; other programs read only complete
 * versions.
 */
import assert from "node:assert/strict";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { Bench, type Seat, word } from "./bench.ts";
import { CUT, type Fd, READ, System, WRITE } from "./system.ts";

const BOTH = { ...WRITE, read: true };

/** One process, identified by its lock owner. */
class Process {
  readonly #seat: Seat;
  readonly #owner: bigint;

  constructor(seat: Seat, owner: bigint) {
    this.#seat = seat;
    this.#owner = owner;
  }

  read({ node, handle }: Fd, offset: number, size: number): string | null {
    const call = { call: "read", handle, offset, size, owner: this.#owner } as const;
    const reply = this.#seat.call(node, call);
    return reply.reply === "data" ? decodeText(reply.data) : word(reply);
  }

  write({ node, handle }: Fd, offset: number, text: string): void {
    const data = encodeText(text);
    const call = { call: "write", handle, offset, data, owner: this.#owner } as const;
    assert.equal(word(this.#seat.call(node, call)), "ok");
  }
}

/** "f" contains two lines, and one node has two processes. */
function desk() {
  const bench = new Bench();
  const system = new System(bench.first);
  system.put("f", "old1\nold2\n");
  return { bench, system, me: new Process(bench.first, 1n), other: new Process(bench.first, 2n) };
}

Deno.test("a program that reads a line, overwrites the next and syncs then reads the new line", () => {
  const { system, me } = desk();
  const fd = system.opened("f", BOTH);
  assert.equal(me.read(fd, 0, 5), "old1\n");
  me.write(fd, 5, "new2\n");
  assert.equal(me.read(fd, 5, 5), "new2\n");
  assert.equal(system.fsync(fd), "ok");
  assert.equal(me.read(fd, 5, 5), "new2\n");
});

Deno.test("a process reads its own uncommitted writes through another descriptor", () => {
  const { system, me, other } = desk();
  const [writer, reader] = [system.opened("f", WRITE), system.opened("f", READ)];
  me.write(writer, 5, "new2\n");
  assert.equal(me.read(reader, 0, 99), "old1\nnew2\n");
  assert.equal(other.read(reader, 0, 99), "old1\nold2\n", "to others it is not there yet");
});

Deno.test("a process that keeps reading through another descriptor sees its own later commits", () => {
  const { system, me, other } = desk();
  const [mine, theirs] = [system.opened("f", READ), system.opened("f", READ)];
  assert.equal(me.read(mine, 0, 5), "old1\n");
  assert.equal(other.read(theirs, 0, 5), "old1\n");
  const writer = system.opened("f", WRITE);
  me.write(writer, 5, "new2\n");
  assert.equal(system.close(writer), "ok");
  assert.equal(me.read(mine, 5, 5), "new2\n");
  assert.equal(other.read(theirs, 5, 5), "old2\n", "who did not write it reads one version whole");
});

Deno.test("a new file written through two descriptors shows the writes of both", () => {
  const { system, me, other } = desk();
  const first = system.opened("new", { ...CUT, read: true }, true);
  me.write(first, 0, "begin");
  const second = system.opened("new", BOTH);
  other.write(second, 5, "ning");
  for (const fd of [first, second]) assert.equal(me.read(fd, 0, 99), "beginning");
  const seen = system.fstat(first);
  assert.ok(typeof seen !== "string" && seen.size === 9);
  assert.equal(system.close(first), "ok");
  assert.equal(system.close(second), "ok");
  assert.equal(system.cat("new"), "beginning");
});

Deno.test("fsync also commits writes made through the file's other descriptors", () => {
  const { system, me, other } = desk();
  const [writer, reader] = [system.opened("f", WRITE), system.opened("f", READ)];
  me.write(writer, 5, "new2\n");
  const theirs = system.opened("f", READ);
  assert.equal(other.read(theirs, 0, 99), "old1\nold2\n");
  assert.equal(system.fsync(reader), "ok");
  assert.equal(other.read(theirs, 0, 99), "old1\nnew2\n");
});

Deno.test("fsync on one descriptor does not commit a mere truncation through another", () => {
  const { system } = desk();
  const emptied = system.opened("f", CUT);
  assert.equal(system.fsync(system.opened("f", READ)), "ok");
  assert.equal(system.cat("f"), "old1\nold2\n");
  assert.equal(system.write(emptied, "new"), "ok");
  assert.equal(system.close(emptied), "ok");
  assert.equal(system.cat("f"), "new");
});

/**
 * Locks on descriptors that several programs or threads share, and writes while such locks are
 * released.
 */
import assert from "node:assert/strict";
import { encodeText } from "../../../../mod/base/codec/bytes.ts";
import { OFFSET_MAX } from "../../../../mod/config/wire/locks.ts";
import type { Caller, FuseCall } from "../../../../mod/config/fuse/protocol/requests.ts";
import { CALLS_MAX, OTHERS_LOCKS_MAX } from "../../../../mod/config/fuse/limits.ts";
import { Bench, CALL_MS, ROOT, type Seat, word } from "../bench.ts";
import { CUT, type Fd, System, WRITE } from "../system.ts";

const OWNER = 5n;

/** Sends a request about an open file, without waiting for the answer. */
function ask(seat: Seat, { node, handle }: Fd, call: object): number {
  return seat.ask(node, { handle, ...call } as FuseCall);
}

function lock(seat: Seat, fd: Fd, how: { owner?: bigint; flock: boolean; wait?: boolean }): number {
  const range = { kind: "write", start: 0n, end: OFFSET_MAX, pid: 7 };
  return ask(seat, fd, { call: "setlk", owner: OWNER, wait: true, range, ...how });
}

/** Two nodes with one file. */
function benchWith(path: string): Bench {
  const bench = new Bench(2);
  bench.elsewhere({ op: "create", path });
  return bench;
}

Deno.test("flock: a signal to a child does not cost its parent the lock on their shared open file", () => {
  const bench = benchWith("f");
  const [here, there] = [bench.seat(1), bench.seat(2)];
  const fd = new System(here).opened("f", WRITE);
  const other = new System(there).opened("f", WRITE);
  bench.auto = false;
  // Something else is pending, so that both requests go into the log together.
  lock(here, fd, { owner: 9n, flock: false });
  const child = lock(here, fd, { flock: true });
  const parent = lock(here, fd, { flock: true });
  bench.commit();
  here.ask(0, { call: "interrupt", target: child });
  bench.commitAll();
  assert.equal(word(here.answers.get(parent)), "ok");
  const asked = lock(there, other, { flock: true, wait: false });
  bench.commitAll();
  assert.equal(word(there.answers.get(asked)), "EAGAIN");
});

Deno.test("fcntl: the in-flight write of a timed-out close is not committed under the next lock", () => {
  const bench = benchWith("f");
  const [here, there] = [bench.seat(1), bench.seat(2)];
  const fd = new System(here).opened("f", CUT);
  const next = new System(there).opened("f", WRITE);
  lock(here, fd, { flock: false });
  bench.commitAll();
  new System(here).write(fd, "first");
  bench.auto = false;
  const closing = ask(here, fd, { call: "flush", owner: OWNER });
  bench.pass(CALL_MS);
  assert.equal(word(here.answers.get(closing)), "ETIMEDOUT");
  // The leader never received the write. It is sent again, and arrives after what was sent later.
  const late = bench.waiting.shift();
  assert.ok(late);
  const asked = lock(there, next, { flock: false });
  bench.commitAll();
  assert.equal(word(there.answers.get(asked)), "waits");
  bench.waiting.push(late);
  bench.commitAll();
  assert.equal(word(there.answers.get(asked)), "ok");
  assert.equal(there.text("f"), "first");
});

Deno.test("flock: a lock is released even if threads write continuously through one descriptor", () => {
  const bench = benchWith("f");
  const here = bench.first;
  const system = new System(here);
  const [fd, busy] = [system.opened("f", WRITE), system.opened("f", WRITE)];
  lock(here, fd, { flock: true });
  bench.commitAll();
  bench.auto = false;
  const write = () => {
    system.write(busy, "x");
    ask(here, busy, { call: "fsync" });
  };
  write();
  write();
  ask(here, fd, { call: "release", flockOwner: OWNER });
  for (let round = 0; round < 9; round++) {
    bench.commit();
    write();
  }
  assert.equal(here.replica.locks.count(1), 0);
});

Deno.test("fcntl: a close refused for lack of space commits nothing after the lock is released", () => {
  const bench = benchWith("f");
  const here = bench.first;
  const system = new System(here);
  const [fd, many] = [system.opened("f", WRITE), system.opened("f", WRITE)];
  lock(here, fd, { flock: false });
  bench.commitAll();
  system.write(fd, "first");
  bench.auto = false;
  system.write(many, "");
  for (let count = 0; count < CALLS_MAX; count++) {
    lock(here, many, { owner: BigInt(100 + count), flock: true, wait: false });
  }
  const closing = ask(here, fd, { call: "flush", owner: OWNER });
  assert.equal(word(here.answers.get(closing)), "EAGAIN");
  bench.commitAll();
  bench.elsewhere({ op: "write", path: "f", offset: 0, data: encodeText("next") });
  // Another process has the same descriptor.
  const again = ask(here, fd, { call: "flush", owner: 6n });
  bench.commitAll();
  assert.equal(here.text("f"), "next");
  assert.notEqual(word(here.answers.get(again)), "ok");
});

Deno.test("another user's locks and requests leave room for root's", () => {
  const bench = benchWith("f");
  const here = bench.first;
  const fd = new System(here).opened("f", WRITE);
  const other: Caller = { uid: 33, gid: 33, pid: 8 };
  const asks = (at: number, { wait, flock }: { wait: boolean; flock: boolean }, caller = other) => {
    const [start, owner] = [BigInt(2 * at), BigInt(flock ? at : 1)];
    const range = { kind: "write", start, end: start, pid: 7 } as const;
    const call: FuseCall = { call: "setlk", handle: fd.handle, owner, flock, wait, range };
    return here.ask(fd.node, call, caller);
  };
  for (let at = 0; at < CALLS_MAX; at++) {
    asks(at, { wait: false, flock: false });
    bench.commitAll();
  }
  assert.equal(here.replica.locks.count(1), OTHERS_LOCKS_MAX);
  for (let at = 0; at < CALLS_MAX; at++) asks(at, { wait: at % 2 === 0, flock: true });
  const asked = asks(CALLS_MAX, { wait: true, flock: false }, ROOT);
  bench.commitAll();
  assert.equal(word(here.answers.get(asked)), "ok");
});

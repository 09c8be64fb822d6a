/**
 * Locks that are released late, and requested again before that: a program that was told "ok" has
 * the lock.
 */
import assert from "node:assert/strict";
import { OFFSET_MAX } from "../../../../mod/config/wire/locks.ts";
import type { FuseCall } from "../../../../mod/config/fuse/protocol/requests.ts";
import { Bench, CALL_MS, word } from "../bench.ts";
import { CUT, type Fd, System, WRITE } from "../system.ts";

/** The kernel's number for a lock owner: an open file, or a process's table of open files. */
const OWNER = 5n;

/** Programs on the first node, and one on the second that wants the same lock. */
class Desk {
  readonly bench = new Bench(2);
  readonly system = new System(this.bench.seat(1));
  readonly flock: boolean;

  constructor(flock: boolean) {
    this.flock = flock;
    this.bench.elsewhere({ op: "create", path: "f" });
  }

  /** Requests or releases the lock, without waiting for the answer. */
  lock(fd: Fd, kind: "write" | "unlock" = "write", { seat } = this.system): number {
    const range = { kind, start: 0n, end: OFFSET_MAX, pid: 7 };
    const wait = seat === this.system.seat;
    return this.ask(fd, { call: "setlk", owner: OWNER, flock: this.flock, wait, range }, seat);
  }

  ask({ node, handle }: Fd, call: object, seat = this.system.seat): number {
    const unique = seat.ask(node, { handle, ...call } as FuseCall);
    if (this.bench.auto) this.bench.commitAll();
    return unique;
  }

  interrupt(target: number): void {
    this.system.seat.ask(0, { call: "interrupt", target });
  }

  answer(unique: number, { seat } = this.system): string {
    return word(seat.answers.get(unique));
  }

  /**
   * Commits everything, and checks that the lock is granted and that no other program can get it.
   */
  assertLocked(unique: number): void {
    this.bench.commitAll();
    assert.equal(this.answer(unique), "ok");
    this.bench.auto = true;
    const there = new System(this.bench.seat(2));
    const asked = this.lock(there.opened("f", WRITE), "write", there);
    assert.equal(this.answer(asked, there), "EAGAIN", "the lock is nobody's");
  }
}

Deno.test("flock: an open file may reuse the owner number of a previous one whose lock is released late", () => {
  const desk = new Desk(true);
  const { bench, system } = desk;
  // `flock 9` in a shell that redirected 9 to the file: the truncation is committed when the last
  // descriptor is closed.
  const first = system.opened("f", CUT);
  desk.lock(first);
  system.flush(first);
  bench.auto = false;
  desk.ask(first, { call: "release", flockOwner: OWNER });
  desk.assertLocked(desk.lock(system.opened("f", CUT)));
});

Deno.test("fcntl: relocking right after an interrupted unlock holds the lock", () => {
  const desk = new Desk(false);
  const { bench, system } = desk;
  const fd = system.opened("f", WRITE);
  desk.lock(fd);
  system.write(fd, "x");
  bench.auto = false;
  const unlocking = desk.lock(fd, "unlock");
  desk.interrupt(unlocking);
  assert.equal(desk.answer(unlocking), "ok");
  desk.assertLocked(desk.lock(fd));
});

Deno.test("fcntl: relocking after a close that timed out holds the lock", () => {
  const desk = new Desk(false);
  const { bench, system } = desk;
  const [first, second] = [system.opened("f", WRITE), system.opened("f", WRITE)];
  desk.lock(first);
  system.write(first, "x");
  bench.auto = false;
  desk.interrupt(desk.ask(first, { call: "flush", owner: OWNER }));
  desk.assertLocked(desk.lock(second));
});

for (const flock of [false, true]) {
  Deno.test(`${flock ? "flock" : "fcntl"}: a request retried after a signal holds the lock`, () => {
    const desk = new Desk(flock);
    const fd = desk.system.opened("f", WRITE);
    desk.bench.auto = false;
    const first = desk.lock(fd);
    desk.interrupt(first);
    assert.equal(desk.answer(first), "EINTR");
    desk.assertLocked(desk.lock(fd));
  });
}

Deno.test("flock: a lock is released even if others write to the file continuously", () => {
  const desk = new Desk(true);
  const { bench, system } = desk;
  const fd = system.opened("f", WRITE);
  const writers = [system.opened("f", WRITE), system.opened("f", WRITE)] as const;
  desk.lock(fd);
  bench.auto = false;
  const write = (by: Fd) => {
    system.write(by, "x");
    desk.ask(by, { call: "fsync" });
  };
  write(writers[0]);
  desk.ask(fd, { call: "release", flockOwner: OWNER });
  for (let round = 1; round < 9; round++) {
    write(writers[round % 2 === 0 ? 0 : 1]);
    bench.commit();
  }
  assert.equal(bench.first.replica.locks.count(1), 0);
});

Deno.test("fcntl: a process killed during a commit that others abandoned releases its lock", () => {
  const desk = new Desk(false);
  const { bench, system } = desk;
  const fd = system.opened("f", WRITE);
  desk.lock(fd);
  system.write(fd, "x");
  bench.auto = bench.reachable = false;
  // A child has the same descriptor, and closes it first; then the parent is killed.
  desk.ask(fd, { call: "flush", owner: 6n });
  bench.pass(1000);
  const closing = desk.ask(fd, { call: "flush", owner: OWNER });
  bench.pass(3500);
  desk.interrupt(closing);
  bench.pass(1000);
  desk.ask(fd, { call: "release", flockOwner: null });
  bench.reachable = true;
  bench.commitAll();
  assert.equal(bench.first.replica.locks.count(1), 0);
  desk.assertLocked(desk.lock(system.opened("f", WRITE)));
});

Deno.test("flock: a waiter for a new file's lock does not get EAGAIN while there is no leader", () => {
  const desk = new Desk(true);
  const { bench, system } = desk;
  const fd = system.opened("new", WRITE, true);
  bench.auto = bench.reachable = false;
  const asked = desk.lock(fd);
  bench.pass(6000);
  bench.reachable = true;
  bench.commitAll();
  assert.equal(desk.answer(asked), "ok");
});

for (const how of ["another descriptor is closed", "another descriptor is unlocked"]) {
  Deno.test(`fcntl: a process's writes are committed before its lock is released because ${how}`, () => {
    const desk = new Desk(false);
    const { bench, system } = desk;
    const fd = system.opened("f", WRITE);
    const other = system.opened("f", WRITE);
    desk.lock(fd);
    const data = new TextEncoder().encode("written");
    desk.ask(fd, { call: "write", offset: 0, data, owner: OWNER });
    if (how.endsWith("closed")) desk.ask(other, { call: "flush", owner: OWNER });
    else desk.lock(other, "unlock");
    const there = new System(bench.seat(2));
    const next = there.opened("f", WRITE);
    assert.equal(desk.answer(desk.lock(next, "write", there), there), "ok");
    assert.equal(there.cat("f"), "written", "who gets the lock sees it");
  });
}

for (const how of ["closed", "unlocked"]) {
  for (const flock of [false, true]) {
    const name = flock ? "flock" : "fcntl";
    Deno.test(`${name}: a process's writes to another file are committed before its lock is ${how}`, () => {
      const desk = new Desk(flock);
      const { bench, system } = desk;
      const fd = system.opened("f", WRITE);
      desk.lock(fd);
      // When a program exits, Linux closes its files in the order in which they were opened.
      const file = system.opened("data", { ...WRITE, exclusive: true }, true);
      const data = new TextEncoder().encode("written");
      desk.ask(file, { call: "write", offset: 0, data, owner: flock ? 6n : OWNER });
      if (how === "unlocked") desk.lock(fd, "unlock");
      else {
        desk.ask(fd, { call: "flush", owner: flock ? 6n : OWNER });
        desk.ask(fd, { call: "release", flockOwner: flock ? OWNER : null });
      }
      const there = new System(bench.seat(2));
      const next = there.opened("f", WRITE);
      assert.equal(desk.answer(desk.lock(next, "write", there), there), "ok");
      assert.equal(there.cat("data"), "written", "who gets the lock sees it");
    });
  }
}

Deno.test("fcntl: a lock is not released before its process's fsync on another descriptor commits", () => {
  const desk = new Desk(false);
  const { bench, system } = desk;
  const fd = system.opened("f", WRITE);
  const other = system.opened("f", WRITE);
  desk.lock(fd);
  const data = new TextEncoder().encode("written");
  desk.ask(fd, { call: "write", offset: 0, data, owner: OWNER });
  bench.auto = false;
  // A signal interrupts the wait, but not the commit.
  const syncing = desk.ask(fd, { call: "fsync" });
  desk.interrupt(syncing);
  bench.pass(CALL_MS);
  assert.equal(desk.answer(syncing), "EINTR");
  desk.lock(other, "unlock");
  assert.equal(bench.waiting.length, 1, "the word that gives it back comes after that");
  bench.commitAll();
  assert.equal(bench.first.replica.locks.count(1), 0);
});

Deno.test("fcntl: an open file description lock (F_OFD_SETLK) is released on the last close", () => {
  const desk = new Desk(false);
  const { bench, system } = desk;
  const fd = system.opened("f", WRITE);
  desk.lock(fd);
  const there = new System(bench.seat(2));
  const next = there.opened("f", WRITE);
  // The kernel names the process that closes the file, which is not the owner of this lock.
  system.close(fd);
  bench.commitAll();
  assert.equal(desk.answer(desk.lock(next, "write", there), there), "ok");
  // This must not affect a process's own lock, although the file that it locked first is released
  // late.
  const first = system.opened("g", WRITE, true);
  desk.lock(first);
  desk.ask(first, { call: "flush", owner: OWNER });
  const second = system.opened("g", WRITE);
  desk.lock(second);
  system.release(first);
  assert.equal(desk.answer(desk.lock(there.opened("g", WRITE), "write", there), there), "EAGAIN");
});

/**
 * After a refused write, the incomplete content is not committed, no matter which call waits for
 * it.
 */
import assert from "node:assert/strict";
import { FILE_BYTES_MAX } from "../../../mod/config/wire/messages.ts";
import { Bench, CALL_MS, word } from "./bench.ts";
import { System, WRITE } from "./system.ts";

Deno.test("incomplete content is not committed after a commit that was in progress", () => {
  const bench = new Bench();
  const seat = bench.first;
  const system = new System(seat);
  system.put("f", "old");
  const fd = system.opened("f", WRITE);
  const { node, handle } = fd;
  system.write(fd, "one");
  bench.auto = false;
  const synced = seat.ask(node, { call: "fsync", handle });
  bench.pass(CALL_MS);
  assert.equal(word(seat.answers.get(synced)), "ETIMEDOUT");
  assert.equal(system.write(fd, "two", 3), "ok");
  assert.equal(system.write(fd, "three", FILE_BYTES_MAX), "EFBIG");
  assert.equal(system.close(fd), "EFBIG");
  bench.commitAll();
  assert.equal(seat.text("f"), "one");
});

Deno.test("thousands of handles whose writes were refused are unlocked", () => {
  const bench = new Bench();
  const seat = bench.first;
  const system = new System(seat);
  system.put("f", "old");
  const owner = 1n;
  const open = Array.from({ length: 4000 }, () => system.opened("f", WRITE));
  for (const { node, handle } of open) {
    const data = new Uint8Array(1);
    seat.call(node, { call: "write", handle, offset: 0, data, owner });
    seat.call(node, { call: "write", handle, offset: FILE_BYTES_MAX, data, owner });
  }
  const { node, handle } = open[0] ?? assert.fail();
  const range = { start: 0n, end: 10n, pid: 7 };
  const lock = { call: "setlk", handle, owner, flock: false, wait: false } as const;
  assert.equal(word(seat.call(node, { ...lock, range: { ...range, kind: "write" } })), "ok");
  assert.equal(word(seat.call(node, { ...lock, range: { ...range, kind: "unlock" } })), "ok");
});

Deno.test("releasing a lock does not commit a refused O_SYNC write", () => {
  const bench = new Bench();
  const seat = bench.first;
  const system = new System(seat);
  system.put("f", "old");
  const owner = 1n;
  const append = { ...WRITE, append: true };
  const [locked, synced] = [system.opened("f", append), system.opened("f", append)];
  const data = new TextEncoder().encode("er");
  const range = { kind: "write", start: 0n, end: 10n, pid: 7 } as const;
  const { node, handle } = locked;
  seat.call(node, { call: "setlk", handle, owner, range, flock: false, wait: false });
  seat.call(node, { call: "write", handle, offset: 0, data, owner });
  bench.auto = bench.reachable = false;
  seat.ask(node, { call: "flush", handle, owner });
  const write = {
    call: "write",
    handle: synced.handle,
    offset: 0,
    data,
    owner,
    sync: true,
  } as const;
  const refused = seat.ask(node, write);
  bench.pass(CALL_MS);
  assert.equal(word(seat.answers.get(refused)), "EAGAIN");
  bench.reachable = true;
  bench.commitAll();
  assert.equal(seat.text("f"), "old", "its program may write the same again");
});

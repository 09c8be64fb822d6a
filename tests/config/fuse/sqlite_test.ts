/**
 * SQLite on the mount works with a rollback journal; a write-ahead log is refused before it can do
 * harm.
 */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { desk } from "./desk.ts";
import { WRITE } from "./system.ts";

/** The first page of a database. 1: rollback journal; 2: write-ahead log. */
function page(version: 1 | 2): Uint8Array {
  const bytes = new Uint8Array(4096).fill(7);
  bytes.set(encodeText("SQLite format 3\0"));
  bytes.set([version, version], 18);
  return bytes;
}

Deno.test("switching a database to WAL mode is refused, and the database keeps working", () => {
  const { system, seat } = desk();
  assert.equal(system.put("d", page(1)), "ok");
  const fd = system.opened("d", { ...WRITE, read: true });
  assert.equal(system.write(fd, page(2)), "EOPNOTSUPP");
  assert.ok(seat.codes.has("config.wal-refused"));
  assert.equal(system.fsync(fd), "ok", "SQLite rolls back through the same handle");
  assert.equal(system.write(fd, "x", 4096), "ok");
  assert.equal(system.close(fd), "ok");
  const data = seat.replica.tree.find("d")?.data ?? assert.fail();
  assert.deepEqual([data.length, data[18], data[19]], [4097, 1, 1]);
});

Deno.test("a database in WAL mode can be copied to the mount, and switched back", () => {
  const { system, seat } = desk();
  for (const version of [2, 1, 2] as const) {
    assert.equal(system.put("d", page(version)), "ok");
    assert.equal(seat.replica.tree.find("d")?.data[18], version);
  }
  const fd = system.opened("d", WRITE);
  assert.equal(system.write(fd, page(2)), "ok", "it has the mark already");
  assert.equal(system.write(fd, page(1)), "ok");
  assert.equal(system.close(fd), "ok");
});

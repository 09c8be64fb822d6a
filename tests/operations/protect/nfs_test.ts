/** The table of exports that `protect nfs-server` writes. */
import assert from "node:assert/strict";
import { parseExports, printExports } from "../../../mod/operations/protect/nfs/exports.ts";

Deno.test("each exported path gets one fsid, and keeps one that it has", () => {
  const exports = parseExports([
    "/srv/a\\040\\303\\244  10.0.0.0/24(sync,rw)",
    "/srv/a\\040\\303\\244  *(sync,ro)",
    "/srv/b  one(rw)",
    "/srv/b  @two(ro,fsid=7)",
    "/srv/c  *(rw)",
  ]);
  assert.equal(exports[0]?.path, "/srv/a \u00e4");
  const lines = printExports(exports, "files").trimEnd().split("\n");
  const fsids = lines.map((line) => /fsid=(\w+)/.exec(line)?.[1]);
  assert.match(lines[0] ?? "", /^\/srv\/a\\040\\303\\244 10\.0\.0\.0\/24\(fsid=\w{32},sync,rw\)$/);
  assert.deepEqual(fsids.slice(1, 4), [fsids[0], "7", "7"]);
  assert.notEqual(fsids[4], fsids[0]);
  assert.throws(() => parseExports(["exportfs: what"]), /unknown line/);
});

/** The quick test for ordinary paths, which lets them skip the other checks. */
import assert from "node:assert/strict";
import { decodeTreePath } from "../../mod/api/tree_path.ts";
import { isUsualPath } from "../../mod/base/tree_paths.ts";
import { pathFault } from "../../mod/config/mod.ts";

Deno.test("a path that needs a closer look is never taken for an ordinary one", () => {
  const usual = ["a", "nodes/n-1/qemu-server/100.conf", "a..b", "a/b/c/d/e/f/g/h"];
  for (const path of usual) assert.ok(isUsualPath(path), path);
  const invalid = ["a/", "/a", "a//b", "..", "a/..", "a/./b", "a\n", "a\0b", "a".repeat(256)];
  for (const path of invalid) {
    assert.notEqual(pathFault(path), null, path);
    assert.throws(() => decodeTreePath(path), /config\.bad-path|the path/, path);
  }
  assert.notEqual(pathFault(`${"a/".repeat(32)}a`), null);
  assert.equal(decodeTreePath("a%20b/.c"), "a b/.c");
});

import assert from "node:assert/strict";
import { firstOf } from "../../mod/base/text/first_of.ts";

Deno.test("firstOf() lists items up to the limit, and counts the rest", () => {
  const items = ["a", "b", "c", "d"];
  assert.equal(firstOf([], 2), "");
  assert.equal(firstOf(items, 4), "a, b, c, d");
  assert.equal(firstOf(items, 3), "a, b, c and 1 more");
  assert.equal(firstOf(items, 2, "; "), "a; b; and 2 more");
});

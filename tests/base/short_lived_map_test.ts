/** The map for entries that come and go, compared with an ordinary one. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { ShortLivedMap } from "../../mod/base/short_lived_map.ts";

Deno.test("a ShortLivedMap has the entries of a Map, in the same order", async () => {
  const step = fc.tuple(fc.boolean(), fc.nat(20), fc.nat());
  await fc.assert(fc.property(fc.array(step, { minLength: 300, maxLength: 600 }), (steps) => {
    const [own, usual] = [new ShortLivedMap<number, number>(), new Map<number, number>()];
    for (const [deletes, key, value] of steps) {
      if (deletes) assert.equal(own.delete(key), usual.delete(key));
      else for (const map of [own, usual]) map.set(key, value);
      assert.equal(own.get(key), usual.get(key));
    }
    assert.deepEqual([own.size, own.entries()], [usual.size, [...usual]]);
    assert.deepEqual(own.values(), [...usual.values()]);
  }));
});

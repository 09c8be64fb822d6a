/** The ring buffer, compared with an array. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { Ring } from "../../mod/base/ring.ts";

Deno.test("Ring keeps the newest items in order, and returns those that it drops", async () => {
  await fc.assert(fc.property(fc.integer({ min: 1, max: 5 }), fc.nat(20), (capacity, count) => {
    const ring = new Ring<number>(capacity);
    const model: number[] = [];
    for (let item = 0; item < count; item++) {
      model.push(item);
      assert.equal(ring.push(item), model.length > capacity ? model.shift() : undefined);
      const kept = Array.from({ length: ring.length + 1 }, (_, at) => ring.at(at));
      assert.deepEqual(kept, [...model, undefined]);
    }
  }));
});

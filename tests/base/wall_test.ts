/** Computes the time of day from a monotonic clock. */
import assert from "node:assert/strict";
import { instant } from "../../mod/base/time.ts";
import { Wall } from "../../mod/base/wall.ts";

Deno.test("Wall.at() advances with the monotonic clock, and rounds down once", () => {
  const wall = new Wall(1000.9, instant(5000));
  assert.deepEqual([5000, 5050, 5200, 6200].map((ms) => wall.at(instant(ms))), [
    ...[1000, 1000, 1001, 1002],
  ]);
  assert.equal(new Wall(10, instant(20_000)).at(instant(0)), 0, "no date is before 1970");
});

Deno.test("Wall.follow() follows clock steps in either direction, but ignores jitter", () => {
  const wall = new Wall(1000, instant(0));
  wall.follow(1009.9, instant(10_000));
  assert.equal(wall.at(instant(10_000)), 1010, "a tenth of a second sets no date back");
  wall.follow(90_000, instant(11_000));
  assert.equal(wall.at(instant(12_000)), 90_001);
  wall.follow(500, instant(13_000));
  assert.equal(wall.at(instant(13_000)), 500);
});

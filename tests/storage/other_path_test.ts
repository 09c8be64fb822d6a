/** A host that writes through a different path than the one it registered on. */
import assert from "node:assert/strict";
import { REOPEN_BEATS } from "../../mod/storage/disk/enrol.ts";
import { bothUp, busyPair, nodesOf, SETTLE, TIMING, World } from "./world.ts";

const BEAT = TIMING.beatMs;
/** No key is registered for this path. */
const OTHER_PATH = "f".repeat(16);

Deno.test("a node refused despite its key registers on its current paths, even with resources running", () => {
  const { world, a, b } = busyPair(1);
  const before = a.core.view().disks[0]?.detail;
  a.nexuses[0] = OTHER_PATH;
  for (let beat = 0; beat < 10; beat++) {
    for (const host of [a, b]) world.heard(host);
    world.run(BEAT);
  }
  const [disk] = a.core.view().disks;
  assert.equal(disk?.state, "ready");
  assert.notEqual(disk?.detail, before);
  assert.deepEqual(nodesOf(world), [1, 2]);
  assert.ok(
    a.said.some((text) =>
      /the disk rejects this node's writes even though its key is registered/.test(text)
    ),
  );
  assert.deepEqual(a.told("storage.lost"), [], "nobody took anything from it");
  const pulse = b.core.view().pulses.find(({ node }) => node === 1);
  assert.ok(pulse !== undefined && pulse.ageMs < TIMING.deadMs, "its pulse is read again");
});

Deno.test("a survivor whose path changed gets the vote before its lease expires", () => {
  for (let seed = 0; seed < 50; seed++) {
    const { world, a, b } = bothUp(new World(seed));
    a.nexuses[0] = OTHER_PATH;
    b.dead = true;
    world.run(TIMING.deadMs);
    world.member(a, 2, "down");
    world.run(TIMING.leaseMs - TIMING.deadMs);
    assert.equal(a.held, true, `seed ${seed}`);
    assert.deepEqual(nodesOf(world), [1]);
  }
});

Deno.test("a disk that refuses every path is not reopened on each beat", () => {
  const { world, a } = bothUp(new World(3));
  for (let beat = 0; beat < 50; beat++) {
    a.nexuses[0] = `${beat}`.padStart(16, "f");
    world.run(BEAT);
  }
  const lost = a.said.filter((text) => /^disk lost/.test(text)).length;
  assert.ok(lost >= 2 && lost <= 50 / REOPEN_BEATS + 1, `${lost} times`);
  world.run(SETTLE);
  assert.equal(a.core.view().disks[0]?.state, "ready");
});

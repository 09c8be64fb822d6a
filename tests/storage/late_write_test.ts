/** A host's kernel sends a write late, when the host is registered again under the same nexus. */
import assert from "node:assert/strict";
import { nodeId } from "../../mod/base/id.ts";
import { register } from "../../mod/host/linux/disk/fake_lun_state.ts";
import { BLOCK_BYTES } from "../../mod/storage/layout/block.ts";
import { bothUp, busyPair, decodeRegister, nodesOf, SETTLE, UUID, World } from "./world.ts";

function registerOf(world: World) {
  const found = decodeRegister(world.data.slice(BLOCK_BYTES, 2 * BLOCK_BYTES), UUID);
  assert.ok(found.found === "ok");
  return found.value;
}

Deno.test("an ejected node registers again only after its pending register write was refused", () => {
  const world = new World(1);
  world.plain = true;
  world.ownNexuses = false;
  const { a, b } = bothUp(world);
  const swap = { request: "storage.swap", tag: "t", expect: 2 } as const;
  const next = { ...registerOf(world), version: 3 };
  a.hangsRegister = true;
  world.request(a, { ...swap, held: false, register: next });
  world.run(SETTLE);
  assert.ok(a.late !== null);
  world.member(a, 2, "down");
  world.member(b, 1, "down");
  a.cut = true;
  world.run(SETTLE);
  assert.ok(b.held);
  world.request(b, { ...swap, held: true, register: { ...next, set: [nodeId(2)] } });
  world.run(SETTLE);
  assert.deepEqual(registerOf(world).set, [2]);
  a.cut = false;
  world.run(SETTLE);
  world.empty(a, "1".repeat(16));
  world.run(SETTLE);
  const sent = a.late();
  a.late = null;
  assert.deepEqual(registerOf(world).set, [2], "only the winner may go on");
  assert.equal(sent.result, "failed");
  world.run(2 * SETTLE);
  assert.deepEqual(nodesOf(world), [1, 2]);
});

Deno.test("a late register write never overwrites this node's newer writes", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = new World(seed);
    world.plain = true;
    world.ownNexuses = false;
    const { a, b } = bothUp(world);
    const before = registerOf(world);
    const swap = { request: "storage.swap", expect: before.version } as const;
    const next = { ...before, version: before.version + 1 };
    a.hangsRegister = true;
    world.request(a, { ...swap, tag: "both", held: false, register: next });
    world.run(SETTLE);
    assert.ok(a.late !== null);
    b.dead = true;
    world.member(a, 2, "down");
    world.run(3 * SETTLE);
    const alone = { ...next, set: [nodeId(1)] };
    world.request(a, { ...swap, tag: "alone", held: true, register: alone });
    world.run(SETTLE);
    const isWritten = () => a.told("storage.swapped").some(({ ok }) => ok);
    assert.equal(isWritten(), false, `seed ${seed}: the earlier write is still on its way`);
    a.late();
    a.late = null;
    world.request(a, {
      ...swap,
      ...{ expect: next.version, tag: "again", held: true },
      register: { ...alone, version: next.version + 1 },
    });
    world.run(SETTLE);
    assert.deepEqual([isWritten(), registerOf(world).set], [true, [1]], `seed ${seed}`);
  }
});

Deno.test("a key restored by a late REGISTER is removed while the ejected node still runs resources", () => {
  const { world, a, b } = busyPair(3);
  const key = world.state.registrations.find(({ nexus }) => nexus === a.nexus)?.key;
  world.request(b, { request: "storage.fence", node: nodeId(1), disks: null });
  world.run(SETTLE);
  assert.deepEqual(nodesOf(world), [2]);
  const late = register(world.state, a.nexus, key ?? "");
  assert.ok(!("failure" in late));
  world.state = late;
  assert.deepEqual(nodesOf(world), [1, 2]);
  world.run(SETTLE);
  assert.deepEqual(nodesOf(world), [2]);
  assert.equal(a.core.view().disks[0]?.state, "unregistered");
});

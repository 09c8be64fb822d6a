/** What a service can do to its pool, and what is left of its snapshots afterwards. */
import assert from "node:assert/strict";
import { Prng } from "../../../mod/base/prng.ts";
import { readNotes, summarize } from "../../../mod/base/snapshots/notes.ts";
import { PINS_MAX } from "../../../mod/base/snapshots/rewrites.ts";
import { testSeed } from "../../support/seed.ts";
import { ModelPool, PLACES } from "./model_pool.ts";

/** Returns a pool whose service has filled so many places, and then worked for some hours. */
async function openPool(filled: number, hours = 30, churn = 1): Promise<ModelPool> {
  const pool = new ModelPool();
  await pool.write(0, filled);
  await pool.strikeHour();
  await work(pool, { filled, hours, churn });
  return pool;
}

/** In each hour, the service replaces `churn` further places. */
async function work(
  pool: ModelPool,
  { filled, hours, churn }: { filled: number; hours: number; churn: number },
): Promise<void> {
  for (let hour = 0; hour < hours; hour++) {
    const first = hour * churn % (filled - churn);
    await pool.write(first, first + churn);
    await pool.strikeHour();
  }
}

function findNewest({ snapshots }: ModelPool): number {
  return snapshots.at(-1)?.id ?? assert.fail("there is no snapshot");
}

Deno.test("after some weeks, a calm service has 24 hourly and 7 daily snapshots", async () => {
  const pool = await openPool(60, 24 * 20, 0);
  const hours = pool.snapshots.map(({ takenAt }) => new Date(takenAt).getUTCHours());
  assert.equal(hours.length, 31);
  assert.deepEqual(hours.slice(0, 7), Array(7).fill(0));
  assert.equal(new Set(hours.slice(7)).size, 24);
  assert.deepEqual([pool.thinned, summarize(pool.state).pinned], [[], []]);
});

Deno.test("growth is no rewrite, and neither is a log that is overwritten all day", async () => {
  const pool = await openPool(20, 2, 0);
  await pool.write(20, 100);
  await pool.strikeHour();
  await pool.strikeHour();
  assert.deepEqual(summarize(pool.state).pinned, []);

  for (let hour = 0; hour < 30; hour++) {
    await pool.write(0, 10);
    await pool.strikeHour();
  }
  assert.equal(summarize(pool.state).beforeRewrite, null);
});

Deno.test("the last state before a rewrite outlasts days of encrypted snapshots", async () => {
  for (const filled of [40, 150, PLACES]) {
    const pool = await openPool(filled);
    const good = findNewest(pool);
    await pool.write(0, filled);
    await work(pool, { filled, hours: 24 * 6, churn: 1 });
    assert.ok(pool.has(good), `with ${filled} places`);
    assert.equal(summarize(pool.state).shortage === null, filled === 40);

    await work(pool, { filled, hours: 24 * 2, churn: 0 });
    assert.ok(!pool.has(good), "after a week, it frees its room");
  }
});

Deno.test("a rewrite within one hour outranks the pins of earlier days", async () => {
  const pool = await openPool(PLACES, 3, 0);
  await pool.write(0, 80);
  await work(pool, { filled: PLACES, hours: 5, churn: 0 });
  const good = findNewest(pool);
  await pool.write(0, PLACES);
  assert.ok(pool.has(good));
});

Deno.test("a deletion of all files pins the state before it", async () => {
  const pool = await openPool(100);
  const good = findNewest(pool);
  pool.erase(0, 100);
  await work(pool, { filled: 1, hours: 50, churn: 0 });
  assert.ok(pool.has(good));
});

Deno.test("a rewrite that begins just before the hour keeps the snapshot before that", async () => {
  const pool = await openPool(190, 30, 0);
  const good = findNewest(pool);
  await pool.write(0, 1);
  await pool.strikeHour();
  await pool.write(1, 190);
  await work(pool, { filled: 190, hours: 48, churn: 1 });
  assert.ok(pool.has(good));
});

Deno.test("a slow rewrite keeps its pin, also if somebody takes a snapshot meanwhile", async () => {
  const pool = await openPool(PLACES, 30, 0);
  const good = findNewest(pool);
  for (let first = 0; first < PLACES; first += 5) {
    await pool.write(first, first + 5);
    await pool.strikeHour();
    if (first === 10) await pool.keeper.request(null);
  }
  await work(pool, { filled: PLACES, hours: 48, churn: 1 });
  assert.ok(pool.has(good));
});

Deno.test("a second rewrite does not push out the state before the first", async () => {
  for (const filled of [130, PLACES]) {
    const pool = await openPool(filled);
    const good = findNewest(pool);
    for (let round = 0; round < 2 * PINS_MAX; round++) {
      await pool.write(0, filled);
      await work(pool, { filled: filled, hours: 1 + round % 3, churn: 0 });
    }
    assert.ok(pool.has(good));
    assert.equal(summarize(pool.state).beforeRewrite, good);
  }
});

Deno.test("a busy morning does not take the room of the last state before a rewrite", async () => {
  const pool = await openPool(PLACES, 10, 0);
  await work(pool, { filled: PLACES, hours: 6, churn: 8 });
  const good = findNewest(pool);
  await pool.write(48, 170);
  await pool.strikeHour();
  await pool.write(170, PLACES);
  await pool.write(0, 48);
  assert.ok(pool.has(good));
});

Deno.test("a service that replaces most of its data in every hour has few pins", async () => {
  const pool = await openPool(5, 0);
  for (let hour = 0; hour < 40; hour++) {
    await pool.write(0, 5);
    await pool.strikeHour();
  }
  assert.equal(readNotes(pool.state).rewrites.pins.length, PINS_MAX);
});

Deno.test("on a nearly full disk, a restore can be undone, until its room is needed", async () => {
  const pool = await openPool(195);
  const good = findNewest(pool);
  await pool.write(0, 195);
  await pool.strikeHour();

  const encrypted = pool.restore(good);
  await work(pool, { filled: 195, hours: 3, churn: 4 });
  assert.ok(pool.has(encrypted));
  assert.notEqual(summarize(pool.state).shortage?.hasLostUndo, true);

  await pool.write(0, 40);
  assert.deepEqual([pool.has(good), pool.has(encrypted)], [true, false]);
  assert.equal(summarize(pool.state).shortage?.hasLostUndo, true);
});

Deno.test("after a restore, the next rewrite keeps its own last state", async () => {
  const pool = await openPool(PLACES);
  const first = findNewest(pool);
  await pool.write(0, PLACES);
  await pool.strikeHour();
  pool.restore(first);

  await work(pool, { filled: PLACES, hours: 60, churn: 1 });
  const second = findNewest(pool);
  await pool.write(0, PLACES);
  await work(pool, { filled: PLACES, hours: 30, churn: 1 });
  assert.ok(pool.has(second));
});

Deno.test("a restore leaves a pin only if a quarter of the data was replaced before it", async () => {
  for (const [replaced, isPinned] of [[4, false], [60, true]] as const) {
    const pool = await openPool(190, 0);
    const first = findNewest(pool);
    await pool.write(0, replaced);
    await pool.keeper.thin();
    assert.equal(readNotes(pool.state).rewrites.pins.length, 1);

    pool.restore(first);
    assert.deepEqual((await pool.keeper.thin()).summary.pinned, isPinned ? [first] : []);
  }
});

Deno.test("a clone that is being filled gives way before the last good state", async () => {
  const pool = await openPool(190);
  const good = findNewest(pool);
  await pool.write(0, 190);
  pool.cloneBlocks = 43;
  await pool.keeper.thin();
  assert.deepEqual([pool.has(good), pool.cloneBlocks], [true, 0]);
});

Deno.test("a request makes room first, if the pool has filled up between two looks", async () => {
  const pool = await openPool(PLACES, 1);
  pool.cloneBlocks = 225;
  assert.notEqual((await pool.keeper.request(null)).subject, null);
});

Deno.test("a named snapshot is refused if it could stop the service, until there is room", async () => {
  const pool = await openPool(190, 0);
  assert.equal((await pool.keeper.request("first")).refusal, null);
  assert.match(`${(await pool.keeper.request("first")).refusal?.why}`, /choose another name/);

  await pool.write(0, 60);
  const before = pool.snapshots.length;
  const { refusal } = await pool.keeper.request("second");
  assert.match(`${refusal?.why}`, /pentad disk grow shop \+1G$/);
  assert.equal(pool.snapshots.length, before);
  await pool.strikeHour();
  assert.ok(summarize(pool.state).missingBytes > 0);

  pool.poolBytes += 1024 ** 3 * 63 / 64;
  assert.equal(summarize(pool.state).missingBytes, 0);
  assert.equal((await pool.keeper.request("second")).subject?.name, "second");
  assert.equal((await pool.keeper.remove("third")).refusal?.code, "storage.no-such-snapshot");
  assert.equal((await pool.keeper.remove("first")).subject?.name, "first");

  pool.metadataShare = 0.61;
  assert.match(`${(await pool.keeper.request("third")).refusal?.why}`, /metadata/);
});

Deno.test("a crash at any step of the hour's work loses no pin, and doubles no snapshot", async () => {
  let hasCrashed = true;
  for (let calls = 0; hasCrashed; calls++) {
    const pool = await openPool(PLACES, 3);
    const good = findNewest(pool);
    await pool.write(0, 180);

    pool.callsLeft = calls;
    hasCrashed = await pool.strikeHour().then(() => false, () => true);
    pool.callsLeft = Infinity;
    await pool.keeper.tend();
    const recent = pool.snapshots.filter(({ takenAt }) => pool.time - takenAt < 1000);
    assert.equal(recent.length, 1, `after ${calls} calls`);

    await pool.write(0, PLACES);
    await work(pool, { filled: PLACES, hours: 3, churn: 1 });
    assert.ok(pool.has(good), `after ${calls} calls`);
  }
});

Deno.test("whatever happens, the service has room and the named snapshots stay", async () => {
  const seed = testSeed();
  for (let round = 0; round < 40; round++) {
    const prng = new Prng(seed + round);
    const pool = await openPool(prng.between(10, PLACES), 1);
    const named = new Map<string, number>();

    for (let step = 0; step < 60; step++) {
      const first = prng.chance(0.3) ? 0 : prng.between(0, PLACES);
      const end = prng.chance(0.2) ? PLACES : Math.min(PLACES, first + prng.between(0, 30));
      const name = `n${prng.between(1, 4)}`;
      const actions = [
        () => pool.write(first, end),
        () => pool.write(first, end),
        () => pool.erase(first, end),
        () => pool.strikeHour(),
        () => pool.take("backup"),
        () => pool.snapshots.length > 0 && pool.restore(prng.pick(pool.snapshots)?.id ?? 0),
        async () => {
          const { subject } = await pool.keeper.request(name);
          if (subject !== null) named.set(name, subject.id);
        },
        () => named.delete(name) && pool.keeper.remove(name),
      ];
      await prng.pick(actions)?.();
      assert.ok([...named.values()].every((id) => pool.has(id)), `seed ${seed + round}`);
    }
  }
});

Deno.test("at any fill and speed, a snapshot of the last two hours before a rewrite stays", async () => {
  const seed = testSeed();
  for (let round = 0; round < 40; round++) {
    const prng = new Prng(seed + round);
    const [filled, churn] = [prng.between(100, PLACES), prng.between(0, 2)];
    const pool = await openPool(filled, prng.between(2, 40), churn);
    const good = pool.snapshots.slice(-2);

    const perHour = prng.between(10, 2 * PLACES);
    for (let first = -prng.between(0, perHour - 1); first < filled; first += perHour) {
      await pool.write(Math.max(0, first), Math.min(first + perHour, filled));
      await pool.strikeHour();
    }
    await work(pool, { filled, hours: 60, churn });
    assert.ok(good.some(({ id }) => pool.has(id)), `seed ${seed + round}`);
  }
});

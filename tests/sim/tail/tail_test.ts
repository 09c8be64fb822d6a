/** The daemon's tail file on simulated disks: every acknowledged entry survives, or its loss is seen. */
import assert from "node:assert/strict";
import { Prng } from "../../../mod/base/prng.ts";
import type {
  Database,
  DatabaseBatch,
  DatabaseContent,
  DatabaseDamage,
  StoredEntry,
} from "../../../mod/host/ports.ts";
import { BLOCK_BYTES } from "../../../mod/host/tail/tail_format.ts";
import { drawPlan, play, withTail, type WorldOptions } from "../harness/mod.ts";
import { ask, host, makeSite } from "../fixture.ts";
import { storeOf } from "../harness/store/mod.ts";

/** A batch without entries, which the daemon writes concurrently with them. */
const DERIVED: DatabaseBatch = { compact: { base: { index: 0, term: 0, chain: 0 }, spec: null } };

function entry(index: number, term = 1): StoredEntry {
  return { index, term, body: new Uint8Array(index % 3 === 0 ? 5000 : 30).fill(index) };
}

function entries(count: number): StoredEntry[] {
  return Array.from({ length: count }, (_, at) => entry(at + 1));
}

/** One host with a tail file, whose daemon only commits what the test asks for. */
class Bench {
  readonly site;
  readonly host;
  readonly tail;
  #database: Database | null = null;

  constructor(seed: number, options: Partial<WorldOptions> = {}) {
    this.site = makeSite(seed, { tailFileShare: 1, tailFileBytes: 32 * BLOCK_BYTES, ...options });
    this.host = host(this.site, 0);
    this.tail = storeOf(this.host).tail;
    this.tail.onViolation = (what) => assert.fail(`seed ${seed}: ${what}`);
    this.restart();
  }

  /** Cuts the power, and returns the log that the next daemon finds, or the damage. */
  restart(): readonly StoredEntry[] | string {
    this.host.powerCut(null);
    const port = this.host.boot().database;
    const found = ask<DatabaseContent | DatabaseDamage>(
      this.site,
      (done) => this.#database = port.open(done),
    );
    return "damaged" in found ? found.damaged : found.entries;
  }

  start(batch: DatabaseBatch, done: () => void = () => {}): void {
    this.#database?.commit(batch, (failure) => {
      assert.equal(failure, null);
      done();
    });
  }

  commit(batch: DatabaseBatch): void {
    ask(this.site, (done) => this.start(batch, () => done(true)));
  }

  /** Appends the first `count` entries, one commit each. */
  append(count: number): void {
    for (const each of entries(count)) this.commit({ entries: [each] });
  }

  close(): void {
    this.#database?.close();
  }
}

Deno.test("a power cut at any moment keeps every acknowledged entry, and damages nothing", () => {
  const sums = { tailTorn: 0, tailEpochs: 0, tailRecoveries: 0 };
  for (let seed = 1; seed <= 200; seed++) {
    const bench = new Bench(seed, { tailFileBytes: 6 * BLOCK_BYTES });
    let acknowledged = 0;
    const append = (index: number): void =>
      bench.start({ entries: [entry(index)] }, () => {
        acknowledged = index;
        append(index + 1);
      });
    const derive = (): void => bench.start(DERIVED, derive);
    append(1);
    derive();
    const { world } = bench.site;
    world.runUntil(world.now + new Prng(seed).fraction() * 60);
    const log = bench.restart();
    assert.deepEqual(log, entries(log.length), `seed ${seed}`);
    assert.ok(log.length >= acknowledged, `seed ${seed}`);
    for (const key of Object.keys(sums) as (keyof typeof sums)[]) {
      sums[key] += bench.tail.counts[key];
    }
  }
  assert.ok(Object.values(sums).every((sum) => sum >= 10), JSON.stringify(sums));
});

Deno.test("entries that were removed from the log stay removed after a power cut", () => {
  const bench = new Bench(1);
  bench.append(4);
  bench.commit({ truncateFrom: 2, entries: [entry(2, 2)] });
  assert.deepEqual(bench.restart(), [entry(1), entry(2, 2)]);
});

Deno.test("the entries of a failed write are acknowledged only once the database has them", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const bench = new Bench(seed);
    bench.append(2);
    bench.tail.failsOnce = true;
    bench.commit({ entries: [entry(3)] });
    assert.deepEqual(bench.restart(), entries(3));
    assert.equal(bench.tail.counts.tailFailed, 1);
  }
});

Deno.test("a clean close moves all entries to the database, even during a write", () => {
  const bench = new Bench(1);
  bench.append(2);
  bench.start({ entries: [entry(3)] });
  bench.close();
  assert.deepEqual(bench.restart(), entries(3));
  assert.equal(bench.tail.counts.tailRecoveries, 0);
});

for (const fault of ["dropped", "misdirected", "flipped"] as const) {
  Deno.test(`a ${fault} record makes the database count as damaged`, () => {
    const bench = new Bench(2);
    if (fault !== "flipped") bench.tail.lie(fault);
    bench.append(4);
    if (fault === "flipped") assert.ok(bench.tail.damage());
    assert.ok(!storeOf(bench.host).isWhole);
    assert.match(String(bench.restart()), /^record \d of the tail file is damaged/);
  });
}

Deno.test("tail files are added to a plan without changing the rest of it", () => {
  const plan = drawPlan(3, { nodes: 3, witness: false, profile: "fast" });
  assert.equal(withTail(plan, "off"), plan);
  const tailed = withTail(plan, "all");
  const faults = tailed.faults.filter(({ fault }) => !fault.includes("tail"));
  assert.deepEqual({ ...tailed, world: plan.world, faults }, plan);
  const { violations, tailAppends, tailRecoveries } = play(tailed);
  assert.deepEqual(violations, []);
  assert.ok(tailAppends > 100 && tailRecoveries > 0, `${tailAppends}, ${tailRecoveries}`);
});

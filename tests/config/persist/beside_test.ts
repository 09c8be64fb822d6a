/**
 * Log entries are written concurrently with derived data, and nothing counts as durable too early.
 */
import assert from "node:assert/strict";
import { nodeId } from "../../../mod/base/id.ts";
import { Prng } from "../../../mod/base/prng.ts";
import {
  LATER_BYTES_MAX,
  LAZY_BESIDE_MS,
  PersistDriver,
} from "../../../mod/config/persist/persist_driver.ts";
import type { DatabaseBatch, StoredRow } from "../../../mod/host/ports.ts";
import { HandClock } from "../channels.ts";

interface Commit {
  readonly batch: DatabaseBatch;
  readonly done: (failure: string | null) => void;
}

/**
 * A driver with a database that writes log entries concurrently with derived data. The tests number
 * the writes: the number is the index or the term in the write.
 */
class Bench {
  readonly clock = new HandClock();
  /** Commits in progress: those that keep their order, and derived data. */
  readonly ordered: Commit[] = [];
  readonly derived: Commit[] = [];
  /** Numbers of the durable writes. */
  readonly durable = new Set<number>();
  /** For each frame, the writes that it must wait for. */
  readonly #frames: (readonly number[])[] = [];
  /** Numbers of the writes that frames wait for. */
  readonly #strict: number[] = [];
  readonly #lazy: number[] = [];
  readonly driver: PersistDriver;
  sent = 0;
  reads = 0;
  #number = 0;

  constructor() {
    this.driver = new PersistDriver({
      database: {
        appendsBeside: true,
        commit: (batch, done) => this.#onCommit({ batch, done }),
        history: (ask, done) => {
          const missing = this.#lazy.filter((number) => number < ask.below);
          this.assertDurable(missing, "a read");
          this.reads++;
          done({ records: [], more: false, since: 0, oldest: null });
        },
        verify: () => {},
        close: () => {},
      },
      clock: this.clock,
      send: (_to, bytes) => {
        this.assertDurable(this.#frames[new DataView(bytes.buffer).getUint32(0)] ?? [], "a frame");
        this.sent++;
      },
      feed: (event) => {
        if (event.kind !== "persisted") return;
        const { upTo } = event;
        this.assertDurable(this.#strict.filter((number) => number <= upTo), `persisted ${upTo}`);
      },
      onFatal: (why) => assert.fail(why),
    });
  }

  assertDurable(numbers: readonly number[], what: string): void {
    for (const number of numbers) assert.ok(this.durable.has(number), `${what} before ${number}`);
  }

  #onCommit(commit: Commit): void {
    const isDerived = commit.batch.applied !== undefined &&
      commit.batch.entries === undefined && commit.batch.hardState === undefined;
    const isPlain = Object.keys(commit.batch).join() === "entries";
    assert.ok(this.derived.length === 0 || isPlain, "Only entries go beside derived data");
    if (isDerived) this.derived.push(commit);
    else this.ordered.push(commit);
  }

  /** `bytes`: size of the file that was written, if there was one. */
  write(kind: "entries" | "vote" | "applied", bytes = 0): number {
    const number = ++this.#number;
    const same = { term: 1, stateCrc: 0, rows: rowsOf(bytes), removed: [], history: [], forget: 0 };
    const batch: DatabaseBatch = kind === "entries"
      ? { entries: [{ index: number, term: 1, body: new Uint8Array(0) }] }
      : kind === "vote"
      ? { hardState: { term: number, vote: 0, diverged: false } }
      : { applied: { index: number, ...same } };
    const lazy = kind === "applied";
    (lazy ? this.#lazy : this.#strict).push(number);
    this.driver.perform({ kind: "persist", number, batch, lazy });
    return number;
  }

  frame(): void {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setUint32(0, this.#frames.push([...this.#strict]) - 1);
    this.driver.perform({ kind: "frame", to: nodeId(2), bytes, eager: false });
  }

  read(): void {
    const ask = { below: this.#number + 1, from: 0, limit: 1, undo: false };
    this.driver.history(ask, (page) => assert.ok(!("failure" in page)));
  }

  /** Completes the oldest commit of one kind. */
  end(commits: Commit[]): void {
    const commit = commits.shift();
    if (commit === undefined) return;
    const { entries = [], hardState, applied } = commit.batch;
    for (const { index } of entries) this.durable.add(index);
    // Only the last vote and the last applied state of merged writes are in the batch.
    for (const number of this.#strict) {
      if (hardState && number <= hardState.term) this.durable.add(number);
    }
    for (const number of this.#lazy) {
      if (applied && number <= applied.index) this.durable.add(number);
    }
    commit.done(null);
  }
}

function rowsOf(bytes: number): readonly StoredRow[] {
  if (bytes === 0) return [];
  const data = new Uint8Array(bytes);
  return [{ ino: 2, parent: 1, name: "a", kind: "file", mtime: 0, version: 1, writer: 1, data }];
}

Deno.test("PersistDriver limits the backlog of large files to what a small disk can handle", () => {
  const bench = new Bench();
  const whole = LATER_BYTES_MAX / 2;
  bench.write("applied", whole);
  assert.equal(bench.derived.length, 0, "it waits for more");
  bench.write("applied", whole);
  assert.equal(bench.derived.length, 1, "it is written before it is due");
  bench.write("applied", whole);
  bench.write("entries");
  assert.equal(bench.ordered.length, 1);
  bench.end(bench.ordered);
  bench.write("applied", whole);
  bench.write("entries");
  assert.equal(bench.ordered.length, 0, "further writes wait");
  bench.end(bench.derived);
  assert.deepEqual([bench.ordered.length, bench.derived.length], [1, 1]);
});

Deno.test("PersistDriver writes entries while the disk is busy with applied state", () => {
  const bench = new Bench();
  bench.write("applied");
  bench.clock.pass(LAZY_BESIDE_MS);
  bench.write("entries");
  bench.frame();
  assert.deepEqual([bench.derived.length, bench.ordered.length], [1, 1]);
  bench.end(bench.ordered);
  assert.equal(bench.sent, 1);
  bench.write("vote");
  assert.equal(bench.ordered.length, 0, "a vote waits for both");
  bench.end(bench.derived);
  assert.equal(bench.ordered.length, 1);
});

Deno.test("PersistDriver sends, reads and reports nothing too early, in any order of commit completion", () => {
  for (let seed = 1; seed <= 500; seed++) {
    const random = new Prng(seed);
    const bench = new Bench();
    let frames = 0;
    let reads = 0;
    for (let step = 0; step < 120; step++) {
      const what = random.between(1, 20);
      if (what <= 6) bench.write("entries");
      else if (what <= 9) bench.write("applied");
      else if (what === 10) bench.write("vote");
      else if (what <= 13) bench.clock.pass(random.between(1, LAZY_BESIDE_MS));
      else if (what <= 15) bench.end(bench.derived);
      else if (what <= 18) bench.end(bench.ordered);
      else if (what === 19 && reads < 20) reads += Number(bench.read() === undefined);
      else frames += Number(bench.frame() === undefined);
    }
    for (let round = 0; round < 20; round++) {
      bench.clock.pass(LAZY_BESIDE_MS);
      bench.end(bench.ordered);
      bench.end(bench.derived);
    }
    assert.deepEqual(
      [bench.sent, bench.reads],
      [frames, reads],
      `seed ${seed}: nothing is left over`,
    );
  }
});

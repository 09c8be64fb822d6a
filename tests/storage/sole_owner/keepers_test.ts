/** The keepers of a sole owner `a` and of its follower `b`, with a clock that stands still. */
import assert from "node:assert/strict";
import {
  DURABLE,
  newDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import {
  type DatabaseQuestion,
  DOWN,
  type Instance,
  InstanceKeeper,
  type KeptInstance,
  OWNABLE_DATABASE,
  perform,
} from "../../../mod/storage/mod.ts";
import { NAME, OwnerBench } from "./bench.ts";
import type { KeeperParts } from "../../../mod/storage/databases/keeper/parts.ts";

const FIRST = { epoch: 1, origin: 0, index: 10, writer: "a", isWhole: false };
const POSITION = { id: "shop", epoch: 1, origin: 0, index: 50 };
const ALONE: ReplicatedDatabase = {
  ...newDatabase(["a", "b"], 0),
  writer: "a",
  generation: 1,
  current: { a: DURABLE },
  checks: { a: "", b: "" },
  instances: { a: { proven: "a1" }, b: {} },
  lineage: { id: "shop", epochs: [FIRST] },
};

type Bench = OwnerBench<ReplicatedDatabase>;

/** A keeper whose server only notes what it is told. */
class KeptHost {
  readonly calls: string[] = [];
  readonly questions: DatabaseQuestion[] = [];
  isPeerAlive = true;
  readonly #keeper: InstanceKeeper;
  #instance: Instance;

  constructor(node: Pick<KeeperParts, "self" | "read" | "change">, instance: Partial<Instance>) {
    this.#instance = { ...DOWN, run: `${node.self}1`, position: POSITION, ...instance };
    this.#keeper = new InstanceKeeper({
      ...node,
      barrier: () => Promise.resolve(),
      isAlive: (other) => other === node.self || this.isPeerAlive,
      addressOf: (other) => other,
      isLeftAlone: () => false,
      questions: () => this.questions,
      answer: ({ event }, status) => void this.calls.push(`${event}: ${status}`),
      say() {},
      monotonicNow: () => 0,
      wallNow: () => 0,
      pause: () => Promise.resolve(),
    });
  }

  async work(): Promise<void> {
    const note = (call: string) => Promise.resolve(void this.calls.push(call));
    const look = () => Promise.resolve(this.#instance);
    const local: KeptInstance = {
      observe: look,
      agent: { kill: () => note("kill"), masked: (text) => text },
      config: { warning: null, hasArrived: true, keep: () => note("configure") },
      server: {
        isSynchronous: true,
        look,
        fault: () => Promise.resolve(null),
        settle: () => Promise.resolve([]),
        prepare: () => note("prepare"),
        mark: () => note("mark"),
        follow: () => note("follow"),
        demote: () => note("demote"),
        waitFor: (waitsFor) => {
          this.#instance = { ...this.#instance, waitsFor };
          return note(`wait for [${waitsFor}]`);
        },
      },
    };
    await perform(this.#keeper.work(local));
  }
}

function keepOwner(bench: Bench, instance: Partial<Instance>): KeptHost {
  return new KeptHost({
    self: "a",
    read: () => ({ database: bench.view, version: bench.store.read(NAME).version }),
    change(next, version) {
      if (bench.change(next, version)) return Promise.resolve(true);
      if (!bench.isQuorate) return Promise.reject(new ProblemError("config.no-quorum", ""));
      bench.settle();
      return Promise.resolve(true);
    },
  }, { role: "writer", ...instance });
}

function keepFollower(bench: Bench): KeptHost {
  let reads = 0;
  return new KeptHost({
    self: "b",
    // A new version makes the keeper look each time.
    read: () => ({ database: bench.committed, version: ++reads }),
    change(next) {
      bench.edit(next);
      return Promise.resolve(true);
    },
  }, { role: "follower" });
}

Deno.test("a follower waits for the epoch in the owner's note, and is set aside after a restore", async () => {
  for (const origin of [50, 30]) {
    const bench = new OwnerBench(OWNABLE_DATABASE, ALONE).settle();
    const second = { ...FIRST, epoch: 2, origin, index: origin };
    const lineage = { id: "shop", epochs: [{ ...FIRST, index: origin }, second] };
    bench.answersBarriers = false;
    assert.ok(bench.change({ generation: 2, lineage }));

    const follower = keepFollower(bench);
    await follower.work();
    await follower.work();
    assert.ok(!follower.calls.includes("follow"));

    await keepOwner(bench, { position: { ...POSITION, epoch: 2, origin } }).work();
    await follower.work();
    const isRestored = origin < POSITION.index;
    assert.equal(follower.calls.includes("follow"), !isRestored);
    assert.deepEqual(bench.committed.rejected, isRestored ? ["b"] : []);
  }
});

Deno.test("once its follower is down, the owner confirms alone before any other work or wait", async () => {
  const current = { a: DURABLE, b: DURABLE };
  const bench = new OwnerBench(OWNABLE_DATABASE, { ...ALONE, current }).settle();
  const followers = new Map([["b", { run: "", isDurable: true, isComplete: true, index: 50 }]]);
  const owner = keepOwner(bench, { followers });
  await owner.work();
  bench.settle();
  await owner.work();

  owner.calls.length = 0;
  owner.isPeerAlive = false;
  bench.answersBarriers = false;
  await owner.work();
  assert.equal(owner.calls[0], "wait for []");
  assert.deepEqual(bench.committed.current, current);
});

Deno.test("without a majority, the owner restarts its server although it still hears its peer", async () => {
  const bench = new OwnerBench(OWNABLE_DATABASE, ALONE).settle();
  bench.isQuorate = false;
  const owner = keepOwner(bench, { role: "follower", run: "a2" });
  owner.questions.push({ id: "1", event: "claim" });
  await owner.work();
  assert.ok(owner.calls.includes("claim: 0"));
});

/** In a series of writes, a leader sends batches to the voters that its commits do not need. */
import assert from "node:assert/strict";
import { BATCH_MS, SERIES_GAP_MS, SERIES_WRITES } from "../../../mod/config/raft/batching.ts";
import { specOf } from "../cluster.ts";
import { Lone, transactionOf } from "../lone.ts";

/** A leader whose followers answer only when the test says so. */
class Leader extends Lone {
  #writes = 0;

  constructor(nodes: number) {
    super(specOf(nodes, false));
    this.lead(2);
    this.sleep(BATCH_MS);
  }

  get lastIndex(): number {
    return this.core.view().lastIndex;
  }

  /** Index of the last entry that was sent to a node. */
  sentTo(node: number): number {
    const { prevIndex = 0, entries = [] } = this.last(node, "append") ?? {};
    return prevIndex + entries.length;
  }

  /** Proposes a write; then these nodes acknowledge what they were sent, in this order. */
  write(...answering: readonly number[]): string {
    const path = `file-${++this.#writes}`;
    this.propose(path, transactionOf(this.#writes, [{ op: "create", path }]));
    for (const node of answering) this.acknowledge(node, this.sentTo(node));
    return path;
  }

  /** Writes until the next write belongs to a series. */
  beginSeries(...answering: readonly number[]): void {
    for (let count = 0; count < SERIES_WRITES; count++) {
      this.write(...answering);
      for (const node of answering) assert.equal(this.sentTo(node), this.lastIndex);
    }
  }

  /** Lets time pass as the runtime does: the core runs only at its deadlines. */
  sleep(ms: number): void {
    const end = this.now + ms;
    while (this.core.deadline() <= end) this.pass(Math.max(0, this.core.deadline() - this.now));
    this.now = end;
  }
}

Deno.test("in a series of writes, the slower of two followers gets one batch", () => {
  const leader = new Leader(3);
  leader.beginSeries(2, 3);
  const before = leader.lastIndex;
  for (let count = 0; count < 5; count++) assert.ok(leader.outcomes.get(leader.write(2))?.ok);
  leader.sleep(BATCH_MS - 1);
  assert.equal(leader.sentTo(3), before);
  leader.sleep(1);
  const batch = leader.last(3, "append");
  assert.deepEqual([batch?.entries.length, batch?.commit], [5, before + 5]);
});

Deno.test("if the faster follower stalls, the next batch commits, and the other takes its place", () => {
  const leader = new Leader(3);
  leader.beginSeries(2, 3);
  leader.sleep(1);
  const stalled = leader.write();
  leader.sleep(BATCH_MS - 1);
  leader.acknowledge(3, leader.sentTo(3));
  assert.ok(leader.outcomes.get(stalled)?.ok);
  assert.ok(leader.outcomes.get(leader.write(3))?.ok);
});

Deno.test("after a pause, every follower gets each write at once again", () => {
  const leader = new Leader(3);
  leader.beginSeries(2, 3);
  leader.sleep(SERIES_GAP_MS);
  leader.beginSeries(2, 3);
});

Deno.test("the only follower of a pair never waits for a batch", () => {
  const leader = new Leader(2);
  for (let count = 0; count < 3 * SERIES_WRITES; count++) {
    assert.ok(leader.outcomes.get(leader.write(2))?.ok);
  }
});

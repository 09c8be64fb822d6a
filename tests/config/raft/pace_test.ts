/** When a leader sends heartbeats and the commit index, if no write carries them. */
import assert from "node:assert/strict";
import { timingOf } from "../../../mod/base/timing.ts";
import {
  IDLE_BEATS,
  SPREAD_MS,
  STREAM_COMMITS,
  STREAM_SPREAD_MS,
} from "../../../mod/config/raft/replication.ts";
import { specOf } from "../cluster.ts";
import { Lone, transactionOf } from "../lone.ts";

const { raftBeatMs, electionMinMs } = timingOf("fast");

function leader(): Lone {
  const lone = new Lone(specOf(2, false));
  lone.lead(2);
  return lone;
}

/** The follower answers that it has applied the whole log. */
function answer(lone: Lone): void {
  const { term, lastIndex: index, stateCrc: state, content } = lone.core.view();
  const rest = { chain: lone.chain(index), applied: index, round: 0, diverged: false };
  lone.hear(2, { kind: "append-reply", term, ok: true, index, state, content, ...rest });
}

/** Lets time pass until the leader sends something; returns how long that took. */
function untilSent(lone: Lone): number {
  const [from, count] = [lone.now, lone.sent.length];
  while (lone.sent.length === count) lone.pass(1);
  return lone.now - from;
}

Deno.test("an idle leader sends fewer heartbeats, but only while each is answered", () => {
  const lone = leader();
  for (let beats = 0; beats < 3; beats++) {
    untilSent(lone);
    answer(lone);
  }
  assert.equal(untilSent(lone), electionMinMs / IDLE_BEATS);
  assert.equal(untilSent(lone), electionMinMs / IDLE_BEATS);
  assert.equal(untilSent(lone), raftBeatMs);
});

Deno.test("the commit index waits longer for a write only at the end of a series of writes", () => {
  const lone = leader();
  let number = 0;
  const waitAfter = (writes: number) => {
    untilSent(lone);
    for (let count = 0; count < writes; count++) {
      const path = `file-${++number}`;
      lone.propose(path, transactionOf(number, [{ op: "create", path }]));
      lone.acknowledge(2, lone.core.view().lastIndex);
    }
    return untilSent(lone);
  };
  assert.deepEqual([1, STREAM_COMMITS + 1, 1].map(waitAfter), [
    SPREAD_MS,
    STREAM_SPREAD_MS,
    SPREAD_MS,
  ]);
});

Deno.test("a leader that has lost its majority notices that before it appends a write", () => {
  const lone = leader();
  const { lastIndex } = lone.core.view();
  lone.now += 2 * electionMinMs;
  lone.propose("late", transactionOf(1, [{ op: "create", path: "late" }]));
  assert.equal(lone.core.leads, false);
  assert.equal(lone.core.view().lastIndex, lastIndex);
});

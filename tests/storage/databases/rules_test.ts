/** Which instance of a replicated database may become the writer, and which may be overwritten. */
import assert from "node:assert/strict";
import {
  EPOCHS_MAX,
  type Position,
  withNotes,
} from "../../../mod/base/cluster/database_lineage.ts";
import {
  DURABLE,
  newDatabase,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
  withDiscarded,
  withLoss,
} from "../../../mod/base/cluster/replicated_database.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { DATABASE_KIND } from "../../../mod/operations/databases/kind.ts";
import { withEpoch } from "../../../mod/storage/databases/lineage.ts";
import { DatabaseCluster } from "./model.ts";
import { type Claimant, judgeClaim } from "../../../mod/storage/databases/claim.ts";
import {
  judgeFollowing,
  judgeTail,
  nextOfFollower,
} from "../../../mod/storage/databases/follower.ts";
import { nextOfWriter, withSent, type WriterScene } from "../../../mod/storage/databases/writer.ts";

const SEEDS = Number(Deno.env.get("PENTAD_TEST_SEEDS") ?? 150);
const STEPS = 1500;
/** The record as version 0.1.0 writes it. */
const RELEASED: ReplicatedDatabase = {
  ...newDatabase(["nodeA", "nodeB"], 1),
  writer: "nodeA",
  generation: 1,
  current: { nodeA: DURABLE, nodeB: DURABLE },
};
const ENDED = { epoch: 2, origin: 10, index: 50, writer: "nodeB", isWhole: false };
const NEWEST = { epoch: 3, origin: 50, index: 70, writer: "nodeA", isWhole: false };
const BOTH: ReplicatedDatabase = {
  ...RELEASED,
  lineage: { id: "shop", epochs: [ENDED, NEWEST] },
  instances: { nodeA: { proven: "a" }, nodeB: { run: "b", proven: "b" } },
};
const EMPTY: Position = { id: "", epoch: 0, origin: 0, index: 0 };
const WRITER: WriterScene = {
  self: "nodeA",
  run: "a",
  isDurable: true,
  now: 2,
  saved: at(90),
  isMarkDue: false,
  isPositionDue: false,
  isUncertain: false,
  waitsFor: ["nodeB"],
  runs: "b",
  followers: new Map([["nodeB", { run: "", isDurable: true, isComplete: true, index: 95 }]]),
};

function at(index: number, { epoch, origin } = NEWEST): Position {
  return { id: "shop", epoch, origin, index };
}

/** Judges a claim of nodeB, whose server has restarted. Returns the refusal, or the verdict. */
function claim(change: Partial<Claimant>, record = BOTH): string {
  const judged = judgeClaim(record, {
    self: "nodeB",
    run: "again",
    isDurable: true,
    isSynchronous: true,
    position: at(80),
    reports: new Map(),
    ...change,
  });
  if (judged.verdict === "defer") return `not yet: ${judged.why}`;
  return judged.verdict === "refuse" ? judged.why : judged.verdict;
}

function stored(record: ReplicatedDatabase, change: Partial<WriterScene>): ReplicatedDatabase {
  const step = nextOfWriter(record, { ...WRITER, ...change });
  assert.ok(step?.step === "store", JSON.stringify(step));
  return step.next;
}

function simulate(hasAccidents: boolean, expected: readonly string[]): void {
  const seen = new Map<string, number>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const cluster = new DatabaseCluster(new Prng(seed), hasAccidents);
    try {
      for (let step = 0; step < STEPS; step++) cluster.step();
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
    for (const [what, count] of cluster.seen) seen.set(what, (seen.get(what) ?? 0) + count);
  }
  for (const what of ["confirmed", "claimed", "refused", "joined", "left", ...expected]) {
    assert.ok((seen.get(what) ?? 0) > SEEDS / 3, `${what}: ${seen.get(what)}`);
  }
}

Deno.test("no instance writes without every confirmed transaction, whatever fails", () => {
  simulate(false, ["overwritten"]);
});

Deno.test("no accident makes pentad overwrite a confirmed transaction", () => {
  simulate(true, ["overwritten", "set aside", "configuration restored", "compared", "undo"]);
});

Deno.test("an instance becomes the writer only if the record lists it as current", () => {
  assert.equal(claim({}), "grant");
  assert.match(claim({}, { ...BOTH, current: { nodeA: DURABLE } }), /nodeA has newer/);
  assert.match(claim({}, { ...BOTH, current: {} }), /no instance is known/);
  const inMemory = { ...BOTH, current: { nodeA: DURABLE, nodeB: "b" } };
  assert.equal(claim({ run: "b", isDurable: false }, inMemory), "grant");
  assert.match(claim({ isDurable: false }, inMemory), /only in memory/);
});

Deno.test("an instance must show the recorded identity and position", () => {
  const cases: readonly (readonly [Position, RegExp])[] = [
    [at(70), /^grant$/],
    [EMPTY, /is missing/],
    [{ ...at(80), id: "other" }, /belongs to another database/],
    [at(69), /is older/],
    [at(99, ENDED), /is older/],
    [{ ...at(80), origin: 51 }, /changed outside/],
    [{ ...at(80), epoch: 4 }, /changed outside/],
  ];
  for (const [position, answer] of cases) assert.match(claim({ position }), answer);
});

Deno.test("a restarted instance is compared with the others, and a proven one need not be", () => {
  const reports = (position: Position | null) => new Map([["nodeA", position]]);
  assert.equal(claim({ reports: null }), "compare");
  assert.equal(claim({ reports: null, run: "b" }), "grant");
  assert.match(claim({ reports: reports(at(81)) }), /lacks transactions that nodeA has/);
  for (const behind of [at(80), EMPTY, null]) {
    assert.equal(claim({ reports: reports(behind) }), "grant");
  }
});

Deno.test("of the followers of an asynchronous writer, only the furthest takes over", () => {
  const three = {
    ...BOTH,
    current: { ...BOTH.current, nodeC: DURABLE },
    checks: { ...BOTH.checks, nodeC: "" },
  };
  const reports = (index: number) => new Map([["nodeA", at(99)], ["nodeC", at(index)]]);
  const proven = { run: "b", isSynchronous: false };
  assert.match(claim({ ...proven, reports: reports(81) }, three), /that nodeC has/);
  assert.equal(claim({ ...proven, reports: reports(80) }, three), "grant");
});

Deno.test("after a restore of the configuration, every instance is compared", () => {
  const restored = DATABASE_KIND.afterRestore(BOTH);
  const later = { ...at(5), epoch: 7 };
  const reports = (position: Position) => new Map([["nodeA", position]]);
  assert.match(claim({}, restored), /^not yet: .* nodeA cannot be compared/);
  assert.match(claim({ reports: reports(later) }, restored), /that nodeA has/);
  assert.equal(claim({ position: later, reports: reports(at(99)) }, restored), "grant");
});

Deno.test("a node that joins a restored cluster is compared, unless it brings no data", () => {
  const restored = DATABASE_KIND.afterRestore(BOTH);
  const left = DATABASE_KIND.withoutNode(restored, { node: "nodeA", now: 2 });
  const beside = (position: Position) => claim({ reports: new Map([["nodeA", position]]) }, left);
  assert.match(DATABASE_KIND.whyNoneCurrent?.(left) ?? "", /once all its nodes have joined/);
  assert.equal(beside(at(80)), "grant");
  assert.match(beside(at(81)), /that nodeA has/);
  assert.match(beside(EMPTY), /^not yet: /);
  assert.match(beside({ ...at(1), id: "other" }), /^not yet: /);
});

Deno.test("an instance from before the record began is set aside, not overwritten", () => {
  const lineage = withEpoch(undefined, undefined, { ...at(70), writer: "nodeA" });
  const later = withEpoch(lineage, undefined, { ...at(90), epoch: 5, writer: "nodeA" });
  const pruned = { ...BOTH, lineage: { ...later, epochs: later.epochs.slice(-1) } };
  const judge = (position: Position) => judgeFollowing(pruned, { self: "nodeB", position });
  assert.match(judge(at(60, ENDED))?.why ?? "", /too old to be compared/);
  assert.equal(judge(at(75)), null, "every instance has passed this epoch");
});

Deno.test("a half overwritten instance is not used, even if the loss is accepted", () => {
  const chosen = withLoss(BOTH, { node: "nodeB", now: 2 });
  assert.equal(claim({ position: at(1, ENDED) }, chosen), "grant");
  assert.match(claim({}, withNotes(chosen, "nodeB", { isPartial: true })), /half overwritten/);
});

Deno.test("the former writer stays current until the promotion is recorded", () => {
  const claimant = { self: "nodeB", run: "b", isDurable: true, isSynchronous: true };
  const granted = judgeClaim(BOTH, { ...claimant, position: at(80), reports: null });
  assert.ok(granted.verdict === "grant");
  assert.equal(claim({ self: "nodeA" }, granted.next), "grant");
  const waiting = { self: "nodeA", role: "down", run: "", isFollowing: false } as const;
  assert.equal(nextOfFollower(granted.next, { ...waiting, isWriterAlive: true }), null);
  const saved = { ...at(81), epoch: 4, origin: 80 };
  const { current, lineage } = stored(granted.next, { self: "nodeB", run: "b", saved });
  assert.deepEqual(current, { nodeB: DURABLE });
  assert.deepEqual(lineage?.epochs.slice(1), [
    { ...NEWEST, index: 80, isWhole: true },
    { epoch: 4, origin: 80, index: 81, writer: "nodeB", isWhole: false },
  ]);
});

Deno.test("an instance is set aside if following would overwrite what may have been confirmed", () => {
  const why = (position: Position, epochs = [ENDED, NEWEST]) =>
    judgeFollowing({ ...BOTH, lineage: { id: "shop", epochs } }, { self: "nodeB", position })?.why;
  for (const harmless of [EMPTY, at(50, ENDED), at(99), at(9, { ...ENDED, epoch: 1 })]) {
    assert.equal(why(harmless), undefined);
  }
  assert.equal(why(at(51, ENDED), [{ ...ENDED, isWhole: true }, NEWEST]), undefined);
  assert.match(why(at(51, ENDED)) ?? "", /may have been confirmed/);
  assert.match(why({ ...at(60), origin: 49 }) ?? "", /never had/);
  assert.match(why({ ...at(60), id: "other" }) ?? "", /another database/);
  const full = Array.from({ length: EPOCHS_MAX }, (_, n) => ({ ...NEWEST, epoch: 3 + n }));
  assert.match(why(at(1, ENDED), full) ?? "", /too old to be compared/);
});

Deno.test("a former writer drops its last transactions only while another instance has them", () => {
  const lineage = { id: "shop", epochs: [{ ...ENDED, isWhole: true }, NEWEST] };
  const old: ReplicatedDatabase = { ...BOTH, current: { nodeA: DURABLE }, lineage };
  const pending = { position: at(80), isWhole: false, run: "a", epoch: 4 };
  const cases: readonly (readonly [Partial<ReplicatedDatabase>, boolean, string])[] = [
    [{}, true, "drop"],
    [{}, false, "wait"],
    [{ current: BOTH.current }, true, "keep"],
    [{ current: BOTH.current }, false, "keep"],
    [{ current: {} }, true, "keep"],
    [{ claim: pending }, true, "keep"],
    [{ lineage: BOTH.lineage }, true, "keep"],
  ];
  for (const [change, isCovered, tail] of cases) {
    assert.equal(judgeTail({ ...old, ...change }, { self: "nodeB", isCovered }), tail);
  }
});

Deno.test("an instance that writes without the record's permission is stopped", () => {
  assert.equal(nextOfWriter(BOTH, { ...WRITER, self: "nodeB", run: "b" })?.step, "end");
  assert.equal(nextOfWriter(BOTH, { ...WRITER, run: "by-hand" })?.step, "end");
  assert.equal(nextOfWriter(BOTH, WRITER), null);
  const seen = { self: "nodeB", run: "b", isFollowing: true, isWriterAlive: true } as const;
  assert.deepEqual(nextOfFollower(BOTH, { ...seen, role: "writer" }), { step: "end" });
  assert.equal(nextOfFollower(BOTH, { ...seen, role: "follower" }), null);
});

Deno.test("a follower whose server has restarted must catch up again", () => {
  const left = stored(withNotes(BOTH, "nodeB", { run: "again" }), {});
  assert.deepEqual(left.current, { nodeA: DURABLE });
  const back = withNotes(left, "nodeB", { run: "again" });
  assert.equal(nextOfWriter(back, WRITER)?.step, "wait-for");
  assert.equal(stored(back, { runs: "again" }).instances?.nodeB?.proven, "again");
});

Deno.test("the permission to overwrite an instance ends once it is current again", () => {
  // It already follows, so it announces no further run.
  const catchingUp = withNotes({ ...BOTH, current: { nodeA: DURABLE } }, "nodeB", { run: "b" });
  const { current, instances } = stored(withDiscarded(catchingUp, "nodeB"), {});
  assert.deepEqual(current, BOTH.current);
  assert.equal(instances?.nodeB?.isDiscarded, undefined);
});

Deno.test("a position is recorded only once every current instance has it", () => {
  const due = { isPositionDue: true };
  assert.deepEqual(stored(BOTH, due).lineage?.epochs, [{ ...NEWEST, index: 90 }]);
  assert.deepEqual(stored(BOTH, { ...due, saved: at(96) }).lineage?.epochs, [NEWEST]);
});

Deno.test("a record of version 0.1.0 gains the identity of the data that its writer has", () => {
  const scene = { runs: "" };
  const unmarked = nextOfWriter(RELEASED, { ...WRITER, ...scene, saved: EMPTY, isMarkDue: true });
  assert.deepEqual(unmarked, { step: "mark", marker: { ...EMPTY, epoch: 1, origin: null } });
  const { current, lineage } = stored(RELEASED, scene);
  assert.deepEqual(current, RELEASED.current);
  assert.deepEqual(lineage, { id: "shop", epochs: [{ ...NEWEST, index: 90 }], since: 3 });
  assert.equal(claim({ position: EMPTY }, RELEASED), "grant");
});

Deno.test("only followers that have received the last writes stay current after a handover", () => {
  assert.equal(withSent(BOTH, { self: "nodeA", sent: ["nodeB"], now: 2 }), BOTH);
  const left = withSent(BOTH, { self: "nodeA", sent: [], now: 2 });
  assert.deepEqual(left.current, { nodeA: DURABLE });
});

Deno.test("a handover that resumes after a takeover leaves the record alone", () => {
  assert.equal(withSent(BOTH, { self: "nodeB", sent: [], now: 2 }), BOTH);
});

Deno.test("after an accepted loss, the newer instance is kept isolated", () => {
  const lost = withLoss({ ...BOTH, current: { nodeA: DURABLE } }, { node: "nodeB", now: 2 });
  assert.deepEqual([lost.current, lost.rejected], [{ nodeB: DURABLE }, ["nodeA"]]);
  const returned = { self: "nodeA", role: "follower", run: "a", isFollowing: true } as const;
  assert.deepEqual(nextOfFollower(lost, { ...returned, isWriterAlive: true }), { step: "end" });
});

Deno.test("a damaged record names no instance", () => {
  for (const whole of [BOTH, RELEASED]) {
    assert.deepEqual(parseDatabase(printDatabase(whole)), whole);
  }
  const damaged = [
    { ...BOTH, current: { nodeC: DURABLE } },
    { ...BOTH, rejected: ["nodeA"] },
    { ...BOTH, writer: "nodeC" },
    { ...BOTH, checks: {} },
    { ...BOTH, generation: -1 },
    { ...BOTH, lineage: { id: "shop", epochs: [] } },
    { ...BOTH, lineage: { id: "shop", epochs: [{ ...NEWEST, index: NaN }] } },
  ];
  for (const each of damaged) assert.equal(parseDatabase(printDatabase(each)), null);
  assert.equal(parseDatabase(new TextEncoder().encode("{")), null);
});

Deno.test("the largest record still parses, whatever its texts are", () => {
  const nodes = Array.from({ length: 8 }, (_, n) => String(n).padStart(63, "n"));
  const [most, run] = [Number.MAX_SAFE_INTEGER, "r".repeat(40)];
  const position = { id: "9".repeat(20), epoch: 99_999, origin: most, index: most };
  const text = "\u0001".repeat(999);
  const notes = { run, proven: run, report: { survey: 1e9, position }, refusal: text };
  const each = <T>(value: T) => Object.fromEntries(nodes.map((node) => [node, value]));
  const [writer = ""] = nodes;
  const { id, ...place } = position;
  const record: ReplicatedDatabase = {
    ...newDatabase(nodes, 1),
    writer,
    current: each(run),
    checks: each(text),
    instances: each(notes),
    claim: { position, isWhole: false, run, epoch: 99_999 },
    lineage: { id, epochs: Array(EPOCHS_MAX).fill({ ...place, writer, isWhole: false }) },
  };
  assert.notEqual(parseDatabase(printDatabase(record)), null);
});

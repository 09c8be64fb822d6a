/** What a sole owner in a record means for its peer, for its own restarts, and for changes of members. */
import assert from "node:assert/strict";
import { type Position, withNotes } from "../../../mod/base/cluster/database_lineage.ts";
import {
  DURABLE,
  newDatabase,
  type ReplicatedDatabase,
  withLoss,
} from "../../../mod/base/cluster/replicated_database.ts";
import type { OwnableRecord } from "../../../mod/base/replication/sole_owner.ts";
import { DATABASE_KIND } from "../../../mod/operations/databases/kind.ts";
import { DISK_KIND } from "../../../mod/operations/disks/kind.ts";
import type { RecordKind } from "../../../mod/operations/record_kind.ts";
import { OWNABLE_DATABASE, OWNABLE_DISK } from "../../../mod/storage/mod.ts";
import { flawOf } from "../../../mod/storage/copies/disk_proofs.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";
import { OwnerBench } from "./bench.ts";
import { awaitsRelease, type Claimant, judgeClaim } from "../../../mod/storage/databases/claim.ts";
import { judgeFollowing, nextOfFollower } from "../../../mod/storage/databases/follower.ts";
import { nextOfWriter } from "../../../mod/storage/databases/writer.ts";

const SOLE = { node: "a", id: "1" };
const FIRST: Position = { id: "shop", epoch: 1, origin: 0, index: 50 };
const DATABASE: ReplicatedDatabase = {
  ...newDatabase(["a", "b"], 0),
  writer: "a",
  generation: 1,
  epoch: 1,
  current: { a: DURABLE, b: DURABLE },
  instances: { a: { proven: "a1" }, b: { run: "b1", proven: "b1" } },
  lineage: {
    id: "shop",
    epochs: [{ epoch: 1, origin: 0, index: 10, writer: "a", isWhole: false }],
  },
};
const OWNED = { ...DATABASE, sole: SOLE };
const CLAIMANT: Claimant = {
  self: "a",
  run: "a2",
  position: FIRST,
  isDurable: true,
  isSynchronous: true,
  reports: new Map(),
};

/** Returns the records after a claim and after the promotion. */
function promote(database: ReplicatedDatabase, claimant: Claimant) {
  const claim = judgeClaim(database, claimant);
  assert.ok(claim.verdict === "grant", JSON.stringify(claim));
  const { position } = claimant;
  const step = nextOfWriter(claim.next, {
    ...claimant,
    saved: { ...position, epoch: claim.next.claim.epoch, origin: position.index },
    now: 1,
    isMarkDue: false,
    isPositionDue: false,
    isUncertain: false,
    waitsFor: [],
    runs: "",
    followers: new Map(),
  });
  assert.ok(step?.step === "store");
  return { claimed: claim.next, promoted: step.next };
}

function restartAlone(): OwnerBench<ReplicatedDatabase> {
  const bench = new OwnerBench(OWNABLE_DATABASE, DATABASE).settle();
  bench.isQuorate = false;
  const { claimed, promoted } = promote(bench.view, CLAIMANT);
  assert.ok(bench.change(claimed) && bench.change(promoted));
  return bench;
}

function mayFollow(database: ReplicatedDatabase, index: number): boolean {
  return judgeFollowing(database, { self: "b", position: { ...FIRST, index } }) === null;
}

Deno.test("a sole owner begins an epoch without a majority, and commits it beside its peer's changes", () => {
  const bench = restartAlone();
  assert.ok(!bench.change({ current: DATABASE.current }));
  bench.restart();
  bench.edit(
    withNotes({ ...bench.committed, rejected: ["b"], current: { a: DURABLE } }, "b", {
      refusal: "foreign",
    }),
  );
  const { lineage, instances, rejected } = bench.settle().committed;
  assert.deepEqual(lineage?.epochs.map(({ epoch, index }) => [epoch, index]), [[1, 50], [2, 50]]);
  assert.deepEqual([instances, rejected], [{ a: { proven: "a2" }, b: { refusal: "foreign" } }, [
    "b",
  ]]);
});

Deno.test("after a reboot, the owner's unrecorded epoch counts, and its follower is old", () => {
  const bench = restartAlone();
  const claimant = {
    ...CLAIMANT,
    run: "a3",
    position: { ...FIRST, epoch: 2, origin: 50, index: 90 },
  };
  assert.equal(
    judgeClaim(OWNED, claimant).verdict,
    "refuse",
    "with its note, it would know the epoch",
  );
  bench.reboot();
  const { committed } = bench.settle();
  assert.deepEqual(committed.current, { a: DURABLE });
  const { promoted } = promote(committed, claimant);
  assert.deepEqual([50, 51].map((index) => mayFollow(promoted, index)), [true, false]);
  assert.equal(promoted.instances?.a?.mayBeAhead, undefined);
});

Deno.test("after several lost epochs, a follower follows only up to where the owner's data left its epoch", () => {
  const position = { ...FIRST, epoch: 3, origin: 90, index: 95 };
  const cases = [
    { history: [{ epoch: 1, origin: 0, index: 50 }], end: 50 },
    { history: [{ epoch: 1, origin: 0, index: 30 }], end: 30 },
    { history: undefined, end: 10 },
  ];
  for (const recorded of [OWNED, promote(OWNED, CLAIMANT).claimed]) {
    const rebooted = OWNABLE_DATABASE.assumeChanged(recorded, "a");
    for (const { history, end } of cases) {
      const { promoted } = promote(rebooted, { ...CLAIMANT, run: "a4", position, history });
      assert.deepEqual([end, end + 1].map((index) => mayFollow(promoted, index)), [true, false]);
    }
  }
});

Deno.test("without a majority, an image of the owner's disk from before it went on alone is refused", () => {
  const shared = "00000000000000a0";
  const generations = { a: shared, b: shared };
  const bench = new OwnerBench(OWNABLE_DISK, { ...replicatedDisk(["a", "b"]), generations })
    .settle();
  bench.isQuorate = false;
  assert.ok(bench.change({ current: ["a"] }));
  assert.ok(bench.change({ generations: { ...generations, a: "00000000000000b0" } }));

  bench.restart();
  for (const disk of [bench.view, bench.settle().committed]) {
    assert.equal(flawOf(disk, "a", { generations: [shared], isWhole: true }), "rolled-back");
  }
});

Deno.test("a follower of Redis that has outlived the owner's reboot follows if their markers agree", () => {
  const rebooted = OWNABLE_DATABASE.assumeChanged(OWNED, "a");
  for (const report of [FIRST, null]) {
    const claimant = { ...CLAIMANT, isSynchronous: false, reports: new Map([["b", report]]) };
    assert.equal(mayFollow(promote(rebooted, claimant).promoted, 55), report !== null);
  }
});

Deno.test("a server with its data only in memory is never the sole owner", () => {
  const bench = new OwnerBench(OWNABLE_DATABASE, { ...DATABASE, current: { a: "a1", b: "b1" } });
  assert.equal(bench.settle().committed.sole, undefined);
});

Deno.test("the peer of a sole owner neither claims nor attaches on the word of the list", () => {
  const claimant = { ...CLAIMANT, self: "b", run: "b1" };
  const scene = {
    self: "b",
    role: "down",
    run: "",
    isFollowing: false,
    isWriterAlive: true,
  } as const;
  const decide = (database: ReplicatedDatabase) => [
    judgeClaim(database, claimant).verdict,
    nextOfFollower(database, scene)?.step,
    ...[true, false].map((isAlive) =>
      awaitsRelease(database, { self: "b", isAlive: () => isAlive })
    ),
  ];
  assert.deepEqual(decide(DATABASE), ["grant", "follow", false, false]);
  assert.deepEqual(decide(OWNED), ["defer", undefined, true, false]);
});

Deno.test("the heir of an overruled owner does not reuse an epoch that the owner began alone", () => {
  const bench = restartAlone();
  const removed = DATABASE_KIND.withoutNode(bench.committed, { node: "a", now: 1 });
  for (const before of [bench.committed, removed]) {
    const chosen = { ...withLoss(before, { node: "b", now: 1 }), sole: undefined };
    const { claimed } = promote(chosen, { ...CLAIMANT, self: "b" });
    assert.ok(claimed.claim.epoch > (bench.view.epoch ?? Infinity));
  }
});

function checkKind<R extends OwnableRecord>(kind: RecordKind<R>, record: R): void {
  const describe = (next: R) => {
    const stored = kind.parse(kind.print(next)) ?? assert.fail("it parses");
    return [kind.current(stored).join(), stored.sole?.node];
  };
  const replace = (node: string, survivor: string) =>
    kind.withSuccessor(record, "data", {
      node,
      now: 1,
      survivors: [survivor],
      places: new Map(),
      bytesOf: () => 1,
    });

  assert.deepEqual(describe(kind.withoutNode(record, { node: "a", now: 1 })), ["", undefined]);
  assert.deepEqual(describe(kind.withoutNode(record, { node: "b", now: 1 })), ["a", "a"]);
  assert.deepEqual(describe(kind.afterRestore(record)), ["", undefined]);
  assert.deepEqual(describe(replace("b", "a")), ["a", "a"]);
  assert.throws(() => replace("a", "b"), /use data --on b --accept-loss/);
  assert.deepEqual(kind.revived(record, { ...record, sole: undefined }), ["b"]);
  assert.equal(kind.parse(kind.print({ ...record, sole: { node: "", id: "" } })), null);
}

Deno.test("no removal, replacement, restore or edit of a sole owner leaves the other copy current", () => {
  checkKind(DISK_KIND, { ...replicatedDisk(["a", "b"]), sole: SOLE });
  checkKind(DATABASE_KIND, OWNED);
});

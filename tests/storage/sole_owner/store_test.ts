/** When a node is the sole owner, and that the other copy never passes for current after it wrote alone. */
import assert from "node:assert/strict";
import type { ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { OWNABLE_DISK } from "../../../mod/storage/mod.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";
import { testSeed } from "../../support/seed.ts";
import { NAME, OwnerBench } from "./bench.ts";

type DiskBench = OwnerBench<ReplicatedDisk>;

const ALONE = { current: ["a"] };
const BOTH = { current: ["a", "b"] };

function newBench(): DiskBench {
  return new OwnerBench(OWNABLE_DISK, replicatedDisk(["a", "b"]));
}

function goAlone(bench = newBench().settle()): DiskBench {
  bench.isQuorate = false;
  assert.ok(bench.change(ALONE));
  return bench;
}

/** Returns the current copies once the witness is back. */
function release(bench: DiskBench): string {
  bench.excludesTakeover = false;
  const { sole, current } = bench.settle().committed;
  assert.equal(sole, undefined);
  return current.join();
}

Deno.test("a writer is the sole owner only while nobody could take over, and its peer respects that", () => {
  const cases: readonly (readonly [Partial<DiskBench>, isGranted: boolean, isKept: boolean])[] = [
    [{}, true, true],
    [{ isWriting: false }, false, false],
    [{ excludesTakeover: false }, false, false],
    [{ isRespected: false }, false, false],
    [{ isRespected: null }, false, true],
  ];
  for (const [scene, ...expected] of cases) {
    const records = [newBench(), newBench().settle()].map((bench) =>
      Object.assign(bench, scene).settle().committed
    );
    assert.deepEqual(
      records.map(({ sole }) => sole !== undefined),
      expected,
      JSON.stringify(scene),
    );
    assert.ok(records.every(({ current }) => current.length === 2));
  }
});

Deno.test("a daemon releases the disk before it exits", () => {
  const bench = newBench().settle();
  bench.store.leave();
  assert.ok(!bench.store.isSettled);
  assert.equal(bench.settle().committed.sole, undefined);
  assert.ok(bench.store.isSettled);
});

Deno.test("the other copy stays old, whatever happens before the majority returns", () => {
  const events: Readonly<Record<string, (bench: DiskBench) => void>> = {
    "nothing": () => {},
    "a restart": (bench) => bench.restart(),
    "a reboot": (bench) => bench.reboot(),
    "a change by the peer": (bench) => bench.edit({ faults: { b: "full" } }),
    "a change by an older peer": (bench) => bench.edit({ sole: undefined }),
    "an image from before the grant": (bench) => {
      bench.reboot();
      bench.lag = 1;
      bench.change({ at: 5 });
    },
  };
  for (const [name, happen] of Object.entries(events)) {
    const bench = goAlone();
    happen(bench);
    assert.equal(release(bench), "a", name);
  }
});

Deno.test("an order to overwrite the owner's copy is void if it has written alone, unlike an accepted loss", () => {
  for (const [field, current] of [["overwritten", ""], ["rejected", "b"]] as const) {
    const bench = goAlone();
    bench.edit({ current: ["b"], [field]: ["a"] });
    assert.equal(release(bench), current);
    assert.deepEqual(bench.committed.overwritten, []);
  }
});

Deno.test("the right survives a restart of the daemon, but no reboot", () => {
  const bench = goAlone().settle();
  bench.restart();
  bench.lag = 1;
  assert.deepEqual(bench.view.current, ["a"], "the note makes up for a tree that lags");
  goAlone(bench).reboot();
  assert.ok(!bench.change(ALONE));
});

Deno.test("a note that cannot be written does not vouch for the other copy", () => {
  const bench = newBench().settle();
  bench.isRunDirectoryFull = true;
  goAlone(bench).restart();
  assert.equal(release(bench), "a");
});

Deno.test("a node whose lease can lapse does not use its grant", () => {
  const bench = newBench().settle();
  bench.excludesTakeover = false;
  assert.ok(!bench.store.isSoleOwner(NAME));
});

Deno.test("only a majority makes the other copy current, and never from an earlier view", () => {
  const bench = newBench().settle();
  const { version } = bench.store.read(NAME);
  assert.ok(!goAlone(bench).change(BOTH));
  bench.isQuorate = true;
  bench.change(BOTH, version);
  assert.deepEqual(bench.settle().committed.current, ["a"]);
  bench.change(BOTH);
  assert.equal(release(bench.settle()), "a,b");
});

Deno.test("a commit that ends after the owner went on alone does not erase that", () => {
  const bench = newBench().settle();
  bench.change({ faults: { a: "slow" } });
  assert.equal(release(goAlone(bench)), "a");
});

Deno.test("a release that may still be committed ends the right, also for the next daemon", () => {
  const bench = newBench().settle();
  bench.change({ faults: { a: "slow" } });
  const tellEarlierCommit = bench.commit();
  bench.isWriting = false;
  bench.change({ faults: {} });
  assert.ok(!bench.store.isSoleOwner(NAME));
  tellEarlierCommit();
  bench.restart();
  bench.isWriting = true;
  bench.tend();
  assert.ok(!bench.store.isSoleOwner(NAME));
  bench.commit(1)();
  assert.ok(bench.store.isSoleOwner(NAME), "a newer commit has cancelled the release");
});

Deno.test("a writer that fails just after its peer keeps the right to restart", () => {
  const bench = newBench().settle();
  bench.answersBarriers = false;
  bench.isWriting = false;
  bench.tend();
  goAlone(bench);
});

Deno.test("no order of commits, replies, restarts and reboots lets an old copy be used", () => {
  const prng = new Prng(testSeed());
  let runsAlone = 0;
  for (let run = 0; run < 300; run++) {
    const bench = newBench().settle();
    const replies: (() => void)[] = [];
    let isOld = false;
    const events = [
      () => isOld = bench.change(ALONE) || isOld,
      () => bench.change({ port: prng.between(1, 9999) }),
      () => bench.edit({ minor: prng.between(1, 9999) }),
      () => bench.isWriting = !bench.isWriting,
      () => bench.excludesTakeover = prng.chance(0.7),
      () => bench.isQuorate = prng.chance(0.7),
      () => replies.push(bench.commit(prng.between(0, 1))),
      () => replies.pop()?.(),
      () => bench.commit()(),
      () => bench.tend(),
      () => bench.timeOut(),
      () => prng.chance(0.8) ? bench.restart() : bench.reboot(),
    ];
    for (let step = 0; step < 40; step++) {
      prng.pick(events)?.();
      const { sole, current } = bench.committed;
      assert.ok(!isOld || sole !== undefined || !current.includes("b"), `run ${run}, step ${step}`);
    }
    runsAlone += Number(isOld);
  }
  assert.ok(runsAlone > 50);
});

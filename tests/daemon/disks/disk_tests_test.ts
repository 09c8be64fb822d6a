/** A restarted daemon still shows its predecessor's test results for the shared disk. */
import assert from "node:assert/strict";
import type { KeptTest } from "../../../mod/base/cluster/disk_test.ts";
import { TESTS_FOLDER } from "../../../mod/host/linux/disk/test_results.ts";
import { LocalCluster, type LocalNode, pause } from "../../support/local_cluster.ts";

interface Shown {
  readonly by: string;
  readonly at: string;
  readonly verdict: string;
  readonly failed: readonly string[];
  readonly former?: boolean;
  readonly path?: string;
}

interface View {
  readonly disks: readonly { readonly path: string; readonly test: Shown | null }[];
  readonly tests: { readonly checks: readonly Shown[]; readonly faults: readonly string[] };
}

Deno.test("the test results of a shared disk are shown, with their time, after a daemon restart", async () => {
  const cluster = new LocalCluster({ names: ["nodeA"], disk: true, watchdog: "none" });
  const node = cluster.node(0);
  const show = async () => JSON.parse(await node.run("storage", "show", "--json")).view as View;
  try {
    await node.start();
    const lun = node.disk;
    // Test the disk before it is in use, through two paths, so that every property can be
    // tested.
    await node.run("storage", "check", lun, "--second", lun, "--settings", node.settings);
    await node.run("init", "local", "--profile", "fast", "--disk", lun);
    let view = await show();
    while (!view.disks[0]?.test) {
      await pause(50);
      view = await show();
    }
    const { test } = view.disks[0];
    assert.equal(test.verdict, "unproven", "it came first, and never was a stranger there");
    assert.equal(test.former, false);
    const [check] = view.tests.checks;
    assert.deepEqual([check?.by, check?.verdict, check?.path], ["check", "fences", lun]);
    assert.deepEqual(view.tests.faults, []);
    const { streams } = await node.until(
      "the storage is there",
      ({ streams }) => streams.some(({ now }) => now.includes("1/1 disks ready")),
    );
    const line = streams.find(({ name }) => name === "storage")?.now ?? "";
    assert.match(line, /tested \S.* ago: unproven=1/);

    // The result is shown before it is stored, and is first written to a temporary file.
    await node.until("the result is stored", () => findDailyResult(node) !== undefined);
    await node.crash();
    const before = spoil(node);
    await node.start();
    // While the daemon reads its database, it cannot answer yet.
    while ((await node.cli("storage", "show")).code === 5) await pause(5);
    let again = (await show()).disks[0]?.test;
    while (!again) {
      await pause(5);
      again = (await show()).disks[0]?.test;
    }
    // The disk is tested again within seconds. Until then, the time shown is that of the old test,
    // not of the start.
    if (again.former) assert.ok(Math.abs(Date.parse(again.at) - before) < 60_000);
    assert.equal(again.verdict, "cannot-fence");
    assert.match(
      again.failed[0] ?? "",
      /^failed: it refuses writes from hosts that are not registered/,
    );
    await node.until(
      "it is said on the first page",
      ({ streams }) => streams.some(({ now }) => now.includes("cannot fence")),
    );
    assert.equal((await show()).tests.checks[0]?.at, check?.at);
  } finally {
    await cluster.close();
  }
});

/** Returns the path of the daily test's result, once it is stored. */
function findDailyResult({ folder }: LocalNode): string | undefined {
  const tests = `${folder}/state/${TESTS_FOLDER}`;
  const found = [...Deno.readDirSync(tests)].find(({ name }) => /^daily-\w+\.json$/.test(name));
  return found && `${tests}/${found.name}`;
}

/**
 * Changes the result that the stopped daemon stored: an hour ago, the disk accepted what it must
 * refuse.
 */
function spoil(node: LocalNode): number {
  const path = findDailyResult(node) ?? assert.fail("no result is stored");
  const kept = JSON.parse(Deno.readTextFileSync(path)) as KeptTest;
  const at = kept.at - 3_600_000;
  const [refusal, ...rest] = kept.steps;
  const steps = [{ ...refusal, seen: "no" }, ...rest];
  Deno.writeTextFileSync(path, JSON.stringify({ ...kept, at, verdict: "cannot-fence", steps }));
  return at;
}

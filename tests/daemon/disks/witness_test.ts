/**
 * The witness of a running pair moves to another disk, and the survivor of a failure relies on that
 * disk.
 */
import { isDeepStrictEqual } from "node:util";
import assert from "node:assert/strict";
import { LocalCluster, type LocalNode, pause } from "../../support/local_cluster.ts";

/** Retries the command while it is refused because something is not ready yet. */
async function insist(node: LocalNode, ...words: string[]): Promise<string> {
  const end = performance.now() + 30_000;
  for (;;) {
    const { code, stdout, stderr } = await node.cli("storage", "witness", ...words);
    if (code === 0) return stdout.trim();
    assert.match(stderr, /storage\.witness-unfit/);
    assert.ok(performance.now() < end, stderr);
    await pause(100);
  }
}

/** Each node learns of a new witness, and of the other's pulse on it, in its own time. */
async function untilWitnessIs(node: LocalNode, disk: string | null, at: number): Promise<void> {
  const wanted = [disk, true, [[node.diskAt(at), "ready", ["nodeA", "nodeB"]]]];
  for (const end = performance.now() + 30_000;; await pause(100)) {
    const now = await node.witness();
    const disks = now.disks.map(({ path, state, seen }) => [path, state, seen]);
    const found = [now.disk, now.votes, disks];
    if (isDeepStrictEqual(found, wanted)) return;
    assert.ok(performance.now() < end, `the witness on ${node.name}: ${JSON.stringify(found)}`);
  }
}

Deno.test("a dead witness disk is replaced while the pair runs, and a later failover works", async () => {
  const cluster = new LocalCluster({
    names: ["nodeA", "nodeB"],
    ...{ disk: true, spareDisks: 1, watchdog: "process" },
  });
  const [a, b] = [cluster.node(0), cluster.node(1)];
  try {
    // With `fast`, a busy machine can leave the outcome of a change unknown.
    await cluster.form("standard");
    const first = await a.witness();
    await untilWitnessIs(a, first.disk, 0);
    const blank = await a.cli("storage", "witness", "set", a.diskAt(1));
    assert.equal(blank.code, 7, blank.stderr);
    assert.match(blank.stderr, /no valid pentad label.*\n[^]*code +storage\.witness-unfit/);

    await a.run("storage", "format", a.diskAt(1), "--commit");
    // The old witness disk is gone for good: the command exists for this case.
    for (const node of [a, b]) Deno.removeSync(node.diskAt(0));
    for (const node of [a, b]) node.signal("SIGKILL", "disk-worker");
    // The command must also work on a node that is not the leader.
    const [before, after] = (await insist(b, "set", b.diskAt(1))).split("\t");
    assert.equal(before, first.disk);
    for (const node of [a, b]) {
      await node.until(
        "it goes by the other disk",
        ({ streams }) =>
          streams.some(({ name, now }) => name === "storage" && now.includes("goes first")),
      );
      await untilWitnessIs(node, after ?? null, 1);
    }
    assert.match(
      (await a.cli("storage", "witness", "set", a.diskAt(1))).stderr,
      /nothing to change/,
    );

    await a.powerCut();
    // The wait includes the other node's state, because the old quorum lasts until that node is down.
    await b.until(
      "it goes on by the new witness",
      ({ quorate, config, nodes }) =>
        quorate && config.writable && nodes.some(({ state }) => state === "down"),
    );
    await b.run("config", "mkdir", "alone");
    const refused = await b.cli("storage", "witness", "remove");
    assert.match(refused.stderr, /"nodeA" is silent[^]*code +config\.unsafe-membership/);

    await a.start();
    await a.until(
      "it is back",
      ({ quorate, config, nodes }) =>
        quorate && config.writable && nodes.every(({ state }) => state === "online"),
    );
    const dry = await a.cli("storage", "witness", "remove", "--dry-run");
    assert.equal(dry.code, 10, dry.stderr);
    assert.equal(await a.run("storage", "witness", "remove"), `${after}\tnone`);
    assert.equal((await a.witness()).disk, null);
  } finally {
    await cluster.close();
  }
});

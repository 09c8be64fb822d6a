/** What an administrator sees when a daemon has lost its database. */
import assert from "node:assert/strict";
import type { LocalNode } from "../../support/local_cluster.ts";
import { put, withCluster } from "../formed.ts";

/** Overwrites part of each file without any error, as a failing disk would. */
function damage(node: LocalNode): void {
  for (const suffix of ["", "-wal"]) {
    const path = `${node.folder}/state/config.db${suffix}`;
    const bytes = Deno.readFileSync(path);
    bytes.fill(0xa5, 4096, bytes.length / 2);
    Deno.writeFileSync(path, bytes);
  }
}

Deno.test("a damaged database in a pair is moved aside, and restored from the other node", async () => {
  await withCluster(["nodeA", "nodeB"], async (cluster) => {
    const [founder, other] = [cluster.node(0), cluster.node(1)];
    assert.equal((await put(founder, "a", "one")).status, 201);
    await other.until("it holds that", ({ config }) => config.writable);
    // The founder's identity names no peer: the node finds them in the database's seal.
    await founder.crash();
    damage(founder);
    await founder.start();
    await founder.until(
      "it is whole again",
      ({ config, streams }) =>
        config.writable && streams.every((stream) => !stream.now.includes("recovering")),
    );
    assert.equal(await (await founder.api("GET", "/v1/config/a")).text(), "one");
    const kept = [...Deno.readDirSync(`${founder.folder}/state`)].map(({ name }) => name);
    assert.ok(kept.includes("config.db.lost-1"), kept.join(" "));
    assert.equal((await put(other, "b", "two")).status, 201);
  });
});

Deno.test("a damaged database with no other copy is never replaced by an empty one", async () => {
  await withCluster(["solo"], async (cluster) => {
    const solo = cluster.node(0);
    assert.equal((await put(solo, "a", "one")).status, 201);
    for (const how of ["damaged", "gone"]) {
      await solo.powerCut();
      if (how === "damaged") damage(solo);
      else Deno.removeSync(`${solo.folder}/state/config.db`);
      const { code, stderr } = await solo.daemonOnce();
      assert.equal(code, 1);
      assert.match(stderr, /Cannot use the database, and no other member has a copy/);
      assert.match(stderr, /pentad config restore BACKUP/);
      assert.match(stderr, /node\.database-lost/);
    }
  });
});

Deno.test("the suggested remedy for a lost database restores the whole last backup", async () => {
  await withCluster(["solo"], async (cluster) => {
    const solo = cluster.node(0);
    const [state, backup] = [`${solo.folder}/state`, `${cluster.folder}/b.db`];
    assert.equal((await put(solo, "a", "one")).status, 201);
    await solo.run("config", "backup", backup);
    await solo.powerCut();
    damage(solo);
    assert.match(
      (await solo.daemonOnce()).stderr,
      /move the state directory aside, start the daemon, and/,
    );
    Deno.renameSync(state, `${state}.aside`);
    await solo.start();
    await solo.run("config", "restore", backup, "--yes");
    await solo.until("it writes", ({ config }) => config.writable);
    assert.equal(await (await solo.api("GET", "/v1/config/a")).text(), "one");
  });
});

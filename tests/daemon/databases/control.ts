/** Reloads and restarts databases while clients write, from the node that has none. @module */
import assert from "node:assert/strict";
import { databases, nameOf, type Shop } from "./shop.ts";

const SETTINGS = "/run/postgresql/data/postgresql.conf";

export async function reloadAll(shop: Shop): Promise<void> {
  for (const { name } of databases) {
    if (name === "postgresql") {
      await reloadPostgreSql(shop);
    } else {
      const { stderr } = await shop.third.cli("ha", "reload", `ocf:${name}`);
      assert.match(stderr, /ha\.no-reload/);
    }
  }
}

async function reloadPostgreSql(shop: Shop): Promise<void> {
  const reload = () => shop.third.cli("ha", "reload", "ocf:postgresql");
  await shop.on(0, `echo "shared_buffers = lots" >>${SETTINGS}`);
  assert.match(
    (await reload()).stderr,
    /on nodeA: .*conf line \d+: shared_buffers = lots[^]*reload-fail/,
  );
  const settings = `sed -i /lots/d ${SETTINGS}; printf '%s\\n' "$@" >>${SETTINGS}`;
  for (const at of [0, 1]) await shop.on(at, settings, "work_mem = 5MB", "max_connections = 101");
  const { stdout, stderr } = await reload();
  assert.match(stderr, /reloaded on nodeB\n.*reloaded on nodeA/);
  assert.match(stdout, /to apply max_connections, run pentad ha restart/);
}

export async function restartAll(shop: Shop): Promise<void> {
  const { third } = shop;
  for (const database of databases) {
    const { name, pidFile } = database;
    const pids = () =>
      Promise.all([0, 1].map((at) => shop.on(at, `head -n 1 /run/${name}/${pidFile}`)));
    const [writer, before] = [await shop.writerOf(database), await pids()];
    await third.run("ha", "restart", `ocf:${name}`);
    assert.deepEqual((await pids()).filter((pid) => before.includes(pid)), [], name);
    const { resources = [], databases: all = [] } = await third.status() ?? {};
    const { node, restarts } = resources.find(({ id }) => id === `ocf:${name}`) ?? {};
    assert.deepEqual([node, restarts], [nameOf(writer), undefined], name);
    assert.equal(all.find((each) => each.name === name)?.current.length, 2, name);
    const log = await third.run("ha", "logs", `ocf:${name}`, "-n", "1000");
    assert.match(log, /ready (to accept|for) connections/i, name);
    assert.doesNotMatch(log, /pentad: operation|ocf-exit-reason|DEBUG/, name);
    if (name === "postgresql") assert.match(log, /"work_mem" changed to "5MB"/);
  }
  await shop.untilWritten();
  await shop.check();
}

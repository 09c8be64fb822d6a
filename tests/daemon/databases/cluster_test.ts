/**
 * Three daemons, two of them on hosts with PostgreSQL, MariaDB and Redis: the addresses follow the
 * writers, whose host repeatedly loses power while clients write.
 */
import assert from "node:assert/strict";
import { promised } from "../../support/promised.ts";
import { SshHosts } from "../../support/ssh_hosts.ts";
import { reloadAll, restartAll } from "./control.ts";
import { databases, hostsMissing, LIMIT_MS, nameOf, PROFILE, Shop } from "./shop.ts";

const TAKEOVERS = Number(Deno.env.get("PENTAD_TEST_TAKEOVERS") ?? 1);

Deno.test("addresses follow the writers, and confirmed transactions survive every node failure", {
  ignore: hostsMissing !== null || databases.length === 0,
}, async () => {
  const shop = new Shop(await SshHosts.make(3));
  const { cluster, third } = shop;
  const both = [0, 1].map(nameOf);
  const [any] = databases;
  assert.ok(any);
  try {
    await cluster.form(PROFILE);
    if (PROFILE === "standard") await cluster.turnOffPadding();
    for (const database of databases) await shop.add(database);
    shop.load();
    await shop.untilCurrent(both);
    await shop.untilWritten();
    await shop.switchOver(1);
    await shop.check();
    await shop.untilCurrent(both);
    await reloadAll(shop);
    await restartAll(shop);

    // Only the servers crash. No check is due, so their exit alone has to be noticed.
    for (const { name } of databases) {
      await third.run("ha", "set", `ocf:${name}`, "--monitor-interval", "3600");
    }
    await shop.untilCurrent(both);
    for (const { name, pidFile } of databases) {
      await shop.on(1, `kill -KILL "$(head -n 1 /run/${name}/${pidFile})"`);
    }
    await shop.untilWritten();
    await shop.untilCurrent(both);
    await shop.check();
    // Redis moves after a crash, because its follower may have more.
    for (const each of databases) {
      if (await shop.writerOf(each) === 0) await third.run("ha", "switchover", `ocf:${each.name}`);
    }
    await shop.untilWriter(1);

    for (let round = 1; round <= TAKEOVERS; round++) {
      await shop.untilCurrent(both);
      await shop.untilWritten();
      const dead = await shop.writerOf(any);
      const killed = performance.now();
      await shop.power[dead].cut();
      const times = await Promise.all(databases.map(async (each) => {
        await shop.untilWriter(1 - dead, [each]);
        return `${each.name} ${Math.round(performance.now() - killed)} ms`;
      }));
      console.log(`takeover ${round}: ${times.join(", ")}`);
      await shop.power[dead].on();
      await shop.untilCurrent(both);
      await shop.check();
    }
    const counts = databases.map((each) => `${each.name} ${shop.written(each).length}`);
    console.log(`confirmed transactions, all kept: ${counts.join(", ")}`);

    // Both hosts die, so the copy on the host that died first is old.
    const writer = await shop.writerOf(any);
    const old = writer === 0 ? 1 : 0;
    await shop.power[old].cut();
    await shop.untilCurrent([nameOf(writer)]);
    await shop.power[writer].cut();
    await shop.power[old].on();
    await third.until(
      "the old instances are refused",
      ({ resources }) =>
        databases.every(({ name }) =>
          resources.some(({ id, reason }) => id === `ocf:${name}` && /is old/.test(reason))
        ),
      LIMIT_MS,
    );
    await shop.power[writer].on();
    await shop.untilWriter(writer);
    await shop.untilCurrent(both);
    await shop.check();

    // A partitioned writer stops before the next writer starts.
    const apart = await shop.writerOf(any);
    await shop.hosts.isolate(apart);
    await shop.untilWriter(1 - apart);
    for (const each of databases) {
      promised(await shop.writes(apart, each) === "", `the old ${each.name} has ended`);
    }
  } catch (error) {
    console.log(await shop.describe());
    throw error;
  } finally {
    await shop.close();
  }
});

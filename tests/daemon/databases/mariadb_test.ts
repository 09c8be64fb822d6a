/** Real instances of MariaDB under load, whose writer dies repeatedly. */
import assert from "node:assert/strict";
import { DatabaseAgent } from "../../../mod/daemon/databases/agent.ts";
import { MariaDb } from "../../../mod/daemon/databases/mariadb.ts";
import { DatabaseHosts } from "./database_hosts.ts";
import { mariadb, mariadbMissing, sql, write } from "./mariadb_world.ts";
import { mustBeKept, takeOver, untilWritten } from "./takeovers.ts";

const missing = mariadbMissing();
if (missing !== null) console.log(`skipped  takeovers of MariaDB: ${missing}`);
const TAKEOVERS = Number(Deno.env.get("PENTAD_TEST_TAKEOVERS") ?? 1);

async function withHosts(test: (hosts: DatabaseHosts) => Promise<void>): Promise<void> {
  const hosts = await DatabaseHosts.make(mariadb);
  await test(hosts).finally(() => hosts.close());
}

async function numbersOn(at: number): Promise<ReadonlySet<number>> {
  return new Set((await sql(at, "select * from shop.numbers")).split("\n").map(Number));
}

Deno.test("MariaDB keeps every confirmed transaction when its writer dies or hands over", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await sql(0, "create database shop; create table shop.numbers (number int primary key)");
    const { writer, load } = await takeOver(hosts, { rounds: TAKEOVERS, write, numbersOn });
    await hosts.untilAllCurrent();
    const writing = write(writer, load);
    await untilWritten(hosts, load);
    assert.equal(await hosts.stop(writer), null);
    await writing;
    assert.equal(await hosts.start(1 - writer), null);
    mustBeKept(load, await numbersOn(1 - writer));
    await hosts.untilAllCurrent();
  }));

/** Finds the client that keeps a follower from applying what it receives. */
const SLEEPS = "select count(*) from information_schema.processlist where info = 'do sleep(60)'";

Deno.test(
  "an old MariaDB instance never writes, and a current one applies what it had only received",
  {
    ignore: missing !== null,
  },
  () =>
    withHosts(async (hosts) => {
      assert.equal(await hosts.start(0), null);
      await hosts.untilAllCurrent();
      // It receives transactions, and dies before it has applied them.
      const locked = sql(1, "flush tables with read lock; do sleep(60)").catch(() => "");
      await hosts.until("nodeB applies nothing", async () => await sql(1, SLEEPS) === "1");
      await sql(
        0,
        "create database shop; create table shop.numbers (number int); " +
          "insert into shop.numbers values (1)",
      );
      await hosts.kill(0);
      await hosts.kill(1);
      await locked;
      hosts.revive(1);
      assert.equal(await hosts.start(1), null);
      assert.equal(await sql(1, "select * from shop.numbers"), "1");

      hosts.revive(0);
      await hosts.untilAllCurrent();
      await hosts.kill(0);
      await hosts.until("nodeB goes on alone", () => !("nodeA" in hosts.record.current));
      const written = sql(1, "insert into shop.numbers values (2)");
      await hosts.until(
        "it is confirmed",
        async () => await Promise.race([written.then(() => true), hosts.passed()]),
      );
      await hosts.kill(1);
      hosts.revive(0);
      assert.match(await hosts.start(0) ?? "", /old/);
      hosts.revive(1);
      assert.match(await hosts.start(0) ?? "", /old/);
      assert.equal(await hosts.start(1), null);
      // A crash leaves some confirmed transactions in the log only.
      assert.deepEqual(await numbersOn(1), new Set([1, 2]));
      await hosts.untilAllCurrent();

      const { server, agent } = hosts.host(0).local;
      assert.equal(await server.fault(false), null);
      await sql(0, "stop slave; reset master; set global gtid_slave_pos = ''");
      assert.match(
        await server.fault(false) ?? "",
        /is not a copy of the first instance: .*mariadb-backup$/,
      );
      const places = { ...agent.parts.places, ocf: "/nowhere" };
      const bare = new MariaDb(new DatabaseAgent({ ...agent.parts, places }), String);
      assert.match(await bare.fault(false) ?? "", /install the package resource-agents$/);
    }),
);

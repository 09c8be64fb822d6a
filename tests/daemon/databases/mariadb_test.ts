/** Real instances of MariaDB under load, whose writer dies repeatedly. */
import assert from "node:assert/strict";
import { withDiscarded, withLoss } from "../../../mod/base/cluster/replicated_database.ts";
import { DatabaseAgent } from "../../../mod/daemon/databases/agent.ts";
import { MariaDb } from "../../../mod/daemon/databases/mariadb/server.ts";
import { DatabaseHosts, must } from "./database_hosts.ts";
import { mariadb, mariadbMissing, numbersOn, sql, write } from "./mariadb_world.ts";
import { takeOver, takeOverRunning } from "./takeovers.ts";

const missing = mariadbMissing();
if (missing !== null) console.log(`skipped  takeovers of MariaDB: ${missing}`);
const TAKEOVERS = Number(Deno.env.get("PENTAD_TEST_TAKEOVERS") ?? 1);

async function withHosts(test: (hosts: DatabaseHosts) => Promise<void>): Promise<void> {
  const hosts = await DatabaseHosts.make(mariadb);
  await test(hosts).finally(() => hosts.close());
}

Deno.test("MariaDB keeps every confirmed transaction when its writer dies or hands over", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await sql(0, "create database shop; create table shop.numbers (number int primary key)");
    const last = await takeOver(hosts, { rounds: TAKEOVERS, write, numbersOn });
    await takeOverRunning(hosts, { write, numbersOn }, last);
    await hosts.untilAllCurrent();
  }));

Deno.test("a former MariaDB writer keeps its last transactions if its heir has lost them", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await sql(0, "create database shop; create table shop.numbers (number int)");
    await sql(0, "insert into shop.numbers values (1); insert into shop.numbers values (2)");
    await hosts.kill(0);
    assert.equal(await hosts.start(1), null);
    await hosts.kill(1);
    await Deno.remove(hosts.dataOf(1), { recursive: true });
    for (const at of [0, 1]) hosts.revive(at);
    await hosts.until("nodeA reports that it cannot follow", () => !!hosts.record.checks.nodeA);
    hosts.store(withLoss(hosts.record, { node: "nodeA", now: Date.now() }));
    assert.equal(await hosts.start(0), null);
    assert.deepEqual(await numbersOn(0), new Set([1, 2]));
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
      const action = { ...agent.parts.action, parameters: { binary: "/nowhere" } };
      const bare = new MariaDb(new DatabaseAgent({ ...agent.parts, action }), String);
      assert.match(await bare.fault(false) ?? "", /install the package mariadb-server$/);
    }),
);

Deno.test(
  "MariaDB under an administrator's hands",
  { ignore: missing !== null },
  (test) =>
    withHosts(async (hosts) => {
      for (const { name } of hosts.hosts) {
        const settings = `${hosts.folder}/${name}/my.cnf`;
        await Deno.writeTextFile(settings, "event_scheduler=ON\n", { append: true });
      }
      assert.equal(await hosts.start(0), null);
      await hosts.untilAllCurrent();

      await test.step("the events that were enabled run on the new writer only", async () => {
        const event = (name: string, state: string) =>
          `create event shop.${name} on schedule every 1 second ${state} do ` +
          `insert ignore into shop.numbers values (@@server_id % 1000);`;
        await sql(0, "create database shop; create table shop.numbers (number int primary key)");
        await sql(0, event("tick", "enable") + event("purge_all", "disable"));
        assert.equal(await hosts.stop(0), null);
        assert.equal(await hosts.start(1), null);
        const own = "select count(*) from shop.numbers where number = @@server_id % 1000";
        await hosts.until("the event runs", async () => await sql(1, own) === "1");
        assert.equal(await sql(1, "select name from mysql.event where status = 'ENABLED'"), "tick");
        assert.equal(await sql(0, "select @@event_scheduler"), "OFF");
        // MariaDB deadlocks if an event is due while the upgrade alters the table of events.
        await sql(1, "drop event shop.tick");
        const { agent, server } = hosts.host(1).local;
        const socket = `--socket=${agent.parts.action.parameters.socket}`;
        await must(
          "mariadb-upgrade",
          "--no-defaults",
          socket,
          "--force",
          "--upgrade-system-tables",
        );
        assert.equal(await sql(1, "select @@event_scheduler"), "OFF");
        await server.inspect?.("writer");
        assert.equal(await sql(1, "select @@event_scheduler"), "ON");
        await hosts.untilAllCurrent();
      });

      await test.step("a follower with a filter is not current", async () => {
        const filter = (name: string) =>
          sql(0, `stop slave; set global replicate_ignore_db = '${name}'; start slave`);
        await filter("other");
        await hosts.until(
          "it is reported",
          () =>
            /remove replicate_ignore_db/.test(hosts.record.checks.nodeA ?? "") &&
            !("nodeA" in hosts.record.current),
        );
        await filter("");
        await hosts.untilAllCurrent();
      });

      await test.step("a follower whose log is gone gets a new copy, and its old data is kept", async () => {
        await hosts.kill(0);
        const isAlone = async () => await sql(1, "select @@rpl_semi_sync_master_enabled") === "0";
        await hosts.until("nodeB goes on alone", isAlone);
        await sql(1, "insert into shop.numbers values (-1); flush local binary logs");
        await hosts.until("only the newest log is left", async () => {
          const logs = "purge binary logs before now() + interval 1 day; show binary logs";
          return !(await sql(1, logs)).includes("\n");
        });
        hosts.revive(0);
        await hosts.untilAllCurrent();
        assert.ok((await numbersOn(0)).has(-1));
        await Deno.stat(`${hosts.keptData()}/shop/numbers.ibd`);
      });

      await test.step("a follower that runs a statement of its own never takes over", async () => {
        await sql(0, "flush privileges");
        await hosts.until("it is set aside", () => hosts.record.rejected.includes("nodeA"));
        await hosts.kill(1);
        assert.match(await hosts.start(0) ?? "", /old/);
      });

      await test.step("it gets a new copy once its data has been given up", async () => {
        hosts.revive(1);
        assert.equal(await hosts.start(1), null);
        hosts.store(withDiscarded(hosts.record, "nodeA"));
        await hosts.untilAllCurrent();
        assert.ok((await numbersOn(0)).has(-1));
      });
    }),
);

Deno.test("a writer whose host shuts down waits for a follower that is restarting", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await hosts.kill(1);
    await hosts.until("nodeB is old", () => !("nodeB" in hosts.record.current));
    await sql(0, "create database shop; create table shop.numbers select 1 as number");

    hosts.revive(1);
    hosts.host(0).keeper.leave();
    assert.equal(await hosts.stop(0), null);
    await hosts.kill(0);

    assert.equal(await hosts.start(1), null);
    assert.deepEqual(await numbersOn(1), new Set([1]));
  }));

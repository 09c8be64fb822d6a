/** Real instances of PostgreSQL under load, whose writer dies repeatedly. */
import assert from "node:assert/strict";
import { DatabaseAgent } from "../../../mod/daemon/databases/agent.ts";
import { PostgreSql } from "../../../mod/daemon/databases/postgresql.ts";
import { DatabaseHosts } from "./database_hosts.ts";
import { postgresql, postgresqlMissing, sql, write } from "./postgresql_world.ts";
import { mustBeKept, newLoad, takeOver, untilWritten } from "./takeovers.ts";

const missing = postgresqlMissing();
if (missing !== null) console.log(`skipped  takeovers of PostgreSQL: ${missing}`);
const TAKEOVERS = Number(Deno.env.get("PENTAD_TEST_TAKEOVERS") ?? 2);

async function withHosts(test: (hosts: DatabaseHosts) => Promise<void>): Promise<void> {
  const hosts = await DatabaseHosts.make(postgresql);
  await test(hosts).finally(() => hosts.close());
}

async function numbersOn(at: number): Promise<ReadonlySet<number>> {
  return new Set((await sql(at, "select * from numbers")).split("\n").map(Number));
}

Deno.test("PostgreSQL keeps every confirmed transaction when its writer dies", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await sql(0, "create table numbers (number int primary key)");
    await takeOver(hosts, { rounds: TAKEOVERS, write, numbersOn });
  }));

Deno.test("an old PostgreSQL instance never writes, even after both hosts have died", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await hosts.kill(1);
    await hosts.until("nodeA goes on alone", () => !("nodeB" in hosts.record.current));
    const created = sql(0, "create table news (word text)");
    await hosts.until("it is confirmed", async () =>
      await Promise.race([created.then(() => true), hosts.passed()]));
    await hosts.kill(0);

    hosts.revive(1);
    assert.match(await hosts.start(1) ?? "", /old/);
    hosts.revive(0);
    assert.match(await hosts.start(1) ?? "", /old/);
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    assert.equal(await sql(1, "select count(*) from news"), "0");
  }));

Deno.test(
  "PostgreSQL hands over without losing a transaction",
  { ignore: missing !== null },
  () =>
    withHosts(async (hosts) => {
      assert.equal(await hosts.start(0), null);
      await hosts.untilAllCurrent();
      await sql(0, "create table numbers (number int primary key)");
      const load = newLoad();
      const writing = write(0, load);
      await untilWritten(hosts, load);
      assert.equal(await hosts.stop(0), null);
      await writing;
      assert.equal(await hosts.start(1), null);
      mustBeKept(load, await numbersOn(1));
      await hosts.untilAllCurrent();
    }),
);

Deno.test("PostgreSQL cannot be a follower if it is standalone or lacks its agent", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    const { server, agent } = hosts.host(1).local;
    assert.equal(await hosts.host(0).local.server.fault(true), null);
    assert.equal(await server.fault(false), null);
    await Deno.remove(`${hosts.folder}/nodeB/data/standby.signal`);
    assert.match(await server.fault(false) ?? "", /is a standalone database: .* pg_basebackup -R$/);
    const places = { ...agent.parts.places, ocf: "/nowhere" };
    const bare = new PostgreSql(new DatabaseAgent({ ...agent.parts, places }));
    assert.match(await bare.fault(false) ?? "", /install the package resource-agents-paf$/);
  }));

/** Real instances of Redis under load, whose writer dies repeatedly. */
import assert from "node:assert/strict";
import { addressOf, DatabaseHosts } from "./database_hosts.ts";
import { cli, numbersOn, redis, redisMissing, write } from "./redis_world.ts";
import { mustBeKept, newLoad, takeOver, untilWritten } from "./takeovers.ts";

const missing = redisMissing();
if (missing !== null) console.log(`skipped  takeovers of Redis: ${missing}`);
const TAKEOVERS = Number(Deno.env.get("PENTAD_TEST_TAKEOVERS") ?? 2);

async function withHosts(
  isDurable: boolean,
  test: (hosts: DatabaseHosts) => Promise<void>,
): Promise<void> {
  const hosts = await DatabaseHosts.make(redis({ isDurable }));
  await test(hosts).finally(() => hosts.close());
}

Deno.test("Redis keeps every confirmed write when its writer dies", {
  ignore: missing !== null,
}, () =>
  withHosts(false, async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await takeOver(hosts, { rounds: TAKEOVERS, write, numbersOn });
  }));

Deno.test("an old Redis instance never writes, even after both hosts have died", {
  ignore: missing !== null,
}, () =>
  withHosts(true, async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await hosts.kill(1);
    await hosts.until("nodeA goes on alone", async () => await cli(0, "set", "new", "1") === "OK");
    assert.deepEqual(Object.keys(hosts.record.current), ["nodeA"]);
    await hosts.kill(0);

    hosts.revive(1);
    assert.match(await hosts.start(1) ?? "", /old/);
    hosts.revive(0);
    assert.match(await hosts.start(1) ?? "", /old/);
    assert.equal(await hosts.start(0), null);
    assert.equal(await cli(0, "get", "new"), "1");
    await hosts.untilAllCurrent();
    assert.equal(await cli(1, "get", "new"), "1");
  }));

Deno.test(
  "Redis hands over without losing a write",
  { ignore: missing !== null },
  () =>
    withHosts(false, async (hosts) => {
      assert.equal(await hosts.start(0), null);
      await hosts.untilAllCurrent();
      const load = newLoad();
      const writing = write(0, load);
      await untilWritten(hosts, load);
      assert.equal(await hosts.stop(0), null);
      assert.equal(await hosts.start(1), null);
      mustBeKept(load, await numbersOn(1));
      await hosts.kill(0);
      await writing;
    }),
);

Deno.test("Redis cannot be a follower if it has its own data", {
  ignore: missing !== null,
}, () =>
  withHosts(false, async (hosts) => {
    const { server } = hosts.host(1).local;
    assert.equal(await server.fault(false), null);
    await cli(1, "replicaof", "no", "one");
    await cli(1, "set", "own", "1");
    assert.match(await server.fault(false) ?? "", /its own data \(1 keys\)/);
  }));

Deno.test("a snapshot that Redis would ignore with appendonly is found, unless it is empty", {
  ignore: missing !== null,
}, () =>
  withHosts(false, async (hosts) => {
    const { server, agent } = hosts.host(1).local;
    await server.prepare(false);
    const { config = "" } = agent.parts.action.parameters;
    await Deno.writeTextFile(config, "APPENDONLY yes\r\n", { append: true });
    await cli(1, "replicaof", "no", "one");
    await cli(1, "save");
    assert.equal(await server.fault(true), null);
    await cli(1, "set", "own", "1");
    await cli(1, "save");
    assert.match(await server.fault(true) ?? "", /would start without the data in ".*dump.rdb"/);
  }));

Deno.test("a Redis writer that is busy with a script is an error, and its stop kills it", {
  ignore: missing !== null,
}, () =>
  withHosts(false, async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await cli(0, "config", "set", "lua-time-limit", "10");
    const script = cli(0, "eval", "while true do end", "0");
    await hosts.until("it is reported", () => /BUSY/.test(hosts.record.checks.nodeA ?? ""));
    assert.equal(await hosts.stop(0), null);
    await script;
    assert.equal((await hosts.host(0).local.server.look()).role, "down");
    assert.equal(await hosts.start(1), null);
    await hosts.untilAllCurrent();
  }));

Deno.test("all followers of Redis turn to the new writer, whose marker survives FLUSHALL", {
  ignore: missing !== null,
}, async () => {
  const hosts = await DatabaseHosts.make(redis({ isDurable: true }), 3);
  try {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    assert.equal(await cli(0, "flushall"), "OK");
    assert.equal(await hosts.stop(0), null);
    assert.equal(await hosts.start(1), null);
    await hosts.untilAllCurrent();
    assert.equal((await hosts.host(2).local.server.look()).source, addressOf(1));
    assert.equal(await cli(1, "dbsize"), "0");
  } finally {
    await hosts.close();
  }
});

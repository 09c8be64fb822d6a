/** Real instances of Redis under load, whose writer dies repeatedly. */
import assert from "node:assert/strict";
import { DatabaseAgent } from "../../../mod/daemon/databases/agent.ts";
import { Redis } from "../../../mod/daemon/databases/redis.ts";
import { DatabaseHosts } from "./database_hosts.ts";
import { cli, redis, redisMissing, write } from "./redis_world.ts";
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

async function numbersOn(at: number): Promise<ReadonlySet<number>> {
  return new Set((await cli(at, "smembers", "numbers")).split("\n").map(Number));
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

Deno.test("Redis cannot be a follower if it has its own data or lacks its agent", {
  ignore: missing !== null,
}, () =>
  withHosts(false, async (hosts) => {
    const { server, agent } = hosts.host(1).local;
    assert.equal(await server.fault(false), null);
    await cli(1, "replicaof", "no", "one");
    await cli(1, "set", "own", "1");
    assert.match(await server.fault(false) ?? "", /its own data \(1 keys\)/);
    const places = { ...agent.parts.places, ocf: "/nowhere" };
    const bare = new Redis(new DatabaseAgent({ ...agent.parts, places }), () => null);
    assert.match(await bare.fault(false) ?? "", /install the package resource-agents$/);
  }));

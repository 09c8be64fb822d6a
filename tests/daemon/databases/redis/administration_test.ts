/** What administrators do to a server of Redis must do no more harm to a pair. */
import assert from "node:assert/strict";
import {
  type Command,
  Connection,
  textsOf,
} from "../../../../mod/daemon/databases/redis/connection.ts";
import { isSkipped } from "../../../support/skip.ts";
import { addressOf, DatabaseHosts } from "../database_hosts.ts";
import { PORT, redis, redisMissing } from "../redis_world.ts";

const ignore = isSkipped("the administration of Redis", redisMissing());
type Options = Partial<Parameters<typeof redis>[0]>;

function testPair(name: string, options: Options, test: (hosts: DatabaseHosts) => Promise<void>) {
  Deno.test(name, { ignore }, async () => {
    const hosts = await DatabaseHosts.make(redis({ isDurable: true, ...options }));
    try {
      assert.equal(await hosts.start(0), null);
      await hosts.untilAllCurrent();
      await test(hosts);
    } finally {
      await hosts.close();
    }
  });
}

/** Sends commands on one connection; returns the last reply, and throws if any is an error. */
async function send(at: number, ...commands: readonly (string | Command)[]): Promise<string> {
  const connection = await Connection.open({ hostname: addressOf(at), port: PORT });
  const split = commands.map((each) => typeof each === "string" ? each.split(" ") : each);
  const replies = await connection.exchange(split).finally(() => connection.close());
  return replies.map(textsOf).at(-1)?.join(" ") ?? "";
}

async function move(hosts: DatabaseHosts, from: number): Promise<void> {
  assert.equal(await hosts.stop(from), null);
  assert.equal(await hosts.start(1 - from), null);
  await hosts.untilAllCurrent();
}

function findFile(hosts: DatabaseHosts, at: number, name: string): string {
  return `${hosts.folder}/${hosts.host(at).name}/${name}`;
}

async function restartFollower(hosts: DatabaseHosts, at: number): Promise<void> {
  await hosts.kill(at);
  hosts.revive(at);
  await hosts.untilAllCurrent();
}

const clusterKey = new Uint8Array(32);
testPair("Redis keeps its new passwords, accounts and settings through moves and restarts", {
  more: () => [
    "requirepass old",
    "rename-command CONFIG cfg",
    "rename-command REPLICAOF ro",
    "user gone on >x +@all",
  ],
  clusterKey: () => clusterKey,
}, async (hosts) => {
  const password = 'a "né" \\ one';
  await send(
    0,
    "auth old",
    ["cfg", "set", "requirepass", password],
    "cfg set maxmemory 1gb",
    "acl setuser boss on >b ~* +@all (~x +get)",
    "acl deluser gone",
    "client kill type normal",
    "function flush",
  );
  await move(hosts, 0);
  assert.equal(await send(1, ["auth", password], "cfg get maxmemory"), "maxmemory 1073741824");
  await assert.rejects(send(1, "auth old"), /WRONGPASS/);
  await assert.rejects(send(1, "auth gone x"), /WRONGPASS/);

  await send(1, "auth boss b", "acl setuser default reset", "cfg rewrite", "set kept 1");
  await restartFollower(hosts, 0);
  await move(hosts, 1);
  await assert.rejects(send(0, ["auth", password]), /WRONGPASS/);
  await hosts.kill(1);
  clusterKey.fill(1);
  await restartFollower(hosts, 1);
  await move(hosts, 0);
  assert.equal(await send(1, "auth boss b", "incr kept"), "2");
  assert.deepEqual(await hosts.host(1).local.server.inspect?.("writer"), []);
});

testPair("pentad gets back into Redis after ACL LOAD has deleted its accounts", {
  more(folder) {
    Deno.writeTextFileSync(`${folder}/users.acl`, "user default off\nuser boss on >b ~* +@all");
    return [`aclfile ${folder}/users.acl`];
  },
}, async (hosts) => {
  const { server } = hosts.host(0).local;
  const load = async (secret: string) => {
    await hosts.until("the writer is idle", async () => !(await server.look()).isMarkDue);
    await Deno.writeTextFile(
      findFile(hosts, 0, "users.acl"),
      `user default off\nuser boss on ${secret} ~* +@all\n`,
    );
    await send(0, "auth boss b", "acl load");
  };
  await load(">b");
  assert.equal((await server.look()).role, "writer");
  await hosts.untilAllCurrent();

  await load("nopass");
  await assert.rejects(server.look(), /run ACL LOAD again/);
  assert.equal(await server.answers?.(), true);
  await hosts.until(
    "a writer that refuses all writes has failed",
    async () => !await server.answers?.(),
  );
  await assert.rejects(send(0, "auth boss any", "set a 1"), /NOREPLICAS/);
  await send(0, "auth boss any", "acl load");
  await hosts.until(
    "it writes",
    () => send(0, "auth boss any", "set a 1").then(() => true, () => false),
  );
});

testPair(
  "a full or paused Redis is alive, and goes on without a follower that hangs",
  {},
  async (hosts) => {
    const { server } = hosts.host(0).local;
    await send(0, "client pause 300");
    assert.equal(await server.answers?.(), true);
    const client = await Connection.open({ hostname: addressOf(0), port: PORT });
    try {
      await client.exchange([["config", "set", "maxclients", "2"]]);
      await assert.rejects(send(0, "ping"), /max number of clients/);
      assert.equal(await server.answers?.(), true);
      const pid = Number(await Deno.readTextFile(findFile(hosts, 1, "run/redis-server.pid")));
      Deno.kill(pid, "SIGSTOP");
      await hosts.until(
        "it waits for nobody",
        async () => (await server.look()).waitsFor?.length === 0,
      );
      assert.deepEqual(Object.keys(hosts.record.current), ["nodeA"]);
      assert.deepEqual(await client.exchange([["set", "a", "1"]]), ["OK"]);
      await client.exchange([["config", "set", "maxclients", "100"], [
        "config",
        "set",
        "maxmemory",
        "1",
      ]]);
      Deno.kill(pid, "SIGCONT");
    } finally {
      client.close();
    }
    await hosts.untilAllCurrent();
    await move(hosts, 0);
    assert.equal(await send(1, "get a"), "1");
    await assert.rejects(send(1, "set b 1"), /OOM/);
  },
);

testPair(
  "Redis applies edits without a restart, and names what would not start or move",
  {},
  async (hosts) => {
    const [writer, follower] = [hosts.host(0).local.server, hosts.host(1).local.server];
    const append = (at: number, line: string) =>
      Deno.writeTextFile(findFile(hosts, at, "redis.conf"), `${line}\r\n`, { append: true });
    await send(1, "config rewrite");
    await append(1, "\tTIMEOUT '77'\nuser new on >n +ping");
    assert.equal(await follower.reload?.(), true);
    assert.equal(await send(1, "config get timeout"), "timeout 77");
    assert.equal(await send(1, "auth new n", "ping"), "PONG");
    await append(1, "databases 20");
    await follower.checkConfig?.();
    assert.equal(await follower.reload?.(), false);
    await append(1, "requirepass top secret");
    await assert.rejects(
      async () => await follower.checkConfig?.(),
      /start: "requirepass" is wrong \(wrong number of arguments\)$/,
    );

    await append(0, "maxmemroy 1gb");
    await send(0, "config set appendfsync no");
    await writer.look();
    const found = (await writer.inspect?.("writer") ?? []).map((each) =>
      "what" in each && each.what
    );
    assert.match(found.join("\n"), /^CONFIG SET has changed appendfsync .*\n.*"maxmemroy".*$/);
  },
);

testPair("a follower of Redis takes over just after FUNCTION FLUSH", {}, async (hosts) => {
  await send(0, "function flush", "set a 1", "wait 1 0");
  await hosts.kill(0);
  assert.equal(await hosts.start(1), null);
  assert.equal(await send(1, "incr a"), "2");
});

/** Real instances of PostgreSQL under load, whose writer dies repeatedly. */
import assert from "node:assert/strict";
import { newDatabase, withLoss } from "../../../mod/base/cluster/replicated_database.ts";
import { DATA_QUERY, indexOf } from "../../../mod/daemon/databases/postgresql/state.ts";
import { DATABASE_KIND } from "../../../mod/operations/databases/kind.ts";
import { addressOf, DatabaseHosts, must } from "./database_hosts.ts";
import {
  BIN,
  numbersOn,
  PORT,
  postgresql,
  postgresqlMissing,
  sql,
  write,
} from "./postgresql_world.ts";
import { mustBeKept, newLoad, takeOver, takeOverRunning, untilWritten } from "./takeovers.ts";

const missing = postgresqlMissing();
if (missing !== null) console.log(`skipped  takeovers of PostgreSQL: ${missing}`);
const TAKEOVERS = Number(Deno.env.get("PENTAD_TEST_TAKEOVERS") ?? 2);

async function withHosts(test: (hosts: DatabaseHosts) => Promise<void>): Promise<void> {
  const hosts = await DatabaseHosts.make(postgresql);
  await test(hosts).finally(() => hosts.close());
}

/** Starts the database, kills nodeB, and confirms the table `news` on nodeA alone. */
async function writeAlone(hosts: DatabaseHosts): Promise<void> {
  assert.equal(await hosts.start(0), null);
  await hosts.untilAllCurrent();
  await hosts.kill(1);
  await hosts.until("nodeA goes on alone", () => !("nodeB" in hosts.record.current));
  const created = sql(0, "create table news (word text)");
  await hosts.until(
    "it is confirmed",
    async () => await Promise.race([created.then(() => true), hosts.passed()]),
  );
}

Deno.test("PostgreSQL keeps every confirmed transaction when its writer dies or is replaced", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await sql(0, "create table numbers (number int primary key)");
    const last = await takeOver(hosts, { rounds: TAKEOVERS, write, numbersOn });
    await takeOverRunning(hosts, { write, numbersOn }, last);
  }));

Deno.test("a recovered PostgreSQL shows its position even while its replay is awake", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    const { server } = hosts.host(0).local;
    await server.prepare(false);
    const replay = await sql(0, "select pid from pg_stat_activity where backend_type = 'startup'");

    await using stack = new AsyncDisposableStack();
    stack.adopt(setInterval(() => Deno.kill(Number(replay), "SIGHUP"), 1), clearInterval);
    for (let looks = 0; looks < 100; looks++) assert.notEqual((await server.look()).position, null);
  }));

Deno.test("a PostgreSQL that enters a new timeline during the query shows the position before it", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    const { server } = hosts.host(0).local;
    await server.prepare(false);
    const before = (await server.look()).position;
    // The filter promotes the server as soon as its files have been listed.
    const promote = "where name ~ (select case when pg_promote() then '' end) and name ~";
    const query = DATA_QUERY.replace("where name ~", promote).replaceAll('"', '\\"');

    const { isFollower, end } = JSON.parse(await sql(0, query));

    assert.equal(await sql(0, "select pg_is_in_recovery()"), "f");
    // A replay that happens to be awake shows no end.
    assert.ok(end === null || indexOf(end) === before?.index, `${end} lies in the new timeline`);
    assert.equal(isFollower, true);
  }));

Deno.test("PostgreSQL never starts with a copy of a replaced writer that still runs", {
  ignore: missing !== null,
}, async () => {
  const hosts = await DatabaseHosts.make(postgresql, 3);
  try {
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    hosts.freeze(0);
    await hosts.kill(2);
    assert.equal(await hosts.start(1), null);
    // The replaced writer is the first choice, but does not answer until the copy begins.
    const replaced = parseInt(await Deno.readTextFile(`${hosts.dataOf(0)}/postmaster.pid`));
    Deno.kill(replaced, "SIGSTOP");
    const { server } = hosts.host(2).local;
    const following = server.follow(addressOf(1), {
      sinceMs: 0,
      epoch: hosts.record.epoch ?? null,
      isDiscarded: false,
      isPartial: true,
      willOverwrite: () => Promise.resolve(Deno.kill(replaced, "SIGCONT")),
    });
    await assert.rejects(following, /came from a server that is not the writer/);
    assert.equal((await server.look()).role, "down");
  } finally {
    await hosts.close();
  }
});

Deno.test("an old PostgreSQL instance never writes, even after both hosts have died", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    await writeAlone(hosts);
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
      const before = await sql(0, "select pg_current_wal_lsn()");
      await hosts.prepareStop(0);
      const isFlushed = `select redo_lsn >= '${before}' from pg_control_checkpoint()`;
      assert.equal(await sql(0, isFlushed), "t");
      await untilWritten(hosts, load);
      assert.equal(await hosts.stop(0), null);
      await writing;
      assert.equal(await hosts.start(1), null);
      mustBeKept(load, await numbersOn(1));
      await hosts.untilAllCurrent();
    }),
);

Deno.test("a PostgreSQL copy that was set aside stays so when its database is added again", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    await writeAlone(hosts);
    assert.equal(await hosts.stop(0), null);
    await hosts.kill(0);
    hosts.store(withLoss(hosts.record, { node: "nodeB", now: Date.now() }));
    hosts.revive(1);
    assert.equal(await hosts.start(1), null);
    assert.equal(await hosts.stop(1), null);

    hosts.store(newDatabase(["nodeB", "nodeA"], Date.now()));
    hosts.revive(0);
    assert.equal(await hosts.start(1), null);
    const isSetAside = () => hosts.record.rejected.includes("nodeA");
    await hosts.until("nodeA is judged", () => isSetAside() || "nodeA" in hosts.record.current);
    assert.ok(isSetAside());
  }));

Deno.test("PostgreSQL starts although the process ID in its lock files is still in use", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    // `cat` never reaps the program that it inherits, and stands for any program of the same user.
    const script = `${BIN}/postgres -V >/dev/null & echo $! $$; exec cat`;
    const parent = new Deno.Command("runuser", {
      args: ["-u", "postgres", "--", "sh", "-c", script],
      stdin: "piped",
      stdout: "piped",
      cwd: "/",
    }).spawn();
    try {
      const { value } = await parent.stdout.values().next();
      const [unreaped, stranger] = new TextDecoder().decode(value).trim().split(" ");
      const stat = () => Deno.readTextFileSync(`/proc/${unreaped}/stat`);
      await hosts.until("it has exited", () => stat().includes("(postgres) Z"));
      const locks = ["data/postmaster.pid", `.s.PGSQL.${PORT}.lock`];
      assert.equal(await hosts.start(0), null);
      for (const pid of [unreaped, stranger]) {
        await hosts.kill(0);
        for (const lock of locks) {
          await must("sed", "-i", `1c${pid}`, `${hosts.folder}/nodeA/${lock}`);
        }
        hosts.revive(0);
        assert.equal(await hosts.start(0), null);
      }
    } finally {
      await parent.stdin.close();
      await parent.status;
    }
  }));

Deno.test("PostgreSQL is refused if it is standalone, or would confirm too early", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    const { server } = hosts.host(1).local;
    assert.equal(await hosts.host(0).local.server.fault(true), null);
    assert.equal(await server.fault(false), null);
    const settings = `${hosts.dataOf(1)}/postgresql.conf`;
    await Deno.writeTextFile(settings, "fsync = off\n", { append: true });
    assert.match(await server.fault(false) ?? "", /set fsync to on$/);
    await Deno.writeTextFile(settings, "SYNCHRONOUS_COMMIT\t= 'Local'\r\n", { append: true });
    assert.match(await server.fault(false) ?? "", /synchronous_commit is local/);
    await Deno.remove(`${hosts.dataOf(1)}/standby.signal`);
    assert.match(await server.fault(false) ?? "", /is a standalone database: .* pg_basebackup -R$/);
  }));

Deno.test(
  "PostgreSQL under an administrator's hands",
  { ignore: missing !== null },
  (test) =>
    withHosts(async (hosts) => {
      const faultOf = (node: string) => hosts.record.checks[node] ?? "";
      assert.equal(await hosts.start(0), null);
      await hosts.untilAllCurrent();
      await sql(0, "create table numbers (number int primary key)");

      await test.step("a weak synchronous_commit is undone, or reported for a role", async () => {
        await sql(0, "create role hasty; alter role hasty set synchronous_commit = off");
        await hosts.until("it is reported", () => /the role hasty/.test(faultOf("nodeA")));
        await sql(0, "drop role hasty");
        await sql(0, "alter system set synchronous_commit = local");
        await sql(0, "select pg_reload_conf()");
        const source = "select setting from pg_file_settings where name = 'synchronous_commit'";
        await hosts.until("it is undone", async () => await sql(0, source) === "on");
      });

      await test.step("pentad's session may be ended", async () => {
        const { server } = hosts.host(0).local;
        await server.look();
        await sql(
          0,
          `select pg_terminate_backend(pid) from pg_stat_activity
          where backend_type = 'client backend' and client_addr is null`,
        );
        assert.equal((await server.look()).role, "writer");
      });

      await test.step("a follower that is stopped during maintenance stays stopped", async () => {
        hosts.leftAlone.add("nodeB");
        await hosts.host(1).local.server.demote();
        await hosts.until("it is left alone", () => /stays so/.test(faultOf("nodeB")));
        assert.equal((await hosts.host(1).local.server.look()).role, "down");
      });

      await test.step("a follower whose log is gone gets a new copy, and its old data is kept", async () => {
        await hosts.until(
          "nodeA goes on alone",
          async () => await sql(0, "show synchronous_standby_names") === "",
        );
        await sql(0, "insert into numbers values (1); select pg_switch_wal()");
        await sql(0, "checkpoint");
        const newest = await sql(0, "select pg_walfile_name(pg_current_wal_lsn() + 1)");
        const log = `${hosts.dataOf(0)}/pg_wal`;
        for (const { name } of await Array.fromAsync(Deno.readDir(log))) {
          if (name.length === newest.length && name < newest) await Deno.remove(`${log}/${name}`);
        }
        // Data behind a link would be left out, so nothing happens while there is one.
        await Deno.symlink("/nowhere", `${hosts.dataOf(1)}/elsewhere`);
        hosts.leftAlone.clear();
        await hosts.until("it is reported", () => /needs a new copy$/.test(faultOf("nodeB")));
        await Deno.remove(`${hosts.dataOf(1)}/elsewhere`);
        await hosts.untilAllCurrent();
        assert.deepEqual(await numbersOn(1), new Set([1]));
        assert.match(await must(`${BIN}/pg_controldata`, hosts.keptData()), /cluster state/);
      });

      await test.step("if a promotion fails, the former writer takes the role back", async () => {
        assert.equal(await hosts.stop(0), null);
        // The server keeps its open files, but cannot create those of a new timeline.
        await must("chmod", "a-w", `${hosts.dataOf(1)}/pg_wal`);
        assert.notEqual(await hosts.start(1), null);
        assert.equal(await hosts.stop(1), null);
        assert.equal(await hosts.start(0), null);
        await sql(0, "insert into numbers values (2)");
        assert.deepEqual(await numbersOn(0), new Set([1, 2]));
      });
    }),
);

Deno.test("a host that replaces a node gets a copy of PostgreSQL only once it has no data", {
  ignore: missing !== null,
}, () =>
  withHosts(async (hosts) => {
    await writeAlone(hosts);
    const data = hosts.dataOf(1);
    await Deno.remove(`${data}/standby.signal`);
    const succession = {
      node: "nodeB",
      now: 1,
      survivors: ["nodeA"],
      places: new Map(),
      bytesOf: () => 0,
    };
    hosts.store(DATABASE_KIND.withSuccessor(hosts.record, "db", succession));
    hosts.revive(1);
    await hosts.until("it refuses", () => /standalone/.test(hosts.record.checks.nodeB ?? ""));
    await assert.rejects(Deno.stat(`${data}/standby.signal`), "its server was not started");

    await hosts.kill(1);
    await must("find", data, "-mindepth", "1", "!", "-name", "*.conf", "-delete");
    hosts.revive(1);
    await hosts.untilAllCurrent();
    assert.equal(await sql(1, "select count(*) from news"), "0");
  }));

/** What administrators do to MariaDB must not harm a pair more than it would harm one server. */
import assert from "node:assert/strict";
import type { ComparisonReport } from "../../../../mod/base/databases/comparison.ts";
import type { AskNode } from "../../../../mod/daemon/databases/server.ts";
import { serverProcess } from "../../../../mod/daemon/control/server_restarts.ts";
import {
  Connection,
  ERRORS,
  hasErrno,
} from "../../../../mod/daemon/databases/mariadb/connection.ts";
import { isSkipped } from "../../../support/skip.ts";
import { DatabaseHosts, type Installation, must } from "../database_hosts.ts";
import { mariadb, mariadbMissing, numbersOn, sql } from "../mariadb_world.ts";

const NAME = "a pair of MariaDB servers gets through an ordinary month";
const BOSS = { user: "boss", password: "tulip" };

/** Has the replication account of `protect`, which the inspection creates if it is missing. */
const PROTECTED: Installation = {
  ...mariadb,
  make: async (folder, at) => {
    await Deno.writeTextFile(`${folder}/credentials`, "pentad_replication:iris\n");
    return { ...await mariadb.make(folder, at), credentials_file: `${folder}/credentials` };
  },
};

class Pair {
  writer = 0;

  constructor(readonly hosts: DatabaseHosts) {}

  get follower(): number {
    return 1 - this.writer;
  }

  get server() {
    return this.hosts.host(this.writer).local.server;
  }

  findPath(at: number, parameter: string): string {
    return this.hosts.host(at).local.agent.parts.action.parameters[parameter] ?? "";
  }

  connect(at: number): Promise<Connection> {
    return Connection.open(this.findPath(at, "socket"), BOSS);
  }

  /** Lets the daemons work until a client's statements have ended. */
  async finish<T>(work: Promise<T>): Promise<T> {
    const ended = work.then(() => true, () => true);
    await this.hosts.until("it ends", () => Promise.race([ended, this.hosts.passed()]));
    return await work;
  }

  run(statements: string): Promise<string> {
    return this.finish(sql(this.writer, statements));
  }

  async switchOver(): Promise<void> {
    await this.hosts.untilAllCurrent();
    await this.hosts.prepareStop(this.writer);
    assert.equal(await this.hosts.stop(this.writer), null);
    // A hand-over that fails ends with a kill.
    assert.equal((await this.server.look()).role, "follower", this.hosts.said.join("\n"));
    this.writer = this.follower;
    assert.equal(await this.hosts.start(this.writer), null, this.hosts.said.join("\n"));
    await this.hosts.untilAllCurrent();
  }

  async crashFollower(meanwhile: () => Promise<unknown>): Promise<void> {
    await this.hosts.kill(this.follower);
    await meanwhile();
    this.hosts.revive(this.follower);
    await this.hosts.untilAllCurrent();
  }

  async untilApplied(): Promise<void> {
    const last = await this.run("select @@gtid_binlog_pos");
    const query = `select master_gtid_wait('${last}', 0)`;
    await this.hosts.until("it is applied", async () => await sql(this.follower, query) === "0");
  }

  readonly askNode: AskNode = (node, step) =>
    this.hosts.hosts.find(({ name }) => name === node)?.local.server.compare?.(
      step,
      this.askNode,
    ) ?? assert.fail();

  /** Compares the copies. A client writes between the two servers' snapshots, if it can. */
  async compare(): Promise<ComparisonReport> {
    const follower = this.hosts.host(this.follower).name;
    const run = { kind: "run", key: crypto.randomUUID(), follower } as const;
    const askLate: AskNode = async (node, step) => {
      if (step.kind === "open" && step.table.name === "hot") {
        await sql(this.writer, "set lock_wait_timeout = 0; update shop.hot set a = a + 1")
          .then(() => this.untilApplied(), (error) => assert.match(error.message, /Lock wait/));
      }
      return await this.askNode(node, step);
    };

    const poll = () => this.server.compare?.(run, askLate) ?? assert.fail();
    await this.hosts.until("it has compared", async () => (await poll()).outcome !== "pending");
    const { outcome, text } = await poll();
    assert.equal(outcome, "done", text);
    return JSON.parse(text);
  }

  async inspect(): Promise<string[]> {
    const found = await this.server.inspect?.("writer") ?? [];
    const keys = found.map((each) => "key" in each ? each.key : "path" in each ? each.path : "");
    const tmpdir = `${this.hosts.folder}/${this.hosts.host(this.writer).name}`;
    assert.ok(keys.includes(tmpdir), "the standby needs the directory for temporary tables");
    return keys.filter((key) => key !== "account:replica@%" && key !== tmpdir);
  }
}

const STEPS: Record<string, (pair: Pair) => Promise<void>> = {
  async "the inspection names what a move would lose, until it is mended"(pair) {
    assert.deepEqual(await pair.inspect(), []);
    await pair.run(`create table shop.visits (a int) engine = memory;
      create role chief; grant all on *.* to chief; grant all on *.* to boss identified by 'tulip';
      set global long_query_time = 0.5, max_heap_table_size = 1048576, time_zone = '+01:00'`);
    assert.deepEqual(await pair.inspect(), [
      "memory:shop.visits",
      "account:boss@%",
      "account:chief",
      "setting:long_query_time",
      "setting:max_heap_table_size",
      "setting:time_zone",
    ]);
    const config = pair.findPath(pair.writer, "config");
    const text = `${await Deno.readTextFile(config)}long-query-time=0.5\nmax_heap_table_size=1M\n`;
    for (const [line, why] of [["nonsense=1", /nonsense/], ["ssl_key=/gone", /gone/]] as const) {
      await Deno.writeTextFile(config, `${text}${line}\n`);
      await assert.rejects(async () => await pair.server.checkConfig?.(), why);
    }
    await Deno.writeTextFile(config, text);
    await pair.server.checkConfig?.();
    await pair.run(`alter table shop.visits engine = innodb; drop role chief;
      revoke read_only admin on *.* from boss; set global time_zone = default`);
    assert.deepEqual(await pair.inspect(), []);
  },

  async "a comparison finds exactly the tables that differ, and a new copy mends them"(pair) {
    await pair.run(`use shop; create table hot select 1 as a; create table gone (a int);
      create table plain engine = aria select seq from seq_1_to_3;
      create table \`odd \`\`'\` (a float, b blob, c point, d bit(3), e inet6, f json, g timestamp,
        h text charset latin1, i double as (rand()) virtual);
      insert into \`odd \`\`'\` values (1.0000001, 0xff, point(1, 2), 5, '::1', '{}', now(), null, default)`);
    assert.deepEqual(await pair.compare(), { tables: 6, differing: 0, differences: [] });

    await sql(
      pair.follower,
      `use shop; set sql_log_bin = 0; drop table gone; delete from plain limit 1;
      update \`odd \`\`'\` set a = 1.0000002`,
    );
    assert.deepEqual((await pair.compare()).differences, [
      "shop.gone is missing on nodeB",
      "shop.odd `' has other values on nodeB",
      "shop.plain has 3 rows on the writer, and 2 on nodeB",
    ]);
    assert.ok((await pair.inspect()).includes("copies-differ"));

    // The data may have a file system of its own.
    await Deno.mkdir(`${pair.hosts.dataOf(pair.writer)}/lost+found`, { mode: 0o700 });
    const renew = () => pair.askNode("nodeB", { kind: "renew" });
    await pair.hosts.until("it is renewed", async () => (await renew()).outcome === "done");
    await pair.hosts.untilAllCurrent();
    await Deno.stat(`${pair.hosts.keptData()}/shop/plain.MAD`);
    pair.hosts.said.length = 0;
    await pair.run("drop table shop.plain");
    assert.deepEqual(await pair.inspect(), []);
    assert.equal((await pair.compare()).differing, 0);
  },

  async "a restarted follower applies a large statement, and one on a MEMORY table"(pair) {
    await pair.run(`use shop; create table cache engine = memory select 1 as a;
      create table big (a text)`);
    await pair.untilApplied();
    await using lock = await pair.connect(pair.follower);
    await lock.query("lock tables shop.big read");
    await pair.run(`use shop; insert into big select repeat('x', 1000) from seq_1_to_15000;
      analyze local table big`);
    assert.ok((await pair.inspect()).includes("keyless:shop.big"));

    await pair.crashFollower(() => pair.run("update shop.cache set a = 2"));
    await pair.untilApplied();
    assert.equal(await sql(pair.follower, "select count(*) from shop.big"), "15000");
    await pair.run("drop table shop.cache, shop.big");
  },

  async "a daemon without an account gets in although root has a password"(pair) {
    await pair.run(
      "alter user root@localhost identified by 'better'; drop user pentad_agent@localhost",
    );
    pair.server.close?.();
    assert.equal((await pair.server.look()).role, "writer");
    await pair.untilApplied();
  },

  async "a writer with read_only and a read lock stays the writer, and hands over"(pair) {
    await pair.run("set global read_only = on");
    await using lock = await pair.connect(pair.writer);
    await lock.query("flush tables with read lock");
    pair.server.close?.();
    assert.equal((await pair.server.look()).role, "writer");
    assert.deepEqual(await pair.inspect(), ["setting:read_only"]);
    await pair.switchOver();
  },

  async "commits that fill the pool behind a hung follower are released"(pair) {
    await pair.run("kill user pentad_agent");
    await pair.server.look();
    const pid = Number((await serverProcess(pair.hosts.host(pair.follower).local.agent))?.pid);
    await using stack = new AsyncDisposableStack();
    const clients: Connection[] = [];
    await assert.rejects(async () => {
      for (;;) clients.push(stack.use(await pair.connect(pair.writer)));
    }, (error) => hasErrno(error, ERRORS.poolFull));
    assert.ok(await pair.server.answers?.());
    Deno.kill(pid, "SIGSTOP");
    stack.defer(() => Deno.kill(pid, "SIGCONT"));
    const commits = clients.map((each, at) =>
      each.query(`insert into shop.numbers values (${at})`)
    );
    await pair.finish(Promise.all(commits));
    assert.equal(Object.keys(pair.hosts.record.current).length, 1);
  },

  async "a plugin reaches the follower, also if it is used at once"(pair) {
    await pair.hosts.untilAllCurrent();
    await pair.run(
      `install soname 'auth_ed25519'; create user ed identified via ed25519 using password('x');
      install soname 'simple_password_check'`,
    );
    await pair.untilApplied();
    const count = () => sql(pair.follower, "select count(*) from mysql.plugin");
    await pair.hosts.until("it has both", async () => await count() === "2");
    assert.ok((await pair.inspect()).includes("/usr/lib/mysql/plugin/auth_ed25519.so"));
    const config = pair.findPath(pair.writer, "config");
    await Deno.writeTextFile(config, "simple_password_check_digits=2\n", { append: true });
    await pair.server.checkConfig?.();
    await pair.run("drop user ed; uninstall soname 'auth_ed25519'");
  },

  async "locks on either side do not hold up a switchover"(pair) {
    await pair.hosts.untilAllCurrent();
    await using dump = await pair.connect(pair.follower);
    await using job = await pair.connect(pair.writer);
    await dump.query("lock tables shop.numbers read local");
    await job.query("insert into shop.numbers values (-1); lock tables shop.numbers write");
    await pair.switchOver();
    assert.ok((await numbersOn(pair.writer)).has(-1));
    assert.equal(await pair.run("select name from mysql.plugin"), "simple_password_check");
  },

  async "a dump from an earlier epoch is loaded just before a hand-over"(pair) {
    const dump = `${pair.hosts.folder}/dump.sql`;
    const logIn = () => ["--no-defaults", "-S", pair.findPath(pair.writer, "socket"), "-ureplica"];
    await must("mariadb-dump", ...logIn(), "-r", dump, "mysql", "pentad_position", "global_priv");
    await pair.switchOver();
    await must("sh", "-c", `mariadb "$@" <"$0"`, dump, ...logIn(), "mysql");
    await sql(pair.writer, "flush privileges");
    await pair.switchOver();
  },

  async "a start needs nobody's login, and upgrades the system tables"(pair) {
    await pair.run("drop user mysql@localhost");
    await pair.untilApplied();
    await sql(pair.follower, "set sql_log_bin = 0; drop table mysql.time_zone_leap_second");
    const data = pair.hosts.dataOf(pair.follower);
    await pair.crashFollower(async () => {
      await Deno.remove(`${pair.findPath(pair.follower, "pid")}.pentad`);
      // As under the package's unit, this file is root's.
      await must("rm", "-f", `${data}/mysql_upgrade_info`, `${data}/mariadb_upgrade_info`);
      await Deno.writeTextFile(`${data}/mysql_upgrade_info`, "10.6.1-MariaDB");
    });
    assert.equal(await sql(pair.follower, "select count(*) from mysql.time_zone_leap_second"), "0");
    assert.deepEqual(await pair.hosts.host(pair.follower).local.server.inspect?.("follower"), []);
    assert.throws(() => pair.hosts.keptData(), /No data was kept/);
  },

  async "a follower that crashes with a MyISAM table gets a new copy"(pair) {
    const config = pair.findPath(pair.writer, "config");
    await Deno.writeTextFile(config, "[client]\npassword=better\n", { append: true });
    await pair.run(
      "create table shop.old (a int) engine = myisam; insert into shop.old values (7)",
    );
    assert.ok((await pair.inspect()).includes("non-transactional-tables"));
    await pair.untilApplied();
    await pair.crashFollower(() =>
      Deno.truncate(`${pair.hosts.dataOf(pair.follower)}/shop/old.MYD`)
    );
    assert.equal(await sql(pair.follower, "select a from shop.old"), "7");
  },

  async "a server that logs statements goes over to rows, and keeps its sessions"(pair) {
    await pair.run("set global binlog_format = MIXED");
    await using open = await pair.connect(pair.writer);
    await pair.server.look();
    assert.equal(await pair.run("select @@binlog_format"), "ROW");
    assert.ok((await pair.inspect()).includes("statement-sessions"));
    await open.query("set binlog_format = MIXED; insert into shop.numbers values (-3)");
    await pair.untilApplied();
  },

  async "RESET MASTER loses nothing, and does not make the data look restored"(pair) {
    await pair.run("reset master; insert into shop.numbers values (-2)");
    await pair.switchOver();
    assert.ok((await numbersOn(pair.writer)).has(-2));
  },
};

Deno.test(NAME, { ignore: isSkipped(NAME, mariadbMissing()) }, async (test) => {
  const hosts = await DatabaseHosts.make(PROTECTED);
  try {
    assert.equal(await hosts.start(0), null, hosts.said.join("\n"));
    await hosts.until("nodeB runs", () => hosts.record.checks.nodeB === "");
    for (const { local } of hosts.hosts) await local.server.inspect?.("follower");
    await hosts.untilAllCurrent();
    await sql(0, `create database shop; create table shop.numbers (number int primary key)`);
    const pair = new Pair(hosts);
    for (const [name, step] of Object.entries(STEPS)) {
      if (!await test.step(name, () => step(pair))) break;
    }
  } finally {
    await hosts.close();
  }
});

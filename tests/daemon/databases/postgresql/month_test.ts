/** What administrators and clients do to a pair of real PostgreSQL servers, between changes of the writer. */
import assert from "node:assert/strict";
import { Client } from "../../../../mod/daemon/databases/postgresql/client.ts";
import { Programs } from "../../../../mod/daemon/databases/postgresql/programs.ts";
import { until } from "../../../../scripts/lab/shell.ts";
import { isSkipped } from "../../../support/skip.ts";
import { addressOf, DatabaseHosts, type Installation, must } from "../database_hosts.ts";
import { BIN, PORT, postgresql, postgresqlMissing, sql } from "../postgresql_world.ts";

const ignore = isSkipped("a month of PostgreSQL", postgresqlMissing());

function asOwner(script: string): Promise<string> {
  return must("runuser", "-u", "postgres", "--", "sh", "-ec", `PATH=${BIN}:$PATH; ${script}`);
}

/** Runs a test on a started pair. `setUp` is a script for each data directory. */
async function withPair(setUp: string, test: (hosts: DatabaseHosts) => Promise<void>) {
  const make: Installation["make"] = async (folder, at) => ({
    ...await postgresql.make(folder, at),
    shared_config: `${folder}/data`,
  });
  const hosts = await DatabaseHosts.make({ ...postgresql, make });
  try {
    await must("chown", "postgres", hosts.folder);
    for (const at of [0, 1]) await asOwner(`cd ${hosts.dataOf(at)}; umask 077; ${setUp}`);
    assert.equal(await hosts.start(0), null);
    await hosts.untilAllCurrent();
    await test(hosts);
  } finally {
    await hosts.close();
  }
}

async function move(hosts: DatabaseHosts, from: number, to: number): Promise<void> {
  await hosts.untilAllCurrent();
  assert.equal(await hosts.stop(from), null);
  assert.equal(await hosts.start(to), null);
}

function untilTrue(hosts: DatabaseHosts, at: number, query: string): Promise<void> {
  return hosts.until(query, async () => await sql(at, `select ${query}`).catch(() => "") === "t");
}

/** Keeps the daemons working while a command waits for them. */
async function finish<T>(hosts: DatabaseHosts, work: Promise<T>): Promise<T> {
  await hosts.until("it ends", () => Promise.race([work.then(() => true), hosts.passed()]));
  return await work;
}

async function inspect(hosts: DatabaseHosts, at: number, role: "writer" | "follower") {
  const found = await hosts.host(at).local.server.inspect?.(role) ?? [];
  return found.flatMap((each) =>
    "key" in each ? each.key : each.kind === "file" ? each.path.replace(/.*\//, "") : []
  ).toSorted();
}

function target(at: number): string {
  return `-h ${addressOf(at)} -p ${PORT}`;
}

const OWN_SESSION = "from pg_stat_activity where application_name = 'pentad'";

/** Replaces this machine's time zone with one that needs no file. */
const FIXED_ZONE = "echo timezone = UTC0 >>postgresql.conf";

const ACCOUNTS = `${FIXED_ZONE}
  echo '*:*:*:pentad_replication:one' >pentad.pgpass
  echo '*:*:*:pentad_daemon:two' >pentad-daemon.pgpass`;

Deno.test(
  "pentad stays in control of PostgreSQL",
  { ignore },
  (test) =>
    withPair(ACCOUNTS, async (hosts) => {
      const { server } = hosts.host(0).local;
      const askAsFollower = () =>
        asOwner(`PGPASSWORD=one psql -XAtw ${target(0)} -U pentad_replication -d postgres \
        -c checkpoint -c "select pg_stat_file('base', true)"`).then(() => true, () => false);
      await hosts.until("the accounts exist", askAsFollower);

      await test.step("a new pg_hba.conf without its rules, and defaults that break sessions", async () => {
        await asOwner(
          `printf 'local all all reject # \\351\\r\\nhost all,replication all all trust\\r\\n' \
        >${hosts.dataOf(0)}/pg_hba.conf`,
        );
        await sql(0, "alter role pentad_daemon set statement_timeout = 1");
        await sql(0, "alter role pentad_daemon set default_transaction_read_only = on");
        await sql(0, `select pg_reload_conf(), pg_terminate_backend(pid) ${OWN_SESSION}`);
        await untilTrue(hosts, 0, `usename = 'pentad_daemon' ${OWN_SESSION}`);
        assert.ok((await Deno.readFile(`${hosts.dataOf(0)}/pg_hba.conf`)).includes(0o351));
        const login = "-w -U pentad_daemon -d postgres -c ''";
        await assert.rejects(asOwner(`PGPASSWORD=two psql ${target(0)} ${login}`), /rejects/);
        await assert.rejects(
          asOwner(`psql -h ${hosts.folder}/nodeA -p ${PORT} ${login}`),
          /no password/,
        );
      });

      await test.step("a restore replaces the database postgres and a password", async () => {
        await sql(0, "alter role pentad_replication password 'older'");
        await finish(hosts, asOwner(`dropdb ${target(0)} postgres`));
        assert.equal((await server.look()).role, "writer");
        await finish(hosts, asOwner(`createdb ${target(0)} postgres`));
        await hosts.until("the account is repaired", askAsFollower);
      });

      await test.step("the standing connection does not hide a main process that hangs", async () => {
        const pid = parseInt(await Deno.readTextFile(`${hosts.dataOf(0)}/postmaster.pid`));
        const client = new Client(new Programs(hosts.host(0).local.agent));
        await client.sql(["select"]);
        Deno.kill(pid, "SIGSTOP");
        try {
          await assert.rejects(client.checkLogin(100), /did not answer/);
          await assert.rejects(client.sql(["select"], 1000), /did not answer/);
        } finally {
          Deno.kill(pid, "SIGCONT");
        }
      });

      await test.step("files with which the server would not start are noticed", async () => {
        await server.checkConfig?.();
        for (
          const [file, line, why] of [
            ["postgresql.conf", "shared_preload_libraries = absent", /absent\.so/],
            ["postgresql.conf", "ssl = on", /server\.crt/],
            ["postgresql.conf", "work_mem = much", /contains errors/],
            ["pg_hba.conf", "host shop app 10.0.0.1 md5", /pg_hba\.conf line \d/],
          ] as const
        ) {
          await asOwner(`echo '${line}' >>${hosts.dataOf(0)}/${file}`);
          await assert.rejects(async () => await server.checkConfig?.(), why);
          await asOwner(`sed -i '$d' ${hosts.dataOf(0)}/${file}`);
        }
      });

      await test.step("a typing error does not keep the writer waiting for a dead follower", async () => {
        await asOwner(
          `printf 'wrok_mem = 1\\nno such syntax\\n' >>${hosts.dataOf(0)}/postgresql.conf`,
        );
        await hosts.kill(1);
        await finish(hosts, sql(0, "create table alone ()"));
        assert.deepEqual(await inspect(hosts, 0, "writer"), [
          `disabled:${hosts.dataOf(0)}/postgresql.conf`,
        ]);
      });

      await test.step("superusers take all connections, and the follower still returns", async () => {
        const clients: Deno.Conn[] = [];
        const login = new TextEncoder().encode("\0\0\0\x17\0\x03\0\0user\0postgres\0\0");
        server.close?.();
        await until(
          "pentad has left",
          60,
          async () => await sql(0, `select count(*) ${OWN_SESSION}`) === "0",
        );
        try {
          for (const reply = new Uint8Array(1); reply[0] !== "E".charCodeAt(0);) {
            const client = await Deno.connect({ hostname: addressOf(0), port: PORT });
            clients.push(client);
            await client.write(login);
            await client.read(reply);
          }
          hosts.revive(1);
          await hosts.untilAllCurrent();
          assert.equal(await server.answers?.(), true);
        } finally {
          for (const client of clients) client.close();
        }
      });
    }),
);

Deno.test(
  "what PostgreSQL does not replicate is kept or reported",
  { ignore },
  (test) =>
    withPair(
      `${FIXED_ZONE}; echo max_standby_streaming_delay = -1 >>postgresql.conf`,
      async (hosts) => {
        const countCarts = () =>
          sql(0, "set enable_seqscan = off; select count(*) from carts where id > 0");
        const fillCarts = () => sql(0, "insert into carts select from generate_series(1, 1000)");

        await test.step("a time zone or a collation that depends on the host is named", async () => {
          await sql(0, "alter system set timezone = 'Asia/Tokyo'");
          assert.deepEqual(await inspect(hosts, 0, "writer"), ["Tokyo"]);
          await asOwner(`echo timezone = localtime >>${hosts.dataOf(0)}/postgresql.auto.conf`);
          assert.ok((await inspect(hosts, 0, "writer")).includes("time-zone"));
          await sql(0, "alter system reset timezone");

          const icu = "template template0 encoding utf8 locale_provider icu icu_locale 'en'";
          await sql(0, `create database sorted ${icu} collation_version '1'`);
          assert.deepEqual(await inspect(hosts, 0, "writer"), ["collation:nodeA"]);
          await sql(0, "drop database sorted");
        });

        await test.step("the inspection is silent until there is something", async () => {
          assert.deepEqual(await inspect(hosts, 0, "writer"), []);
          await asOwner(`createdb ${target(0)} "a=b 'c"
        PGDATABASE="a=b 'c" psql ${target(0)} -c 'create extension citext'`);
          await sql(0, "create unlogged table carts (id serial primary key, note text)");
          await sql(0, "select pg_create_physical_replication_slot('backup', true)");
          const expected = [
            "citext.control",
            "citext.so",
            "slot:backup",
            "unlogged:postgres.public.carts",
          ];
          assert.deepEqual(await inspect(hosts, 0, "writer"), expected);
        });

        await test.step("unlogged tables survive a restart, and a crash still empties them", async () => {
          await fillCarts();
          await move(hosts, 0, 0);
          await fillCarts();
          assert.equal(await countCarts(), "2000");
          await hosts.kill(0);
          hosts.revive(0);
          assert.equal(await hosts.start(0), null);
          assert.equal(await countCarts(), "0");
          await fillCarts();
        });

        await test.step("a reader, a paused replay and a backup do not hold up a move", async () => {
          await sql(0, "create table report ()");
          await untilTrue(hosts, 1, "count(*) = 0 from report");
          const ended = [
            sql(1, "select count(*), pg_sleep(600) from report"),
            asOwner(`pg_basebackup ${target(0)} -c fast -r 32k -D ${hosts.folder}/slow`),
          ].map((work) => assert.rejects(work));
          await untilTrue(hosts, 1, "true from pg_stat_activity where wait_event = 'PgSleep'");
          await untilTrue(hosts, 0, "backup_streamed > 0 from pg_stat_progress_basebackup");
          await sql(1, "select pg_wal_replay_pause()");
          await sql(0, "drop table report");
          await move(hosts, 0, 1);
          await Promise.all(ended);
        });

        await test.step("a slot that stays behind is reported, and holds no log of its own", async () => {
          await asOwner(`echo wal_keep_size = 8MB >>${hosts.dataOf(0)}/postgresql.conf`);
          await hosts.untilAllCurrent();
          await hosts.host(0).local.server.demote();
          await hosts.untilAllCurrent();
          assert.deepEqual(await inspect(hosts, 0, "follower"), ["slot:backup"]);
          await sql(1, "select pg_logical_emit_message(true, '', repeat('x', 9000000))");
          await untilTrue(hosts, 0, "count(*) = 0 from pg_replication_slots");
        });

        await test.step("outdated rows of an unlogged table never come back", async () => {
          await move(hosts, 1, 0);
          assert.equal(await countCarts(), "0");
          assert.equal(await must("find", hosts.dataOf(0), "-name", "pgsql_tmp.*"), "");
        });
      },
    ),
);

/** As in PostgreSQL's manual, the command refuses a file that the archive has. */
const ARCHIVING = `mkdir -p ../../archive; printf '%s\\n' 'archive_mode = on' \
  "archive_command = 'while test -e ../hangs; do sleep 0.2; test -e ../hangs || exit 1; done; \
    test ! -f ../../archive/%f && cp %p ../../archive/%f'" \
  >>postgresql.conf`;

Deno.test("a restore from PostgreSQL's WAL archive gets past every change of the writer", {
  ignore,
}, () =>
  withPair(ARCHIVING, async (hosts) => {
    const { folder } = hosts;
    let rows = 0;
    const fillSegment = async (at: number) => {
      await sql(at, `insert into numbers values (${++rows})`);
      return await sql(at, "select pg_walfile_name(pg_switch_wal())");
    };
    const isArchived = (file: string) =>
      Deno.stat(`${folder}/archive/${file}`).then(() => true, () => false);
    const hasNote = () =>
      Deno.stat(`${hosts.dataOf(1)}/pentad-archive.json`).then(() => true, () => false);
    await sql(0, "create table numbers (number int)");
    await asOwner(`pg_basebackup ${target(0)} -N -c fast -D ${folder}/base`);
    await hosts.until("the follower knows of the archive", hasNote);

    // The follower's daemon hears of neither segment, and only the first reaches the archive.
    const archived = await fillSegment(0);
    await until("it is archived", 60, () => isArchived(archived));
    await asOwner(`touch ${folder}/nodeA/hangs`);
    const missed = await fillSegment(0);
    await hosts.kill(0);
    hosts.store({ ...hosts.record, epoch: (hosts.record.epoch ?? 0) + 1 });
    assert.equal(await hosts.start(1), null);
    await hosts.until("the heir has archived the rest", () => isArchived(missed));

    await asOwner(`mv ${folder}/nodeA/hangs ${folder}/nodeB`);
    hosts.revive(0);
    const left = await fillSegment(1);
    await move(hosts, 1, 0);
    await hosts.until("what the move left is archived", () => isArchived(left));
    const last = await fillSegment(0);
    await untilTrue(hosts, 0, `last_archived_wal = '${last}' from pg_stat_archiver`);

    try {
      await asOwner(`cd ${folder}/base; touch recovery.signal
        printf '%s\\n' archive_mode=off "restore_command='cp ../archive/%f %p'" >>postgresql.conf
        pg_ctl -s -w -l log -D . -o '-h ${addressOf(2)} -k ${folder}' start`);
      await untilTrue(hosts, 2, "not pg_is_in_recovery()");
      assert.equal(await sql(2, "select count(*) from numbers"), String(rows));
    } finally {
      await asOwner(`pg_ctl -s -D ${folder}/base -m immediate stop`);
    }
  }));

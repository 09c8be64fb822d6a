/** The scripts that check and prepare a new host, run on directories of this one. */
import assert from "node:assert/strict";
import type { DatabaseNeed, DiskNeed, HostNeed } from "../../../mod/api/node/membership_node.ts";
import { databaseScripts } from "../../../mod/cli/join/database_scripts.ts";
import { checkNeed } from "../../../mod/daemon/members/successor_check.ts";
import { REFUSED } from "../../../mod/cli/join/host_script.ts";
import { workerEnvironment } from "../../../mod/host/linux/data/worker_command.ts";
import { must, ran, until } from "../../../scripts/lab/shell.ts";
import { mariadbMissing } from "../../daemon/databases/mariadb_world.ts";
import { BIN, postgresqlMissing } from "../../daemon/databases/postgresql_world.ts";
import { redisMissing } from "../../daemon/databases/redis_world.ts";
import { isSkipped } from "../../support/skip.ts";

/** Returns the refusal of a script; empty if there is none. */
async function refusalOf(script: string): Promise<string> {
  const { code, out, err } = await ran([
    "env",
    `PENTAD_DATA_WORKER=${workerEnvironment().PENTAD_DATA_WORKER}`,
    "sh",
    "-c",
    script,
  ]);
  assert.equal(code, out === "" ? 0 : REFUSED, err);
  return out;
}

async function inFolder(work: (folder: string) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-host-checks-" });
  try {
    await Deno.chmod(folder, 0o777);
    await work(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

Deno.test("a host without room for its copies, or with data in their place, is refused", () =>
  inFolder(async (folder) => {
    const check = (need: HostNeed, ...more: readonly HostNeed[]) =>
      checkNeed(need, [need, ...more]).then(() => "", String);
    const place = `${folder}/disks/`;
    const disk: DiskNeed = { kind: "disk", name: "data", place, bytes: 1, spare: 0, address: null };
    assert.match(await check(disk, { ...disk, name: "big", bytes: 2 ** 52 }), /has room for/);
    assert.match(await check({ ...disk, address: "192.0.2.77" }), /assign it to that host/);
    assert.match(await check({ ...disk, place: "/dev/pentad-none" }), /no device.*--place data=/);
    await Deno.mkdir(place);
    await Deno.writeTextFile(`${place}data.img`, "old");
    assert.match(await check(disk), /data.img" exists, and may hold the data/);
    assert.equal(await check({ kind: "witness", path: folder }), "");
    assert.match(await check({ kind: "witness", path: `${folder}/nas/pentad` }), /mount the share/);
    assert.match(await check({ kind: "scheduled", name: "logs", path: "/proc/logs" }), /btrfs/);
  }));

const NAME = "PostgreSQL's empty cluster is stopped and set aside; one with a table is not touched";

Deno.test(
  NAME,
  { ignore: isSkipped(NAME, postgresqlMissing()) },
  () =>
    inFolder(async (folder) => {
      const data = `${folder}/main`;
      const parameters = { system_user: "postgres", bindir: BIN ?? "", pgdata: data };
      const need: DatabaseNeed = {
        kind: "database",
        name: "shop",
        engine: "postgresql",
        nodes: [],
        parameters,
      };
      const { check, setUp = assert.fail() } = databaseScripts(need);
      const elsewhere = databaseScripts({ ...need, parameters: { ...parameters, bindir: folder } });
      assert.match(await refusalOf(elsewhere.check), /install the package postgresql/);

      const run = (script: string) =>
        must("runuser", "-u", "postgres", "--", "sh", "-ec", `cd /; ${script}`);
      const sql = (text: string) => run(`${BIN}/psql -h ${folder} -c '${text}'`);
      await run(`${BIN}/initdb -N ${data}
      ${BIN}/pg_ctl -D ${data} -l ${folder}/log -o "-h '' -k ${folder} -F" start`);
      try {
        // The other files that a survivor sends would be written outside this test's directory.
        await must("tar", "-cPf", `${folder}/sent`, `${data}/postgresql.conf`);
        const unpack = `exec <${folder}/sent\n${setUp.unpack}`;
        await sql("create table orders (id int)");
        for (const script of [check, unpack]) assert.match(await refusalOf(script), /with data/);
        await sql("drop table orders");
        await sql("checkpoint");
        for (const script of [check, unpack, check]) assert.equal(await refusalOf(script), "");
        assert.equal(await must("ls", data), "postgresql.conf\n");
        const aside = await must("sh", "-c", `ls ${data}.before-pentad.*`);
        assert.match(aside, /PG_VERSION/);
        assert.doesNotMatch(aside, /postmaster.pid/);
        assert.equal(await refusalOf(unpack), "", "a second run");
      } finally {
        await run(`${BIN}/pg_ctl -D ${data} -m immediate stop || :`);
      }
    }),
);

const REDIS = "Redis gets the survivor's configuration, unless its files hold keys";

Deno.test(REDIS, { ignore: isSkipped(REDIS, redisMissing()) }, () =>
  inFolder(async (folder) => {
    const config = `${folder}/redis.conf`;
    const socket = `${folder}/socket`;
    const ask = (...words: readonly string[]) => ran(["redis-cli", "-s", socket, ...words]);
    const { check, setUp = assert.fail() } = databaseScripts({
      kind: "database",
      name: "cache",
      engine: "redis",
      nodes: [],
      parameters: { config, client_bin: "true" },
    });
    await Deno.writeTextFile(config, `port 0\nunixsocket ${socket}\ndir ${folder}\n`);
    await must("sh", "-c", `exec >${folder}/sent\n${setUp.pack}`);
    const server = new Deno.Command("redis-server", { args: [config], stdout: "null" }).spawn();
    try {
      await until("Redis answers", 60, async () => (await ask("ping")).out === "PONG\n");
      await ask("set", "order", "1");
      await ask("save");
      assert.match(await refusalOf(check), /its Redis has data/);
      await ask("flushall");
      await ask("save");
      await Deno.writeTextFile(config, "# as installed\n", { append: true });
      assert.equal(await refusalOf(`exec <${folder}/sent\n${setUp.unpack}`), "");
      assert.doesNotMatch(await Deno.readTextFile(config), /as installed/);
      assert.match(await Deno.readTextFile(`${config}.~1~`), /as installed/);
    } finally {
      server.kill();
      await server.status;
    }
  }));

const MARIADB = "MariaDB's empty data is set aside; a database, or a copy made by hand, stays";

Deno.test(
  MARIADB,
  { ignore: isSkipped(MARIADB, mariadbMissing()) },
  () =>
    inFolder(async (folder) => {
      const [datadir, config] = [`${folder}/data`, `${folder}/my.cnf`];
      const { check, setUp } = databaseScripts({
        kind: "database",
        name: "shop",
        engine: "mariadb",
        nodes: [],
        parameters: { datadir, config, pid: `${folder}/pid` },
      });
      const sh = (script: string) => must("sh", "-ec", `cd ${folder}\n${script}`);
      await sh("mkdir -p data/mysql data/shop; touch my.cnf data/ibdata1 data/mysql/db.frm");
      await sh("chown -R mysql: data");
      await sh(`touch data/debian-10.11.flag data/shop/db.opt; exec >sent\n${setUp.pack}`);
      const unpack = `exec <${folder}/sent\n${setUp.unpack}`;
      for (const script of [check, unpack]) assert.match(await refusalOf(script), /with data/);
      await sh("touch data/xtrabackup_binlog_info");
      assert.equal(await refusalOf(unpack), "");
      await sh("rm -r data/xtrabackup_binlog_info data/shop");
      assert.equal(await refusalOf(unpack), "");
      assert.equal(
        await sh("ls data; ls data.before-pentad.*"),
        "debian-10.11.flag\nibdata1\nmysql\n",
      );
    }),
);

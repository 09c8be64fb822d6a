/** Instances of MariaDB for {@link DatabaseHosts}. Needs Debian's mariadb-server and mariadb-backup. */
import { MariaDb } from "../../../mod/daemon/databases/mariadb/server.ts";
import { addressOf, type Installation } from "./database_hosts.ts";
import { type Load, writeThrough } from "./takeovers.ts";

const PORT = 7306;
const SERVER = "/usr/sbin/mariadbd";
const USER = "replica";

/** Describes the prerequisites of these tests that this host lacks; null if there are none. */
export function mariadbMissing(): string | null {
  if (Deno.uid() !== 0) return "not root";
  for (const path of [SERVER, "/usr/bin/mariadb-backup"]) {
    try {
      Deno.statSync(path);
    } catch {
      return `no ${path}`;
    }
  }
  return null;
}

/** The settings of a small server. At its start, a server deletes all temporary tables in its `folder`. */
export function mariadbSettings(folder: string, more: readonly string[]): string {
  return [
    ...["[mysqld]", "log_bin=mysql-bin", "skip-name-resolve", "performance_schema=0"],
    ...["innodb_buffer_pool_size=8M", "innodb_log_file_size=4M", "innodb_undo_tablespaces=0"],
    ...["aria_pagecache_buffer_size=1M", "key_buffer_size=1M", "max_connections=30"],
    ...[`tmpdir=${folder}`, ...more, ""],
  ].join("\n");
}

/**
 * Creates a database in a directory, with a user for its followers. The server that does this uses
 * a separate address.
 */
export const MAKE_MARIADB = `set -e
mariadb-install-db --defaults-file="$1/my.cnf" --datadir="$1/data" --user=mysql --skip-test-db \\
  --auth-root-authentication-method=socket --auth-root-socket-user=mysql >/dev/null
${SERVER} --defaults-file="$1/my.cnf" --datadir="$1/data" --socket="$1/first.sock" --user=mysql \\
  --pid-file="$1/first.pid" --skip-networking >"$1/first.log" 2>&1 &
until mariadb -S "$1/first.sock" -e "select 1" >/dev/null 2>&1; do sleep 0.1; done
mariadb -S "$1/first.sock" -e "create user ${USER}@'%'; grant all on *.* to ${USER}@'%' with grant option"
mariadb-admin -S "$1/first.sock" shutdown
wait`;

async function run(script: string, ...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await new Deno.Command("timeout", {
    args: ["60", "sh", "-c", script, "sh", ...words],
    ...{ stdin: "null", cwd: "/" },
  }).output();
  const out = new TextDecoder().decode(stdout).trim();
  if (code !== 0) throw new Error(`${script}: ${out} ${new TextDecoder().decode(stderr)}`);
  return out;
}

/** The first host has the database, and the other host has a copy of it. */
export const mariadb: Installation = {
  engine: "mariadb",
  ocf: "/nowhere",
  make: async (folder, at) => {
    const settings = mariadbSettings(folder, [`bind-address=${addressOf(at)}`, `port=${PORT}`]);
    await Deno.writeTextFile(`${folder}/my.cnf`, settings);
    await run('chown mysql: "$1"', folder);
    if (at === 0) await run(MAKE_MARIADB, folder);
    else await run('cp -a "$1/data" "$2"', folder.replace(/node.$/, "nodeA"), folder);
    return {
      ...{ config: `${folder}/my.cnf`, datadir: `${folder}/data`, log: `${folder}/log` },
      ...{ pid: `${folder}/run/pid`, socket: `${folder}/run/socket` },
      ...{ replication_user: USER, replication_port: String(PORT) },
    };
  },
  server: (agent) => new MariaDb(agent, (node) => addressOf("ABC".indexOf(node.slice(-1)))),
};

/** Runs queries on the server of a host; returns what it printed. */
export async function sql(at: number, query: string): Promise<string> {
  return await run(`mariadb -h ${addressOf(at)} -P ${PORT} -u ${USER} -BN -e "$1"`, query);
}

/**
 * Writes numbers to the table `shop.numbers` of a host until its server exits, and adds each number
 * to `confirmed` once the server has confirmed its transaction.
 */
export async function write(at: number, load: Load): Promise<void> {
  const child = new Deno.Command("mariadb", {
    args: ["-h", addressOf(at), "-P", String(PORT), "-u", USER, "-BNn", "shop"],
    ...{ stdin: "piped", stdout: "piped", stderr: "null", cwd: "/" },
  }).spawn();
  // The server answers the second statement only once it has confirmed the first one.
  const insert = (number: number) => `insert into numbers values (${number}); select ${number};`;
  await writeThrough(child, insert, load);
}

/** The numbers that the server of a host has. */
export async function numbersOn(at: number): Promise<ReadonlySet<number>> {
  return new Set((await sql(at, "select * from shop.numbers")).split("\n").map(Number));
}

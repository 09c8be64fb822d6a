/**
 * Instances of PostgreSQL for {@link DatabaseHosts}. Needs Debian's postgresql and the PAF agent.
 */
import { PostgreSql } from "../../../mod/daemon/databases/postgresql.ts";
import { addressOf, type Installation } from "./database_hosts.ts";
import { PROGRAMS } from "./redis_world.ts";
import { type Load, writeThrough } from "./takeovers.ts";

const PORT = 7432;
const VERSIONS = "/usr/lib/postgresql";

function programs(): string | null {
  try {
    const [newest] = [...Deno.readDirSync(VERSIONS)].map(({ name }) => name).sort().reverse();
    return newest === undefined ? null : `${VERSIONS}/${newest}/bin`;
  } catch {
    return null;
  }
}
export const BIN = programs();

/** Describes the prerequisites of these tests that this host lacks; null if there are none. */
export function postgresqlMissing(): string | null {
  if (Deno.uid() !== 0) return "not root";
  if (BIN === null) return `no ${VERSIONS}`;
  try {
    Deno.statSync(`${PROGRAMS.ocf}/resource.d/heartbeat/pgsqlms`);
    return null;
  } catch {
    return "no resource-agents-paf";
  }
}

async function run(script: string): Promise<string> {
  const { code, stdout, stderr } = await new Deno.Command("runuser", {
    args: ["-u", "postgres", "--", "sh", "-c", script],
    ...{ stdin: "null", cwd: "/" },
  }).output();
  const out = new TextDecoder().decode(stdout).trim();
  if (code !== 0) throw new Error(`${script}: ${out} ${new TextDecoder().decode(stderr)}`);
  return out;
}

/** The first host has the database, and the others have a copy of it. */
export const postgresql: Installation = {
  engine: "postgresql",
  locks: ["data/postmaster.pid", `.s.PGSQL.${PORT}.lock`],
  ocf: PROGRAMS.ocf,
  make: async (folder, at) => {
    const data = `${folder}/data`;
    await new Deno.Command("chown", { args: ["postgres:", folder] }).output();
    const hosts = [0, 1].map(addressOf).join();
    const name = `node${"ABC"[at]}`;
    const settings = [
      ...[`listen_addresses = '${addressOf(at)}'`, `port = ${PORT}`, "wal_log_hints = on"],
      ...[`unix_socket_directories = '${folder}'`, "shared_buffers = 16MB", "max_connections = 30"],
      `primary_conninfo = 'host=${hosts} port=${PORT} application_name=${name} ` +
      "target_session_attrs=primary connect_timeout=2'",
    ].join("\n");
    if (at === 0) {
      await run(`${BIN}/initdb -A trust -D ${data} >/dev/null`);
    } else {
      const first = folder.replace(/node.$/, "nodeA");
      const start = `${BIN}/pg_ctl -w -D ${first}/data -l ${first}/log start >/dev/null`;
      const copy = `${BIN}/pg_basebackup -R -c fast -h ${addressOf(0)} -p ${PORT} -D ${data}`;
      const stop = `${BIN}/pg_ctl -w -D ${first}/data stop >/dev/null`;
      await run(`${start}; ${copy}; ${stop}; : > ${data}/postgresql.auto.conf`);
    }
    await run(`cat >> ${data}/postgresql.conf <<'EOT'\n${settings}\nEOT`);
    return { bindir: BIN ?? "", pgdata: data, pghost: folder, pgport: String(PORT) };
  },
  server: (agent) => new PostgreSql(agent),
};

/** Runs a query on the server of a host; returns what it printed. */
export async function sql(at: number, query: string): Promise<string> {
  const connection = `host=${addressOf(at)} port=${PORT} dbname=postgres connect_timeout=2`;
  return await run(`${BIN}/psql -XAtq '${connection}' -c "${query}"`);
}

/**
 * Writes numbers to the table `numbers` of a host until its server exits, and adds each number to
 * `confirmed` once the server has confirmed its transaction.
 */
export async function write(at: number, load: Load): Promise<void> {
  const connection = `host=${addressOf(at)} port=${PORT} dbname=postgres connect_timeout=2`;
  const child = new Deno.Command("runuser", {
    args: ["-u", "postgres", "--", `${BIN}/psql`, "-XAtq", "-v", "ON_ERROR_STOP=1", connection],
    ...{ stdin: "piped", stdout: "piped", stderr: "null", cwd: "/" },
  }).spawn();
  // Each insert commits separately, so psql prints its number only after the commit.
  const insert = (number: number) => `insert into numbers values (${number}) returning number;`;
  await writeThrough(child, insert, load);
}

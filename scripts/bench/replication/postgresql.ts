/** A throwaway server of Debian's PostgreSQL, in a temporary directory. @module */
import { PROGRAMS } from "../outage/clusters/postgresql.ts";
import { findFreePort, runProgram } from "./programs.ts";

const ACCOUNT = "postgres";
const REPLICA_NAME = "standby";
const SYNCHRONOUS_WAIT_MS = 60_000;

/** One of pgbench's built-in scripts, and the number of clients that run it. */
interface Workload {
  readonly script: string;
  readonly clients: number;
}

/** Clients use the socket in its directory. Only a replica may connect over loopback. */
export class PostgresqlServer implements AsyncDisposable {
  readonly #directory = Deno.makeTempDirSync({ prefix: "pentad-bench-" });
  readonly #data = `${this.#directory}/data`;
  readonly #port = findFreePort();

  /** Starts a new database with pgbench's tables, and with these lines in its configuration. */
  async create(settings: readonly string[]): Promise<void> {
    await this.#assignDirectory();
    await this.#run("initdb", ["--no-sync", "--auth=peer", "--auth-host=reject"]);
    const rules = "local all all peer\nhost replication all 127.0.0.1/32 trust\n";
    Deno.writeTextFileSync(`${this.#data}/pg_hba.conf`, rules);

    await this.#start(settings);
    await this.#run("pgbench", ["--initialize", "--scale=10"]);
  }

  /** Starts a copy of `primary`, and returns when the primary's commits wait for that copy. */
  async follow(primary: PostgresqlServer): Promise<void> {
    const source = `host=127.0.0.1 port=${primary.#port} application_name=${REPLICA_NAME}`;
    await this.#assignDirectory();
    await this.#run("pg_basebackup", ["-d", source, "-D", this.#data, "-c", "fast", "-R"]);
    await this.#start([]);

    await primary.#query(`alter system set synchronous_standby_names to '${REPLICA_NAME}'`);
    await primary.#query("select pg_reload_conf()");
    const deadline = performance.now() + SYNCHRONOUS_WAIT_MS;
    while (await primary.#query("select sync_state from pg_stat_replication") !== "sync") {
      if (performance.now() > deadline) throw new Error("The replica did not become synchronous");
    }
  }

  /** Runs a workload for one second, and returns its transactions per second. */
  async measureRate({ script, clients }: Workload): Promise<number> {
    const report = await this.#run("pgbench", ["-n", "-b", script, "-c", `${clients}`, "-T", "1"]);
    const rate = /^tps = ([\d.]+)/m.exec(report)?.[1];
    if (rate === undefined) throw new Error(`pgbench reported no rate: ${report}`);
    return Number(rate);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const isRunning = await Deno.stat(`${this.#data}/postmaster.pid`).then(() => true, () => false);
    if (isRunning) await this.#run("pg_ctl", ["stop", "--mode=immediate"]);
    await Deno.remove(this.#directory, { recursive: true });
  }

  async #assignDirectory(): Promise<void> {
    await runProgram("chown", { args: [ACCOUNT, this.#directory] });
  }

  async #start(settings: readonly string[]): Promise<void> {
    const lines = [
      "listen_addresses = '127.0.0.1'",
      `port = ${this.#port}`,
      `unix_socket_directories = '${this.#directory}'`,
      ...settings,
    ];
    const text = `${lines.join("\n")}\n`;
    Deno.writeTextFileSync(`${this.#data}/postgresql.conf`, text, { append: true });
    await this.#run("pg_ctl", ["start", "--log", `${this.#directory}/log`]);
  }

  async #query(statement: string): Promise<string> {
    return (await this.#run("psql", ["-XAtc", statement])).trim();
  }

  /** Runs one of PostgreSQL's programs against this server. */
  #run(program: string, args: readonly string[]): Promise<string> {
    return runProgram("runuser", {
      args: ["-u", ACCOUNT, "--", `${PROGRAMS}/${program}`, ...args],
      cwd: this.#directory,
      env: { PGDATA: this.#data, PGHOST: this.#directory, PGPORT: `${this.#port}` },
    });
  }
}

/** Runs the programs with which the daemon talks to MariaDB. @module */
import type { Millis } from "../../../base/time.ts";
import { readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { resultOf } from "../../../host/linux/system/command.ts";
import type { DatabaseAgent } from "../agent.ts";

const ASK_MS: Millis = 10_000;
/** A generous limit for operations in which a server may have a lot of data to recover or apply. */
export const LONG_MS: Millis = 300_000;
export const CONFIG = "/etc/mysql/my.cnf";
export const SOCKET = "/var/run/mysqld/mysqld.sock";
const BYTES_MAX = 1024 ** 2;
/** The error for a table that does not exist. */
const NO_TABLE = /^ERROR 1146 /;

/** The columns of queries that return one row each. */
export type Fields = ReadonlyMap<string, string>;

export interface Account {
  readonly user: string;
  readonly password: string;
}

export class Client {
  readonly #agent: DatabaseAgent;

  constructor(agent: DatabaseAgent) {
    this.#agent = agent;
  }

  async run(statements: string, limitMs = ASK_MS): Promise<void> {
    await this.#must([...this.#local, "-B", "-e", statements], { limitMs });
  }

  /** Runs queries that return one row each. The table of the last query need not exist. */
  async ask(queries: string): Promise<Fields> {
    const command = [...this.#local, "-B", "-E", "-e", queries];
    return fieldsOf(await this.#must(command, { harmless: NO_TABLE }));
  }

  async rows(query: string): Promise<readonly (readonly string[])[]> {
    const out = await this.#must([...this.#local, "-B", "-N", "-e", query]);
    return out.split("\n").filter((line) => line !== "").map((line) => line.split("\t"));
  }

  /** Like {@link ask}, for the server on another host. */
  async askAt(address: string, queries: string): Promise<Fields> {
    const { client_binary: client = "mariadb", credentials_file: file } =
      this.#agent.parts.action.parameters;
    const { user, password } = await this.replicationAccount();
    // Root's own password in ~/.my.cnf would take precedence.
    const options = file === undefined ? [] : ["--no-defaults"];
    const at = [...options, "-h", address, "-P", this.port, "-u", user, "--connect-timeout=2"];
    return fieldsOf(await this.#must([client, ...at, "-B", "-E", "-e", queries], { password }));
  }

  get port(): string {
    return this.#agent.parts.action.parameters.replication_port ?? "3306";
  }

  /** The account with which the nodes log in to each other. */
  async replicationAccount(): Promise<Account> {
    const {
      replication_user: user = "root",
      replication_passwd: password = "",
      credentials_file: file,
    } = this.#agent.parts.action.parameters;
    if (file === undefined) return { user, password };
    const found = /^(\w+):(\w+)\s*$/.exec(await readSmallText(file) ?? "");
    if (found === null) throw new Error(`There is no line USER:PASSWORD in "${file}"`);
    return { user: found[1] ?? "", password: found[2] ?? "" };
  }

  /** Does what the agent does for a new follower, but keeps the password out of any command line. */
  async replicateFrom(address: string): Promise<void> {
    const { user, password } = await this.replicationAccount();
    const statements = `set sql_log_off = on; change master to master_host = '${address}',
      master_port = ${Number(this.port)}, master_user = '${user}', master_password = '${password}',
      master_use_gtid = current_pos; start slave`;
    const script = 'printf %s "$PENTAD_STATEMENTS" | "$@"';
    await this.#must(["sh", "-c", script, "sh", ...this.#local], { statements });
  }

  /** Runs a shell script, in which `client` sends its input to this host's server. */
  async script(script: string, words: readonly string[]): Promise<void> {
    const client = "program=$1 socket=$3 user=$5; shift 5\n" +
      'client() { "$program" -S "$socket" -u "$user"; }';
    const command = ["sh", "-c", `${client}\n${script}`, "sh", ...this.#local, ...words];
    await this.#must(command, { limitMs: LONG_MS });
  }

  /** Returns the options that a configuration file gives the server, one on each line. */
  async serverOptions(config: string): Promise<string> {
    return await this.#must(["my_print_defaults", `--defaults-file=${config}`, "--mysqld"]);
  }

  /** The client, with the account that the OCF agent also uses to change the server's settings. */
  get #local(): readonly string[] {
    const {
      client_binary: client = "mariadb",
      socket = SOCKET,
      test_user: user = "root",
    } = this.#agent.parts.action.parameters;
    return [client, "-S", socket, "-u", user];
  }

  async #must(
    command: readonly string[],
    how: {
      readonly limitMs?: Millis;
      readonly password?: string;
      readonly harmless?: RegExp;
      readonly statements?: string;
    } = {},
  ): Promise<string> {
    const { limitMs = ASK_MS, password = this.#agent.parts.action.parameters.test_passwd } = how;
    const env = { LC_ALL: "C", MYSQL_PWD: password ?? "", PENTAD_STATEMENTS: how.statements ?? "" };
    const { code, out, err } = await resultOf(command, { limitMs, bytesMax: BYTES_MAX, env });
    const lines = this.#agent.masked(err).trim().split("\n");
    const why = lines.find((line) => line.startsWith("ERROR")) ?? lines.at(-1) ?? "";
    if (code === 0 || how.harmless?.test(why)) return out;
    throw new Error(`mariadb: ${why.slice(0, 240)}`);
  }
}

/**
 * Parses the output of the MariaDB client with `-E`: a heading for each row, followed by `Name:
 * value` lines.
 */
function fieldsOf(text: string): Fields {
  return new Map(
    text.split("\n").flatMap((line) => {
      const found = /^ *(\w+): ?(.*)$/.exec(line);
      return found === null ? [] : [[found[1] ?? "", found[2] ?? ""] as const];
    }),
  );
}

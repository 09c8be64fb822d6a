/** How the daemon talks to MariaDB. @module */
import { MARIADB_LOGIN, REPLICATION_ACCOUNT } from "../../../base/shell/mariadb.ts";
import type { Millis } from "../../../base/time.ts";
import { type MariaDbParameters, readMariaDbParameters } from "../../../ha/mod.ts";
import { readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { resultOf } from "../../../host/linux/system/command.ts";
import type { DatabaseAgent } from "../agent.ts";
import { scriptCommandAs } from "../script.ts";
import { formatAccount, loadAccount } from "./account.ts";
import {
  type Account,
  Connection,
  ERRORS,
  type Fields,
  hasErrno,
  hashPassword,
  limitWait,
  MariaDbError,
  quoteText,
} from "./connection.ts";

const ASK_MS: Millis = 10_000;
/** A generous limit for operations in which a server may have a lot of data to recover or apply. */
export const LONG_MS: Millis = 300_000;
const BYTES_MAX = 1024 ** 2;

/** Makes a session independent of the defaults for clients, and keeps it out of their logs. */
const SESSION = `set sql_mode = '', names utf8mb4, autocommit = 1, wait_timeout = 31536000,
  lock_wait_timeout = 5, max_statement_time = 0, sql_select_limit = 1000000, sql_big_selects = 1,
  group_concat_max_len = ${BYTES_MAX}, slow_query_log = 0, sql_log_off = 1, sql_log_bin = 0;
set session transaction read write`;

const CREATE_ACCOUNT = `client=$1 socket=$2 admin=$3 user=$4; cd /
${MARIADB_LOGIN}
printf %s "$PENTAD_STATEMENTS" | sql`;

export class Client {
  readonly parameters: MariaDbParameters;
  readonly #agent: DatabaseAgent;
  /** Stays open, because clients may have taken all other connections when it is needed. */
  #standing: Connection | null = null;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(agent: DatabaseAgent) {
    this.#agent = agent;
    this.parameters = readMariaDbParameters(agent.parts.action);
  }

  /**
   * Runs statements on the standing connection. They must be safe to repeat, and must never wait
   * for a follower, because this connection is what ends such waits.
   */
  async rows(statements: string): Promise<readonly Fields[]> {
    let isWanted = true;
    const result = this.#queue.then(() => isWanted ? this.#query(statements) : []);
    this.#queue = result.catch(() => {});
    return await limitWait(result, ASK_MS).finally(() => isWanted = false);
  }

  /** Like {@link rows}, for statements that return at most one row each. */
  async ask(statements: string): Promise<Fields> {
    return new Map((await this.rows(statements)).flatMap((row) => [...row]));
  }

  /** Runs statements that may have to wait, on a connection of their own. */
  async runApart(statements: string, limitMs = ASK_MS): Promise<readonly Fields[]> {
    await using connection = await this.#open((repair) => this.rows(repair));
    return await limitWait(connection.query(statements), limitMs);
  }

  /** Returns a connection of its own, on which these statements have run. The caller must close it. */
  async openSession(statements: string): Promise<Connection> {
    const connection = await this.#open((repair) => this.rows(repair));
    try {
      await limitWait(connection.query(statements), ASK_MS);
      return connection;
    } catch (error) {
      await connection[Symbol.asyncDispose]();
      throw error;
    }
  }

  close(): void {
    this.#standing?.[Symbol.asyncDispose]();
    this.#standing = null;
  }

  async #query(statements: string): Promise<readonly Fields[]> {
    const isNew = this.#standing === null;
    const connection = this.#standing ??= await this.#open((repair) => this.#runAsAdmin(repair));
    try {
      return await connection.query(statements);
    } catch (error) {
      if (error instanceof MariaDbError && error.errno !== ERRORS.killed) throw error;
      const wasClosed = this.#standing === null;
      this.close();
      if (isNew || wasClosed) throw error;
      // An administrator has killed the session, or the server has restarted.
      return await this.#query(statements);
    }
  }

  /**
   * Creates the account again only once a login has failed. Its row alone may be missing because a
   * dump is being loaded, which would then fail on a duplicate key.
   */
  async #open(run: (statements: string) => Promise<unknown>): Promise<Connection> {
    const account = await this.agentAccount();
    try {
      return await this.#logIn(account);
    } catch (error) {
      if (!(error instanceof MariaDbError) || hasErrno(error, ERRORS.poolFull)) throw error;
      await run(await formatAccount(account));
      return await this.#logIn(account);
    }
  }

  async #logIn(account: Account): Promise<Connection> {
    const connection = await Connection.open(this.parameters.socket, account);
    try {
      const grants = await limitWait(connection.query(`${SESSION}; show grants`), ASK_MS);
      if (joinValues(grants).includes("GRANT ALL PRIVILEGES ON *.* ")) return connection;
      throw new MariaDbError(ERRORS.denied, `${account.user} has lost privileges`);
    } catch (error) {
      await connection[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** For a server that has no account of pentad's, such as one that version 0.2.0 has started. */
  async #runAsAdmin(statements: string): Promise<void> {
    const { client_binary: client, socket, test_user: admin, test_passwd: password, user } =
      this.parameters;
    const command = ["sh", "-c", CREATE_ACCOUNT, "sh", client, socket, admin, user];
    await this.#must(command, { password, statements });
  }

  agentAccount(): Promise<Account> {
    return loadAccount(this.parameters.pid, this.parameters.user);
  }

  /** Like {@link ask}, for the server on another host. */
  async askAt(address: string, queries: string): Promise<Fields> {
    const { client_binary: client = "mariadb", credentials_file: file } =
      this.#agent.parts.action.parameters;
    const { user, password } = await this.replicationAccount();
    // Root's own password in ~/.my.cnf would take precedence.
    const options = file === undefined ? [] : ["--no-defaults"];
    const at = [...options, "-h", address, "-P", this.port, "-u", user, "--connect-timeout=5"];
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

  /** Creates the account from `protect` again if it is gone, as after the restore of an older dump. */
  async keepReplicationAccount(): Promise<void> {
    if (this.#agent.parts.action.parameters.credentials_file === undefined) return;
    const account = await this.replicationAccount();
    if (account.user !== REPLICATION_ACCOUNT) return;
    const grants = await this.runApart(`show grants for ${account.user}@'%'`).then(
      joinValues,
      (error) => {
        if (hasErrno(error, ERRORS.noGrants)) return "";
        throw error;
      },
    );
    // An administrator may have chosen another plugin, whose hashes differ.
    const hasPassword = grants.includes(await hashPassword(account.password)) ||
      grants.includes(" VIA ");
    if (hasPassword && /REPLICATION SLAVE.* MONITOR|ALL PRIVILEGES/.test(grants)) return;
    await this.runApart(await formatAccount(account, "%", "replication slave, slave monitor"));
  }

  async replicateFrom(address: string, point: string): Promise<void> {
    const { user, password } = await this.replicationAccount();
    // A writer that does not answer, or refuses a client without TLS, is taken to be like this server.
    const query = "select @@have_ssl as tls";
    const writer = await this.askAt(address, query).catch(() => this.ask(query));
    await this.runApart(`set global gtid_slave_pos = ${quoteText(point)};
      change master to master_host = ${quoteText(address)}, master_port = ${Number(this.port)},
      master_user = ${quoteText(user)}, master_password = ${quoteText(password)},
      master_ssl = ${
      writer.get("tls") === "YES" ? 1 : 0
    }, master_use_gtid = current_pos; start slave`);
  }

  /** Runs a script as the server's user. In it, `log_in PROGRAM` connects a program to the server. */
  async script(script: string, words: readonly string[]): Promise<void> {
    const { user, password } = await this.agentAccount();
    const { user: owner, socket } = this.parameters;
    const preamble = `socket=$1; shift
log_in() { program=$1; shift; "$program" --no-defaults -S "$socket" -u ${user} "$@"; }`;
    const command = scriptCommandAs(owner, `${preamble}\n${script}`, [socket, ...words]);
    await this.#must(command, { limitMs: LONG_MS, password });
  }

  /** Returns the options that the administrator gives the server, one on each line. */
  async serverOptions(): Promise<string> {
    const { config, options } = this.parameters;
    const printed = await this.#must([
      "my_print_defaults",
      `--defaults-file=${config}`,
      "--mysqld",
    ]);
    return `${printed}${options.join("\n")}`;
  }

  async #must(
    command: readonly string[],
    how: {
      readonly limitMs?: Millis;
      readonly password?: string;
      readonly statements?: string;
    } = {},
  ): Promise<string> {
    const { limitMs = ASK_MS, password } = how;
    const env = { LC_ALL: "C", MYSQL_PWD: password ?? "", PENTAD_STATEMENTS: how.statements ?? "" };
    const { code, out, err } = await resultOf(command, { limitMs, bytesMax: BYTES_MAX, env });
    const lines = this.#agent.masked(err).trim().split("\n");
    const why = lines.find((line) => line.startsWith("ERROR")) ?? lines.at(-1) ?? "";
    if (code === 0) return out;
    throw new Error(`mariadb: ${why.slice(0, 240)}`);
  }
}

/** Returns the last value of one of the {@link Client.serverOptions}; undefined if it is not there. */
export function findOption(options: string, name: string): string | undefined {
  const pattern = new RegExp(`^--(?:loose[-_])?${name.replaceAll("_", "[-_]")}(?:=(.*))?$`, "gim");
  return [...options.matchAll(pattern)].map(([, value = ""]) => value).at(-1);
}

function joinValues(rows: readonly Fields[]): string {
  return rows.flatMap((row) => [...row.values()]).join("\n");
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

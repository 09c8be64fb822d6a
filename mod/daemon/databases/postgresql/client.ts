/** pentad's connections to this host's PostgreSQL server. @module */
import { DAEMON_ACCOUNT } from "../../../base/postgresql/accounts.ts";
import type { Millis } from "../../../base/time.ts";
import { pathExists } from "../../../host/linux/fs/off_thread.ts";
import { runOf } from "../server.ts";
import { Accounts } from "./accounts.ts";
import { ASK_MS, NO_CONNECTION, PLAIN_SESSION, type Programs } from "./programs.ts";
import { Session } from "./sessions.ts";

/** A way into the server, and for how long it may be kept. */
interface Route {
  readonly database: string;
  readonly isSender: boolean;
  readonly lifeMs: Millis;
}

const ROUTES: readonly Route[] = [
  { database: "postgres", isSender: false, lifeMs: Infinity },
  // A WAL sender takes SQL too, and does not count towards max_connections. But monitoring takes it
  // for a standby that is stuck.
  { database: "postgres", isSender: true, lifeMs: 10_000 },
  // A restore drops the database postgres, and copies this one, which nobody may use meanwhile.
  { database: "template1", isSender: false, lifeMs: 0 },
];

/** Only a superuser may set these, so a role that has lost that attribute is refused at once. */
const OPTIONS = `${PLAIN_SESSION} -c log_statement=none -c log_min_duration_statement=-1 ` +
  "-c log_duration=off -c session_preload_libraries=";

/** Older servers lack these settings, and would refuse them as options. */
const NO_TIMEOUTS = `select set_config(name, '0', false) from pg_settings
  where name in ('idle_session_timeout', 'transaction_timeout')`;

interface Connection {
  readonly session: Session;
  readonly endsAt: number;
}

class RefusedLogin extends Error {}

export class Client {
  readonly accounts: Accounts;
  readonly #programs: Programs;
  #standing: Connection | null = null;
  #queue: Promise<unknown> = Promise.resolve();
  #pausedAt = -Infinity;

  constructor(programs: Programs) {
    this.#programs = programs;
    this.accounts = new Accounts(programs);
  }

  /**
   * Runs statements that are safe to repeat on the standing connection, each in a transaction; returns
   * their lines of output.
   */
  sql(statements: readonly string[], limitMs = ASK_MS): Promise<readonly string[]> {
    const result = this.#queue.then(() => this.#run(statements, limitMs));
    this.#queue = result.catch(() => {});
    return result;
  }

  /** Like {@link sql}, for a query whose answer is JSON. */
  async query<Answer>(query: string, limitMs?: Millis): Promise<Answer> {
    return JSON.parse((await this.sql([query], limitMs)).join("\n"));
  }

  /** Like {@link query}, on a connection of its own. */
  async queryDatabase<Answer>(database: string, query: string, limitMs: Millis): Promise<Answer> {
    const routes = [false, true].map((isSender) => ({ database, isSender, lifeMs: 0 }));
    const { session } = await this.#connect(routes, limitMs);
    const result = await session.run([`set statement_timeout = ${limitMs}`, query], ASK_MS);
    session.close();
    return JSON.parse(this.#programs.checkResult(result));
  }

  /**
   * Throws unless a new connection succeeds. The standing one outlives a main process that hangs, and
   * must not make such a server look healthy.
   */
  async checkLogin(limitMs = ASK_MS): Promise<void> {
    try {
      (await this.#open(limitMs)).session.close();
    } catch (error) {
      if (!(error instanceof RefusedLogin)) this.close();
      throw error;
    }
  }

  /** Begins all time limits again. A new login would hold up the commits that wait after a pause. */
  onPaused(): void {
    this.#pausedAt = performance.now();
  }

  /** Ends the standing connection after the statements that are under way. The next one opens it again. */
  close(): void {
    this.#queue = this.#queue.then(() => this.#take()?.session.close());
  }

  async #run(statements: readonly string[], limitMs: Millis): Promise<readonly string[]> {
    const used = this.#take();
    const connection = used ?? await this.#open(limitMs);
    const result = await connection.session.run(statements, limitMs);
    // The server may have ended the session since its last use, or may have restarted.
    if (result.code !== 0 && used !== null) return await this.#run(statements, limitMs);
    const output = this.#programs.checkResult(result);
    if (performance.now() < connection.endsAt) this.#standing = connection;
    else connection.session.close();
    return output.trimEnd().split("\n");
  }

  #take(): Connection | null {
    const connection = this.#standing;
    this.#standing = null;
    return connection;
  }

  async #open(limitMs: Millis): Promise<Connection> {
    try {
      return await this.#connect(ROUTES, limitMs);
    } catch (error) {
      if (!await this.accounts.repairRules().catch(() => false)) throw error;
      return await this.#connect(ROUTES, limitMs);
    }
  }

  /** The owner's login serves until pentad has its own, and while a restore has dropped that. */
  async #connect(routes: readonly Route[], limitMs: Millis): Promise<Connection> {
    const owner = this.#programs.parameter("system_user");
    const passfile = this.accounts.locatePassfile(DAEMON_ACCOUNT);
    const logins: Record<string, string>[] = [
      ...await pathExists(passfile) ? [{ PGUSER: DAEMON_ACCOUNT.role, PGPASSFILE: passfile }] : [],
      { PGUSER: owner },
    ];
    let refusal = "";
    for (const { database, isSender, lifeMs } of routes) {
      const words = [
        "-XAtqw",
        "-v",
        "ON_ERROR_STOP=1",
        ...isSender ? ["replication=database"] : [],
      ];
      const command = await this.#programs.formatClientCommand("psql", words);
      for (const login of logins) {
        const variables = { ...login, PGDATABASE: database, PGOPTIONS: OPTIONS };
        const session = new Session(command, variables, () => this.#pausedAt);
        const result = await session.run([NO_TIMEOUTS], limitMs);
        if (result.code !== NO_CONNECTION) {
          this.#programs.checkResult(result);
          return { session, endsAt: performance.now() + lifeMs };
        }
        refusal ||= this.#programs.describeFailure(result).replace(/^psql: .*?failed: /, "");
      }
      const { pid, status } = await this.#programs.readLockFile();
      if (status !== "ready" || await runOf(pid, "postgresql") === null) {
        throw new Error(`Its server takes no connections: ${refusal}`);
      }
    }
    throw new RefusedLogin(
      `pentad cannot log in (${refusal}); pg_hba.conf should begin with "local all ${owner} peer"`,
    );
  }
}

/**
 * A standing connection to a server of Redis. Once it is logged in, neither a new password nor
 * `maxclients` affects it.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { type Accounts, findLogins, formatCreation, type Login } from "./accounts.ts";
import { findRenames, type RedisConfig } from "./config.ts";
import {
  type Command,
  Connection,
  ConnectionClosed,
  isError,
  type RedisAddress,
  RedisError,
  type Reply,
  textsOf,
} from "./connection.ts";

/** The commands that pentad finds under another name. */
const RENAMED = ["acl", "client", "config", "function", "info", "module", "replicaof"];

/** The server runs, but does not let pentad in. */
export class LoginRefused extends Error {}

export interface Credentials {
  accounts(): Accounts;
  readConfig(): Promise<RedisConfig>;
  /** The `requirepass` that the local server had last, which may be in no file. */
  lastPassword(): string;
}

export class Session {
  /** How the connection has logged in. */
  login: Login = [];
  readonly #address: RedisAddress;
  readonly #credentials: Credentials;
  #connection: Connection | null = null;
  #queue: Promise<unknown> = Promise.resolve();
  #renames = new Map<string, string>();

  constructor(address: RedisAddress, credentials: Credentials) {
    this.#address = address;
    this.#credentials = credentials;
  }

  /** Returns the replies. The commands may run twice, if the server closes the connection. */
  ask(commands: readonly Command[], limitMs?: Millis): Promise<readonly Reply[]> {
    const replies = this.#queue.then(async () => {
      try {
        return await this.#send(commands, limitMs);
      } catch (error) {
        if (!(error instanceof ConnectionClosed)) throw error;
        return await this.#send(commands, limitMs);
      }
    });
    this.#queue = replies.catch(() => {});
    return replies;
  }

  /** Runs commands; throws if one fails. */
  async must(commands: readonly Command[]): Promise<readonly string[]> {
    return textsOf(await this.ask(commands));
  }

  /**
   * Runs a command that has just been refused, with some settings changed. No other client's command
   * runs in between.
   */
  async askWith(settings: Readonly<Record<string, string>>, command: Command): Promise<Reply> {
    const names = Object.keys(settings);
    const before = await this.ask(names.map((name) => ["config", "get", name]));
    const replies = await this.ask([
      ...Object.entries(settings).map((pair) => ["config", "set", ...pair]),
      command,
      ...before.map((pair) => ["config", "set", ...textsOf(pair)]),
    ]);
    return replies[names.length] ?? null;
  }

  /** Changes to pentad's own account; returns false if the server lacks it. */
  async useOwnAccount(): Promise<boolean> {
    const { name, password } = this.#credentials.accounts().daemon;
    if (this.login[1] === password) return true;
    const [reply] = await this.ask([["auth", name, password]]);
    if (reply === "OK") this.login = [name, password];
    return reply === "OK";
  }

  /** Returns the command as this server calls it. */
  rename([name = "", ...words]: Command): Command {
    return [this.#renames.get(name) ?? name, ...words];
  }

  close(): void {
    this.#connection?.close();
    this.#connection = null;
  }

  async #send(commands: readonly Command[], limitMs?: Millis): Promise<readonly Reply[]> {
    try {
      const connection = this.#connection ?? await this.#connect();
      const replies = await connection.exchange(commands.map((each) => this.rename(each)), limitMs);
      // The next login gives the account its rights back.
      if (replies.some(isDenial)) this.close();
      return replies;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Another login only serves to create pentad's accounts, unless the server cannot have them. */
  async #connect(): Promise<Connection> {
    const config = await this.#credentials.readConfig();
    const connection = this.#connection = await Connection.open(this.#address);
    const send = (...commands: Command[]) =>
      connection.exchange(commands.map((each) => this.rename(each)));
    await this.#learnRenames(connection, config);
    const accounts = this.#credentials.accounts();
    const own = [accounts.daemon.name, accounts.daemon.password];
    const isLocal = "path" in this.#address;
    const passwords = new Set([
      this.#credentials.lastPassword(),
      config.settings.get("requirepass"),
    ]);
    const shared = [...passwords].flatMap((password) => password ? [[password]] : []);
    // Redis 8 drops the reply to a failed AUTH that is sent together with other commands.
    const logIn = async (login: Login) => {
      const isIn = login.length === 0 || (await send(["auth", ...login]))[0] === "OK";
      if (isIn) this.login = login;
      return isIn;
    };
    for (const login of [own, [], ...shared, ...isLocal ? findLogins(config) : []]) {
      if (!await logIn(login)) continue;
      if (isLocal) {
        await send(...Object.values(accounts).map(formatCreation));
        await logIn(own);
      }
      if ((await send(["info", "server"], ["config", "get", "dir"])).some(isDenial)) continue;
      await send(["client", "no-evict", "on"]);
      return connection;
    }
    const remedy = config.aclFile === null ? "shut it down once" : "run ACL LOAD again";
    throw new LoginRefused(
      `Its server has lost the account ${own[0]}: ${remedy}, which restores it`,
    );
  }

  /** The file may have changed since the start. Without arguments, these commands do no harm. */
  async #learnRenames(connection: Connection, config: RedisConfig): Promise<void> {
    const [greeting] = await connection.exchange([["echo"]]);
    if (isError(greeting, "ERR max number of clients")) {
      throw new LoginRefused("Its server has no connection left: raise maxclients");
    }
    const candidates = [...this.#renames, ...findRenames(config)]
      .filter(([name, alias]) => alias !== "" && RENAMED.includes(name));
    const replies = await connection.exchange(candidates.map(([, alias]) => [alias]));
    this.#renames = new Map(candidates.filter((_, at) => !isError(replies[at], "ERR unknown")));
  }
}

function isDenial(reply: Reply): boolean {
  return reply instanceof RedisError && /^(NOAUTH|NOPERM)/.test(reply.message);
}

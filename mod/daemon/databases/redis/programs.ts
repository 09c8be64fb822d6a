/**
 * Starts the server of Redis, and writes the files that pentad needs for it. They are written as the
 * server's user, who could otherwise lead root elsewhere with a link.
 *
 * @module
 */
import { REDIS_TRIAL, REDIS_TRIAL_TLS } from "../../../base/shell/redis_trial.ts";
import type { Millis } from "../../../base/time.ts";
import { pidFile, REDIS_DEFAULTS, REDIS_PROMOTION } from "../../../ha/mod.ts";
import { statPath } from "../../../host/linux/fs/off_thread.ts";
import { assignDirectory } from "../../../host/linux/fs/server_paths.ts";
import { resultOf } from "../../../host/linux/system/command.ts";
import type { DatabaseAgent } from "../agent.ts";
import { lastLineOf, scriptCommandAs } from "../script.ts";
import { type Accounts, hasAccount } from "./accounts.ts";
import { CONFIG_BYTES_MAX, findRenames, type RedisConfig } from "./config.ts";
import type { Command } from "./connection.ts";

/** The address and port that a detached follower replicates from. Nothing can listen on port 0. */
export const NOWHERE = ["127.0.0.1", "0"] as const;
const SCRIPT_MS: Millis = 30_000;
/** A file that is younger may change again without getting another time. */
const SETTLED_MS: Millis = 1000;
const TEXTS_MAX = 200;
const OPTIONS = ["--daemonize", "no", "--supervised", "no", "--replicaof", ...NOWHERE];
const NEEDED_COMMANDS = ["config", "info", "replicaof"];

/** Replaces the lines of the file `$1` that match `$2`. Appending cannot undo a concurrent edit. */
const PUT_LINES = `file=$(readlink -e "$1"); [ -r "$file" ]
if [ -w "$file" ] && ! grep -Eq "$2" "$file"; then printf '\\n%s\\n' "$TEXT" >>"$file"; exit; fi
umask 077; { sed -E "/$2/d" "$file"; printf '\\n%s\\n' "$TEXT"; } >"$file.pentad~"
chmod --reference="$file" "$file.pentad~"; sync -d "$file.pentad~"; mv -f "$file.pentad~" "$file"`;

export class Programs {
  readonly parameters: Readonly<Record<keyof typeof REDIS_DEFAULTS, string>>;
  readonly socket: string;
  readonly #agent: DatabaseAgent;
  /** The files that were read, by their identity and their last change. */
  readonly #texts = new Map<string, string>();

  constructor(agent: DatabaseAgent) {
    this.#agent = agent;
    this.parameters = { ...REDIS_DEFAULTS, ...agent.parts.action.parameters };
    this.socket = `${this.parameters.rundir}/${this.parameters.socket_name}`;
  }

  /**
   * Reads a file of the configuration as the server's user, who gets to see its lines as settings.
   * One that is missing or closed to that user counts as empty: a running server does not need it.
   */
  async readText(path: string): Promise<string> {
    const info = await statPath(path);
    if (info === null) return "";
    if (!info.isFile || info.size > CONFIG_BYTES_MAX) {
      throw new Error(`"${path}" is not a regular file of at most ${CONFIG_BYTES_MAX} bytes`);
    }

    const changedAt = info.ctime?.getTime() ?? Infinity;
    const isSettled = Date.now() - changedAt > SETTLED_MS;
    const key = `${info.dev} ${info.ino} ${changedAt}`;
    const text = this.#texts.get(key) ?? await this.#run('[ ! -r "$1" ] || exec cat "$1"', [path]);
    if (this.#texts.size >= TEXTS_MAX) this.#texts.clear();
    if (isSettled && text !== "") this.#texts.set(key, text);
    return text;
  }

  /** Starts a detached follower into which pentad can log in. */
  async start(config: RedisConfig, accounts: Accounts): Promise<void> {
    const { bin, config: main, user, rundir } = this.parameters;
    await assignDirectory(rundir, user);
    // An administrator's login may do instead, and the inspection reports the failure.
    await this.saveAccounts(config, accounts).catch(() => {});
    const { name, rules } = accounts.daemon;
    // Without any accounts in the files, `requirepass` lets pentad in.
    const needsAccount = config.aclFile === null && !config.settings.has(`user ${name}`) &&
      config.directives.some((each) => each.name === "user");
    const files = [
      "--unixsocket",
      this.socket,
      "--pidfile",
      pidFile(this.#agent.parts.action, "redis"),
    ];
    await this.#agent.startServer({
      command: [bin, main, ...OPTIONS, ...files, ...needsAccount ? ["--user", name, ...rules] : []],
      user,
      packageUnit: main === REDIS_DEFAULTS.config ? "redis-server.service" : null,
    });
  }

  /**
   * Keeps pentad's accounts in the ACL file, because loading that deletes all others. In the main
   * file they are only renewed, if CONFIG REWRITE has put them there.
   */
  async saveAccounts({ aclFile, settings }: RedisConfig, accounts: Accounts): Promise<void> {
    const stale = Object.values(accounts).filter((account) =>
      !hasAccount(settings, account) && (aclFile !== null || settings.has(`user ${account.name}`))
    );
    if (stale.length === 0) return;
    const pattern = `^\\s*user\\s+(${stale.map(({ name }) => name).join("|")})\\s`;
    const lines = stale.map(({ name, rules }) => `user ${name} ${rules.join(" ")}`);
    await this.#run(PUT_LINES, [aclFile ?? this.parameters.config, pattern], lines.join("\n"));
  }

  /** Leaves the commands that the agent sends to promote the server. */
  async savePromotion(commands: readonly Command[]): Promise<void> {
    const lines = commands.map((words) => words.map((word) => JSON.stringify(word)).join(" "));
    const script = `umask 077; rm -f "$1"; set -C; printf '%s\\n' "$TEXT" >"$1"`;
    await this.#run(script, [`${this.socket}${REDIS_PROMOTION}`], lines.join("\n"));
  }

  /** Says why pentad could not run a server with these files; null if it could, or cannot tell. */
  async findConfigFault(config: RedisConfig): Promise<string | null> {
    const disabled = NEEDED_COMMANDS.find((name) => findRenames(config).get(name) === "");
    if (disabled !== undefined) {
      return `pentad needs the command ${disabled.toUpperCase()}, so give it a secret name instead of none`;
    }
    const { bin, config: main } = this.parameters;
    const hasTls = Number(config.settings.get("tls-port")) > 0;
    const options = [
      ...config.aclFile === null ? [] : ["--aclfile", config.aclFile],
      ...hasTls ? REDIS_TRIAL_TLS : [],
    ];
    const log = await this.#run(REDIS_TRIAL, [bin, main, ...options]).catch(() => "");
    return log.trim() === "" ? null : this.#agent.masked(summarizeFailure(log));
  }

  /** `text` is passed in the environment, which other users cannot read. */
  async #run(script: string, words: readonly string[], text = ""): Promise<string> {
    const { code, out, err } = await resultOf(
      scriptCommandAs(this.parameters.user, script, words),
      { limitMs: SCRIPT_MS, bytesMax: CONFIG_BYTES_MAX, env: { TEXT: text } },
    );
    if (code !== 0) throw new Error(lastLineOf(err) || `"${words[0]}" cannot be read`);
    return out;
  }
}

/** Redis quotes the offending line or rule, which may hold a password. */
function summarizeFailure(log: string): string {
  const directive = />>> '([\w.-]+)/.exec(log)?.[1];
  if (/Unresolved Conf/.test(log)) return `there is no directive "${directive}"`;
  const reason = lastLineOf(log.replace(/^\d+:\w .*? [#*] /gm, "").replace(/ '.*'/g, ""));
  return directive === undefined ? reason : `"${directive}" is wrong (${reason})`;
}

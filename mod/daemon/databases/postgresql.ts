/**
 * PostgreSQL with the agent `ocf:heartbeat:pgsqlms` (PAF).
 *
 * Synchronous replication is what makes a follower current: the writer confirms a transaction once it is
 * on the disks of all nodes in `synchronous_standby_names`. pentad keeps that list. If one of these
 * followers is unavailable, the writer confirms nothing until a majority has recorded that this
 * follower is old.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { resultOf } from "../../host/linux/system/command.ts";
import { isThere, smallText } from "../../host/linux/fs/files.ts";
import { pidFile } from "../../ha/mod.ts";
import type { Follower } from "../../storage/mod.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import type { DatabaseAgent } from "./agent.ts";
import { type DatabaseServer, DOWN, type Following, type Instance, isRunning } from "./server.ts";

const ASK = { limitMs: 10_000, bytesMax: 256 * 1024, env: { LC_ALL: "C" } };
const START_MS: Millis = 300_000;
/** Generous limits for pg_rewind, which may take a long time to copy the changed blocks. */
const REWIND = { ...ASK, limitMs: 3_600_000 };
/** How long a follower may fail to connect before its data is compared with that of the writer. */
const PATIENCE_MS: Millis = 20_000;
const RELOAD_MS: Millis = 10_000;
const LOOK_MS: Millis = 50;

/**
 * The state that pg_controldata(1) prints for a crashed follower, and a pattern that matches the
 * states after a clean shutdown.
 */
const CRASHED = { follower: "in archive recovery", clean: /^shut down/ } as const;

/**
 * Queries the server for its role, the followers that it waits for and whether it is receiving
 * transactions, followed by one row for each follower. Only each follower's newest connection
 * counts, because older ones linger until they time out.
 */
const LOOK = `
  select 'self', pg_is_in_recovery(), current_setting('synchronous_standby_names'),
    exists (select from pg_stat_wal_receiver where status = 'streaming')
  union all
  select application_name, state = 'streaming', '',
    sync_state in ('sync', 'quorum') and flush_lsn >= 'POSITION'
  from (select distinct on (application_name) * from pg_stat_replication
    order by application_name, backend_start desc) as newest`;

/**
 * Terminates the stale connections of followers that have reconnected. Otherwise the server would
 * wait for those as well.
 */
const END_OLD = `select pg_terminate_backend(old.pid) from pg_stat_replication as old
  where exists (select from pg_stat_replication as new
    where new.application_name = old.application_name and new.backend_start > old.backend_start)`;

/** Succeeds if the writer answers ($1: bindir, $2: data directory, $3: options of the server). */
const REACH = `PGCONNECT_TIMEOUT=2 exec "$1/psql" -XAtq -c "select 1" \\
  "$("$1/postgres" -C primary_conninfo -D "$2" $3) dbname=postgres"`;

/**
 * Discards the changes that this instance has but the writer lacks ($1: bindir, $2: data directory,
 * $3: options of the server). This node's own settings are preserved. The script takes a lock
 * first, because a run started by an earlier daemon may still be in progress. pg_rewind reads the
 * writer's timeline from its last checkpoint, so there must have been a checkpoint since the
 * promotion.
 */
const REWIND_SCRIPT = `
set -e
exec 9<"$2"
flock 9
settings=$(mktemp -d)
source=$("$1/postgres" -C primary_conninfo -D "$2" $3)
"$1/psql" -XAtq -c checkpoint "$source dbname=postgres"
cd "$2"
keep="postgresql.conf postgresql.auto.conf pg_hba.conf pg_ident.conf"
for each in $keep; do [ ! -f "$each" ] || cp -p "$each" "$settings/"; done
rm -f standby.signal
status=0
"$1/pg_rewind" -D "$2" --source-server="$source dbname=postgres" $4 || status=$?
for each in $keep; do [ ! -f "$settings/$each" ] || cp -p "$settings/$each" "$2/"; done
rm -r "$settings"
exit $status`;

export class PostgreSql implements DatabaseServer {
  readonly #agent: DatabaseAgent;
  /** The server's synchronous followers, and its log position when that list was set. */
  #waits: { readonly nodes: readonly string[]; readonly position: string } | null = null;

  constructor(agent: DatabaseAgent) {
    this.#agent = agent;
  }

  async look(): Promise<Instance> {
    if (!this.#isAlive()) return DOWN;
    const rows = await this.#sql(LOOK.replace("POSITION", this.#waits?.position ?? "0/0"));
    const [self = [], ...others] = rows;
    const [, isInRecovery, names = "", isFollowing] = self;
    const identity = { run: "", isDurable: true };
    if (isInRecovery === "t") {
      return { ...DOWN, role: "follower", ...identity, isFollowing: isFollowing === "t" };
    }
    const isKnown = this.#waits !== null && names === listOf(this.#waits.nodes);
    const followers = new Map<string, Follower>(
      others.filter(([, isStreaming]) => isStreaming === "t")
        .map(([name = "", , , has]) => [name, { ...identity, isComplete: isKnown && has === "t" }]),
    );
    const waitsFor = isKnown ? this.#waits?.nodes ?? null : null;
    return { role: "writer", ...identity, isFollowing: false, waitsFor, followers };
  }

  async fault(isFirst: boolean): Promise<string | null> {
    const { places } = this.#agent.parts;
    if (!isThere(`${places.ocf}/resource.d/heartbeat/pgsqlms`)) {
      return "the agent is missing: install the package resource-agents-paf";
    }
    if (!isThere(`${this.#bin}/pg_ctl`)) {
      return `there is no "${this.#bin}/pg_ctl": specify the correct directory with bindir=PATH`;
    }
    if (!isThere(`${this.#data}/PG_VERSION`)) {
      const copy = isFirst
        ? "specify the correct directory with pgdata=PATH"
        : "create one with pg_basebackup -R";
      return `there is no database in "${this.#data}": ${copy}`;
    }
    const isFollower = isThere(`${this.#data}/standby.signal`);
    if (!isFirst && !isFollower) {
      return `"${this.#data}" is a standalone database: replace it with a copy from ` +
        `pg_basebackup -R`;
    }
    const start = this.#data.replace("/var/lib/", "/etc/") + "/start.conf";
    if (this.#data.startsWith("/var/lib/") && isThere(start) && /^auto/m.test(smallText(start))) {
      return `systemd also starts it at boot: write "manual" to ${start}`;
    }
    await this.#agent.must("validate-all", ASK.limitMs);
    const settings = await this.#run(["pg_controldata", this.#data]);
    const isRewindable = /wal_log_hints setting: +on/.test(settings) ||
      /checksum version: +[1-9]/.test(settings);
    return isRewindable
      ? null
      : "it would be unable to rejoin after a crash: set wal_log_hints=on and restart it";
  }

  async prepare(): Promise<void> {
    await this.#recover();
    await this.#agent.must("start", START_MS);
  }

  /**
   * Recovers a crashed server and shuts it down cleanly, because the agent starts a server only
   * after a clean shutdown.
   */
  async #recover(): Promise<void> {
    const state = await this.#state();
    if (CRASHED.clean.test(state) || isThere(`${this.#data}/backup_label`)) return;
    if (state === CRASHED.follower) return await this.#startFollower();
    // In single-user mode and with no input, the server replays its log and then exits.
    const script = 'rm -f "$2/standby.signal"; exec "$1/postgres" --single -F -D "$2" $3 template1';
    await this.#shell(script, [], { ...ASK, limitMs: START_MS });
  }

  /**
   * Starts a follower that has crashed. The agent does this only in response to a pre-stop
   * notification, so one is sent here.
   */
  async #startFollower(): Promise<void> {
    const { node, id } = this.#agent.parts;
    const more = Object.fromEntries(
      ["slave", "start", "stop", "active"].flatMap((role) => [
        [`OCF_RESKEY_CRM_meta_notify_${role}_uname`, node],
        [`OCF_RESKEY_CRM_meta_notify_${role}_resource`, id.slice(id.indexOf(":") + 1)],
      ]),
    );
    await this.#agent.notify(["pre", "stop"], { limitMs: START_MS, more });
  }

  async follow(_writer: string, { sinceMs }: Following): Promise<void> {
    const { role } = await this.look();
    if (role === "follower" && sinceMs < PATIENCE_MS) return;
    if (role === "writer") await this.#agent.kill();
    if (role === "follower") {
      // This follower cannot connect, perhaps because it has transactions that the writer lacks.
      // Stop it for a rewind, but only if the writer is reachable.
      await this.#shell(REACH, [], ASK);
      await this.#agent.must("stop", START_MS);
    }
    const state = await this.#state();
    const isFollower = state === CRASHED.follower || state === "shut down in recovery";
    if (isFollower && role === "down") await this.#recover();
    else if (!isThere(`${this.#data}/backup_label`)) await this.#rewind();
    await this.#agent.must("start", START_MS);
  }

  async #rewind(): Promise<void> {
    const config = /config_file=(\S+)/.exec(this.#options)?.[1];
    const more = config === undefined ? "" : `--config-file=${config}`;
    await this.#shell(REWIND_SCRIPT, [more], REWIND).catch((error: Error) => {
      throw new Error(`${error.message}; create a new copy with pg_basebackup -R`);
    });
  }

  async waitFor(nodes: readonly string[]): Promise<void> {
    const list = listOf(nodes);
    await this.#sql(`alter system set synchronous_standby_names to '${list}'`);
    await this.#sql("select pg_reload_conf()");
    for (const end = performance.now() + RELOAD_MS;; await pause(LOOK_MS)) {
      const [[now = ""] = []] = await this.#sql("show synchronous_standby_names");
      if (now === list) break;
      if (performance.now() > end) throw new Error(`synchronous_standby_names is still "${now}"`);
    }
    if (nodes.length > 0) {
      await this.#sql(END_OLD);
      // It is the checkpointer that makes sessions wait for synchronous followers. Force a
      // checkpoint to be sure that it has read the new list of followers.
      await this.#sql("checkpoint", { ...ASK, limitMs: START_MS });
    }
    const [[position = ""] = []] = await this.#sql(
      "select case when pg_is_in_recovery() then '0/0' else pg_current_wal_flush_lsn() end",
    );
    this.#waits = { nodes, position };
  }

  /**
   * Returns the followers that have received every confirmed transaction. There is no need to wait
   * for unconfirmed transactions: the server sends them when the OCF agent demotes it.
   */
  async settle(): Promise<readonly string[]> {
    const { followers } = await this.look();
    return [...followers].filter(([, { isComplete }]) => isComplete).map(([node]) => node);
  }

  async #state(): Promise<string> {
    const text = await this.#run(["pg_controldata", this.#data]);
    return /cluster state: +(.*)/.exec(text)?.[1] ?? "";
  }

  get #bin(): string {
    return this.#agent.parts.action.parameters.bindir ?? "/usr/bin";
  }

  get #data(): string {
    const file = pidFile(this.#agent.parts.action, "postgresql");
    return file.slice(0, file.lastIndexOf("/"));
  }

  get #options(): string {
    return this.#agent.parts.action.parameters.start_opts ?? "";
  }

  /** Runs a query, and returns its rows split into fields. */
  async #sql(query: string, bounds = ASK): Promise<readonly (readonly string[])[]> {
    const { pghost = "/var/run/postgresql", pgport = "5432" } = this.#agent.parts.action.parameters;
    const at = ["-h", pghost, "-p", pgport, "-d", "postgres"];
    const out = await this.#run(["psql", "-XAtq", "-F", "\t", ...at, "-c", query], bounds);
    return out.split("\n").filter((line) => line !== "").map((line) => line.split("\t"));
  }

  async #shell(script: string, more: readonly string[], bounds: typeof ASK): Promise<void> {
    const words = [this.#bin, this.#data, this.#options, ...more];
    await this.#must(["sh", "-c", script, "sh", ...words], bounds);
  }

  async #run([program = "", ...words]: readonly string[], bounds = ASK): Promise<string> {
    return await this.#must([`${this.#bin}/${program}`, ...words], bounds);
  }

  /** Runs a program as the server's user. */
  async #must(command: readonly string[], bounds: typeof ASK): Promise<string> {
    const user = this.#agent.parts.action.parameters.system_user ?? "postgres";
    const { code, out, err } = await resultOf(["runuser", "-u", user, "--", ...command], bounds);
    if (code === 0) return out;
    const why = (err || out).trim().split("\n").at(-1)?.slice(0, 240) ?? "";
    throw new Error(`${command[0]?.split("/").at(-1)} exited with ${code}: ${why}`);
  }

  #isAlive(): boolean {
    const file = pidFile(this.#agent.parts.action, "postgresql");
    return isThere(file) && isRunning(smallText(file).split("\n")[0] ?? "", "postgresql");
  }
}

/**
 * The value of `synchronous_standby_names` that makes the server wait for every node in `nodes`.
 */
export function listOf(nodes: readonly string[]): string {
  if (nodes.length === 0) return "";
  return `FIRST ${nodes.length} (${nodes.map((node) => `"${node}"`).join(", ")})`;
}

/**
 * MariaDB with the agent `ocf:heartbeat:mariadb`.
 *
 * Semi-synchronous replication is what makes a follower current: the writer confirms a transaction once it
 * is in the follower's relay log, on disk. Without the follower, the writer confirms nothing until a
 * majority has recorded that this follower is old.
 *
 * MariaDB deletes the relay log whenever replication is set up again. So if the instance is
 * current, the daemon applies the whole relay log before it sets up replication again.
 *
 * @module
 */
import { dataFolder, pidFile, RELAY_LOG, serverId } from "../../ha/mod.ts";
import { isThere, smallText } from "../../host/linux/fs/files.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import { resultOf, type RunBounds } from "../../host/linux/system/command.ts";
import type { Follower } from "../../storage/mod.ts";
import type { DatabaseAgent } from "./agent.ts";
import { type DatabaseServer, DOWN, type Following, type Instance, isRunning } from "./server.ts";

const ASK = { limitMs: 10_000, bytesMax: 256 * 1024 };
/** Generous limits for operations in which a server may have a lot of data to recover or apply. */
const LONG = { ...ASK, limitMs: 300_000 };
const FOLLOW = { limitMs: 30_000, connectMs: 10_000 } as const;
const SETTLE_MS = 10_000;
const LOOK_MS = 50;
/** MariaDB's data directory on Debian. */
const DATA = "/var/lib/mysql";
const UNIT = "/etc/systemd/system/multi-user.target.wants/mariadb.service";
/** The files in which mariadb-backup records the transaction position of a copy. */
const COPIED_AT = ["mariadb_backup_binlog_info", "xtrabackup_binlog_info"];
const NEW_COPY = "create a new copy with mariadb-backup";

const LOOK = `select @@read_only as follows, @@report_host as host, @@log_bin as logs,
  @@rpl_semi_sync_master_enabled as waits, @@rpl_semi_sync_master_wait_no_slave as alone,
  @@gtid_binlog_pos as written, @@gtid_slave_pos as received;
show global status like 'rpl_semi_sync_master_status'; show slave status`;

/** Queries the replication status of a follower. */
const ASK_FOLLOWER = `select @@report_host as host;
show global status like 'rpl_semi_sync_slave_status'; show slave status`;

/**
 * Applies the transactions that are in the relay log but not yet in this instance's own log ($1:
 * the client, $2: its socket, $3: its user, $4: its directory, $5: its newest transaction). A crash
 * may have truncated the last entry; in that case, the entry was never confirmed.
 */
const APPLY = `
set -e
cd "$4"
[ -s ${RELAY_LOG}.index ] || exit 0
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
{ if mariadb-binlog --skip-gtid-strict-mode \${5:+"--start-position=$5"} $(cat ${RELAY_LOG}.index) \\
  2>"$folder/fault"; then : >"$folder/whole"; fi; } | "$1" -S "$2" -u "$3"
[ -e "$folder/whole" ] || grep -q "Event truncated" "$folder/fault" || {
  cat "$folder/fault" >&2; exit 1
}`;

type Fields = ReadonlyMap<string, string>;

/** A position in the writer's binary log: the file number, and the offset within that file. */
type Position = readonly [file: number, offset: number];

export class MariaDb implements DatabaseServer {
  readonly #agent: DatabaseAgent;
  readonly #addressOf: (node: string) => string;
  /** The server's synchronous followers, and its log position when that list was set. */
  #waits: { readonly nodes: readonly string[]; readonly position: Position } | null = null;

  constructor(agent: DatabaseAgent, addressOf: (node: string) => string) {
    this.#agent = agent;
    this.#addressOf = addressOf;
  }

  async look(): Promise<Instance> {
    if (!this.#isAlive()) return DOWN;
    const self = await this.#ask(LOOK);
    const identity = { run: "", isDurable: true };
    if (self.get("follows") !== "0") {
      return { ...DOWN, ...identity, role: "follower", isFollowing: isReplicating(self) };
    }
    const isWaiting = ["waits", "alone"].every((name) => self.get(name) === "1") &&
      self.get("Value") === "ON";
    const isKnown = this.#waits !== null &&
      (this.#waits.nodes.length > 0 ? isWaiting : self.get("waits") === "0");
    const waits = isKnown ? this.#waits : null;
    const followers = new Map<string, Follower>();
    for (const [node, position] of await this.#followers()) {
      const isComplete = waits !== null && isAtLeast(position, waits.position);
      followers.set(node, { ...identity, isComplete });
    }
    const waitsFor = waits?.nodes ?? null;
    return { role: "writer", ...identity, isFollowing: false, waitsFor, followers };
  }

  /** The followers that are connected, and how much of this server's log each has received. */
  async #followers(): Promise<ReadonlyMap<string, Position>> {
    const { node } = this.#agent.parts;
    const connected = await this.#rows("show slave hosts");
    const found = new Map<string, Position>();
    for (const [, name = ""] of connected) {
      const fields = await this.#askFollower(name).catch(() => null);
      const isMine = fields?.get("host") === name && fields.get("Value") === "ON" &&
        isReplicating(fields) && fields.get("Master_Server_Id") === String(serverId(node));
      if (isMine) found.set(name, received(fields));
    }
    return found;
  }

  async fault(isFirst: boolean): Promise<string | null> {
    const { action, places } = this.#agent.parts;
    if (!isThere(`${places.ocf}/resource.d/heartbeat/mariadb`)) {
      return "the agent is missing: install the package resource-agents";
    }
    if (!isThere(`${this.#data}/mysql`)) {
      const copy = isFirst ? "specify the correct directory with datadir=PATH" : NEW_COPY;
      return `there is no database in "${this.#data}": ${copy}`;
    }
    if (this.#data === DATA && isThere(UNIT)) {
      return "systemd also starts it at boot: run systemctl disable --now mariadb";
    }
    if (action.parameters.replication_user === undefined) {
      return "its followers need a user: set replication_user and replication_passwd";
    }
    await this.#agent.must("validate-all", ASK.limitMs);
    if (!this.#isAlive()) await this.prepare();
    const self = await this.#ask(LOOK);
    if (self.get("host") !== this.#agent.parts.node) {
      return "it was started outside pentad: stop it so that pentad can start it";
    }
    if (self.get("logs") !== "1") {
      return "it keeps no log for its followers: add log_bin=mysql-bin to its configuration";
    }
    // Every additional instance must be a copy of the first, with a known replication position.
    // Otherwise it would miss the data that was written before replication began.
    return isFirst || this.#pointOf(self) !== ""
      ? null
      : `it is not a copy of the first instance: ${NEW_COPY}`;
  }

  async prepare(): Promise<void> {
    await this.#start(null);
    await this.#apply();
  }

  /**
   * Starts the server. `writer` is the address of the instance to replicate from, or null if there
   * is none.
   */
  async #start(writer: string | null): Promise<void> {
    // Remove a stale pid file. After a crash, another process may have that pid, and the OCF agent
    // would mistake it for the server.
    const file = pidFile(this.#agent.parts.action, "mariadb");
    if (!this.#isAlive() && isThere(file)) Deno.removeSync(file);
    await this.#agent.must("start", LONG.limitMs, writer);
    await this.#do("set global rpl_semi_sync_master_enabled = off");
  }

  async #apply(): Promise<void> {
    const point = this.#pointOf(await this.#ask(LOOK));
    const words = [this.#client, this.#socket, this.#user, this.#data, point];
    await this.#run(["sh", "-c", APPLY, "sh", ...words], LONG);
  }

  async follow(writer: string, { isCurrent }: Following): Promise<void> {
    if (!this.#isAlive()) await this.#start(isCurrent ? null : writer);
    const before = await this.#ask(LOOK);
    if (before.get("Slave_SQL_Running") === "Yes" && before.get("Master_Host") === writer) {
      // Restart the replication I/O thread, or the follower would wait a minute before
      // reconnecting. This preserves the relay log.
      await this.#do("stop slave io_thread; start slave io_thread");
      return await this.#untilFollowing();
    }
    await this.#do("stop slave");
    if (isCurrent) await this.#apply();
    const point = this.#pointOf(await this.#ask(LOOK));
    await this.#do(`set global gtid_slave_pos = '${point}'`);
    const more = { OCF_RESKEY_CRM_meta_notify_promote_uname: writer };
    await this.#agent.notify(["post", "promote"], { limitMs: FOLLOW.limitMs, writer, more });
    await this.#untilFollowing();
  }

  async #untilFollowing(): Promise<void> {
    for (const end = performance.now() + FOLLOW.connectMs;; await pause(LOOK_MS)) {
      const self = await this.#ask(LOOK);
      if (isReplicating(self)) return;
      const why = self.get("Last_SQL_Error") || self.get("Last_IO_Error") || "it is not connecting";
      // The instances have diverged if this one has a transaction that the writer's log lacks, or
      // if that log no longer contains the transactions that this one needs.
      const isApart = self.get("Last_IO_Errno") === "1236" || self.get("Last_SQL_Errno") !== "0";
      if (isApart) throw new Error(`${why.slice(0, 160)}; ${NEW_COPY}`);
      if (performance.now() > end) throw new Error(why);
    }
  }

  /**
   * The newest transaction of this instance, from which replication resumes; empty if there is
   * none.
   */
  #pointOf(self: Fields): string {
    const written = self.get("written") ?? "";
    if (written !== "") return written;
    const files = COPIED_AT.map((name) => `${this.#data}/${name}`).filter(isThere);
    const copied = files.map((file) => smallText(file).trim().split("\t")[2] ?? "")[0] ?? "";
    return /^[\d,-]+$/.test(copied) ? copied : self.get("received") ?? "";
  }

  async waitFor(nodes: readonly string[]): Promise<void> {
    const self = await this.#ask(LOOK);
    if (self.get("follows") !== "0") return await this.#finish(self);
    await this.#do(
      nodes.length === 0
        ? "set global rpl_semi_sync_master_enabled = off"
        : "set global rpl_semi_sync_master_wait_no_slave = on, rpl_semi_sync_master_enabled = on",
    );
    this.#waits = { nodes, position: await this.#position() };
  }

  /**
   * Applies all transactions that a follower has received, because the promotion itself would not
   * wait for them to be applied.
   */
  async #finish(self: Fields): Promise<void> {
    await this.#do("stop slave io_thread");
    const last = self.get("Gtid_IO_Pos") ?? "";
    if (self.get("Slave_SQL_Running") === "Yes" && last !== "") {
      await this.#do(`select master_gtid_wait('${last}', ${LONG.limitMs / 1000})`, LONG);
    }
    await this.#do("stop slave");
    await this.#apply();
    await this.#do("reset slave all; set global rpl_semi_sync_master_enabled = off");
    this.#waits = { nodes: [], position: [0, 0] };
  }

  /**
   * Stops all writes and closes all client connections by notifying the OCF agent. Returns the
   * followers that have received everything.
   */
  async settle(): Promise<readonly string[]> {
    const { node } = this.#agent.parts;
    const more = { OCF_RESKEY_CRM_meta_notify_demote_uname: node };
    await this.#agent.notify(["pre", "demote"], { limitMs: SETTLE_MS, more });
    const last = await this.#position();
    for (const end = performance.now() + SETTLE_MS;; await pause(LOOK_MS)) {
      const followers = [...await this.#followers()];
      const sent = followers.filter(([, position]) => isAtLeast(position, last));
      if (sent.length === followers.length || performance.now() > end) {
        return sent.map(([name]) => name);
      }
    }
  }

  async #position(): Promise<Position> {
    const [[file = "", offset = ""] = []] = await this.#rows("show master status");
    return positionOf(file, offset);
  }

  /** Runs queries that return one row each, and returns all their fields. */
  async #ask(queries: string): Promise<Fields> {
    return fieldsOf(await this.#do(queries, ASK, ["-E"]));
  }

  async #rows(query: string): Promise<readonly (readonly string[])[]> {
    const out = await this.#do(query, ASK, ["-N"]);
    return out.split("\n").filter((line) => line !== "").map((line) => line.split("\t"));
  }

  async #do(
    queries: string,
    bounds: RunBounds = ASK,
    options: readonly string[] = [],
  ): Promise<string> {
    const at = ["-S", this.#socket, "-u", this.#user];
    return await this.#run([this.#client, ...at, "-B", ...options, "-e", queries], bounds);
  }

  async #askFollower(node: string): Promise<Fields> {
    const { replication_user: user = "root", replication_passwd = "", replication_port = "3306" } =
      this.#agent.parts.action.parameters;
    const at = ["-h", this.#addressOf(node), "-P", replication_port, "-u", user];
    const command = [this.#client, ...at, "--connect-timeout=2", "-B", "-E", "-e", ASK_FOLLOWER];
    return fieldsOf(await this.#run(command, { ...ASK, env: { MYSQL_PWD: replication_passwd } }));
  }

  async #run(command: readonly string[], bounds: RunBounds): Promise<string> {
    const { test_passwd = "" } = this.#agent.parts.action.parameters;
    const env = { LC_ALL: "C", MYSQL_PWD: test_passwd, ...bounds.env };
    const { code, out, err } = await resultOf(command, { ...bounds, env });
    if (code === 0) return out;
    const lines = (err || out).trim().split("\n");
    const why = lines.find((line) => line.startsWith("ERROR")) ?? lines.at(-1) ?? "";
    throw new Error(`mariadb: ${why.slice(0, 240)}`);
  }

  get #client(): string {
    return this.#agent.parts.action.parameters.client_binary ?? "mariadb";
  }

  get #socket(): string {
    return this.#agent.parts.action.parameters.socket ?? "/var/run/mysqld/mysqld.sock";
  }

  /** The MariaDB account used to change the server's settings; the OCF agent uses the same one. */
  get #user(): string {
    return this.#agent.parts.action.parameters.test_user ?? "root";
  }

  get #data(): string {
    return dataFolder(this.#agent.parts.action, "mariadb") ?? DATA;
  }

  #isAlive(): boolean {
    const file = pidFile(this.#agent.parts.action, "mariadb");
    return isThere(file) && isRunning(smallText(file).trim(), "mariadb");
  }
}

function isReplicating(fields: Fields): boolean {
  return fields.get("Slave_IO_Running") === "Yes" && fields.get("Slave_SQL_Running") === "Yes";
}

/** Returns the position up to which a follower has received the writer's log. */
function received(fields: Fields): Position {
  return positionOf(fields.get("Master_Log_File") ?? "", fields.get("Read_Master_Log_Pos") ?? "");
}

function positionOf(file: string, offset: string): Position {
  return [Number(file.split(".").at(-1)), Number(offset)];
}

function isAtLeast([file, offset]: Position, [otherFile, otherOffset]: Position): boolean {
  return file > otherFile || (file === otherFile && offset >= otherOffset);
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

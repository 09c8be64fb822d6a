/**
 * MariaDB with the agent `ocf:heartbeat:mariadb`.
 *
 * Semi-synchronous replication is what makes a follower current: the writer confirms a transaction once it
 * is in the follower's relay log, on disk. Without the follower, the writer confirms nothing until a
 * majority has recorded that this follower is old.
 *
 * MariaDB deletes the relay log whenever replication is set up again. So the daemon applies the
 * whole relay log first.
 *
 * @module
 */
import { dataFolder, pidFile, RELAY_LOG, serverId } from "../../../ha/mod.ts";
import {
  makeFolder,
  pathExists,
  readSmallText,
  removePath,
} from "../../../host/linux/fs/off_thread.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import type { Follower, Marker } from "../../../storage/mod.ts";
import type { DatabaseAgent } from "../agent.ts";
import {
  type DatabaseServer,
  DOWN,
  type Following,
  type Instance,
  lackOfRoom,
  markedAt,
  type Obstacle,
  PATIENCE_MS,
  runOf,
} from "../server.ts";
import { Client, CONFIG, type Fields, LONG_MS } from "./client.ts";
import { Copies } from "./copies.ts";
import {
  ENABLED_EVENTS,
  EVENT_CHANGES,
  indexOf,
  isErrant,
  markStatements,
  positionOf,
  READ_MARKER,
} from "./marker.ts";

const ASK_MS = 10_000;
const FOLLOW_MS = 30_000;
/** How often the writer renews its marker while clients write. */
const MARK_MS = 60_000;
const SETTLE_MS = 10_000;
const LOOK_MS = 50;
/** MariaDB's data directory on Debian. */
const DATA = "/var/lib/mysql";
const LOG = "/var/log/mysql/error.log";
const UNIT = "/etc/systemd/system/multi-user.target.wants/mariadb.service";
/** The files in which mariadb-backup records the transaction position of a copy. */
const COPIED_AT = ["mariadb_backup_binlog_info", "xtrabackup_binlog_info"];
const NEW_COPY = "create a new copy with mariadb-backup";

const NEEDS_COPY = "it needs a new copy";

const LOOK = `select @@read_only as follows, @@report_host as host, @@log_bin as logs,
  @@rpl_semi_sync_master_enabled as waits, @@rpl_semi_sync_master_wait_no_slave as alone,
  @@gtid_binlog_pos as written, @@gtid_slave_pos as received, @@event_scheduler as scheduler,
  (${ENABLED_EVENTS}) as enabled_events;
show global status like 'rpl_semi_sync_master_status'; show slave status; show master status;
${READ_MARKER}`;

/** The settings that make a server leave transactions out of its log, or skip them as a follower. */
const FILTERS =
  /^(Binlog|Replicate)_(Wild_)?(Do|Ignore|Rewrite)_(DB|Table|Server_Ids|Domain_Ids)$/i;

/** Queries the replication status of a follower. */
const ASK_FOLLOWER = `select @@report_host as host;
show global status like 'rpl_semi_sync_slave_status'; show slave status`;

/**
 * Applies the transactions that are in the relay log but not yet in this instance's own log ($1:
 * its directory, $2: its newest transaction). A crash may have truncated the last entry; in that
 * case, the entry was never confirmed.
 */
const APPLY = `
set -e
cd "$1"
[ -s ${RELAY_LOG}.index ] || exit 0
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
{ if mariadb-binlog --skip-gtid-strict-mode \${2:+"--start-position=$2"} $(cat ${RELAY_LOG}.index) \\
  2>"$folder/fault"; then : >"$folder/whole"; fi; } | client
[ -e "$folder/whole" ] || grep -q "Event truncated" "$folder/fault" || {
  cat "$folder/fault" >&2; exit 1
}`;

export class MariaDb implements DatabaseServer {
  readonly isSynchronous = true;
  readonly #agent: DatabaseAgent;
  readonly #client: Client;
  readonly #addressOf: (node: string) => string;
  readonly #copies: Copies;
  /** The server's synchronous followers, and its run and index when that list was set. */
  #waits:
    | { readonly nodes: readonly string[]; readonly run: string; readonly index: number }
    | null = null;
  /** The server's index just after the last marker, and when that was written. */
  #marked = { index: -1, at: performance.now() };
  /** True until the writer's scheduler has been given the state that its configuration asks for. */
  #isSchedulerDue = true;

  constructor(agent: DatabaseAgent, addressOf: (node: string) => string) {
    this.#agent = agent;
    this.#client = new Client(agent);
    this.#addressOf = addressOf;
    this.#copies = new Copies(agent, addressOf);
  }

  async look(): Promise<Instance> {
    const run = await this.#run();
    if (run === null) return DOWN;
    const self = await this.#client.ask(LOOK);
    const position = positionOf(self, await this.#pointOf(self), this.#serverId);
    const seen = { ...DOWN, run, position, folder: this.#data, warning: filterFault(self) };
    if (!isWritable(self)) {
      const isFollowing = isReplicating(self) && !isErrant(self, this.#serverId);
      return { ...seen, role: "follower", isFollowing, source: self.get("Master_Host") ?? null };
    }
    const isWaiting = ["waits", "alone"].every((name) => self.get(name) === "1") &&
      self.get("Value") === "ON";
    const isKnown = this.#waits?.run === run &&
      (this.#waits.nodes.length > 0 ? isWaiting : self.get("waits") === "0");
    const waits = isKnown ? this.#waits : null;
    const followers = new Map<string, Follower>();
    // No follower has what a filter keeps out of the log.
    for (const [node, index] of seen.warning === null ? await this.#followers() : []) {
      const isComplete = waits !== null && index >= waits.index;
      followers.set(node, { run: "", isDurable: true, isComplete, index });
    }
    const isMarkDue = self.get("marker_server") !== String(this.#serverId) ||
      self.get("marker_events") !== self.get("enabled_events") ||
      (position.index !== this.#marked.index && performance.now() - this.#marked.at > MARK_MS);
    return {
      ...seen,
      role: "writer",
      savedIndex: Number(self.get("marker_index") ?? 0),
      isMarkDue,
      waitsFor: waits?.nodes ?? null,
      followers,
    };
  }

  /** The followers that are connected, and the index up to which each has received the log. */
  async #followers(): Promise<ReadonlyMap<string, number>> {
    const connected = await this.#client.rows("show slave hosts");
    const found = new Map<string, number>();
    for (const [, name = ""] of connected) {
      const fields = await this.#client.askAt(this.#addressOf(name), ASK_FOLLOWER).catch(() =>
        null
      );
      const isMine = fields?.get("host") === name && fields.get("Value") === "ON" &&
        isReplicating(fields) && fields.get("Master_Server_Id") === String(this.#serverId) &&
        filterFault(fields) === null;
      if (isMine) found.set(name, indexOf(fields.get("Gtid_IO_Pos") ?? ""));
    }
    return found;
  }

  async fault(isFirst: boolean): Promise<string | null> {
    const { action, places } = this.#agent.parts;
    if (!await pathExists(`${places.ocf}/resource.d/heartbeat/mariadb`)) {
      return "the agent is missing: install the package resource-agents";
    }
    if (!await pathExists(`${this.#data}/mysql`)) {
      const copy = isFirst ? "specify the correct directory with datadir=PATH" : NEW_COPY;
      return `there is no database in "${this.#data}": ${copy}`;
    }
    if (this.#data === DATA && await pathExists(UNIT)) {
      return "systemd also starts it at boot: run systemctl disable --now mariadb";
    }
    const { replication_user: user, credentials_file: file } = action.parameters;
    if (user === undefined && file === undefined) {
      return "its followers need a user: set replication_user and replication_passwd";
    }
    await this.#agent.must("validate-all", ASK_MS);
    if (await this.#run() === null) await this.prepare(false);
    const self = await this.#client.ask(LOOK);
    if (self.get("host") !== this.#agent.parts.node) {
      return "it was started outside pentad: stop it so that pentad can start it";
    }
    if (self.get("logs") !== "1") {
      return "it keeps no log for its followers: add log_bin=mysql-bin to its configuration";
    }
    const variables = await this.#client.rows("show global variables like 'replicate\\_%'");
    const filter = filterFault(self) ??
      filterFault(new Map(variables.map(([a = "", b = ""]) => [a, b])));
    if (filter !== null) return filter;
    // Every additional instance must be a copy of the first, with a known replication position.
    // Otherwise it would miss the data that was written before replication began.
    return isFirst || await this.#pointOf(self) !== ""
      ? null
      : `it is not a copy of the first instance: ${NEW_COPY}`;
  }

  async isEmpty(): Promise<boolean> {
    return !await pathExists(`${this.#data}/mysql`) && !await pathExists(`${this.#data}/ibdata1`);
  }

  async prepare(mayDiscard: boolean): Promise<void> {
    const isDown = await this.#run() === null;
    if (isDown) await this.#start(mayDiscard);
    const self = await this.#client.ask(LOOK);
    if (isWritable(self)) return;
    await this.#stopScheduler(self);
    if (self.get("Slave_SQL_Running") === "Yes") {
      await this.#client.run("stop slave io_thread");
      const last = (await this.#client.ask(LOOK)).get("Gtid_IO_Pos") ?? "";
      await this.#untilApplied(last);
    }
    await this.#client.run("stop slave; set global rpl_semi_sync_master_enabled = off", LONG_MS);
    const stopped = await this.#client.ask(LOOK);
    // A statement of its own has taken the number of one of the writer's transactions, which
    // resuming from there would leave out.
    if (isErrant(stopped, this.#serverId)) return;
    if (!(isDown && mayDiscard)) {
      await this.#client.script(APPLY, [this.#data, await this.#pointOf(stopped)]);
    }
    await this.#client.run("reset slave all");
  }

  async isWriterAt(address: string): Promise<boolean> {
    return await this.#client.askAt(address, "select @@read_only as follows")
      .then(isWritable, () => false);
  }

  /** Waits until the server has applied its relay log up to `last`, or has given up on it. */
  async #untilApplied(last: string): Promise<void> {
    for (const end = performance.now() + LONG_MS; last !== "";) {
      const self = await this.#client.ask(
        `select master_gtid_wait('${last}', 1) as waited; show slave status`,
      );
      if (self.get("waited") === "0" || self.get("Slave_SQL_Running") !== "Yes") return;
      if (performance.now() > end) throw new Error("It does not finish applying its relay log");
    }
  }

  async #start(mayDiscard: boolean): Promise<void> {
    const { action } = this.#agent.parts;
    if (!await pathExists(`${this.#data}/mysql`)) {
      throw new Error(`There is no database in "${this.#data}"; ${NEEDS_COPY}`);
    }
    // The server would wait for space before it has a pid file, and no other node could take over.
    const lack = await lackOfRoom(this.#data);
    if (lack !== null) throw new Error(lack);
    // Remove a stale pid file. After a crash, another process may have that pid, and the OCF agent
    // would mistake it for the server.
    await removePath(pidFile(action, "mariadb"));
    // Debian's package logs to the journal, and creates no directory for the agent's log.
    const log = action.parameters.log ?? LOG;
    await makeFolder(log.slice(0, log.lastIndexOf("/")) || "/", 0o755);
    // The agent takes any writer's address as the sign that the instance is old.
    await this.#agent.must("start", LONG_MS, mayDiscard ? "-" : null);
  }

  async mark(wanted: Marker): Promise<void> {
    const self = await this.#client.ask(LOOK);
    const events = self.get("marker_events");
    if (!isWritable(self)) {
      this.#isSchedulerDue = true;
      if (events !== undefined) await this.#enableOnly(events);
    }
    const position = markedAt(wanted, indexOf(await this.#pointOf(self)));
    await this.#client.run([
      // Nothing follows an instance that is about to be promoted.
      ...(isWritable(self) ? [] : ["set global rpl_semi_sync_master_enabled = off"]),
      ...markStatements(position, self.has("marker_id")),
    ].join(";\n"));
    this.#marked = { index: position.index + 1, at: performance.now() };
  }

  /** Enables the events that were enabled on the last writer, and no others. */
  async #enableOnly(events: string): Promise<void> {
    const rows = await this.#client.rows(`set @enabled = '${events}'; ${EVENT_CHANGES}`);
    const statements = rows.map(([hex = ""]) => new TextDecoder().decode(Uint8Array.fromHex(hex)));
    if (statements.length === 0) return;
    await this.#client.run(["set names utf8mb4, sql_log_bin = 0", ...statements].join(";\n"));
  }

  /** An event that ran on a follower would write there, because it ignores `read_only`. */
  async #stopScheduler(self: Fields): Promise<void> {
    if (self.get("scheduler") === "ON") await this.#client.run("set global event_scheduler = off");
  }

  async #startScheduler(): Promise<void> {
    const { config = CONFIG, additional_parameters: more = "" } =
      this.#agent.parts.action.parameters;
    const options = `${await this.#client.serverOptions(config)} ${more}`;
    const [, value = "on"] = [...options.matchAll(/--event[-_]scheduler(?:=(\w+))?/g)].at(-1) ??
      ["", "off"];
    if (/^(on|1)$/i.test(value)) await this.#client.run("set global event_scheduler = on");
    this.#isSchedulerDue = false;
  }

  async follow(writer: string, how: Following): Promise<void> {
    const obstacle = await this.#rejoin(writer, how);
    if (obstacle === null) return;
    const isAllowed = how.isDiscarded ||
      (how.isPartial && !await pathExists(`${this.#data}/mysql`));
    if (!isAllowed && !obstacle.isOutdated) throw new Error(`${obstacle.why}; ${NEEDS_COPY}`);
    const refusal = await this.#copies.receive(how, async () => {
      const next = await this.#rejoin(writer, how);
      if (next !== null) throw new Error(next.why);
    });
    if (refusal !== null) throw new Error(`${obstacle.why}; ${NEEDS_COPY}, but ${refusal}`);
  }

  offerCopies(nodes: readonly string[], epoch: number): void {
    for (const node of nodes) this.#copies.offer(node, epoch);
  }

  /** Lets the instance follow with the data that it has; returns why it cannot, or null. */
  async #rejoin(writer: string, { sinceMs, isDiscarded }: Following): Promise<Obstacle | null> {
    if (await this.#run() === null) {
      const failure = await this.prepare(isDiscarded).then(() => null, (error: Error) => error);
      if (failure !== null && !isDiscarded && await pathExists(`${this.#data}/mysql`)) {
        throw failure;
      }
      if (failure !== null) return { why: failure.message, isOutdated: false };
    }
    const self = await this.#client.ask(LOOK);
    if (isErrant(self, this.#serverId)) {
      return { why: "A statement was run on it while it was a follower", isOutdated: false };
    }
    if (self.get("Master_Host") === writer) return await this.#resume(self, sinceMs);
    await this.prepare(false);
    const point = await this.#pointOf(await this.#client.ask(LOOK));
    if (point === "") return { why: "It is not a copy of the writer", isOutdated: false };
    await this.#client.run(`set global gtid_slave_pos = '${point}'`);
    const more = { OCF_RESKEY_CRM_meta_notify_promote_uname: writer };
    if (this.#agent.parts.action.parameters.credentials_file === undefined) {
      await this.#agent.notify(["post", "promote"], { limitMs: FOLLOW_MS, writer, more });
    } else await this.#client.replicateFrom(writer);
    return null;
  }

  /** Restarts replication where it stopped, which skips nothing. Throws if it does not connect. */
  async #resume(self: Fields, sinceMs: number): Promise<Obstacle | null> {
    const why = self.get("Last_SQL_Error") || self.get("Last_IO_Error") || "";
    // The instances have diverged if this one has a transaction that the writer's log lacks, or if
    // that log no longer contains the transactions that this one needs.
    const isOutdated = self.get("Last_IO_Errno") === "1236";
    const isApart = isOutdated || self.get("Last_SQL_Errno") !== "0";
    const isStopped = ["IO", "SQL"].some((thread) => self.get(`Slave_${thread}_Running`) === "No");
    // After a failed attempt, the server would wait a minute before it connects again.
    if (isStopped || why !== "") await this.#client.run("stop slave io_thread; start slave");
    const reason = this.#agent.masked(why).slice(0, 160);
    if (isApart) return { why: reason, isOutdated };
    if (sinceMs > PATIENCE_MS) throw new Error(reason || "it is not connecting");
    return null;
  }

  /**
   * The newest transaction of this instance, from which replication resumes; empty if there is
   * none.
   */
  async #pointOf(self: Fields): Promise<string> {
    const written = self.get("written") ?? "";
    if (written !== "") return written;
    for (const name of COPIED_AT) {
      const copied = (await readSmallText(`${this.#data}/${name}`))?.trim().split("\t")[2] ?? "";
      if (/^[\d,-]+$/.test(copied)) return copied;
    }
    return self.get("received") ?? "";
  }

  async waitFor(nodes: readonly string[]): Promise<void> {
    await this.#client.run(
      nodes.length === 0
        ? "set global rpl_semi_sync_master_enabled = off"
        : "set global rpl_semi_sync_master_wait_no_slave = on, rpl_semi_sync_master_enabled = on",
    );
    const self = await this.#client.ask(LOOK);
    this.#waits = {
      nodes,
      run: await this.#run() ?? "",
      index: indexOf(self.get("written") ?? ""),
    };
    if (this.#isSchedulerDue && isWritable(self)) await this.#startScheduler();
  }

  /**
   * Stops all writes and closes all client connections by notifying the OCF agent. Returns the
   * followers that have received everything.
   */
  async settle(): Promise<readonly string[]> {
    const { node } = this.#agent.parts;
    await this.#stopScheduler(await this.#client.ask(LOOK));
    const more = { OCF_RESKEY_CRM_meta_notify_demote_uname: node };
    await this.#agent.notify(["pre", "demote"], { limitMs: SETTLE_MS, more });
    const last = indexOf((await this.#client.ask(LOOK)).get("written") ?? "");
    for (const end = performance.now() + SETTLE_MS;; await pause(LOOK_MS)) {
      const followers = [...await this.#followers()];
      const sent = followers.filter(([, index]) => index >= last);
      if (sent.length === followers.length || performance.now() > end) {
        return sent.map(([name]) => name);
      }
    }
  }

  async demote(): Promise<void> {
    await this.#client.run("set global read_only = on");
  }

  get #serverId(): number {
    return serverId(this.#agent.parts.node);
  }

  get #data(): string {
    return dataFolder(this.#agent.parts.action, "mariadb") ?? DATA;
  }

  async #run(): Promise<string | null> {
    const pid = await readSmallText(pidFile(this.#agent.parts.action, "mariadb")) ?? "";
    return await runOf(pid.trim(), "mariadb");
  }
}

/** MariaDB prints `read_only` as a number before version 12, and as a word from then on. */
export function isWritable(fields: Fields): boolean {
  return ["0", "OFF"].includes(fields.get("follows") ?? "");
}

function filterFault(fields: Fields): string | null {
  const [name] = [...fields].find(([name, value]) => FILTERS.test(name) && value !== "") ?? [];
  return name === undefined
    ? null
    : `a follower would lack some transactions: remove ${name.toLowerCase()} from its configuration`;
}

function isReplicating(fields: Fields): boolean {
  return fields.get("Slave_IO_Running") === "Yes" && fields.get("Slave_SQL_Running") === "Yes";
}

/**
 * MariaDB, driven with its own programs.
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
import type { ComparisonStep } from "../../../base/databases/comparison.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { RELAY_LOG, serverId } from "../../../ha/mod.ts";
import { pathExists, readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import type { Follower, Marker } from "../../../storage/mod.ts";
import type { Answer } from "../../../streams.ts";
import type { DatabaseAgent } from "../agent.ts";
import {
  type AskNode,
  type DatabaseServer,
  DOWN,
  type Following,
  type Instance,
  markedAt,
  type Obstacle,
  PATIENCE_MS,
  runOf,
} from "../server.ts";
import { findEnvironment } from "../unit/environment.ts";
import { inspectMysqlAlias } from "../unit/stand_ins.ts";
import { Client, findOption, LONG_MS } from "./client.ts";
import { Comparison } from "./comparison.ts";
import { Connection, endsWithin, type Fields, quoteText } from "./connection.ts";
import { Copies } from "./copies.ts";
import { CopyState } from "./copy_state.ts";
import { Followers } from "./followers.ts";
import { inspectWriter } from "./inspection.ts";
import { Launcher } from "./launcher.ts";
import { EVENT_CHANGES, indexOf, isErrant, markStatements, positionOf } from "./marker.ts";
import { Plugins } from "./plugins.ts";
import { allowLargePackets, PACKET_BYTES_MAX, tolerateMemoryTables } from "./row_format.ts";
import { endFollowerSessions, overrideLocks, stopWrites } from "./sessions.ts";
import { Settings } from "./settings.ts";
import {
  describeLag,
  filterFault,
  isReplicating,
  isWriter,
  READ_ROLE,
  READ_ZONE,
  StateReader,
  WAIT_FOR_FOLLOWER,
} from "./state.ts";

/** How often the writer renews its marker while clients write. */
const MARK_MS = 60_000;
/** How long the keeper waits for the writer's marker, which in turn waits for the follower. */
const MARK_WAIT_MS = 1000;
const SETTLE_MS = 10_000;
const LOOK_MS = 50;
/** How long a start may look for MEMORY tables. With very many tables, the inspection does that. */
const TABLES_MS = 3000;
/** More transactions than a writer can have made since its last marker. */
const RESET_GAP = 1_000_000_000;
/** MariaDB's data directory on Debian. */
const DATA = "/var/lib/mysql";
const UNIT = "/etc/systemd/system/multi-user.target.wants/mariadb.service";
/** The files in which mariadb-backup records the transaction position of a copy. */
const COPIED_AT = ["mariadb_backup_binlog_info", "xtrabackup_binlog_info"];
const NEW_COPY = "create a new copy with mariadb-backup";

const NEEDS_COPY = "it needs a new copy";

/**
 * Applies the transactions that are in the relay log but not yet in this instance's own log ($1:
 * its directory, $2: its newest transaction, $3: the client). A crash may have truncated the last
 * entry; in that case, the entry was never confirmed.
 */
const APPLY = `
set -e
cd "$1"
[ -s ${RELAY_LOG}.index ] || exit 0
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
{ if mariadb-binlog --skip-gtid-strict-mode \${2:+"--start-position=$2"} $(cat ${RELAY_LOG}.index) \\
  2>"$folder/fault"; then : >"$folder/whole"; fi; } | log_in "$3" --max-allowed-packet=${PACKET_BYTES_MAX}
[ -e "$folder/whole" ] || grep -q "Event truncated" "$folder/fault" || {
  cat "$folder/fault" >&2; exit 1
}`;

export class MariaDb implements DatabaseServer {
  readonly isSynchronous = true;
  readonly #agent: DatabaseAgent;
  readonly #client: Client;
  readonly #state: StateReader;
  readonly #followers: Followers;
  readonly #launcher: Launcher;
  readonly #plugins: Plugins;
  readonly #settings: Settings;
  readonly #copies: Copies;
  readonly #copyState: CopyState;
  readonly #comparison: Comparison;
  /** The server's synchronous followers, and its run and index when that list was set. */
  #waits:
    | { readonly nodes: readonly string[]; readonly run: string; readonly index: number }
    | null = null;
  /** The server's index just after the last marker, and when that was written. */
  #marked = { index: -1, at: performance.now() };
  /** The marker that the writer is still committing. */
  #marking: Promise<void> | null = null;
  /** True until the steps that follow a promotion have been taken. */
  #isNewWriter = true;
  /** The last upgrade of the system tables after which the writer's scheduler was started. */
  #upgradeStamp = "";
  /** True from a hand-over until the next promotion; an inspection may still be under way. */
  #isLeaving = false;

  constructor(agent: DatabaseAgent, addressOf: (node: string) => string) {
    this.#agent = agent;
    this.#client = new Client(agent);
    this.#state = new StateReader(this.#client);
    this.#followers = new Followers(this.#client, this.#serverId, addressOf);
    this.#launcher = new Launcher(agent, this.#client);
    this.#plugins = new Plugins(this.#client);
    this.#settings = new Settings(this.#client);
    this.#copies = new Copies(agent, this.#client, addressOf);
    this.#copyState = new CopyState(this.#client);
    this.#comparison = new Comparison(this.#client, this.#copyState);
  }

  async look(): Promise<Instance> {
    const run = await this.#run();
    if (run === null) return DOWN;
    const self = await this.#state.read(run);
    const position = positionOf(self, await this.#pointOf(self), this.#serverId);
    const seen = { ...DOWN, run, position, folder: this.#data, warning: filterFault(self) };
    if (!isWriter(self)) {
      const isFollowing = isReplicating(self) && !isErrant(self, this.#serverId) &&
        await this.#copyState.read() !== "condemned";
      if (isFollowing) this.#plugins.follow(self);
      const warning = seen.warning ?? describeLag(self);
      return {
        ...seen,
        role: "follower",
        isFollowing,
        warning,
        source: self.get("Master_Host") ?? null,
      };
    }
    const isWaiting = ["waits", "insists"].every((name) => self.get(name) === "1") &&
      self.get("Value") === "ON";
    const isKnown = !this.#isNewWriter && this.#waits?.run === run &&
      (this.#waits.nodes.length > 0 ? isWaiting : self.get("waits") === "0");
    const waits = isKnown ? this.#waits : null;
    const followers = new Map<string, Follower>();
    // No follower has what a filter keeps out of the log, or what came after its reset.
    const isLogWhole = seen.warning === null && !self.has("reset_from");
    const reports = isLogWhole ? [...await this.#followers.look()] : [];
    for (const [node, { index, isRecent }] of reports) {
      const isComplete = waits !== null && isRecent && index >= waits.index;
      followers.set(node, { run: "", isDurable: true, isComplete, index });
    }
    const isMarkDue = self.get("marker_server") !== String(this.#serverId) ||
      self.get("marker_events") !== self.get("local_state") ||
      self.has("reset_from") || self.has("is_displaced") ||
      (position.index !== this.#marked.index && performance.now() - this.#marked.at > MARK_MS);
    return {
      ...seen,
      role: "writer",
      savedIndex: Number(self.get("marker_index") ?? 0),
      isMarkDue,
      connections: reports.map(([, { address, wantsTls }]) => ({
        address,
        isEncrypted: wantsTls && self.get("tls") === "YES",
      })),
      waitsFor: waits?.nodes ?? null,
      followers,
    };
  }

  answers(): Promise<boolean> {
    return Connection.answers(this.#client.parameters.socket);
  }

  async inspect(role: "writer" | "follower"): Promise<readonly Requirement[]> {
    await this.#client.keepReplicationAccount();
    const common = [
      ...await this.#launcher.inspectUpgrade(),
      ...await inspectMysqlAlias(this.#agent.parts.node),
      ...await this.#inspectCopies(role),
    ];
    if (role === "follower") {
      await tolerateMemoryTables(this.#client);
      return common;
    }
    // mariadb-upgrade resets the scheduler to its state at the start, which was a follower's.
    if (await this.#launcher.readUpgradeStamp() !== this.#upgradeStamp) {
      await this.#startScheduler();
    }
    return [...common, ...await inspectWriter(this.#client), ...await this.#settings.inspect()];
  }

  /** Reports why the two copies may give different answers. */
  async #inspectCopies(role: "writer" | "follower"): Promise<readonly Requirement[]> {
    const { id, node } = this.#agent.parts;
    const [row] = await this.#client.runApart(READ_ZONE);
    const zone = row?.get("zone");
    const other = zone && role === "writer" ? this.#followers.findInOtherZone(zone) : undefined;
    const isOverridden = zone && await findEnvironment(this.#agent)?.isOverridden();

    const found = await this.#copyState.inspect(
      id.replace("ocf:", ""),
      Boolean(other || isOverridden),
    );
    return other === undefined ? found : [...found, {
      kind: "unreplicated",
      key: "time-zone",
      what: `a move would shift NOW(), because the server on ${other} runs in another time zone`,
      remedy:
        `give ${other} the zone of ${node} with timedatectl set-timezone, and run pentad ha restart ${id}`,
    }];
  }

  compare(step: ComparisonStep, askNode: AskNode): Promise<Answer> {
    return this.#comparison.serve(step, askNode);
  }

  checkConfig(): Promise<void> {
    return this.#settings.check();
  }

  close(): void {
    this.#client.close();
  }

  async fault(isFirst: boolean): Promise<string | null> {
    const { action } = this.#agent.parts;
    const { binary } = this.#client.parameters;
    if (binary.startsWith("/") && !await pathExists(binary)) {
      return `there is no "${binary}": install the package mariadb-server`;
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
    if (await this.#run() === null) await this.prepare(false);
    const self = await this.#read();
    if (self.get("host") !== this.#agent.parts.node) {
      return "it was started outside pentad: stop it so that pentad can start it";
    }
    if (self.get("logs") !== "1") {
      return "it keeps no log for its followers: add log_bin=mysql-bin to its configuration";
    }
    const variables = await this.#client.rows("show global variables like 'replicate\\_%'");
    const filter = filterFault(self) ??
      filterFault(
        new Map(variables.map((row) => [row.get("Variable_name") ?? "", row.get("Value") ?? ""])),
      );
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
    const self = await this.#read();
    if (isWriter(self)) return;
    await this.#plugins.installForReplay(self);
    await overrideLocks(this.#client, () => this.#detach(self, isDown && mayDiscard));
  }

  /** Applies what the follower has received, unless that `isDiscarded`, and forgets the writer. */
  async #detach(self: Fields, isDiscarded: boolean): Promise<void> {
    const client = this.#client;
    await this.#stopScheduler(self);
    if (self.get("Slave_SQL_Running") === "Yes") {
      const [status] = await client.runApart("stop slave io_thread; show slave status");
      await this.#untilApplied(status?.get("Gtid_IO_Pos") ?? "");
    }
    await client.runApart("stop slave; set global rpl_semi_sync_master_enabled = off", LONG_MS);
    const stopped = await this.#read();
    // A statement of its own has taken the number of one of the writer's transactions, which
    // resuming from there would leave out.
    if (isErrant(stopped, this.#serverId)) return;
    const apply = async (from: Fields) =>
      client.script(APPLY, [
        this.#data,
        await this.#pointOf(from),
        client.parameters.client_binary,
      ]);
    // The limit is lifted only if it has to be, because it then looks like an administrator's change.
    const applyRest = () => allowLargePackets(client, async () => apply(await this.#read()));
    if (!isDiscarded) await apply(stopped).catch(applyRest);
    await client.runApart("reset slave all");
  }

  async isWriterAt(address: string): Promise<boolean> {
    return await this.#client.askAt(address, READ_ROLE).then(isWriter, () => false);
  }

  /** Waits until the server has applied its relay log up to `last`, or has given up on it. */
  async #untilApplied(last: string): Promise<void> {
    for (const end = performance.now() + LONG_MS; last !== "";) {
      const self = await this.#client.ask(
        `select master_gtid_wait('${last}', 0.2) as waited; show slave status`,
      );
      if (self.get("waited") === "0" || self.get("Slave_SQL_Running") !== "Yes") return;
      if (performance.now() > end) throw new Error("It does not finish applying its relay log");
    }
  }

  async #start(mayDiscard: boolean): Promise<void> {
    if (!await pathExists(`${this.#data}/mysql`)) {
      throw new Error(`There is no database in "${this.#data}"; ${NEEDS_COPY}`);
    }
    await this.#launcher.start(mayDiscard);
    await tolerateMemoryTables(this.#client, TABLES_MS).catch(() => {});
  }

  async mark(wanted: Marker): Promise<void> {
    const self = await this.#read();
    if (isWriter(self)) {
      if (self.has("is_cached")) return;
      const marking = this.#marking ??= this.#writeMarker(wanted, self)
        .finally(() => this.#marking = null);
      if (await endsWithin(marking, MARK_WAIT_MS)) await marking;
      return;
    }
    this.#isNewWriter = true;
    await overrideLocks(this.#client, async () => {
      const events = self.get("marker_events");
      if (events !== undefined) await this.#enableOnly(events);
      if (self.get("marker_server") !== String(this.#serverId)) await this.#plugins.inherit(self);
      // Nothing follows an instance that is about to be promoted.
      await this.#client.ask("set global rpl_semi_sync_master_enabled = off");
      await this.#writeMarker(wanted, self);
    });
  }

  async #writeMarker(wanted: Marker, self: Fields): Promise<void> {
    const statements = ["set sql_log_bin = 1"];
    let index = indexOf(await this.#pointOf(self));
    if (self.has("reset_from")) {
      // RESET MASTER numbers the transactions from 1 again, so the data would pass for an old
      // backup. The follower does not find its position in the gap, and gets a new copy.
      await endFollowerSessions(this.#client);
      index = Math.max(wanted.index, Number(self.get("reset_from"))) + RESET_GAP;
      statements.push(`set gtid_seq_no = ${index + 1}`);
    }
    const hasTable = self.has("marker_id") && !self.has("is_displaced");
    statements.push(...markStatements(markedAt(wanted, index), hasTable));
    await this.#client.runApart(statements.join(";\n"), LONG_MS);
    this.#marked = { index: index + 1, at: performance.now() };
  }

  /** Enables the events that were enabled on the last writer, and no others. */
  async #enableOnly(events: string): Promise<void> {
    const rows = await this.#client.runApart(
      `set @enabled = ${quoteText(events)}; ${EVENT_CHANGES}`,
    );
    const statements = rows
      .map((row) => new TextDecoder().decode(Uint8Array.fromHex(row.get("statement") ?? "")));
    if (statements.length > 0) await this.#client.runApart(statements.join(";\n"));
  }

  /** An event that ran on a follower would write there, because it ignores `read_only`. */
  async #stopScheduler(self: Fields): Promise<void> {
    if (self.get("scheduler") === "ON") await this.#client.ask("set global event_scheduler = off");
  }

  async #finishPromotion(): Promise<void> {
    await this.#launcher.forgetCrash();
    if (await this.#copyState.read() === "condemned") await this.#copyState.write("different");
    this.#isNewWriter = this.#isLeaving = false;
    await this.#startScheduler();
  }

  async #startScheduler(): Promise<void> {
    this.#upgradeStamp = await this.#launcher.readUpgradeStamp();
    // A configuration that cannot be read is reported elsewhere, and must not hold up the writer.
    const options = await this.#client.serverOptions().catch(() => "");
    const isWanted = /^(on|1|)$/i.test(findOption(options, "event_scheduler") ?? "off");
    if (isWanted && !this.#isLeaving) await this.#client.ask("set global event_scheduler = on");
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
    const self = await this.#read();
    if (isErrant(self, this.#serverId)) {
      return { why: "A statement was run on it while it was a follower", isOutdated: false };
    }
    if (await this.#launcher.mayHaveLostRows()) {
      return { why: "It has crashed with tables that have no transactions", isOutdated: true };
    }
    if (await this.#copyState.read() === "condemned") {
      return { why: "Its rows differ from the writer's", isOutdated: true };
    }
    if (self.get("Master_Host") === writer) return await this.#resume(self, sinceMs);
    await this.prepare(false);
    const point = await this.#pointOf(await this.#read());
    if (point === "") return { why: "It is not a copy of the writer", isOutdated: false };
    await overrideLocks(this.#client, () => this.#client.replicateFrom(writer, point));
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
    if (isApart) await this.#plugins.installForReplay(self);
    // After a failed attempt, the server would wait a minute before it connects again.
    if (isStopped || why !== "") await this.#client.runApart("stop slave io_thread; start slave");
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
    const received = self.get("received") ?? "";
    for (const name of COPIED_AT) {
      const copied = (await readSmallText(`${this.#data}/${name}`))?.trim().split("\t")[2] ?? "";
      // After RESET MASTER, the log is empty although the copy has long moved on.
      if (/^[\d,-]+$/.test(copied) && indexOf(copied) >= indexOf(received)) return copied;
    }
    return received;
  }

  async waitFor(nodes: readonly string[]): Promise<void> {
    await this.#client.ask(
      nodes.length === 0 ? "set global rpl_semi_sync_master_enabled = off" : WAIT_FOR_FOLLOWER,
    );
    const self = await this.#read();
    this.#followers.outdate();
    this.#waits = {
      nodes,
      run: await this.#run() ?? "",
      index: indexOf(self.get("written") ?? ""),
    };
    if (this.#isNewWriter && isWriter(self)) await this.#finishPromotion();
  }

  /** Lets the follower work off its relay log. A lock that stops it there is broken by its claim. */
  async flush(isPatient: () => boolean): Promise<void> {
    const end = performance.now() + SETTLE_MS;
    while (isPatient() && performance.now() < end) {
      if (![...(await this.#followers.look()).values()].some(({ isBusy }) => isBusy)) return;
      await pause(LOOK_MS);
    }
  }

  /**
   * Stops all writes and closes all client connections. Returns the followers that have received
   * everything.
   */
  async settle(): Promise<readonly string[]> {
    this.#isLeaving = true;
    await this.#stopScheduler(await this.#read());
    await this.demote();
    const last = indexOf((await this.#read()).get("written") ?? "");
    for (const end = performance.now() + SETTLE_MS;; await pause(LOOK_MS)) {
      const followers = [...await this.#followers.look()];
      const sent = followers.filter(([, { index }]) => index >= last);
      if (sent.length === followers.length || performance.now() > end) {
        return sent.map(([name]) => name);
      }
    }
  }

  async demote(): Promise<void> {
    if (isWriter(await this.#client.ask(READ_ROLE))) await stopWrites(this.#client);
  }

  async #read(): Promise<Fields> {
    return await this.#state.read(await this.#run() ?? "");
  }

  get #serverId(): number {
    return serverId(this.#agent.parts.node);
  }

  get #data(): string {
    return this.#client.parameters.datadir;
  }

  async #run(): Promise<string | null> {
    const pid = await readSmallText(this.#client.parameters.pid) ?? "";
    return await runOf(pid.trim(), "mariadb");
  }
}

/**
 * PostgreSQL 12 and later, driven with its own programs.
 *
 * Synchronous replication is what makes a follower current: the writer confirms a transaction once it is
 * on the disks of all nodes in `synchronous_standby_names`. pentad keeps that list. If one of these
 * followers is unavailable, the writer confirms nothing until a majority has recorded that this
 * follower is old.
 *
 * @module
 */
import type { Position } from "../../../base/cluster/database_lineage.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { UNLOGGED_SAVED } from "../../../base/postgresql/unlogged_tables.ts";
import type { DatabaseDirectory } from "../../../base/shell/data_verbs.ts";
import type { Millis } from "../../../base/time.ts";
import { callDataWorker } from "../../../host/linux/data/worker_call.ts";
import { pathExists, readSmallText } from "../../../host/linux/fs/off_thread.ts";
import type { Follower, Marker } from "../../../storage/mod.ts";
import type { DatabaseAgent } from "../agent.ts";
import {
  CopyAttempts,
  type DatabaseServer,
  DOWN,
  type Following,
  type Instance,
  type Obstacle,
  PATIENCE_MS,
  runOf,
} from "../server.ts";
import { Archive } from "./archive.ts";
import { nameHistory } from "./archive_queue.ts";
import { Client } from "./client.ts";
import { conninfoFor } from "./conninfo.ts";
import { Inspection } from "./inspection.ts";
import {
  ASK_MS,
  DATA_ENTRIES,
  FATAL,
  OWN_SETTINGS,
  pauseSince,
  Programs,
  START_MS,
} from "./programs.ts";
import { checkSettings, disableErrors } from "./settings.ts";
import { setupFault } from "./setup.ts";
import { shutDown } from "./shutdown.ts";
import {
  DATA_QUERY,
  type DataState,
  indexOf,
  IS_REPLAY_HELD,
  parseData,
  relationOf,
  type Replication,
  REPLICATION_QUERY,
} from "./state.ts";
import { Upkeep } from "./upkeep.ts";

const RELOAD_MS: Millis = 10_000;
/** A reload that has had no effect for this long may be blocked by an error in a file. */
const BLOCKED_MS: Millis = 500;
/** How long a hand-over is put off for a follower that has not replayed its log. */
const REPLAY_MS: Millis = 10_000;
/** A writer that hangs must not hold up its replacement, unless it has only just been promoted. */
const WRITER_MS = { ask: 10_000, settled: 120_000 } as const;
/** A follower that has more than this to replay would not take over promptly. */
const HELD_BYTES_MAX = 256 * 1024 ** 2;
/** The record of a checkpoint, with a page header in its middle. */
const CHECKPOINT_BYTES_MAX = 160;

/** Ends what holds up a follower's replay. Its readers would lose their snapshots anyway. */
const FREE_REPLAY =
  `select pg_wal_replay_resume(), count(pg_terminate_backend(pid)) from pg_stat_activity
  where backend_type = 'client backend' and xact_start is not null and pid <> pg_backend_pid()
    and ${IS_REPLAY_HELD}`;

/**
 * Terminates the stale connections of followers that have reconnected. Otherwise the server would
 * wait for those as well.
 */
const END_OLD = `select pg_terminate_backend(old.pid) from pg_stat_replication as old
  where exists (select from pg_stat_replication as new
    where new.application_name = old.application_name and new.backend_start > old.backend_start)`;

/** Finds the changed settings that take effect only at a start. */
const NEEDS_RESTART =
  "select exists (select from pg_file_settings where error ~ 'applied|restart')";

/** A running server; the other parts are null while it accepts no connections. */
interface Running {
  readonly run: string;
  readonly data: DataState | null;
  readonly replication: Replication | null;
}

export class PostgreSql implements DatabaseServer {
  readonly isSynchronous = true;
  readonly canWaitAhead = true;
  readonly #agent: DatabaseAgent;
  readonly #programs: Programs;
  readonly #client: Client;
  readonly #archive: Archive;
  readonly #upkeep: Upkeep;
  readonly #inspection: Inspection;
  /** {@link Replication.consumers}, as last seen. */
  #consumers: readonly number[] = [];
  /** Returns the addresses of the other nodes that have an instance. */
  readonly #others: () => readonly string[];
  /** The server's synchronous followers, and its run and log position when that list was set. */
  #waits:
    | { readonly nodes: readonly string[]; readonly run: string; readonly index: number }
    | null = null;
  /** Why the data at this position cannot be rewound. Trying again would only burden the writer. */
  #stuck: { readonly index: number; readonly why: string } | null = null;
  /** Since when the server has been seen as the writer; null while it is not. */
  #writerSince: number | null = null;
  /** The run of the server that has shown a position, and so has replayed its own log. */
  #recoveredRun: string | null = null;
  readonly #copies = new CopyAttempts();

  constructor(agent: DatabaseAgent, others: () => readonly string[]) {
    this.#agent = agent;
    this.#programs = new Programs(agent);
    this.#client = new Client(this.#programs);
    this.#archive = new Archive(this.#programs, () => this.#completeConninfo());
    this.#upkeep = new Upkeep(this.#client, this.#archive);
    this.#inspection = new Inspection(this.#programs, this.#client, this.#archive);
    this.#others = others;
  }

  async answers(): Promise<boolean> {
    return await this.#programs.answers();
  }

  async inspect(role: "writer" | "follower"): Promise<readonly Requirement[]> {
    const inspection = this.#inspection;
    return [
      ...await (role === "writer" ? inspection.inspectWriter() : inspection.inspectFollower()),
      ...await inspection.inspectCollations(this.#agent.parts.node),
      ...this.#upkeep.faults.map(([chore, why]): Requirement => ({
        kind: "advice",
        key: `upkeep:${chore}`,
        what: `pentad cannot look after the server's ${chore}: ${why}`,
        remedy: `see pentad ha logs ${this.#agent.parts.id}`,
      })),
    ];
  }

  async checkConfig(): Promise<void> {
    await checkSettings(this.#programs, this.#client);
  }

  close(): void {
    this.#upkeep.finish().then(() => this.#client.close());
  }

  onPaused(): void {
    this.#client.onPaused();
  }

  async look(): Promise<Instance> {
    const running = await this.#running();
    if (running === null) return DOWN;
    const { run, data, replication } = running;
    const seen = { ...DOWN, run, folder: this.#programs.data };
    if (data === null || replication === null) return { ...seen, role: "follower" };
    const { position, savedIndex } = data;
    this.#upkeep.begin(data, replication);
    if (data.isFollower) {
      const warning = (replication.heldBytes ?? 0) > HELD_BYTES_MAX
        ? "its replay is far behind: run SELECT pg_wal_replay_resume() there, and end its long queries"
        : null;
      const isFollowing = replication.isStreaming && !this.#usesFormerLink(replication);
      return { ...seen, role: "follower", position, history: data.ended, isFollowing, warning };
    }
    const isKnown = this.#waits?.run === run && !replication.isWeak &&
      replication.waitsFor === listOf(this.#waits.nodes);
    const waits = isKnown ? this.#waits : null;
    const followers = new Map<string, Follower>();
    for (const { name, end, isStreaming, isAwaited } of replication.followers) {
      const index = end === null ? 0 : indexOf(end);
      const isComplete = waits !== null && isAwaited && index >= waits.index;
      if (isStreaming) followers.set(name, { run: "", isDurable: true, isComplete, index });
    }
    return {
      ...seen,
      role: "writer",
      position,
      savedIndex,
      waitsFor: waits?.nodes ?? null,
      followers,
      connections: replication.followers.filter(({ isAwaited }) => isAwaited),
      warning: warningOf(replication),
    };
  }

  #usesFormerLink({ isStreaming, sender }: Replication): boolean {
    return isStreaming && sender !== null && !this.#others().includes(sender);
  }

  /**
   * Returns the server's state. A detached follower shows its position only while its replay sleeps,
   * and that wakes every second, so a server that has recovered is asked until it shows one again.
   */
  async #running(): Promise<Running | null> {
    for (const began = performance.now();; await pauseSince(began)) {
      const running = await this.#readState();
      if (running?.data?.position) this.#recoveredRun = running.run;
      const isAwake = running?.data?.position === null && running.run === this.#recoveredRun;
      if (!isAwake || performance.now() > began + ASK_MS) return running;
    }
  }

  async #readState(): Promise<Running | null> {
    const folder = this.#programs.data;
    const { pid, status } = await this.#programs.readLockFile();
    const run = await runOf(pid, "postgresql");
    // A smart shutdown waits for every session.
    if (run === null || status === "stopping") this.#client.close();
    if (run === null) return this.#writerSince = null;
    if (status !== "ready" && await pathExists(`${folder}/standby.signal`)) {
      return { run, data: null, replication: null };
    }
    const now = performance.now();
    const limitMs = now - (this.#writerSince ?? now) > WRITER_MS.settled
      ? WRITER_MS.ask
      : undefined;
    const answers = await this.#client.sql([DATA_QUERY, REPLICATION_QUERY], limitMs)
      .catch(async (error) => {
        // A server that has given up meanwhile has refused no login, and its log says why.
        if (await runOf(pid, "postgresql") === run) throw error;
        return null;
      });
    if (answers === null) return this.#writerSince = null;
    const [answer = "", more = ""] = answers;
    const data = parseData(answer);
    this.#writerSince = data.isFollower ? null : this.#writerSince ?? now;
    const replication: Replication = JSON.parse(more);
    this.#consumers = replication.consumers;
    if (replication.isInTheWay) this.#client.close();
    return { run, data, replication };
  }

  async #stop(): Promise<void> {
    this.#client.close();
    await shutDown(this.#programs, this.#consumers);
  }

  async fault(isFirst: boolean): Promise<string | null> {
    return await setupFault(this.#programs, isFirst);
  }

  async isEmpty(): Promise<boolean> {
    const { data } = this.#programs;
    return !await pathExists(`${data}/PG_VERSION`) && !await pathExists(`${data}/base`);
  }

  /**
   * A follower that is running may stay attached: it cannot replay the log of a timeline that
   * branched off before its own position, so connecting never overwrites anything.
   */
  async prepare(): Promise<void> {
    let { role, position } = await this.look();
    if (role === "down") {
      // Without the note, the next writer merely offers the archive a few files again.
      await this.#archive.noteShutdown().catch(() => {});
      await this.#programs.start(null);
    }
    for (const began = performance.now(); position === null;) {
      ({ role, position } = await this.look());
      if (role === "down") throw new Error(`Its server stopped: ${this.#agent.lastLine(FATAL)}`);
      if (performance.now() > began + START_MS) {
        throw new Error("Its server does not finish its recovery");
      }
      if (position === null) await pauseSince(began);
    }
  }

  /** The timeline is the marker, so only the choice of the next one needs help. */
  async mark({ epoch }: Marker): Promise<void> {
    const { role, position } = await this.look();
    if (role !== "follower" || position === null) return;
    await this.#programs.reserve(position.epoch + 1, epoch - 1);
    await this.#replayUpTo(position.index);
    // A restore_command may have taken the other tables beyond the saved ones.
    const saved = await readSmallText(`${this.#programs.data}/${UNLOGGED_SAVED}`);
    if (saved !== null && position.index > indexOf(saved) + CHECKPOINT_BYTES_MAX) {
      await this.#programs.discardUnlogged();
    }
  }

  /** A promotion waits for the replay, and that may wait for a reader without a limit. */
  async #replayUpTo(index: number): Promise<void> {
    const query = `select pg_last_wal_replay_lsn() - '0/0' >= ${index} or exists (select
      from pg_stat_activity where backend_type = 'startup' and wait_event ~ '^Recovery(Wal|Retrieve|Apply)')`;
    for (const began = performance.now(); performance.now() < began + START_MS;) {
      const [, isDone] = await this.#client.sql([FREE_REPLAY, query]);
      if (isDone === "t") return;
      await pauseSince(began);
    }
  }

  async #completeConninfo(): Promise<string> {
    return conninfoFor(await this.#programs.setting("primary_conninfo").catch(() => ""), {
      self: this.#agent.parts.node,
      addresses: this.#others(),
      port: this.#programs.parameter("pgport"),
    });
  }

  async follow(_writer: string, how: Following): Promise<void> {
    const own = await this.#running();
    if (how.isPartial && own !== null) return this.#wait(how);
    const conninfo = await this.#completeConninfo();
    const writer = parseData(await this.#programs.askWriter(conninfo, DATA_QUERY));
    if (writer.isFollower || writer.position?.epoch !== (how.epoch ?? writer.position?.epoch)) {
      throw new Error("Its primary_conninfo leads to a server that is not the writer");
    }
    if (how.isPartial) return await this.#copy(conninfo, how);
    if (own?.replication && this.#usesFormerLink(own.replication)) {
      // While it receives, it may be ahead of the writer's answer, so the two cannot be compared.
      await this.#stop();
      return await this.#programs.start(conninfo);
    }
    const obstacle = await this.#rejoin(conninfo, writer, how);
    if (obstacle === null) return;
    const isKept = (obstacle.isOutdated || how.isDiscarded) && !await this.isEmpty() &&
      await callDataWorker("reserve-old-data", this.#directory);
    if (!isKept && !how.isDiscarded) throw new Error(`${obstacle.why}; it needs a new copy`);
    await this.#copy(conninfo, how);
  }

  /** Lets the instance follow with the data that it has; returns why it cannot, or null. */
  async #rejoin(conninfo: string, writer: DataState, how: Following): Promise<Obstacle | null> {
    const failure = await this.prepare().then(() => null, (error: Error) => error.message);
    const { data = null, replication = null } = await this.#running() ?? {};
    if (failure !== null || !data?.position || replication === null) {
      return {
        why: failure ?? `its server stopped: ${this.#agent.lastLine(FATAL)}`,
        isOutdated: false,
      };
    }
    const relation = relationOf(data.position, writer);
    if (relation === "foreign") {
      return { why: "its data has no past in common with that of the writer", isOutdated: false };
    }
    if (relation === "branched") {
      const why = await this.#rewind(conninfo, data.position, how);
      return why === null ? null : { why, isOutdated: true };
    }
    if (relation === "too-old" && (!replication.hasArchive || how.isDiscarded)) {
      const why = "the writer no longer has the log that it needs (wal_keep_size)";
      return { why, isOutdated: true };
    }
    // The writer may have another address than the server was told when it started.
    const isTold = replication.isAttached &&
      await this.#programs.setting("primary_conninfo") === conninfo;
    if (isTold) this.#wait(how);
    else {
      await this.#stop();
      await this.#programs.start(conninfo);
    }
    return null;
  }

  #wait({ sinceMs }: Following): void {
    if (sinceMs < PATIENCE_MS) return;
    throw new Error(`It does not receive the writer's log: ${this.#agent.lastLine(FATAL)}`);
  }

  async #rewind(
    conninfo: string,
    { epoch, index }: Position,
    how: Following,
  ): Promise<string | null> {
    if (this.#stuck?.index === index) return this.#stuck.why;
    await this.#stop();
    const why = await this.#programs.tryRewind(conninfo)
      .then(() => null, (error: Error) => error.message);
    if (why !== null) {
      // A lost connection, or a privilege that is missing, says nothing about the data.
      if (!/WAL|record|timeline|checksums/.test(why)) throw new Error(why);
      this.#stuck = { index, why };
      return why;
    }
    await how.willOverwrite();
    await this.#programs.rewind(conninfo);
    // If pg_rewind finds nothing to undo, the data stays on its own timeline.
    if (!await this.#hasReached(epoch)) await this.#mustBeFromWriter(how);
    await this.#programs.start(conninfo);
    return null;
  }

  async #copy(conninfo: string, how: Following): Promise<void> {
    this.#copies.mustBeDue();
    await how.willOverwrite();
    await this.#agent.kill();
    await this.#copies.run(async () => {
      const kept = await callDataWorker("keep-old-data", {
        ...this.#directory,
        tests: DATA_ENTRIES,
      });
      if (kept !== null) how.onKept?.(kept);
      await this.#programs.copy(conninfo);
      await this.#mustBeFromWriter(how);
      await this.#programs.start(conninfo);
    });
  }

  /**
   * A replaced writer may still run, and `primary_conninfo` may have led to it. With its data, this
   * instance could acknowledge its transactions again.
   */
  async #mustBeFromWriter({ epoch }: Following): Promise<void> {
    if (epoch === null || await this.#hasReached(epoch)) return;
    throw new Error("Its new data came from a server that is not the writer");
  }

  get #directory(): DatabaseDirectory {
    return { data: this.#programs.data, user: this.#programs.parameter("system_user") };
  }

  /** Each timeline but the first has a history file. */
  async #hasReached(timeline: number): Promise<boolean> {
    return timeline === 1 ||
      await pathExists(`${this.#programs.data}/pg_wal/${nameHistory(timeline)}`);
  }

  /** Returns what ALTER SYSTEM has set. */
  async storedSettings(): Promise<string> {
    const path = `${this.#programs.data}/postgresql.auto.conf`;
    const text = await pathExists(path) ? await this.#programs.readFile(path) : "";
    const own = new RegExp(OWN_SETTINGS);
    return text.split("\n").filter((line) => /^\s*\w/.test(line) && !own.test(line)).join("\n");
  }

  async storeSettings(settings: string): Promise<void> {
    await this.#programs.storeSettings(settings);
  }

  /** Throws if the files have an error, with which the server would not start again. */
  async reload(): Promise<boolean> {
    await this.#programs.setting("port");
    const [, needsRestart] = await this.#client.sql(["select pg_reload_conf()", NEEDS_RESTART]);
    return needsRestart === "f";
  }

  async waitFor(nodes: readonly string[]): Promise<void> {
    const list = listOf(nodes);
    let running = await this.#running();
    const isSet = () => running?.replication?.waitsFor === list && !running.replication.isWeak;
    if (!isSet()) {
      await this.#client.sql([
        `alter system set synchronous_standby_names to '${list}'`,
        ...(running?.replication?.isWeak ? ["alter system set synchronous_commit to on"] : []),
        "select pg_reload_conf()",
      ]);
    }
    for (const began = performance.now(); !isSet();) {
      if (performance.now() > began + RELOAD_MS) {
        throw new Error("Its options override synchronous_standby_names or synchronous_commit");
      }
      if (running?.data?.isFollower === false && performance.now() > began + BLOCKED_MS) {
        await disableErrors(this.#programs, this.#client);
        await this.#programs.reload();
      }
      running = await this.#running();
      if (!isSet()) await pauseSince(began);
    }
    if (nodes.length > 0 && running?.data?.isFollower === false) {
      // It is the checkpointer that makes sessions wait for synchronous followers. Force a
      // checkpoint to be sure that it has read the new list of followers.
      await this.#client.sql([END_OLD, "checkpoint"], START_MS);
      running = await this.#running();
    }
    const index = running?.data?.position?.index;
    this.#waits = running === null || index === undefined
      ? null
      : { nodes, run: running.run, index };
  }

  /** The shutdown has to write all changed buffers, and the promotion has to replay the whole log. */
  async flush(isPatient: () => boolean): Promise<void> {
    const [end] = await this.#client.sql(
      ["checkpoint", "select pg_current_wal_flush_lsn()"],
      START_MS,
    );
    const query = `select count(*) from pg_stat_replication
      where sync_state = 'sync' and replay_lsn < '${end}'`;
    for (const began = performance.now(); performance.now() < began + REPLAY_MS;) {
      const [behind] = await this.#client.sql([query]);
      if (behind === "0" || !isPatient()) return;
      await pauseSince(began);
    }
  }

  /**
   * Returns the followers that have received every confirmed transaction. There is no need to wait
   * for unconfirmed transactions: the server sends them as it shuts down.
   */
  async settle(): Promise<readonly string[]> {
    const { followers } = await this.look();
    return [...followers].filter(([, { isComplete }]) => isComplete).map(([node]) => node);
  }

  async demote(): Promise<void> {
    await this.#stop();
  }
}

function warningOf({ syncs, weakFor }: Replication): string | null {
  if (!syncs) return "it confirms transactions that are not on its disk: set fsync to on";
  return weakFor === null
    ? null
    : `a takeover can lose confirmed transactions of ${weakFor}: reset its synchronous_commit`;
}

/**
 * The value of `synchronous_standby_names` that makes the server wait for every node in `nodes`.
 */
export function listOf(nodes: readonly string[]): string {
  if (nodes.length === 0) return "";
  return `FIRST ${nodes.length} (${nodes.map((node) => `"${node}"`).join(", ")})`;
}

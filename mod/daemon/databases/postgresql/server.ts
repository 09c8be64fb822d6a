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
import type { Millis } from "../../../base/time.ts";
import { pathExists, readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import type { Follower, Marker } from "../../../storage/mod.ts";
import type { DatabaseAgent } from "../agent.ts";
import { moveAside, reserveAside } from "../old_data.ts";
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
import { conninfoFor } from "./conninfo.ts";
import { DATA_ENTRIES, FATAL, OWN_SETTINGS, Programs, START_MS } from "./programs.ts";
import { setupFault } from "./setup.ts";
import {
  DATA_QUERY,
  type DataState,
  indexOf,
  parseData,
  relationOf,
  type Replication,
  REPLICATION_QUERY,
} from "./state.ts";

const RELOAD_MS: Millis = 10_000;
/** How long a hand-over is put off for a follower that has not replayed its log. */
const REPLAY_MS: Millis = 10_000;
/** The first and the longest pause while the server does something that it does not announce. */
const LOOK_MS = { min: 2, max: 50 } as const;
/** A writer that hangs must not hold up its replacement, unless it has only just been promoted. */
const WRITER_MS = { ask: 10_000, settled: 120_000 } as const;
/** The line of postmaster.pid that says "ready" while the server accepts connections. */
const STATUS_LINE = 7;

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
  readonly #copies = new CopyAttempts();

  constructor(agent: DatabaseAgent, others: () => readonly string[]) {
    this.#agent = agent;
    this.#programs = new Programs(agent);
    this.#others = others;
  }

  async look(): Promise<Instance> {
    const running = await this.#running();
    if (running === null) return DOWN;
    const { run, data, replication } = running;
    const seen = { ...DOWN, run, folder: this.#programs.data };
    if (data === null || replication === null) return { ...seen, role: "follower" };
    const { position, savedIndex } = data;
    if (data.isFollower) {
      return { ...seen, role: "follower", position, isFollowing: replication.isStreaming };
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
      warning: warningOf(replication),
    };
  }

  async #running(): Promise<Running | null> {
    const folder = this.#programs.data;
    const lines = await this.#lockLines();
    const run = await runOf(lines[0] ?? "", "postgresql");
    if (run === null) return this.#writerSince = null;
    if (lines[STATUS_LINE]?.trim() !== "ready" && await pathExists(`${folder}/standby.signal`)) {
      return { run, data: null, replication: null };
    }
    const now = performance.now();
    const limitMs = now - (this.#writerSince ?? now) > WRITER_MS.settled
      ? WRITER_MS.ask
      : undefined;
    const [answer = "", replication = ""] = await this.#programs
      .sql([DATA_QUERY, REPLICATION_QUERY], limitMs);
    const data = parseData(answer);
    this.#writerSince = data.isFollower ? null : this.#writerSince ?? now;
    return { run, data, replication: JSON.parse(replication) };
  }

  async #lockLines(): Promise<readonly string[]> {
    return (await readSmallText(`${this.#programs.data}/postmaster.pid`))?.split("\n") ?? [];
  }

  async #stop(): Promise<void> {
    const [pid = ""] = await this.#lockLines();
    const run = await runOf(pid, "postgresql");
    if (run === null) throw new Error("Its server has stopped");
    await this.#programs.stop({ pid: Number(pid), run });
    // A server that is killed during its shutdown leaves the file, and its children may live on.
    if ((await this.#lockLines())[0] === pid) {
      throw new Error("Its server did not shut down cleanly");
    }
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
    if (role === "down") await this.#programs.start(null);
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
    if (role === "follower" && position !== null) {
      await this.#programs.reserve(position.epoch + 1, epoch - 1);
    }
  }

  async follow(_writer: string, how: Following): Promise<void> {
    const own = await this.#running();
    if (how.isPartial && own !== null) return this.#wait(how);
    const conninfo = conninfoFor(await this.#programs.setting("primary_conninfo").catch(() => ""), {
      self: this.#agent.parts.node,
      addresses: this.#others(),
      port: this.#programs.parameter("pgport"),
    });
    const writer = parseData(await this.#programs.askWriter(conninfo, DATA_QUERY));
    if (writer.isFollower || writer.position?.epoch !== (how.epoch ?? writer.position?.epoch)) {
      throw new Error("Its primary_conninfo leads to a server that is not the writer");
    }
    if (how.isPartial) return await this.#copy(conninfo, how);
    const obstacle = await this.#rejoin(conninfo, writer, how);
    if (obstacle === null) return;
    const isKept = (obstacle.isOutdated || how.isDiscarded) && !await this.isEmpty() &&
      await reserveAside(this.#programs.data);
    if (!isKept && !how.isDiscarded) throw new Error(`${obstacle.why}; it needs a new copy`);
    await this.#copy(conninfo, how);
  }

  /** Lets the instance follow with the data that it has; returns why it cannot, or null. */
  async #rejoin(conninfo: string, writer: DataState, how: Following): Promise<Obstacle | null> {
    const failure = await this.prepare().then(() => null, (error: Error) => error.message);
    const { data = null, replication = null } = await this.#running() ?? {};
    if (failure !== null || !data?.position || replication === null) {
      return { why: failure ?? "its server has stopped", isOutdated: false };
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
      const kept = await moveAside(this.#programs.data, DATA_ENTRIES);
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

  /** Each timeline but the first has a history file. */
  async #hasReached(timeline: number): Promise<boolean> {
    const name = timeline.toString(16).toUpperCase().padStart(8, "0");
    return timeline === 1 || await pathExists(`${this.#programs.data}/pg_wal/${name}.history`);
  }

  /** Returns what ALTER SYSTEM has set. */
  async storedSettings(): Promise<string> {
    const text = await readSmallText(`${this.#programs.data}/postgresql.auto.conf`) ?? "";
    const own = new RegExp(OWN_SETTINGS);
    return text.split("\n").filter((line) => /^\s*\w/.test(line) && !own.test(line)).join("\n");
  }

  async storeSettings(settings: string): Promise<void> {
    await this.#programs.storeSettings(settings);
  }

  /** Throws if the files have an error, with which the server would not start again. */
  async reload(): Promise<boolean> {
    await this.#programs.setting("port");
    const [, needsRestart] = await this.#programs.sql(["select pg_reload_conf()", NEEDS_RESTART]);
    return needsRestart === "f";
  }

  async waitFor(nodes: readonly string[]): Promise<void> {
    const list = listOf(nodes);
    let running = await this.#running();
    const isSet = () => running?.replication?.waitsFor === list && !running.replication.isWeak;
    if (!isSet()) {
      await this.#programs.sql([
        `alter system set synchronous_standby_names to '${list}'`,
        ...(running?.replication?.isWeak ? ["alter system set synchronous_commit to on"] : []),
        "select pg_reload_conf()",
      ]);
    }
    for (const began = performance.now(); !isSet();) {
      if (performance.now() > began + RELOAD_MS) {
        throw new Error("Its options override synchronous_standby_names or synchronous_commit");
      }
      running = await this.#running();
      if (!isSet()) await pauseSince(began);
    }
    if (nodes.length > 0 && running?.data?.isFollower === false) {
      // It is the checkpointer that makes sessions wait for synchronous followers. Force a
      // checkpoint to be sure that it has read the new list of followers.
      await this.#programs.sql([END_OLD, "checkpoint"], START_MS);
      running = await this.#running();
    }
    const index = running?.data?.position?.index;
    this.#waits = running === null || index === undefined
      ? null
      : { nodes, run: running.run, index };
  }

  /** The shutdown has to write all changed buffers, and the promotion has to replay the whole log. */
  async flush(isPatient: () => boolean): Promise<void> {
    const [end] = await this.#programs.sql(
      ["checkpoint", "select pg_current_wal_flush_lsn()"],
      START_MS,
    );
    const query = `select count(*) from pg_stat_replication
      where sync_state = 'sync' and replay_lsn < '${end}'`;
    for (const began = performance.now(); performance.now() < began + REPLAY_MS;) {
      const [behind] = await this.#programs.sql([query]);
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

/** Pauses for a fifth of the time that a wait has lasted so far, within {@link LOOK_MS}. */
function pauseSince(began: number): Promise<void> {
  return pause(Math.min(LOOK_MS.max, LOOK_MS.min + (performance.now() - began) / 5));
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

/**
 * Redis and Valkey.
 *
 * They confirm a write before their followers have it. A client that cannot afford to lose a write
 * must use `WAIT`. Without a follower, the writer refuses writes (`min-replicas-to-write`) until a
 * majority has recorded that the follower is old.
 *
 * A follower replaces all its data with that of any writer that it reaches. So it has a writer's
 * address only from the moment its data has been judged until it loses that writer.
 *
 * @module
 */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import type { Millis } from "../../../base/time.ts";
import { pidFile, REDIS_DEFAULTS } from "../../../ha/mod.ts";
import { pathExists, readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import type { Marker } from "../../../storage/mod.ts";
import type { DatabaseAgent } from "../agent.ts";
import {
  type DatabaseServer,
  DOWN,
  type Following,
  type Instance,
  markedAt,
  PATIENCE_MS,
  runOf,
  UNMARKED,
} from "../server.ts";
import { findEnvironment } from "../unit/environment.ts";
import { type Accounts, deriveAccounts, formatCreation, hasAccount } from "./accounts.ts";
import { readConfig, type RedisConfig } from "./config.ts";
import { askOnce, isError, RedisError, textsOf } from "./connection.ts";
import { Followers, LAG_SECONDS } from "./followers.ts";
import { listRequirements } from "./inspection.ts";
import { positionOf, writeCommand } from "./marker.ts";
import { NOWHERE, Programs } from "./programs.ts";
import { LoginRefused, Session } from "./session.ts";
import { type SettingsView, SettingsWatch } from "./settings.ts";
import { ignoredSnapshot } from "./snapshot.ts";
import {
  cannotSave,
  type Fields,
  isDurable,
  isLinked,
  offsetIn,
  readInfo,
  readState,
  recallMarker,
  type State,
} from "./state.ts";

const START_MS: Millis = 300_000;
/** A single command, such as KEYS, can keep a healthy server from answering for this long. */
const SILENCE_MS: Millis = 60_000;
/** The limit for what can be tried again: a marker during CLIENT PAUSE, or a login at the writer. */
const ATTEMPT_MS: Millis = 2000;
/** Long enough for the files that have locked pentad out to reach the followers. */
const LOCKOUT_MS: Millis = 12_000;
/**
 * An impossibly high value for `min-replicas-to-write`, which makes the server refuse all writes.
 */
const NONE = 1000;
const SETTLE_MS: Millis = 10_000;
const LOOK_MS: Millis = 50;
const UNIT = "/etc/systemd/system/multi-user.target.wants/redis-server.service";
/** What the protocol adds to the words of a marker, with a SELECT before it. */
const FRAMING_BYTES_MAX = 56;

export interface RedisParts {
  /** Returns the node with this address; null if no member has it. */
  readonly nodeAt: (address: string) => string | null;
  readonly clusterKey: () => Uint8Array;
}

export class Redis implements DatabaseServer {
  readonly isSynchronous = false;
  readonly #agent: DatabaseAgent;
  readonly #accounts: () => Accounts;
  readonly #programs: Programs;
  readonly #session: Session;
  readonly #settings: SettingsWatch;
  readonly #followers: Followers;
  /**
   * The followers that the server needs in order to accept writes, with the server's run id and
   * replication offset when that list was set.
   */
  #waits:
    | { readonly nodes: readonly string[]; readonly run: string; readonly offset: number }
    | null = null;
  /** The size of the append-only file just after the last marker; null if a marker is due anyway. */
  #markedBytes: string | null = null;
  /** False from a promotion until the writer has been told to wait for its own followers. */
  #isOpen = false;
  #last: State | null = null;
  /** When the server began to refuse pentad's login; null if it accepts it. */
  #refusedAt: Millis | null = null;
  /** The directives with which a server is known to start. */
  #soundConfig = "";
  #areAccountsSaved = true;

  constructor(agent: DatabaseAgent, { nodeAt, clusterKey }: RedisParts) {
    const { id, log, action } = agent.parts;
    this.#agent = agent;
    this.#accounts = () => deriveAccounts(clusterKey(), id);
    this.#programs = new Programs(agent);
    const credentials = {
      accounts: this.#accounts,
      readConfig: () => this.#readConfig(),
      lastPassword: () => this.#settings.view?.live.get("requirepass") ?? "",
    };
    this.#session = new Session({ path: this.#programs.socket }, credentials);
    const isShared = Boolean(action.parameters.shared_config);
    this.#settings = new SettingsWatch(this.#session, { file: `${log}.changes`, isShared });
    this.#followers = new Followers(credentials, nodeAt);
  }

  async look(): Promise<Instance> {
    const state = await this.#state().catch(async (error) => {
      if (!await this.#isAlive()) return null;
      if (error instanceof LoginRefused) {
        this.#refusedAt ??= performance.now();
        await this.#saveAccounts(await this.#readConfig());
      }
      throw error;
    });
    this.#refusedAt = null;
    if (state === null) return DOWN;
    const { info, marker } = state;
    const [run = "", stream = ""] = [info.get("run_id"), info.get("master_replid")];
    const position = marker === null ? UNMARKED : positionOf(marker, stream, offsetIn(info));
    const seen = {
      ...DOWN,
      run,
      isDurable: isDurable(info),
      position: info.get("loading") === "1" ? null : position,
      savedIndex: marker?.index ?? 0,
      folder: isDurable(info) ? info.get("dir") ?? null : null,
      warning: cannotSave(info) ? "its server cannot save its data; see its log" : null,
    };
    // The role must be looked after even if a file is unreadable, which the inspection reports.
    const view = seen.position && await this.#observe(info).catch(() => null);
    if (info.get("role") !== "master") {
      this.#followers.close();
      const source = info.get("master_port") === NOWHERE[1]
        ? null
        : info.get("master_host") ?? null;
      return { ...seen, role: "follower", source, isFollowing: isLinked(info) };
    }
    const minimum = Number(info.get("min-replicas-to-write"));
    const waits = this.#waits?.run === run && this.#waits.nodes.length === minimum
      ? this.#waits
      : null;
    const answered = await this.#followers.poll(info, view);
    // Make sure that the server did not restart during these queries. Its followers would then
    // appear disconnected, although they still have all the data.
    const after = await readInfo(this.#session);
    if (after.get("run_id") !== run) throw new Error("The server was restarted");
    const followers = this.#followers.describe(state, {
      after,
      answered,
      offset: waits?.offset ?? Infinity,
    });
    const hasGrown = seen.isDurable && info.get("aof_current_size") !== this.#markedBytes;
    const isMarkDue = state.isMarkerLost || marker?.stream !== stream ||
      (hasGrown && waits !== null && this.#isOpen);
    // Followers are sent to the plain port.
    const connections = this.#followers.listReplicas(info).map(({ ip }) => ({
      address: ip,
      isEncrypted: false,
    }));
    const waitsFor = waits?.nodes ?? null;
    return { ...seen, role: "writer", isMarkDue, waitsFor, followers, connections };
  }

  /** A command without its argument is refused even during CLIENT PAUSE, and before any login. */
  async answers(): Promise<boolean> {
    if (await this.#isStuck()) return false;
    return await askOnce({ path: this.#programs.socket }, ["echo"], SILENCE_MS)
      // Its clients do not need the socket, which somebody may have deleted.
      .then(() => true, (error) => error instanceof Deno.errors.NotFound);
  }

  /**
   * True if the writer refuses all writes for want of a follower, and pentad cannot get in to change
   * that. Only a restart helps then.
   */
  async #isStuck(): Promise<boolean> {
    if (performance.now() - (this.#refusedAt ?? Infinity) < LOCKOUT_MS) return false;
    if (this.#last === null || !isDurable(this.#last.info)) return false;
    return await this.#followers.countLinked() < (this.#waits?.nodes.length ?? 0);
  }

  async inspect(role: "writer" | "follower"): Promise<readonly Requirement[]> {
    const collation = await findEnvironment(this.#agent)?.inspect(this.#agent) ?? [];
    if (role !== "writer") return collation;
    const config = await this.#readConfig();
    const { view } = this.#settings;
    if (view === null) throw new Error("Its settings cannot be read");
    const [reply] = await this.#session.ask([["module", "list"]]);
    const texts = isError(reply, "ERR unknown command") ? [] : textsOf(reply);
    return listRequirements({
      ...view,
      shared: this.#agent.parts.action.parameters.shared_config?.replace(/\/+$/, ""),
      modules: texts.filter((text, at) => text !== "" && texts[at - 1] === "path"),
      lacking: this.#followers.lacking,
      configFault: JSON.stringify(config.directives) === this.#soundConfig
        ? null
        : await this.#findConfigFault(config),
      areAccountsSaved: this.#areAccountsSaved,
    }).concat(collation);
  }

  async checkConfig(): Promise<void> {
    const why = await this.#findConfigFault(await this.#readConfig());
    if (why !== null) throw new Error(`Its server would not start: ${why}`);
  }

  async #findConfigFault(config: RedisConfig): Promise<string | null> {
    const why = await this.#programs.findConfigFault(config);
    this.#soundConfig = why === null ? JSON.stringify(config.directives) : "";
    return why;
  }

  async reload(): Promise<boolean> {
    return await this.#settings.applyEdits(await this.#observe(await readInfo(this.#session)));
  }

  close(): void {
    this.#session.close();
    this.#followers.close();
  }

  async fault(isFirst: boolean): Promise<string | null> {
    const { client_bin: client, config } = this.#programs.parameters;
    if (!await pathExists(client)) {
      return `there is no "${client}": install redis-server, or set client_bin`;
    }
    if (!await pathExists(config)) {
      return `there is no "${config}": specify the correct file with config=PATH`;
    }
    const { settings } = await this.#readConfig();
    // On pentad's writer, CONFIG REWRITE drops the one line and adds the other.
    if (!settings.has("replicaof") && settings.get("min-replicas-max-lag") !== `${LAG_SECONDS}`) {
      return `it would accept writes as soon as it starts: ` +
        `add "replicaof no-such-master 6379" to ${config}`;
    }
    if (config === REDIS_DEFAULTS.config && await pathExists(UNIT)) {
      return "systemd also starts it at boot: run systemctl disable --now redis-server";
    }
    const ignored = isFirst ? await ignoredSnapshot(settings) : null;
    if (ignored !== null) {
      return `with appendonly yes, it would start without the data in "${ignored}": start it ` +
        "without that line, and run CONFIG SET appendonly yes first";
    }
    const { role, isFollowing } = await this.look();
    if (isFirst || isFollowing) return null;
    if (role === "down") await this.prepare();
    const [keys = ""] = await this.#session.must([["dbsize"]]);
    return keys === "0"
      ? null
      : `it has its own data (${keys} keys), which it would lose as a follower: delete the ` +
        `keys, or make it a follower first`;
  }

  async prepare(): Promise<void> {
    if (!await this.#isAlive()) await this.#start();
    for (const end = performance.now() + START_MS;; await pause(LOOK_MS)) {
      // The server creates its socket after its PID file.
      const instance = await this.look().catch((error) => {
        if (error instanceof Deno.errors.NotFound) return null;
        if (error instanceof Deno.errors.ConnectionRefused) return null;
        throw error;
      });
      if (instance?.role === "down") await this.#explainExit();
      if (instance?.position && instance.source === null) return;
      if (instance?.position) await this.#session.must([["replicaof", ...NOWHERE]]);
      if (performance.now() > end) throw new Error("Its server does not finish loading its data");
    }
  }

  async #start(): Promise<void> {
    const config = await this.#readConfig();
    this.#settings.loaded = config.settings;
    await this.#programs.start(config, this.#accounts());
    for (const end = performance.now() + START_MS; !await this.#isAlive(); await pause(LOOK_MS)) {
      if (!await this.#agent.isServerStarted()) await this.#explainExit();
      if (performance.now() > end) throw new Error("Its server writes no PID file; see its log");
    }
    this.#soundConfig = JSON.stringify(config.directives);
  }

  async #explainExit(): Promise<never> {
    await this.checkConfig();
    throw new Error("Its server stops at once; see its log");
  }

  /** A follower takes no writes, so the marker of a new epoch is written after the promotion. */
  async mark(wanted: Marker): Promise<void> {
    const { info, marker, hasFunctions, isMarkerLost } = await this.#state();
    // Only the first writer is claimed while it runs as one.
    const isClaimed = info.get("role") !== "master" || (wanted.origin === null && this.#isOpen);
    if (isClaimed) await this.#preparePromotion(info);
    if (info.get("role") !== "master") return;
    const offset = offsetIn(info);
    const reached = marker === null ? 0 : marker.index + Math.max(0, offset - marker.offset);
    const position = markedAt(wanted, Math.max(wanted.index, reached) + 1);
    const stream = info.get("master_replid") ?? "";
    const write = writeCommand({ ...position, stream, offset }, hasFunctions);
    const isUrgent = isMarkerLost || marker?.epoch !== wanted.epoch;
    const [reply] = await this.#session.ask([write], isUrgent ? undefined : ATTEMPT_MS);
    // Only a marker that names the epoch is worth lifting the limits on writes for.
    const isForced = isUrgent && reply instanceof RedisError;
    const limits = { "min-replicas-to-write": "0", maxmemory: "0" };
    textsOf(isForced ? await this.#session.askWith(limits, write) : reply);
    const after = await readInfo(this.#session);
    // The stream also holds the marker itself; more than that means that clients have written.
    const isQuiet = offsetIn(after) - offset <= write.join().length + FRAMING_BYTES_MAX;
    this.#markedBytes = isQuiet ? after.get("aof_current_size") ?? null : null;
  }

  /** The agent needs a login and a free connection. */
  async #preparePromotion(info: Fields): Promise<void> {
    const session = this.#session;
    await session.useOwnAccount();
    const login = session.login.length === 0 ? [] : [["auth", ...session.login]];
    const commands = [...login, ["replicaof", "no", "one"], ["info", "replication"]];
    await this.#programs.savePromotion(commands.map((each) => session.rename(each)));
    const isFull = Number(info.get("connected_clients")) >= Number(info.get("maxclients"));
    await session.ask([
      ["client", "unpause"],
      ...isFull ? [["client", "kill", "type", "normal"]] : [],
    ]);
  }

  async follow(writer: string, { sinceMs }: Following): Promise<void> {
    if (!await this.#isAlive()) await this.prepare();
    const info = await readInfo(this.#session);
    const { port } = this.#programs.parameters;
    if (info.get("master_sync_in_progress") !== "1") await this.#chooseLogin(writer, Number(port));
    if (info.get("master_host") !== writer || info.get("master_port") !== port) {
      await this.#session.must([["replicaof", writer, port]]);
    } else if (sinceMs > PATIENCE_MS && info.get("master_sync_in_progress") !== "1") {
      throw new Error(`It receives nothing from ${writer}, port ${port}; see its log`);
    }
  }

  /** A writer that an earlier version runs has no account for its followers. */
  async #chooseLogin(hostname: string, port: number): Promise<void> {
    const { name, password } = this.#accounts().replication;
    const reply = await askOnce({ hostname, port }, ["auth", name, password], ATTEMPT_MS).catch(
      () => null,
    );
    if (reply === null) return;
    const { settings } = await this.#readConfig();
    const [user = "", secret = ""] = reply === "OK"
      ? [name, password]
      : [settings.get("masteruser"), settings.get("masterauth")];
    await this.#session.ask([["config", "set", "masteruser", user], [
      "config",
      "set",
      "masterauth",
      secret,
    ]]);
  }

  async waitFor(nodes: readonly string[]): Promise<void> {
    await this.#setMinimum(nodes.length);
    const info = await readInfo(this.#session);
    this.#waits = { nodes, run: info.get("run_id") ?? "", offset: offsetIn(info) };
    this.#isOpen = info.get("role") === "master";
    // Once restarted, the writer must still be able to show that a follower that left is behind.
    this.#markedBytes = null;
  }

  /** A hand-over kills a server that does not answer, so a script or a pause gets time to end. */
  async flush(isPatient: () => boolean): Promise<void> {
    while (isPatient() && await this.#isAlive()) {
      const error = await readInfo(this.#session).then(() => null, (error) => error);
      if (error === null || error instanceof LoginRefused) return;
      await pause(LOOK_MS);
    }
  }

  async settle(): Promise<readonly string[]> {
    await this.#setMinimum(NONE);
    const offset = offsetIn(await readInfo(this.#session));
    for (const end = performance.now() + SETTLE_MS;; await pause(LOOK_MS)) {
      const info = await readInfo(this.#session);
      const replicas = this.#followers.listReplicas(info)
        .filter(({ node }) => this.#waits?.nodes.includes(node) ?? true);
      const sent = replicas.filter(({ position }) => position >= offset).map(({ node }) => node);
      if (sent.length < replicas.length && performance.now() <= end) continue;
      await this.#observe(info).then((view) => this.#followers.carry(info, sent, view), () => {});
      return sent;
    }
  }

  /** Also disconnects the clients, so that they look for the new writer. */
  async demote(): Promise<void> {
    const [reply] = await this.#session.ask([
      ["replicaof", ...NOWHERE],
      ["client", "kill", "type", "normal"],
      ["client", "kill", "type", "pubsub"],
      ["client", "unpause"],
    ]);
    textsOf(reply);
  }

  async #setMinimum(count: number): Promise<void> {
    await this.#session.must([
      ["config", "set", "min-replicas-max-lag", String(LAG_SECONDS)],
      ["config", "set", "min-replicas-to-write", String(count)],
    ]);
  }

  async #state(): Promise<State & { readonly isMarkerLost: boolean }> {
    const state = await readState(this.#session);
    const marker = recallMarker(state, this.#last);
    this.#last = { ...state, marker };
    return { ...this.#last, isMarkerLost: marker !== state.marker };
  }

  /** Notes what has changed, and restores pentad's accounts. */
  async #observe(info: Fields): Promise<SettingsView> {
    const view = await this.#settings.observe(info, await this.#readConfig());
    const lost = Object.values(this.#accounts()).filter((each) => !hasAccount(view.live, each));
    await this.#session.ask(lost.map(formatCreation));
    // The writer's files would replace those of a follower.
    if (info.get("role") === "master" || !view.isShared) await this.#saveAccounts(view.config);
    return view;
  }

  async #saveAccounts(config: RedisConfig): Promise<void> {
    this.#areAccountsSaved = await this.#programs.saveAccounts(config, this.#accounts())
      .then(() => true, () => false);
  }

  #readConfig(): Promise<RedisConfig> {
    return readConfig(this.#programs.parameters.config, (path) => this.#programs.readText(path));
  }

  async #isAlive(): Promise<boolean> {
    const pid = await readSmallText(pidFile(this.#agent.parts.action, "redis")) ?? "";
    return await runOf(pid.trim(), "redis") !== null;
  }
}

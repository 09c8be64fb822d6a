/**
 * Redis and Valkey, with the agent `ocf:heartbeat:redis`.
 *
 * They confirm a write before their followers have it. A client that cannot afford to lose a write
 * must use `WAIT`. Without a follower, the writer refuses writes (`min-replicas-to-write`) until a
 * majority has recorded that the follower is old.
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
import { type DatabaseServer, DOWN, type Instance, isRunning } from "./server.ts";

const ASK = { limitMs: 5000, bytesMax: 256 * 1024 };
const START_MS: Millis = 120_000;
/** How long a follower may be silent before the writer refuses writes. */
const LAG_SECONDS = 3;
/**
 * An impossibly high value for `min-replicas-to-write`, which makes the server refuse all writes.
 */
const NONE = 1000;
const SETTLE_MS: Millis = 10_000;
/**
 * How long to wait for the OCF agent when it turns this instance into a follower. The agent blocks
 * until the initial sync is complete, and this instance could not become the writer during that
 * time. The sync continues without the agent.
 */
const FOLLOW_MS: Millis = 5000;
const LOOK_MS: Millis = 50;
/** The configuration file that Debian's systemd unit for Redis uses. */
const CONFIG = "/etc/redis/redis.conf";
const UNIT = "/etc/systemd/system/multi-user.target.wants/redis-server.service";
const CONFIG_BYTES_MAX = 1024 ** 2;

type Fields = ReadonlyMap<string, string>;

export class Redis implements DatabaseServer {
  readonly #agent: DatabaseAgent;
  /** Returns the node with this address; null if no member has it. */
  readonly #nodeAt: (address: string) => string | null;
  /**
   * The followers that the server needs in order to accept writes, with the server's run id and
   * replication offset when that list was set.
   */
  #waits:
    | { readonly nodes: readonly string[]; readonly run: string; readonly offset: number }
    | null = null;

  constructor(agent: DatabaseAgent, nodeAt: (address: string) => string | null) {
    this.#agent = agent;
    this.#nodeAt = nodeAt;
  }

  async look(): Promise<Instance> {
    const info = await this.#info().catch((error) => {
      if (!this.#isAlive()) return null;
      throw error;
    });
    if (info === null) return DOWN;
    const run = info.get("run_id") ?? "";
    const role = info.get("role") === "master" ? "writer" : "follower";
    const isDurable = await this.#isDurable();
    const isFollowing = info.get("master_link_status") === "up";
    if (role === "follower") return { ...DOWN, role, run, isDurable, isFollowing };
    const minimum = Number((await this.#config("min-replicas-to-write")).at(1));
    const waits = this.#waits?.run === run && this.#waits.nodes.length === minimum
      ? this.#waits
      : null;
    const followers = await this.#followers(info, waits?.offset ?? Infinity);
    // Make sure that the server did not restart during these queries. Its followers would then
    // appear disconnected, although they still have all the data.
    if ((await this.#info()).get("run_id") !== run) throw new Error("The server was restarted");
    return { role, run, isDurable, isFollowing, waitsFor: waits?.nodes ?? null, followers };
  }

  async #followers(info: Fields, offset: number): Promise<ReadonlyMap<string, Follower>> {
    const found = new Map<string, Follower>();
    for (const { ip, port, state, position } of replicasIn(info)) {
      const node = this.#nodeAt(ip);
      if (node === null || state !== "online") continue;
      // Ask the follower itself for its run id before trusting its position, because it may have
      // restarted since the writer listed it. Skip it if it does not respond or is no longer
      // connected.
      const identity = await this.#identityAt(ip, port).catch(() => null);
      if (identity !== null) found.set(node, { ...identity, isComplete: position >= offset });
    }
    return found;
  }

  async #identityAt(ip: string, port: string) {
    const at = ["-h", ip, "-p", port];
    const info = fieldsOf(await this.#ask([...at, "info"]));
    if (info.get("master_link_status") !== "up") return null;
    return { run: info.get("run_id") ?? "", isDurable: await this.#isDurable(at) };
  }

  async fault(isFirst: boolean): Promise<string | null> {
    const { action, places } = this.#agent.parts;
    const client = this.#client;
    if (!isThere(`${places.ocf}/resource.d/heartbeat/redis`)) {
      return "the agent is missing: install the package resource-agents";
    }
    if (!isThere(client)) return `there is no "${client}": install redis-server, or set client_bin`;
    const config = action.parameters.config ?? CONFIG;
    if (!isThere(config)) {
      return `there is no "${config}": specify the correct file with config=PATH`;
    }
    if (!/^\s*(replicaof|slaveof)\s+\S/mi.test(smallText(config, CONFIG_BYTES_MAX))) {
      return `it would accept writes as soon as it starts: ` +
        `add "replicaof no-such-master 6379" to ${config}`;
    }
    if (config === CONFIG && isThere(UNIT)) {
      return "systemd also starts it at boot: run systemctl disable --now redis-server";
    }
    const { role, isFollowing } = await this.look();
    if (isFirst || isFollowing) return null;
    if (role === "down") await this.prepare();
    const keys = Number((await this.#ask([...this.#socket, "dbsize"])).trim());
    return keys === 0
      ? null
      : `it has its own data (${keys} keys), which it would lose as a follower: delete the ` +
        `keys, or make it a follower first`;
  }

  async prepare(): Promise<void> {
    await this.#agent.must("start", START_MS);
  }

  async follow(writer: string): Promise<void> {
    const { role } = await this.look();
    if (role === "down") await this.prepare();
    if (await this.#followed() === writer) return;
    if (role === "writer") await this.#agent.run("demote", FOLLOW_MS, writer);
    else await this.#agent.notify(["post", "promote"], { limitMs: FOLLOW_MS, writer });
    const followed = await this.#followed();
    if (followed !== writer) throw new Error(`it follows "${followed}" instead of "${writer}"`);
  }

  /**
   * Returns the address that the instance is set to replicate from, whether or not it is connected.
   */
  async #followed(): Promise<string | undefined> {
    return (await this.#info()).get("master_host");
  }

  async waitFor(nodes: readonly string[]): Promise<void> {
    await this.#setMinimum(nodes.length);
    const info = await this.#info();
    const offset = Number(info.get("master_repl_offset"));
    this.#waits = { nodes, run: info.get("run_id") ?? "", offset };
  }

  async settle(): Promise<readonly string[]> {
    await this.#setMinimum(NONE);
    const offset = Number((await this.#info()).get("master_repl_offset"));
    for (const end = performance.now() + SETTLE_MS;; await pause(LOOK_MS)) {
      const replicas = replicasIn(await this.#info());
      const sent = replicas.filter(({ position }) => position >= offset);
      if (sent.length === replicas.length || performance.now() > end) {
        return sent.flatMap(({ ip }) => this.#nodeAt(ip) ?? []);
      }
    }
  }

  async #setMinimum(count: number): Promise<void> {
    const set = [...this.#socket, "config", "set"];
    await this.#ask([...set, "min-replicas-max-lag", String(LAG_SECONDS)]);
    await this.#ask([...set, "min-replicas-to-write", String(count)]);
  }

  async #isDurable(at: readonly string[] = this.#socket): Promise<boolean> {
    return (await this.#config("appendonly", at)).at(1) === "yes" &&
      (await this.#config("appendfsync", at)).at(1) === "always";
  }

  async #config(name: string, at: readonly string[] = this.#socket): Promise<readonly string[]> {
    return (await this.#ask([...at, "config", "get", name])).trim().split("\n");
  }

  async #info(): Promise<Fields> {
    return fieldsOf(await this.#ask([...this.#socket, "info"]));
  }

  get #client(): string {
    return this.#agent.parts.action.parameters.client_bin ?? "/usr/bin/redis-cli";
  }

  get #socket(): readonly string[] {
    const { rundir = "/var/run/redis", socket_name = "redis.sock" } =
      this.#agent.parts.action.parameters;
    return ["-s", `${rundir}/${socket_name}`];
  }

  async #ask(words: readonly string[]): Promise<string> {
    const env = { REDISCLI_AUTH: this.#password(), LC_ALL: "C" };
    const command = [this.#client, ...words];
    const { code, out, err } = await resultOf(command, { ...ASK, env });
    const isFailed = code !== 0 || /^(ERR|NOAUTH|WRONGPASS|NOPERM|LOADING)/.test(out);
    if (isFailed) throw new Error(`redis-cli: ${(err || out).trim().slice(0, 200)}`);
    return out.replaceAll("\r", "");
  }

  /** Reads the server's password from its configuration file, the same way as the OCF agent. */
  #password(): string {
    const { config = CONFIG } = this.#agent.parts.action.parameters;
    const text = isThere(config) ? smallText(config, CONFIG_BYTES_MAX) : "";
    return [...text.matchAll(/^\s*requirepass\s+"?([^\s"]*)"?\s*$/gm)].at(-1)?.[1] ?? "";
  }

  #isAlive(): boolean {
    const file = pidFile(this.#agent.parts.action, "redis");
    const pid = isThere(file) ? smallText(file).trim() : "";
    return isRunning(pid, "redis");
  }
}

function fieldsOf(text: string): Fields {
  return new Map(
    text.split("\n").filter((line) => line.includes(":"))
      .map((line) => [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 1).trim()]),
  );
}

/**
 * Parses the followers in the output of `INFO`, from lines such as
 * `slave0:ip=10.0.0.2,port=6379,state=online,offset=42,lag=0`.
 */
export function replicasIn(info: Fields) {
  return [...info].filter(([key]) => /^slave\d+$/.test(key)).map(([, text]) => {
    const of = new Map(text.split(",").map((each) => each.split("=") as [string, string]));
    return {
      ip: of.get("ip") ?? "",
      port: of.get("port") ?? "",
      state: of.get("state") ?? "",
      position: Number(of.get("offset")),
    };
  });
}

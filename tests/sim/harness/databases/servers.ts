/**
 * The servers of a synchronously replicated database, in virtual time. A client writes to every
 * server that accepts writes, whatever the cluster thinks of it, and each confirmation is checked.
 *
 * The servers need no daemon: they replicate and confirm while their hosts' daemons are frozen.
 *
 * @module
 */
import type { Position } from "../../../../mod/base/cluster/database_lineage.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { Follower } from "../../../../mod/storage/mod.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster } from "../../../../mod/sim/cluster.ts";
import { draw, type Range } from "../../../../mod/sim/options.ts";

export const DATABASE = "shop";
export type SimEngine = "postgresql" | "mariadb";

const WRITE_MS: Range = [10, 60];
/** How long a connection survives a cut. */
const TIMEOUT_MS: Millis = 3000;
/** The chance that a follower falls behind for one write, so that followers differ. */
const LAG = 0.2;

/** What a promotion begins. Epochs are compared by identity, because numbers can be used twice. */
interface Epoch {
  readonly epoch: number;
  readonly origin: number;
}

/** The transactions of an instance: those of each epoch up to the origin of the next. */
interface Data {
  readonly epochs: readonly Epoch[];
  readonly index: number;
}

/** A follower's connection, and the index that the follower has acknowledged on it. */
interface Connection {
  readonly writer: Server;
  acknowledged: number;
  heardAt: number;
}

/** True if `data` has every transaction of `part`. */
function covers(data: Data, part: Data): boolean {
  const last = part.epochs.at(-1);
  const at = last === undefined ? -1 : data.epochs.indexOf(last);
  return at >= 0 && part.index <= (data.epochs[at + 1]?.origin ?? data.index);
}

export class Server {
  readonly name: string;
  /** Index of the host. */
  readonly at: number;
  role: "writer" | "follower" | "down" = "down";
  /** True while its resource is paused. */
  isFrozen = false;
  data: Data;
  /** The nodes at which a follower looks for a writer by itself. */
  sources: readonly string[] = [];
  connection: Connection | null = null;
  /** The followers that must have a transaction before it is confirmed; null after a start. */
  waitsFor: readonly string[] | null = null;
  /** The index at which `waitsFor` was set. */
  waitsSince = 0;
  /** The index up to which this writer has answered its client. */
  answered = 0;
  /** Since when its client has been waiting; null if it is not. */
  blockedAt: number | null = null;
  /** The number of the epoch that a promotion would begin. */
  reserved = 0;
  /** True if this run of the server has received transactions from a writer. */
  hasFollowed = false;
  #runs = 0;

  constructor(name: string, at: number, data: Data) {
    this.name = name;
    this.at = at;
    this.data = data;
  }

  get run(): string {
    return `run-${this.#runs}`;
  }

  get position(): Position {
    const { epoch = 0, origin = 0 } = this.data.epochs.at(-1) ?? {};
    return { id: DATABASE, epoch, origin, index: this.data.index };
  }

  /** The earlier epochs, each with the index at which it ended. */
  get history(): readonly Omit<Position, "id">[] {
    const { epochs } = this.data;
    return epochs.slice(0, -1).map((each, at) => ({ ...each, index: epochs[at + 1]?.origin ?? 0 }));
  }

  /** A server always starts as a follower that connects to nobody. */
  start(): void {
    if (this.role !== "down") return;
    this.role = "follower";
    this.hasFollowed = false;
    this.#runs++;
  }

  stop(): void {
    this.role = "down";
    this.waitsFor = null;
    this.detach();
  }

  detach(): void {
    this.sources = [];
    this.connection = null;
  }

  waitFor(nodes: readonly string[]): void {
    this.waitsFor = nodes;
    this.waitsSince = this.data.index;
  }

  promote(): void {
    if (this.role !== "follower") return;
    const { epochs, index } = this.data;
    const epoch = Math.max(this.reserved, this.position.epoch + 1);
    this.detach();
    this.data = { epochs: [...epochs, { epoch, origin: index }], index };
    this.role = "writer";
    this.answered = index;
    this.blockedAt = null;
  }

  /** True if this instance can replay the log of `writer` without being rewound. */
  isBehind(writer: Server): boolean {
    return covers(writer.data, this.data);
  }
}

export class SimServers {
  readonly engine: SimEngine;
  readonly all: readonly Server[];
  /** The hosts whose server cannot send, although their daemon can. */
  readonly muted = new Set<number>();
  /** `overlaps`: writes to a replaced writer, at a time when its successor confirms. */
  readonly seen = { confirmed: 0, overlaps: 0 };
  longestWaitMs: Millis = 0;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #prng: Prng;
  /** The newest confirmed transaction, and who confirmed it. */
  #confirmed: { readonly data: Data; readonly by: Server } | null = null;
  /** The epochs in which something was confirmed, in the order in which that first happened. */
  readonly #confirming: (Epoch | undefined)[] = [];

  constructor(
    cluster: SimCluster,
    { engine, count, checks }: { engine: SimEngine; count: number; checks: Checks },
  ) {
    const first = { epochs: [{ epoch: 1, origin: 0 }], index: 0 };
    this.engine = engine;
    this.all = cluster.nodes.slice(0, count).map(({ name }, at) => new Server(name, at, first));
    this.#cluster = cluster;
    this.#checks = checks;
    this.#prng = cluster.world.prng("database servers");
    this.#repeat();
  }

  get writers(): readonly Server[] {
    return this.all.filter(({ role }) => role === "writer");
  }

  /** Called when an administrator gives up what was confirmed so far. */
  acceptLoss(): void {
    this.#confirmed = null;
  }

  canTalk(one: Server, other: Server): boolean {
    return this.#canSend(one, other) && this.#canSend(other, one);
  }

  /** The followers that are connected to `writer`, as it reports them. */
  followersOf(writer: Server): ReadonlyMap<string, Follower> {
    const followers = new Map<string, Follower>();
    for (const { name, connection } of this.all) {
      if (connection?.writer !== writer) continue;
      const index = connection.acknowledged;
      const isComplete = writer.waitsFor?.includes(name) === true && index >= writer.waitsSince;
      followers.set(name, { run: "", isDurable: true, isComplete, index });
    }
    return followers;
  }

  #canSend(from: Server, to: Server): boolean {
    const { network } = this.#cluster.site;
    if (from.isFrozen || to.isFrozen) return false;
    return !this.muted.has(from.at) && !network.path(from.at, to.at, 0).cut;
  }

  #repeat(): void {
    const { world } = this.#cluster;
    world.after(draw(this.#prng, WRITE_MS) * world.options.pollScale, () => {
      const writers = this.writers.filter(({ isFrozen }) => !isFrozen);
      for (const writer of writers) writer.data = { ...writer.data, index: writer.data.index + 1 };
      for (const server of this.all) if (server.role === "follower") this.#replicate(server);
      for (const writer of writers) this.#confirm(writer);
      this.#repeat();
    });
  }

  #replicate(follower: Server): void {
    const connection = follower.connection ??= this.#connect(follower);
    if (connection === null) return;
    const { writer, heardAt } = connection;
    const { now, options } = this.#cluster.world;
    const isOver = writer.role !== "writer" || !follower.isBehind(writer);
    if (isOver || now - heardAt > TIMEOUT_MS) return void (follower.connection = null);
    if (this.#prng.chance(LAG / options.pollScale) || !this.#canSend(writer, follower)) return;
    follower.data = writer.data;
    follower.hasFollowed = true;
    if (!this.#canSend(follower, writer)) return;
    connection.acknowledged = follower.data.index;
    connection.heardAt = now;
  }

  /** A follower takes any server that accepts writes for the writer, if it can replay its log. */
  #connect(follower: Server): Connection | null {
    const writer = this.#prng.pick(
      this.writers.filter((each) =>
        follower.sources.includes(each.name) && this.canTalk(follower, each)
      ),
    );
    if (writer === undefined || !follower.isBehind(writer)) return null;
    return { writer, acknowledged: -1, heardAt: this.#cluster.world.now };
  }

  #confirm(writer: Server): void {
    const epoch = writer.data.epochs.at(-1);
    const isReplaced = this.#confirming.slice(0, -1).includes(epoch);
    if (isReplaced) this.seen.overlaps++;
    const followers = this.followersOf(writer);
    const acknowledged = (writer.waitsFor ?? []).map((node) => followers.get(node)?.index ?? -1);
    const index = Math.min(writer.data.index, ...acknowledged);
    const { now } = this.#cluster.world;
    this.longestWaitMs = Math.max(this.longestWaitMs, now - (writer.blockedAt ??= now));
    if (index <= writer.answered) return;
    writer.blockedAt = null;
    this.seen.confirmed += index - writer.answered;
    writer.answered = index;
    const { data: earlier, by } = this.#confirmed ?? {};
    if (isReplaced) {
      this.#checks.fail("never two confirming writers", `${writer.name} and ${by?.name}`);
    } else if (earlier !== undefined && !covers(writer.data, earlier)) {
      const what = `${writer.name} lacks what ${by?.name} confirmed`;
      this.#checks.fail("nothing confirmed is lost", what);
    }
    if (!this.#confirming.includes(epoch)) this.#confirming.push(epoch);
    this.#confirmed = { data: { ...writer.data, index }, by: writer };
  }
}

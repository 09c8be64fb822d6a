/** Connects a database's servers to their hosts: the programs, and each daemon that starts. @module */
import { FROZEN_HOW } from "../../../../mod/sim/plant.ts";
import {
  DATABASE_COMMAND,
  databaseResource,
  type ReplicatedDatabase,
} from "../../../../mod/base/cluster/replicated_database.ts";
import {
  DATABASE_ANSWERS,
  DATABASE_EVENTS,
  DATABASE_MONITOR,
  type DatabaseEvent,
} from "../../../../mod/ha/mod.ts";
import type { Fact, MemberState } from "../../../../mod/streams.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import { draw, type Range } from "../../../../mod/sim/options.ts";
import type { Program } from "../../../../mod/sim/plant.ts";
import { DatabaseDaemon, type Question } from "./database_daemon.ts";
import { DATABASE, type Server, type SimServers } from "./servers.ts";

const ID = databaseResource(DATABASE);
const PROMOTE_MS: Range = [5, 200];

/** A host that has an instance. */
interface Place {
  readonly server: Server;
  readonly questions: Set<Question>;
  /** The newest daemon, the number of its incarnation, and what it knows of the other nodes. */
  life: {
    readonly number: number;
    readonly daemon: DatabaseDaemon;
    readonly states: Map<string, MemberState>;
  } | null;
}

export class DatabaseInstances {
  /** The class for hosts that have another version installed. */
  otherBuild = DatabaseDaemon;
  /** Called when the driver on a host makes a request. */
  onQuestion: (host: number, event: DatabaseEvent) => void = () => {};
  readonly #cluster: SimCluster;
  readonly #servers: SimServers;
  readonly #say: (line: string) => void;
  readonly #places: readonly Place[];

  constructor(cluster: SimCluster, servers: SimServers, say: (line: string) => void) {
    this.#cluster = cluster;
    this.#servers = servers;
    this.#say = say;
    this.#places = this.#servers.all.map((server) => ({
      server,
      questions: new Set(),
      life: null,
    }));
    for (const place of this.#places) this.#install(place);
    this.#cluster.site.plant.onChange((id, host, runs, how) => {
      const server = this.#places[host]?.server;
      if (id === ID && server !== undefined) server.isFrozen = how === FROZEN_HOW;
      if (how === FROZEN_HOW) return;
      if (id === ID && !runs && (how !== "undone" || server?.role === "writer")) server?.stop();
    });
  }

  /** Returns the part of the node's running daemon that manages the instance. */
  find(node: SimNode): DatabaseDaemon | undefined {
    return this.#lifeOf(node)?.daemon;
  }

  /** Returns the newest record that any daemon has seen. */
  record(): ReplicatedDatabase | null {
    const known = this.#places.flatMap(({ life }) => life?.daemon.read() ?? []);
    return known.toSorted((a, b) => b.version - a.version)[0]?.database ?? null;
  }

  onLife(node: SimNode): void {
    if (node.host.powered) return;
    const place = this.#places[node.host.index];
    place?.server.stop();
    place?.questions.clear();
  }

  onFact(node: SimNode, fact: Fact): void {
    const life = this.#lifeOf(node);
    life?.daemon.onFact(fact);
    if (fact.fact !== "heartbeat.member") return;
    const other = this.#cluster.nodes.find(({ id }) => id === fact.health.node);
    life?.states.set(other?.name ?? "", fact.health.state);
  }

  /** Gives a host the programs that the database's driver runs. */
  #install({ server, questions }: Place): void {
    const { world } = this.#cluster;
    const { processes } = this.#cluster.node(server.at).host;
    const prng = world.prng(`agent ${server.name}`);
    const ask: Program = ([word], answer) => {
      if (word === DATABASE_MONITOR) {
        const { yes, no } = DATABASE_ANSWERS;
        world.after(draw(prng, PROMOTE_MS), () => answer(server.role === "writer" ? yes : no));
        return () => {};
      }
      const event = DATABASE_EVENTS.find((each) => each === word) ?? "find";
      const question = { id: `${event} ${world.now}`, event, answer };
      questions.add(question);
      // The simulated daemon of another version finds the request at its next tick.
      const daemon = this.find(this.#cluster.node(server.at));
      if (daemon instanceof DatabaseDaemon) daemon.wake();
      this.onQuestion(server.at, event);
      return () => questions.delete(question);
    };
    const agent: Program = (_words, done) => {
      const proc = processes.get(ID);
      world.after(draw(prng, PROMOTE_MS), () => {
        if (proc !== null && processes.get(ID) === proc) server.promote();
        done(server.role === "writer" ? 0 : 1);
      });
      return () => {};
    };
    processes.programs.set(DATABASE_COMMAND, ask).set("sh", agent);
  }

  #lifeOf(node: SimNode): Place["life"] {
    const { world } = this.#cluster;
    const { runtime, host, name } = node;
    const place = this.#places[host.index];
    if (place === undefined || runtime === null || host.daemon === null) return null;
    if (place.life?.number === host.lives) return place.life;
    const states = new Map<string, MemberState>();
    const daemon = new (node.build === null ? DatabaseDaemon : this.otherBuild)({
      world,
      node,
      runtime,
      incarnation: host.daemon,
      prng: world.prng(`database ${name} ${host.lives}`),
      say: (text) => this.#say(`${name} database ${text}`),
      servers: this.#servers,
      server: place.server,
      questions: place.questions,
      isReleased: host.isReleased,
      isAlive: (other) => states.get(other) !== "down",
    });
    return place.life = { number: host.lives, daemon, states };
  }
}

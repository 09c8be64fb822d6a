/**
 * Carries a keeper's calls out on a simulated server. Each takes time, and a program that has been
 * started ends only with its host, whatever happens to the daemon.
 *
 * @module
 */
import {
  DOWN,
  type Following,
  type Instance,
  type KeptServer,
  type Marker,
  perform,
} from "../../../../mod/storage/mod.ts";
import type { DaemonParts } from "../host/record_requests.ts";
import { draw, type Range } from "../../../../mod/sim/options.ts";
import type { Server, SimServers } from "./servers.ts";
import { type Pending, wait, type Work } from "../../../../mod/storage/databases/keeper/work.ts";

const COMMAND_MS: Range = [2, 40];
const QUERY_MS: Range = [0.5, 3];

export interface ServerDriverParts extends DaemonParts {
  readonly servers: SimServers;
  readonly server: Server;
}

export class ServerDriver implements KeptServer {
  readonly isSynchronous = true;
  readonly canWaitAhead: boolean;
  readonly #parts: ServerDriverParts;
  readonly #isPostgreSql: boolean;

  constructor(parts: ServerDriverParts) {
    this.#parts = parts;
    this.#isPostgreSql = parts.servers.engine === "postgresql";
    this.canWaitAhead = this.#isPostgreSql;
  }

  look(): Pending<Instance> {
    return this.#run(QUERY_MS, (server) => {
      const { role, run, position, waitsFor, connection, sources } = server;
      return role === "down" ? DOWN : {
        ...DOWN,
        role,
        run,
        position,
        history: this.#isPostgreSql ? server.history : [],
        savedIndex: position.origin,
        isFollowing: connection !== null,
        // A follower of PostgreSQL does not tell whom it follows.
        source: this.#isPostgreSql ? null : sources[0] ?? null,
        waitsFor,
        followers: this.#parts.servers.followersOf(server),
      };
    });
  }

  fault(): Pending<null> {
    return this.#run(QUERY_MS, () => null);
  }

  /** A follower of PostgreSQL stays attached until its promotion. */
  prepare(): Pending {
    return this.#run(COMMAND_MS, (server) => {
      server.start();
      if (!this.#isPostgreSql) server.detach();
    });
  }

  mark({ epoch }: Marker): Pending {
    return this.#run(QUERY_MS, (server) => void (server.reserved = epoch));
  }

  follow(writer: string, how: Following): Pending {
    return perform(this.#follow(writer, how));
  }

  waitFor(nodes: readonly string[]): Pending {
    return this.#run(COMMAND_MS, (server) => server.waitFor(nodes));
  }

  settle(): Pending<readonly string[]> {
    return this.#run(COMMAND_MS, (server) => {
      const followers = [...this.#parts.servers.followersOf(server)];
      return followers.filter(([, { isComplete }]) => isComplete).map(([node]) => node);
    });
  }

  demote(): Pending {
    return this.#run(COMMAND_MS, (server) => server.stop());
  }

  *#follow(node: string, how: Following): Work {
    const { server, servers } = this.#parts;
    const writer = servers.writers.find(({ name }) => name === node);
    if (!writer || !servers.canTalk(server, writer)) throw new Error("It cannot reach the writer");

    if (!server.isBehind(writer)) {
      const { data } = writer;
      yield* wait(how.willOverwrite());
      yield* wait(this.#run(COMMAND_MS, () => server.data = data));
    }

    yield* wait(this.#run(COMMAND_MS, () => {
      server.start();
      server.sources = this.#isPostgreSql ? servers.all.map(({ name }) => name) : [node];
    }));
  }

  #run<Result>(duration: Range, effect: (server: Server) => Result): Pending<Result> {
    const { world, prng, server, incarnation, node: { host } } = this.#parts;
    const boot = host.hostBoot;
    return {
      then: (resolve) =>
        world.after(draw(prng, duration), () => {
          if (!host.powered || host.hostBoot !== boot) return;
          const result = effect(server);
          incarnation.deliver(() => resolve(result));
        }),
    };
  }
}

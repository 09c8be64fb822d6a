/** Writes to the configuration of served machines, for as long as an upgrade takes. @module */
import { pause } from "../support/local_cluster.ts";
import { promised } from "../support/promised.ts";
import type { ServedMachines } from "./served_world.ts";

/** Clients that write one new file after another, through any node that accepts it. */
export class Load {
  /** The acknowledged writes. */
  readonly done = new Map<string, string>();
  readonly #machines: ServedMachines;
  readonly #nodes: number;
  readonly #running: Promise<void>[];
  #stopped = false;

  /** The first `nodes` machines are the members. */
  constructor(machines: ServedMachines, { nodes, clients }: { nodes: number; clients: number }) {
    this.#machines = machines;
    this.#nodes = nodes;
    this.#running = Array.from({ length: clients }, (_, client) => this.#write(client));
  }

  /** Waits for `count` more acknowledged writes. */
  async more(count: number): Promise<void> {
    for (const wanted = this.done.size + count; this.done.size < wanted;) await pause(20);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
  }

  /** Checks that each member has each acknowledged write. */
  async expectAllStored(): Promise<void> {
    for (let at = 0; at < this.#nodes; at++) {
      for (const [path, body] of this.done) {
        const found = await this.#machines.api(at, "GET", `/v1/config/${path}`);
        promised(found?.text === body, `${path}, which was acknowledged, is on machine ${at}`);
      }
    }
  }

  async #write(client: number): Promise<void> {
    for (let at = 0; !this.#stopped; at++) {
      const [path, body] = [`load/c${client}-${at}`, `${client} ${at}`];
      const headers = { "If-None-Match": "*" };
      const answer = await this.#machines.api(
        (client + at) % this.#nodes,
        "PUT",
        `/v1/config/${path}`,
        {
          body,
          headers,
        },
      );
      if (answer?.status === 201) this.done.set(path, body);
      else await pause(20);
    }
  }
}

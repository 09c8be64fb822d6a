/** Limits the console's connections, so that strangers cannot keep a login out. @module */
import { networkOf } from "./attempts.ts";

export const CONNECTIONS_MAX = 512;
/** How many of them may not have shown a valid token yet. */
export const STRANGERS_MAX = 128;

export interface Connection {
  readonly address: string;
  close(): void;
}

export class Connections {
  /** The strangers, oldest first, each with its network. */
  readonly #strangers = new Map<Connection, string>();
  readonly #trusted = new Set<Connection>();

  /** If there is no room, closes the oldest stranger from the network that has the most. */
  add(connection: Connection): void {
    this.#strangers.set(connection, networkOf(connection.address));
    const { size } = this.#strangers;
    if (size <= STRANGERS_MAX && size + this.#trusted.size <= CONNECTIONS_MAX) return;
    const [[oldest] = []] = [...Map.groupBy(this.#strangers, ([, network]) => network).values()]
      .reduce((most, each) => each.length > most.length ? each : most);
    if (oldest === undefined) return;
    this.remove(oldest);
    oldest.close();
  }

  trust(connection: Connection): void {
    if (this.#strangers.delete(connection)) this.#trusted.add(connection);
  }

  remove(connection: Connection): void {
    this.#strangers.delete(connection);
    this.#trusted.delete(connection);
  }

  closeAll(): void {
    for (const connection of [...this.#strangers.keys(), ...this.#trusted]) connection.close();
  }
}

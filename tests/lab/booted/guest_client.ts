/**
 * Makes the guest count, over its serial line on whichever host runs it. That line does not pass the
 * network under test, so only a guest that is frozen, blocked or gone is silent.
 *
 * @module
 */
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import type { Answer } from "../../../scripts/bench/outage/answers.ts";
import { GUEST_SOCKET } from "./services.ts";
import { type BootedSite, NODE_NAMES, type NodeName } from "./site.ts";

const EVERY_MS = 500;
/** The firmware may discard a request that arrives while the guest boots. */
const REPEAT_MS = 5000;

export class GuestClient {
  readonly answers: Answer[] = [];
  readonly #site: BootedSite;
  readonly #connections = new Set<Deno.Conn>();
  #isRunning = false;

  constructor(site: BootedSite) {
    this.#site = site;
  }

  start(): void {
    this.#isRunning = true;
    for (const name of NODE_NAMES) this.#keepAsking(name);
  }

  stop(): void {
    this.#isRunning = false;
    for (const connection of this.#connections) connection.close();
    this.#connections.clear();
  }

  async #keepAsking(name: NodeName): Promise<void> {
    const host = this.#site.host(name);
    let path = "";
    for (; this.#isRunning; await pause(EVERY_MS)) {
      if (host.pid() === null) continue;
      const connection = await Deno.connect({ transport: "unix", path }).catch(() => null);
      if (connection === null) path = await host.forward(GUEST_SOCKET).catch(() => "");
      else await this.#converse(name, connection);
    }
  }

  async #converse(source: NodeName, connection: Deno.Conn): Promise<void> {
    const request = () => connection.write(new Uint8Array(1)).catch(() => {});
    let sentAt = Date.now();
    let pending: number[] = [];
    let dueAt = 0;
    const timer = setInterval(() => {
      if (Date.now() < dueAt) return;
      if (dueAt === 0) sentAt = Date.now();
      dueAt = Date.now() + REPEAT_MS;
      request();
    }, EVERY_MS);

    this.#connections.add(connection);
    try {
      for await (const bytes of connection.readable) {
        if (!this.#isRunning) break;
        for (pending.push(...bytes); pending.length >= 2; pending = pending.slice(2)) {
          const [low = 0, high = 0] = pending;
          this.answers.push({ source, sentAt, at: Date.now(), written: low + 256 * high });
          dueAt = 0;
        }
      }
    } catch {
      // The host has gone, or this client was stopped.
    } finally {
      clearInterval(timer);
      this.#connections.delete(connection);
    }
  }
}

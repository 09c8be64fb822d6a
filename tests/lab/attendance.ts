/**
 * Watches the nodes of a lab while they reboot one by one: a running node must have quorum at every
 * check, except between its boot and the moment when it is a member again.
 *
 * @module
 */
import assert from "node:assert/strict";
import { pause } from "../support/local_cluster.ts";
import type { LabNode } from "./lab_node.ts";

const LOOK_MS = 250;

/** See the module's documentation. The caller must stop it. */
export class Attendance {
  readonly #nodes: readonly LabNode[];
  readonly #away = new Set<LabNode>();
  readonly #faults: string[] = [];
  readonly #looks = new Map<string, number>();
  readonly #watching: Promise<unknown>;
  #ended = false;

  constructor(nodes: readonly LabNode[]) {
    this.#nodes = nodes;
    this.#watching = Promise.all(nodes.map((node) => this.#watch(node)));
  }

  /** Waits until a node's host has shut itself down, and powers it on, as its firmware would. */
  async comesBack(at: number, seconds: number, signal?: AbortSignal): Promise<void> {
    const node = this.#nodes[at];
    assert.ok(node !== undefined);
    await node.host.gone(seconds, signal);
    this.#away.add(node);
    console.log(`${node.name} went off`);
    await node.boot();
    await node.until("it is there again", ({ quorate }) => quorate, 120);
    this.#away.delete(node);
    console.log(`${node.name} is back`);
  }

  async end(): Promise<void> {
    this.#ended = true;
    await this.#watching;
  }

  assertQuorate(): void {
    assert.equal(this.#faults.join("\n"), "");
    for (const { name } of this.#nodes) {
      assert.ok((this.#looks.get(name) ?? 0) > 0, `${name} was looked at`);
    }
  }

  async #watch(node: LabNode): Promise<void> {
    while (!this.#ended) {
      await pause(LOOK_MS);
      if (this.#away.has(node)) continue;
      const status = await node.status();
      // A node that did not answer is probably shutting down: the other nodes show whether they
      // miss its vote.
      if (status === null || this.#away.has(node)) continue;
      if (status.cluster === null) this.#faults.push(`${node.name} calls itself a stranger`);
      // The host is shutting down, and the daemon has already stopped its node.
      if (status.node?.boot === "") continue;
      this.#looks.set(node.name, (this.#looks.get(node.name) ?? 0) + 1);
      if (status.quorate) continue;
      const others = status.nodes.map(({ name, state }) => `${name} ${state}`).join(", ");
      this.#faults.push(`${node.name} was not quorate at ${new Date().toISOString()}: ${others}`);
    }
  }
}

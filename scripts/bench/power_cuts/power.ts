/** Cuts and restores the power of nodes, and notices hosts that go off without a cut. @module */
import type { LabNode } from "../../../tests/lab/lab_node.ts";
import { must } from "../../lab/shell.ts";

export class Power {
  /** The process of each host that should be on. */
  readonly #pids = new Map<LabNode, number | null>();
  readonly #signal: AbortSignal;
  #endedSeconds = 0;
  #bootedAt = performance.now();

  /** No host is switched on after `signal`, because it would outlive its lab. */
  constructor(nodes: readonly LabNode[], signal: AbortSignal) {
    for (const node of nodes) this.#pids.set(node, node.host.pid());
    this.#signal = signal;
  }

  /** The processor time that hosts had used when their power was cut, in seconds. */
  get endedSeconds(): number {
    return this.#endedSeconds;
  }

  /** The time since a host last booted. */
  get steadyMs(): number {
    return performance.now() - this.#bootedAt;
  }

  /** Cuts the power; returns the time of the cut, as `performance.now()`. */
  async cut(node: LabNode): Promise<number> {
    this.#pids.delete(node);
    this.#endedSeconds += node.host.workSeconds();
    const at = performance.now();
    await node.host.cut();
    return at;
  }

  /** Powers a host on, unless its board has done so already; resolves when it has booted. */
  async restore(node: LabNode): Promise<void> {
    if (node.host.watchdogFired()) await node.host.cut();
    this.#signal.throwIfAborted();
    node.hangUp();
    await must(node.host.switch, "on");
    await node.host.ready();
    this.#pids.set(node, node.host.pid());
    this.#bootedAt = performance.now();
  }

  /** Returns the nodes that a watchdog or a board has reset; they may be off, or booting again. */
  reset(): LabNode[] {
    return [...this.#pids].filter(([{ host }, pid]) =>
      pid === null || host.pid() !== pid || host.watchdogFired()
    )
      .map(([node]) => node);
  }
}

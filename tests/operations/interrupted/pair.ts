/**
 * Two daemons' APIs and runners over one tree, either of which can die between two transactions.
 * The manager and the nodes' workers are played by callbacks; `tests/daemon/operations` has the
 * real ones.
 */
import { createApp } from "../../../mod/api/app.ts";
import { OperationRunner } from "../../../mod/api/operations/runner.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import type { HostCommand } from "../../../mod/operations/protect/host_calls.ts";
import type { Operation } from "../../../mod/streams.ts";
import { FakeNode } from "../../api/fakes/fake_node.ts";
import { findUndeclared } from "../../base/stored/declared.ts";
import { obeyCommands, restart, setNode } from "./manager.ts";

export type Name = "nodeA" | "nodeB";

export interface Daemon {
  readonly runner: OperationRunner;
  request(method: string, path: string, body?: unknown, headers?: HeadersInit): Promise<Response>;
}

export class Pair {
  /** The tree and the status that both daemons see. */
  readonly node: FakeNode = new FakeNode();
  /** What the rest of the cluster does; called after each transaction, and while a test waits. */
  react: (node: FakeNode) => void = () => {};
  /** Called after each transaction of a daemon, before it learns the outcome. */
  onCommitted: (by: Name) => void = () => {};
  readonly #stops = { nodeA: new AbortController(), nodeB: new AbortController() };
  nodeA: Daemon = this.#daemon("nodeA");
  nodeB: Daemon = this.#daemon("nodeB");

  kill(name: Name): void {
    this.#stops[name].abort();
    setNode(this.node, name, { state: "down" });
  }

  /** Boots a dead node again, after the survivor has had the chance to claim its operations. */
  async reviveOnceMissed(): Promise<void> {
    const dead = (["nodeA", "nodeB"] as const).find((name) => this.#stops[name].signal.aborted);
    if (dead === undefined) return;
    const { runner } = this[dead === "nodeA" ? "nodeB" : "nodeA"];
    runner.wake();
    await runner.look();
    this.#stops[dead] = new AbortController();
    this[dead] = this.#daemon(dead);
    restart(this.node, dead);
    setNode(this.node, dead, { state: "online" });
  }

  /** Gives the manager, the workers and both runners their turns until `isDone`. */
  async until(isDone: () => boolean | Promise<boolean>): Promise<void> {
    for (const end = performance.now() + 60_000; !await isDone();) {
      if (performance.now() > end) throw new Error("The operation does not end");
      this.#turn();
      // The fake's version of the configuration never changes.
      for (const { runner } of [this.nodeA, this.nodeB]) runner.wake();
      await Promise.all([this.nodeA.runner.look(), this.nodeB.runner.look()]);
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
    this.#turn();
  }

  [Symbol.dispose](): void {
    for (const stop of Object.values(this.#stops)) stop.abort();
  }

  #turn(): void {
    obeyCommands(this.node);
    this.react(this.node);
  }

  #daemon(name: Name): Daemon {
    const { signal: stopping } = this.#stops[name];
    const overrides: Partial<FakeNode> = {
      overview: () => {
        const { document } = this.node;
        const nodes = document.nodes.map((each) => ({ ...each, self: each.name === name }));
        const { id = 0, boot = null } = nodes.find(({ self }) => self) ?? {};
        return { ...document, nodes, node: { name, id, boot: boot ?? "" } };
      },
      stamp: () => ({ ...this.node.stamp(), node: name }),
      lookAtHost: (script) => this.node.lookAtHost(onHost(name, script)),
      askInspector: (question) =>
        this.node.askInspector(Object.assign({ env: { HOSTNAME: name } }, question)),
      runOnHost: (job) =>
        stopping.aborted
          ? Promise.reject(new ProblemError("node.stopped", "the daemon is dead"))
          : this.node.runOnHost(onHost(name, job)),
      change: async (ask) => {
        if (stopping.aborted) throw new ProblemError("node.stopped", "the daemon is dead");
        reportUndeclared(ask.operations);
        const outcome = await this.node.change(ask);
        if (outcome.ok) this.onCommitted(name);
        return outcome;
      },
    };
    const node = new Proxy(this.node, {
      get(target, key) {
        const value = Reflect.get(overrides, key) ?? Reflect.get(target, key);
        return typeof value === "function" ? value.bind(target) : value;
      },
    });
    const runner = new OperationRunner(node, stopping);
    const app = createApp(node, { runner, stopping });
    return {
      runner,
      request: async (method, path, body, headers = {}) =>
        await app.request(path, {
          method,
          headers,
          ...(body !== undefined && { body: JSON.stringify(body) }),
        }),
    };
  }
}

/** Fails the test without throwing, because an operation would catch the error and try again. */
function reportUndeclared(operations: readonly Operation[]): void {
  const created = operations.filter(({ op }) => op === "create").map(({ path }) => path);
  for (const fault of findUndeclared("tree", created)) reportError(new Error(fault));
}

/** Tells a fake host which of the two it is. */
function onHost<Given extends HostCommand>(name: Name, script: Given): Given {
  return { ...script, env: { ...script.env, HOSTNAME: name } };
}

export { setNode };

/** A simulated cluster with one service, whose nodes may run an older version. @module */
import assert from "node:assert/strict";
import { PADDING_FILE, toPadding } from "../../../mod/base/padding.ts";
import { type NodeId, resourceId } from "../../../mod/base/id.ts";
import { PROTECTED_FILE } from "../../../mod/base/tree_paths.ts";
import type { Instant, Millis } from "../../../mod/base/time.ts";
import type { ProfileName } from "../../../mod/base/timing.ts";
import { NodeCore, type NodeOptions } from "../../../mod/node/mod.ts";
import { Admin } from "../../../mod/sim/admin.ts";
import { Checks, SimCluster, type SimNode } from "../harness/mod.ts";

export const WEB = resourceId("exec:web");
/** Defined by hand, on the same node. */
export const MANUAL = resourceId("exec:manual");
const STEP_MS = 50;
const LIMIT_MS = 240_000;
/** Longer than any test. */
export const FOR_GOOD_MS = 1_000_000;

export const SHAPES = {
  "three nodes": { nodes: 3, witness: false },
  "a pair with a disk": { nodes: 2, witness: true },
  "a pair with a remote witness": { nodes: 2, witness: true, home: true, disks: 1 },
  "five nodes": { nodes: 5, witness: false },
} as const;
export type Shape = typeof SHAPES[keyof typeof SHAPES];

export class Site {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  /** The nodes whose next daemon is of a version that does not know the setting. */
  readonly older = new Set<NodeId>();
  /** The last takeover, from when the manager saw a sign of life: a pulse on a disk is read late. */
  loggedMs: Millis = Infinity;
  /** The hosts on which every new daemon hangs at once. */
  readonly #stuck = new Set<SimNode>();
  readonly #admin: Admin;

  constructor(seed: number, shape: Shape, profile: ProfileName = "standard") {
    this.cluster = new SimCluster(seed, {
      shape: { ...shape, profile },
      options: { watchdogPetsOnClose: true, processStartFails: 0 },
      makeCore: (options, now) => this.#coreOf(options, now),
      events: {
        onFact: (node, fact) => {
          this.checks.onFact(node, fact);
          if (fact.fact === "ha.takeover" && fact.id === WEB) {
            this.loggedMs = Object.values(fact.phases).reduce((sum, ms) => sum + ms);
          }
        },
        onSaying: () => {},
        onLife: (node, what) => {
          if (what === "watchdog" || what === "power") this.#stuck.delete(node);
          if (what === "boot" && this.#stuck.has(node)) node.host.pauseDaemon(FOR_GOOD_MS);
        },
      },
    });
    this.checks = new Checks(this.cluster);
    this.#admin = new Admin(this.cluster);
  }

  #coreOf(options: NodeOptions, now: Instant): NodeCore {
    const core = new NodeCore(options, now);
    if (!this.older.has(options.self)) return core;
    const step = core.ha.step.bind(core.ha);
    core.ha.step = (event, at) => {
      if (event.kind !== "fact" || event.fact.fact !== "config.applied") return step(event, at);
      const changes = event.fact.changes.filter(({ path }) =>
        path !== PADDING_FILE && path !== PROTECTED_FILE
      );
      return step({ ...event, fact: { ...event.fact, changes } }, at);
    };
    return core;
  }

  /** Starts the cluster and the service; returns the service's node. With `auto`, it is protected. */
  start({ padding }: { readonly padding: boolean | "auto" }): SimNode {
    const { nodes } = this.cluster;
    this.cluster.bootAll();
    this.until("all nodes are known", () => {
      return nodes.every(({ runtime }) => runtime?.node.ha.view().nodes.length === nodes.length);
    });
    this.#admin.set(WEB, {});
    this.#admin.apply();
    if (padding === "auto") this.setProtected(true);
    else this.setPadding(padding);
    this.until("it runs", () => this.hosts().length === 1);
    this.pass(3000);
    return this.hosts()[0] ?? assert.fail();
  }

  /** Moves the service, and returns its new node. */
  moveTo(node: SimNode, id = WEB): SimNode {
    this.#admin.order(`migrate ${id} ${node.name} cold`);
    this.until("it has moved", () => this.hosts(id)[0] === node);
    return node;
  }

  want(state: "started" | "stopped", id = WEB): void {
    this.#admin.set(id, { state });
    this.#admin.apply();
  }

  setPadding(padding: boolean): void {
    this.#admin.write(PADDING_FILE, toPadding(padding));
  }

  /** Writes as little as version 0.2.0 does. */
  setProtected(isProtected: boolean): void {
    const plans = isProtected ? [{ service: { resource: WEB }, source: "" }] : [];
    this.#admin.write(PROTECTED_FILE, JSON.stringify(plans));
  }

  addManual(node: SimNode): void {
    this.#admin.set(MANUAL, {});
    this.#admin.apply();
    this.until("the other runs", () => this.hosts(MANUAL).length === 1);
    this.moveTo(node, MANUAL);
    this.pass(3000);
  }

  /** Restarts the daemon as an upgrade does, and calls `onExit` just before the old one ends. */
  restart({ runtime, host }: SimNode, onExit = () => {}): void {
    if (host.paused) return;
    runtime?.announceRestart(() =>
      this.cluster.world.after(0, () => {
        onExit();
        host.stopDaemon();
      })
    );
  }

  /** Drops the packets between the node and all others: those that it sends, receives, or both. */
  cut({ host: { index } }: SimNode, way: "out" | "in" | "both"): void {
    const { network } = this.cluster.site;
    for (const { host: { index: other } } of this.cluster.nodes) {
      if (other === index) continue;
      if (way !== "in") network.cut({ from: index, to: other });
      if (way !== "out") network.cut({ from: other, to: index });
    }
  }

  /** Freezes daemon and keeper, so that only the watchdog ends the service. */
  freeze(node: SimNode): void {
    this.#stuck.add(node);
    node.host.hang(FOR_GOOD_MS);
  }

  /** Kills the daemon just before the watchdog fires, which restarts the countdown. */
  killLate({ host }: SimNode): void {
    const { world } = this.cluster;
    const { firesAt } = host.watchdog;
    if (firesAt !== null) {
      world.after(Math.max(0, firesAt - world.now - 1), () => host.crashDaemon());
    }
  }

  hosts(id = WEB): SimNode[] {
    return [...this.cluster.site.plant.running().get(id) ?? []].map((at) => this.cluster.node(at));
  }

  pass(ms: Millis): void {
    this.cluster.world.runUntil(this.cluster.world.now + ms);
  }

  until(what: string, isDone: () => boolean): void {
    for (let waited = 0; !isDone(); waited += STEP_MS) {
      assert.ok(waited < LIMIT_MS, what);
      this.pass(STEP_MS);
    }
  }

  /** Waits until another node runs the service; returns the time since the owner was last heard. */
  takeOver(owner: SimNode, id = WEB): Millis {
    const heardAt = this.checks.lastHeard(owner);
    this.until("it is taken over", () => this.hosts(id).some((each) => each !== owner));
    assert.deepEqual(this.checks.violations, []);
    return this.cluster.world.now - heardAt;
  }
}

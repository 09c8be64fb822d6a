/** A simulated cluster with one service, whose nodes may run an older version. @module */
import assert from "node:assert/strict";
import { PADDING_FILE, PADDING_OFF } from "../../../mod/base/padding.ts";
import { type NodeId, resourceId } from "../../../mod/base/id.ts";
import type { Instant, Millis } from "../../../mod/base/time.ts";
import type { ProfileName } from "../../../mod/base/timing.ts";
import { NodeCore, type NodeOptions } from "../../../mod/node/mod.ts";
import { Admin } from "../../../mod/sim/admin.ts";
import { Checks, SimCluster, type SimNode } from "../../../mod/sim/mod.ts";

const WEB = resourceId("exec:web");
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
  /** The hosts on which every new daemon hangs at once. */
  readonly #stuck = new Set<SimNode>();
  readonly #admin: Admin;

  constructor(seed: number, shape: Shape, profile: ProfileName = "standard") {
    this.cluster = new SimCluster(seed, {
      shape: { ...shape, profile },
      options: { watchdogPetsOnClose: true, processStartFails: 0 },
      makeCore: (options, now) => this.#coreOf(options, now),
      events: {
        onFact: (node, fact) => this.checks.onFact(node, fact),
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
      const changes = event.fact.changes.filter(({ path }) => path !== PADDING_FILE);
      return step({ ...event, fact: { ...event.fact, changes } }, at);
    };
    return core;
  }

  /** Starts the cluster and the service; returns the service's node. */
  start({ padding }: { readonly padding: boolean }): SimNode {
    const { nodes } = this.cluster;
    this.cluster.bootAll();
    this.until("all nodes are known", () => {
      return nodes.every(({ runtime }) => runtime?.node.ha.view().nodes.length === nodes.length);
    });
    this.#admin.set(WEB, {});
    this.#admin.apply();
    this.setPadding(padding);
    this.until("it runs", () => this.hosts().length === 1);
    this.pass(3000);
    return this.hosts()[0] ?? assert.fail();
  }

  /** Moves the service, and returns its new node. */
  moveTo(node: SimNode): SimNode {
    this.#admin.order(`migrate ${WEB} ${node.name} cold`);
    this.until("it has moved", () => this.hosts()[0] === node);
    return node;
  }

  setPadding(padding: boolean): void {
    this.#admin.write(PADDING_FILE, padding ? "" : PADDING_OFF);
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

  hosts(): SimNode[] {
    return [...this.cluster.site.plant.running().get(WEB) ?? []].map((at) => this.cluster.node(at));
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
  takeOver(owner: SimNode): Millis {
    const heardAt = this.checks.lastHeard(owner);
    this.until("it is taken over", () => this.hosts().some((each) => each !== owner));
    assert.deepEqual(this.checks.violations, []);
    return this.cluster.world.now - heardAt;
  }
}

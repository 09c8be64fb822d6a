/**
 * Drills in simulated clusters: a node is cut off, hangs or plays dead, using the daemon's own
 * mechanisms. Its resource moves, the node returns automatically, and no rule is ever broken.
 */
import assert from "node:assert/strict";
import { resourceId } from "../../mod/base/id.ts";
import { timingOf } from "../../mod/base/timing.ts";
import { NodeCable } from "../../mod/daemon/drill/cable.ts";
import { ArmedWatchdog, endServices } from "../../mod/daemon/drill/play_dead.ts";
import type { Ports } from "../../mod/host/ports.ts";
import { Admin } from "../../mod/sim/admin.ts";
import { Checks, SimCluster, type SimNode } from "./harness/mod.ts";
import { CALM } from "../../mod/sim/options.ts";

const WEB = resourceId("exec:web");
const SEEDS = Number(Deno.env.get("PENTAD_DRILL_SEEDS") || 3);
const KINDS = ["kill", "cut", "hang"] as const;
const { deadMs, fenceWaitMs } = timingOf("fast");
/** The node stays away for longer than the proof of its death takes. */
const AWAY_MS = 2 * (deadMs + fenceWaitMs);

/** A daemon's ports, and what a drill does with them. */
interface Means {
  readonly ports: Ports;
  readonly cable: NodeCable;
  readonly watchdog: ArmedWatchdog;
}

/** A cluster whose daemons use the ports that a drill wraps, as real ones do. */
class Stage {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  readonly #means = new Map<SimNode, Means>();

  constructor(seed: number, hasFarWitness: boolean) {
    const nodes = hasFarWitness ? 2 : 3;
    this.cluster = new SimCluster(seed, {
      shape: { nodes, witness: hasFarWitness, home: hasFarWitness, profile: "fast" },
      options: CALM,
      events: {
        onFact: (node, fact) => this.checks.onFact(node, fact),
        onSaying: () => {},
        onLife: () => {},
      },
    });
    this.checks = new Checks(this.cluster);
    for (const node of this.cluster.nodes) {
      const boot = node.host.boot.bind(node.host);
      node.host.boot = () => {
        const [cable, watchdog] = [new NodeCable(), new ArmedWatchdog()];
        const plain = cable.around(boot());
        const ports = { ...plain, watchdog: watchdog.around(plain.watchdog) };
        this.#means.set(node, { ports, cable, watchdog });
        return ports;
      };
    }
    this.cluster.bootAll();
    this.pass(5000);
    const admin = new Admin(this.cluster);
    admin.set(WEB, {});
    admin.apply();
    this.pass(3000);
  }

  pass(ms: number): void {
    this.cluster.world.runUntil(this.cluster.world.now + ms);
  }

  /** The node that runs the resource; fails unless exactly one does. */
  owner(): SimNode {
    const hosts = [...this.cluster.site.plant.running().get(WEB) ?? []];
    assert.equal(hosts.length, 1, "it runs once");
    return this.cluster.node(hosts[0] ?? -1);
  }

  drill(kind: typeof KINDS[number], node: SimNode): void {
    const { world } = this.cluster;
    const means = this.#means.get(node);
    assert.ok(means && node.runtime);
    if (kind === "hang") return node.host.pauseDaemon(AWAY_MS);
    if (kind === "cut") {
      means.cable.cut();
      return void world.after(AWAY_MS, () => means.cable.mend());
    }
    node.runtime.stop();
    let hasEnded = false;
    endServices({ ...means.ports, watchdog: means.watchdog }, () => hasEnded = true);
    world.after(AWAY_MS, () => {
      assert.ok(hasEnded, "nothing runs any more");
      node.host.crashDaemon();
    });
  }
}

for (const hasFarWitness of [false, true]) {
  const where = hasFarWitness ? "a pair with a witness on another machine" : "three nodes";
  Deno.test(`a drill in ${where}: the resource moves, the node returns, no rule is broken`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const kind = KINDS[seed % KINDS.length] ?? "kill";
      const name = `seed ${seed}, ${kind}`;
      const stage = new Stage(seed, hasFarWitness);
      const owner = stage.owner();
      stage.drill(kind, owner);
      stage.pass(AWAY_MS - 100);
      assert.notEqual(stage.owner(), owner, name);
      // A host that its watchdog has reset takes longer.
      stage.pass(60_000);
      for (const { runtime } of stage.cluster.nodes) {
        const online = runtime?.board.view?.online ?? [];
        assert.equal(online.length, stage.cluster.nodes.length, name);
      }
      stage.owner();
      assert.deepEqual(stage.checks.violations, [], name);
    }
  });
}

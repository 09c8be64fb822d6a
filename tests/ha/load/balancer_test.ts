/** The manager balances the load: few moves, each with a gain, and no cycles. */
import assert from "node:assert/strict";
import { type NodeId, nodeId, type ResourceId, resourceId } from "../../../mod/base/id.ts";
import { formatReason } from "../../../mod/base/reason.ts";
import { instant } from "../../../mod/base/time.ts";
import { Balancer } from "../../../mod/ha/load/balancer.ts";
import { sizesOf } from "../../../mod/ha/load/sizes.ts";
import { readDatacenter, type Rebalancing } from "../../../mod/ha/files/datacenter.ts";
import type { ServiceEntry } from "../../../mod/ha/files/manager_status.ts";
import { Machines } from "../../../mod/ha/files/vm_definitions.ts";
import { plan } from "../../../mod/ha/manager/plan.ts";
import type { HostSizes, ResourceUsage } from "../../../mod/host/ports.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { type Scene, sceneOf, section } from "../scene.ts";
import { vitalsOf } from "../vitals.ts";

const CORES = 64;
const GIB = 1024 ** 3;
const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const ON = "crs: ha=dynamic,ha-auto-rebalance=1";

/** A move that the manager decided. */
interface Moved {
  readonly id: ResourceId;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly at: number;
  readonly why: string;
}

/** A cluster whose resources use changing shares of the processors. */
class Cluster {
  readonly ids: readonly ResourceId[];
  readonly moves: Moved[] = [];
  readonly #cores = new Map<ResourceId, number>();
  readonly #places = new Map<ResourceId, NodeId>();
  readonly #balancer = new Balancer();
  readonly #settings: Rebalancing;
  readonly #scene: Scene;

  /** `resources`: how many there are; `more`: additional properties of each. */
  constructor(
    { resources, crs = ON, more = " auto-rebalance=1", ...scene }: Omit<Scene, "resources"> & {
      readonly resources: number;
      readonly crs?: string;
      readonly more?: string;
    },
  ) {
    this.ids = Array.from({ length: resources }, (_, at) => resourceId(`exec:r${at}`));
    const sections = this.ids.map((id) => section(`exec ${id.slice(5)} command=run${more}`));
    this.#scene = { ...scene, resources: sections.join("\n") };
    this.#settings = readDatacenter(crs).rebalancing;
  }

  /** Sets how many cores a resource uses, and where it runs if it is not running yet. */
  use(id: ResourceId, cores: number, node = 1): void {
    this.#cores.set(id, cores);
    if (!this.#places.has(id)) this.#places.set(id, nodeId(node));
  }

  /** Returns the processor utilization of each node. */
  loads(): readonly number[] {
    const loads = Array.from({ length: this.#scene.members ?? 3 }, () => 0);
    for (const [id, node] of this.#places) {
      loads[node - 1] = (loads[node - 1] ?? 0) + (this.#cores.get(id) ?? 0) / CORES;
    }
    return loads;
  }

  get spread(): number {
    return Math.max(...this.loads()) - Math.min(...this.loads());
  }

  /** Lets the manager decide once, and carries out its decisions immediately. */
  round(at: number): void {
    const services: Record<string, Partial<ServiceEntry>> = {};
    const reports: Record<number, Record<string, "running">> = {};
    const used = new Map<NodeId, ResourceUsage[]>();
    const measured = (id: ResourceId) => ({ memory: GIB, cores: this.#cores.get(id) ?? 0 });
    for (const [id, node] of this.#places) {
      services[id] = { state: "started", node };
      (reports[node] ??= {})[id] = "running";
      used.set(node, [...used.get(node) ?? [], { id, ...measured(id) }]);
    }
    const scene = sceneOf({ ...this.#scene, services, reports, steady: this.ids });
    const host = (node: NodeId): HostSizes => ({
      ...{ memory: 512 * GIB, cores: CORES, usedMemory: 0, resources: used.get(node) ?? [] },
    });
    const { definitions } = scene;
    const loads = this.loads();
    const situation = {
      ...scene,
      sizes: sizesOf({ definitions, machines: new Machines(), measured, host, running: () => [] }),
      vitals: (node: NodeId) => vitalsOf({ load: loads[node - 1] ?? 0 }),
    };
    const usages = { host, measured };
    const move = this.#balancer.next(situation, {
      ...{ settings: this.#settings, usages, now: instant(at) },
    });
    if (move === null) return;
    const { status } = plan({ ...situation, commands: [move] });
    for (const [id, { state, target, why }] of status.services) {
      const from = this.#places.get(id);
      if (state !== "relocate" || target === null || from === undefined) continue;
      this.#places.set(id, target);
      this.moves.push({ id, from, to: target, at, why: why === null ? "" : formatReason(why) });
    }
  }
}

/** A few resources use a lot, most use little, and some change from hour to hour. */
class Drift {
  readonly #random: Prng;
  readonly #bases = new Map<ResourceId, number>();

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  apply(cluster: Cluster): void {
    const random = this.#random;
    for (const id of cluster.ids) {
      const before = random.chance(1 / 600) ? undefined : this.#bases.get(id);
      const base = before ?? 0.2 / (0.02 + random.fraction());
      const node = 1 + Math.floor(5 * random.fraction() ** 1.5);
      this.#bases.set(id, base);
      cluster.use(id, base * (0.7 + 0.6 * random.fraction()), node);
    }
  }
}

for (const seed of [1, 2, 3]) {
  Deno.test(`200 resources on 5 nodes: a few moves halve the spread of the load, seed ${seed}`, () => {
    const run = (crs: string) => {
      const cluster = new Cluster({ members: 5, resources: 200, crs });
      const drift = new Drift(seed);
      let spread = 0;
      for (let at = 0; at < 12 * HOUR; at += MINUTE) {
        drift.apply(cluster);
        cluster.round(at);
        spread += cluster.spread;
      }
      return { moves: cluster.moves, spread };
    };
    const [without, balanced] = [run(""), run(ON)];
    assert.equal(without.moves.length, 0);
    assert.ok(balanced.spread <= without.spread / 2, `${balanced.spread} of ${without.spread}`);
    const { moves } = balanced;
    for (const { id, at, to } of moves) {
      const within = moves.filter((each) => each.at >= at && each.at < at + HOUR);
      assert.ok(within.length <= 20, "one resource in ten within an hour");
      const later = within.filter((each) => each.id === id && each.from === to);
      assert.deepEqual(later, [], `${id} is moved on within an hour`);
    }
  });
}

/** Three nodes; the first one runs four resources that use half of its processors. */
function lopsided(more: Partial<ConstructorParameters<typeof Cluster>[0]> = {}): Cluster {
  const cluster = new Cluster({ resources: 4, ...more });
  for (const id of cluster.ids) cluster.use(id, CORES / 8);
  return cluster;
}

function runFor(cluster: Cluster, ms: number): Cluster["moves"] {
  for (let at = 0; at < ms; at += MINUTE / 2) cluster.round(at);
  return cluster.moves;
}

Deno.test("a move reports its gain, and balanced nodes are left alone", () => {
  const moves = runFor(lopsided(), 6 * HOUR);
  assert.deepEqual(moves.map(({ to }) => Number(to)), [2, 3]);
  assert.match(moves[0]?.why ?? "", /to balance the load: nodeA 50 % → 38 %, nodeB 0 % → 13 %/);
});

Deno.test("resources move only if their definition allows a restart, or they migrate live", () => {
  assert.deepEqual(runFor(lopsided({ more: "" }), HOUR), []);
  assert.deepEqual(runFor(lopsided({ more: " auto-rebalance=0" }), HOUR), []);
});

Deno.test("no move violates a rule, not even a soft one", () => {
  const rule = (kind: string, more: string) =>
    `${kind}: here\n\tresources exec:r0,exec:r1,exec:r2,exec:r3\n${more}`;
  const nodes = "\tnodes nodeA:2,nodeB:1\n";
  for (const more of [nodes, `${nodes}\tstrict 1\n`, "\tnodes nodeA\n\tweight 5\n"]) {
    assert.deepEqual(runFor(lopsided({ rules: rule("node-affinity", more) }), HOUR), [], more);
  }
});

Deno.test("resources that stay together move together, or not at all", () => {
  const together = "resource-affinity: pair\n\tresources exec:r0,exec:r1\n\taffinity positive\n";
  const cluster = new Cluster({ resources: 12, rules: together });
  cluster.ids.forEach((id, at) => cluster.use(id, at < 2 ? CORES / 5 : CORES / 100));
  const pair = runFor(cluster, 2 * HOUR).filter(({ id }) => /r[01]$/.test(id));
  assert.equal(pair.length, 2);
  assert.equal(new Set(pair.map(({ at, to }) => `${at} ${to}`)).size, 1);
});

Deno.test("a short burst moves nothing", () => {
  const cluster = new Cluster({ resources: 4 });
  for (let at = 0; at < 3 * HOUR; at += MINUTE / 2) {
    const isBurst = at % (30 * MINUTE) < MINUTE;
    for (const id of cluster.ids) cluster.use(id, isBurst ? CORES / 5 : 1);
    cluster.round(at);
  }
  assert.deepEqual(cluster.moves, []);
});

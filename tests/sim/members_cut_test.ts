/**
 * Members change while the network is cut, so that only some nodes know of the change: at most one
 * side may continue.
 */
import assert from "node:assert/strict";
import { resourceId } from "../../mod/base/id.ts";
import type { ProfileName } from "../../mod/base/timing.ts";
import { Admin } from "../../mod/sim/admin.ts";
import { Checks } from "../../mod/sim/checks.ts";
import { CALM } from "../../mod/sim/options.ts";
import { memberAt, SHARED_DISK, SimCluster, type SimNode } from "../../mod/sim/cluster.ts";
import { someOf } from "../support/runs.ts";
import { admitSpare } from "./harness/host/spares.ts";
import { useFaultyStores } from "./harness/store/mod.ts";

const WEB = resourceId("exec:web");
const GUARD_MS = 3000;
const PROOF_MS = 12_000;

interface StageShape {
  readonly nodes: number;
  readonly witness: boolean;
  readonly spares: number;
  readonly profile?: ProfileName;
}

/** A cluster with one resource, whose members change. */
class Stage {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  readonly admin: Admin;

  constructor(seed: number, shape: StageShape) {
    const { nodes, witness, spares, profile = "fast" } = shape;
    this.cluster = new SimCluster(seed, {
      shape: { nodes, witness, profile },
      options: CALM,
      spares,
      events: {
        onFact: (node, fact) => this.checks.onFact(node, fact),
        onSaying: () => {},
        onLife: () => {},
      },
    });
    useFaultyStores(this.cluster.site);
    this.checks = new Checks(this.cluster);
    this.admin = new Admin(this.cluster);
    this.cluster.bootAll();
    this.pass(4000);
    this.admin.set(WEB, {});
    this.admin.apply();
    this.pass(2000);
  }

  get leader(): SimNode {
    const found = this.cluster.all.find(({ runtime }) =>
      runtime?.node.config.view().role === "leader"
    );
    assert.ok(found, "somebody leads");
    return found;
  }

  pass(ms: number): void {
    this.cluster.world.runUntil(this.cluster.world.now + ms);
  }

  moveTo({ name }: SimNode): void {
    this.admin.order(`migrate ${WEB} ${name}`);
    this.pass(2000);
    assert.deepEqual(this.runsOn(), [name]);
  }

  runsOn(): string[] {
    const hosts = this.cluster.site.plant.running().get(WEB) ?? [];
    return [...hosts].map((host) => this.cluster.node(host).name);
  }

  /**
   * Adds the spare host as a member, and continues until `until` returns true, checking it
   * continuously.
   */
  join(spare: SimNode, until: () => boolean): void {
    const at = this.cluster.all.indexOf(spare);
    const { links, peer } = memberAt(at);
    const { leader } = this;
    const change = { change: "add-learner", name: spare.name, links, peer } as const;
    leader.runtime?.request({ request: "config.change-spec", tag: spare.name, change });
    this.passUntil(until, () => {
      const spec = leader.runtime?.spec;
      const id = spec?.members.find(({ name }) => name === spare.name)?.id;
      if (spec !== undefined && id !== undefined && spare.spec === null) {
        admitSpare(this.cluster, spare, { id, spec });
      }
    });
  }

  passUntil(until: () => boolean, look = () => {}): void {
    for (let turns = 0; !until(); turns++) {
      assert.ok(turns < 20_000, "it comes about");
      this.pass(0.2);
      look();
    }
  }

  /** Cuts the connection between two nodes; others may still reach both. */
  apart(one: SimNode, other: SimNode): void {
    const [from, to] = [one, other].map((node) => this.cluster.all.indexOf(node)) as [
      number,
      number,
    ];
    this.cluster.site.network.cut({ from, to });
    this.cluster.site.network.cut({ from: to, to: from });
  }

  part(...groups: readonly SimNode[][]): void {
    const places = groups.map((group) => group.map((node) => this.cluster.all.indexOf(node)));
    this.cluster.site.network.partition(places);
  }
}

function votes(at: SimNode, of: SimNode): boolean {
  const member = at.runtime?.spec.members.find(({ name }) => name === of.name);
  return member?.role === "voter";
}

for (const seed of [1, 2, 3]) {
  Deno.test(`a third voter replaces the witness, and only the unaware node reaches the disk: ${seed}`, () => {
    const stage = new Stage(seed, { nodes: 2, witness: true, spares: 1 });
    const { cluster, leader } = stage;
    const blind = cluster.nodes.find((node) => node !== leader);
    const [third] = cluster.spares;
    assert.ok(blind && third);
    stage.moveTo(blind);
    stage.join(third, () => votes(leader, third) && !votes(blind, third));
    stage.part([leader, third], [blind]);
    for (const node of [leader, third]) {
      cluster.site.disks.setPath(cluster.all.indexOf(node), SHARED_DISK, "hung");
    }
    stage.pass(GUARD_MS);
    assert.deepEqual(stage.runsOn(), [], "its log says that others may go on without it");
    // A restarted daemon, which did not see the change of the configuration.
    leader.host.crashDaemon();
    stage.pass(PROOF_MS);
    assert.deepEqual(stage.checks.violations, []);
    assert.deepEqual(stage.runsOn(), [leader.name], "and so they do");
  });
}

Deno.test("three nodes become five: a node that missed the change cannot continue on the old votes", () => {
  const stage = new Stage(1, { nodes: 3, witness: false, spares: 2 });
  const { cluster, leader } = stage;
  const [friend, behind] = cluster.nodes.filter((node) => node !== leader);
  assert.ok(friend && behind);
  stage.moveTo(behind);
  stage.apart(leader, behind);
  for (const spare of cluster.spares) {
    // Otherwise the friend would reach more nodes than the leader, and replace it.
    stage.apart(spare, friend);
    stage.join(spare, () => votes(leader, spare) && votes(friend, spare));
    stage.pass(3000);
    stage.apart(spare, behind);
  }
  assert.equal(leader.runtime?.node.config.view().role, "leader");
  assert.equal(behind.runtime?.spec.members.length, 3, "it knows of nobody new");
  stage.part([friend, behind], [leader, ...cluster.spares]);
  stage.pass(PROOF_MS);
  assert.deepEqual(stage.checks.violations, []);
  const owner = cluster.all.find(({ name }) => name === stage.runsOn()[0]);
  assert.ok(owner && owner !== behind && owner !== friend);
});

Deno.test("a lone node continues if its new partner dies just as it is added with a witness", () => {
  const stage = new Stage(1, { nodes: 1, witness: true, spares: 1 });
  const { cluster, leader } = stage;
  const [second] = cluster.spares;
  assert.ok(second);
  const learns = () =>
    leader.runtime?.node.config.view().peers.some(({ node }) => node === second.id) === true;
  stage.join(second, () => second.spec !== null && learns());
  const before = leader.runtime?.node.config.view().lastIndex ?? 0;
  // Only this node's log contains the change.
  stage.passUntil(() => (leader.runtime?.node.config.view().lastIndex ?? 0) > before);
  second.host.powerCut(null);
  assert.ok(!votes(leader, second));
  stage.pass(PROOF_MS);
  assert.ok(!votes(leader, second), "it cannot be committed");
  assert.deepEqual(stage.runsOn(), [leader.name]);
  assert.deepEqual(stage.checks.violations, []);
});

Deno.test("half of the nodes miss a member's removal: its death counts a lease after they learn of it", () => {
  const stage = new Stage(1, { nodes: 5, witness: false, spares: 0 });
  const { cluster, leader } = stage;
  const [owner, friend, ...others] = cluster.nodes.filter((node) => node !== leader);
  assert.ok(owner && friend);
  stage.moveTo(owner);
  const change = { change: "remove", node: owner.id } as const;
  leader.runtime?.request({ request: "config.change-spec", tag: "remove", change });
  const knows = ({ runtime }: SimNode) => runtime?.spec.members.length === 4;
  stage.passUntil(() => knows(leader) && !others.some(knows));
  stage.part([leader, friend], [owner, ...others]);
  stage.pass(PROOF_MS);
  assert.deepEqual(stage.runsOn(), [owner.name], "three of five hear each other");
  stage.admin.order(`confirm-dead ${owner.id}`);
  cluster.site.network.heal();
  stage.pass(PROOF_MS);
  assert.deepEqual(stage.checks.violations, []);
  assert.notDeepEqual(stage.runsOn(), [owner.name]);
});

/**
 * A pair whose resource runs on the follower, and a third node that joins; stops when `until`
 * returns true.
 */
function letThirdIn(until: (stage: Stage, third: SimNode) => boolean) {
  const stage = new Stage(1, { nodes: 2, witness: false, spares: 1 });
  const { cluster, leader } = stage;
  const owner = cluster.nodes.find((node) => node !== leader);
  const [third] = cluster.spares;
  assert.ok(owner && third);
  stage.moveTo(owner);
  stage.join(third, () => until(stage, third));
  return { stage, leader, owner, third };
}

Deno.test("nothing runs twice if a pair is partitioned at any point while gaining a third voter", () => {
  // The same seed always produces the same history, so a first run finds out when the change is
  // committed.
  const { stage: { cluster: { world: { now: commitAt } } } } = letThirdIn((stage, third) =>
    votes(stage.leader, third)
  );
  // Until the leader notices that the owner is silent, it may expect both to answer.
  const early = Array.from({ length: 12 }, (_, at) => commitAt - 600 + 50 * at);
  const late = Array.from({ length: 15 }, (_, at) => commitAt - 4 + 0.4 * at);
  for (const cutAt of someOf([...early, ...late])) {
    const { stage, leader, owner, third } = letThirdIn(({ cluster }) => cluster.world.now >= cutAt);
    stage.part([leader, third], [owner]);
    stage.pass(PROOF_MS);
    // A restarted daemon, which did not see the members change.
    leader.host.crashDaemon();
    stage.pass(PROOF_MS);
    stage.cluster.site.network.heal();
    stage.pass(PROOF_MS);
    assert.deepEqual(stage.checks.violations, [], `cut at ${cutAt - commitAt}`);
    assert.equal(stage.runsOn().length, 1, `cut at ${cutAt - commitAt}`);
  }
});

Deno.test("four nodes split in half: each half keeps its resources, and neither takes over any", () => {
  const stage = new Stage(1, { nodes: 4, witness: false, spares: 0 });
  const { cluster, leader } = stage;
  const [owner, friend, other] = cluster.nodes.filter((node) => node !== leader);
  assert.ok(owner && friend && other);
  stage.moveTo(owner);
  stage.part([leader, other], [owner, friend]);
  stage.pass(PROOF_MS);
  assert.deepEqual(stage.runsOn(), [owner.name], "nobody can take it over");
  stage.part([leader, other, friend], [owner]);
  stage.pass(PROOF_MS);
  assert.notDeepEqual(stage.runsOn(), [owner.name], "a quarter keeps nothing");
  assert.equal(stage.runsOn().length, 1);
  assert.deepEqual(stage.checks.violations, []);
});

Deno.test("if only one of a pair holds the other's removal in its log and restarts, the other takes over", () => {
  // The daemon is back before its lease ends, and adopts what still runs.
  const stage = new Stage(1, { nodes: 2, witness: true, spares: 0, profile: "standard" });
  const { cluster, leader } = stage;
  const other = cluster.nodes.find((node) => node !== leader);
  assert.ok(other);
  stage.moveTo(leader);
  stage.part([leader], [other]);
  cluster.site.disks.setPath(cluster.all.indexOf(leader), SHARED_DISK, "hung");
  const before = leader.runtime?.node.config.view().lastIndex ?? 0;
  const change = { change: "remove", node: other.id } as const;
  leader.runtime?.request({ request: "config.change-spec", tag: "remove", change });
  assert.equal(leader.runtime?.node.config.view().lastIndex, before + 1);
  stage.pass(50);
  leader.host.crashDaemon();
  stage.pass(90_000);
  assert.deepEqual(stage.checks.violations, []);
  assert.deepEqual(stage.runsOn(), [other.name], "it decides with the witness");
});

/**
 * Four nodes, one of which reaches only a friend, and a fifth that joins; stops when `until`
 * returns true.
 */
function letFifthIn(until: (stage: Stage, fifth: SimNode) => boolean) {
  const stage = new Stage(1, { nodes: 4, witness: false, spares: 1 });
  const { cluster, leader } = stage;
  const [owner, friend, other] = cluster.nodes.filter((node) => node !== leader);
  const [fifth] = cluster.spares;
  assert.ok(owner && friend && other && fifth);
  stage.moveTo(owner);
  for (const node of [leader, other, fifth]) stage.apart(owner, node);
  stage.join(fifth, () => until(stage, fifth));
  return { stage, leader, owner, friend, other, fifth };
}

Deno.test("two of four nodes are not enough once one of them knows of a fifth", () => {
  const { stage: { cluster: { world: { now: commitAt } } } } = letFifthIn((stage, fifth) =>
    votes(stage.leader, fifth)
  );
  for (const cutAt of someOf(Array.from({ length: 21 }, (_, at) => commitAt - 3 + 0.2 * at))) {
    const { stage, leader, owner, friend, other, fifth } = letFifthIn(({ cluster }) =>
      cluster.world.now >= cutAt
    );
    stage.part([leader, other, fifth], [owner, friend]);
    stage.pass(PROOF_MS);
    leader.host.crashDaemon();
    stage.pass(PROOF_MS);
    assert.deepEqual(stage.checks.violations, [], `cut at ${cutAt - commitAt}`);
    assert.ok(stage.runsOn().length <= 1, `cut at ${cutAt - commitAt}`);
  }
});

/** A simulated cluster changes its timing profile: services keep running, and none runs twice. */
import assert from "node:assert/strict";
import { resourceId } from "../../mod/base/id.ts";
import { type ProfileName, profileSteps, timingOf } from "../../mod/base/timing.ts";
import { Admin } from "../../mod/sim/admin.ts";
import { Checks, SimCluster, type SimNode } from "./harness/mod.ts";
import { CALM } from "../../mod/sim/options.ts";
import type { Outcome } from "../../mod/streams.ts";

const WEB = resourceId("exec:web");
const SEEDS = Number(Deno.env.get("PENTAD_PROFILE_SEEDS") || 5);
const LIMIT_MS = 120_000;
const STEP_MS = 5;
const PAUSE_MS = 500;

class Site {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  readonly admin: Admin;
  readonly said: string[] = [];
  #tags = 0;

  constructor(seed: number, nodes: number, profile: ProfileName) {
    this.cluster = new SimCluster(seed, {
      shape: { nodes, witness: nodes === 2, home: nodes === 2 && seed % 4 === 0, profile },
      options: CALM,
      events: {
        onFact: (node, fact) => this.checks.onFact(node, fact),
        onSaying: ({ name }, { text }) => this.said.push(`${name}: ${text}`),
        onLife: () => {},
      },
    });
    this.checks = new Checks(this.cluster);
    this.admin = new Admin(this.cluster);
    this.cluster.bootAll();
    this.pass(3 * timingOf(profile).deadMs);
    this.admin.set(WEB, {});
    this.admin.apply();
    this.until("it runs", () => this.hosts().length === 1);
    // Each seed changes the profile at a different moment between two heartbeats.
    this.pass(3000 + 137 * seed % 1000);
    this.said.length = 0;
  }

  pass(ms: number): void {
    this.cluster.world.runUntil(this.cluster.world.now + ms);
  }

  until(what: string, isDone: () => boolean): void {
    for (let waited = 0; !isDone(); waited += STEP_MS) {
      assert.ok(waited < LIMIT_MS, what);
      this.pass(STEP_MS);
    }
  }

  /** The hosts on which the resource runs. */
  hosts(): SimNode[] {
    return [...this.cluster.site.plant.running().get(WEB) ?? []].map((at) => this.cluster.node(at));
  }

  /** Gives an order to the manager, and waits until `node` knows that HA is in this mode. */
  order(verb: "arm" | "disarm", node: SimNode): void {
    this.admin.order(verb);
    this.until(verb, () => node.runtime?.node.ha.view().mode === `${verb}ed`);
  }

  /** Requests a profile through a node; retries while the leader is busy. */
  change(node: SimNode, profile: ProfileName): Outcome {
    const [tag, outcomes] = [`profile ${++this.#tags}`, [] as Outcome[]];
    node.answers.set(tag, (outcome) => outcomes.push(outcome));
    const change = { change: "profile", profile } as const;
    node.runtime?.request({ request: "config.change-spec", tag, change });
    this.until("it is answered", () => outcomes.length > 0);
    const [outcome] = outcomes as [Outcome];
    const isBusy = !outcome.ok && outcome.problem.code === "config.membership-busy";
    return isBusy ? this.change(node, profile) : outcome;
  }

  /** Fails the resource's node, and waits until the resource has been taken over. */
  takeOver(fail: (owner: SimNode) => void): number {
    const [owner] = this.hosts();
    assert.ok(owner);
    const began = this.cluster.world.now;
    fail(owner);
    this.until("it is taken over", () => this.hosts().some((each) => each !== owner));
    assert.equal(this.hosts().length, 1, "it runs once");
    return this.cluster.world.now - began;
  }
}

Deno.test("the leader refuses a profile change while HA is armed", () => {
  const site = new Site(1, 3, "standard");
  for (const node of site.cluster.nodes) {
    const outcome = site.change(node, "fast");
    assert.equal(outcome.ok || outcome.problem.code, "heartbeat.profile-refused");
    assert.equal(node.runtime?.spec.profile, "standard");
  }
});

const CHANGES = [
  ["standard", "fast"],
  ["fast", "standard"],
  ["standard", "quiet"],
  ["quiet", "standard"],
] as const;

for (const [from, to] of CHANGES) {
  Deno.test(`from ${from} to ${to}, nothing restarts, and the new timeouts apply`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const site = new Site(seed, 2 + seed % 2, from);
      const { nodes } = site.cluster;
      const asked = site.cluster.node(seed % 2);
      site.order("disarm", asked);
      site.until("all are released", () => nodes.every(({ host }) => !host.watchdog.armed));
      for (const step of profileSteps(from, to)) {
        assert.ok(site.change(asked, step).ok);
        if (step !== to) site.pass(timingOf(step).deadMs);
      }
      site.order("arm", asked);
      const alarms = site.said.filter((text) => /DOWN|ISOLATED|lease expired|web/.test(text))
        .filter((text) => !text.includes("ha_state"));
      assert.deepEqual(alarms, [], `seed ${seed}`);
      const { deadMs, fenceWaitMs, beatMs } = timingOf(to);
      const tookMs = site.takeOver(({ host }) => host.powerCut(null));
      assert.ok(tookMs > deadMs + fenceWaitMs - 2 * beatMs, `seed ${seed}: ${tookMs} ms`);
      assert.ok(tookMs < 2 * (deadMs + fenceWaitMs), `seed ${seed}: ${tookMs} ms`);
      assert.deepEqual(site.checks.violations, [], `seed ${seed}`);
    }
  });
}

/** Failures after which only one of the two timeouts stops the resource. */
const FAILURES: Readonly<Record<string, (site: Site, owner: SimNode) => void>> = {
  lease: ({ cluster }, owner) => {
    const others = cluster.nodes.filter((each) => each !== owner).map(({ host }) => host.index);
    cluster.site.network.partition([others]);
  },
  watchdog: (_, { host }) => host.hang(LIMIT_MS),
};

for (const [timeout, fail] of Object.entries(FAILURES)) {
  Deno.test(`a node that learns of the change only after HA is armed shortens its ${timeout}`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const site = new Site(seed, 3, "standard");
      const { nodes } = site.cluster;
      const asked = nodes.find(({ id, runtime }) => runtime?.node.ha.view().dc === id);
      // The administrator works on the first node.
      const owner = nodes.findLast((each) => each !== asked);
      assert.ok(owner && asked);
      site.admin.order(`migrate ${WEB} ${owner.name} cold`);
      site.until("it has moved", () => site.hosts()[0] === owner);
      site.pass(1000);
      // A fresh heartbeat renews the lease just before the pause.
      const until = owner.runtime?.node.ha.view().guard.until;
      site.until("it is renewed", () => owner.runtime?.node.ha.view().guard.until !== until);
      // Long enough to miss the whole change, and too short to lose even the new lease.
      owner.host.pauseDaemon(PAUSE_MS);
      site.order("disarm", asked);
      assert.ok(site.change(asked, "fast").ok);
      site.order("arm", asked);
      assert.deepEqual(site.hosts(), [owner], `seed ${seed}`);
      site.takeOver((node) => fail(site, node));
      assert.deepEqual(site.checks.violations, [], `seed ${seed}`);
    }
  });
}

/**
 * Without padding, `standard` takes over after 20.2 s, and still nothing runs twice.
 *
 * PENTAD_PADDING_SEEDS: how many random runs there are.
 */
import assert from "node:assert/strict";
import type { Prng } from "../../../mod/base/prng.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import type { SimNode } from "../harness/mod.ts";
import { testSeed } from "../../support/seed.ts";
import { FOR_GOOD_MS, MANUAL, SHAPES, Site, WEB } from "./site.ts";

const SEEDS = Number(Deno.env.get("PENTAD_PADDING_SEEDS") || 20);
const THREE = SHAPES["three nodes"];
const UNPADDED_MS = 20_210;
const PADDED_MS = 60_000;
/** The manager learns of the silence from heartbeats, and a pair's witness is written less often. */
const LATE_MS = 3000;

function assertAfter(tookMs: number, waitMs: number): void {
  assert.ok(tookMs > waitMs * 0.999 && tookMs < waitMs + LATE_MS, `${tookMs} ms`);
}

function managerOf({ cluster: { nodes } }: Site): SimNode | undefined {
  return nodes.find(({ id, runtime }) => runtime?.node.ha.view().dc === id);
}

for (const [name, shape] of Object.entries(SHAPES)) {
  Deno.test(`without padding, ${name} take over 20.2 s after a power cut`, () => {
    const site = new Site(1, shape);
    const owner = site.start({ padding: false });
    owner.host.powerCut(null);
    assertAfter(site.takeOver(owner), UNPADDED_MS);
  });
}

Deno.test("without padding, a pause of seven seconds still restarts nothing", () => {
  for (let seed = 1; seed <= 4; seed++) {
    const site = new Site(seed, THREE);
    const owner = site.start({ padding: false });
    site.pass(250 * seed);
    const { hostBoot } = owner.host;
    owner.host.hang(7000);
    for (let second = 0; second < 25; second++) {
      site.pass(1000);
      assert.deepEqual([site.hosts()[0]?.name, owner.host.hostBoot], [owner.name, hostBoot]);
    }
  }
});

Deno.test("a daemon that is killed just before the watchdog fires cannot delay the reset too long", () => {
  for (let frozenMs = 0; frozenMs <= 9000; frozenMs += 1500) {
    const site = new Site(frozenMs, THREE);
    const owner = site.start({ padding: false });
    site.cut(owner, "both");
    site.pass(frozenMs);
    site.freeze(owner);
    site.killLate(owner);
    site.takeOver(owner);
  }
});

Deno.test("the faster profiles have no padding, so the holder keeps a late kill from delaying the reset", () => {
  for (const profile of ["fast", "quiet"] as const) {
    const { leaseMs, beatMs } = timingOf(profile);
    for (let frozenMs = 0; frozenMs < leaseMs; frozenMs += 2 * beatMs) {
      const site = new Site(frozenMs, THREE, profile);
      const owner = site.start({ padding: true });
      site.cut(owner, "both");
      site.pass(frozenMs);
      site.freeze(owner);
      site.killLate(owner);
      site.takeOver(owner);
    }
  }
});

/** What happens to a cluster without padding, after which the padding counts again. */
const PADDED: Readonly<Record<string, (site: Site, owner: SimNode) => void>> = {
  "the setting is turned on during the failure": (site, owner) => {
    owner.host.powerCut(null);
    site.pass(10_000);
    site.setPadding(true);
  },
  "the node has gone back to an older version": (site, owner) => {
    site.older.add(owner.id);
    owner.host.stopDaemon();
    site.pass(15_000);
    owner.host.powerCut(null);
  },
};

for (const [what, fail] of Object.entries(PADDED)) {
  Deno.test(`the takeover waits 60 s if ${what}`, () => {
    const site = new Site(1, THREE);
    site.start({ padding: false });
    const other = site.cluster.nodes.findLast((each) => each !== managerOf(site));
    const owner = site.moveTo(other ?? assert.fail());
    fail(site, owner);
    assertAfter(site.takeOver(owner), PADDED_MS);
  });
}

Deno.test("the takeover waits 60 s if the padding is turned off after the node fell silent", () => {
  const site = new Site(1, THREE);
  const owner = site.start({ padding: true });
  owner.host.powerCut(null);
  site.setPadding(false);
  assertAfter(site.takeOver(owner), PADDED_MS);
});

/** A report of the silence, a commit and a start; far less than the time between two heartbeats. */
const PROMPT_MS = 400;

for (const [name, shape] of Object.entries(SHAPES)) {
  Deno.test(`with ${name}, a protected service leaves after 20.2 s, and its neighbour after 60 s`, () => {
    for (let seed = 1; seed <= 3; seed++) {
      const site = new Site(seed, shape);
      const owner = site.start({ padding: "auto" });
      site.addManual(owner);
      owner.host.powerCut(null);
      site.pass(15_000);
      const told = managerOf(site)?.runtime?.node.ha.view().ownFences(owner.id);
      assert.deepEqual(told, [{ id: WEB, proof: "wait", silenceMs: UNPADDED_MS }]);
      assertAfter(site.takeOver(owner), UNPADDED_MS);
      assertAfter(site.takeOver(owner, MANUAL), PADDED_MS);
      assert.ok(site.loggedMs < UNPADDED_MS + PROMPT_MS, `${site.loggedMs} ms`);
    }
  });
}

Deno.test("a protected service has ended in time, even if the watchdog takes no short timeout", () => {
  for (const minSeconds of [0, 6, 10]) {
    for (const frozenMs of [0, 6000, 9000]) {
      const site = new Site(frozenMs, THREE);
      for (const { host } of site.cluster.nodes) host.watchdog.minSeconds = minSeconds;
      const owner = site.start({ padding: "auto" });
      site.cut(owner, "both");
      site.pass(frozenMs);
      site.freeze(owner);
      site.killLate(owner);
      assertAfter(site.takeOver(owner), UNPADDED_MS);
    }
  }
});

Deno.test("a protected service whose node fails during its stop can start again after 20.2 s", () => {
  for (const [id, waitMs] of [[WEB, UNPADDED_MS], [MANUAL, PADDED_MS]] as const) {
    const site = new Site(1, THREE);
    site.start({ padding: "auto" });
    const manager = managerOf(site) ?? assert.fail();
    const owner = site.moveTo(site.cluster.nodes.find((each) => each !== manager) ?? assert.fail());
    site.addManual(owner);
    const readState = () =>
      manager.runtime?.node.ha.view().resources.find((each) => each.id === id)?.state;

    site.cut(owner, "both");
    site.freeze(owner);
    site.want("stopped", id);
    site.until("it is being stopped", () => readState() === "request_stop");
    const heardAt = site.checks.lastHeard(owner);
    site.until("it counts as stopped", () => readState() === "stopped");
    assert.deepEqual(site.hosts(id), []);
    site.want("started", id);
    site.takeOver(owner, id);
    assertAfter(site.cluster.world.now - heardAt, waitMs);
  }
});

function rollBack(site: Site, node: SimNode): void {
  site.older.add(node.id);
  site.restart(node);
  site.pass(15_000);
}

const PROTECTED_PADDED: typeof PADDED = {
  ...PADDED,
  "its node was rolled back with an announced restart": (site, owner) => {
    rollBack(site, owner);
    owner.host.powerCut(null);
  },
  "the manager is older": (site, owner) => {
    rollBack(site, managerOf(site) ?? assert.fail());
    owner.host.powerCut(null);
  },
  "it is unprotected during the failure": (site, owner) => {
    owner.host.powerCut(null);
    site.setProtected(false);
  },
};

for (const [what, fail] of Object.entries(PROTECTED_PADDED)) {
  Deno.test(`a protected service waits 60 s if ${what}`, () => {
    const site = new Site(1, THREE);
    site.start({ padding: "auto" });
    const other = site.cluster.nodes.findLast((each) => each !== managerOf(site));
    const owner = site.moveTo(other ?? assert.fail());
    fail(site, owner);
    assertAfter(site.takeOver(owner), PADDED_MS);
  });
}

Deno.test("a protected service outwaits the watchdog that an announced restart has prolonged", () => {
  const site = new Site(1, THREE);
  const owner = site.start({ padding: "auto" });
  site.restart(owner, () => site.freeze(owner));
  assert.ok(site.takeOver(owner) > PADDED_MS);
});

type Fault = (site: Site, owner: SimNode, prng: Prng) => void;

/** After one of these, the owner may be unable to stop its service. */
const FAILURES: Readonly<Record<string, Fault>> = {
  freeze: (site, owner) => site.freeze(owner),
  "freeze, late kill": (site, owner) => {
    site.freeze(owner);
    site.killLate(owner);
  },
  "freeze, kill": (site, owner, prng) => {
    site.freeze(owner);
    site.cluster.world.after(prng.between(0, 12_000), () => owner.host.crashDaemon());
  },
  "freeze, thaw": (_, { host }, prng) => host.hang(prng.between(3000, 30_000)),
  "frozen daemon": (_, { host }) => host.pauseDaemon(FOR_GOOD_MS),
  "frozen keeper": (_, { host }) => host.keeper.hang(FOR_GOOD_MS),
  "power cut": (_, { host }) => host.powerCut(),
};

function cut(site: Site, owner: SimNode, prng: Prng): void {
  site.cut(owner, prng.pick(["out", "in", "both"] as const) ?? "both");
}

/** These happen shortly before or after the failure. */
const SIDE_FAULTS: Readonly<Record<string, Fault>> = {
  cut,
  "one path cut": ({ cluster }, _, prng) => {
    const from = prng.pick(cluster.nodes) ?? assert.fail();
    const to = prng.pick(cluster.nodes.filter((each) => each !== from)) ?? assert.fail();
    cluster.site.network.cut({ from: from.host.index, to: to.host.index });
  },
  heal: ({ cluster }) => cluster.site.network.heal(),
  "padding on": (site) => site.setPadding(true),
  "padding off": (site) => site.setPadding(false),
  protected: (site) => site.setProtected(true),
  unprotected: (site) => site.setProtected(false),
  "stopped and started": (site, _, prng) => {
    site.want("stopped");
    site.cluster.world.after(prng.between(0, 14_000), () => site.want("started"));
  },
  "restart announced": (site, owner) => site.restart(owner),
  "manager killed": (site) => managerOf(site)?.host.crashDaemon(),
  "version changed": (site, owner) => {
    if (!site.older.delete(owner.id)) site.older.add(owner.id);
    owner.host.stopDaemon();
  },
};

/** Returns true if the service was taken over before the padding would have ended. */
function play(seed: number): boolean {
  const shapes = Object.values(SHAPES);
  const site = new Site(seed, shapes[seed % 7 % shapes.length] ?? THREE);
  const { world, nodes } = site.cluster;
  const prng = world.prng("padding");
  if (prng.chance(0.25)) { for (const { id } of nodes) if (prng.chance(0.5)) site.older.add(id); }
  for (const { host } of nodes) {
    if (prng.chance(0.2)) host.watchdog.minSeconds = prng.between(6, 10);
  }
  const owner = site.start({ padding: prng.chance(0.6) ? "auto" : prng.chance(0.1) });
  const plan: string[] = [];
  const schedule = (faults: Readonly<Record<string, Fault>>, ms: number) => {
    const [name, fault] = prng.pick(Object.entries(faults)) ?? assert.fail();
    plan.push(`${name} at ${Math.round(ms)} ms`);
    world.after(ms, () => fault(site, owner, prng));
  };
  if (prng.chance(0.6)) schedule({ cut }, prng.between(0, 10_000));
  schedule(FAILURES, 10_000);
  for (let count = Math.floor(prng.between(0, 4)); count > 0; count--) {
    schedule(SIDE_FAULTS, prng.between(0, 30_000));
  }
  site.pass(45_000);
  const isEarly = site.hosts().some((each) => each !== owner);
  site.cluster.site.network.heal();
  site.until(`seed ${seed}: it runs again after ${plan}`, () => site.hosts().length > 0);
  assert.deepEqual(site.checks.violations, [], `seed ${seed}: ${plan.join("; ")}`);
  return isEarly;
}

Deno.test("with frozen hosts, cuts, older nodes and a changing setting, nothing runs twice", () => {
  const first = testSeed();
  const early = Array.from({ length: SEEDS }, (_, at) => play(first + at)).filter(Boolean).length;
  console.log(`${SEEDS} seeds from ${first}: ${early} took over within 45 s`);
});

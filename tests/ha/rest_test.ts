/**
 * What a simulated cluster does while nothing changes. The work is counted, not timed: V8 counts
 * the calls of every function.
 */
import assert from "node:assert/strict";
import { Session } from "node:inspector/promises";
import { type ResourceId, resourceId } from "../../mod/base/id.ts";
import { timingOf } from "../../mod/base/timing.ts";
import { overviewOf, resourcesOf, resourcesStamp } from "../../mod/node/mod.ts";
import { Admin } from "../../mod/sim/admin.ts";
import { RULES_FILE } from "../../mod/ha/rules/rules.ts";
import { SimCluster } from "../sim/harness/mod.ts";
import { CALM } from "../sim/fixture.ts";

const FEW = 50;
const MANY = 500;
const MINUTE_MS = 60_000;
const MONITOR_MS = 10_000;
const ROUNDS = MINUTE_MS / timingOf("standard").haRoundMs;
const NODES = 3;
/**
 * What one more resource may cost the three nodes in a minute. Its monitors, its place in each
 * round and its part in the plans take about three quarters of this.
 */
const CALLS_PER_RESOURCE_MAX = 5600;

function clusterAtRest(count: number, idOf = commandId): { cluster: SimCluster; admin: Admin } {
  const cluster = new SimCluster(1, {
    shape: { nodes: NODES, witness: true, profile: "standard" },
    options: CALM,
    events: { onFact() {}, onSaying() {}, onLife() {} },
  });
  cluster.bootAll();
  cluster.world.runUntil(15_000);
  const admin = new Admin(cluster);
  for (let at = 0; at < count; at++) admin.set(idOf(at), {});
  admin.apply();
  cluster.world.runUntil(cluster.world.now + 3 * MINUTE_MS);
  const shown = cluster.node(0).runtime?.node.ha.view().resources ?? [];
  assert.equal(shown.filter(({ state }) => state === "started").length, count);
  return { cluster, admin };
}

function commandId(at: number): ResourceId {
  return resourceId(`exec:r${at}`);
}

/** Returns how often each of pentad's functions is called in the next minute, by file and name. */
async function callsInMinute({ world }: SimCluster): Promise<ReadonlyMap<string, number>> {
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true });
  world.runUntil(world.now + MINUTE_MS);
  const { result: scripts } = await session.post("Profiler.takePreciseCoverage");
  await session.post("Profiler.stopPreciseCoverage");
  session.disconnect();
  const calls = new Map<string, number>();
  for (const { url, functions } of scripts) {
    const file = /\/mod\/((?!sim\/).*)$/.exec(url)?.[1];
    for (const { functionName, ranges } of file === undefined ? [] : functions) {
      const name = `${file} ${functionName}`;
      calls.set(name, (calls.get(name) ?? 0) + (ranges[0]?.count ?? 0));
    }
  }
  return calls;
}

function sumOf(calls: ReadonlyMap<string, number>): number {
  return calls.values().reduce((sum, count) => sum + count, 0);
}

Deno.test("at rest, more resources cause no more reviews or plans, and little other work", async () => {
  const few = await callsInMinute(clusterAtRest(FEW).cluster);
  const many = await callsInMinute(clusterAtRest(MANY).cluster);
  const assertCalls = (name: string, least: number, most: number) => {
    const count = many.get(name) ?? 0;
    assert.ok(least <= count && count <= most, `${name}: ${count} calls`);
  };
  const intervals = MINUTE_MS / MONITOR_MS;
  assertCalls("ha/agents/exec/exec_driver.ts monitor", MANY * intervals, MANY * (intervals + 1));
  assertCalls("ha/node/agent.ts monitor", 1, NODES * intervals * 10);
  assertCalls("ha/node/agent.ts tend", NODES * (ROUNDS - 1), NODES * (ROUNDS + 1));
  assertCalls("ha/manager/manager.ts #plan", 1, 2);
  const growths = [...many].map(([name, count]) => [count - (few.get(name) ?? 0), name] as const);
  const largest = growths.sort(([a], [b]) => b - a).slice(0, 15).join("\n");
  const each = Math.round((sumOf(many) - sumOf(few)) / (MANY - FEW));
  assert.ok(
    each <= CALLS_PER_RESOURCE_MAX,
    `${each} calls per resource, most of them:\n${largest}`,
  );
});

function mixedId(at: number): ResourceId {
  const ids = [`exec:r${at}`, `ip:10.9.${at >> 8}.${at & 255}`, `ocf:r${at}`, `systemd:r${at}`];
  return resourceId(ids[at % ids.length] ?? "");
}

Deno.test("the monitors and probes of other kinds cause no plans either", async () => {
  const count = 300;
  const calls = await callsInMinute(clusterAtRest(count, mixedId).cluster);
  const probes = calls.get("ha/agents/systemd/systemd_driver.ts find") ?? 0;
  assert.ok(probes >= 0.9 * (NODES - 1) * count / 4, `${probes} searches for stray units`);
  const plans = calls.get("ha/manager/manager.ts #plan") ?? 0;
  assert.ok(plans >= 1 && plans <= 2, `${plans} plans`);
});

Deno.test("the stamp of the resources rarely changes at rest, and always with their status", () => {
  const { cluster } = clusterAtRest(300);
  const { runtime } = cluster.node(0);
  assert.ok(runtime !== null);
  const head = { name: "nodeA", at: "", mount: { path: null, state: "off", why: null } } as const;
  const statuses = new Map<string | null, string>();
  const watch = (looks: number, pauseMs: number) => {
    for (let look = 0; look < looks; look++) {
      const overview = overviewOf(runtime, head);
      const all = [...resourcesOf(runtime, overview)].map((each) => ({ ...each, running_s: 0 }));
      const [stamp, text] = [resourcesStamp(runtime, overview), JSON.stringify(all)];
      assert.ok((statuses.get(stamp) ?? text) === text, `a change under the stamp ${stamp}`);
      statuses.set(stamp, text);
      cluster.world.runUntil(cluster.world.now + pauseMs);
    }
  };
  watch(12, 5000);
  assert.ok(statuses.size <= 1 + NODES, `${statuses.size} stamps in a minute`);
  const obstacle = { cause: "program", what: "run is missing", remedy: "install it" };
  for (const at of [1, 2]) cluster.node(at).host.spoil(commandId(0), obstacle);
  watch(8, 5000);
  assert.ok([...statuses.values()].at(-1)?.includes(obstacle.what));
  cluster.site.plant.crashProcess(commandId(1), null);
  watch(40, 5);
  assert.ok(new Set(statuses.values()).size >= 3, "the failure was shown");
});

Deno.test("in a large cluster, a delayed failback comes at most a tenth late", () => {
  const { cluster, admin } = clusterAtRest(300);
  const [id, delayMs] = [commandId(0), 70_000];
  const nodeNow = () =>
    cluster.node(0).runtime?.node.ha.view().resources.find((each) => each.id === id)?.node;
  const preferred = cluster.nodes.find((node) => node.id !== nodeNow());
  admin.set(id, { failback_delay: `${delayMs / 1000}` });
  admin.apply();
  cluster.world.runUntil(cluster.world.now + 1000);
  admin.write(RULES_FILE, `node-affinity: home\n\tresources ${id}\n\tnodes ${preferred?.name}\n`);
  cluster.world.runUntil(cluster.world.now + delayMs - 1000);
  assert.notEqual(nodeNow(), preferred?.id);
  cluster.world.runUntil(cluster.world.now + delayMs / 10 + 3000);
  assert.equal(nodeNow(), preferred?.id);
});

/** What becomes of the services of `pentad protect` when their host shuts down. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { PROTECTED_FILE } from "../../../mod/base/tree_paths.ts";
import { warningsOf } from "../../../mod/explain/warnings.ts";
import { STUCK_MS } from "../../../mod/ha/node/shutdown.ts";
import { group, rule, SETTLE_MS, type Setup, Stage } from "./stage.ts";

const PROTECTED = ["exec:files", "ip:10.9.0.1", "exec:web", "exec:db", "ip:10.9.0.2"];
const BY_HAND = "exec:other";
const RULES = group("web", "exec:files,ip:10.9.0.1,exec:web") +
  rule("resource-affinity: db", { resources: "exec:db,ip:10.9.0.2", affinity: "positive" }) +
  rule("ordering: db-order", { resources: "exec:db,ip:10.9.0.2", strict: "1" });
const PAIR = { nodes: 2, witness: "remote" } as const;
/** The cluster, the node that reboots, and whether it also runs a resource defined by hand. */
const STORIES = [
  [PAIR, "nodeA", true],
  [{ nodes: 2, witness: "disk" }, "nodeB", false],
  [{ nodes: 2 }, "nodeA", false],
  [{ nodes: 2 }, "nodeB", true],
  [{ nodes: 3 }, "nodeB", true],
] as const;

function protect(shape: Pick<Setup, "nodes" | "witness">, source: string, byHand = false): Stage {
  const rules = RULES + rule("node-affinity: other", { resources: BY_HAND, nodes: source });
  const stage = new Stage(1, { ...shape, rules, resources: byHand ? { [BY_HAND]: {} } : {} });
  const plans = ["group:web", "exec:db"].map((resource) => ({ source, service: { resource } }));
  stage.admin.write(PROTECTED_FILE, JSON.stringify(plans));
  stage.run(500);
  for (const id of PROTECTED) stage.admin.set(resourceId(id), {});
  stage.admin.apply();
  stage.run(5000);
  assert.deepEqual(findHosts(stage), [source], "a new service starts where it ran");
  // A real service takes longer to start than its old node takes to leave.
  Object.assign(stage.cluster.world.options, { processStartMs: [1000, 1000] });
  return stage;
}

/** The hosts that really run the protected resources; "nowhere" for one that does not run. */
function findHosts({ cluster }: Stage): string[] {
  const names = PROTECTED.flatMap((id) => {
    const hosts = [...cluster.site.plant.running().get(resourceId(id)) ?? []];
    return hosts.length === 0 ? ["nowhere"] : hosts.map((at) => cluster.node(at).name);
  });
  return [...new Set(names)];
}

/**
 * Reboots hosts, which then stay off. None may need its time limit. Returns where the services ran
 * when the last one took its vote away, without which no database or disk can start.
 */
function reboot(stage: Stage, ...names: string[]): string[] {
  let hosts: string[] = [];
  for (const { runtime, host } of names.map((name) => stage.node(name))) {
    runtime?.onDrained(() => {
      hosts = findHosts(stage);
      host.powerCut(null);
    });
    runtime?.request({ request: "ha.shutdown", tag: "host", how: "reboot" });
  }
  stage.run(STUCK_MS / 3);
  assert.deepEqual(names.filter((name) => stage.node(name).host.powered), []);
  return hosts;
}

function boot(stage: Stage, ...names: string[]): void {
  for (const name of names) stage.node(name).host.powerOn();
  stage.run(SETTLE_MS);
  assert.deepEqual(stage.violations, []);
}

Deno.test("a reboot hands protected services over, and freezes the others", () => {
  for (const [shape, source, byHand] of STORIES) {
    const story = JSON.stringify({ shape, source, byHand });
    const stage = protect(shape, source, byHand);
    const hosts = reboot(stage, source);
    assert.deepEqual(findHosts(stage), hosts, story);
    assert.ok(!hosts.includes("nowhere") && !hosts.includes(source), story);
    assert.equal(stage.runs(BY_HAND), false, story);
    boot(stage, source);
    assert.deepEqual(findHosts(stage), hosts, `no second outage: ${story}`);
    assert.equal(stage.runs(BY_HAND), byHand, story);
  }
});

Deno.test("an explicit shutdown policy freezes protected services, and status names the way out", () => {
  for (const policy of ["conditional", "freeze"]) {
    const stage = protect(PAIR, "nodeA");
    stage.admin.write("datacenter.cfg", `ha: shutdown_policy=${policy}\n`);
    stage.run(500);
    reboot(stage, "nodeA");
    assert.deepEqual(findHosts(stage), ["nowhere"]);
    const warning = warningsOf(stage.status("nodeB")).find(({ code }) => code === "ha.frozen");
    assert.match(warning?.fix ?? "", /pentad node confirm-dead nodeA/);
    // The manager now finds what an older version would have left behind.
    stage.admin.write("datacenter.cfg", "");
    boot(stage);
    assert.deepEqual(findHosts(stage), ["nodeB"]);
  }
});

Deno.test("with no node to take them, the shutdown ends and the services return after the boot", () => {
  const hindrances: Record<string, (stage: Stage) => void> = {
    "off": (stage) => stage.node("nodeB").host.powerCut(null),
    "in maintenance": (stage) => stage.admin.order("maintenance nodeB on"),
    "broken": (stage) => ["exec:files", "exec:db"].forEach((id) => stage.breakOn("nodeB", id)),
  };
  for (const [name, hinder] of Object.entries(hindrances)) {
    const stage = protect(PAIR, "nodeA");
    hinder(stage);
    stage.run(SETTLE_MS);
    reboot(stage, "nodeA");
    boot(stage, "nodeA");
    assert.deepEqual(findHosts(stage), ["nodeA"], `the standby is ${name}`);
  }
});

Deno.test("both hosts reboot at once", () => {
  for (const shape of [PAIR, { nodes: 2 }]) {
    const stage = protect(shape, "nodeA", true);
    reboot(stage, "nodeA", "nodeB");
    boot(stage, "nodeA", "nodeB");
    assert.ok(!findHosts(stage).includes("nowhere"));
  }
});

/** Each reason for a verdict: what every node says, and what happens when the host loses power. */
import assert from "node:assert/strict";
import {
  databasePath,
  DURABLE,
  newDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { describeTakeover, warningsOf } from "../../../mod/explain/mod.ts";
import { whenTaken } from "../../../mod/explain/outlook.ts";
import { takeoverTimes } from "../../../mod/node/mod.ts";
import { ABSENT_MS } from "../../../mod/storage/tie_break/witness_reachability.ts";
import { group, rule, SETTLE_MS, type Setup, Stage } from "./stage.ts";

interface Case extends Partial<Setup> {
  readonly name: string;
  readonly spoil?: (stage: Stage) => void;
  /** The code without its prefix, and the cause. */
  readonly verdict: string;
  readonly reason?: RegExp;
  /** The nodes that are asked; default: all that are running. */
  readonly asked?: readonly string[];
  /** The node that loses power; default: the host. */
  readonly victim?: string;
  /** Set if the verdict is more careful than the manager, which starts the resource anyway. */
  readonly survivesAnyway?: true;
}

const WEB = "exec:web";
/** In every case, the resource starts on nodeA. */
const PREFERENCE = rule("node-affinity: first", { resources: WEB, nodes: "nodeA:2,nodeB:1" });
const BOTH = { [WEB]: {}, "exec:db": {} };
const NEEDS_DB = rule("ordering: needs", { resources: `exec:db,${WEB}`, strict: "1" });

const FOLLOWS_DB = rule("resource-affinity: after", { resources: WEB, follows: "exec:db" });
const CLONED_DB = { [WEB]: {}, "exec:db": { instances: "all" } };

function needs(count: string): string {
  return rule("ordering: enough", { resources: `exec:db,${WEB}`, needs: count, strict: "1" });
}

function only(resources: string, nodes: string): string {
  return rule(`node-affinity: only-${resources.replace(":", "-")}`, {
    resources,
    nodes,
    strict: "1",
  });
}

function wanted(id: string, state: string): (stage: Stage) => void {
  return ({ admin }) => {
    admin.set(resourceId(id), { state });
    admin.apply();
  };
}

function cutWitness(...names: string[]): (stage: Stage) => void {
  return (stage) => names.forEach((name) => stage.cutWitness(name));
}

const CASES: readonly Case[] = [
  { name: "three nodes", nodes: 3, verdict: "protected ready" },
  { name: "a pair with a witness disk", witness: "disk", verdict: "protected ready" },
  { name: "a pair with a remote witness", witness: "remote", verdict: "protected ready" },
  { name: "a single node", nodes: 1, verdict: "unprotected single-node" },
  { name: "a pair without a witness", verdict: "unprotected quorum", reason: /third vote/ },
  {
    name: "the witness is down",
    witness: "remote",
    spoil: cutWitness("nodeA", "nodeB"),
    verdict: "unprotected witness",
  },
  {
    name: "the witness has been down for a long time",
    witness: "remote",
    spoil(stage) {
      cutWitness("nodeA", "nodeB")(stage);
      stage.run(ABSENT_MS);
    },
    verdict: "unprotected witness",
    reason: /witness/,
  },
  {
    name: "only the standby has lost the witness",
    witness: "remote",
    spoil: cutWitness("nodeB"),
    verdict: "unprotected witness",
    reason: /^nodeB does not reach the witness/,
  },
  {
    name: "only the host has lost the witness",
    witness: "remote",
    spoil: cutWitness("nodeA"),
    victim: "nodeB",
    survivesAnyway: true,
    verdict: "unprotected witness",
    reason: /^nodeA does not reach the witness, .* go on if their standby fails/,
  },
  {
    name: "one of three nodes is down already",
    nodes: 3,
    spoil: (stage) => stage.node("nodeC").host.powerCut(null),
    verdict: "unprotected quorum",
  },
  {
    name: "the only standby is down",
    witness: "disk",
    spoil: (stage) => stage.node("nodeB").host.powerCut(null),
    verdict: "unprotected node",
  },
  {
    name: "the only standby is in maintenance",
    witness: "disk",
    spoil: ({ admin }) => admin.order("maintenance nodeB on"),
    verdict: "unprotected maintenance",
  },
  { name: "no watchdog", nodes: 3, withoutWatchdog: ["nodeA"], verdict: "unprotected proof" },
  {
    name: "no watchdog on the standby",
    nodes: 3,
    withoutWatchdog: ["nodeB"],
    verdict: "protected ready",
  },
  {
    name: "a fence device instead of a watchdog",
    nodes: 3,
    withoutWatchdog: ["nodeA"],
    fenceDevices: ["nodeA"],
    asked: ["nodeB", "nodeC"],
    verdict: "protected ready",
  },
  {
    name: "a node does not query its own fence device",
    nodes: 3,
    withoutWatchdog: ["nodeA"],
    fenceDevices: ["nodeA"],
    asked: ["nodeA"],
    verdict: "protection-unknown proof",
    survivesAnyway: true,
  },
  {
    name: "a shared disk is no proof for an ordinary resource",
    witness: "disk",
    withoutWatchdog: ["nodeA"],
    verdict: "unprotected proof",
  },
  {
    name: "a shared disk is a proof with recover_on=storage",
    witness: "disk",
    withoutWatchdog: ["nodeA"],
    resources: { [WEB]: { recover_on: "storage" } },
    verdict: "protected ready",
  },
  {
    name: "HA is disarmed",
    nodes: 3,
    spoil: ({ admin }) => admin.order("disarm"),
    verdict: "unprotected disarmed",
  },
  { name: "pinned", nodes: 3, rules: only(WEB, "nodeA"), verdict: "pinned rule" },
  {
    name: "a member of its group is pinned",
    nodes: 3,
    resources: BOTH,
    rules: only("exec:db", "nodeA") + group("shop", `exec:db,${WEB}`),
    verdict: "pinned rule",
  },
  {
    name: "the only other node of its rule is in maintenance",
    nodes: 3,
    rules: only(WEB, "nodeA:2,nodeB:1"),
    spoil: ({ admin }) => admin.order("maintenance nodeB on"),
    verdict: "unprotected maintenance",
    reason: /^nodeB is in maintenance$/,
  },
  {
    name: "it must stay apart from what runs on the standby",
    witness: "disk",
    resources: BOTH,
    rules: only("exec:db", "nodeB") +
      rule("resource-affinity: apart", { resources: `exec:db,${WEB}`, affinity: "negative" }),
    verdict: "unprotected rule",
  },
  {
    name: "it needs what is pinned to its host",
    nodes: 3,
    resources: BOTH,
    rules: PREFERENCE + only("exec:db", "nodeA") + NEEDS_DB,
    verdict: "unprotected dependency",
  },
  {
    name: "it needs what is pinned to another host",
    nodes: 3,
    resources: BOTH,
    rules: PREFERENCE + only("exec:db", "nodeC") + NEEDS_DB,
    verdict: "protected ready",
  },
  {
    name: "it needs what would fail to move from another host",
    witness: "disk",
    resources: BOTH,
    rules: PREFERENCE + only("exec:db", "nodeB:2,nodeA:1") + NEEDS_DB,
    spoil: (stage) => stage.takeProgram("nodeA", "exec:db"),
    victim: "nodeB",
    verdict: "unprotected dependency",
  },
  {
    name: "it needs what is ignored",
    nodes: 3,
    resources: BOTH,
    rules: PREFERENCE + only("exec:db", "nodeA:2,nodeB:1") + NEEDS_DB,
    spoil: wanted("exec:db", "ignored"),
    verdict: "unprotected dependency",
  },
  {
    name: "the standby has too little memory",
    witness: "disk",
    resources: { [WEB]: { memory: "6G" } },
    spoil({ cluster }) {
      for (const [at, { host }] of cluster.nodes.entries()) {
        host.load.size = { memory: (at === 0 ? 16 : 4) * 2 ** 30, cores: 4, uses: new Map() };
      }
    },
    verdict: "unprotected memory",
    survivesAnyway: true,
  },
  {
    name: "instances on both nodes of a pair without a witness",
    resources: { [WEB]: { instances: "all" } },
    verdict: "protected instances",
  },
  {
    name: "instances on the last two of three nodes",
    nodes: 3,
    resources: { [WEB]: { instances: "all" } },
    spoil: (stage) => stage.node("nodeC").host.powerCut(null),
    verdict: "unprotected quorum",
  },
  {
    name: "the other instance has failed",
    witness: "disk",
    resources: { [WEB]: { instances: "all" } },
    spoil: (stage) => stage.breakOn("nodeB", WEB),
    verdict: "unprotected failed",
  },
  {
    name: "it follows instances that run everywhere",
    witness: "disk",
    resources: CLONED_DB,
    rules: PREFERENCE + FOLLOWS_DB,
    verdict: "protected ready",
  },
  {
    name: "it follows instances, and that on the standby has failed",
    witness: "disk",
    resources: CLONED_DB,
    rules: PREFERENCE + FOLLOWS_DB,
    spoil: (stage) => stage.breakOn("nodeB", "exec:db"),
    verdict: "unprotected dependency",
  },
  {
    name: "it needs two of three instances",
    nodes: 3,
    resources: CLONED_DB,
    rules: PREFERENCE + needs("2"),
    verdict: "protected ready",
  },
  {
    name: "it needs every instance",
    nodes: 3,
    resources: CLONED_DB,
    rules: PREFERENCE + needs("3"),
    verdict: "unprotected dependency",
    reason: /needs 3 instances of exec:db, but without nodeA only 2 would run/,
  },
  {
    name: "it needs both instances, and a free node would replace one",
    nodes: 3,
    resources: { [WEB]: {}, "exec:db": { instances: "2" } },
    rules: PREFERENCE + needs("2") + only("exec:db", "nodeA:2,nodeB:1,nodeC"),
    verdict: "protected ready",
  },
  {
    name: "it needs a resource that cannot leave another host",
    nodes: 3,
    resources: BOTH,
    rules: PREFERENCE + needs("1") + only("exec:db", "nodeC"),
    victim: "nodeC",
    verdict: "unprotected dependency",
  },
  {
    name: "it needs an instance that is replaced, and could not start again on its own host",
    nodes: 3,
    resources: { [WEB]: {}, "exec:db": { instances: "2" } },
    rules: only(WEB, "nodeA:2,nodeC:1") + needs("2") + only("exec:db", "nodeC:2,nodeA:1,nodeB"),
    spoil: (stage) => stage.takeProgram("nodeA", WEB),
    victim: "nodeC",
    verdict: "unprotected dependency",
  },
  {
    name: "it follows a resource that moves with it",
    nodes: 3,
    resources: BOTH,
    rules: only("exec:db", "nodeA:2,nodeB:1") + FOLLOWS_DB,
    verdict: "protected ready",
  },
  {
    name: "its leader goes where it must not run",
    nodes: 3,
    resources: BOTH,
    rules: only("exec:db", "nodeA:2,nodeB:1") + only(WEB, "nodeA:2,nodeC:1") + FOLLOWS_DB,
    verdict: "unprotected leader",
  },
  {
    name: "the standby lacks the program of another member of the group",
    witness: "disk",
    resources: BOTH,
    rules: PREFERENCE + group("shop", `exec:db,${WEB}`),
    spoil: (stage) => stage.takeProgram("nodeB", "exec:db"),
    verdict: "unprotected program-missing",
    reason: /^its program is missing on nodeB$/,
  },
  {
    name: "one of two standbys lacks the program",
    nodes: 3,
    resources: { [WEB]: { max_relocate: "0" } },
    spoil: (stage) => stage.takeProgram("nodeB", WEB),
    verdict: "protected ready",
  },
  {
    name: "its leader may go where its own program is missing",
    nodes: 3,
    resources: BOTH,
    rules: only("exec:db", "nodeA:3,nodeB:2,nodeC:1") + FOLLOWS_DB,
    spoil: (stage) => stage.takeProgram("nodeB", WEB),
    verdict: "unprotected leader",
  },
  { name: "ignored", nodes: 3, spoil: wanted(WEB, "ignored"), verdict: "unmanaged ignored" },
  { name: "stopped", nodes: 3, spoil: wanted(WEB, "stopped"), verdict: "unmanaged stopped" },
];

/** How long a simulated resource may take from the proof to its process. */
const START_S = 1.5;

for (const { name, spoil, verdict, reason, asked, victim, survivesAnyway, ...setup } of CASES) {
  Deno.test(`the verdict comes true: ${name}`, () => {
    const stage = new Stage(1, { nodes: 2, resources: { [WEB]: {} }, rules: PREFERENCE, ...setup });
    assert.ok(stage.node("nodeA").host.processes.get(resourceId(WEB)), "it runs on nodeA");
    spoil?.(stage);
    if (spoil !== undefined) stage.run(SETTLE_MS);
    const running = stage.cluster.nodes.filter(({ runtime }) => runtime !== null);
    const outages = (asked ?? running.map((node) => node.name)).map((node) => {
      const status = stage.status(node);
      const { protection, protected: isSafe } = status.resources.find(({ id }) => id === WEB) ?? {};
      assert.ok(protection);
      assert.equal(`${protection.code} ${protection.cause}`, `ha.${verdict}`, protection.reason);
      assert.match(protection.reason, reason ?? /./);
      assert.equal(isSafe, verdict.startsWith("protected"));
      assert.equal(protection.remedy === "", isSafe);
      const warnings = warningsOf(status);
      if (verdict.startsWith("unprotected")) assert.notDeepEqual(warnings, []);
      else assert.deepEqual(warnings.filter(({ code }) => code === "ha.unprotected"), []);
      return protection.outage_s;
    });
    const tookS = stage.powerOff(victim ?? "nodeA", [WEB]).get(WEB);
    assert.equal(tookS !== undefined, verdict.startsWith("protected") || survivesAnyway === true);
    for (const outageS of outages) {
      if (outageS !== null) {
        assert.ok((tookS ?? NaN) <= outageS + START_S, `${tookS} s, ${outageS} s`);
      }
    }
  });
}

Deno.test("the verdict expects a database to be taken over once the lease has expired", () => {
  const id = "ocf:shop";
  const resources = { [id]: { agent: "heartbeat:pgsqlms" } };
  const stage = new Stage(1, { nodes: 3, resources, rules: only(id, "nodeA:2,nodeB:1") });
  const outagesWith = (warning: string) => {
    const record = {
      ...newDatabase(["nodeA", "nodeB"], 0),
      writer: "nodeA",
      current: { nodeA: DURABLE, nodeB: DURABLE },
      checks: { nodeA: warning, nodeB: "" },
      instances: { nodeA: { proven: "a" }, nodeB: {} },
    };
    stage.admin.write(databasePath("shop"), JSON.stringify(record));
    stage.run(1000);
    return stage.cluster.nodes.map(({ name }) =>
      stage.status(name).resources[0]?.protection?.outage_s
    );
  };
  assert.deepEqual(outagesWith("a role lowers synchronous_commit"), [4.2, 4.2, 4.2]);
  assert.deepEqual(outagesWith(""), [2.2, 2.2, 2.2]);
  assert.ok((stage.powerOff("nodeA", [id]).get(id) ?? NaN) <= 2.2 + START_S);
});

Deno.test("users are told that an address does not wait for the watchdog, unless a process holds it", () => {
  const [alone, bound] = ["ip:10.9.0.1", "ip:10.9.0.2"];
  const resources = { [WEB]: {}, [alone]: {}, [bound]: {} };
  const rules = rule("node-affinity: home", { resources: `${WEB},${alone}`, nodes: "nodeA" }) +
    group("both", `${WEB},${bound}`);
  const stage = new Stage(1, { nodes: 3, resources, rules });
  for (const { name } of stage.cluster.nodes) {
    const status = stage.status(name);
    const outages = status.resources.map(({ id, protection }) => [id, protection?.outage_s]);
    assert.deepEqual(Object.fromEntries(outages), { [WEB]: 4.2, [alone]: 3.5, [bound]: 4.2 });
    const row = takeoverTimes(status).find(({ proof }) => proof === "expiry");
    assert.deepEqual([row?.value, row?.nodes.length], [3405, 3]);
  }
  stage.node("nodeA").host.powerCut(null);
  stage.run(2000);
  const [silent] = stage.status("nodeB").nodes;
  assert.match(silent ? whenTaken(silent) : "", /^within 3 s \(ip:10.9.0.1 within 2 s\)$/);
});

Deno.test("the table of takeover times has the network gate for each node that knows gates", () => {
  const { cluster, nodes } = new Stage(1, { nodes: 3, resources: { [WEB]: {} } }).status("nodeA");
  const mixed = nodes.map((node) => node.name === "nodeC" ? { ...node, version: "0.4.0" } : node);

  const row = takeoverTimes({ cluster, nodes: mixed }).find(({ proof }) => proof === "gate");
  assert.deepEqual([row?.value, row?.nodes], [2155, ["nodeA", "nodeB"]]);
});

Deno.test("a node that keeps being cut off does not blame the others", () => {
  const stage = new Stage(1, { nodes: 3, resources: { [WEB]: {} }, rules: PREFERENCE });
  const { network } = stage.cluster.site;
  for (let cuts = 0; cuts < 3; cuts++) {
    network.partition([[0, 1], [2]]);
    stage.run(3000);
    network.heal();
    stage.run(3000);
  }
  for (const { name } of stage.cluster.nodes) {
    assert.equal(stage.status(name).resources[0]?.protection?.takeover_node, "nodeB", name);
  }
});

Deno.test("no takeover is announced for a resource that no other node would get", () => {
  const announce = (setup: Partial<Setup>, order?: string) => {
    const resources = { [WEB]: {} };
    const stage = new Stage(1, {
      nodes: 3,
      resources,
      rules: only(WEB, "nodeA:2,nodeB:1"),
      ...setup,
    });
    if (order !== undefined) stage.admin.order(order);
    stage.run(SETTLE_MS);
    stage.node("nodeA").host.powerCut(null);
    stage.run(3000);
    const status = stage.status("nodeB");
    return describeTakeover(status.nodes[0] ?? assert.fail(), status);
  };

  assert.match(announce({}), /^takeover within \d s$/);
  assert.match(
    announce({ rules: only(WEB, "nodeA") }),
    /^no takeover, because rule .* only on nodeA/,
  );
  assert.equal(
    announce({}, "maintenance nodeB on"),
    "no takeover, because nodeB is in maintenance",
  );
  const rules = only(WEB, "nodeA") + only("exec:db", "nodeA:2,nodeB:1");
  assert.match(announce({ resources: BOTH, rules }), /^takeover within \d s, except where rule/);
});

Deno.test("the status warns of a removed node until its witness votes here again", () => {
  const stage = new Stage(1, {
    nodes: 2,
    witness: "remote",
    resources: { [WEB]: {} },
    rules: PREFERENCE,
  });
  const warnsOf = (witness: string | undefined) => {
    stage.admin.write("ha/still_electable", `nodeC ${witness}\n`);
    stage.run(1000);
    return warningsOf(stage.status("nodeA")).some(({ what }) => what.includes("removal of nodeC"));
  };
  assert.ok(warnsOf("another"));
  assert.ok(!warnsOf(stage.node("nodeA").runtime?.spec.witness?.disk));
});

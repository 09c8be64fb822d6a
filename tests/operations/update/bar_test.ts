/** Old code stays barred until dpkg has reported the same versions on both hosts. */
import assert from "node:assert/strict";
import { ConvertingPair } from "./converting_pair.ts";

const APT = "apt-get update && apt-get -y upgrade";
const FROM_FILE = "dpkg -i /root/a.deb";
const IDLE = "systemctl daemon-reload";
const HOW_IT_ENDS = /cannot start on nodeB until pentad update finds the same package versions/;

/** Version 2 converts the data on nodeA, gets no copy, and fails its check. */
async function failUpdate(pair: ConvertingPair, command?: string): Promise<void> {
  pair.failsItsCheck = true;
  const { why, notes } = await pair.update(command);
  assert.match(why, /^exec:a fails/);
  assert.deepEqual([pair.dataVersion, pair.barred], [2, ["nodeB"]]);
  assert.match(notes, HOW_IT_ENDS);
}

async function expectNoTakeover(pair: ConvertingPair): Promise<void> {
  pair.kill("nodeA");
  await pair.until(() => true);
  assert.deepEqual([pair.barred, pair.hasOldCodeRun], [["nodeB"], false]);
}

Deno.test("a command that installs nothing leaves the bar", async () => {
  using pair = new ConvertingPair();
  await failUpdate(pair);
  await failUpdate(pair, IDLE);
  await expectNoTakeover(pair);
});

Deno.test("a standby without its mirror is barred, although apt offers it nothing", async () => {
  using pair = new ConvertingPair();
  pair.hosts.nodeB.canGetUpdate = false;
  await failUpdate(pair, APT);
  await expectNoTakeover(pair);
});

Deno.test("an update that leaves a bar does not succeed, and says how the bar ends", async () => {
  using pair = new ConvertingPair();
  pair.hosts.nodeB.canGetUpdate = false;
  assert.match((await pair.update(APT)).why, HOW_IT_ENDS);

  pair.hosts.nodeB.version = 2;
  const { why, notes } = await pair.update(IDLE);
  assert.deepEqual([why, pair.barred], ["", []]);
  assert.match(notes, /all hosts are up to date/);
});

const DOUBTS: Readonly<Record<string, (hosts: ConvertingPair["hosts"]) => void>> = {
  "dpkg lists nothing on the standby": ({ nodeB }) => void (nodeB.version = 0),
  "dpkg lists nothing on the updated host": ({ nodeA }) => void (nodeA.version = 0),
  "no host names the service's packages": ({ nodeA, nodeB }) => void (nodeA.own = nodeB.own = []),
  "the standby has half of the new version": ({ nodeB }) => {
    Object.assign(nodeB, { version: 2, state: "half-installed" });
  },
  "the updated host has half of the old version": ({ nodeA }) => {
    Object.assign(nodeA, { version: 1, state: "half-installed" });
  },
};
for (const [name, castDoubt] of Object.entries(DOUBTS)) {
  Deno.test(`the bar stays if ${name}`, async () => {
    for (const failsItsCheck of [true, false]) {
      using pair = new ConvertingPair();
      await failUpdate(pair);
      castDoubt(pair.hosts);
      pair.failsItsCheck = failsItsCheck;
      assert.notEqual((await pair.update(IDLE)).why, "");
      assert.deepEqual(pair.barred, ["nodeB"]);
    }
  });
}

Deno.test("the bar ends although only the updated host takes the package for the service's", async () => {
  using pair = new ConvertingPair();
  await failUpdate(pair);
  Object.assign(pair.hosts.nodeB, { version: 2, own: [] });
  assert.deepEqual([(await pair.update(IDLE)).why, pair.barred], ["", []]);
});

Deno.test("a damaged record of the bar stops an update before any change", async () => {
  using pair = new ConvertingPair();
  pair.node.put("ha/updates/exec-a", '{"node": "nodeA", "barr');
  assert.match((await pair.update()).why, /^ha.updates.exec-a is damaged/);
  assert.equal(pair.dataVersion, 1);
});

Deno.test("a standby that has the new version is not barred when the check fails", async () => {
  for (const command of [FROM_FILE, undefined]) {
    using pair = new ConvertingPair();
    pair.failsItsCheck = true;
    if (command === undefined) pair.hosts.nodeB.version = 2;
    assert.match((await pair.update(command)).why, /^exec:a fails/);
    assert.deepEqual([pair.dataVersion, pair.barred], [2, []]);
  }
});

Deno.test("with a copy, a standby without its mirror is the way back", async () => {
  using pair = new ConvertingPair();
  Object.assign(pair, { failsItsCheck: true, hasRoomForCopy: true });
  pair.hosts.nodeB.canGetUpdate = false;
  await pair.update(APT);
  assert.deepEqual([pair.activeNode, pair.barred], ["nodeB", []]);
});

Deno.test("a failover during a command bars the former host until the versions are known", async () => {
  for (const command of [FROM_FILE, IDLE]) {
    using pair = new ConvertingPair();
    pair.onInstall = () => pair.kill("nodeA");
    assert.equal((await pair.update(command)).why, "nodeA has gone down");
    assert.deepEqual([pair.activeNode, pair.barred], ["nodeB", ["nodeA"]]);

    pair.onInstall = () => {};
    await pair.reviveOnceMissed();
    assert.equal((await pair.update(command)).why, "");
    assert.deepEqual([pair.barred, pair.hasOldCodeRun], [[], false]);
  }
});

Deno.test("a failover bars nobody while the update has changed nothing", async () => {
  using pair = new ConvertingPair();
  pair.hosts.nodeA.version = 2;
  pair.onCommitted = () => {
    if (pair.node.document.nodes.some(({ state }) => state === "maintenance")) pair.kill("nodeA");
  };
  assert.equal((await pair.update(IDLE)).why, "nodeA has gone down");
  assert.deepEqual([pair.activeNode, pair.barred], ["nodeB", []]);
});

Deno.test("a service does not return to a host that alone has got new code", async () => {
  using pair = new ConvertingPair({ "ip:a": "nodeA", "ip:b": "nodeB" });
  // The command finds its file only on the host that has the last turn.
  pair.hosts.nodeB.canGetUpdate = false;

  const { why, notes } = await pair.update(FROM_FILE);
  assert.deepEqual([why, pair.activeNode, pair.dataVersion], ["", "nodeB", 1]);
  assert.match(notes, /different versions of a: 2 on nodeA, 1 on nodeB/);
  assert.doesNotMatch(notes, /up to date/);
});

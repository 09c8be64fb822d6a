/** `datacenter.cfg`, as far as the HA part reads it, and how a shutdown policy affects a stop. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { readDatacenter, SHUTDOWN_POLICIES } from "../../../mod/ha/files/datacenter.ts";
import { partingOf } from "../../../mod/ha/node/shutdown.ts";

Deno.test("readDatacenter() reads ha and crs, and ignores the rest", () => {
  const text = "keyboard: de\nha: shutdown_policy=migrate\ncrs: ha=basic,ha-rebalance-on-start=1\n";
  const { shutdownPolicy, scheduling, faults } = readDatacenter(text);
  assert.deepEqual([shutdownPolicy, scheduling, faults], ["migrate", "basic", []]);
  const none = readDatacenter("");
  assert.deepEqual([none.shutdownPolicy, none.scheduling], ["conditional", "dynamic"]);
});

Deno.test("readDatacenter() reports the line of an unreadable value, and keeps the default", () => {
  const { shutdownPolicy, scheduling, faults } = readDatacenter(
    "# ours\nha: shutdown_policy=never\ncrs: ha=best\n",
  );
  assert.deepEqual([shutdownPolicy, scheduling], ["conditional", "dynamic"]);
  assert.deepEqual(faults.map(({ line }) => line), [2, 3]);
  assert.match(
    faults[0]?.why ?? "",
    /"never" is not one of freeze, failover, conditional, migrate/,
  );
});

Deno.test("readDatacenter() reports lines that have no effect on any program", () => {
  const text =
    "keyboard: de\n# ours\n\nha shutdown_policy=migrate\nmax_worker: 4\nmac_prefix: BC:24\n";
  const { faults } = readDatacenter(text);
  assert.deepEqual(faults.map(({ line }) => line), [4, 5]);
  assert.match(faults[1]?.why ?? "", /did you mean "max_workers"/);
});

Deno.test("readDatacenter() shows the syntax of a shutdown policy", () => {
  const mistakes = ["ha: shutdown-policy=migrate", "ha: shutdown_policy: migrate", "ha: migrate"];
  for (const text of [...mistakes, "shutdown_policy: migrate", "shutdown-policy: migrate"]) {
    const { faults: [fault] } = readDatacenter(text);
    assert.match(fault?.why ?? "", /write, for example, "ha: shutdown_policy=migrate"/, text);
  }
  assert.match(readDatacenter("max_workers: 0").faults[0]?.why ?? "", /from 1 to 64/);
});

for (const [what, end] of [["Windows", "\r\n"], ["old Macs", "\r"]]) {
  Deno.test(`readDatacenter() reads the line endings of ${what}`, () => {
    const text = ["keyboard: de", "HA: Shutdown_policy=Migrate", "max_workers:8", ""].join(end);
    const { shutdownPolicy, maxWorkers, faults } = readDatacenter(text);
    assert.deepEqual([shutdownPolicy, maxWorkers, faults], ["migrate", 8, []]);
  });
}

Deno.test("readDatacenter() never throws", async () => {
  await fc.assert(fc.property(fc.string(), (text) => {
    assert.ok(
      SHUTDOWN_POLICIES.includes(readDatacenter(`ha: ${text}\ncrs: ${text}`).shutdownPolicy),
    );
  }));
});

const PARTINGS = `
  conditional reboot freeze | conditional poweroff failover | conditional stop failover
  freeze reboot freeze | freeze poweroff freeze | freeze stop failover
  failover reboot failover | failover poweroff failover | failover restart freeze
  migrate reboot migrate | migrate poweroff migrate | migrate restart freeze
`;
for (const row of PARTINGS.trim().split(/[|\n]/)) {
  const [policy, how, expected] = row.trim().split(" ");
  Deno.test(`partingOf(): ${policy}, ${how} → ${expected}`, () => {
    const known = SHUTDOWN_POLICIES.find((each) => each === policy);
    assert.ok(known !== undefined);
    assert.ok(how === "reboot" || how === "poweroff" || how === "restart" || how === "stop");
    assert.equal(partingOf(known, how), expected);
  });
}

Deno.test("readDatacenter() reads the load balancing settings and the migration network", () => {
  const { rebalancing, migrationNetwork, faults } = readDatacenter(
    "crs: ha=static,ha-auto-rebalance=1,ha-auto-rebalance-threshold=0.4," +
      "ha-auto-rebalance-margin=5,ha-rebalance-on-start=yes\n" +
      "migration: type=secure,network=10.1.0.0/24\n",
  );
  assert.deepEqual(faults, []);
  const expected = { onStart: true, running: true, threshold: 0.4, hold: 3, margin: 0.05 };
  assert.deepEqual(rebalancing, expected);
  assert.equal(migrationNetwork?.prefix, 24);
  const wrong = readDatacenter("crs: ha-auto-rebalance-threshold=200\nmigration: network=10.1\n");
  assert.deepEqual(wrong.rebalancing, readDatacenter("").rebalancing);
  assert.equal(wrong.migrationNetwork, null);
  assert.deepEqual(wrong.faults.map(({ line }) => line), [1, 2]);
  assert.match(wrong.faults[0]?.why ?? "", /"200" is not a number from 0 to 100/);
});

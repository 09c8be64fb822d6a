/** HA groups of Proxmox VE 8 work like the rules into which version 9 converts them. */
import assert from "node:assert/strict";
import { readGroups, withGroups } from "../../../mod/ha/files/groups.ts";
import { readResources } from "../../../mod/ha/files/resources.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { RuleBook } from "../../../mod/ha/rules/lookup.ts";
import { readRules } from "../../../mod/ha/rules/rules.ts";

const GROUPS = "group: licensed\n\tnodes nodeB:2,nodeA\n\trestricted 1\n\tnofailback 1\n\n" +
  "group: liked\n\tnodes nodeC\n\tcomment fast\n";

function grouped(group: string, groups = GROUPS, record: string | null = "") {
  const definitions = readResources(`vm: 100\n\tgroup ${group}\nvm: 101\n\tstate enabled\n`, "");
  assert.deepEqual(definitions.faults, []);
  return withGroups(definitions, readGroups(groups, record));
}

Deno.test("withGroups() converts a group into the same rule as Proxmox VE 9 does", () => {
  const { rules, definitions, faults } = grouped("licensed");
  assert.deepEqual(faults, []);
  assert.deepEqual(rules, [{
    ...{ kind: "node-affinity", affinity: "positive", id: "ha-group-licensed", at: 1 },
    ...{ resources: ["vm:100"], disabled: false, strict: true, weight: null },
    nodes: new Map([["nodeB", 2], ["nodeA", 0]]),
  }]);
  const failback = [...definitions.resources.values()].map((each) => each.failback);
  assert.deepEqual(failback, [false, true]);
  const liked = grouped("liked");
  assert.deepEqual(liked.rules.map(({ strict }) => strict), [false]);
  assert.deepEqual([...liked.definitions.resources.values()].map((each) => each.failback), [
    true,
    true,
  ]);
});

Deno.test("withGroups() reports an undefined group", () => {
  const { rules, faults } = grouped("prefer1");
  assert.deepEqual(rules, []);
  assert.match(faults[0]?.why ?? "", /vm:100 is in the group "prefer1", which does not exist/);
});

Deno.test("an unreadable group keeps its last good definition", () => {
  const bad = GROUPS.replace("restricted 1", "restricted perhaps");
  assert.deepEqual(grouped("licensed", bad, GROUPS).rules.map(({ strict }) => strict), [true]);
  assert.match(grouped("licensed", bad, GROUPS).faults[0]?.why ?? "", /must be 0 or 1/);
  assert.deepEqual(grouped("licensed", bad, "").rules, []);
  assert.deepEqual(grouped("licensed", "pool: licensed\n", GROUPS).rules.length, 1);
});

Deno.test("a group stays restricted even while the rule converted from it also exists", () => {
  const { rules: groupRules } = grouped("licensed");
  const rule = "\tresources vm:100\n\tnodes nodeB:2,nodeA\n\tstrict 1\n";
  for (const name of ["ha-group-licensed", "another-name"]) {
    const file = readRules(`node-affinity: ${name}\n${rule}`);
    const book = new RuleBook(file, { nodes: ["nodeA", "nodeB", "nodeC"], groupRules });
    assert.deepEqual(book.bound(resourceId("vm:100")).nodeRules.map(({ id }) => id), [name]);
    assert.deepEqual(book.faults.map((each) => [each.file, each.line]), [["ha/groups.cfg", 1]]);
    assert.match(book.faults[0]?.why ?? "", new RegExp(`contradicts "${name}"`));
  }
});

/** `ha/rules.cfg`: what is read, what is refused, and which rules contradict each other. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { resourceId } from "../../../mod/base/id.ts";
import { RuleBook } from "../../../mod/ha/rules/lookup.ts";
import { conflictsOf, withoutConflicts } from "../../../mod/ha/rules/conflicts.ts";
import { readRules, withNodes } from "../../../mod/ha/rules/rules.ts";
import { section } from "../scene.ts";
import { parseSections, printSections } from "../../../mod/ha/files/section_config.ts";

function rulesOf(...lines: readonly string[]): string {
  return lines.map(section).join("\n");
}

Deno.test("readRules() reads each kind as Proxmox VE writes it", () => {
  const { rules, faults } = readRules(
    "# ours\nnode-affinity: disks\n\tresources vm:100, exec:db\n\tnodes nodeA:2,nodeB\n" +
      "\tstrict yes\n\tcomment fast\u2028ones\n\n" +
      rulesOf(
        "resource-affinity apart resources=exec:a,exec:b affinity=negative disable",
        "resource-affinity near resources=exec:a,exec:b affinity=positive weight=20",
        "ordering first resources=exec:a,exec:b,exec:c strict=1",
      ),
  );
  assert.deepEqual(faults, []);
  const [disks, apart, near, first] = rules;
  assert.deepEqual(disks, {
    kind: "node-affinity",
    id: "disks",
    at: 2,
    resources: ["vm:100", "exec:db"],
    disabled: false,
    affinity: "positive",
    nodes: new Map([["nodeA", 2], ["nodeB", 0]]),
    strict: true,
    weight: null,
  });
  assert.equal(apart?.disabled, true);
  assert.equal(near?.kind === "resource-affinity" && near.weight, 20);
  assert.equal(first?.kind === "ordering" && first.strict, true);
});

const FAULTS: readonly (readonly [string, RegExp])[] = [
  ["node-affinity 1st resources=exec:a nodes=nodeA", /not a valid rule name/],
  ["node-affinity r nodes=nodeA", /contains no resources/],
  ["node-affinity r resources=web nodes=nodeA", /"web" is not of the form kind:name/],
  ["node-affinity r resources=exec:a,exec:a nodes=nodeA", /same resource twice/],
  ["node-affinity r resources=exec:a", /"nodes" is empty/],
  ["node-affinity r resources=exec:a nodes=no_de", /not of the form node\[:priority\]/],
  ["node-affinity r resources=exec:a nodes=nodeA:-1", /priority of "nodeA"/],
  ["node-affinity r resources=exec:a nodes=nodeA:1001", /priority of "nodeA"/],
  ["node-affinity r resources=exec:a nodes=nodeA,nodeA:2", /"nodeA" twice/],
  ["node-affinity r resources=exec:a nodes=nodeA strict=maybe", /must be 0 or 1/],
  ["node-affinity r resources=exec:a nodes=nodeA weight=0", /weight must be a number from 1 to/],
  [
    "node-affinity r resources=exec:a nodes=nodeA weight=9 strict=1",
    /a strict rule cannot have a weight/,
  ],
  ["node-affinity r resources=exec:a nodes=nodeA affinity=maybe", /positive or negative/],
  ["node-affinity r resources=exec:a nodes=nodeA:2 affinity=negative", /cannot have priorities/],
  ["resource-affinity r resources=exec:a affinity=positive", /at least two resources/],
  ["resource-affinity r resources=exec:a,exec:b", /positive or negative/],
  ["location r resources=exec:a,exec:b", /"location" is not one of node-affinity/],
];
for (const [line, expected] of FAULTS) {
  Deno.test(`readRules() refuses "${line}"`, () => {
    const good = section("ordering good resources=exec:a,exec:b");
    const { rules, faults } = readRules(`${section(line)}${good}`);
    assert.match(faults[0]?.why ?? "", expected);
    assert.ok((faults[0]?.line ?? 0) < line.split(" ").length, "it is in its section");
    assert.deepEqual(rules.map(({ id }) => id), ["good"], "the others stand");
  });
}

Deno.test("readRules() rejects duplicate names and too many rules", () => {
  const twice = rulesOf(
    "ordering r resources=exec:a,exec:b",
    "resource-affinity r resources=exec:a,exec:b affinity=positive",
  );
  assert.match(readRules(twice).faults[0]?.why ?? "", /"r" is not in force: another section/);
  const many = Array.from({ length: 1001 }, (_, at) => `ordering r${at} resources=exec:a,exec:b`);
  const { excess, rules } = readRules(rulesOf(...many));
  assert.deepEqual([excess, rules.length], ["a file can have at most 1000 sections", 0]);
});

const A = "resources=exec:a";
const AB = "resources=exec:a,exec:b";
const BC = "resources=exec:b,exec:c";
const AC = "resources=exec:a,exec:c";
const ABC = "resources=exec:a,exec:b,exec:c";
const NEAR = "affinity=positive";
const APART = "affinity=negative";

/** Rules in order → `rule>other` for each conflict. */
const CONFLICTS: readonly (readonly [string, readonly string[], string])[] = [
  ["none", [
    ...[`node-affinity n ${AB} nodes=nodeA,nodeB strict=1`, `resource-affinity r ${AB} ${APART}`],
    `ordering o ${AB}`,
  ], ""],
  ["two node rules for one resource", [
    `node-affinity one ${A} nodes=nodeA`,
    `node-affinity two ${AB} nodes=nodeB`,
  ], "two>one"],
  ["…but one of them is only a preference", [
    `node-affinity one ${A} nodes=nodeA`,
    `node-affinity two ${AB} nodes=nodeB weight=5`,
  ], ""],
  ["…but one of them is disabled", [
    `node-affinity one ${A} nodes=nodeA disable=1`,
    `node-affinity two ${AB} nodes=nodeB`,
  ], ""],
  ["together and apart", [
    `resource-affinity near ${AB} ${NEAR}`,
    `resource-affinity apart ${ABC} ${APART}`,
  ], "apart>near"],
  ["transitively together, and apart", [
    `resource-affinity apart ${AC} ${APART}`,
    `resource-affinity one ${AB} ${NEAR}`,
    `resource-affinity two ${BC} ${NEAR}`,
  ], "one>apart"],
  ["…but apart is only a preference", [
    `resource-affinity near ${AB} ${NEAR}`,
    `resource-affinity apart ${AB} ${APART} weight=10`,
  ], ""],
  ["together, on no common node", [
    `node-affinity one resources=exec:a nodes=nodeA,nodeB strict=1`,
    `node-affinity two resources=exec:b nodes=nodeC strict=1`,
    `resource-affinity near ${AB} ${NEAR}`,
  ], "two>one"],
  ["…but not strictly", [
    `node-affinity one resources=exec:a nodes=nodeA,nodeB strict=1`,
    `node-affinity two resources=exec:b nodes=nodeC`,
    `resource-affinity near ${AB} ${NEAR}`,
  ], ""],
  ["apart, on too few nodes", [
    `node-affinity two ${ABC} nodes=nodeA,nodeB strict=1`,
    `resource-affinity apart ${ABC} ${APART}`,
  ], "apart>two"],
  ["apart, on just enough nodes, if each gives way", [
    `node-affinity n1 resources=exec:a nodes=nodeA,nodeB,nodeC strict=1`,
    `node-affinity n2 resources=exec:b nodes=nodeA,nodeB strict=1`,
    `node-affinity n3 resources=exec:c nodes=nodeA strict=1`,
    `resource-affinity apart ${ABC} ${APART}`,
  ], ""],
  ["apart, with more resources than nodes", [
    `resource-affinity apart resources=exec:a,exec:b,exec:c,exec:d ${APART}`,
  ], "apart>"],
  ["circular ordering rules", [
    `ordering one ${AB}`,
    `ordering two ${BC}`,
    `ordering three resources=exec:c,exec:a`,
  ], "three>one"],
];
for (const [what, lines, expected] of CONFLICTS) {
  Deno.test(`conflictsOf(): ${what} → ${expected === "" ? "none" : expected}`, () => {
    const found = conflictsOf(readRules(rulesOf(...lines)).rules, ["nodeA", "nodeB", "nodeC"]);
    const told = found.map(({ rule, other }) => `${rule}>${other ?? ""}`);
    assert.equal(told[0] ?? "", expected);
  });
}

/** Rules in order → those in force. */
const IN_FORCE: readonly (readonly [string, readonly string[], string])[] = [
  ["two node rules, one of them for both resources", [
    `node-affinity one ${A} nodes=nodeA`,
    `node-affinity two ${AB} nodes=nodeA,nodeB`,
    `node-affinity three resources=exec:b nodes=nodeB`,
  ], "one three"],
  ["a rule that excludes every node", [
    `node-affinity none ${A} nodes=nodeA,nodeB,nodeC affinity=negative`,
    `node-affinity one ${A} nodes=nodeA`,
  ], "one"],
  ["apart, together, apart", [
    `resource-affinity one ${AB} ${APART}`,
    `resource-affinity two ${ABC} ${NEAR}`,
    `resource-affinity three ${BC} ${APART}`,
  ], "one three"],
  ["no common node, but the rule that needs one is not in force", [
    `node-affinity one ${A} nodes=nodeA strict=1`,
    `node-affinity two resources=exec:b nodes=nodeB strict=1`,
    `resource-affinity apart ${AB} ${APART}`,
    `resource-affinity near ${AB} ${NEAR}`,
  ], "one two apart"],
];
for (const [what, lines, expected] of IN_FORCE) {
  Deno.test(`withoutConflicts(): ${what} → ${expected}`, () => {
    const rules = withNodes(readRules(rulesOf(...lines)).rules, ["nodeA", "nodeB", "nodeC"]);
    assert.equal(withoutConflicts(rules).rules.map(({ id }) => id).join(" "), expected);
  });
}

Deno.test("withoutConflicts() never drops a rule that is compatible with those in force", async () => {
  const pick = (from: readonly string[], minLength: number) =>
    fc.uniqueArray(fc.constantFrom(...from), { minLength }).map((each) => each.join());
  const names = ["exec:a", "exec:b", "exec:c", "exec:d"];
  const line = fc.oneof(
    fc.tuple(pick(names, 1), pick(["nodeA", "nodeB", "nodeC"], 1), fc.boolean()).map(
      ([of, nodes, strict]) => `node-affinity # resources=${of} nodes=${nodes} strict=${+strict}`,
    ),
    fc.tuple(pick(names, 2), fc.constantFrom(NEAR, APART)).map(
      ([of, affinity]) => `resource-affinity # resources=${of} ${affinity}`,
    ),
    pick(names, 2).map((of) => `ordering # resources=${of}`),
  );
  await fc.assert(
    fc.property(fc.array(line, { maxLength: 8 }), (lines) => {
      const named = lines.map((each, at) => each.replace("#", `r${at}`));
      const { rules } = readRules(rulesOf(...named));
      const held = withoutConflicts(rules).rules;
      assert.deepEqual(conflictsOf(held), []);
      for (const left of rules.filter((each) => !held.includes(each))) {
        const more = rules.filter((each) => each === left || held.includes(each));
        assert.notDeepEqual(conflictsOf(more), [], left.id);
      }
    }),
    { numRuns: 2000 },
  );
});

Deno.test("RuleBook drops a rule that contradicts an earlier one, and reports its line", () => {
  const text = rulesOf(
    `resource-affinity near ${AB} ${NEAR}`,
    `resource-affinity apart ${AB} ${APART}`,
  );
  const book = new RuleBook(readRules(text));
  assert.deepEqual(book.together(resourceId("exec:a")), ["exec:a", "exec:b"]);
  assert.deepEqual(book.bound(resourceId("exec:a")).apart, []);
  const [fault] = book.faults;
  assert.equal(fault?.line, 5);
  assert.match(fault?.why ?? "", /rule "apart" is not in force, because it contradicts "near"/);
});

Deno.test("RuleBook merges overlapping positive rules, and computes ordering depth", () => {
  const book = new RuleBook(readRules(rulesOf(
    `resource-affinity one ${AB} ${NEAR}`,
    `resource-affinity two ${BC} ${NEAR}`,
    `ordering o ${ABC}`,
    `ordering p resources=exec:c,exec:d`,
  )));
  assert.deepEqual(book.together(resourceId("exec:c")), ["exec:a", "exec:b", "exec:c"]);
  const depths = ["a", "b", "c", "d", "e"].map((name) => book.depth(resourceId(`exec:${name}`)));
  assert.deepEqual(depths, [0, 1, 2, 3, 0]);
});

Deno.test("readRules(): negative node affinity selects the other nodes, never the listed ones", () => {
  const nodes = ["nodeA", "nodeB", "nodeC"];
  const book = (...lines: string[]) => new RuleBook(readRules(rulesOf(...lines)), { nodes });
  const away = `node-affinity away ${A} nodes=nodeA affinity=negative`;
  const named = (
    rule: { readonly nodes: ReadonlyMap<string, number> } | null | undefined,
  ) => [...rule?.nodes.keys() ?? []];
  assert.deepEqual(named(book(away).nodeRule(resourceId("exec:a"))), ["nodeB", "nodeC"]);
  assert.deepEqual(
    named(book(`${away} strict=1`).bound(resourceId("exec:a")).nodeRules[0]),
    ["nodeB", "nodeC"],
  );
  const { faults, ...none } = book(
    `node-affinity r ${A} nodes=nodeA,nodeB,nodeC affinity=negative`,
  );
  assert.match(faults[0]?.why ?? "", /"r" is not in force: the rule excludes every node/);
  assert.equal(none.unknown, false);
});

Deno.test("readRules(): a rule with an unknown key, which may invert it, is not partly applied", () => {
  const text = `node-affinity: r\n\tresources exec:a\n\tnodes nodeA\n\tunless weekend\n`;
  const held = readRules(text, "");
  assert.deepEqual(held.rules, []);
  assert.match(held.faults[0]?.why ?? "", /"unless" is unknown/);
  const before = text.replace("\tunless weekend\n", "").replace("nodeA", "nodeB");
  const [rule] = readRules(text, before).rules;
  assert.deepEqual(rule?.kind === "node-affinity" && [...rule.nodes.keys()], ["nodeB"]);
  // Older versions kept no record, and obeyed the rule as far as they understood it: an upgrade
  // must not move anything.
  assert.equal(readRules(text, null).rules.length, 1);
});

Deno.test("readRules() reports a misspelt key or value, not the resulting missing one", () => {
  const rule = "resource-affinity: r\n\tresources exec:a,exec:b\n";
  for (
    const [line, why] of [
      ["affinty negative", /"affinty" is unknown; did you mean "affinity"\?$/],
      ["affinity negativ", /affinity must be positive or negative, not "negativ"$/],
    ] as const
  ) {
    const [fault] = readRules(`${rule}\t${line}\n`, "").faults;
    assert.match(fault?.why ?? "", why);
    assert.equal(fault?.line, 3);
  }
});

Deno.test("rule sections round-trip through parsing and printing, and never throw", async () => {
  const text =
    "# head\n\nnode-affinity: r\n\t# why\n\tresources exec:a\n\tnodes nodeA\n\tnew-key x\n";
  assert.equal(printSections(parseSections(text)), text);
  const word = fc.constantFrom(
    ...[
      "node-affinity: r",
      "ordering: o",
      "\tresources exec:a,exec:b",
      "\tnodes nodeA:1",
      "\tstrict 1",
    ],
    ...["\taffinity negative", "\tweight 7", "#", "", "x", "\tdisable"],
  );
  await fc.assert(fc.property(fc.array(fc.oneof(word, fc.string()), { maxLength: 12 }), (lines) => {
    const read = readRules(lines.join("\n"));
    new RuleBook(read);
    assert.ok(read.faults.every(({ line }) => line >= 1 && line <= lines.length + 1));
  }));
});

/** Changes to `ha/rules.cfg`: what is kept, and what is refused with which message. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { checkRules, editAllRules, type RuleEdit } from "../../../mod/ha/rules/edit.ts";
import { readRules } from "../../../mod/ha/rules/rules.ts";

const WORLD = {
  nodes: ["nodeA", "nodeB"],
  resources: ["exec:a", "exec:b", "exec:c"],
  record: null,
};
const FILE = "# ours\n\nresource-affinity: apart\n\t# because\n\tresources exec:a,exec:b\n" +
  "\taffinity negative\n\tcomment red\n\n# the end\n";

function edited(edit: RuleEdit, text = FILE): string {
  const next = editAllRules(text, [edit], WORLD);
  return typeof next === "string" ? next : `${next.code}: ${next.why}`;
}

function near(id: string, resources: string): RuleEdit {
  const properties = { resources, affinity: "positive" };
  return { edit: "add", kind: "resource-affinity", id, properties };
}

Deno.test("editAllRules() keeps comments and order", () => {
  assert.equal(
    edited({ edit: "set", id: "apart", properties: { weight: "5", affinity: "positive" } }),
    FILE.replace("negative", "positive").replace("red\n", "red\n\tweight 5\n"),
  );
  assert.equal(
    edited({ edit: "set", id: "apart", properties: { comment: null, weight: null } }),
    FILE.replace("\tcomment red\n", ""),
  );
  assert.equal(
    edited(near("near", "exec:b,exec:c")),
    `${FILE}\nresource-affinity: near\n\tresources exec:b,exec:c\n\taffinity positive\n`,
  );
  assert.equal(edited({ edit: "remove", id: "apart" }), "# ours\n\n");
});

const REFUSED: readonly (readonly [string, RuleEdit, RegExp, string?])[] = [
  ["a duplicate name", near("apart", "exec:a,exec:b"), /^ha.rule-exists: "apart"/],
  ["an unknown rule", { edit: "remove", id: "x" }, /^ha.no-such-rule: there is no rule "x"/],
  ["an invalid rule", near("x", "exec:a"), /^ha.bad-rule: rule "x": the rule needs at least two/],
  [
    "an unknown resource",
    near("x", "exec:a,exec:z"),
    /^ha.bad-rule: .* no resource is called "exec:z"/,
  ],
  ["an unknown node", {
    ...{ edit: "add", kind: "node-affinity", id: "x" },
    properties: { resources: "exec:a", nodes: "nodeZ" },
  }, /^ha.bad-rule: .* no node "nodeZ", only nodeA, nodeB/],
  [
    "a conflict, and names both rules",
    near("x", "exec:a,exec:b"),
    /^ha.rule-conflict: "x" and "apart": /,
  ],
  ["a conflict caused by a change", {
    ...{ edit: "set", id: "apart", properties: { resources: "exec:a,exec:b,exec:c" } },
  }, /^ha.rule-conflict: "apart": 3 resources must run on separate nodes/],
  [
    "a rule that makes other rules conflict",
    near("x", "exec:b,exec:c"),
    /^ha.rule-conflict: "x" and "\w+" and "\w+": the rules require exec:a and exec:b to run on the same node, but/,
    `${FILE}resource-affinity: near\n\tresources exec:a,exec:c\n\taffinity positive\n`,
  ],
  ["a broken file", { edit: "remove", id: "x" }, /^ha.bad-file: .*line 1: /, "what\n"],
];
for (const [what, edit, expected, text] of REFUSED) {
  Deno.test(`editAllRules() refuses ${what}`, () => assert.match(edited(edit, text), expected));
}

Deno.test("editAllRules() never writes an invalid rule, given unusual characters or an unknown key", () => {
  const comment = "copied\u2028text";
  const properties = { resources: "exec:a,exec:b,exec:c", comment };
  const text = edited({ edit: "add", kind: "ordering", id: "note", properties });
  const read = readRules(text, "");
  assert.deepEqual([read.faults, read.rules.at(-1)?.id], [[], "note"]);
  const odd = `${FILE}ordering: o\n\tresources exec:a,exec:b\n\tunless night\n`;
  const strict: RuleEdit = { edit: "set", id: "o", properties: { strict: "1" } };
  assert.match(edited(strict, odd), /^ha.bad-rule: rule "o": "unless" is unknown/);
});

Deno.test("editAllRules() can repair one rule while others conflict", () => {
  const text = FILE + "resource-affinity: near\n\tresources exec:a,exec:b\n\taffinity positive\n" +
    "node-affinity: on\n\tresources exec:c\n\tnodes nodeA\n";
  assert.match(edited({ edit: "set", id: "on", properties: { nodes: "nodeB" } }, text), /nodeB/);
  assert.match(edited({ edit: "set", id: "near", properties: { weight: "5" } }, text), /weight 5/);
  assert.deepEqual(checkRules(text, WORLD).map(({ line }) => line), [10]);
  assert.match(
    checkRules(text, WORLD)[0]?.why ?? "",
    /"near" is not in force, because it contradicts "apart"/,
  );
  assert.match(
    checkRules(text, { ...WORLD, nodes: ["nodeB"] }).at(-1)?.why ?? "",
    /no node "nodeA"/,
  );
});

Deno.test("editAllRules() never writes a file that it cannot read back", async () => {
  const ids = fc.subarray(WORLD.resources, { minLength: 1 }).map((all) => all.join());
  const some = fc.record({
    resources: ids,
    nodes: fc.constantFrom("nodeA", "nodeA:1,nodeB", "x y", ""),
    affinity: fc.constantFrom("positive", "negative", "none"),
    strict: fc.constantFrom("1", "0", "maybe", null),
    comment: fc.constantFrom("a # b", "", null),
  }, { requiredKeys: ["resources"] });
  const kinds = fc.constantFrom("node-affinity", "resource-affinity", "ordering" as const);
  const edit = fc.oneof(
    fc.record({
      edit: fc.constant("add" as const),
      kind: kinds,
      id: fc.constantFrom("r", "s", "1"),
    })
      .chain((rest) => some.map((properties): RuleEdit => ({ ...rest, properties }))),
    fc.record({ edit: fc.constant("set" as const), id: fc.constantFrom("r", "s", "apart") })
      .chain((rest) => some.map((properties): RuleEdit => ({ ...rest, properties }))),
  );
  await fc.assert(fc.property(fc.array(edit, { maxLength: 6 }), (edits) => {
    let text = FILE;
    for (const each of edits) {
      const next = editAllRules(text, [each], WORLD);
      if (typeof next === "string") text = next;
    }
    assert.deepEqual(readRules(text).faults, []);
    assert.deepEqual(checkRules(text, WORLD), []);
    assert.match(text, /# because/);
  }));
});

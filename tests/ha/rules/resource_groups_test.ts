/** Groups of resources: how they are written as rules, and which changes are refused. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { resourceId } from "../../../mod/base/id.ts";
import { checkRules, editAllRules, strangersIn } from "../../../mod/ha/rules/edit.ts";
import {
  editsOfGroup,
  type GroupEdit,
  withGroupMembers,
} from "../../../mod/ha/rules/group_edit.ts";
import { RuleBook } from "../../../mod/ha/rules/lookup.ts";
import { groupsIn, membersNamed, withNewMembers } from "../../../mod/ha/rules/resource_groups.ts";
import { readRules } from "../../../mod/ha/rules/rules.ts";

const NAMES = ["a", "b", "c", "d", "e", "f"];
const IDS = NAMES.map((name) => `exec:${name}`);
const WORLD = { nodes: ["nodeA", "nodeB", "nodeC"], resources: IDS, record: null };

/** The file after a change to a group, or why it is refused. */
function after(text: string, edit: GroupEdit): string {
  const edits = editsOfGroup(text, edit, WORLD);
  if ("code" in edits) return `${edits.code}: ${edits.why}`;
  const next = editAllRules(text, edits, WORLD);
  return typeof next === "string" ? next : `${next.code}: ${next.why}`;
}

/** `a,b` as the IDs exec:a and exec:b. */
function ids(text: string): string[] {
  return text === "" ? [] : text.split(",").map((each) => /:/.test(each) ? each : `exec:${each}`);
}

function group(name: string, members: string, text = ""): string {
  return after(text, { edit: "add", name, members: ids(members) });
}

/** A rule that names groups, as the command line adds it. */
function ruled(text: string, kind: string, id: string, properties: Record<string, string>): string {
  const kinds = ["node-affinity", "resource-affinity", "ordering"] as const;
  const known = kinds.find((each) => each === kind) ?? "ordering";
  const edit = withGroupMembers(text, { edit: "add", kind: known, id, properties }, null);
  const next = "code" in edit ? edit : editAllRules(text, [edit], WORLD);
  return typeof next === "string" ? next : `${next.code}: ${next.why}`;
}

function resourcesOf(text: string, id: string): string {
  const rule = readRules(text).rules.find((each) => each.id === id);
  return rule?.resources.map((each) => each.slice(5)).join() ?? "none";
}

const SHOP = "resource-affinity: group-shop\n\tresources exec:a,exec:b,exec:c\n" +
  "\taffinity positive\n\nordering: group-shop-order\n\tresources exec:a,exec:b,exec:c\n" +
  "\tstrict 1\n";

Deno.test("a group is stored as two rules that every version understands", () => {
  assert.equal(group("shop", "a,b,c"), SHOP);
  const book = new RuleBook(readRules(SHOP));
  const [a, b, c] = ["exec:a", "exec:b", "exec:c"].map(resourceId);
  assert.ok(a && b && c);
  assert.deepEqual(book.together(b), [a, b, c]);
  assert.deepEqual(book.before(c).map(({ id, strict }) => [id, strict]), [[b, true]]);
  assert.deepEqual(groupsIn(readRules(SHOP).rules), [
    { name: "shop", members: [a, b, c], at: 1, fault: null },
  ]);
});

function add(name: string, members: string): GroupEdit {
  return { edit: "add", name, members: ids(members) };
}

function leave(members: string): GroupEdit {
  return { edit: "change", name: "shop", add: [], remove: ids(members) };
}

const REFUSED: readonly (readonly [string, GroupEdit, RegExp])[] = [
  ["nobody", add("x", ""), /^ha.bad-group: .* at least two members; list them/],
  ["one member", add("x", "d"), /^ha.bad-group: .* at least two members/],
  ["a name that is taken", add("shop", "d,e"), /^ha.exists: /],
  ["an invalid name", add("x y", "d,e"), /^ha.bad-group: "x y" is not/],
  ["a name too long for its rules", add("x".repeat(53), "d,e"), /at most 52 characters/],
  ["itself", add("x", "d,group:x"), /cannot contain itself/],
  ["another group", add("x", "d,group:shop"), /is a group.* pentad ha rules add ordering/],
  [
    "a member of another group",
    add("x", "d,b"),
    /"exec:b" is already in group:shop; .* pentad ha set group:shop --remove-members exec:b/,
  ],
  ["an unknown resource", add("x", "d,z"), /no resource is called "exec:z"; add it first/],
  ["an invalid ID", { edit: "add", name: "x", members: ["d"] }, /"d" is not of the form kind:name/],
  ["a duplicate member", add("x", "d,e,d"), /"exec:d" is listed twice/],
  [
    "an unknown group",
    { edit: "dissolve", name: "x" },
    /^ha.no-such-resource: .*, only group:shop/,
  ],
  [
    "removing a non-member",
    leave("d"),
    /"exec:d" is not a member of group:shop, whose members are exec:a,/,
  ],
  ["leaving only one member", leave("a,b"), /needs at least two members; .* --keep-members/],
];
for (const [what, edit, expected] of REFUSED) {
  Deno.test(`a change to a group is refused: ${what}`, () => {
    assert.match(after(SHOP, edit), expected);
  });
}

Deno.test("groups that contradict each other are refused, and both rules are named", () => {
  const two = group("web", "d,e", SHOP);
  const strict = { strict: "1" };
  const first = ruled(two, "ordering", "first", { resources: "group:shop,group:web", ...strict });
  const back = ruled(first, "ordering", "back", { resources: "group:web,group:shop", ...strict });
  assert.match(back, /^ha.rule-conflict: "back" and "first": exec:\w would have to start before/);
  const apart = { resources: "exec:a,exec:c", affinity: "negative" };
  assert.match(
    ruled(two, "resource-affinity", "x", apart),
    /^ha.rule-conflict: "x" and "group-shop"/,
  );
  const turned = after(first, { edit: "set", name: "web", members: ids("e,d") });
  assert.equal(resourcesOf(turned, "first"), "a,b,c,e,d", "the order inside of a group can change");
  const unknown = ruled(two, "ordering", "x", { resources: "group:shop,group:none" });
  assert.match(unknown, /^ha.bad-rule: .* no group "group:none", only group:shop, group:web/);
});

Deno.test("rules that name a group follow it when its members change", () => {
  let text = group("web", "d,e", SHOP);
  const all = "group:shop,group:web";
  text = ruled(text, "ordering", "first", { resources: all });
  text = ruled(text, "resource-affinity", "apart", { resources: all, affinity: "negative" });
  text = ruled(text, "node-affinity", "disks", { resources: "group:shop", nodes: "nodeA" });
  const now = () => ["first", "apart", "disks"].map((id) => resourcesOf(text, id));
  assert.deepEqual(now(), ["a,b,c,d,e", "a,d", "a,b,c"]);
  text = after(text, { edit: "change", name: "shop", add: ids("f"), remove: ids("a") });
  assert.deepEqual(now(), ["b,c,f,d,e", "b,d", "b,c,f"]);
  text = after(text, { edit: "set", name: "web", members: ids("a,e") });
  assert.deepEqual(now(), ["b,c,f,a,e", "b,a", "b,c,f"]);
  text = after(text, { edit: "dissolve", name: "shop" });
  assert.deepEqual(now(), ["b,c,f,a,e", "b,a", "b,c,f"], "without the group, its resources stay");
  assert.deepEqual(groupsIn(readRules(text).rules).map(({ name }) => name), ["web"]);
});

Deno.test("a removed resource leaves its group only if no other member depends on it", () => {
  const left = (id: string, text = SHOP) => {
    const next = after(text, { edit: "leave", id: `exec:${id}` });
    return resourcesOf(next, "group-shop-order");
  };
  assert.equal(left("c"), "a,b");
  assert.equal(left("b"), "a,b,c", "exec:c has to stop first");
  assert.equal(left("d"), "a,b,c");
  assert.equal(left("b", group("shop", "a,b")), "none", "a group of one is none");
});

/** The output of `ha rules check` for a manually edited file. */
function told(text: string): string[] {
  return checkRules(text, WORLD).map(({ line, why }) => `${line}: ${why}`);
}

Deno.test("errors from manual edits are reported with their line and a remedy", () => {
  assert.deepEqual(told(SHOP), []);
  const cut = SHOP.slice(0, SHOP.indexOf("\nordering"));
  assert.match(
    told(cut).join(),
    /^1: group:shop: rule "group-shop-order" is missing.* ha set group/,
  );
  assert.match(
    told(SHOP.slice(SHOP.indexOf("ordering"))).join(),
    /^1: .*different nodes; to repair/,
  );
  assert.match(
    told(SHOP.replace("strict 1", "strict 0")).join(),
    /^1: .*"group-shop-order" is not strict/,
  );
  assert.match(told(`${SHOP}\tdisable 1\n`).join(), /rule "group-shop-order" is disabled/);
  assert.match(told(SHOP.replace("exec:a,", "")).join(), /name different members/);
  const none = told(SHOP.replaceAll("exec:b", "exec:z"));
  assert.match(
    none.join(),
    /^1: group:shop: no resource is called "exec:z"; to remove it, run pentad/,
  );
  assert.equal(none.length, 1, "once, and not for each rule");
  const both = SHOP + SHOP.replaceAll("shop", "web").replaceAll("exec:a,exec:b", "exec:d,exec:e");
  assert.match(told(both).join(), /^8: group:web: exec:c is also in group:shop; to remove it from/);
  const named = `${SHOP}ordering: x\n\tresources group:shop,exec:d\n`;
  assert.match(
    told(named).join(),
    /^8: .* names "group:shop", but .* ha rules set x --resources group:shop,exec:d$/,
  );
  const mended = after(both, { edit: "change", name: "web", add: [], remove: ids("c") });
  assert.deepEqual(told(mended), []);
  assert.deepEqual(told(after(cut, { edit: "set", name: "shop", members: ids("a,b,c") })), []);
  assert.equal(strangersIn(cut, WORLD).length, 1, "also in the status");
});

Deno.test("rules with other names, and those of Proxmox VE 8, are not treated as groups", () => {
  const text = SHOP.replaceAll("group-shop", "shop") +
    "node-affinity: ha-group-old\n\tresources exec:a\n\tnodes nodeA\n" +
    "node-affinity: group-x\n\tresources exec:d\n\tnodes nodeA\n" +
    "resource-affinity: group-y\n\tresources exec:d,exec:e\n\taffinity negative\n";
  assert.deepEqual(groupsIn(readRules(text).rules), []);
  assert.deepEqual(told(text), []);
  assert.match(group("x", "e,f", text), /group-x/, "the name of another rule");
});

const members = fc.shuffledSubarray(IDS, { minLength: 2 });

Deno.test("after any change, a group's rules agree and references to it remain valid", async () => {
  const change = fc.oneof(
    fc.record({ edit: fc.constant("set" as const), name: fc.constant("g"), members }),
    fc.record({
      ...{ edit: fc.constant("change" as const), name: fc.constant("g") },
      ...{ add: fc.subarray(IDS, { maxLength: 2 }), remove: fc.subarray(IDS, { maxLength: 2 }) },
    }),
    fc.constantFrom(...IDS).map((id) => ({ edit: "leave" as const, id })),
  );
  await fc.assert(fc.property(members, fc.array(change, { maxLength: 5 }), (first, changes) => {
    let text = after("", { edit: "add", name: "g", members: first });
    text = ruled(text, "node-affinity", "on", { resources: "group:g", nodes: "nodeA" });
    for (const each of changes) {
      const next = after(text, each);
      if (/^ha\./.test(next)) continue;
      text = next;
      const [found] = groupsIn(readRules(text).rules);
      if (found === undefined) return;
      assert.equal(found.fault, null);
      assert.deepEqual(told(text), []);
      if (each.edit === "leave") return;
      const named = readRules(text).rules.find(({ id }) => id === "on")?.resources ?? [];
      assert.deepEqual([...named].sort(), [...found.members].sort());
    }
  }));
});

Deno.test("membersNamed() and withNewMembers() are consistent", async () => {
  const all = fc.record({
    old: members,
    next: members,
    kind: fc.constantFrom("ordering", "together", "apart"),
    outside: fc.constantFrom([], ["exec:y"], ["exec:y", "exec:z"]),
  });
  await fc.assert(fc.property(all, ({ old, next, kind, outside }) => {
    const named = (ids: readonly string[]) => {
      const group = { name: "g", members: ids.map(resourceId), at: 1, fault: null };
      const words = [...outside.slice(0, 1), "group:g", ...outside.slice(1)];
      const found = membersNamed(words, [group], kind === "apart");
      return "unknown" in found ? [] : found.map(resourceId);
    };
    const common = { id: "r", at: 1, resources: named(old), disabled: false };
    const rule = kind === "ordering" ? { ...common, kind: "ordering" as const, strict: true } : {
      ...{ ...common, kind: "resource-affinity" as const, weight: null },
      affinity: kind === "apart" ? "negative" as const : "positive" as const,
    };
    const moved = withNewMembers(rule, old.map(resourceId), next.map(resourceId));
    const wanted = named(next);
    if (kind === "ordering") assert.deepEqual(moved, wanted);
    else assert.deepEqual([...moved ?? rule.resources].sort(), [...wanted].sort());
  }));
});

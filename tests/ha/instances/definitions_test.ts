/** Which definitions of instances and followers are accepted. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../mod/base/id.ts";
import {
  checkRules,
  editsOfGroup,
  readResources,
  RESOURCES_FILE,
  RULES_FILE,
  SectionFiles,
  withGroupMembers,
} from "../../../mod/ha/mod.ts";
import { checkInstances } from "../../../mod/operations/files/instance_checks.ts";
import { section } from "../scene.ts";

const WORLD = {
  nodes: ["nodeA", "nodeB"],
  resources: ["exec:a", "exec:b", "exec:c"],
  record: null,
};
const FOLLOWS = "resource-affinity f resources=exec:b follows=exec:a";
const GROUP = section("resource-affinity group-g resources=exec:a,exec:b affinity=positive") +
  section("ordering group-g-order resources=exec:a,exec:b strict=1");
const SINGLES = section("exec a command=run") + section("exec b command=run");
const MIXED = section("exec a command=run") + section("exec b command=run instances=all");

function instancesIn(text: string): number | string | undefined {
  const { resources, faults } = readResources(text);
  return faults[0]?.why ?? [...resources.values()][0]?.instances;
}

Deno.test("instances is all or a number, and 1 makes an ordinary resource", () => {
  const read = (value: string) => instancesIn(section(`systemd u instances=${value}`));
  assert.deepEqual(["all", "ALL", "2", "1"].map(read), [Infinity, Infinity, 2, undefined]);
  for (const odd of ["0", "65", "-1", "2.5", "every"]) assert.match(`${read(odd)}`, /neither all/);
});

Deno.test("what must run only once refuses instances", () => {
  const mount = "ocf: fs\n\tagent heartbeat:Filesystem\n\tparams device=/dev/sdb directory=/srv";
  const single = [
    ...["ip 10.0.0.9", "disk data", "vm 100", "ct 101"].map(section),
    ...["mariadb", "pgsqlms", "IPaddr2"].map((type) => section(`ocf x agent=heartbeat:${type}`)),
    section("exec a command=run recover_on=storage"),
    `${mount} fstype=ext4\n`,
  ];
  for (const text of single) {
    assert.match(`${instancesIn(`${text}\tinstances 2\n`)}`, /instances cannot be 2/, text);
  }
  assert.equal(instancesIn(`${mount} fstype=gfs2\n\tinstances 2\n`), 2);
});

Deno.test("a follows rule that could never be met is not in force", () => {
  const faults = (...rules: string[]) =>
    checkRules(rules.map(section).join(""), WORLD).map(({ why }) => why).join("\n");
  assert.equal(faults(FOLLOWS, "ordering o resources=exec:a,exec:b strict=1"), "");
  assert.equal(faults(`${FOLLOWS} weight=5`, "ordering o resources=exec:b,exec:a"), "");
  assert.match(faults(FOLLOWS, "ordering o resources=exec:b,exec:a"), /before itself/);
  assert.match(faults(FOLLOWS, "resource-affinity g resources=exec:a follows=exec:b"), /itself/);
  const both = "resource-affinity g resources=exec:a,exec:b";
  assert.match(faults(FOLLOWS, `${both} affinity=negative`), /also on separate nodes/);
  assert.match(faults(`${FOLLOWS} affinity=negative`, `${both} affinity=positive`), /separate/);
  assert.match(faults(`${both} follows=exec:a`), /cannot follow itself/);
  assert.match(faults(`${both} follows=exec:c,exec:d`), /one resource/);
  assert.match(faults(`${both} follows=exec:d`), /no resource is called "exec:d"/);
});

Deno.test("to follow a group is to follow its last member, also after the group changes", () => {
  const properties = { resources: "exec:c", follows: "group:g" };
  const edit = { edit: "add", kind: "resource-affinity", id: "f", properties } as const;
  const stored = { ...edit, properties: { ...properties, follows: "exec:b" } };
  assert.deepEqual(withGroupMembers(GROUP, edit, null), stored);
  const text = GROUP + section("resource-affinity f resources=exec:c follows=exec:b");
  const edits = editsOfGroup(
    text,
    { edit: "set", name: "g", members: ["exec:b", "exec:a"] },
    WORLD,
  );
  const follows = { edit: "set", id: "f", properties: { follows: "exec:a" } };
  assert.deepEqual("code" in edits ? edits : edits.at(-1), follows);
});

Deno.test("a resource that must stay with a single one runs once, and the files say so", () => {
  const files = new SectionFiles();
  files.note(RESOURCES_FILE, encodeText(MIXED), 1);
  files.note(RULES_FILE, encodeText(GROUP), 1);
  files.read();
  assert.equal(files.definitions.resources.get(resourceId("exec:b"))?.instances, undefined);
  assert.match(files.faults[0]?.why ?? "", /pentad ha set group:g --instances/);
});

Deno.test("a change is refused if it ties instances, or if a released member would ignore it", () => {
  const texts = ([resources, rules]: readonly [string, string]) => (path: string) =>
    path === RULES_FILE ? rules : resources;
  const check = (from: [string, string], to: [string, string], version: string) => () =>
    checkInstances({ before: texts(from), after: texts(to) }, () => [{ name: "nodeB", version }]);
  const code = (code: string) => (error: { problem: { code: string } }) =>
    error.problem.code === code;
  assert.throws(check([SINGLES, GROUP], [MIXED, GROUP], "0.2.0"), code("ha.rule-conflict"));
  check([SINGLES, ""], [MIXED, section(FOLLOWS)], "0.2.0+7b807da8")();
  for (const version of ["0.1.0+dbb31b94", "0.1.0+1da4955c"]) {
    const unsupported = code("ha.instances-unsupported");
    assert.throws(check([SINGLES, ""], [MIXED, ""], version), unsupported);
    assert.throws(check([SINGLES, ""], [SINGLES, section(FOLLOWS)], version), unsupported);
    check([MIXED, section(FOLLOWS)], [MIXED, ""], version)();
  }
});

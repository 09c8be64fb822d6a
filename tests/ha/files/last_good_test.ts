/** Which definitions are in force, whatever users write into the file. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { resourceId } from "../../../mod/base/id.ts";
import { isUnread, readResources } from "../../../mod/ha/files/resources.ts";
import { RuleBook } from "../../../mod/ha/rules/lookup.ts";
import { readRules } from "../../../mod/ha/rules/rules.ts";

const GOOD = "exec: a\n\tcommand old\n\nexec: b\n\tcommand run\n\tstate stopped\n";

/** `id command wanted` of each resource in force. */
function holds(text: string, record: string | null = GOOD): string[] {
  return [...readResources(text, record).resources.values()].map(({ id, action, wanted }) => {
    return `${id} ${action.kind === "exec" ? action.command.join(" ") : "?"} ${wanted}`;
  });
}

const [A, B] = ["exec:a old started", "exec:b run stopped"];
const CASES: readonly (readonly [string, string, readonly string[], string])[] = [
  ["a file without faults holds as it is written", "exec: a\n\tcommand new\n", [
    "exec:a new started",
  ], ""],
  ["what is taken out is removed", "exec: b\n\tcommand run\n", ["exec:b run started"], ""],
  ["a file with nothing but a comment removes everything", "# none\n", [], ""],
  [
    "a section with a bad value keeps its last good definition",
    GOOD.replace("stopped", "stoped").replace("old", "new"),
    ["exec:a new started", B],
    '6 exec:b keeps its last good definition: state "stoped" is not one of',
  ],
  [
    "a mistyped name is not taken for nothing",
    GOOD.replace("state", "staet"),
    [A, B],
    '6 exec:b keeps its last good definition: "staet" is unknown; did you mean "state"?',
  ],
  [
    "a command with quotes from a chat is not run",
    GOOD.replace("command run", "command run “b c”"),
    [A, B],
    '5 exec:b keeps its last good definition: "command" has the typographic character “ instead of "',
  ],
  [
    "a line that belongs to nobody takes nothing away",
    "exec: a\n\tcommand old\n\nexec b\n\tcommand run\n",
    [A, B],
    '4 "exec …": it is neither a header',
  ],
  [
    "a header that was deleted takes nothing away, and gives nobody another's command",
    GOOD.replace("exec: b\n", ""),
    [A, B],
    '4 exec:a keeps its last good definition: "command" appears twice',
  ],
  [
    "an empty file looks like a failed save, and takes nothing away",
    "",
    [A, B],
    "1 exec:a and 1 more stay in force, though the file no longer defines them: the file is missing or empty",
  ],
  [
    "a header with a mistyped kind takes nothing away",
    GOOD.replace("exec: b", "exce: b"),
    [A, B],
    '4 exce:b is not in force: the kind "exce" is unknown',
  ],
  [
    "a header with a name that repeats another's takes nothing away",
    GOOD.replace("exec: b", "exec: a"),
    [A, B],
    '4 exec:a keeps its last good definition: "exec:a" is defined twice',
  ],
  [
    "a header that is commented out takes nothing away while its properties are left",
    GOOD.replace("exec: b", "#exec: b").replace("\tcommand run\n", ""),
    [A, B],
    '5 exec:b stays in force, though the file no longer defines it: "state" may belong to another section',
  ],
  [
    "a section that is commented out as a whole is removed",
    GOOD.replace("exec: b\n\tcommand run\n\tstate", "#exec: b\n#\tcommand run\n#\tstate"),
    [A],
    "",
  ],
  [
    "a save that was cut off takes nothing away",
    "exec: a\n\tcommand o",
    [A, B],
    "2 exec:b stays in force, though the file no longer defines it: the file ends in the middle",
  ],
  [
    "a save that was cut off in the last section takes nothing away",
    GOOD.slice(0, GOOD.indexOf("un\n")),
    [A, B],
    "5 exec:b keeps its last good definition: the file ends in the middle",
  ],
  [
    "a save that was cut off after another change starts nothing",
    GOOD.replace("run", "new").slice(0, -"te stopped\n".length),
    [A, B],
    '6 exec:b keeps its last good definition: "sta" is unknown; did you mean "state"?',
  ],
  [
    "a last line without a newline is in force like any other",
    GOOD.replace("stopped\n", "disabled"),
    [A, "exec:b run disabled"],
    "",
  ],
  [
    "a save that was cut off after a header takes nothing away",
    "exec: a\n",
    [A, B],
    "1 exec:a keeps its last good definition: ",
  ],
  [
    "what is missing beside a new section with an error was taken out on purpose",
    "exec: a\n\tcommand old\n\nlxc: 7\n",
    [A],
    '4 lxc:7 is not in force: the kind "lxc" is unknown',
  ],
  [
    "a last line without an end means nothing if it is complete",
    "exec: a\n\tcommand old",
    [A],
    "",
  ],
  [
    "properties that follow a blank line matter only if a section is missing",
    GOOD.replace("\tstate", "\n\tstate"),
    [A, B],
    "",
  ],
  [
    "garbage takes nothing away",
    "\u0000\u0001\u0002",
    [A, B],
    '1 "\\u{0}\\u{1}\\u{2}": the file contains NUL',
  ],
  [
    "what is new and cannot be read does not begin; its neighbours do",
    `${GOOD}\nexec: c\n\tcommand x\n\tmax_restart many\n\nexec: d\n\tcommand y\n`,
    [A, B, "exec:d y started"],
    '10 exec:c is not in force: max_restart "many" is not a number',
  ],
  [
    "two of one name: neither is guessed",
    `${GOOD}\nexec: a\n\tcommand other\n`,
    [A, B],
    '8 exec:a keeps its last good definition: "exec:a" is defined twice, on lines 1 and 8',
  ],
  [
    "a container is told, and holds up nothing",
    `openvz: 101\n\tstate started\n\n${GOOD}`,
    [A, B],
    '1 openvz:101 is not in force: the kind "openvz" is unknown',
  ],
  [
    "more than can be decided about changes nothing",
    Array.from({ length: 10_001 }, (_, at) => `exec: r${at}\n\tcommand x\n`).join(""),
    [A, B],
    "20001 no section of the file is in force: a file can have at most 10000 sections",
  ],
];
for (const [what, text, expected, told] of CASES) {
  Deno.test(`readResources(): ${what}`, () => {
    assert.deepEqual(holds(text).sort(), [...expected].sort());
    const [fault] = readResources(text, GOOD).faults;
    const line = fault === undefined ? "" : `${fault.line} ${fault.why}`;
    assert.ok(line.startsWith(told) && (told !== "" || line === ""), line);
  });
}

Deno.test("readResources(): without a record the best guess applies, as it did before records existed", () => {
  const text = "exec: a\n\tcommand x\n\tmax_restart many\n";
  assert.deepEqual(holds(text, null), ["exec:a x started"]);
  assert.deepEqual(holds(text, ""), []);
  assert.match(readResources(text, null).faults[0]?.why ?? "", /max_restart "many"/);
});

Deno.test("readResources(): if a save is truncated anywhere within a line, the missing part stays in force", () => {
  const record =
    "vm: 101\n\tstate started\nexec: web\n\tcommand /bin/web\nvm: 102\n\tstate stopped\n";
  const all = holds(record, record);
  for (const [at, next] of [...record].entries()) {
    const text = record.slice(0, at);
    // A user who removes the last sections leaves whole lines.
    if (next === "\n" || text.endsWith("\n")) continue;
    // A user who deletes the last property may leave its indentation.
    if (text.endsWith("102\n\t")) continue;
    const inForce = holds(text, record);
    assert.deepEqual(inForce.sort(), [...all].sort(), JSON.stringify(text));
  }
});

Deno.test("isUnread(): a resource that an invalid line may hide does not count as removed", () => {
  const [a, c] = [resourceId("exec:a"), resourceId("exec:c")];
  const is = (text: string, record: string | null) => {
    const read = readResources(text, record);
    return [isUnread(read, a), isUnread(read, c)];
  };
  assert.deepEqual(is("what", GOOD), [false, true]);
  assert.deepEqual(is("what", null), [true, true]);
  assert.deepEqual(is("exec: a\n", ""), [true, false]);
  assert.deepEqual(is("# none\n", GOOD), [false, false]);
  for (const text of ["", "\n", " \r\n\t\n"]) assert.deepEqual(is(text, GOOD), [false, true]);
});

Deno.test("the definitions in force are recorded and stay in force, however often a bad file is read", async () => {
  const piece = fc.constantFrom(
    ...["exec: a", "exec: b", "exec: c", "exec:a", " exec: b", "ct: 1", "", "#", "x", "<<<<"],
    ...["\tcommand old", "\tcommand run", "\tstate stopped", "\tstate ?", "\tmax_restart 3"],
  );
  const text = fc.array(piece, { maxLength: 12 }).map((lines) => lines.join("\n"));
  await fc.assert(fc.property(text, text, (first, second) => {
    const before = readResources(first, GOOD);
    const now = readResources(second, before.record);
    const again = readResources(second, now.record);
    assert.equal(again.record, now.record);
    assert.deepEqual([...again.resources], [...now.resources]);
    // A resource can disappear only if the file hides nothing.
    if (now.hides) {
      for (const id of before.resources.keys()) {
        assert.ok(now.resources.has(id) || now.unreadable.has(id), id);
      }
    }
    for (const id of now.unreadable) assert.ok(!before.resources.has(resourceId(id)), id);
  }));
});

Deno.test("readRules(): a rule that takes another rule's name does not replace that rule", () => {
  const home = "node-affinity: home\n\tresources exec:web\n\tnodes a\n";
  const apart = "resource-affinity: apart\n\tresources exec:web,exec:db\n\taffinity negative\n";
  const record = `${home}\n${apart}`;
  const { rules, faults } = readRules(record.replace("home", "apart"), record);
  const kinds = rules.map(({ id, kind }) => `${id} ${kind}`).sort();
  assert.deepEqual(kinds, ["apart resource-affinity", "home node-affinity"]);
  assert.match(
    faults[0]?.why ?? "",
    /keeps its last good definition: another section has the same/,
  );
});

Deno.test("node names in a rule are case-insensitive", () => {
  const text = "node-affinity: n\n\tresources exec:web\n\tnodes NODEA:2,nodeB\n\tstrict 1\n";
  const nodes = ["nodea", "nodeb", "nodec"];
  const book = new RuleBook(readRules(text), { nodes });
  const rule = book.nodeRule(resourceId("exec:web"));
  assert.deepEqual([...rule?.nodes ?? []], [["nodea", 2], ["nodeb", 0]]);
});

Deno.test("readRules() reports when the set of rules is unknown", () => {
  const rule = "ordering: o\n\tresources exec:a,exec:b\n";
  const broken = `${rule}\nno rule\n`;
  assert.equal(readRules(broken, null).unknown, true);
  assert.equal(readRules(rule, null).unknown, false);
  const { unknown, rules } = readRules("no rule\n", rule);
  assert.deepEqual([unknown, rules.map(({ id }) => id)], [false, ["o"]]);
});

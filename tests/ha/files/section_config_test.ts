/** Proxmox VE's section format, and how `ha/resources.cfg` uses it. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { resourceId } from "../../../mod/base/id.ts";
import { locksOf, readResources } from "../../../mod/ha/files/resources.ts";
import {
  parseSections,
  printSections,
  propertiesOf,
} from "../../../mod/ha/files/section_config.ts";
import { splitWords } from "../../../mod/base/text/words.ts";

const SAMPLE = `# managed by hand
exec: web
\tcommand /usr/sbin/nginx -g 'daemon off;'
\tstate started
\t# why it is so
\tmax_restart 3

exec: db
\tcommand /usr/bin/db
\tnofailback
`;

Deno.test("printSections() reproduces what was read, including comments and unknown keys", () => {
  assert.equal(printSections(parseSections(SAMPLE)), SAMPLE);
  const [web, db] = parseSections(SAMPLE).sections;
  assert.ok(web && db);
  assert.deepEqual([web.type, web.id, web.at], ["exec", "web", 2]);
  assert.equal(propertiesOf(web).get("max_restart"), "3");
  assert.equal(propertiesOf(db).get("nofailback"), "");
});

/** A text → line and message of each fault, and whether it may hide a header. */
const FAULTY: readonly (readonly [string, string, readonly string[], boolean])[] = [
  ["nothing", "", [], false],
  ["a property without a header", "\tcommand x\n", ['1 "command …": no header'], true],
  [
    "a property that begins its line",
    "exec: web\ncommand x\n",
    ['2 "command …": a property must start with a space', '2 "command …": a property must start'],
    true,
  ],
  [
    "…and looks like a header",
    "exec: web\n\tcommand x\nstate: stopped\n",
    ['3 "state:…": a property must start', '3 "state:…": a property must start'],
    true,
  ],
  [
    "a line behind a blank one, which belongs to no section",
    "exec: web\n\tcommand x\n\nwhat is this\n\tstate stopped\n",
    ['4 "what …": it is neither a header'],
    true,
  ],
  [
    "two sections of one name",
    "exec: web\n\nexec: web\n",
    ['3 "exec:web" is defined twice, on lines 1 and 3', '3 "exec:web" is defined twice'],
    false,
  ],
  ["an odd property", "exec: web\n\t<<<<<<<\n", ['2 "<<<<<<<": the line is not a property'], false],
  ["a colon", "exec: web\n\tstate: stopped\n", ['2 "state:…": the name of'], true],
  ["a header behind a blank", "exec: a\n exec: b\n", ['2 "exec:…": the name of'], true],
  [
    "a header that is gone",
    "exec: a\n\tcommand a\n\n\tcommand b\n",
    ['4 "command" appears twice, with different values'],
    true,
  ],
  [
    "a password after its key",
    "exec: a\n\tpassword=hunter2\n",
    ['2 "password=…": the line'],
    false,
  ],
  ["the wrapped end of a command", "exec: a\n\t-phunter2 db\n", ['2 "-…": the line'], false],
  ["a wrapped password", "hunter2\n", ['1 "…": it is neither a header'], true],
  [
    "an invisible character",
    "exec: a\n\tsta\u200bte x\n",
    ['2 "sta\\u{200b}te …": the line'],
    false,
  ],
  ["a name twice, with one value", "exec: a\n\tstate x\n\tstate x\n", [], false],
  ["NUL characters", "exec: a\n\tcommand x\0\n\n\0\0\0\n", [
    '2 "command …": the file contains NUL',
    '4 "\\u{0}\\u{0}\\u{0}": the file contains NUL',
  ], true],
];
for (const [what, text, expected, hides] of FAULTY) {
  Deno.test(`parseSections(): ${what}`, () => {
    const file = parseSections(text, { keys: new Set(["command", "state"]) });
    const told = [
      ...file.sections.flatMap(({ fault, doubt }) => [fault, doubt]),
      ...file.strays,
    ].flatMap((fault) => fault === undefined ? [] : [`${fault.line} ${fault.why}`]);
    assert.equal(told.length, expected.length, told.join("\n"));
    told.forEach((each, at) => assert.ok(each.startsWith(expected[at] ?? "?"), each));
    assert.equal(file.hides !== null, hides);
    assert.equal(
      printSections(file),
      text.replaceAll("\tstate x\n\tstate x", "\tstate x\n\tstate x"),
    );
  });
}

/** The same file as various editors and programs save it. */
const FORMS: Readonly<Record<string, (text: string) => string>> = {
  "as it is printed": (text) => text,
  "lines that end as on Windows": (text) => text.replaceAll("\n", "\r\n"),
  "lines that end as on old Macs": (text) => text.replaceAll("\n", "\r"),
  "four spaces for a tab": (text) => text.replaceAll("\t", "    "),
  "no-break spaces": (text) => text.replaceAll("\t", "\u00a0\u00a0").replaceAll(" x", "\u00a0x"),
  "no blank behind the colon": (text) => text.replaceAll(": ", ":"),
  "capitals": (text) => text.replaceAll("exec", "Exec").replaceAll("state", "State"),
  "a byte order mark in its midst": (text) => text.replace("exec: b", "\ufeffexec: b"),
  "no end of the last line": (text) => text.trimEnd(),
  "blanks at the end of lines": (text) => text.replaceAll("\n", " \t\n"),
  "a blank line below each": (text) => text.replaceAll("\n", "\n\n"),
};
for (const [what, form] of Object.entries(FORMS)) {
  Deno.test(`parseSections() reads ${what}`, () => {
    const text = "# ours\nexec: a\n\tcommand x\n\tstate stopped\nexec: b\n\tcommand y\n";
    const { sections, hides } = parseSections(form(text));
    assert.equal(hides, null);
    assert.deepEqual(
      sections.map((each) => [each.type, each.id, ...propertiesOf(each)]),
      [["exec", "a", ["command", "x"], ["state", "stopped"]], ["exec", "b", ["command", "y"]]],
    );
  });
}

Deno.test("sections survive printing and parsing", async () => {
  const word = fc.stringMatching(/^[a-z][a-z0-9]{0,9}$/);
  const value = fc.stringMatching(/^([!-~]([ -~]{0,20}[!-~])?)?$/);
  const line = fc.oneof(
    fc.record({ key: word, value }, { noNullPrototype: true }),
    fc.constantFrom({ raw: "" }, { raw: "# a comment" }, { raw: "\t#" }),
  );
  const lines = fc.array(line, { maxLength: 5 });
  const section = fc.record({ type: word, id: word, lines }, { noNullPrototype: true });
  const unique = fc.uniqueArray(section, {
    selector: ({ type, id }) => `${type}:${id}`,
    maxLength: 5,
  });
  await fc.assert(fc.property(unique, fc.array(fc.constantFrom("", "# head")), (some, head) => {
    const file = parseSections(
      printSections({ head, sections: some.map((each) => ({ ...each, at: 0 })) }),
    );
    assert.deepEqual(file.head, head);
    assert.deepEqual(file.sections.map(({ type, id, lines }) => ({ type, id, lines })), some);
  }));
});

Deno.test("parseSections() and readResources() never throw", async () => {
  const near = fc.array(
    fc.constantFrom(
      "exec: web",
      "\tcommand run",
      ": ",
      "\t",
      "exec:",
      "state",
      "\u0000",
      "'",
      "\r",
    ),
    { maxLength: 12 },
  ).map((lines) => lines.join("\n"));
  await fc.assert(
    fc.property(fc.oneof(fc.string(), fc.string({ unit: "binary" }), near), (text) => {
      const lines = text.split(/[\n\r]/).length;
      for (const { line } of readResources(text).faults) assert.ok(line >= 1 && line <= lines);
      // Printing keeps everything that was read, whatever it is.
      assert.equal(
        printSections(parseSections(text)),
        printSections(parseSections(printSections(parseSections(text)))),
      );
    }),
  );
});

Deno.test("readResources() reads every property, with its bounds and defaults", () => {
  const { resources, faults } = readResources(`exec: a
\tcommand sh -c "sleep 1"
\tstate stopped
\tmax_restart 0
\tmax_relocate 5
\trecover_on storage
\tstop_timeout 3
\tmonitor /bin/check it
\tmonitor_interval 0
\tmonitor_timeout 4
\tdisk_lock 7
\tluns 0123456789abcdef0123456789abcdef,ffffffffffffffffffffffffffffffff
\tmemory 1.5G
\tcores 0.5
\tauto-rebalance 0
exec: b
\tcommand run
\tState Enabled
\tfailback no
`);
  assert.deepEqual(faults, []);
  assert.deepEqual(resources.get(resourceId("exec:a")), {
    id: "exec:a",
    action: { kind: "exec", command: ["sh", "-c", "sleep 1"], monitor: ["/bin/check", "it"] },
    wanted: "stopped",
    size: { memory: 1.5 * 1024 ** 3, cores: 0.5 },
    autoRebalance: false,
    ...{ maxRestart: 0, maxRelocate: 5, group: null, failback: true, priority: 0 },
    ...{ recoverOn: "storage", onStopFailure: "fence" },
    ...{ startTimeoutMs: 20_000, stopTimeoutMs: 3000 },
    ...{ monitorIntervalMs: 1000, monitorTimeoutMs: 4000, failureThreshold: 1, diskLock: 7 },
    luns: ["0123456789abcdef0123456789abcdef", "f".repeat(32)],
  });
  assert.equal(locksOf(resources.get(resourceId("exec:a"))), 14, "each of its disks weighs");
  const b = resources.get(resourceId("exec:b"));
  assert.ok(b);
  assert.deepEqual([b.wanted, b.maxRestart, b.maxRelocate, b.failback], ["started", 1, 1, false]);
  assert.deepEqual([b.recoverOn, b.diskLock, b.luns], ["death", 1, []]);
  assert.deepEqual(b.action, { kind: "exec", command: ["run"], monitor: null });
  assert.deepEqual([locksOf(b), locksOf(undefined)], [1, 1]);
  for (const luns of ["x", "ff", "F".repeat(32), "f".repeat(33), "'"]) {
    const { faults: [fault] } = readResources(`exec: a\n\tcommand run\n\tluns ${luns}\n`);
    assert.match(fault?.why ?? "", /disk UUIDs/, luns);
  }
});

Deno.test("readResources(): an unreadable section is reported, and not mistaken for a removed one", () => {
  const read = readResources(`exec: a
\tcommand 'open
exec: b
\tcommand run
lxc: 100
\tcommand run
exec: c
\tcommand run
\tstate sideways
exec: d
\tcommand run
\trecover_on luck
exec: e
\tcommand run
\tmonitor "
`);
  assert.deepEqual([...read.resources.keys()], ["exec:b"]);
  assert.deepEqual([...read.unreadable], ["exec:a", "lxc:100", "exec:c", "exec:d", "exec:e"]);
  assert.deepEqual(read.faults.map(({ line }) => line), [1, 5, 9, 12, 13]);
  assert.equal(read.hides, false);
  assert.equal(readResources("nonsense").hides, true);
});

Deno.test("splitWords() splits as a shell does and expands nothing", () => {
  const words = splitWords(`a  'b c' "d \\" e" f\\ g '' $HOME *`);
  assert.deepEqual(words, ["a", "b c", 'd " e', "f g", "", "$HOME", "*"]);
  assert.equal(splitWords("a 'b"), null);
  assert.deepEqual(splitWords("  "), []);
});

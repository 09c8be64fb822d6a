/** A file as people and editors write it works, or is refused with its line and the cause. */
import assert from "node:assert/strict";
import { cli, done } from "../world.ts";
import { withSite } from "./world.ts";

const PLAIN = `# Grüße
resources:
  exec:a:
    command: a
    comment: café
  exec:b: {command: b}
groups:
  no:
    members: [exec:a, exec:b]
`;

function utf16(text: string, isLittle: boolean): Uint8Array {
  const view = new DataView(new ArrayBuffer(2 * text.length + 2));
  [...`\ufeff${text}`].forEach((char, at) => view.setUint16(2 * at, char.charCodeAt(0), isLittle));
  return new Uint8Array(view.buffer);
}

Deno.test("line endings, byte order marks and other spellings give the same definitions", async () => {
  await withSite(async (site) => {
    done(await site.apply(PLAIN));
    assert.deepEqual(Object.keys((await site.exported()).groups ?? {}), ["no"]);
    for (
      const text of [
        PLAIN.replaceAll("\n", "\r\n"),
        PLAIN.replaceAll("\n", "\r"),
        `\ufeff${PLAIN}`,
        utf16(PLAIN.replaceAll("\n", "\r\n"), true),
        utf16(PLAIN, false),
        PLAIN.trimEnd(),
        PLAIN.replace("command: a", "command:\ta\t"),
        PLAIN.replace("command: a", "command: >\n      a"),
        `%YAML 1.1\n---\n${PLAIN}---\n`,
        `x-base: &base {command: a, comment: other}\n${PLAIN.replace("command: a", "<<: *base")}`,
        `version: "1"\n${PLAIN}rules:\n`,
        JSON.stringify(await site.exported(), null, "\t"),
      ]
    ) await site.agreesWith(text);
  });
});

Deno.test("values reach an agent as they are written", async () => {
  await withSite(async (site) => {
    const params = "{a: 0755, b: 1.10, c: no, d: True, e: 1e3, f: 12345678901234567890, g: 22:22}";
    done(await site.apply(`resources: {ocf:a: {agent: a:b, failback: no, params: ${params}}}`));
    const text = site.node.text("ha/resources.cfg");
    assert.match(text, /params a=0755 b=1.10 c=no d=True e=1e3 f=12345678901234567890 g=22:22$/m);
    assert.match(text, /failback 0$/m);
  });
});

const ORDER = "{kind: ordering, resources: ";
const MISTAKES: readonly (readonly [string | Uint8Array, RegExp])[] = [
  [PLAIN.replace("    command", "\tcommand"), /line 4: the line is indented with a tab/],
  [
    PLAIN.replace("command: a", "comand: a"),
    /line 4: exec:a: unknown key "comand"; did you mean "command"\?$/,
  ],
  [PLAIN.replace("groups", "Groups"), /line 7: unknown key "Groups"; did you mean "groups"\?$/],
  [PLAIN.replace("comment: café", "command: b"), /line 5: "command" appears twice; .* line 4$/],
  [PLAIN.replace("exec:b: ", "exec:a: "), /line 6: "exec:a" appears twice; .* line 3$/],
  [PLAIN.replace("comment: café", "state: stoped"), /line 5: .*did you mean "stopped"/],
  [
    PLAIN.replace("comment: café", "max_restart: 101"),
    /line 5: exec:a: "max_restart" must be at most 100/,
  ],
  [
    PLAIN.replace("comment: café", "instances: al"),
    /line 5: exec:a: "instances" must be all, or a/,
  ],
  [PLAIN.replace("comment: café", "memory: lots"), /line 5: exec:a: .*memory/],
  [PLAIN.replace("comment: café", "cidr: 24"), /line 5: .*applies only to resources of kind ip/],
  [PLAIN.replace("comment: café", "comment:"), /line 5: exec:a: "comment" has no value/],
  [
    PLAIN.replace("comment: café", "comment: a: b"),
    /line 5: a value that contains ": " needs quotes/,
  ],
  [PLAIN.replace("comment: café", "comment: !!binary YQ=="), /line 5: tags are not supported/],
  [PLAIN.replace("comment: café", 'comment: "a\\n\\tstate stopped"'), /line 5: .*one line/],
  [PLAIN.replace("comment: café", "__proto__: {}"), /line 5: a key must be a name/],
  [PLAIN.replace("exec:b: ", "exce:b: "), /line 6: .*did you mean "exec"/],
  [PLAIN.replace("exec:b: ", "exec: b: "), /line 6: /],
  [PLAIN.replace("exec:b: ", "web: "), /line 6: .*"web"/],
  [PLAIN.replace("{command: b}", "{command: b"), /line [67]: /],
  [PLAIN.replace("{command: b}", ""), /line 6: exec:b: .*"command" is missing/],
  [
    PLAIN.replace("exec:b]", "exec:bb]"),
    /line 9: no: no resource is called "exec:bb"; did you mean "exec:b"/,
  ],
  [PLAIN.replace("[exec:a, exec:b]", "exec:a,exec:b"), /line 9: no: "members" must be a list/],
  [`${PLAIN}  two: {members: [exec:b, exec:a]}\n`, /line 10: two: .* is also a member of group:no/],
  [
    `${PLAIN}rules:\n  back: ${ORDER}[exec:b, exec:a]}\n`,
    /line 11: .*would have to start before itself/,
  ],
  [`${PLAIN}rules:\n  r: {resources: [exec:a]}\n`, /line 11: r: "kind" is missing/],
  [
    `${PLAIN}rules:\n  r: {kind: node-affinity, resources: [exec:a], nodes: [x]}\n`,
    /line 11: .*no node "x"/,
  ],
  [`${PLAIN}x-loop: &loop\n  inner: *loop\n`, /line 11: the alias \*loop is inside its own anchor/],
  [`${PLAIN}x-loop: *none\n`, /line 10: no anchor has this name/],
  [`${PLAIN}---\nrules: {}\n`, /line 10: a second document/],
  [`${PLAIN}---\n# nothing yet\n---\nrules: {}\n`, /line 12: a second document/],
  [`---\n---\n${PLAIN}...\n---\n---\nrules: {}\n`, /line 14: a second document/],
  [PLAIN + "---\n".repeat(100_000), /too many --- lines/],
  [`version: 2\n${PLAIN}`, /line 1: this pentad reads only files of version 1$/],
  [
    Uint8Array.from(PLAIN.replace("Grüße", ""), (char) => char.charCodeAt(0)),
    /line 5: the file is not UTF-8/,
  ],
  [
    utf16(PLAIN.replace(/[üßé]/g, ""), true).subarray(2),
    /line 1: the file contains control characters/,
  ],
  [PLAIN.replace("command: a", "command:\u00a0a"), /line 4: the line has a no-break space/],
  ["```yaml\n" + PLAIN, /line 1: this line is Markdown/],
  ["# nothing\n", /line 1: the file is empty/],
  ["- a\n", /the file must be a mapping/],
];

Deno.test("a mistake is refused with its line and its cause, and nothing changes", async () => {
  await withSite(async (site) => {
    for (const [text, why] of MISTAKES) await site.refuses(text, "apply.invalid", why, "--prune");
    const two = PLAIN.replaceAll("command", "comand");
    await site.refuses(two, "apply.invalid", /^\/etc\/cluster.yaml line 4: .*\n\S+ line 6: .*$/);
  });
});

Deno.test("a file past a limit is refused before a daemon is asked", async () => {
  const doubling = Array.from(
    { length: 13 },
    (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}, *a${at}]`,
  );
  for (
    const [text, why] of [
      ["#".repeat(2 * 1024 * 1024 + 1), /is larger than 2 MiB/],
      [`a: ${"x".repeat(1024 * 1024)}`, /line 1: the definitions exceed 1 MiB/],
      [`a: &a ${"x".repeat(1000)}\nb: [${"*a,".repeat(1100)}]`, /the definitions exceed 1 MiB/],
      [`a: ${"[".repeat(1_000_000)}`, /line 1: values are nested more than 16 levels/],
      [`a:\n${"- ".repeat(500_000)}`, /line 2: values are nested more than 16 levels/],
      ["\n".repeat(800_002), /the file has too many lines and values/],
      [["a0: &a0 1", ...doubling].join("\n"), /uses aliases more than 20000 times/],
    ] as const
  ) {
    const ran = await cli(["apply", "f", "--socket", "/nonexistent"], { files: { f: text } });
    assert.equal(ran.code, 2);
    assert.match(ran.err, why);
  }
  assert.match((await cli(["apply", "f"])).err, /f does not exist/);
});

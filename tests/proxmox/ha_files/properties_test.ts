/** For any real file and any edit of its view, the edit takes effect, and nothing else changes. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { parseSections, propertiesOf, readResources, readRules } from "../../../mod/ha/mod.ts";
import { runsOf } from "../../support/runs.ts";
import { testSeed } from "../../support/seed.ts";
import { Host, PVE_8, PVE_9, PVE_9_2, RESOURCES, RULES, type Sections } from "./pve.ts";

const OPTIONS = { numRuns: runsOf(120), seed: testSeed() };
const GUESTS = ["vm:100", "vm:101", "ct:200", "vm:102"];
const OWN = ["exec:web", "exec:db"];

function some(values: Readonly<Record<string, fc.Arbitrary<string>>>) {
  const record = fc.record(values, { requiredKeys: [], noNullPrototype: true });
  return record as fc.Arbitrary<Record<string, string>>;
}

const number = fc.nat(9).map(String);
const comment = fc.constantFrom("a", "two words", "#1", "gr\u00fcn");
const state = fc.constantFrom("started", "stopped", "disabled", "ignored");
const shared = { state, max_restart: number, max_relocate: number, comment };
const hidden = { stop_timeout: number, priority: number, unheard_of: number };

/** A file as people save it; each section is followed by a numbered comment, or by none. */
function printReal(
  sections: readonly (readonly [string, Record<string, string>])[],
  { end, indent, comments }: { end: string; indent: string; comments: boolean },
): string {
  const lines = sections.flatMap(([header, properties], at) => [
    header,
    ...Object.entries(properties).map(([key, value]) => `${indent}${key} ${value}`),
    ...(comments ? ["", `# remark ${at}`] : []),
  ]);
  return ["# top", ...lines].map((line) => line + end).join("");
}

const layout = fc.record({
  end: fc.constantFrom("\n", "\r\n"),
  indent: fc.constantFrom("\t", "  "),
  comments: fc.boolean(),
});

function commentsIn(text: string): string[] {
  return text.split(/\r?\n/).filter((line) => line.startsWith("#"));
}

function sectionsIn(text: string): Map<string, ReadonlyMap<string, string>> {
  const { sections } = parseSections(text);
  return new Map(sections.map((each) => [`${each.type}: ${each.id}`, propertiesOf(each)]));
}

function headerOf(id: string): string {
  return id.replace(":", ": ");
}

const resources = fc.shuffledSubarray([...GUESTS, ...OWN]).chain((ids) =>
  fc.tuple(...ids.map((id) =>
    some({ ...shared, ...hidden }).map((properties) => {
      const command = OWN.includes(id) && { command: `/bin/${id}` };
      return [headerOf(id), { ...command, ...properties }] as const;
    })
  ))
);
const guestEdits = fc.array(
  fc.tuple(fc.constantFrom(...GUESTS.map(headerOf)), fc.option(some(shared))),
  { maxLength: 3 },
);

/** Replaces or removes whole sections. */
function apply(
  all: Sections,
  edits: readonly (readonly [string, Record<string, string> | null])[],
) {
  for (const [header, properties] of edits) {
    if (properties === null) all.delete(header);
    else all.set(header, properties);
  }
  return all;
}

Deno.test("resources: the view of a merge is what was saved, and pentad loses nothing", async () => {
  const dialects = fc.constantFrom(PVE_8, PVE_9, PVE_9_2);
  await fc.assert(
    fc.property(dialects, resources, layout, guestEdits, (dialect, sections, how, edits) => {
      const real = printReal(sections, how);
      const host = new Host(dialect, { [RESOURCES]: real });
      const saved = apply(host.sections(RESOURCES), edits);
      assert.equal(host.edit(RESOURCES, (all) => apply(all, edits)), "ok");
      assert.deepEqual(host.sections(RESOURCES), saved);

      const merged = host.text(RESOURCES) ?? "";
      assert.deepEqual(commentsIn(merged), commentsIn(real));
      assert.deepEqual(readResources(merged, readResources(real).record).faults, []);
      const after = sectionsIn(merged);
      for (const [header, properties] of sectionsIn(real)) {
        if (header.startsWith("exec")) assert.deepEqual(after.get(header), properties);
        else if (saved.has(header)) {
          for (const key in hidden) assert.equal(after.get(header)?.get(key), properties.get(key));
        }
      }
    }),
    OPTIONS,
  );
});

Deno.test("resources: a change by pentad during an edit stands, unless the edit replaces it", async () => {
  const change = fc.tuple(fc.constantFrom(...GUESTS), state);
  const changes = fc.array(change, { maxLength: 3 });
  await fc.assert(
    fc.property(changes, changes, fc.constantFrom(...GUESTS), (early, late, edited) => {
      const states = new Map(GUESTS.map((id) => [id, "started"]));
      const text = () =>
        [...states].map(([id, wanted]) => `${headerOf(id)}\n\tstate ${wanted}\n`).join("");
      const host = new Host(PVE_8, { [RESOURCES]: text() });
      const commit = (all: readonly [string, string][]) => {
        for (const [id, wanted] of all) host.write(RESOURCES, (states.set(id, wanted), text()));
      };
      host.locked(RESOURCES, () => {
        commit(early);
        const view = host.view(RESOURCES);
        commit(late);
        const header = `${headerOf(edited)}\n`;
        assert.equal(host.save(RESOURCES, view.replace(header, `${header}\tcomment new\n`)), "ok");
      });
      for (const [id, wanted] of states) {
        const expected = { state: wanted, ...(id === edited && { comment: "new" }) };
        assert.deepEqual(host.sections(RESOURCES).get(headerOf(id)), expected);
      }
    }),
    OPTIONS,
  );
});

/** The rules are disabled, so that none contradicts another. */
function nodeRule(ids: readonly string[]) {
  return fc.record({
    resources: fc.shuffledSubarray([...ids], { minLength: 1 }).map((all) => all.join()),
    nodes: fc.constantFrom("node1", "node1:2,node2"),
    disable: fc.constant("1"),
  }, { noNullPrototype: true });
}

const RULE_HEADERS = ["node-affinity: r1", "node-affinity: r2", "node-affinity: r3"];
const OWN_RULES = [
  ["ordering: first", { resources: "vm:100,exec:web" }],
  ["node-affinity: soft", { resources: "vm:100", nodes: "node1", weight: "3" }],
] as const;

Deno.test("rules: the view of a merge is what was saved, and pentad's members stay", async () => {
  const rules = fc.subarray(RULE_HEADERS).chain((headers) =>
    fc.tuple(
      ...headers.map((header) => fc.tuple(fc.constant(header), nodeRule([...GUESTS, ...OWN]))),
    )
  );
  const sorted = nodeRule(GUESTS).map((rule) => {
    return { ...rule, resources: rule.resources.split(",").sort().join() };
  });
  const ruleEdits = fc.array(fc.tuple(fc.constantFrom(...RULE_HEADERS), fc.option(sorted)), {
    maxLength: 3,
  });
  const ownPart = (text: string) =>
    readRules(text).rules.flatMap(({ id, resources }) => {
      const own = /^r\d/.test(id) ? resources.filter((each) => OWN.includes(each)) : resources;
      return own.length === 0 ? [] : [[id, own]];
    });
  await fc.assert(
    fc.property(rules, layout, ruleEdits, (sections, how, edits) => {
      const real = printReal([...sections, ...OWN_RULES], how);
      const host = new Host(PVE_9, { [RULES]: real });
      const before = host.sections(RULES);
      const saved = apply(host.sections(RULES), edits);
      const isTaken = sections.some(([header]) => saved.has(header) && !before.has(header));
      assert.equal(host.edit(RULES, (all) => apply(all, edits)), isTaken ? "EEXIST" : "ok");
      assert.deepEqual(host.sections(RULES), isTaken ? before : saved);
      const merged = host.text(RULES) ?? "";
      assert.deepEqual(ownPart(merged), ownPart(real));
      assert.deepEqual(commentsIn(merged), commentsIn(real));
      assert.deepEqual(readRules(merged, readRules(real).record).faults, []);
    }),
    OPTIONS,
  );
});

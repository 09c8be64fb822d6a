/** From the record of a database's requirements to its verdict and its warnings. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { newDatabase } from "../../mod/base/cluster/replicated_database.ts";
import { encodeText } from "../../mod/base/codec/bytes.ts";
import { readProtectedRecord } from "../../mod/base/requirements/protected_record.ts";
import {
  ENTRIES_MAX,
  NO_FOOTPRINT,
  NO_REQUIREMENTS,
  parseRequirements,
  printRequirements,
  type RequirementsRecord,
} from "../../mod/base/requirements/record.ts";
import { databaseStatus } from "../../mod/daemon/databases/status.ts";
import { warningsOfDatabases } from "../../mod/explain/database_warnings.ts";
import { findFootprintGap, findRequirementGap } from "../../mod/node/findings.ts";

const DATABASE = {
  ...newDatabase(["a", "b"], 0),
  writer: "a",
  current: { a: "durable", b: "durable" },
};

function found<Kind extends string>(kind: Kind, key = "table:t") {
  return { kind, key, what: `${key} is amiss`, remedy: "mend it" };
}

function judge(change: Partial<RequirementsRecord>) {
  const record = parseRequirements(printRequirements({ ...NO_REQUIREMENTS, ...change }));
  const databases = [databaseStatus("shop", DATABASE, record ?? assert.fail())];
  return {
    gap: findRequirementGap({ databases }, "ocf:shop", "b"),
    warnings: warningsOfDatabases({ databases }),
  };
}

const LOST = [found("unreplicated")];
const MANY = Array.from({ length: ENTRIES_MAX + 1 }, (_, at) => found("unreplicated", `t${at}`));
const LAST = found("unreplicated", "last");
const PATHS = MANY.map(({ key }) => `/${key}`.repeat(50));
const FILES = PATHS.map((path) => ({ kind: "file", path, usedBy: "" } as const));
const CASES: readonly (readonly [string, Partial<RequirementsRecord>, string | null, number])[] = [
  ["a need that is met", { requirements: [{ kind: "file", path: "/x", usedBy: "y" }] }, null, 0],
  ["unreplicated state", { requirements: LOST }, "unreplicated", 0],
  ["a waiver", { requirements: LOST, waived: ["table:t"] }, null, 0],
  ["a waiver of a kind", { requirements: LOST, waived: ["table:*"] }, null, 0],
  ["another waiver", { requirements: LOST, waived: ["table:", "slot:*"] }, "unreplicated", 0],
  ["more than fits, all waived", { requirements: MANY, waived: ["t*"] }, null, 0],
  [
    "a finding behind them",
    { requirements: [...MANY, LAST], waived: ["t*", "more"] },
    "unreplicated",
    0,
  ],
  ["more needs than fit", { requirements: FILES }, "uninspected", 1],
  [
    "a finding behind those",
    { requirements: [...FILES, LAST], waived: ["more"] },
    "unreplicated",
    0,
  ],
  [
    "paths that are forgotten",
    { footprint: { ...NO_FOOTPRINT, written: PATHS } },
    "uninspected",
    1,
  ],
  ["a lack on the standby", { hosts: { b: [found("lack")] } }, "requirement", 0],
  ["a lack on the writer", { hosts: { a: [found("lack")] } }, null, 1],
  ["a former node", { hosts: { c: [found("advice")] } }, null, 0],
  ["advice", { requirements: [found("advice")], hosts: { b: [found("advice")] } }, null, 1],
  ["a failing inspection", { hosts: { a: [found("doubt")] } }, "uninspected", 1],
];

for (const [name, record, cause, count] of CASES) {
  Deno.test(`the verdict and the warnings on ${name}`, () => {
    const { gap, warnings } = judge(record);
    assert.deepEqual([gap?.cause ?? null, warnings.length], [cause, count]);
  });
}

Deno.test("a table's name stays text in the terminal and in the printed command", () => {
  const { gap } = judge({ requirements: [found("unreplicated", "$(id)\x1b[2J")] });
  assert.equal(gap?.remedy, "mend it; or accept that with pentad database waive shop '$(id)?[2J'");
});

Deno.test("a damaged record of requirements is a gap, and a later one is left alone", async () => {
  assert.equal(parseRequirements(encodeText('{"version":2}')), null);
  const damaged = [
    "{",
    "[]",
    '{"requirements": [{"kind": "content"}], "hosts": {}}',
    '{"requirements": [], "hosts": {"b": [{"kind": "lack"}]}}',
  ];
  for (const text of damaged) {
    const record = parseRequirements(encodeText(text)) ?? assert.fail();
    const databases = [databaseStatus("shop", DATABASE, record)];
    assert.ok(findRequirementGap({ databases }, "ocf:shop", "b")?.isUnknown, text);
  }

  const any = fc.jsonValue();
  await fc.assert(
    fc.property(fc.record({ requirements: any, hosts: any, waived: any }), (value) => {
      const record = parseRequirements(encodeText(JSON.stringify(value))) ?? assert.fail();
      assert.deepEqual(record.requirements.filter(({ kind }) => kind !== "doubt"), []);
    }),
  );
});

Deno.test("another service is protected once both hosts have inspected it, and found nothing", () => {
  const lack = { ...found("lack"), node: "b", waived: false };
  const cases = [
    [["a", "b"], [], "0.3.0", undefined],
    [["a"], [], "0.3.0", "uninspected"],
    [[], [], "0.3.0", "uninspected"],
    [["a"], [], "0.2.0+7b807da8", undefined],
    [["a", "b"], [lack], "0.3.0", "requirement"],
    [["a", "b"], [{ ...lack, waived: true }, { ...lack, kind: "note" }], "0.3.0", undefined],
  ] as const;
  for (const [inspected_by, findings, version, cause] of cases) {
    const service = { name: "web", resource: "group:web", members: ["ip:web"], directories: [] };
    const overview = { nodes: [{ version }], services: [{ ...service, inspected_by, findings }] };
    const gap = findFootprintGap(overview, "ip:web", "b");
    assert.equal(gap?.cause, cause);
    assert.ok(gap?.isSudden ?? true, "the standby may take over all the same");
  }
});

Deno.test("a damaged record of the protected services leaves only guests with a verdict", () => {
  const service = {
    name: "a",
    resource: "group:a",
    units: [],
    packages: [],
    users: [],
    directories: [],
  };
  const request = { service: "a", data: [], config: [] };
  const plan = { recipe: "unit", request, service, address: null, hosts: {}, disk: null };
  const isDamaged = (value: unknown) => readProtectedRecord(JSON.stringify(value)).isDamaged;
  assert.equal(isDamaged([{ ...plan, later: true }]), false);
  assert.ok(readProtectedRecord("[{").isDamaged && isDamaged(plan));
  for (const key of Object.keys(plan)) assert.ok(isDamaged([plan, { ...plan, [key]: 1 }]), key);
  for (const key of Object.keys(service)) {
    assert.ok(isDamaged([{ ...plan, service: { ...service, [key]: [null] } }]), key);
  }

  const overview = { nodes: [], services_unreadable: true } as const;
  assert.equal(findFootprintGap(overview, "ip:a", "b")?.isUnknown, true);
  assert.equal(findFootprintGap(overview, "vm:100", "b"), null);
});

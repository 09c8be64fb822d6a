/** What a node records from its inspector's answers. */
import assert from "node:assert/strict";
import {
  listFindings,
  NO_FOOTPRINT,
  NO_REQUIREMENTS,
  NOTHING_OBSERVED,
  type RequirementsRecord,
} from "../../../mod/base/requirements/record.ts";
import { ServiceInspector } from "../../../mod/daemon/requirements/service_inspector.ts";
import { outlineUnit } from "./inspected_host.ts";

/** Each round has the open ports, or null for a failure. Returns the ports and findings after each. */
async function record(rounds: readonly (readonly string[] | null)[]): Promise<string[]> {
  const seen: string[] = [];
  let stored = NO_REQUIREMENTS;
  const call = () => {
    const requirements = rounds[seen.length]?.map((name) => ({ kind: "port", name }));
    if (requirements === undefined) return Promise.reject(new Error("It hangs"));
    return Promise.resolve(
      Object({ requirements, observed: NOTHING_OBSERVED, candidates: [], isolable: [] }),
    );
  };
  const inspector = new ServiceInspector({
    node: "a",
    process: { call },
    findRole: () => "active",
    read: () => stored,
    update: (edit) => Promise.resolve(void (stored = edit(stored))),
  });
  while (seen.length < rounds.length) {
    // Another outline makes an inspection due.
    await inspector.tend(outlineUnit(`shop${seen.length}`));
    const ports = stored.requirements.flatMap((need) => need.kind === "port" ? [need.name] : []);
    seen.push([...ports, ...listFindings(stored, ["a"]).map(({ key }) => key)].join());
  }
  return seen;
}

Deno.test("only a repeated failure casts doubt, and the requirements outlast it", async () => {
  assert.deepEqual(await record([["25"], null, null, ["25"]]), ["25", "25", "25,inspection", "25"]);
});

Deno.test("an overdue inspection is a gap until it ends", async () => {
  let stored = NO_REQUIREMENTS;
  const answer = Promise.withResolvers<never>();
  const inspector = new ServiceInspector({
    node: "a",
    process: { call: () => answer.promise },
    findRole: () => "active",
    read: () => stored,
    update: (edit) => Promise.resolve(void (stored = edit(stored))),
  });
  const began = performance.now();
  const inspection = inspector.tend(outlineUnit("shop"));

  await inspector.admitDelay(began);
  assert.deepEqual(listFindings(stored, ["a"]), []);
  await inspector.admitDelay(began + 3_600_000);
  assert.match(listFindings(stored, ["a"])[0]?.what ?? "", /its inspection on a is overdue/);

  answer.resolve(
    { requirements: [], observed: NOTHING_OBSERVED, candidates: [], isolable: [] } as never,
  );
  await inspection;
  assert.deepEqual(listFindings(stored, ["a"]), []);
});

Deno.test("a failure on the standby outlasts its daemon, until the service has run there", async () => {
  let stored: RequirementsRecord = {
    ...NO_REQUIREMENTS,
    footprint: { ...NO_FOOTPRINT, inspectors: ["a"] },
  };
  const survey = { requirements: [], observed: NOTHING_OBSERVED, candidates: [], isolable: [] };
  const table = [
    ["standby", false, []],
    ["standby", true, ["start"]],
    ["standby", false, ["start"]],
    ["active", false, []],
  ] as const;
  for (const [role, hasFailed, keys] of table) {
    await new ServiceInspector({
      node: "b",
      process: { call: () => Promise.resolve(Object(role === "active" ? survey : [])) },
      findRole: () => role,
      hasFailedHere: () => hasFailed,
      read: () => stored,
      update: (edit) => Promise.resolve(void (stored = edit(stored))),
    }).tend(outlineUnit("shop"));
    assert.deepEqual(listFindings(stored, ["b"]).map(({ key }) => key), keys);
  }
});

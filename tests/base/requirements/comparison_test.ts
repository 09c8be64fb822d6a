/** Properties of the comparison, and of the record that carries it. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { compareFirewalls, summarizeFirewall } from "../../../mod/base/requirements/firewall.ts";
import {
  NO_FOOTPRINT,
  parseRequirements,
  printRequirements,
} from "../../../mod/base/requirements/record.ts";
import { parseIptables } from "../../../mod/base/requirements/ruleset.ts";
import { FILE_BYTES_MAX } from "../../../mod/config/wire/messages.ts";
import { testSeed } from "../../support/seed.ts";

const RULES = fc.array(
  fc.record({
    port: fc.constantFrom(null, 22, 80),
    verb: fc.constantFrom("ACCEPT", "DROP", "RETURN", "LOG"),
  }),
  { maxLength: 4 },
);

/** A firewall's summary for port 80, and whether the first rule that matches lets a client in. */
const FIREWALLS = fc.tuple(RULES, fc.constantFrom("ACCEPT", "DROP")).map(([rules, policy]) => {
  const lines = rules.map(({ port, verb }) =>
    `-A own ${port ? `-p tcp -m tcp --dport ${port} ` : ""}-j ${verb}\n`
  );
  const text = `*filter\n:INPUT ${policy}\n:own -\n-A INPUT -j own\n${lines.join("")}COMMIT`;
  const first = rules.find(({ port, verb }) => port !== 22 && verb !== "LOG")?.verb ?? "RETURN";
  const firewall = { chains: parseIptables(text, "ip"), addresses: new Set<string>() };
  return {
    summary: summarizeFirewall(firewall, "tcp/80"),
    isOpen: (first === "RETURN" ? policy : first) === "ACCEPT",
  };
});

Deno.test("two firewalls differ exactly if a client would notice", async () => {
  const property = fc.property(FIREWALLS, FIREWALLS, (source, standby) => {
    const difference = compareFirewalls(source.summary, standby.summary, new Set());
    assert.equal(difference === null, source.isOpen === standby.isOpen);
    assert.equal(difference?.isMinor === true, standby.isOpen && !source.isOpen);
  });
  await fc.assert(property, { seed: testSeed() });
});

Deno.test("any record fits into one file, and does not change when it is stored again", async () => {
  const sizes = fc.constantFrom(1, 40, 300, 600);
  const property = fc.property(sizes, sizes, fc.nat(5), sizes, (length, width, nodes, kib) => {
    const paths = Array.from({ length }, (_, at) => `/${at}`.repeat(width));
    const lacks = paths.map((key) => ({ kind: "lack", key, what: key, remedy: key } as const));
    const bytes = printRequirements({
      requirements: [
        { kind: "bundle", name: "account", data: "A".repeat(kib * 1024) },
        ...paths.map((path) => ({ kind: "file", path, usedBy: "" } as const)),
      ],
      hosts: Object.fromEntries(Array.from({ length: nodes }, (_, at) => [`n${at}`, lacks])),
      waived: [],
      footprint: { ...NO_FOOTPRINT, read: paths, written: paths, candidates: paths },
    });
    assert.ok(bytes.length <= FILE_BYTES_MAX);
    assert.deepEqual(printRequirements(parseRequirements(bytes) ?? assert.fail()), bytes);
  });
  await fc.assert(property, { seed: testSeed(), numRuns: 25 });
});

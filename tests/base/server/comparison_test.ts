/** The rules that compare a source's facts with its server's, and that word the result. */
import assert from "node:assert/strict";
import { explainDifferences } from "../../../mod/base/server/facts/explanation.ts";
import { LIMITS } from "../../../mod/base/server/facts/limits.ts";
import { MOUNTS } from "../../../mod/base/server/facts/mounts.ts";
import {
  compareReadings,
  keepSteadyFacts,
  parseReading,
  printReading,
  type Reading,
} from "../../../mod/base/server/facts/reading.ts";
import type { Fact, Stage, Subject } from "../../../mod/base/server/facts/subject.ts";
import { surveyMounts } from "../../../mod/base/server/source/file_systems.ts";
import { describeLostOptions } from "../../../mod/base/server/source/lost_mounts.ts";
import type { Plan } from "../../../mod/operations/protect/plan.ts";
import { findDifferences } from "../../../mod/operations/protect/server/differences.ts";
import { NETWORK } from "./sample_network.ts";

const THINGS: Subject = { name: "things", probes: {}, parse: () => [], remedy: "mend it" };

function makeReading(values: Record<string, string>, more: Partial<Fact> = {}): Reading {
  const facts = Object.entries(values).map(([key, value]) => ({ key, label: key, value, ...more }));
  return { things: { facts } };
}

function listKeys(source: Reading, server: Reading, stage: Stage = "trial"): string {
  return compareReadings([THINGS], { source, server }, stage).map(({ key }) => key).join();
}

Deno.test("a server may have more than its source, but nothing less or otherwise", () => {
  const source = parseReading(printReading(makeReading({ a: "1", b: "1", c: "1" })));
  assert.equal(listKeys(source, makeReading({ a: "1", b: "2", d: "1" })), "b,c");

  const early = makeReading({ a: "1" }, { onlyAt: "trial" });
  assert.equal(listKeys(early, makeReading({}), "trial"), "a");
  assert.equal(listKeys(early, makeReading({}), "start"), "");
});

Deno.test("a probe that fails on either side is a difference", () => {
  const [failed, good] = [{ things: { failure: "no" } }, makeReading({ a: "1" })];
  assert.equal(listKeys(failed, good), "things");
  assert.equal(listKeys(good, failed), "things");
  assert.throws(() => parseReading('{"version": 2, "subjects": {}}'));
});

Deno.test("what has changed on the source during the copy is not compared", () => {
  const before = makeReading({ same: "1", changed: "1", gone: "1" });
  const after = makeReading({ same: "1", changed: "2", added: "1" });
  assert.deepEqual(keepSteadyFacts(before, after), makeReading({ same: "1" }));
});

Deno.test("a limit counts if somebody has asked for it, and the server's is not ample", () => {
  const line = (name: string, soft: string | number, hard: string | number) =>
    `Max ${name.padEnd(22)}${`${soft}`.padEnd(21)}${`${hard}`.padEnd(21)}units     \n`;
  const files = (count: number) => line("open files", count, count);
  const processes = (count: number) => line("processes", count, count);
  const locked = (bytes: string) => line("locked memory", bytes, bytes);
  const init = files(1073741816) + processes(3900);
  const read = (limits: string, isSource: boolean): Reading => {
    const outputs = { init, units: `= db.service\n${limits}`, accounts: `= app\n${limits}` };
    const context = { isSource, isNode: false, network: NETWORK };
    return { limits: { facts: LIMITS.parse(outputs, context) } };
  };

  const rows = [
    [files(1073741816), line("open files", 1024, 1048576), "limit:app"],
    [files(1073741816), files(1048576), ""],
    [files(9000), files(1024), "limit:db.service,limit:app,limit:app"],
    [processes(3900), processes(1800), ""],
    [processes(3000), processes(1800), "limit:db.service,limit:app,limit:app"],
    [locked("unlimited"), line("locked memory", 8388608, "unlimited"), "limit:app"],
    [files(9000), "", "limit:app"],
    ["VmLck:\t 70000 kB\n", "VmLck:\t 0 kB\n", "limit:db.service"],
    ["VmLck:\t 70000 kB\n", "VmLck:\t 900 kB\n", ""],
    ["VmLck:\t 32 kB\n", "VmLck:\t 0 kB\n", ""],
  ] as const;
  for (const [first, second, keys] of rows) {
    const readings = { source: read(first, true), server: read(second, false) };
    const found = compareReadings([LIMITS], readings, "trial");
    assert.equal(found.map(({ key }) => key).join(), keys, first);
  }

  const raised = { source: read(`${files(9000)}-5\n`, true), server: read("", false) };
  const [refused] = compareReadings([LIMITS], raised, "trial");
  assert.match(refused?.what ?? "", /a login of app fails, .* the priority -5 /);
});

Deno.test("--waive trial is advised only if a network could mend every difference", () => {
  const port = { key: "port:tcp/80", what: "nothing listens on tcp/80", mayNeedNetwork: true };
  const rule = { key: "firewall", what: "a rule is missing", remedy: "save it" };
  assert.match(explainDifferences([port], "trial", null), /--waive trial$/);
  assert.doesNotMatch(explainDifferences([port], "start", null), /trial/);
  assert.equal(
    explainDifferences([port, rule], "trial", null),
    "in the container, nothing listens on tcp/80, a rule is missing; save it; " +
      "or accept that with --waive port:tcp/80 --waive firewall",
  );
});

Deno.test("a message with many long differences keeps its waivers, and hides no key", () => {
  const rule = (number: number) => ({ key: "firewall", what: `${number}\x1b`.repeat(40) });
  const all = [...[1, 2, 3, 4, 5, 6].map(rule), { key: "mount:/a", what: "/a is missing" }];
  const message = explainDifferences(all, "trial", null);
  assert.match(message, /^[ -~]{1,560}$/);
  assert.match(
    message,
    /\/a is missing.* more \(firewall\); accept that with --waive firewall --waive mount:\/a$/,
  );
});

Deno.test("each mount option is compared or named in the plan, and a snap is explained", () => {
  const filesystems = [
    "/ ext4 rw,nosuid,relatime",
    "/var ext4 rw,nosuid,nodev",
    "/proc proc rw,noexec,hidepid=invisible",
    "/tmp tmpfs rw,noexec",
    "/snap/core22/1380 squashfs ro,nodev",
  ].map((line, index) => {
    const [target = "", fstype = "", options = ""] = line.split(" ");
    return { target, fstype, options, fsroot: "/", "maj:min": `8:${index}` };
  });
  const { obstacles } = surveyMounts(JSON.stringify({ filesystems }), false);

  assert.deepEqual(describeLostOptions(filesystems), [
    "these mount options do not apply in the server: / (nosuid), /proc (hidepid=invisible)",
  ]);
  assert.deepEqual(obstacles.map(({ key }) => key), ["mount:/snap/core22/1380"]);
  const context = { isSource: true, isNode: false, network: NETWORK };
  const compared = MOUNTS.parse({ mounts: JSON.stringify({ filesystems }) }, context);
  assert.deepEqual(compared.map(({ key, value }) => `${key} ${value}`), [
    "mount:/var nosuid",
    "mount:/tmp noexec",
  ]);
  assert.match(obstacles[0]?.remedy ?? "", /from a package.*--waive 'mount:\/snap\/\*'/);
});

Deno.test("status finds a server's differences, also in a plan of 0.4.0", () => {
  const find = (given: string, service: object, waive: string[] = []) => {
    const recipe = given === "nginx" ? "unit" : "server";
    const plan = { recipe, request: { service: given, waive }, service };
    return findDifferences(plan as unknown as Plan);
  };
  assert.deepEqual(find("server:a", { notes: [], details: { differences: ["x"] } })?.lost, ["x"]);
  assert.deepEqual(find("server:a", { notes: ["y"], details: {} })?.lost, ["y"]);
  assert.deepEqual(find("server:a", { details: {} }, ["trial"])?.waived, ["trial"]);
  assert.equal(find("server:a", { notes: [], details: {} }), null);
  assert.equal(find("nginx", { notes: ["y"], details: {} }), null);
});

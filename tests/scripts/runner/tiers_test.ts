/** The two tiers are the same for every commit, and the series has all that they leave out. */
import assert from "node:assert/strict";
import manifest from "../../../deno.json" with { type: "json" };
import { listSources } from "../../../scripts/checks/imports.ts";
import { kindOf, partOf, sampleOf } from "../../../scripts/checks/mutant_sample.ts";
import { LONG_TESTS, LONG_UNIT_TESTS, SERIES_ONLY } from "../../../scripts/checks/long_tests.ts";
import { listSeries } from "../../../scripts/checks/series/steps.ts";
import { fastTier, slowTier, WAITING } from "../../../scripts/checks/tiers.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { MUTANTS } from "../../../scripts/mutants/list.ts";
import fastCrypto from "../../../scripts/sim/fast_crypto.json" with { type: "json" };

const OPTIONS = { seed: 4711, seeds: 40, folder: "/nowhere" };
const STEPS = [...fastTier(OPTIONS), ...slowTier(OPTIONS)];

Deno.test("every test file is in exactly one step of one tier", () => {
  const isTest = (path: string) => /[._]test\.ts$/.test(path);
  const files = listSources("tests").filter(isTest);
  assert.ok(files.includes("tests/scripts/runner/tiers_test.ts"));
  assert.deepEqual(STEPS.flatMap((step) => step.arguments).filter(isTest).sort(), files.sort());
});

Deno.test("each test that mostly waits has a step of its own, and uses the profile standard", () => {
  assert.deepEqual(STEPS.filter(({ waits }) => waits).map(({ name }) => name), WAITING);
  for (const file of WAITING) {
    assert.doesNotMatch(Deno.readTextFileSync(file), /cluster\.form\(\)|"fast"|"quiet"/, file);
  }
});

Deno.test("each long test is listed once, and is one step", () => {
  const listed = [...LONG_TESTS, ...SERIES_ONLY];
  const steps = STEPS.map(({ name }) => name).filter((name) => listed.includes(name));
  assert.deepEqual(steps.sort(), listed.sort());
});

Deno.test("the first tier needs no executable, and leaves the long unit tests to the second", () => {
  assert.deepEqual(fastTier(OPTIONS).filter(({ env }) => env !== undefined), []);
  const slow = slowTier(OPTIONS).flatMap((step) => step.arguments);
  for (const start of LONG_UNIT_TESTS) {
    assert.ok(slow.some((file) => file.startsWith(start)), start);
  }
});

Deno.test("the series has every step of both tiers, but no sample of what it plays in full", () => {
  const series = new Set(listSeries(OPTIONS).map(({ name }) => name));
  const absent = STEPS.map(({ name }) => name).filter((name) => !series.has(name));
  assert.deepEqual(absent, [
    "mutants: computing",
    "15 seeds: orders in which a pair loses its parts",
    "20 seeds: pairs",
    "mutants: clocks",
  ]);
});

Deno.test("the series has each mutant in exactly one step", () => {
  const played = listSeries(OPTIONS).flatMap((step) => {
    const [, parts, part, kind] =
      /mutants\.ts --parts (\d+) --part (\d+) --kind (\w+)/.exec(step.arguments.join(" ")) ?? [];
    return partOf(MUTANTS.filter((each) => kindOf(each) === kind), Number(part), Number(parts));
  });
  assert.equal(played.length, MUTANTS.length);
  assert.deepEqual(new Set(played), new Set(MUTANTS));
});

Deno.test("the slow tier has the same steps with any seed, among them README's and the upgrade", async () => {
  const list = (seed: string) =>
    must(Deno.execPath(), "run", "-A", "scripts/test.ts", "--slow", "--list", "--seed", seed);
  const listed = await list("1");
  assert.equal(await list("2"), listed);
  for (const name of ["lab/booted/readme", "twin/twin", "twin/upgrade", "daemon/upgrade"]) {
    assert.ok(listed.split("\n").includes(`tests/${name}_test.ts`), name);
  }
});

Deno.test("no test returns early with a notice of a skip, which would count as a pass", () => {
  const early = listSources("tests").filter((path) =>
    /return (?:void )?console\.log\(\s*["`]skipped/.test(Deno.readTextFileSync(path))
  );
  assert.deepEqual(early, []);
});

Deno.test("every simulation and every sample of mutants gets the seed of the run", () => {
  const lines = STEPS.map((step) => step.arguments.join(" "))
    .filter((line) => /scripts\/(?:sim|mutants)(?:\/\w+)?\.ts/.test(line));
  assert.ok(lines.length >= 10);
  for (const line of lines) assert.match(line, / --seed 4711 /);
});

Deno.test("the samples of sixteen seeds in a row have each mutant once", () => {
  const samples = Array.from({ length: 16 }, (_, at) => sampleOf(MUTANTS, 16, 4711 + at));
  assert.equal(samples.flat().length, MUTANTS.length);
  assert.deepEqual(new Set(samples.flat()), new Set(MUTANTS));
});

Deno.test("a new mutant does not change which of the others are in a sample", () => {
  const [added, ...others] = MUTANTS;
  const sample = sampleOf(MUTANTS, 16, 4711).filter((mutant) => mutant !== added);
  assert.deepEqual(sample, sampleOf(others, 16, 4711));
});

Deno.test("the import map of simulations, which hides deno.json's, names the same packages", () => {
  const packages = Object.entries(fastCrypto.imports).filter(([, to]) => to.startsWith("npm:"));
  assert.ok(packages.some(([name]) => name === "fast-check"), "load_tests.ts imports it");
  const pinned: Readonly<Record<string, string>> = manifest.imports;
  for (const [name, to] of packages) assert.equal(to, pinned[name]);
});

Deno.test("a test that shares its step does not get the step's files as its arguments", () => {
  assert.deepEqual(Deno.args, []);
});

/** The two tiers leave nothing out, and the commit decides their seeds and mutants. */
import assert from "node:assert/strict";
import manifest from "../../../deno.json" with { type: "json" };
import { listSources } from "../../../scripts/checks/imports.ts";
import { sampleOf } from "../../../scripts/checks/mutant_sample.ts";
import { ROTATIONS, sitsOut } from "../../../scripts/checks/rotations.ts";
import { listSeries } from "../../../scripts/checks/series.ts";
import { fastTier, slowTier, WAITING } from "../../../scripts/checks/tiers.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { MUTANTS } from "../../../scripts/mutants/list.ts";
import fastCrypto from "../../../scripts/sim/fast_crypto.json" with { type: "json" };
import { seedOfSources } from "../../support/seed.ts";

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

Deno.test("each long series is one step, and has its turn within six seeds", () => {
  const series = listSeries(OPTIONS).map(({ name }) => name);
  for (const turns of ROTATIONS) {
    for (const name of turns.flat()) {
      const [step, ...namesakes] = STEPS.filter((each) => each.name === name);
      assert.ok(step && namesakes.length === 0 && series.includes(name), name);
      const seeds = turns.map((_, at) => 4711 + at).filter((seed) => !sitsOut(step, seed));
      assert.ok(seeds.length === 1 && turns.length <= 6, name);
    }
  }
});

Deno.test("every run has README's commands on DRBD, and NFS and compose take turns", () => {
  const runs = [0, 1, 2, 3].map((seed) =>
    STEPS.filter((step) => step.heavy && !sitsOut(step, seed))
      .flatMap(({ name }) => /lab\/protect\/(\w+)_test/.exec(name)?.[1] ?? []).join()
  );
  assert.deepEqual(runs, [
    "readme,services,thin_pool",
    "readme,wireguard",
    "compose,readme,reboot",
    "readme",
  ]);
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

Deno.test("the seed follows the commit, or the sources where there is no repository", async () => {
  const root = Deno.makeTempDirSync({ prefix: "pentad-seed-" });
  const git = (...words: readonly string[]) =>
    must("git", "-C", root, "-c", "user.name=a", "-c", "user.email=a@b", ...words);
  const seeds = new Set<number>();
  const mustBeNew = () => {
    const seed = seedOfSources(root);
    assert.equal(seedOfSources(root), seed);
    assert.ok(Number.isInteger(seed) && !seeds.has(seed));
    seeds.add(seed);
  };
  try {
    Deno.mkdirSync(`${root}/mod/base`, { recursive: true });
    for (const text of ["one", "two"]) {
      Deno.writeTextFileSync(`${root}/mod/base/a.ts`, text);
      mustBeNew();
    }
    await git("init");
    for (const subject of ["one", "two"]) {
      await git("commit", "--allow-empty", "--no-gpg-sign", "--message", subject);
      mustBeNew();
    }
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
});

Deno.test("the import map of simulations, which hides deno.json's, names the same packages", () => {
  const packages = Object.entries(fastCrypto.imports).filter(([, to]) => to.startsWith("npm:"));
  assert.ok(packages.some(([name]) => name === "fast-check"), "load_tests.ts imports it");
  const pinned: Readonly<Record<string, string>> = manifest.imports;
  for (const [name, to] of packages) assert.equal(to, pinned[name]);
});

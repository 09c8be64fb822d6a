/** The series leaves out no story, and fits into the parts that CONTRIBUTING.md names. */
import assert from "node:assert/strict";
import { referencesOf } from "../../../scripts/checks/related.ts";
import { readDurations } from "../../../scripts/checks/series/durations.ts";
import { countParts } from "../../../scripts/checks/series/plan.ts";
import {
  listSeries,
  RESTORE_STORIES,
  SERVER_STORIES,
  VARYING_SCENES,
} from "../../../scripts/checks/series/steps.ts";
import { readSources, type Source } from "../../../scripts/checks/tidy.ts";
import { SCENES } from "../../lab/booted/scenes.ts";
import { STORIES } from "../../lab/booted/servers/stories.ts";

const SERIES = listSeries({ seed: 4711, seeds: 40, folder: "/nowhere" });

/** Returns the files that a source names, also by a bare name in its own directory. */
function listNamedFiles(source: Source): string[] {
  const names = source.text.match(/(?<=new URL\("|import\.meta\.dirname\}\/)\w+\.ts/g) ?? [];
  return [...referencesOf(source), ...names.map((name) => source.path.replace(/[^/]+$/, name))];
}

Deno.test("each step of the series has a name of its own, which no seed changes", () => {
  const names = SERIES.map(({ name }) => name);
  assert.equal(new Set(names).size, names.length);
  const other = listSeries({ seed: 1, seeds: 40, folder: "/elsewhere" });
  assert.deepEqual(other.map(({ name }) => name), names);
});

Deno.test("the series has every script of tests/ that no other code starts", () => {
  const sources = readSources(".");
  const started = new Set([
    ...SERIES.flatMap((step) => step.arguments),
    ...sources.filter(({ path }) => !import.meta.url.endsWith(path)).flatMap(listNamedFiles),
  ]);
  const left = sources.map(({ path }) => path)
    .filter((path) => /^tests\/.*_main\.ts$/.test(path) && !started.has(path));
  // The first one rewrites what other tests expect, and the second needs a spare machine with ZFS.
  assert.deepEqual(left, ["tests/daemon/releases/record_main.ts", "tests/lab/volumes/zfs_main.ts"]);
});

Deno.test("the series has every story of whole servers, and of their restores", () => {
  assert.deepEqual(SERVER_STORIES, Object.keys(STORIES));

  // An import would play the stories.
  const script = Deno.readTextFileSync("tests/lab/booted/restore/stories_main.ts");
  const [, table = ""] = /^const STORIES.*?= \{$(.*?)^\};/ms.exec(script) ?? [];
  assert.deepEqual(RESTORE_STORIES, table.match(/(?<=^ {2}"?)[\w-]+/gm));
});

Deno.test("the series repeats the scenes that depend on their round, and no others", () => {
  const varying = Object.entries(SCENES)
    .filter(([, { play }]) => /\b(?:round|bootInTurn)\b/.test(String(play)));
  assert.deepEqual(VARYING_SCENES, varying.map(([name]) => name));
});

Deno.test("the series fits into as many parts as CONTRIBUTING.md names", () => {
  const [, named] = /--part \d+\/(\d+)/.exec(Deno.readTextFileSync("CONTRIBUTING.md")) ?? [];
  const needed = countParts(SERIES, readDurations()) ?? assert.fail("a step exceeds a part");
  assert.ok(needed <= Number(named), `it needs ${needed} parts`);
});

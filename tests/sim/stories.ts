/**
 * Every scenario in tests/scenarios must reproduce its recorded log. `deno test -A
 * tests/sim/scenario_test.ts tests/sim/scenario_rest_test.ts -- --update` regenerates the logs:
 * never commit a difference that you cannot explain.
 */
import assert from "node:assert/strict";
import { playScenario, printScenario, readScenario } from "./harness/mod.ts";
import { FEWER_RUNS } from "../support/runs.ts";
import { standIn } from "../../scripts/sim/fast_crypto.ts";

const FOLDER = new URL("../scenarios/", import.meta.url);
/** `deno task ok` skips longer scenarios: together they take as long as all the others. */
const SECONDS_MAX = Deno.env.has(FEWER_RUNS) ? 100 : Infinity;
const update = Deno.args.includes("--update");
const all = [...Deno.readDirSync(FOLDER)].map(({ name }) => name)
  .filter((name) => name.endsWith(".txt")).sort();

/**
 * Registers a test for every scenario with an even (0) or odd (1) number: test files run in parallel,
 * and a new scenario leaves all others where they are.
 */
export function tellStories(rest: 0 | 1): void {
  const names = all.filter((name) => Number.parseInt(name) % 2 === rest);
  Deno.test("at least one scenario exists", () => {
    assert.ok(names.length > 0);
  });
  for (const name of names) {
    const { story, log } = readScenario(Deno.readTextFileSync(new URL(name, FOLDER)));
    const title = story.split("\n")[0]?.replace(/^#\s*/, "") ?? name;
    const isLong = Number(/^end (\S+)$/m.exec(story)?.[1]) > SECONDS_MAX;
    Deno.test({ name: `${name}: ${title}`, ignore: isLong }, () => {
      // With a stand-in for encryption, a renewed key would have a different id than in the log.
      standIn.on = !/^at \S+ key$/m.test(story);
      const played = playScenario(story);
      if (update) {
        Deno.writeTextFileSync(new URL(name, FOLDER), printScenario({ story, log: played }));
      } else assert.equal(played, log);
    });
  }
}

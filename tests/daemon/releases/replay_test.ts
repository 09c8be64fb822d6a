/** The commands and definitions of each release end with this build as they did with the release. */
import assert from "node:assert/strict";
import { RELEASES } from "../../../mod/base/build/build.ts";
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import { executable } from "../../support/pentad_command.ts";
import { isSkipped } from "../../support/skip.ts";
import { build } from "../built.ts";
import { compareOutcome } from "./compare.ts";
import { DIFFERENCES } from "./differences.ts";
import {
  locateOutcomes,
  type Outcome,
  readSteps,
  replay,
  type Sequence,
  SEQUENCES,
} from "./replay.ts";

const absent = ["/usr/bin/curl", "/usr/sbin/fence_dummy"].find((path) => infoAt(path) === null);
const ignore = isSkipped("the replay of releases", absent ? `${absent} is not installed` : null);

Deno.test("released commands and definitions keep their outcomes, but for the listed differences", {
  ignore,
}, async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-releases-" });
  try {
    const file = executable() ?? await build(`${folder}/pentad`);
    const found = [];
    for (const sequence of Object.keys(SEQUENCES) as Sequence[]) {
      found.push(...findDifferences(sequence, await replay(sequence, file)));
    }
    const listed = DIFFERENCES.flatMap(({ releases, step, changes }) =>
      releases.flatMap(({ build }) => changes.map((change) => `${build}: ${step}: ${change}`))
    );
    const [is, should] = [new Set(found), new Set(listed)];
    const faults = [
      ...is.difference(should).values().map((each) => `not listed: ${each}`),
      ...should.difference(is).values().map((each) => `listed, but not found: ${each}`),
    ];
    assert.ok(faults.length === 0, faults.join("\n"));
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

/** A step goes by the comment at its end, if it has one. */
function findDifferences(sequence: Sequence, outcomes: readonly Outcome[]): string[] {
  return RELEASES.flatMap((release) => {
    const released: Outcome[] = Deno.readTextFileSync(locateOutcomes(sequence, release))
      .trimEnd().split("\n").map((line) => JSON.parse(line));
    const steps = released.map(({ step }) => step);
    assert.deepEqual(steps, readSteps(sequence, release), "run record_main.ts again");
    return outcomes.flatMap((now, at) => {
      const name = / # (.*?)( => |$)/.exec(now.step)?.[1] ?? now.step;
      const changes = released[at] === undefined ? [] : compareOutcome(released[at], now);
      return changes.map((change) => `${release.build}: ${name}: ${change}`);
    });
  });
}

Deno.test("compareOutcome() reports changed results and lost fields, but no additions", () => {
  const released = { step: "", results: { exit: "0" }, fields: ".id:string .nodes[].up:boolean" };
  const compare = (now: Partial<Outcome>) => compareOutcome(released, { ...released, ...now });
  assert.deepEqual(compare({ fields: ".id:string .new:number .nodes[]:null" }), []);
  assert.deepEqual(compare({ fields: ".id:number .node:null" }), ["lacks .id .nodes[].up"]);
  assert.deepEqual(compare({ results: { exit: "3" }, fields: "" }), [
    "exit 0 → 3",
    "lacks all fields",
  ]);
});

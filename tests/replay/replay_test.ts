/** Given the same inputs, a node makes the same decisions, whatever happened to it. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { parseData, printData } from "../../mod/replay/plain_data.ts";
import { Replay } from "../../mod/replay/replay.ts";
import { runsOf } from "../support/runs.ts";
import { recordings } from "./recordings.ts";

const SEEDS = 12;

Deno.test("a recording replays to the same decisions", () => {
  for (let seed = 1; seed <= runsOf(SEEDS); seed++) {
    for (const lines of recordings(seed)) {
      const [first = "", ...rest] = lines;
      const replay = new Replay(first);
      const steps = rest.flatMap((line) => replay.next(line) ?? []);
      assert.ok(steps.length > 100);
      assert.deepEqual(
        steps.filter(({ same }) => !same).map(({ step }) => step),
        [],
        `seed ${seed}`,
      );
    }
  }
});

Deno.test("a replay notices if the node decides differently", () => {
  const [lines = []] = recordings(1);
  const [first = "", ...rest] = lines;
  const replay = new Replay(first.replace(/"seed":\d+/, '"seed":7'));
  assert.ok(rest.some((line) => replay.next(line)?.same === false));
});

Deno.test("plain data survives a round trip through one line of text", async () => {
  const data = fc.anything({
    ...{ withBigInt: true, withMap: true, withSet: true, withTypedArray: false, maxDepth: 3 },
    ...{ withNullPrototype: false, withObjectString: false },
    values: [fc.integer(), fc.double(), fc.string(), fc.uint8Array(), fc.boolean()],
    key: fc.string().filter((key) => key !== "$" && key !== "__proto__"),
  });
  await fc.assert(fc.property(data, (value) => {
    const line = printData(value);
    assert.ok(!line.includes("\n"));
    assert.equal(printData(parseData(line)), line);
  }));
  assert.throws(() => parseData('{"$":"code","of":"x"}'), SyntaxError);
});

/** What the event log keeps when it is read in chunks. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { LINES_MAX, Recorder, ROUTINE_MAX } from "../../../mod/daemon/recorder/event_log.ts";

function recorderWith(routine: readonly boolean[]): Recorder {
  const recorder = new Recorder(() => "nodeA");
  for (const each of routine) {
    recorder.write({ stream: "ha", text: "x", routine: each, code: null });
  }
  return recorder;
}

Deno.test("Recorder.after() returns each line once and in order, for any chunk size", async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean()), fc.integer({ min: 1, max: 9 }), (routine, most) => {
      const recorder = recorderWith(routine);
      const told: number[] = [];
      for (;;) {
        const { lines, gap } = recorder.after(told.at(-1) ?? 0, most);
        assert.ok(lines.length <= most && !gap);
        if (lines.length === 0) break;
        told.push(...lines.map(({ seq }) => seq));
      }
      assert.deepEqual(told, routine.map((_, at) => at + 1));
    }),
  );
});

Deno.test("Recorder.after() formats no more lines than it returns, however many are kept", () => {
  let formatted = 0;
  const recorder = new Recorder(() => {
    formatted++;
    return "nodeA";
  });
  for (let at = 0; at < LINES_MAX + ROUTINE_MAX; at++) {
    recorder.write({ stream: "ha", text: "x", routine: at % 5 === 0, code: null });
  }
  recorder.after(0, 3);
  assert.equal(formatted, 3);
});

Deno.test("Recorder.after() reports a gap if a non-routine line was dropped", () => {
  const recorder = recorderWith(Array.from({ length: LINES_MAX + 2 }, () => false));
  assert.equal(recorder.after(1).gap, true);
  assert.equal(recorder.after(2).gap, false);
  assert.equal(recorder.after(0).lines[0]?.seq, 3);
});

/** Memory and processor usage of each resource's processes. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { processUsage, ResourceMeter } from "../../../mod/host/linux/process/usage.ts";

const WEB = resourceId("exec:web");

/** A process's files in /proc, after this many seconds of processor time. */
function filesOf(seconds: number): Record<string, string> {
  const fields = [
    "S",
    ...Array.from({ length: 10 }, () => "0"),
    `${60 * seconds}`,
    `${40 * seconds}`,
  ];
  return { stat: `7 (a) b) ${fields.join(" ")} 0 0`, statm: "9000 3000 1000 1 0 5 0" };
}

Deno.test("processUsage() separates a process's own memory from shared memory", () => {
  const { stat = "", statm = "" } = filesOf(3);
  assert.deepEqual(processUsage(stat, statm), {
    own: 2000 * 4096,
    shared: 1000 * 4096,
    seconds: 3,
  });
  assert.equal(processUsage("", ""), null);
});

Deno.test("a resource's processes share memory, and CPU time counts from the last sample", async () => {
  let seconds = 1;
  const meter = new ResourceMeter(
    () => new Map([[7, WEB], [8, WEB], [9, WEB]]),
    // Process 9 has exited since the list was made.
    (path) =>
      Promise.resolve(path.includes("/9/") ? null : filesOf(seconds)[path.split("/")[3] ?? ""]),
  );
  const memory = (2 * 2000 + 1000) * 4096;
  assert.deepEqual(await meter.measure(0), [{ id: WEB, memory, cores: 0 }]);
  seconds = 31;
  assert.deepEqual(await meter.measure(60_000), [{ id: WEB, memory, cores: 1 }]);
});

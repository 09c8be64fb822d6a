/** A program on a network file system whose server is gone: its stat(2) never returns. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { runOperation } from "../../../mod/host/linux/process/agent_operation.ts";
import { ProcessHunt } from "../../../mod/host/linux/process/process_tracker.ts";
import { runMonitor } from "../../../mod/host/linux/process/session.ts";

const ID = resourceId("exec:web");
const PROGRAM = "/mnt/gone/program";

Deno.test("a program on a hung file system times out, and ties up only one thread", async () => {
  const { stat } = Deno;
  let looks = 0;
  Deno.stat = (path) => {
    if (path !== PROGRAM) return Promise.resolve({ isDirectory: true } as Deno.FileInfo);
    looks++;
    return new Promise(() => {});
  };
  const token = "0".repeat(32);
  const hunt = new ProcessHunt("monitor", token);
  const command = [PROGRAM];
  const spec = { id: ID, command, environment: {}, timeoutMs: 10 };
  try {
    const owner = { token, kind: "monitor", log: "/dev/null", hunt, timeoutMs: 10 } as const;
    const seen = await runMonitor({ ...spec, directory: null }, owner);
    assert.deepEqual(seen, {
      state: "running",
      why: "it runs, but its check cannot run here: " +
        `the file system that contains "${PROGRAM}" did not respond within 10 ms`,
    });
    const { failure } = await runOperation(
      { ...spec, role: "look", output: "all" },
      { token, logs: "/nonexistent", hunt },
    );
    assert.deepEqual([failure?.absent, failure?.unstarted], [false, true]);
    assert.equal(looks, 1);
  } finally {
    Deno.stat = stat;
    hunt.groups?.remove();
  }
});

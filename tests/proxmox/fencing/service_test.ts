/** The notifier exists before its node has read the database, which may take long. */
import assert from "node:assert/strict";
import { FencingNotifier } from "../../../mod/proxmox/fencing/service.ts";
import type { NodeRuntime } from "../../../mod/runtime/mod.ts";
import type { Fact } from "../../../mod/streams.ts";

Deno.test("with nothing to report, the notifier does not need the node to be ready", () => {
  const runtime = {
    get node(): NodeRuntime["node"] {
      throw new Error("The node is not ready");
    },
  } as NodeRuntime;
  const notifier = new FencingNotifier({ runtime, say: (text) => assert.fail(text) });
  const emptyTree = { fact: "config.applied", changes: [], whole: true } as unknown as Fact;
  try {
    assert.doesNotThrow(() => notifier.onFact(emptyTree));
  } finally {
    notifier.close();
  }
});

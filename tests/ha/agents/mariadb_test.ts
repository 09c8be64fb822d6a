/** The options passed to the MariaDB agent so that no confirmed transaction is lost. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import type { OcfAction } from "../../../mod/ha/agents/action.ts";
import {
  type PromotableCall,
  promotableEnvironment,
} from "../../../mod/ha/agents/ocf/promotable.ts";

const ACTION: OcfAction = {
  ...{ kind: "ocf", provider: "heartbeat", type: "mariadb", checkLevel: 0 },
  parameters: { additional_parameters: "--port=3307" },
};

function optionsOf(call: Pick<PromotableCall, "operation" | "writer">): string {
  const more = { id: resourceId("ocf:shop"), action: ACTION, node: "nodeA", timeoutMs: 1000 };
  const environment = promotableEnvironment({ ...more, ...call }, { ocf: "/ocf", path: "/bin" });
  return environment.OCF_RESKEY_additional_parameters ?? "";
}

Deno.test("only an old MariaDB instance discards transactions that its follower may lack", () => {
  const unconfirmed = /--init-rpl-role=SLAVE/;
  assert.match(optionsOf({ operation: "start", writer: "10.0.0.2" }), unconfirmed);
  const current = optionsOf({ operation: "start", writer: null });
  assert.doesNotMatch(current, unconfirmed);
  assert.match(current, /^--port=3307 --read-only .*--sync-relay-log=1 .*--report-host=nodeA$/);
});

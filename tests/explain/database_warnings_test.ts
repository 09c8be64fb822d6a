/** What `pentad status` says about databases. */
import assert from "node:assert/strict";
import { newDatabase } from "../../mod/base/cluster/replicated_database.ts";
import { databaseRow } from "../../mod/cli/output/status.ts";
import { databaseStatus } from "../../mod/daemon/databases/status.ts";
import { warningsOfDatabases } from "../../mod/explain/database_warnings.ts";
import type { NodeStatus, ResourceStatus } from "../../mod/node/view.ts";

const NEW = { ...newDatabase(["a", "b"], 0), writer: "a", checks: { a: "", b: "" } };
const BOTH = { a: "durable", b: "durable" };

function said(change: Partial<typeof NEW>): string {
  const databases = [databaseStatus("shop", { ...NEW, ...change })];
  return warningsOfDatabases({ databases }).map(({ what, fix }) => `${what}; ${fix}`).join("\n");
}

Deno.test("status shows what another node failure would cost a database", () => {
  const writer = { id: "ocf:shop", state: "started", node: "a" } as ResourceStatus;
  const row = (change: Partial<typeof NEW>, resources = [writer]) =>
    databaseRow(databaseStatus("shop", { ...NEW, ...change }), { resources });
  const [name, writes, follows, current, , cost] = row({ current: BOTH });
  assert.deepEqual(
    [name, writes, follows, current, cost],
    ["shop", "a", "b", "a b", "b takes over"],
  );
  assert.equal(row({}).at(-1), "no writes until a is back");
  assert.equal(row({}, [])[1], "–");
});

Deno.test("a database that another node failure would stop is reported, with a remedy", () => {
  assert.equal(said({ current: BOTH }), "");
  assert.match(said({}), /only a has every confirmed .*; bring b back/);
  assert.match(said({ rejected: ["b"] }), /pentad database overwrite shop --on b$/);
  assert.match(
    said({ checks: { a: "", b: "no agent" } }),
    /reported below\n.*: b cannot .*: no agent/,
  );
});

Deno.test("status names the copy that is left when data has been lost or set aside", () => {
  const instances = (node: string) => ({ [node]: { refusal: `the data on ${node} is odd` } });
  assert.match(
    said({ instances: instances("a") }),
    /^[^\n]*the data on b is untouched; .* pentad database use shop --on b --accept-loss$/,
  );
  assert.match(
    said({ instances: instances("b"), rejected: ["b"] }),
    /set aside.* overwrite shop --on b --accept-loss; .* use shop --on b --accept-loss$/,
  );
});

Deno.test("the advice for a last copy knows which nodes are down or removed", () => {
  const database = databaseStatus("shop", { ...NEW, rejected: ["b"] });
  const only = (state: string) => [{ name: "a", state } as NodeStatus];
  const advise = (state: string) =>
    warningsOfDatabases({ databases: [database], nodes: only(state) })[0]?.fix ?? "";
  assert.equal(advise("down"), "bring a back");
  assert.match(advise("online"), /^b is no longer a member/);
  assert.equal(databaseRow(database, { resources: [], nodes: only("online") })[2], "");
});

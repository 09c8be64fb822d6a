/** The options passed to MariaDB so that no confirmed transaction is lost. */
import assert from "node:assert/strict";
import { formatMariaDbCommand, readMariaDbParameters } from "../../../mod/ha/agents/ocf/mariadb.ts";

function formatCommand(isOld: boolean): string {
  const parameters = readMariaDbParameters({
    parameters: { additional_parameters: "--port=3307" },
  });
  return formatMariaDbCommand(parameters, { node: "nodeA", isOld }).join(" ");
}

Deno.test("only an old MariaDB instance discards transactions that its follower may lack", () => {
  const unconfirmed = /--init-rpl-role=SLAVE/;
  assert.match(formatCommand(true), unconfirmed);
  const current = formatCommand(false);
  assert.doesNotMatch(current, unconfirmed);
  assert.match(current, / --port=3307 --read-only .*--sync-relay-log=1 .*--report-host=nodeA$/);
});

/** `service unmanage` offers a database's standby as the safety copy only if that is current. */
import assert from "node:assert/strict";
import { databasePath, DURABLE } from "../../../mod/base/cluster/replicated_database.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import { Pair } from "../interrupted/pair.ts";
import { PROTECT_DATABASE_ROWS } from "../interrupted/protect_database.ts";

const RECORD = databasePath("mariadb");
const ALONE = { current: { nodeA: DURABLE } };
const LAGGING = { checks: { nodeA: "", nodeB: "it is behind" } };
const CASES = [
  { name: "current", record: {}, said: /^done.*nodeB keeps its copy/ },
  { name: "outdated", record: ALONE, said: /^refused.*outdated.*--no-copy/ },
  { name: "lagging", record: LAGGING, said: /^refused.*it is behind/ },
  { name: "lost during the stop", record: ALONE, isLate: true, said: /^undone.*outdated/ },
  { name: "waived", record: ALONE, copy: false, said: /^done.*no copy of its present.*outdated/ },
];

for (const { name, record, isLate = false, copy = true, said } of CASES) {
  Deno.test(`unmanage tells the truth about a standby that is ${name}`, async () => {
    using pair = new Pair();
    const { node } = pair;
    const row = PROTECT_DATABASE_ROWS.find(({ kind }) => kind === "service unmanage");
    row?.prepare?.(node);
    const changed = JSON.stringify({ ...JSON.parse(node.text(RECORD) ?? ""), ...record });
    if (!isLate) node.put(RECORD, changed);
    pair.react = () => {
      if (isLate && node.text("ha/resources.cfg")?.includes("stopped")) node.put(RECORD, changed);
      row?.react?.(node);
    };

    const response = await pair.nodeA.request("POST", "/v1/services/mariadb/unmanage", { copy });
    const { id, why } = await response.json();
    await pair.until(() => openOperations(node).length === 0);

    const ended = id ? readOperation(node, id) : null;
    assert.match(`${ended?.status ?? "refused"} ${why} ${JSON.stringify(ended)}`, said);
    if (ended?.status !== "done") return assert.equal(node.text(RECORD), changed);

    for (const verb of ["compare", "switchover"]) {
      const refusal = await pair.nodeA.request("POST", `/v1/databases/mariadb/${verb}`, {});
      assert.match((await refusal.json()).why, /is unmanaged/);
    }
  });
}

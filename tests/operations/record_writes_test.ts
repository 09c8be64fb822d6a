/** A client's write of a record, on a node that may lag behind the log. */
import assert from "node:assert/strict";
import {
  databasePath,
  newDatabase,
  printDatabase,
} from "../../mod/base/cluster/replicated_database.ts";
import { checkClientWrite } from "../../mod/operations/record_writes.ts";

Deno.test("a client's write of a record expects the version against which it was checked", () => {
  const [path, data] = [databasePath("shop"), printDatabase(newDatabase(["nodeA", "nodeB"], 0))];
  const tree = { read: () => data, stat: () => ({ version: 7 }) };
  const operations = [{ op: "write", path, offset: 0, data }] as const;
  const checked = checkClientWrite(tree, { expect: [], operations, reason: "" });
  assert.deepEqual(checked, { expect: [{ path, version: 7 }] });
});

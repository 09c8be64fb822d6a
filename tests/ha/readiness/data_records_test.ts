/** What the manager makes of the record that bars old code. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { locateSkewRecord } from "../../../mod/base/updates/skew_record.ts";
import { DataRecords } from "../../../mod/ha/readiness/data_records.ts";

Deno.test("a bar against old code outlasts damage to its record, and ends with its removal", () => {
  const id = resourceId("systemd:shop");
  const path = locateSkewRecord("group:shop");
  const text = JSON.stringify({ node: "nodeA", resources: [id], barred: ["nodeB"], applied: [] });
  const records = new DataRecords();
  const listBarred = () =>
    ["nodeA", "nodeB"].filter((node) => records.ofVersion(id, node) !== null);

  for (const content of [text, text.slice(0, 30), "", "{}"]) {
    records.note(path, encodeText(content));
    assert.deepEqual(listBarred(), ["nodeB"], content);
  }
  records.note(path, null);
  assert.deepEqual(listBarred(), []);
});

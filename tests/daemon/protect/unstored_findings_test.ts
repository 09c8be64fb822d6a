/** A node shows what it has found even if it cannot store that, and stores it when it can. */
import assert from "node:assert/strict";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import {
  listFindings,
  NO_CLIENTS,
  NO_REQUIREMENTS,
  parseRequirements,
  printRequirements,
  type RequirementsRecord,
} from "../../../mod/base/requirements/record.ts";
import { type RecordEdit, RequirementRecords } from "../../../mod/daemon/requirements/records.ts";

const ID = "exec:shop";

class Node {
  hasMajority = false;
  isWanted = true;
  bytes: Uint8Array | null = null;
  readonly records = new RequirementRecords({
    read: () => this.bytes,
    hasMajority: () => this.hasMajority,
    edit: ({ edit }) =>
      Promise.try(() => {
        const next = edit(this.bytes ?? new Uint8Array());
        if (next === null) return;
        if (!this.hasMajority) throw new ProblemError("config.no-quorum", "");
        this.bytes = next;
      }),
  });

  find(edit: RecordEdit): Promise<void> {
    return this.records.update(ID, { edit, reason: "", isWanted: () => this.isWanted });
  }

  /** Returns the keys of the findings that this node shows, and of those that are stored. */
  listKeys(): readonly string[] {
    return [this.records.read(ID), parseRequirements(this.bytes) ?? NO_REQUIREMENTS]
      .map((record) => listFindings(record, ["a", "b"]).map(({ key }) => key).join());
  }
}

function listDoubts(keys: readonly string[]) {
  return keys.map((key) => ({ kind: "doubt", key, what: "", remedy: "" } as const));
}

function findByCheck(...keys: readonly string[]): RecordEdit {
  return (record) => ({ ...record, clients: { ...NO_CLIENTS, findings: listDoubts(keys) } });
}

function findByInspector(...keys: readonly string[]): RecordEdit {
  return (record) => ({ ...record, requirements: listDoubts(keys) });
}

Deno.test("findings count at once without a majority, and are stored when it returns", async () => {
  const node = new Node();
  await node.find(findByCheck("check"));
  await node.find(findByInspector("/srv"));
  await node.records.flush();
  assert.deepEqual(node.listKeys(), ["/srv,check", ""]);

  node.hasMajority = true;
  await node.records.flush();
  assert.deepEqual(node.listKeys(), ["/srv,check", "/srv,check"]);
});

Deno.test("a finding ends without a majority, whether or not it was stored", async () => {
  for (const wasStored of [true, false]) {
    const node = Object.assign(new Node(), { hasMajority: wasStored });
    await node.find(findByInspector("/srv"));
    node.hasMajority = false;
    await node.find(findByInspector());
    assert.deepEqual(node.listKeys(), ["", wasStored ? "/srv" : ""]);
  }
});

Deno.test("an old finding overwrites nothing that others have stored meanwhile", async () => {
  const node = new Node();
  await node.find(findByCheck("check"));
  await node.find(findByInspector("/old"));
  const newer: RequirementsRecord = {
    requirements: listDoubts(["/new"]),
    hosts: { b: listDoubts(["lack"]) },
    waived: ["/new"],
  };
  Object.assign(node, { bytes: printRequirements(newer), hasMajority: true });
  await node.records.flush();
  assert.deepEqual(node.listKeys(), ["/new,check,lack", "/new,check,lack"]);
  assert.deepEqual(node.records.read(ID).waived, ["/new"]);
});

Deno.test("a finding does not bring back the record of a service that is gone", async () => {
  const node = new Node();
  await node.find(findByCheck("check"));
  Object.assign(node, { isWanted: false, hasMajority: true });
  await node.records.flush();
  assert.deepEqual([node.bytes, node.listKeys()], [null, ["", ""]]);
});

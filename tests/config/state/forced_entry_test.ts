/** The entry of a forced cluster spec always records the removed members. */
import assert from "node:assert/strict";
import { nodeId } from "../../../mod/base/id.ts";
import { OUT_FILE } from "../../../mod/config/state/forced_entry.ts";
import { Replica } from "../../../mod/config/state/state_machine.ts";
import type { TreeLimits } from "../../../mod/config/state/tree.ts";
import type { Entry } from "../../../mod/config/wire/messages.ts";
import type { Operation } from "../../../mod/streams.ts";
import { EMPTY, specOf } from "../cluster.ts";
import { transactionOf } from "../lone.ts";

const FORCED: Entry = {
  ...{ kind: "forced", spec: specOf(1, false), highest: 3, writer: nodeId(1) },
  out: [{ id: 2, name: "node2" }, { id: 3, name: "node3" }],
  ...{ request: "f".repeat(16), author: "root", reason: "", time: 9 },
};
const HA: Operation = { op: "mkdir", path: "ha" };
const LIST = "2 node2\n3 node3\n";

function file(path: string, text: string): Operation[] {
  const data = new TextEncoder().encode(text);
  return [{ op: "create", path }, { op: "write", path, offset: 0, data }];
}

/** A replica with this tree, to which the entry of a forced cluster spec was applied. */
function forced(operations: readonly Operation[], limits?: TreeLimits): Replica {
  const replica = new Replica(EMPTY, limits);
  const transaction = transactionOf(1, operations);
  assert.ok(replica.apply(1, { kind: "transaction", writer: 1, transaction }).outcome.ok);
  assert.ok(replica.apply(2, FORCED).outcome.ok);
  assert.ok(replica.isSound());
  return replica;
}

function text({ tree }: Replica, path: string): string {
  return new TextDecoder().decode(tree.find(path)?.data);
}

Deno.test("the removed members are recorded, whatever is at the path of the list", () => {
  const cases: readonly (readonly [string, readonly Operation[], string])[] = [
    ["nothing", file("f", ""), LIST],
    ["a file instead of the directory", file("ha", "x"), LIST],
    [
      "members that were removed before",
      [HA, ...file(OUT_FILE, "3 node3\n")],
      "3 node3\n2 node2\n",
    ],
    ["a line without an end", [HA, ...file(OUT_FILE, "5")], `5\n${LIST}`],
    ["an empty directory", [HA, { op: "mkdir", path: OUT_FILE }], LIST],
  ];
  for (const [name, operations, expected] of cases) {
    assert.equal(text(forced(operations), OUT_FILE), expected, name);
  }
});

Deno.test("a directory at the path of the list is renamed, and keeps its content", () => {
  const replica = forced([
    HA,
    { op: "mkdir", path: OUT_FILE },
    ...file(`${OUT_FILE}/notes`, "hello"),
    ...file(`${OUT_FILE}.1`, "taken"),
  ]);
  assert.equal(text(replica, OUT_FILE), LIST);
  assert.equal(text(replica, `${OUT_FILE}.1`), "taken");
  assert.equal(text(replica, `${OUT_FILE}.2/notes`), "hello");
});

Deno.test("a tree that the list pushed over its limit accepts changes that do not enlarge it", () => {
  const content = ["x", "y", "z"].flatMap((path) => file(path, "1234"));
  for (const limits of [{ bytes: 1e6, inodes: 3 }, { bytes: 12, inodes: 9 }]) {
    const replica = forced(content, limits);
    let index = 2;
    const change = (...operations: Operation[]) => {
      const transaction = transactionOf(++index, operations);
      const { outcome } = replica.apply(index, { kind: "transaction", writer: 1, transaction });
      return outcome.ok ? "ok" : outcome.problem.code;
    };
    assert.equal(change(...file("more", "1")), "config.full");
    assert.equal(change({ op: "utime", path: "x", mtime: 7 }), "ok");
    assert.equal(change({ op: "remove", path: "x" }), "ok");
    assert.equal(change(...file("more", "1")), "config.full");
    assert.equal(change({ op: "truncate", path: "y", size: 1 }), "ok");
  }
});

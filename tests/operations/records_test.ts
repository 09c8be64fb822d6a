/** Nothing but an accepted loss makes an old copy current, for every kind of record. */
import assert from "node:assert/strict";
import { writeWhole } from "../../mod/api/transact.ts";
import { newDatabase, withLoss } from "../../mod/base/cluster/replicated_database.ts";
import { decodeText, encodeText } from "../../mod/base/codec/bytes.ts";
import { RECORD_FOLDERS } from "../../mod/base/tree_paths.ts";
import { warningsOfRecords } from "../../mod/explain/record_warnings.ts";
import { DATABASE_KIND } from "../../mod/operations/databases/kind.ts";
import {
  recordsWritten,
  refuseRemovals,
  refuseRevival,
  refuseUnreadable,
} from "../../mod/operations/record_writes.ts";
import {
  afterRestore,
  RECORD_KINDS,
  type RecordChange,
  recordFaults,
  recordsIn,
  whyNamed,
  whyNeeded,
  withoutNodes,
} from "../../mod/operations/records.ts";
import type { Operation } from "../../mod/streams.ts";
import { COPY, DATABASE, DISK, printed, SAMPLES, treeOf } from "./samples.ts";

const BOTH = { ...DATABASE, current: { nodeA: "durable", nodeB: "durable" } };
const VOLUME_PATH = "ha/volumes/vm-100-disk-0";
const VOLUME = {
  name: "vm-100-disk-0",
  storage: "pentad",
  bytes: 512,
  snapshots: [],
  claim: null,
  rollback: null,
  remains: null,
};

function treeAfter(changes: readonly RecordChange[]) {
  return treeOf(Object.fromEntries(changes.map(({ path, bytes }) => [path, bytes])));
}

function currentAfter(changes: readonly RecordChange[]): readonly (readonly string[])[] {
  return recordsIn(treeAfter(changes)).map(({ kind, record }) => kind.current(record));
}

/** The code with which a client's write is refused; null if it is accepted. */
function verdict(path: string, before: unknown, after: unknown, reason = ""): string | null {
  const tree = treeOf(before === null ? {} : { [path]: before });
  const written = recordsWritten(tree, writeWhole(path, printed(path, after), before !== null));
  return (refuseUnreadable(written) ?? refuseRevival(tree, written, reason))?.code ?? null;
}

Deno.test("the config core and the table of kinds know the same folders and commands", () => {
  assert.deepEqual(new Map(RECORD_KINDS.map(({ folder, noun }) => [folder, noun])), RECORD_FOLDERS);
  const all = treeOf({ ...SAMPLES, [VOLUME_PATH]: VOLUME });
  assert.equal(recordsIn(all).length, RECORD_KINDS.length, "each has a sample");
});

Deno.test("the node with the newest data must stay, and a node with a copy keeps its name", () => {
  for (const [path, record] of Object.entries(SAMPLES)) {
    const tree = treeOf({ [path]: record });
    assert.match(whyNeeded(tree, "nodeA") ?? "", /shop.*run pentad/, path);
    assert.match(whyNamed(tree, "nodeB") ?? "", /shop has a copy on "nodeB"/, path);
    assert.deepEqual([whyNeeded(tree, "nodeC"), whyNamed(tree, "nodeC")], [null, null], path);
    assert.equal(whyNeeded(tree, "nodeB") !== null, record === DISK, path);
  }
  assert.equal(whyNeeded(treeOf({ "ha/databases/shop": BOTH }), "nodeA"), null);
});

Deno.test("a machine with the name of a former member has no current copy and no snapshot", () => {
  const isA = (node: string) => node === "nodeA";
  const changes = withoutNodes(treeOf(SAMPLES), isA, 9);
  assert.deepEqual(currentAfter(changes), [[], [], []]);
  assert.deepEqual(withoutNodes(treeAfter(changes), isA, 10), [], "once is enough");
  assert.deepEqual(withoutNodes(treeOf(SAMPLES), (node) => node === "nodeC", 9), []);

  const tree = treeOf({
    "ha/disks/shop": { ...DISK, current: DISK.nodes },
    "ha/copies/shop": { ...COPY, accepted: { node: "nodeB", id: "1-4" } },
    "ha/databases/shop": { ...BOTH, writer: "nodeB" },
  });
  const left = withoutNodes(tree, (node) => node === "nodeB", 9);
  assert.deepEqual(currentAfter(left), [["nodeA"], ["nodeA"], ["nodeA"]]);
  const [, copy, database] = left.map(({ bytes }) => JSON.parse(decodeText(bytes) ?? ""));
  assert.deepEqual([copy.snapshots.nodeB, copy.accepted], [null, null]);
  assert.deepEqual([database.writer, database.rejected], [null, ["nodeB"]]);
});

Deno.test("after a restore no copy is current, and status names the command that chooses one", () => {
  const changes = afterRestore(treeOf(SAMPLES));
  assert.deepEqual(currentAfter(changes), [[], [], []]);
  assert.deepEqual(currentAfter(afterRestore(treeAfter(changes))).flat(), [], "restored twice");
  const warnings = warningsOfRecords({ record_faults: recordFaults(treeAfter(changes)) });
  assert.deepEqual(
    warnings.map(({ code, fix }) => [code, /pentad \w+ use shop/.exec(fix)?.[0]]),
    ["disk", "disk", "database"].map((noun) => ["storage.none-current", `pentad ${noun} use shop`]),
  );
  const stored = JSON.parse(decodeText(changes[0]?.bytes ?? new Uint8Array(0)) ?? "");
  assert.deepEqual(stored.current, ["nodeA"], "older versions parse only a list with a node");
});

Deno.test("the instance that is chosen after a restore overwrites no other", () => {
  const chosen = withLoss(DATABASE_KIND.afterRestore(DATABASE), { node: "nodeA", now: 9 });
  assert.deepEqual([Object.keys(chosen.current), chosen.rejected], [["nodeA"], ["nodeB"]]);
});

Deno.test("a record that does not parse is not stored; one that is there is reported, and can be repaired", () => {
  assert.deepEqual(recordFaults(treeOf(SAMPLES)), []);
  for (const [path, record] of Object.entries(SAMPLES)) {
    const damaged = encodeText("{}");
    for (const bytes of [damaged, new Uint8Array(0)]) {
      assert.equal(verdict(path, record, bytes, "data loss accepted"), "config.bad-record");
      assert.equal(verdict(path, null, bytes), "config.bad-record");
    }
    const tree = treeOf({ [path]: damaged });
    const [warning, ...more] = warningsOfRecords({ record_faults: recordFaults(tree) });
    assert.deepEqual([warning?.code, more], ["storage.record-unreadable", []]);
    assert.match(whyNeeded(tree, "nodeC") ?? "", /cannot be read/);
    assert.equal(verdict(path, damaged, record), null);
  }
  const twice = { ...DISK, current: DISK.nodes, overwritten: ["nodeB"] };
  assert.equal(verdict("ha/disks/shop", DISK, twice), "config.bad-record");
});

Deno.test("every operation that leaves a damaged record is found", () => {
  const path = "ha/disks/shop";
  const tree = treeOf({ [path]: DISK, good: printed(path, DISK), bad: encodeText("x") });
  const data = encodeText("x");
  const table: readonly (readonly [readonly Operation[], boolean])[] = [
    [[{ op: "truncate", path, size: 10 }], true],
    [[{ op: "truncate", path, size: 2 ** 40 }], true],
    [[{ op: "write", path, offset: 3, data: encodeText('"') }], true],
    [[{ op: "write", path, offset: 2 ** 40, data }], true],
    [[{ op: "mkdir", path: "ha/disks/other" }], true],
    [[{ op: "rename", path: "bad", to: path }], true],
    [
      [{ op: "write", path: "good", offset: 0, data }, { op: "rename", path: "good", to: path }],
      true,
    ],
    [[{ op: "rename", path: "good", to: path }], false],
    [[{ op: "truncate", path, size: 0 }, { op: "remove", path }], false],
    [[{ op: "rename", path, to: "elsewhere" }], false],
    [[{ op: "utime", path, mtime: 1 }], false],
    [[{ op: "mkdir", path: "ha/copies" }, { op: "create", path: "ha/copies/notes.txt" }], false],
  ];
  for (const [operations, isRefused] of table) {
    const problem = refuseUnreadable(recordsWritten(tree, operations));
    assert.equal(problem !== null, isRefused, JSON.stringify(operations));
  }
});

Deno.test("a client makes an old copy current only by accepting the loss", () => {
  const restored = { ...COPY, doubt: "restored" };
  const table: readonly (readonly [string, unknown, unknown])[] = [
    ["ha/disks/shop", DISK, { ...DISK, current: DISK.nodes }],
    ["ha/disks/shop", DISK, { ...DISK, current: ["nodeB"], rejected: ["nodeA"] }],
    ["ha/databases/shop", DATABASE, BOTH],
    ["ha/databases/shop", { ...DATABASE, current: { nodeA: "run-1" } }, DATABASE],
    ["ha/databases/shop", null, DATABASE],
    ["ha/copies/shop", COPY, { ...COPY, source: "nodeB" }],
    ["ha/copies/shop", COPY, { ...COPY, isFinal: true }],
    ["ha/copies/shop", COPY, { ...COPY, accepted: { node: "nodeB", id: "1-4" } }],
    ["ha/copies/shop", restored, COPY],
    ["ha/copies/shop", restored, { ...restored, chosen: "nodeB" }],
    ["ha/copies/shop", { ...COPY, proof: { term: 1, identity: "x", hasContent: true } }, COPY],
    ["ha/copies/shop", null, COPY],
  ];
  for (const [path, before, after] of table) {
    assert.equal(verdict(path, before, after), "storage.would-lose", JSON.stringify(after));
    assert.equal(verdict(path, before, after, "using nodeB, data loss accepted"), null);
  }
});

Deno.test("what the other commands write is accepted", () => {
  const blank = { ...COPY, hasRun: false, snapshots: { nodeA: null, nodeB: null } };
  const table: readonly (readonly [string, unknown, unknown])[] = [
    ["ha/disks/shop", null, { ...DISK, isNew: true }],
    ["ha/disks/shop", null, { ...DISK, current: DISK.nodes }],
    ["ha/disks/shop", DISK, { ...DISK, size: 2 ** 30 }],
    ["ha/disks/shop", { ...DISK, current: DISK.nodes }, { ...DISK, overwritten: ["nodeB"] }],
    ["ha/databases/shop", null, newDatabase(["nodeA", "nodeB"], 1)],
    ["ha/databases/shop", { ...DATABASE, rejected: ["nodeB"] }, DATABASE],
    ["ha/copies/shop", null, blank],
    ["ha/copies/shop", COPY, { ...COPY, everyMs: 120_000, maxLossMs: 1 }],
  ];
  for (const [path, before, after] of table) {
    assert.equal(verdict(path, before, after), null, JSON.stringify(after));
  }
});

Deno.test("a record is removed only with its resource, or after it, or if it is of no use", () => {
  const file = "ha/resources.cfg";
  const padding = "# a comment\n".repeat(8000);
  const defined = `${padding}Disk:shop\r\n\tstate started\r\n\r\nocf: shop\r\n`;
  const removal = (
    path: string,
    record: unknown,
    texts: { before?: string; after?: string } = {},
  ) => {
    const { before = defined, after = before } = texts;
    const edit = after === before ? [] : writeWhole(file, encodeText(after), true);
    const tree = treeOf({ [path]: record, [file]: encodeText(before) });
    return refuseRemovals(tree, [{ op: "remove", path }, ...edit])?.code ?? null;
  };
  for (const [path, record] of Object.entries(SAMPLES)) {
    const code = record === DATABASE ? "ha.database-used" : "storage.disk-used";
    assert.equal(removal(path, record), code);
    assert.equal(removal(path, record, { after: `${defined}\nexec: web\n` }), code);
    assert.equal(removal(path, record, { after: "# disk: shop\ndisk: shop2\n" }), null);
    assert.equal(removal(path, record, { before: "exec: shop\n" }), null);
    assert.equal(removal(path, encodeText("{")), null);
  }
  assert.equal(removal("ha/disks/shop", { ...DISK, isNew: true }), null);
  const unsent = { ...COPY, hasRun: false, snapshots: { nodeA: null, nodeB: null } };
  assert.equal(removal("ha/copies/shop", unsent), null);
});

Deno.test("a restored record of a volume orders neither a rollback nor a deletion", () => {
  const ordering = { ...VOLUME, rollback: "0123456789ab", remains: { nodeA: "/dev/pve/pentad-x" } };
  const [restored] = recordsIn(treeAfter(afterRestore(treeOf({ [VOLUME_PATH]: ordering }))));
  assert.deepEqual(restored?.record, { ...VOLUME, remains: {}, isRestored: true });
});

/**
 * The past, rebuilt from undo records: every older tree, the differences, and how to undo a change.
 */
import assert from "node:assert/strict";
import { NOTHING_DEFINED } from "../../../mod/base/text/nothing_defined.ts";
import * as fc from "fast-check";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import {
  diffBetween,
  historyLine,
  pathsNamed,
  transactionOf,
  treeAt,
  undoOf,
} from "../../../mod/config/mod.ts";
import { type Past, rowsByPath } from "../../../mod/config/history/tree_at.ts";
import { Replica, UNDO_BYTES_MAX } from "../../../mod/config/state/state_machine.ts";
import { encodeEntry, FILE_BYTES_MAX } from "../../../mod/config/wire/messages.ts";
import type { HistoryRecord, StoredRow } from "../../../mod/host/ports.ts";
import type { Operation, Transaction } from "../../../mod/streams.ts";
import { EMPTY } from "../cluster.ts";
import { transactionOf as write } from "../lone.ts";

/** A replica with all history that its database would keep. */
class Keeper {
  readonly replica = new Replica(EMPTY);
  readonly records: HistoryRecord[] = [];
  /** The rows after each index. */
  readonly trees: (readonly StoredRow[])[] = [[]];
  #index = 0;

  apply(operations: readonly Operation[], rest: Partial<Transaction> = {}): HistoryRecord {
    const index = ++this.#index;
    const transaction = write(index, operations, rest);
    const entry = { kind: "transaction", writer: 1, transaction } as const;
    const { history } = this.replica.apply(index, entry);
    assert.ok(history !== null);
    const record = { ...history, term: 1, body: encodeEntry(entry) };
    this.records.unshift(record);
    this.trees.push(this.replica.tree.rows());
    return record;
  }

  get past(): Past {
    const { records } = this;
    return { rows: this.replica.tree.rows(), applied: this.#index, records, since: 0 };
  }

  undo(index: number) {
    const record = this.records.find((each) => each.index === index);
    assert.ok(record);
    return undoOf(record, {
      ...{ tree: this.replica.tree, later: this.records },
      record: (index) => this.records.find((each) => each.index === index) ?? null,
    });
  }
}

const path = fc.constantFrom("a", "b", "d", "d/a", "d/b", "d/e", "d/e/a");
const data = fc.uint8Array({ maxLength: 6 });
const operation: fc.Arbitrary<Operation> = fc.oneof(
  path.map((path): Operation => ({ op: "create", path })),
  path.map((path): Operation => ({ op: "mkdir", path })),
  path.map((path): Operation => ({ op: "remove", path })),
  path.map((path): Operation => ({ op: "rmdir", path })),
  fc.tuple(path, path).map(([path, to]): Operation => ({ op: "rename", path, to })),
  fc.tuple(path, fc.nat(4), data).map(([path, offset, data]): Operation => ({
    ...{ op: "write", path, offset, data },
  })),
  fc.tuple(path, fc.nat(9)).map(([path, size]): Operation => ({ op: "truncate", path, size })),
  fc.tuple(path, fc.nat(99)).map(([path, mtime]): Operation => ({ op: "utime", path, mtime })),
);
const steps = fc.array(fc.array(operation, { minLength: 1, maxLength: 4 }), {
  minLength: 1,
  maxLength: 40,
});

function sorted(rows: readonly StoredRow[]): readonly StoredRow[] {
  return [...rows].sort((a, b) => a.ino - b.ino);
}

/** What users see of a tree: paths, kinds, content, times. */
function shown(rows: readonly StoredRow[]): unknown {
  return [...rowsByPath(rows)].map(([path, { kind, data, mtime }]) => [path, kind, data, mtime])
    .sort((a, b) => String(a[0]) < String(b[0]) ? -1 : 1);
}

function played(all: readonly (readonly Operation[])[]): Keeper {
  const keeper = new Keeper();
  all.forEach((operations, at) => keeper.apply(operations, { time: 1000 + at }));
  return keeper;
}

Deno.test("treeAt() reconstructs every older tree, row by row", async () => {
  await fc.assert(fc.property(steps, (all) => {
    const keeper = played(all);
    for (const [index, rows] of keeper.trees.entries()) {
      const then = treeAt(keeper.past, index);
      assert.ok(!("code" in then));
      assert.deepEqual(sorted(then), sorted(rows), `at ${index}`);
    }
  }));
});

Deno.test("treeAt() reports an index in the future, before the history, or without an undo record", () => {
  const keeper = new Keeper();
  keeper.apply([{ op: "create", path: "a" }]);
  keeper.apply([{ op: "create", path: "b" }]);
  const { past } = keeper;
  const why = (result: ReturnType<typeof treeAt>) => "code" in result ? result.why : "";
  assert.match(why(treeAt(past, 3)), /0x3 does not exist yet; the newest is 0x2/);
  assert.match(why(treeAt({ ...past, since: 2 }, 1)), /starts after transaction 0x2/);
  const records = [...past.records].map((each) =>
    each.index === 2 ? { ...each, undo: null } : each
  );
  assert.match(
    why(treeAt({ ...past, records }, 1)),
    /did not keep the content from before transaction 0x2/,
  );
  assert.ok(!("code" in treeAt({ ...past, records }, 2)), "this one needs none");
});

Deno.test("diffBetween() lists exactly the paths whose kind or content differs", async () => {
  await fc.assert(fc.property(steps, fc.nat(), fc.nat(), (all, a, b) => {
    const keeper = played(all);
    const at = (number: number) => keeper.trees[number % keeper.trees.length] ?? [];
    const [before, after] = [at(a), at(b)];
    const told = new Map(diffBetween(before, after).map((each) => [each.path, each]));
    const [old, young] = [rowsByPath(before), rowsByPath(after)];
    for (const path of new Set([...old.keys(), ...young.keys()])) {
      const [was, is] = [old.get(path), young.get(path)];
      const key = (row?: StoredRow) => row === undefined ? "" : `${row.kind} ${row.data.join()}`;
      assert.equal(told.has(path), key(was) !== key(is), path);
      const change = was === undefined ? "added" : is === undefined ? "removed" : "changed";
      if (told.has(path)) assert.equal(told.get(path)?.change, change);
    }
  }));
});

Deno.test("undoOf() for the newest transaction restores the previous tree, whatever it did", async () => {
  await fc.assert(fc.property(steps, (all) => {
    const keeper = played(all);
    const index = keeper.records.length;
    const undo = keeper.undo(index);
    if ("code" in undo) {
      const [record] = keeper.records;
      const same = JSON.stringify(shown(keeper.trees[index] ?? [])) ===
        JSON.stringify(shown(keeper.trees[index - 1] ?? []));
      assert.ok(record?.problem !== "" || same, undo.why);
      return;
    }
    keeper.apply(undo.operations, { expect: undo.expect, time: 7 });
    assert.equal(keeper.records[0]?.problem, "", keeper.records[0]?.why);
    const dates = (rows: readonly StoredRow[]) => shown(rows);
    assert.deepEqual(dates(keeper.trees[index + 1] ?? []), dates(keeper.trees[index - 1] ?? []));
  }));
});

Deno.test("undoOf() leaves alone paths that the transaction named but did not change", () => {
  const keeper = new Keeper();
  keeper.apply([{ op: "mkdir", path: "d" }]);
  keeper.apply([{ op: "rename", path: "d", to: "d" }, { op: "mkdir", path: "a" }]);
  const undo = keeper.undo(2);
  assert.ok(!("code" in undo));
  assert.deepEqual(undo.operations, [{ op: "rmdir", path: "a" }]);
});

Deno.test("undoOf() for an older transaction reverts its own paths, and is refused after later changes", async () => {
  await fc.assert(fc.property(steps, fc.nat(), (all, which) => {
    const keeper = played(all);
    const count = keeper.records.length;
    const index = 1 + which % count;
    const record = keeper.records[count - index];
    assert.ok(record);
    const before = keeper.trees[count] ?? [];
    const undo = keeper.undo(index);
    const paths = pathsNamed(transactionOf(record) ?? write(0, []));
    const near = (path: string) =>
      [...paths].some((each) =>
        each === path || path.startsWith(`${each}/`) || each.startsWith(`${path}/`)
      );
    const touched = keeper.records.some((each) =>
      each.index > index && each.problem === "" &&
      [...pathsNamed(transactionOf(each) ?? write(0, []))].some(near)
    );
    if ("code" in undo) return;
    const contents = (rows: readonly StoredRow[] = []) => {
      const all = rowsByPath(rows);
      return [...paths].map((path) => [path, all.get(path)?.kind, all.get(path)?.data]);
    };
    // Anything that others changed later must be back in the state in which the transaction left
    // it.
    if (touched) {
      const why = "it would take back more than that";
      assert.deepEqual(contents(before), contents(keeper.trees[index]), why);
    }
    keeper.apply(undo.operations, { expect: undo.expect });
    assert.equal(keeper.records[0]?.problem, "", keeper.records[0]?.why);
    for (const { path } of diffBetween(before, keeper.trees[count + 1] ?? [])) {
      assert.ok(paths.has(path), `${path} is none of its paths`);
    }
  }));
});

Deno.test("undoOf() reverts several changes to one file, newest first", () => {
  const keeper = new Keeper();
  const write = (text: string): Operation[] => [
    { op: "truncate", path: "f", size: 0 },
    { op: "write", path: "f", offset: 0, data: encodeText(text) },
  ];
  keeper.apply([{ op: "create", path: "f" }, ...write("web mail")]);
  const [one, two] = [write("mail"), write("none")].map((each) => keeper.apply(each).index);
  assert.ok("code" in keeper.undo(one ?? 0), "the later change would be lost");
  for (const index of [two ?? 0, one ?? 0]) {
    const undo = keeper.undo(index);
    assert.ok(!("code" in undo), JSON.stringify(undo));
    keeper.apply(undo.operations, { expect: undo.expect });
  }
  assert.deepEqual(keeper.replica.tree.find("f")?.data, encodeText("web mail"));
});

Deno.test("undoOf() explains a refusal: a later change, a refused transaction, or no undo record", () => {
  const keeper = new Keeper();
  keeper.apply([{ op: "mkdir", path: "d" }]);
  keeper.apply([{ op: "create", path: "d/a" }], { author: "root@nodeB" });
  keeper.apply([{ op: "remove", path: "nothing" }]);
  keeper.apply([{ op: "utime", path: "d/a", mtime: 1 }]);
  const why = (index: number) => {
    const undo = keeper.undo(index);
    assert.ok("code" in undo);
    return `${undo.code} ${undo.why}`;
  };
  assert.match(why(1), /cannot-undo transaction 0x4 by test has since changed "d\/a"/);
  assert.match(why(3), /cannot-undo transaction 0x3 was refused/);
  assert.match(why(4), /cannot-undo the transaction's changes have already been undone/);
  const [, , record] = keeper.records;
  assert.ok(record);
  const undo = undoOf({ ...record, undo: null }, { tree: keeper.replica.tree, later: [] });
  assert.ok("code" in undo && undo.code === "config.no-history");
  const [first] = keeper.records;
  assert.ok(first);
  const newer = { ...record, index: 9, problem: "", body: new Uint8Array([255, 1]) };
  const blind = undoOf(first, { tree: keeper.replica.tree, later: [newer] });
  assert.match("why" in blind ? blind.why : "", /\(0x9\) was written by a newer version of pentad/);
});

Deno.test("undoOf() restores neither the manager's decisions nor commands that it has carried out", () => {
  const keeper = new Keeper();
  keeper.apply([{ op: "mkdir", path: "ha" }]);
  const write = (path: string, text: string): readonly Operation[] => [
    { op: "truncate", path, size: 0 },
    { op: "write", path, offset: 0, data: new TextEncoder().encode(text) },
  ];
  for (const path of ["ha/crm_commands", "ha/manager_status", "ha/resources.cfg"]) {
    keeper.apply([{ op: "create", path }, ...write(path, "confirm-dead nodeB\n")]);
    const { index } = keeper.apply(write(path, ""));
    const undo = keeper.undo(index);
    if (path === "ha/resources.cfg") assert.ok("operations" in undo, "it is a person's");
    else {assert.ok(
        "code" in undo && undo.why.startsWith(`"${path}" belongs to the HA manager`),
        path,
      );}
  }
  // The decision moves a machine's definition as well, so an undo must not move it back.
  keeper.apply([{ op: "create", path: "m" }]);
  const moved: readonly Operation[] = [
    { op: "rename", path: "m", to: "n" },
    ...write("ha/manager_status", "x"),
  ];
  assert.ok("code" in keeper.undo(keeper.apply(moved).index));
});

Deno.test("undoOf() does not reopen an operation", () => {
  const keeper = new Keeper();
  keeper.apply([{ op: "mkdir", path: "ha" }, { op: "mkdir", path: "ha/operations" }]);
  const undo = keeper.undo(keeper.apply([{ op: "create", path: "ha/operations/index" }]).index);
  assert.match("why" in undo ? undo.why : "", /pentad operation cancel/);
});

Deno.test("undoOf() restores no record of current copies, and names the command that may", () => {
  const keeper = new Keeper();
  keeper.apply([{ op: "mkdir", path: "ha" }]);
  const nouns = { "ha/disks": "disk", "ha/copies": "disk", "ha/databases": "database" };
  for (const [folder, noun] of Object.entries(nouns)) {
    const path = `${folder}/shop`;
    keeper.apply([{ op: "mkdir", path: folder }]);
    const changes: readonly Operation[] = [
      { op: "create", path },
      { op: "write", path, offset: 0, data: new Uint8Array([1]) },
      { op: "rename", path, to: `${noun}-moved` },
      { op: "create", path },
      { op: "remove", path },
    ];
    for (const change of changes) {
      const undo = keeper.undo(keeper.apply([change]).index);
      assert.ok("code" in undo && undo.code === "config.cannot-undo", `${change.op} ${path}`);
      assert.ok(undo.why.endsWith(`pentad ${noun} use shop --on NODE --accept-loss`), undo.why);
    }
  }
  const beside = keeper.apply([{ op: "create", path: "ha/disks.txt" }]);
  assert.ok("operations" in keeper.undo(beside.index));
});

Deno.test("an undo is proposed only if it fits in one transaction", () => {
  const keeper = new Keeper();
  const big = new Uint8Array(FILE_BYTES_MAX).fill(3);
  for (const path of ["a", "b"]) {
    keeper.apply([{ op: "create", path }, { op: "write", path, offset: 0, data: big }]);
  }
  keeper.apply([{ op: "remove", path: "a" }]);
  const one = keeper.undo(3);
  assert.ok(!("code" in one));
  keeper.apply(one.operations, { expect: one.expect });
  assert.deepEqual(keeper.replica.tree.find("a")?.data, big);
  keeper.apply([{ op: "remove", path: "a" }, { op: "remove", path: "b" }]);
  const both = keeper.undo(5);
  assert.ok("code" in both);
  assert.match(both.why, /2097152 bytes, which is too much for one transaction/);
});

Deno.test("an undo that removes all definitions leaves a comment, so that they do not appear lost", () => {
  const keeper = new Keeper();
  keeper.apply([{ op: "mkdir", path: "ha" }]);
  const path = "ha/resources.cfg";
  const made: readonly Operation[] = [
    { op: "create", path },
    { op: "write", path, offset: 0, data: encodeText("exec: web\n") },
  ];
  const undo = keeper.undo(keeper.apply(made).index);
  assert.ok(!("code" in undo));
  keeper.apply(undo.operations, { expect: undo.expect });
  assert.deepEqual(keeper.replica.tree.find(path)?.data, encodeText(NOTHING_DEFINED));
});

Deno.test("an oversized undo record is dropped, and the transaction is still applied", () => {
  const keeper = new Keeper();
  const count = UNDO_BYTES_MAX / FILE_BYTES_MAX;
  const data = new Uint8Array(FILE_BYTES_MAX);
  const paths = Array.from({ length: count + 1 }, (_, at) => `f${at}`);
  for (const path of paths) {
    keeper.apply([{ op: "create", path }, { op: "write", path, offset: 0, data }]);
  }
  const removed = (many: number) =>
    paths.slice(0, many).map((path) => ({ op: "remove", path }) as const);
  const record = keeper.apply(removed(count + 1));
  assert.equal(record.undo, null);
  assert.equal(record.problem, "");
  assert.equal(keeper.replica.tree.size, 0);
});

Deno.test("historyLine() shows what was done, by whom, and why it failed; null for an unreadable record", () => {
  const keeper = new Keeper();
  const operations: Operation[] = [{ op: "create", path: "a" }, {
    ...{ op: "write", path: "a", offset: 0, data: encodeText("hello") },
  }];
  const made = keeper.apply(operations, { author: "root@nodeA", reason: "why not", time: 9 });
  assert.deepEqual(historyLine(made), {
    ...{ txn_id: 1, term: 1, author: "root@nodeA", reason: "why not", time: 9 },
    ...{ diff: ["create a", "write a +5"], problem: null },
  });
  const failed = keeper.apply([{ op: "create", path: "a" }]);
  assert.equal(historyLine(failed)?.problem, "config.exists");
  assert.equal(historyLine({ ...made, body: Uint8Array.of(200, 1, 2) }), null);
  const noop = encodeEntry({ kind: "noop" });
  assert.equal(historyLine({ ...made, body: noop }), null);
  assert.deepEqual(
    [...pathsNamed(write(1, [{ op: "rename", path: "a", to: "b" }, { op: "remove", path: "a" }]))],
    ["a", "b"],
  );
});

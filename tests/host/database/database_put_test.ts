/** Writing many rows at once, and the history's copies of log entries that were not read back. */
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { DatabaseFile } from "../../../mod/host/linux/database/store.ts";
import { RowWriter } from "../../../mod/host/linux/database/row_writer.ts";

/** Three entries of this length do not all fit into the cache. */
const LONG = 1.5 * 2 ** 20;

Deno.test("RowWriter writes any number of short and long rows, and the last write to a key wins", () => {
  const database = new DatabaseSync(":memory:");
  database.exec("CREATE TABLE t (k INTEGER PRIMARY KEY, v BLOB NOT NULL) STRICT");
  const writer = new RowWriter(database, "t", 2);
  const lengthOf = (key: number) => key % 7 === 6 ? 20_000 + key : key;
  for (const count of [0, 1, 2, 3, 4, 5, 6, 15, 16, 17, 40]) {
    database.exec("DELETE FROM t");
    for (let key = 0; key < count; key++) writer.put(key, new Uint8Array(lengthOf(key)));
    if (count > 0) writer.put(0, new Uint8Array(99));
    writer.flush();
    const rows = database.prepare("SELECT k, length(v) AS v FROM t ORDER BY k").all();
    const wanted = Array.from({ length: count }, (_, key) => [key, key ? lengthOf(key) : 99]);
    assert.deepEqual(rows.map(({ k, v }) => [k, v]), wanted);
  }
  database.close();
});

Deno.test("the history matches the log, including replacement entries and long entries", () => {
  const folder = Deno.makeTempDirSync();
  const opened = DatabaseFile.open(`${folder}/config.db`);
  assert.ok("file" in opened);
  const { file } = opened;
  const entry = (index: number, fill: number, length = 3) => ({
    ...{ index, term: fill },
    body: new Uint8Array(length).fill(fill),
  });
  file.commit({ entries: [entry(1, 1), entry(2, 1), entry(3, 1)] });
  file.commit({ truncateFrom: 2, entries: [entry(2, 2)] });
  for (const index of [3, 4, 5]) file.commit({ entries: [entry(index, index, LONG)] });
  const history = [1, 2, 3, 4, 5].map((index) => ({
    ...{ index, term: 1, request: "", problem: "", why: "", undo: null },
  }));
  const applied = { index: 5, term: 5, stateCrc: 0, rows: [], removed: [], forget: 0 };
  file.commit({ applied: { ...applied, history } });
  const found = history.map(({ index }) => {
    const page = file.history({ from: index - 1, below: index + 1, limit: 1, undo: false });
    assert.ok("records" in page);
    return page.records.map(({ body }) => [body[0], body.length]);
  });
  assert.deepEqual(found, [[[1, 3]], [[2, 3]], [[3, LONG]], [[4, LONG]], [[5, LONG]]]);
  file.close();
  Deno.removeSync(folder, { recursive: true });
});

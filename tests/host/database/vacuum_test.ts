/** The database file shrinks while it is open, even if an older version created it. */
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { DatabaseFile } from "../../../mod/host/linux/database/store.ts";
import type { HistoryLimits } from "../../../mod/host/linux/database/history.ts";
import { applied } from "../../contract/database_suite.ts";

const MIB = 1024 * 1024;

function inFolder(body: (path: string) => void): void {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-vacuum-" });
  try {
    body(`${folder}/config.db`);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

function openFile(path: string, limits?: HistoryLimits) {
  const opened = DatabaseFile.open(path, limits && { limits });
  assert.ok("file" in opened, "damaged" in opened ? opened.damaged : "");
  return opened;
}

/** A transaction whose log entry has this many bytes. */
function long(index: number, bytes: number) {
  return { ...applied(index), entries: [{ index, term: 1, body: new Uint8Array(bytes) }] };
}

/** Converts the database into one from before the vacuum was introduced. */
function withoutVacuum(path: string): void {
  const raw = new DatabaseSync(path);
  raw.exec("PRAGMA journal_mode = DELETE; PRAGMA auto_vacuum = NONE; VACUUM;");
  assert.equal(raw.prepare("PRAGMA auto_vacuum").get()?.auto_vacuum, 0);
  raw.close();
}

function everything(path: string): unknown {
  const raw = new DatabaseSync(path, { readOnly: true });
  const tables = ["meta", "log", "tree", "request", "history", "locks"];
  const rows = tables.map((table) => raw.prepare(`SELECT * FROM ${table}`).all());
  raw.close();
  return rows;
}

Deno.test("deleted data is reclaimed in short steps, and the remaining data is intact", () => {
  inFolder((path) => {
    const { file } = openFile(path);
    for (let index = 1; index <= 40; index++) file.commit(long(index, MIB / 2));
    const base = { index: 39, term: 1, chain: 0 };
    const before = Deno.statSync(path).size;
    file.commit({ compact: { base, spec: null } });
    let steps = 0;
    while (file.vacuum()) steps++;
    assert.ok(steps > 100, `${steps} steps: no commit waits for many pages at a time`);
    file.close();
    const { size } = Deno.statSync(path);
    // The log is deleted, but the history still contains the same entries.
    assert.ok(size < 0.65 * before && size > 20 * MIB, `${before} → ${size}`);
    const again = openFile(path);
    assert.equal(again.content.applied.index, 40);
    assert.equal(again.file.vacuum(), false);
    again.file.close();
  });
});

Deno.test("a few free pages are kept for future writes", () => {
  inFolder((path) => {
    const { file } = openFile(path);
    for (let index = 1; index <= 4; index++) file.commit(long(index, 100_000));
    file.commit({ compact: { base: { index: 3, term: 1, chain: 0 }, spec: null } });
    assert.equal(file.vacuum(), false);
    file.close();
  });
});

Deno.test("an older version's file is rebuilt at startup with the same rows, and can then shrink", () => {
  inFolder((path) => {
    const first = openFile(path).file;
    for (let index = 1; index <= 20; index++) first.commit(long(index, 10_000));
    first.close();
    withoutVacuum(path);
    const before = everything(path);
    const { file, content } = openFile(path);
    assert.equal(content.applied.index, 20);
    assert.deepEqual(everything(path), before);
    file.close();
    const raw = new DatabaseSync(path, { readOnly: true });
    assert.equal(raw.prepare("PRAGMA auto_vacuum").get()?.auto_vacuum, 2);
    assert.equal(raw.prepare("PRAGMA user_version").get()?.user_version, 5, "no other form");
    raw.close();
  });
});

Deno.test("a rebuilt file respects the history limit, and reports since when it is complete", () => {
  inFolder((path) => {
    const first = openFile(path).file;
    for (let index = 1; index <= 30; index++) first.commit(long(index, MIB / 2));
    first.commit({ compact: { base: { index: 30, term: 1, chain: 0 }, spec: null } });
    first.close();
    withoutVacuum(path);
    const { file } = openFile(path, { bytes: 5 * MIB, seconds: 1e9, kept: 2 });
    assert.ok(Deno.statSync(path).size < 6 * MIB);
    const page = file.history({ below: Infinity, from: 0, limit: 1, undo: false });
    assert.ok("since" in page);
    assert.deepEqual([page.oldest, page.since], [22, 21]);
    file.close();
  });
});

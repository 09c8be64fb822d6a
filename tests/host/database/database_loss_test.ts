/**
 * How the loss of a database is detected, and what happens then: the seal, SQLite's log, and
 * starting with a new database.
 */
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { DATABASE_NAME } from "../../../mod/host/linux/database/port.ts";
import { DatabaseFile } from "../../../mod/host/linux/database/store.ts";
import { KEPT_MAX } from "../../../mod/host/linux/database/open.ts";
import {
  readSeal,
  type Seal,
  staleness,
  writeSeal,
} from "../../../mod/host/linux/database/generation_file.ts";
import { DatabaseView } from "../../../mod/host/linux/database/read_only.ts";
import { verifyFile } from "../../../mod/host/linux/database/verify.ts";
import { walFault } from "../../../mod/host/linux/database/wal_check.ts";
import { failureCode, isUnwritable } from "../../../mod/host/database_failure.ts";
import { applied } from "../../contract/database_suite.ts";

function inFolder(run: (path: string, folder: string) => void): void {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-loss-" });
  try {
    run(`${folder}/${DATABASE_NAME}`, folder);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

function openFile(path: string) {
  const opened = DatabaseFile.open(path);
  assert.ok(!("damaged" in opened), JSON.stringify(opened));
  return opened;
}

function lossOf(path: string) {
  const opened = DatabaseFile.open(path, { mustExist: true });
  assert.ok("damaged" in opened);
  return opened;
}

const SEAL: Seal = {
  ...{ uuid: "0a".repeat(16), opens: 3, term: 7, vote: 2, known: true, applied: 40 },
  ...{ closedAt: null, sealed: null },
};
const FOUND = { uuid: SEAL.uuid, opens: 3, term: 7, vote: 2, applied: 40, last: 44 };

Deno.test("staleness() detects an older copy, and accepts one that is newer than the seal", () => {
  const newer = [{}, { opens: 4 }, { term: 8, vote: 0 }, { applied: 41 }, { last: 50 }];
  for (const change of newer) assert.equal(staleness(SEAL, { ...FOUND, ...change }), null);
  const older = [{ opens: 2 }, { term: 6 }, { vote: 0 }, { vote: 3 }, { applied: 39 }];
  for (const change of older) {
    assert.match(staleness(SEAL, { ...FOUND, ...change }) ?? "", /older than its seal file/);
  }
  assert.match(staleness(SEAL, { ...FOUND, uuid: "b" }) ?? "", /belongs to another database/);
  const closed = { ...SEAL, closedAt: 44 };
  assert.equal(staleness(closed, FOUND), null);
  assert.match(
    staleness(closed, { ...FOUND, last: 43 }) ?? "",
    /ends at 43, but the seal file records 44/,
  );
  assert.equal(staleness(closed, { ...FOUND, opens: 4, last: 43 }), null, "opened since then");
});

Deno.test("readSeal() returns what was written, and rejects a damaged seal", () => {
  inFolder((path) => {
    assert.equal(readSeal(path), null);
    const spec = { index: 9, body: Uint8Array.of(1, 2, 250) };
    for (
      const sealed of [null, { spec: null, settled: true, alone: false }, {
        ...{ spec, settled: false, alone: true },
      }]
    ) {
      writeSeal(path, { ...SEAL, sealed });
      assert.deepEqual(readSeal(path), { ...SEAL, sealed });
    }
    const bytes = Deno.readFileSync(`${path}-seal`);
    for (let at = 0; at < bytes.length - 1; at++) {
      const hurt = bytes.slice();
      hurt[at] = (hurt[at] ?? 0) ^ 4;
      Deno.writeFileSync(`${path}-seal`, hurt);
      assert.equal(typeof readSeal(path), "string", `byte ${at}`);
    }
    Deno.writeFileSync(`${path}-seal`, bytes.subarray(0, 20));
    assert.match(String(readSeal(path)), /fails its CRC-32/);
  });
});

Deno.test("a copy taken while open and restored after a clean close is detected", () => {
  inFolder((path) => {
    const { file } = openFile(path);
    for (let index = 1; index <= 3; index++) file.commit(applied(index));
    for (const suffix of ["", "-wal"]) Deno.copyFileSync(path + suffix, `${path}.kept${suffix}`);
    file.commit(applied(4));
    file.close();
    for (const suffix of ["", "-wal"]) Deno.renameSync(`${path}.kept${suffix}`, path + suffix);
    const loss = lossOf(path);
    assert.equal(loss.kind, "older");
    assert.match(loss.damaged, /its applied index is 3, but the seal file records 4/);
  });
});

Deno.test("a database without its seal is not trusted", () => {
  inFolder((path) => {
    openFile(path).file.close();
    Deno.removeSync(`${path}-seal`);
    const { kind, rescued } = lossOf(path);
    assert.deepEqual([kind, rescued.known], ["older", false]);
  });
});

for (const seal of ["missing", "damaged"]) {
  Deno.test(`a damaged row with a ${seal} seal means that a vote may have been lost`, () => {
    inFolder((path) => {
      const { file } = openFile(path);
      file.commit({ ...applied(1), hardState: { term: 4, vote: 2, diverged: false } });
      file.close();
      const raw = new DatabaseSync(path);
      raw.exec("UPDATE tree SET crc = crc + 1");
      raw.close();
      assert.equal(lossOf(path).rescued.known, true, "by its seal");
      if (seal === "missing") Deno.removeSync(`${path}-seal`);
      else Deno.writeTextFileSync(`${path}-seal`, "?");
      const { kind, rescued } = lossOf(path);
      assert.deepEqual([kind, rescued.term, rescued.known], ["damaged", 4, false]);
    });
  });
}

Deno.test("walFault() distinguishes damage in the middle of the WAL from an unwritten end", () => {
  inFolder((path) => {
    const raw = new DatabaseSync(path);
    raw.exec("PRAGMA journal_mode = WAL; CREATE TABLE t (x BLOB)");
    for (let at = 0; at < 6; at++) raw.exec(`INSERT INTO t VALUES (zeroblob(${3000 + at}))`);
    const wal = Deno.readFileSync(`${path}-wal`);
    // Do not close the connection: that would remove the log.
    const copy = `${path}.copy`;
    const check = (bytes: Uint8Array) => {
      Deno.writeFileSync(`${copy}-wal`, bytes);
      return walFault(copy);
    };
    assert.equal(check(wal), null);
    const frame = 4096 + 24;
    const frames = (wal.length - 32) / frame;
    const commits = Array.from({ length: frames }, (_, at) => at)
      .filter((at) => new DataView(wal.buffer).getUint32(32 + at * frame + 4) !== 0);
    const last = commits.at(-2) ?? 0;
    for (let at = 0; at < frames; at++) {
      const hurt = wal.slice();
      const place = 32 + at * frame + 24 + 100;
      hurt[place] = (hurt[place] ?? 0) ^ 1;
      // Only for the newest transaction, damage looks the same as a write that was never finished.
      if (at <= last) {
        assert.match(check(hurt) ?? "", /fails its checksum, but is not the last frame/);
      } else assert.equal(check(hurt), null);
    }
    for (let length = wal.length - frame; length < wal.length; length += 512) {
      assert.equal(check(wal.subarray(0, length)), null, "a torn end");
    }
    assert.equal(check(new Uint8Array(0)), null);
    const sum = wal.slice();
    sum[26] = (sum[26] ?? 0) ^ 1;
    assert.match(check(sum) ?? "", /fails its checksum/, "a header that fits no frame's chain");
    raw.close();
  });
});

Deno.test("walFault() does not mistake leftovers of an earlier power cut for damage", () => {
  inFolder((path) => {
    const place = `${path}.cut`;
    const frame = 4096 + 24;
    const framesOf = (wal: Uint8Array) => (wal.length - 32) / frame;
    /** Breaks the content of a frame, as if that part of the log had never reached the disk. */
    const hurt = (wal: Uint8Array, at: number) => {
      const copy = wal.slice();
      copy.fill(0xaa, 32 + at * frame + 24, 32 + (at + 1) * frame);
      return copy;
    };
    const isCommit = (wal: Uint8Array, at: number) =>
      new DataView(wal.buffer).getUint32(32 + at * frame + 4) !== 0;
    const first = new DatabaseSync(path);
    first.exec("PRAGMA journal_mode = WAL; CREATE TABLE t (x BLOB)");
    const start = framesOf(Deno.readFileSync(`${path}-wal`));
    first.exec("INSERT INTO t VALUES (zeroblob(200000))");
    // The first power cut interrupts this long transaction.
    Deno.copyFileSync(path, place);
    Deno.writeFileSync(`${place}-wal`, hurt(Deno.readFileSync(`${path}-wal`), start));
    first.close();
    assert.equal(walFault(place), null);
    const second = new DatabaseSync(place);
    second.exec("INSERT INTO t VALUES ('short')");
    second.exec("INSERT INTO t VALUES (zeroblob(20000))");
    const wal = Deno.readFileSync(`${place}-wal`);
    const commits = Array.from({ length: framesOf(wal) - start }, (_, at) => start + at)
      .filter((at) => isCommit(wal, at));
    const [short = 0, long = 0, left] = commits;
    assert.ok(long - short > 2 && left === framesOf(wal) - 1, "the end of the first one is there");
    // Do not close the connection before the checks: that would remove the log.
    const check = (bytes: Uint8Array) => {
      Deno.writeFileSync(`${path}.copy-wal`, bytes);
      return walFault(`${path}.copy`);
    };
    assert.equal(check(wal), null);
    for (let at = short + 1; at <= long; at++) {
      assert.equal(check(hurt(wal, at)), null, "the second cut interrupts the last transaction");
    }
    assert.match(check(hurt(wal, short)) ?? "", /fails its checksum/, "this one was acknowledged");
    second.close();
  });
});

/** Where the frames of a write-ahead log end; the rest of the file is reserved space. */
function endOf(wal: Uint8Array): number {
  const salts = (at: number) => wal.subarray(at, at + 8).join();
  let end = 32;
  while (end < wal.length && salts(end + 8) === salts(16)) end += 24 + 4096;
  return end;
}

Deno.test("the WAL is preallocated at its full size, and removed on close", () => {
  inFolder((path) => {
    const { file } = openFile(path);
    const { size } = Deno.statSync(`${path}-wal`);
    assert.ok(size > 4 * 2 ** 20);
    for (let index = 1; index <= 6; index++) file.commit(applied(index));
    assert.equal(Deno.statSync(`${path}-wal`).size, size);
    // Simulates a crash: the first connection stays open.
    const again = openFile(path);
    assert.equal(again.content.applied.index, 6);
    assert.equal(Deno.statSync(`${path}-wal`).size, size);
    again.file.close();
    file.close();
    assert.throws(() => Deno.statSync(`${path}-wal`), Deno.errors.NotFound);
  });
});

Deno.test("damage in the WAL is reported, where SQLite would silently lose data", () => {
  inFolder((path, folder) => {
    const { file } = openFile(path);
    for (let index = 1; index <= 6; index++) file.commit(applied(index));
    const after = `${folder}/after`;
    Deno.mkdirSync(after);
    for (const suffix of ["", "-wal", "-seal"]) {
      Deno.copyFileSync(path + suffix, `${after}/${DATABASE_NAME}${suffix}`);
    }
    file.close();
    const wal = `${after}/${DATABASE_NAME}-wal`;
    const bytes = Deno.readFileSync(wal);
    const middle = Math.floor(endOf(bytes) / 2);
    bytes[middle] = (bytes[middle] ?? 0) ^ 1;
    Deno.writeFileSync(wal, bytes);
    const { kind, damaged } = lossOf(`${after}/${DATABASE_NAME}`);
    assert.equal(kind, "damaged");
    assert.match(damaged, /write-ahead log fails its checksum/);
    assert.deepEqual(Deno.readFileSync(wal), bytes, "what is left is left as it is");
  });
});

const BEGINNING = {
  ...{ term: 4, vote: 1, sealed: null },
  recovery: { nonce: 5, known: true, why: "gone" },
};

Deno.test("DatabaseFile.renew() keeps a limited number of replaced databases", () => {
  inFolder((path, folder) => {
    openFile(path).file.close();
    for (let number = 1; number <= KEPT_MAX; number++) {
      Deno.writeTextFileSync(path, `damaged ${number}`);
      const begun = DatabaseFile.renew(path, BEGINNING);
      assert.ok("file" in begun);
      begun.file.close();
      const kept = Deno.readTextFileSync(`${path}.lost-${number}/${DATABASE_NAME}`);
      assert.equal(kept, `damaged ${number}`);
    }
    Deno.writeTextFileSync(path, "damaged once more");
    const refused = DatabaseFile.renew(path, BEGINNING);
    assert.ok("damaged" in refused);
    assert.match(refused.damaged, /already contains 4 old databases/);
    assert.equal(Deno.readTextFileSync(path), "damaged once more", "nothing is changed");
    assert.equal([...Deno.readDirSync(folder)].filter(({ isDirectory }) => isDirectory).length, 4);
  });
});

Deno.test("a crash at any point of a renewal is detected as a loss, never as an empty database", () => {
  inFolder((path) => {
    const { file } = openFile(path);
    file.commit({ ...applied(1), hardState: { term: 4, vote: 1, diverged: false } });
    file.close();
    const before = new Map(["", "-seal"].map((each) => [each, Deno.readFileSync(path + each)]));
    const begun = DatabaseFile.renew(path, BEGINNING);
    assert.ok("file" in begun);
    const seal = readSeal(path);
    assert.ok(seal !== null && typeof seal !== "string");
    begun.file.close();
    writeSeal(path, { ...seal, opens: 0 });
    // The seal belongs to the new database, but the file is still the old one.
    Deno.writeFileSync(path, before.get("") ?? new Uint8Array(0));
    assert.deepEqual([lossOf(path).kind, lossOf(path).rescued.term], ["older", 4]);
    // The old database was moved away, and the new one is missing or still empty.
    Deno.removeSync(path);
    assert.equal(lossOf(path).kind, "gone");
    Deno.writeFileSync(path, new Uint8Array(0));
    assert.equal(lossOf(path).kind, "older");
  });
});

Deno.test("failureCode() distinguishes full and read-only disks from broken ones", () => {
  assert.equal(failureCode("database or disk is full"), "node.disk-full");
  assert.equal(failureCode("No space left on device (os error 28)"), "node.disk-full");
  assert.equal(failureCode("attempt to write a readonly database"), "node.disk-read-only");
  assert.equal(failureCode("Read-only file system (os error 30)"), "node.disk-read-only");
  assert.equal(failureCode("disk I/O error"), "node.database-failed");
  assert.equal(isUnwritable("disk I/O error"), false);
  for (
    const passing of [
      "unable to open database file",
      "Too many open files (os error 24)",
      "out of memory",
      "Cannot allocate memory (os error 12)",
      "Array buffer allocation failed",
    ]
  ) assert.ok(isUnwritable(passing), passing);
});

Deno.test("running out of file descriptors on open is not reported as database damage", () => {
  inFolder((path, folder) => {
    const { file } = openFile(path);
    file.commit({ ...applied(1), hardState: { term: 4, vote: 2, diverged: false } });
    const left = `${folder}/left`;
    Deno.mkdirSync(left);
    // The files of a daemon that was killed, with their write-ahead log.
    for (const suffix of ["", "-wal", "-seal"]) {
      Deno.copyFileSync(path + suffix, `${left}/${DATABASE_NAME}${suffix}`);
    }
    file.close();
    const main = new URL("../scarce_database_main.ts", import.meta.url).pathname;
    const { stdout, stderr } = new Deno.Command("sh", {
      args: [
        ...["-c", 'ulimit -n 128; exec "$@"', "sh", Deno.execPath()],
        ...["run", "-A", "--no-check", main, `${left}/${DATABASE_NAME}`],
      ],
    }).outputSync();
    const results: string[] = JSON.parse(new TextDecoder().decode(stdout) || "[]");
    assert.equal(results[0], "unwritable", new TextDecoder().decode(stderr));
    assert.equal(results.at(-1), "whole");
    assert.deepEqual([...new Set(results)], ["unwritable", "whole"]);
  });
});

Deno.test("a damaged seal of an intact database is reported, and kept until it is resolved", () => {
  inFolder((path) => {
    const { file } = openFile(path);
    file.commit({ ...applied(1), hardState: { term: 4, vote: 2, diverged: false } });
    file.close();
    const seal = `${path}-seal`;
    const hurt = Deno.readFileSync(seal);
    hurt[30] = (hurt[30] ?? 0) ^ 1;
    Deno.writeFileSync(seal, hurt);
    for (const how of ["crash", "close"]) {
      const opened = openFile(path);
      assert.equal(opened.content.unproven, "the seal file fails its CRC-32 check");
      assert.deepEqual([opened.content.term, opened.content.applied.index], [4, 1]);
      assert.deepEqual(Deno.readFileSync(seal), hurt, "it says so as long as nobody has decided");
      if (how === "close") opened.file.close();
    }
    const opened = openFile(path);
    const recovery = { nonce: 5, known: true, why: "the seal file fails its CRC-32" };
    opened.file.commit({ recovery });
    opened.file.close();
    const again = openFile(path).content;
    assert.equal(again.unproven, undefined);
    assert.deepEqual(again.recovery, recovery);
  });
});

/**
 * Copies the database, and flips a byte in the newest transaction of SQLite's log, as after a power
 * failure.
 */
function loseNewest(path: string, folder: string): string {
  const place = `${folder}/cut`;
  Deno.mkdirSync(place);
  for (const suffix of ["", "-wal", "-seal"]) {
    Deno.copyFileSync(path + suffix, `${place}/config.db${suffix}`);
  }
  const wal = Deno.readFileSync(`${place}/config.db-wal`);
  const at = endOf(wal) - 100;
  wal[at] = (wal[at] ?? 0) ^ 1;
  Deno.writeFileSync(`${place}/config.db-wal`, wal);
  assert.equal(walFault(`${place}/config.db`), null, "it looks like one that was never finished");
  return `${place}/config.db`;
}

Deno.test("damage to the newest transaction is detected if the seal records that transaction", () => {
  inFolder((path, folder) => {
    const { file } = openFile(path);
    file.commit(applied(1));
    // A vote is in the seal before any other node learns of it.
    file.commit({ ...applied(2), hardState: { term: 4, vote: 2, diverged: false } });
    const loss = lossOf(loseNewest(path, folder));
    assert.equal(loss.kind, "older");
    assert.match(loss.damaged, /its term is 0, but the seal file records 4/);
    assert.deepEqual([loss.rescued.term, loss.rescued.vote, loss.rescued.known], [4, 2, true]);
    file.close();
  });
});

Deno.test("damage to the newest transaction looks like a torn write if no seal records it", () => {
  inFolder((path, folder) => {
    const { file } = openFile(path);
    for (let index = 1; index <= 3; index++) file.commit(applied(index));
    const { content } = openFile(loseNewest(path, folder));
    assert.equal(content.applied.index, 2, "no seal was written since: this is the limit of it");
    file.close();
  });
});

Deno.test("a view opens the right file, whatever characters and symlinks its path contains", () => {
  inFolder((_, folder) => {
    Deno.mkdirSync(`${folder}/a/b`, { recursive: true });
    Deno.symlinkSync(`${folder}/a/b`, `${folder}/link`);
    const names = ["x", "a/x", "a/b/x", "a\\b\\x", "x\t", "x\n", "x%41", "x?y", "x#", " x"];
    for (const [at, name] of names.entries()) {
      const { file } = openFile(`${folder}/${name}`);
      file.commit({ ...applied(1), hardState: { term: 1 + at, vote: 0, diverged: false } });
      file.close();
    }
    const termOf = (path: string) => {
      const view = DatabaseView.open(path, { immutable: true });
      view.close();
      return view.meta.term;
    };
    for (const [at, name] of names.entries()) {
      assert.equal(termOf(`${folder}/${name}`), 1 + at, JSON.stringify(name));
      assert.equal(verifyFile(`${folder}/${name}`, { immutable: true }).damaged.length, 0);
    }
    assert.equal(termOf(`${folder}/link/../x`), 2);
    assert.equal(termOf(`/${folder}/x`), 1);
  });
});

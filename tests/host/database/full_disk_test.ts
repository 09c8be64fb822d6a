/** A database on a full file system reports the full disk, and loses nothing. */
import assert from "node:assert/strict";
import { failureCode } from "../../../mod/host/database_failure.ts";
import { DATABASE_NAME, linuxDatabase } from "../../../mod/host/linux/database/port.ts";
import { DatabaseFile } from "../../../mod/host/linux/database/store.ts";
import { TAIL_BYTES, TAIL_SUFFIX } from "../../../mod/host/tail/tail_format.ts";
import { reserveThreadsFor, writeDurably } from "../../../mod/host/linux/fs/off_thread.ts";
import type { DatabaseBatch, DatabaseContent, DatabaseDamage } from "../../../mod/host/ports.ts";
import { applied, entry } from "../../contract/database_suite.ts";

const MIB = 1024 * 1024;
const ROOT = Deno.uid() === 0;
if (!ROOT) console.log("skipped: databases on full disks: not root");

function run(program: string, ...args: string[]): void {
  const { success, stderr } = new Deno.Command(program, { args }).outputSync();
  assert.ok(success, new TextDecoder().decode(stderr));
}

/** Runs a test on a separate file system: tmpfs, or ext4 with blocks smaller than a page. */
async function onDisk(
  kind: "tmpfs" | "ext4",
  body: (folder: string) => void | Promise<void>,
  megabytes = kind === "tmpfs" ? 8 : 24,
): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-full-" });
  const place = `${folder}/disk`;
  Deno.mkdirSync(place);
  if (kind === "tmpfs") run("mount", "-t", "tmpfs", "-o", `size=${megabytes}m`, "none", place);
  else {
    Deno.writeFileSync(`${folder}/image`, new Uint8Array(0));
    Deno.truncateSync(`${folder}/image`, megabytes * MIB);
    run("mkfs.ext4", "-q", "-b", "1024", "-m", "0", `${folder}/image`);
    run("mount", "-o", "loop", `${folder}/image`, place);
  }
  try {
    await body(place);
  } finally {
    // SQLite keeps the index of its log open for as long as this process lives.
    run("umount", "--lazy", place);
    Deno.removeSync(folder, { recursive: true });
  }
}

/** Fills the file system except for `leave` bytes. */
function fill(folder: string, leave = 0): void {
  const file = Deno.openSync(`${folder}/filler`, { create: true, append: true });
  for (let size = 64 * 1024; size > 0;) {
    try {
      file.writeSync(new Uint8Array(size));
    } catch {
      size = size > 1024 ? 1024 : 0;
    }
  }
  file.truncateSync(file.seekSync(0, Deno.SeekMode.End) - leave);
  file.syncSync();
  file.close();
}

for (const kind of ["tmpfs", "ext4"] as const) {
  Deno.test({
    name: `an intact database on a full disk (${kind}) is not mistaken for a damaged one`,
    ignore: !ROOT,
    fn: () =>
      onDisk(kind, (folder) => {
        const path = `${folder}/${DATABASE_NAME}`;
        const first = DatabaseFile.open(path);
        assert.ok("file" in first);
        first.file.commit(applied(1));
        first.file.close();
        for (const leave of [0, 8, 12, 16, 20, 24, 28, 64, 256]) {
          fill(folder, leave * 1024);
          const opened = DatabaseFile.open(path, { mustExist: true });
          assert.ok("damaged" in opened, `with ${leave} KiB`);
          assert.deepEqual(
            [opened.kind, failureCode(opened.damaged)],
            ["unwritable", "node.disk-full"],
            opened.damaged,
          );
          Deno.removeSync(`${folder}/filler`);
        }
        const again = DatabaseFile.open(path, { mustExist: true });
        assert.ok("file" in again, JSON.stringify(again));
        assert.equal(again.content.applied.index, 1);
        again.file.close();
      }),
  });
}

/** Opens the database as the daemon does. */
async function openInWorker(folder: string) {
  const port = linuxDatabase(folder);
  const opened = Promise.withResolvers<DatabaseContent | DatabaseDamage>();
  const database = port.open(opened.resolve);
  const content = await opened.promise;
  if ("damaged" in content) assert.fail(content.damaged);

  const blocked = new Promise<string | null>((resolve) => database.onBlocked?.(resolve));
  const commit = (batch: DatabaseBatch) =>
    new Promise<string | null>((done) => database.commit(batch, done));
  const close = () => {
    database.close();
    return port.settled();
  };
  return { content, blocked, commit, [Symbol.asyncDispose]: close };
}

/** A batch that writes the log, the history and the seal. */
function makeBatch(index: number, bytes: number): DatabaseBatch {
  const entries = [{ index, term: 1, body: new Uint8Array(bytes).fill(index) }];
  return { ...applied(index), entries, hardState: { term: index, vote: 1, diverged: false } };
}

for (const kind of ["tmpfs", "ext4"] as const) {
  Deno.test({
    name: `the reserve outlasts commits and restarts, while every freed block is taken (${kind})`,
    ignore: !ROOT,
    fn: () =>
      onDisk(kind, async (folder) => {
        reserveThreadsFor(folder);
        for (const begun of [0, 20, 40]) {
          if (begun > 0) fill(folder);
          await using node = await openInWorker(folder);
          assert.deepEqual([node.content.term, node.content.applied.index], [begun, begun]);
          for (let index = begun + 1; index <= begun + 20; index++) {
            fill(folder);
            const committed = node.commit(makeBatch(index, 16_000));
            assert.equal(await Promise.race([committed, node.blocked]), null);
            fill(folder);
            await writeDurably(`${folder}/note`, `${index}`);
            assert.equal(Deno.readTextFileSync(`${folder}/note`), `${index}`);
          }
        }
        // SQLite removes its log only if all of it has found room in the database.
        assert.throws(() => Deno.statSync(`${folder}/${DATABASE_NAME}-wal`), Deno.errors.NotFound);
      }, 40),
  });
}

Deno.test({
  name: "a write-ahead log that was kept for its blocks replays nothing",
  ignore: !ROOT,
  fn: () =>
    onDisk("tmpfs", async (folder) => {
      const spare = `${folder}/${DATABASE_NAME}-wal.spare`;
      for (const index of [1, 2]) {
        // An older version leaves the file alone while it changes the database.
        if (index === 2) Deno.renameSync(spare, `${folder}/aside`);
        await using node = await openInWorker(folder);
        assert.equal(await node.commit(makeBatch(index, 10)), null);
      }
      Deno.renameSync(`${folder}/aside`, spare);

      await using again = await openInWorker(folder);
      assert.equal(again.content.applied.index, 2);
    }, 40),
});

for (const [what, bytes] of [["its seal", 10], ["its rows", 3 * MIB]] as const) {
  Deno.test({
    name: `a commit that finds no room for ${what} waits, and is stored once there is some`,
    ignore: !ROOT,
    fn: () =>
      onDisk("tmpfs", async (folder) => {
        {
          await using node = await openInWorker(folder);
          Deno.removeSync(`${folder}/reserve`, { recursive: true });
          fill(folder);
          const commits = [node.commit(makeBatch(1, bytes)), node.commit(makeBatch(2, 10))];
          const why = await Promise.race([...commits, node.blocked]);
          assert.equal(failureCode(why ?? "acknowledged"), "node.disk-full");
          Deno.removeSync(`${folder}/filler`);
          assert.deepEqual(await Promise.all(commits), [null, null]);
        }
        await using again = await openInWorker(folder);
        assert.deepEqual(again.content.entries.map(({ body }) => body.length), [bytes, 10]);
        assert.equal(again.content.applied.index, 2);
      }, 40),
  });
}

for (const kind of ["tmpfs", "ext4"] as const) {
  Deno.test({
    name: `the history is trimmed before it fills the disk (${kind})`,
    ignore: !ROOT,
    fn: () =>
      onDisk(kind, (folder) => {
        const opened = DatabaseFile.open(`${folder}/${DATABASE_NAME}`);
        assert.ok("file" in opened);
        const { file } = opened;
        // Ten times what fits: each transaction is in the log until the next step compacts it.
        for (let index = 1; index <= 400; index++) {
          const body = new Uint8Array(MIB / 5).fill(index);
          file.commit({ ...applied(index), entries: [{ index, term: 1, body }] });
          file.commit({ compact: { base: { index, term: 1, chain: 0 }, spec: null } });
        }
        const page = file.history({ below: 401, from: 0, limit: 3, undo: false });
        assert.ok("records" in page);
        assert.deepEqual(page.records.map(({ index }) => index), [400, 399, 398]);
        file.close();
      }),
  });
}

Deno.test({
  name: "a disk with free space but no free inodes is reported as such",
  ignore: !ROOT,
  fn: () =>
    onDisk("tmpfs", (folder) => {
      run("mount", "-o", "remount,nr_inodes=3", folder);
      for (const name of ["a", "b"]) Deno.writeTextFileSync(`${folder}/${name}`, "");
      const opened = DatabaseFile.open(`${folder}/${DATABASE_NAME}`);
      assert.ok("damaged" in opened);
      assert.match(opened.damaged, /all inodes are in use/);
      assert.equal(failureCode(opened.damaged), "node.disk-full");
    }),
});

Deno.test({
  name: "log entries go to the database if their own file cannot be written",
  ignore: !ROOT,
  fn: () =>
    onDisk("tmpfs", async (folder) => {
      const path = `${folder}/${DATABASE_NAME}`;
      // The file has its full size, but no blocks, so a write to it fails on a full disk.
      Deno.writeFileSync(path + TAIL_SUFFIX, new Uint8Array(0));
      Deno.truncateSync(path + TAIL_SUFFIX, TAIL_BYTES);
      const port = linuxDatabase(folder);
      const { promise: opened, resolve } = Promise.withResolvers<unknown>();
      const database = port.open(resolve);
      await opened;
      fill(folder);
      for (const index of [1, 2]) {
        const { promise: committed, resolve: done } = Promise.withResolvers<string | null>();
        database.commit({ entries: [entry(index)] }, done);
        assert.equal(await committed, null);
      }
      Deno.removeSync(`${folder}/filler`);
      const after = Deno.makeTempDirSync({ prefix: "pentad-crashed-" });
      for (const suffix of ["", "-wal", "-seal", TAIL_SUFFIX]) {
        Deno.copyFileSync(path + suffix, `${after}/${DATABASE_NAME}${suffix}`);
      }
      const again = DatabaseFile.open(`${after}/${DATABASE_NAME}`);
      assert.ok("file" in again, JSON.stringify(again));
      assert.deepEqual(again.content.entries, [entry(1), entry(2)]);
      again.file.close();
      Deno.removeSync(after, { recursive: true });
      database.close();
      await port.settled();
    }),
});

/** What `--data` says about the changes that a crashed node has only in its log. */
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { requestId } from "../../mod/base/id.ts";
import { encodeEntry } from "../../mod/config/mod.ts";
import { FORM_TAIL } from "../../mod/host/linux/database/schema.ts";
import { BLOCK_BYTES, writeRecord } from "../../mod/host/tail/tail_format.ts";
import type { StoredEntry } from "../../mod/host/ports.ts";
import { type PastWorld, withPast, write } from "../host/past_world.ts";
import { cli } from "./world.ts";

const EPOCH = 7;

function change(index: number): StoredEntry {
  const transaction = {
    request: requestId(index.toString(16).padStart(16, "0")),
    ...{ base: 0, expect: [], operations: write("f", "newer\n", false) },
    ...{ author: "root@a", reason: "", time: 0 },
  };
  return { index, term: 3, body: encodeEntry({ kind: "transaction", writer: 1, transaction }) };
}

/** Leaves the files as a crash does, with one record in the tail file for each entry. */
function crash(world: PastWorld, entries: readonly StoredEntry[]): Uint8Array {
  world.shut();
  const database = new DatabaseSync(world.path);
  database.exec(`PRAGMA user_version = ${FORM_TAIL}; PRAGMA application_id = ${EPOCH}`);
  database.close();
  const tail = new Uint8Array(8 * BLOCK_BYTES);
  for (const [number, entry] of entries.entries()) {
    writeRecord(tail.subarray(number * BLOCK_BYTES), { epoch: EPOCH, number }, [entry]);
  }
  Deno.writeFileSync(`${world.path}-tail`, tail);
  return tail;
}

function ask({ directory }: PastWorld, ...args: string[]) {
  return cli(["--data", directory, "config", ...args]);
}

function contentsOf({ directory }: PastWorld): Map<string, Uint8Array> {
  const files = [...Deno.readDirSync(directory)];
  return new Map(files.map(({ name }) => [name, Deno.readFileSync(`${directory}/${name}`)]));
}

Deno.test("--data counts the changes that are only in the log, and writes nothing", async () => {
  await withPast(async (world) => {
    const applied = world.apply(write("f", "one\n", true));
    const noop = { index: applied + 1, term: 3, body: encodeEntry({ kind: "noop" }) };
    world.file.commit({ entries: [noop] });
    assert.equal((await ask(world, "get", "f")).err, "", "an election changes nothing");
    world.file.commit({ entries: [change(applied + 2)] });
    assert.match((await ask(world, "get", "f")).err, /^warning: .* 1 newer log entry is not shown/);
    // The first of these is in the database too.
    crash(world, [2, 3, 4].map((after) => change(applied + after)));
    const before = contentsOf(world);
    for (const args of [["get", "f"], ["history", "--json"], ["ls", "-q"], ["verify"]]) {
      const { code, err } = await ask(world, ...args);
      assert.equal(code, 0, err);
      assert.match(err, /^warning: .* 3 newer log entries are not shown.*start this node's daemon/);
    }
    assert.equal((await ask(world, "get", "f")).out, "one\n");
    assert.deepEqual(contentsOf(world), before);
  });
});

Deno.test("--data reports a damaged or missing tail file, and still reads the rest", async () => {
  await withPast(async (world) => {
    const applied = world.apply(write("f", "one\n", true));
    const tail = crash(world, [change(applied + 1), change(applied + 2)]);
    const reports = async (why: RegExp) => {
      const read = await ask(world, "get", "f");
      assert.equal(read.out, "one\n");
      assert.match(read.err, why);
      const verified = await ask(world, "verify");
      assert.equal(verified.code, 3);
      assert.match(verified.out, why);
    };
    Deno.writeFileSync(`${world.path}-tail`, tail.fill(0, 0, BLOCK_BYTES));
    await reports(/record 1 of the tail file is damaged/);
    Deno.removeSync(`${world.path}-tail`);
    await reports(/tail file does not exist/);
  });
});

/**
 * The newest log entries, in their own file beside the database: what is acknowledged survives, and
 * what the disk did wrong is noticed.
 */
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { DATABASE_NAME, linuxDatabase } from "../../../mod/host/linux/database/port.ts";
import { DatabaseFile } from "../../../mod/host/linux/database/store.ts";
import {
  BLOCK_BYTES,
  readTail,
  recordSize,
  TAIL_SUFFIX,
  writeRecord,
} from "../../../mod/host/tail/tail_format.ts";
import type { Database, DatabaseBatch, StoredEntry } from "../../../mod/host/ports.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { applied, entry } from "../../contract/database_suite.ts";

const SECTOR_BYTES = 512;
const SEEDS = Number(Deno.env.get("PENTAD_TAIL_SEEDS") || 400);
const EPOCH = 7;

/** A disk with the file, on which some records were written, each after the one before it. */
interface Written {
  readonly disk: Uint8Array;
  readonly entries: StoredEntry[];
  /** Where each record begins. */
  readonly places: number[];
  readonly end: number;
}

/** A random integer from 0 to `limit - 1`. */
function below(random: Prng, limit: number): number {
  return random.between(0, limit - 1);
}

/** Writes records of random lengths over what an earlier epoch has left. */
function write(random: Prng, count: number): Written {
  const disk = new Uint8Array(64 * BLOCK_BYTES);
  for (let number = 0; number < disk.length / BLOCK_BYTES; number++) {
    const place = disk.subarray(number * BLOCK_BYTES);
    writeRecord(place, { epoch: EPOCH - 1, number }, [entry(900 + number)]);
  }
  const entries: StoredEntry[] = [];
  const places: number[] = [];
  let end = 0;
  for (let number = 0; number < count; number++) {
    const added = entriesFrom(random, entries.length + 1);
    writeRecord(disk.subarray(end), { epoch: EPOCH, number }, added);
    entries.push(...added);
    places.push(end);
    end += recordSize(added);
  }
  return { disk, entries, places, end };
}

function entriesFrom(random: Prng, first: number): StoredEntry[] {
  return Array.from({ length: 1 + below(random, 3) }, (_, at) => {
    const body = new Uint8Array(below(random, 3 * BLOCK_BYTES / 2)).fill(first + at);
    return { index: first + at, term: 1 + below(random, 3), body };
  });
}

Deno.test("a torn write does not destroy earlier durable writes", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const { disk, entries, places, end } = write(random, below(random, 6));
    const last = entriesFrom(random, entries.length + 1);
    const record = new Uint8Array(recordSize(last));
    writeRecord(record, { epoch: EPOCH, number: places.length }, last);
    // Any sectors of the last write may have reached the disk.
    for (let at = 0; at < record.length; at += SECTOR_BYTES) {
      if (random.chance(0.5)) disk.set(record.subarray(at, at + SECTOR_BYTES), end + at);
    }
    const found = readTail(disk, EPOCH);
    assert.ok(typeof found !== "string", `seed ${seed}: ${found}`);
    assert.deepEqual(found.slice(0, entries.length), entries, `seed ${seed}`);
  }
});

Deno.test("a lost, damaged or misdirected write before the last one is detected", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const { disk, places, end } = write(random, 2 + below(random, 5));
    const hurt = below(random, places.length - 1);
    const [from = 0, to = 0] = places.slice(hurt, hurt + 2);
    const record = disk.slice(from, to);
    if (random.chance(0.5)) disk.fill(0, from, to);
    else {
      const at = from + below(random, 20);
      disk[at] = (disk[at] ?? 0) ^ 1;
    }
    // A misdirected write may also have hit the free part of the file.
    if (random.chance(0.5)) disk.set(record, end);
    assert.match(String(readTail(disk, EPOCH)), /is damaged, but is not the last/, `seed ${seed}`);
  }
});

Deno.test("a misdirected last write is detected, wherever it landed", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const { disk, places, end } = write(random, 2 + below(random, 5));
    const from = places.at(-1) ?? 0;
    const record = disk.slice(from, end);
    disk.fill(0, from, end);
    const blocks = (disk.length - record.length) / BLOCK_BYTES;
    const to = below(random, blocks) * BLOCK_BYTES;
    if (to === from) continue;
    disk.set(record, to);
    assert.equal(typeof readTail(disk, EPOCH), "string", `seed ${seed}`);
  }
});

/** A running daemon's database. */
class Running {
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-tail-" });
  readonly #port = linuxDatabase(this.folder);
  #database: Database | null = null;

  async start(): Promise<readonly StoredEntry[]> {
    const { promise, resolve, reject } = Promise.withResolvers<readonly StoredEntry[]>();
    this.#database = this.#port.open((content) => {
      if ("damaged" in content) reject(new Error(content.damaged));
      else resolve(content.entries);
    });
    return await promise;
  }

  async commit(batch: DatabaseBatch): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<string | null>();
    this.#database?.commit(batch, resolve);
    assert.equal(await promise, null);
  }

  /** Starts a commit that is reported only after {@link poll}; returns its failure, or null. */
  commitPolled(batch: DatabaseBatch): Promise<string | null> {
    return new Promise((done) => this.#database?.commit(batch, done, { polled: true }));
  }

  poll(): void {
    this.#database?.poll?.();
  }

  /** Resolves to true if the database has failed, once it has handled all earlier requests. */
  hasFailed(): Promise<boolean> {
    const ask = { below: 1, from: 0, limit: 1, undo: false };
    return new Promise((done) => this.#database?.history(ask, (page) => done("failure" in page)));
  }

  async stop(): Promise<void> {
    this.#database?.close();
    await this.#port.settled();
  }

  /** Copies the files as a crash at this moment would leave them; returns the path of the copy. */
  crashed(): string {
    const copy = Deno.makeTempDirSync({ dir: this.folder });
    for (const { name, isFile } of Deno.readDirSync(this.folder)) {
      if (isFile) Deno.copyFileSync(`${this.folder}/${name}`, `${copy}/${name}`);
    }
    return `${copy}/${DATABASE_NAME}`;
  }
}

async function running(body: (node: Running) => Promise<void>): Promise<void> {
  const node = new Running();
  try {
    await node.start();
    await body(node);
  } finally {
    await node.stop();
    Deno.removeSync(node.folder, { recursive: true });
  }
}

/** Opens a database after a crash, and returns the entries of its log. */
function entriesIn(path: string): readonly StoredEntry[] {
  const opened = DatabaseFile.open(path);
  assert.ok("file" in opened, JSON.stringify(opened));
  opened.file.close();
  return opened.content.entries;
}

function openFiles(): readonly string[] {
  return [...Deno.readDirSync("/proc/self/fd")].flatMap(({ name }) => {
    try {
      return [Deno.readLinkSync(`/proc/self/fd/${name}`)];
    } catch {
      // The file has been closed since it was listed.
      return [];
    }
  });
}

function formOf(path: string): unknown {
  const database = new DatabaseSync(path, { readOnly: true });
  try {
    return database.prepare("PRAGMA user_version").get()?.user_version;
  } finally {
    database.close();
  }
}

/** The field that says whether this version was the last to use a database; `value` replaces it. */
function fieldOf(path: string, value?: unknown): unknown {
  const database = new DatabaseSync(path);
  try {
    if (value !== undefined) database.exec(`PRAGMA application_id = ${value}`);
    return database.prepare("PRAGMA application_id").get()?.application_id;
  } finally {
    database.close();
  }
}

Deno.test("a crash after any commit preserves every acknowledged entry", async () => {
  await running(async (node) => {
    const wanted: StoredEntry[] = [];
    for (let index = 1; index <= 12; index++) {
      const isApplied = index % 4 === 0;
      await node.commit(isApplied ? applied(index) : { entries: [entry(index)] });
      wanted.push(entry(index));
      assert.deepEqual(entriesIn(node.crashed()), wanted);
    }
  });
});

Deno.test("a polled commit is durable when it is reported, and so are those behind it", async () => {
  await running(async (node) => {
    const wanted: StoredEntry[] = [];
    for (let index = 1; index <= 40; index += 2) {
      const first = node.commitPolled({ entries: [entry(index)] });
      const second = node.commit({ entries: [entry(index + 1)] });
      // Every other write has the time of a round trip to the database's thread to end.
      if (index % 4 === 1) assert.ok(!await node.hasFailed());
      node.poll();
      assert.equal(await first, null);
      await second;
      wanted.push(entry(index), entry(index + 1));
      assert.deepEqual(entriesIn(node.crashed()), wanted);
    }
  });
});

Deno.test("a database closes although nothing has polled its last commit", async () => {
  await running(async (node) => {
    void node.commitPolled({ entries: [entry(1)] });
    await node.stop();
    assert.ok(!openFiles().includes(`${node.folder}/${DATABASE_NAME}${TAIL_SUFFIX}`));
    assert.deepEqual(await node.start(), [entry(1)]);
  });
});

Deno.test("an entry that is acknowledged after the seal could not be written survives", async () => {
  await running(async (node) => {
    // As on a full disk, no new seal can be created, but the preallocated files still take writes.
    Deno.mkdirSync(`${node.folder}/${DATABASE_NAME}-seal.new`);
    let index = 1;
    while (!await node.hasFailed()) await node.commit(applied(index++));
    await node.commit({ entries: [entry(index)] });
    assert.deepEqual(entriesIn(node.crashed()).at(-1), entry(index));
  });
});

Deno.test("entries that were removed from the log do not come back after a crash", async () => {
  await running(async (node) => {
    for (const index of [1, 2, 3, 4]) await node.commit({ entries: [entry(index)] });
    await node.commit({ truncateFrom: 2 });
    assert.deepEqual(entriesIn(node.crashed()), [entry(1)]);
    await node.commit({ entries: [entry(2, 5)] });
    assert.deepEqual(entriesIn(node.crashed()), [entry(1), entry(2, 5)]);
  });
});

Deno.test("the file is reused from the start, and long entries bypass it", async () => {
  await running(async (node) => {
    const wanted: StoredEntry[] = [];
    for (let index = 1; index <= 90; index++) {
      const length = index % 9 === 0 ? 100_000 : 60_000;
      const next = { index, term: 1, body: new Uint8Array(length).fill(index) };
      await node.commit({ entries: [next] });
      wanted.push(next);
    }
    assert.deepEqual(entriesIn(node.crashed()), wanted);
  });
});

Deno.test("older versions can open the database only after a clean shutdown", async () => {
  await running(async (node) => {
    const path = `${node.folder}/${DATABASE_NAME}`;
    await node.commit({ entries: [entry(1)] });
    assert.equal(formOf(path), 6);
    await node.stop();
    assert.equal(formOf(path), 5);
    Deno.removeSync(path + TAIL_SUFFIX);
    assert.deepEqual(await node.start(), [entry(1)]);
  });
});

Deno.test("a crashed database that lacks its newest entries counts as damaged", async () => {
  await running(async (node) => {
    for (const index of [1, 2, 3]) await node.commit({ entries: [entry(index)] });
    const gone = node.crashed();
    Deno.removeSync(gone + TAIL_SUFFIX);
    const hurt = node.crashed();
    const bytes = Deno.readFileSync(hurt + TAIL_SUFFIX);
    bytes.fill(0, BLOCK_BYTES, 2 * BLOCK_BYTES);
    Deno.writeFileSync(hurt + TAIL_SUFFIX, bytes);
    for (
      const [path, why] of [[gone, /does not exist/], [hurt, /record 2 .* is damaged/]] as const
    ) {
      const opened = DatabaseFile.open(path);
      assert.ok("damaged" in opened);
      assert.equal(opened.kind, "damaged");
      assert.match(opened.damaged, why);
    }
  });
});

Deno.test("a lost transaction is detected when newer entries exist", async () => {
  await running(async (node) => {
    await node.commit({ entries: [entry(1)] });
    const before = node.crashed();
    await node.commit({ truncateFrom: 1, entries: [entry(1, 2)] });
    await node.commit({ entries: [entry(2, 2)] });
    Deno.copyFileSync(node.crashed() + TAIL_SUFFIX, before + TAIL_SUFFIX);
    const opened = DatabaseFile.open(before);
    assert.ok("damaged" in opened);
    assert.match(opened.damaged, /older than its tail file/);
  });
});

Deno.test("if the file cannot be created, every commit is a transaction", async () => {
  const node = new Running();
  Deno.mkdirSync(`${node.folder}/${DATABASE_NAME}${TAIL_SUFFIX}`);
  await node.start();
  await node.commit({ entries: [entry(1)] });
  assert.equal(formOf(`${node.folder}/${DATABASE_NAME}`), 5);
  await node.stop();
  assert.deepEqual(await node.start(), [entry(1)]);
  await node.stop();
  Deno.removeSync(node.folder, { recursive: true });
});

Deno.test("after a crash soon after an upgrade, the previous version can open the database", async () => {
  await running(async (node) => {
    const path = `${node.folder}/${DATABASE_NAME}`;
    await node.commit({ entries: [entry(1)] });
    await node.stop();
    // 0.1.0 adds to the log, and leaves the field as it is.
    const field = fieldOf(path);
    const opened = DatabaseFile.open(path);
    assert.ok("file" in opened);
    opened.file.commit({ entries: [entry(2)] });
    opened.file.close();
    fieldOf(path, field);
    for (const form of [5, 6]) {
      await node.start();
      await node.commit({ hardState: { term: form, vote: 1, diverged: false } });
      assert.equal(formOf(node.crashed()), form);
      await node.stop();
    }
  });
});

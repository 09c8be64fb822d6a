/**
 * `deno task bench database`: what a commit costs a node's database alone, without a network and
 * without clients. Processor time and bytes hardly depend on other load, so they can also be
 * compared on a busy host.
 *
 * @module
 */
import { measureFsync, milliseconds, percentile, row } from "./machine_limits.ts";
import { linuxDatabase } from "../../mod/host/linux/database/port.ts";
import type { Database, DatabaseBatch, StoredHistory, StoredRow } from "../../mod/host/ports.ts";

const BODY = new Uint8Array(300).fill(120);
const DATA = new Uint8Array(200).fill(120);
const ROUNDS = 20;
/** Number of commits in a round. Their entries are applied once, at the end of the round. */
const COMMITS = 30;

/** Measures commits of one log entry (as with a single client) and of 15 (as with 64 clients). */
export async function benchDatabase(): Promise<void> {
  const fsyncs = measureFsync();
  row("limit: fsync of a preallocated 4 KiB block", milliseconds(fsyncs));
  const limit = { ms: percentile(fsyncs, 0.5), name: "the fsync" };
  for (const entries of [1, 15]) {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-bench-" });
    const port = linuxDatabase(folder);
    const database = await opened((done) => port.open(done));
    const times: number[] = [];
    const before = spent();
    for (let round = 0; round < ROUNDS; round++) {
      times.push(...await play(database, round, entries));
    }
    const after = spent();
    const count = ROUNDS * COMMITS * entries;
    const name = entries === 1 ? "database: commit of 1 entry" : `database: commit of ${entries}`;
    row(name, milliseconds(times, limit));
    const cpu = (after.cpuMs - before.cpuMs) / count;
    const disk = (after.bytes - before.bytes) / count / 1000;
    row(
      "  spent on each entry",
      `CPU ${cpu.toFixed(3)} ms (all threads)   disk ${disk.toFixed(1)} KB`,
    );
    database.close();
    await port.settled();
    Deno.removeSync(folder, { recursive: true });
  }
}

/** Commits one round; returns the duration of each commit of log entries, in milliseconds. */
async function play(database: Database, round: number, entries: number): Promise<number[]> {
  const times: number[] = [];
  const first = 1 + round * COMMITS * entries;
  const indexes = Array.from({ length: COMMITS * entries }, (_, at) => first + at);
  for (let at = 0; at < indexes.length; at += entries) {
    const started = performance.now();
    const added = indexes.slice(at, at + entries).map((index) => ({ index, term: 1, body: BODY }));
    await commit(database, { entries: added });
    times.push(performance.now() - started);
  }
  const index = indexes.at(-1) ?? 0;
  const same = { index, term: 1, stateCrc: 0, forget: 0, removed: [] };
  const rows = indexes.map(rowOf);
  await commit(database, { applied: { ...same, rows, history: indexes.map(historyOf) } });
  return times;
}

function rowOf(ino: number): StoredRow {
  const name = `commit-${ino}`;
  return { ino, parent: 0, name, kind: "file", mtime: 0, version: ino, writer: 1, data: DATA };
}

function historyOf(index: number): StoredHistory {
  const request = String(index).padStart(16, "0");
  const undo = [{ ino: index, path: "", before: null }];
  return { index, term: 1, request, problem: "", why: "", undo };
}

async function commit(database: Database, batch: DatabaseBatch): Promise<void> {
  const failure = await new Promise<string | null>((done) => database.commit(batch, done));
  if (failure !== null) throw new Error(failure);
}

type Opening = Parameters<ReturnType<typeof linuxDatabase>["open"]>[0];

async function opened(open: (done: Opening) => Database): Promise<Database> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const database = open(() => resolve());
  await promise;
  return database;
}

/** CPU time of all threads of this process, and the bytes that it has written: proc(5). */
function spent(): { readonly cpuMs: number; readonly bytes: number } {
  const threads = [...Deno.readDirSync("/proc/self/task")].map(({ name }) =>
    Number(Deno.readTextFileSync(`/proc/self/task/${name}/schedstat`).split(" ")[0]) / 1e6
  );
  const bytes = /^write_bytes: (\d+)$/m.exec(Deno.readTextFileSync("/proc/self/io"))?.[1];
  return { cpuMs: threads.reduce((sum, each) => sum + each, 0), bytes: Number(bytes) };
}

/**
 * Writes to a node's database until the power is cut, for `database_test.ts`. Appends to the file in
 * its argument what the log contained at the start, what it is about to change, and what is durable.
 */
import { Prng } from "../../../mod/base/prng.ts";
import { linuxDatabase } from "../../../mod/host/linux/database/port.ts";
import type { DatabaseBatch, StoredEntry, StoredRow } from "../../../mod/host/ports.ts";

const STATE = "/disk/state";
const [path = "", seed = "1"] = Deno.args;
const random = new Prng(Number(seed));
const file = Deno.openSync(path, { create: true, append: true });

/** Each line reaches the lab's machine before anything else happens. */
function say(line: unknown): void {
  file.writeSync(new TextEncoder().encode(`${JSON.stringify(line)}\n`));
  file.syncDataSync();
}

Deno.mkdirSync(STATE, { recursive: true });
const database = linuxDatabase(STATE).open((content) => {
  if ("damaged" in content) return say({ damaged: content.damaged });
  const { entries, applied } = content;
  say({ found: entries.map(({ index, term }) => [index, term]) });
  void write(entries.at(-1)?.index ?? 0, applied.index, (entries.at(-1)?.term ?? 0) + 1);
});

async function commit(batch: DatabaseBatch): Promise<void> {
  const failure = await new Promise<string | null>((done) => database.commit(batch, done));
  if (failure !== null) say({ damaged: failure });
}

function entry(index: number, term: number): StoredEntry {
  return { index, term, body: new Uint8Array(Math.floor(9000 * random.fraction() ** 4)) };
}

function row(ino: number): StoredRow {
  const same = { parent: 0, kind: "file", mtime: 0, version: 1, writer: 1 } as const;
  return { ...same, ino, name: `f${ino}`, data: new Uint8Array(1000) };
}

async function write(last: number, applied: number, term: number): Promise<void> {
  let applying: Promise<void> | null = null;
  for (;;) {
    if (applying === null && last > applied && random.chance(0.1)) {
      applied = random.between(applied + 1, last);
      const rows = Array.from({ length: 60 }, (_, at) => row(100 * applied + at));
      const rest = { term, stateCrc: 0, removed: [], history: [], forget: 0 };
      // Derived data is written together with the next entries.
      applying = commit({ applied: { index: applied, rows, ...rest } }).then(() => {
        applying = null;
      });
    }
    const from = last > applied && random.chance(0.06) ? random.between(applied + 1, last) : null;
    if (from !== null) {
      await applying;
      term++;
      last = from - 1;
    }
    const entries = Array.from({ length: random.between(1, 3) }, () => entry(++last, term));
    say({ from, entries: entries.map(({ index }) => [index, term]) });
    await commit({ ...(from !== null && { truncateFrom: from }), entries });
    say({ durable: last });
  }
}

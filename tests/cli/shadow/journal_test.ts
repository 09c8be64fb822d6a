/** The journal of a shadow survives power cuts, and other files are refused. */
import assert from "node:assert/strict";
import { JournalWriter, parseJournal } from "../../../mod/cli/shadow/journal.ts";
import { cli } from "../world.ts";
import { journalOf } from "./journals.ts";

const SIGHT = { nodes: { lb1: "online" }, services: {}, isQuorate: true } as const;

async function withFile(body: (path: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    await body(`${directory}/lb1.jsonl`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

async function startOf() {
  const [first] = await journalOf("lb1", [[0, "online"]]);
  if (first === undefined || !("start" in first)) throw new Error("A journal begins with a start");
  return first.start;
}

Deno.test("the journal grows only on changes, and is appended to", async () => {
  await withFile(async (path) => {
    const start = await startOf();
    const writer = await JournalWriter.open(path, start, 1_000_000_000_000);
    await writer.add({ at: 1_000_000_000_001, sight: SIGHT });
    await writer.add({ at: 1_000_000_000_002, alive: true });
    const { size } = await Deno.stat(path);
    for (let at = 1_000_000_000_003; at < 1_000_000_000_100; at++) {
      await writer.add({ at, alive: true });
    }
    assert.equal((await Deno.stat(path)).size, size);
    await assert.rejects(JournalWriter.open(path, start, 2), /another pentad shadow is writing/);
    writer.close();
    const next = await JournalWriter.open(path, start, 1_000_000_000_200);
    await next.add({ at: 1_000_000_000_201, ended: true });
    next.close();
    const entries = parseJournal(path, await Deno.readTextFile(path));
    assert.deepEqual(entries.map(({ at }) => at - 1_000_000_000_000), [0, 1, 99, 200, 201]);
  });
});

Deno.test("a line damaged by a power cut is skipped; any other damaged line is refused", async () => {
  const lines = (await journalOf("lb1", [[0, "online"], [5, "idle"], [9, "boot"], [9, "online"]]))
    .map((entry) => JSON.stringify(entry));
  const [start, first, second, ...rest] = lines;
  const torn = [start, first, second?.slice(0, 20), ...rest].join("\n");
  assert.equal(parseJournal("j", torn).length, 4);
  assert.equal(parseJournal("j", `${[start, first].join("\n")}\n\0\0\0\0`).length, 2);
  const broken = [start, first?.slice(9), second].join("\n");
  assert.throws(() => parseJournal("j", broken), /"j" line 2 cannot be read/);
});

Deno.test("shadow report refuses a file that is not a journal, and names it", async () => {
  for (const text of ["", "{}", "hello\n", '{"at":1,"start":{"form":9}}\n', "\0".repeat(9)]) {
    const { code, err } = await cli(["shadow", "report", "lb1.jsonl"], {
      files: { "lb1.jsonl": text },
    });
    assert.equal(code, 2, err);
    assert.match(err, /lb1\.jsonl" is not a pentad shadow journal/);
  }
  const missing = await cli(["shadow", "report", "old"]);
  assert.match(missing.err, /"old" does not exist/);
  assert.ok(missing.err.includes("shadow.journal"));
  const files = { a: JSON.stringify((await journalOf("lb1", [[0, "online"]]))[0]) };
  assert.match((await cli(["shadow", "report", "a", "a"], { files })).err, /two journals .*"lb1"/);
});

Deno.test("shadow refuses a host without another cluster manager", async () => {
  const corosync = "totem {\n  version: 2\n}\n";
  const directory = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(`${directory}/corosync.conf`, corosync);
    const path = `${directory}/corosync.conf`;
    const { code, err } = await cli(["shadow", path], { files: { [path]: corosync } });
    assert.equal(code, 1, err);
    assert.ok(err.includes("shadow.no-manager"), err);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

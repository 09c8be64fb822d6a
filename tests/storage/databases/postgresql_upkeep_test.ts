/** The decisions about PostgreSQL's access rules, WAL archive and environment. */
import assert from "node:assert/strict";
import { restoreRules } from "../../../mod/daemon/databases/postgresql/access_rules.ts";
import {
  ArchiveQueue,
  findInherited,
  nameHistory,
  nameSegment,
} from "../../../mod/daemon/databases/postgresql/archive_queue.ts";
import { parseEnvironment } from "../../../mod/daemon/databases/postgresql/programs.ts";

const OWN = restoreRules("");
const SEGMENT_BYTES = 16 * 1024 ** 2;

function segment(timeline: number, number: number): string {
  return nameSegment(timeline, number * SEGMENT_BYTES, SEGMENT_BYTES);
}

Deno.test("pentad's access rules move only above rules that could match its roles", () => {
  const harmless = ["host shop app all md5", "local all postgres md5\r", "# local all all reject"];
  for (const line of harmless) assert.equal(restoreRules(`${line}\n${OWN}`), `${line}\n${OWN}`);
  const broad = ["local\tall\tall\treject\r", 'host "a b" app, all all trust', "include_dir more"];
  for (const line of broad) assert.equal(restoreRules(`${line}\n${OWN}`), `${OWN}${line}\n`);
});

Deno.test("a narrowed rule for the followers stays, and a widened one for the daemon does not", () => {
  const narrowed = OWN.replace("pentad_replication all", "pentad_replication 10.0.0.0/24");
  assert.equal(restoreRules(narrowed), narrowed);
  assert.equal(restoreRules(narrowed.replace("daemon scram-sha-256", "daemon trust")), narrowed);
});

Deno.test("a new writer inherits only the complete segments of its own history", () => {
  const ended = [
    { epoch: 1, origin: 0, index: 256.5 * SEGMENT_BYTES },
    { epoch: 3, origin: 256.5 * SEGMENT_BYTES, index: 257 * SEGMENT_BYTES },
  ];
  const needed = [segment(1, 255), nameHistory(2), nameHistory(3), segment(3, 256)];
  const others = [
    segment(1, 254),
    segment(1, 256),
    segment(2, 256),
    segment(3, 257),
    nameHistory(4),
  ];
  const data = { ended, segmentBytes: SEGMENT_BYTES };
  assert.deepEqual(findInherited([...others, ...needed], segment(1, 255), data), needed);
});

Deno.test("no outage of the archive makes the queue give up a segment, and duplicates never block it", () => {
  const inherited = [1, 2, 3].map((number) => segment(1, number));
  for (let seed = 0; seed < 4 * 20 * 20; seed++) {
    const [duplicates, from, length] = [seed % 4, (seed >> 2) % 20, Math.floor(seed / 80)];
    const archive = new Set(inherited.slice(0, duplicates));
    const waiting = new Set(inherited);
    const queue = new ArchiveQueue(2);
    let state = { ready: inherited, failing: null as string | null, lastArchived: nameHistory(2) };
    for (let tick = 0; tick < 80; tick++) {
      if (tick % 3 === 0) waiting.add(segment(2, 4 + tick));
      const [file] = [...waiting].sort();
      if (file === undefined) continue;
      const fails = archive.has(file) || (tick >= from && tick < from + length);
      if (!fails && waiting.delete(file)) archive.add(file);
      const lastArchived = fails ? state.lastArchived : file;
      state = { ready: [...waiting], failing: fails ? file : null, lastArchived };
      const { status, files = [] } = queue.step(state) ?? {};
      for (const each of files) waiting[status === "ready" ? "add" : "delete"](each);
    }
    assert.ok(inherited.every((file) => archive.has(file)), `seed ${seed} leaves a gap`);
    assert.ok(queue.isSettled(state) && waiting.size === 0, `seed ${seed} is stuck`);
  }
});

Deno.test("the server gets the variables of Debian's file", () => {
  const text = "# A = 1\r\nB\t= 'it''s # here' # why\r\nC=2\r\nPG_OOM_ADJUST_FILE = ''\n";
  assert.deepEqual(parseEnvironment(text), { B: "it's # here", C: "2", PG_OOM_ADJUST_FILE: "" });
});

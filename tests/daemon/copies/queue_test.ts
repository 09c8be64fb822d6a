/** Which commands the queue gives for what DRBD shows. `tests/lab/drbd/queue_test.ts` has the real one. */
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { type ReplicatedDisk, UNEVENTFUL } from "../../../mod/base/cluster/replicated_disk.ts";
import type { QueueParts } from "../../../mod/daemon/copies/queue/host.ts";
import { DiskQueue } from "../../../mod/daemon/copies/queue/queue.ts";
import { DrbdStates } from "../../../mod/storage/mod.ts";

const GIB = 1024 ** 3;
const ASKED = { comparison: { asked: 1, ended: null, differed: 0 } };
const THIN = { uuid: "", path: null, pool: { name: "pve/data", percent: 0 } };

/** A writer with disks of 10 GiB, each named after its minor number. */
class QueueNode {
  readonly disks = new Map<string, ReplicatedDisk>();
  readonly parts: QueueParts;
  queue: DiskQueue;
  differingKiB = 0;
  trimmedGiB = 0;
  sizeGiB = 10;
  reads = 0;
  readonly #lines = new Map<number, string>();
  readonly #commands: string[] = [];
  #now = 0;

  constructor(self = "a") {
    this.parts = {
      host: {
        must: (_, ...words) => {
          if (words[0] !== "status") this.#commands.push(words.join(" ").replace(/^-- /, ""));
          return Promise.resolve(` out-of-sync:${this.differingKiB}`);
        },
        diskBytes: () => this.sizeGiB * GIB,
        now: () => this.#now,
        memoryBytes: () => 16 * GIB,
        readOverview: () => [...this.#lines.values()].join(""),
        countReads: () => this.reads,
        findMount: () => "/srv",
      },
      records: {
        self,
        states: new DrbdStates(),
        read: (name) => ({ disk: this.disks.get(name) ?? null, version: 1 }),
        change: (name, { disk }) => Promise.resolve(this.disks.set(name, disk).has(name)),
      },
      say: () => {},
      fail: (error) => this.#commands.push(String(error)),
    };
    this.queue = new DiskQueue(this.parts);
  }

  add(minor: number, fields: Partial<ReplicatedDisk> = {}): void {
    const nodes = ["a", "b"];
    const comparison = { asked: 0, ended: Date.now(), differed: 0 };
    const disk = { ...UNEVENTFUL, nodes, current: nodes, minor, port: 1, at: 0, devices: {} };
    this.disks.set(`${minor}`, { ...disk, isNew: false, comparison, ...fields });
    const events = [
      "resource role:Primary",
      "connection connection:Connected",
      "device disk:UpToDate",
    ];
    for (const event of events) this.parts.records.states.take(`exists ${event} name:${minor}`);
    this.show(minor, "Established");
  }

  show(minor: number, state: string, leftGiB = 0, flags = "r-----"): void {
    if (!this.disks.has(`${minor}`)) this.add(minor);
    const kib = leftGiB * 1024 ** 2;
    const read = (10 - this.trimmedGiB) * 1024 ** 2 - kib;
    this.#lines.set(
      minor,
      `${minor}: cs:${state} C ${flags}\n dr:${read} oos:${kib} (${kib}/1)K\n`,
    );
    this.parts.records.states.take(`change peer-device name:${minor} replication:${state}`);
  }

  /** Returns the commands that the queue gives after this time. */
  async look(seconds = 1): Promise<string[]> {
    this.#now += 1000 * seconds;
    this.queue.lookAt([...this.disks.keys()]);
    await setImmediate();
    return this.#commands.splice(0);
  }

  async endSlice(minor: number, seconds = 30): Promise<string[]> {
    for (const state of ["VerifyS", "Established"]) this.show(minor, state);
    return [...await this.look(seconds), ...await this.look()];
  }
}

function after(minor: number, other: number): string {
  return `disk-options ${minor} --resync-after=${other}`;
}

function slice(minor: number, fromGiB: number, toGiB: number): string {
  return `--start=${fromGiB * GIB / 512} --stop=${toGiB * GIB / 512} verify ${minor}`;
}

Deno.test("the first node chains a pair's long copies, beginning with the shortest", async () => {
  for (const self of ["a", "b"]) {
    const node = new QueueNode(self);
    node.add(4, { nodes: [self, "c"] });
    for (const [minor, gib] of [9, 2, 5, 1 / 16, 3].entries()) node.show(minor, "SyncSource", gib);
    assert.deepEqual(await node.look(), self === "a" ? [after(2, 1), after(0, 2)] : []);
  }
});

Deno.test("nothing waits for a head that is paused or stuck, also after a restart", async () => {
  for (
    const [state, flags] of [["PausedSyncS", "r--u--"], ["PausedSyncS", "r-p---"], [
      "SyncSource",
      "r-----",
    ]] as const
  ) {
    const node = new QueueNode();
    node.show(0, "SyncSource", 1);
    node.show(1, "PausedSyncS", 2, "ra----");
    await node.look();
    assert.deepEqual(await node.look(), []);
    assert.equal(node.queue.describe("1")?.waiting, true);

    node.show(0, state, 1, flags);
    if (state !== "SyncSource") node.queue = new DiskQueue(node.parts);
    assert.deepEqual(await node.look(30), [after(1, -1)]);
  }
});

Deno.test("the source of a copy that stands still reconnects, once a minute", async () => {
  for (const state of ["SyncSource", "SyncTarget", "PausedSyncS", "VerifyS"]) {
    const expected = state === "SyncSource" ? ["disconnect 0", "connect 0"] : [];
    const node = new QueueNode();
    for (const leftKiB of [8, 4, 0]) {
      node.show(0, state, leftKiB / 1024 ** 2);
      assert.deepEqual(await node.look(60), [], "a slow copy is left alone");
    }

    for (let minute = 0; minute < 2; minute++) {
      assert.deepEqual(await node.look(59), []);
      assert.deepEqual(await node.look(), expected, state);
    }
  }
});

Deno.test("a fast copy gets buffers, yields to a reader, and returns its options", async () => {
  const node = new QueueNode();
  const commands = [];
  for (let left = 10; left >= 8; left -= 0.25, node.reads++) {
    node.show(0, "SyncSource", left);
    commands.push(...await node.look());
  }
  const progress = { percent: 20, left_ms: 32_000, left_bytes: 8 * GIB, bytes_per_second: GIB / 4 };
  assert.deepEqual(node.queue.describe("0"), { doing: "copying", ...progress });

  node.trimmedGiB = 5;
  node.show(0, "SyncSource", 2.75);
  assert.deepEqual(await node.look(), [], "a trim does not count as speed");

  node.show(0, "Established");
  assert.deepEqual([...commands, ...await node.look(), ...await node.look()], [
    "disk-options 0 --c-min-rate=0 --c-plan-ahead=0 --resync-rate=2560M",
    "--max-buffers=26624 net-options 0",
    "disk-options 0 --c-min-rate=0 --c-plan-ahead=0 --resync-rate=50M",
    "disk-options 0 --c-min-rate=100M --c-plan-ahead=20 --resync-rate=250K",
    "--max-buffers=2048 net-options 0",
  ]);
});

Deno.test("comparisons take turns, make way for a copy, and skip no block", async () => {
  const node = new QueueNode();
  for (const minor of [0, 1]) node.add(minor, ASKED);
  assert.deepEqual(await node.look(), [slice(0, 0, 1)]);
  node.show(2, "SyncSource", 5);
  assert.deepEqual(await node.endSlice(0, 15), []);
  assert.equal(node.queue.describe("0")?.percent, 10);
  node.show(2, "Established");
  assert.deepEqual(await node.look(), [slice(0, 1, 3)]);

  for (const state of ["VerifyS", "Off", "Established"]) node.show(0, state);
  assert.deepEqual(await node.look(), [slice(0, 1, 3)]);
  await node.endSlice(0, 300);
  node.queue = new DiskQueue(node.parts);
  assert.deepEqual(await node.look(), [slice(0, 3, 4)]);

  node.add(0, { comparison: { ...ASKED.comparison, asked: 2 } });
  assert.deepEqual(await node.look(), [slice(0, 0, 1)]);
});

Deno.test("an unverified writer sets the other copy aside after the first slice that differs", async () => {
  const node = new QueueNode();
  node.add(0, { ...ASKED, unverified: ["a"] });
  await node.look();
  node.differingKiB = 4;
  assert.deepEqual(await node.endSlice(0), []);
  assert.deepEqual(node.disks.get("0")?.disputed, ["b"]);
});

Deno.test("differences are repaired after their slice, and counted at the end", async () => {
  const node = new QueueNode();
  node.add(0, { comparison: { ...ASKED.comparison, reached: 8 * GIB } });
  await node.look();
  node.differingKiB = 4;
  assert.deepEqual((await node.endSlice(0)).slice(0, 2), ["disconnect 0", "connect 0"]);
  node.differingKiB = 0;
  await node.endSlice(0);
  assert.equal(node.disks.get("0")?.comparison?.differed, 4096);
});

Deno.test("a comparison makes way for growth, and goes on where it was", async () => {
  const node = new QueueNode();
  node.add(0, ASKED);
  await node.look();
  node.add(0, { ...ASKED, size: 11 * GIB });
  node.show(0, "VerifyS", 9.5);
  assert.deepEqual(await node.look(), ["disconnect 0"]);
  node.show(0, "Off");
  node.add(0, ASKED);
  assert.deepEqual(await node.look(), [slice(0, 0.5, 1.5)]);
});

Deno.test("the new part of a disk is trimmed as soon as that is possible", async () => {
  const node = new QueueNode();
  node.show(0, "SyncSource", 2);
  assert.deepEqual(await node.look(), []);
  node.add(0, { identities: { a: THIN, b: THIN } });
  node.show(0, "SyncSource", 2);
  assert.match((await node.look(10)).join(), new RegExp(`--offset=${8 * GIB} `));
  assert.deepEqual(await node.look(10), []);
});

Deno.test("an unverified writer trims what the disk has gained, but nothing before that", async () => {
  const gained = [
    "--minimum=2M --length=2M /srv",
    `--minimum=1M --offset=${10 * GIB} --length=${8 * GIB} /srv`,
  ];
  // With 3 GiB left, the other copy also lacks writes to the former part.
  const cases = [[12, 2, gained], [12, 3, gained], [10, 3, []]] as const;
  for (const [sizeGiB, leftGiB, expected] of cases) {
    const node = new QueueNode();
    node.add(0, { identities: { a: THIN, b: THIN }, unverified: ["a"] });
    await node.look();
    node.sizeGiB = sizeGiB;
    node.show(0, "SyncSource", leftGiB);
    assert.deepEqual(await node.look(), expected);
  }
});

Deno.test("only a verified writer trims, and only if both copies are thin", async () => {
  const identities = { a: THIN, b: THIN };
  const cases: [Partial<ReplicatedDisk>, number][] = [
    [{ identities }, 4],
    [{ identities: { a: THIN } }, 0],
    [{ identities, unverified: ["a"] }, 0],
  ];
  for (const [fields, count] of cases) {
    const node = new QueueNode();
    node.add(0, fields);
    node.show(0, "SyncSource", 10);
    assert.equal([...await node.look(), ...await node.look()].length, count);
  }

  const node = new QueueNode();
  node.add(0, { identities, comparison: { ...ASKED.comparison, reached: 9 * GIB } });
  await node.look();
  assert.deepEqual(
    await node.endSlice(0),
    [0, 8 * GIB].map((at) => `--minimum=1M --offset=${at} --length=${at + 8 * GIB} /srv`),
  );
});

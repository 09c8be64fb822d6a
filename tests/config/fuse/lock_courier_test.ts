/** How a node's lock commands get into the log, and which locks are released as a result. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { bootId, nodeId } from "../../../mod/base/id.ts";
import { instant } from "../../../mod/base/time.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { type Lead, LockCourier } from "../../../mod/config/fuse/locks/lock_client.ts";
import { LockDeaths } from "../../../mod/config/fuse/locks/dead_node_locks.ts";
import { type LockResult, LockTable } from "../../../mod/config/state/lock_table.ts";
import {
  COMMANDS_MAX,
  type LockCommand,
  type LocksEntry,
  NO_INCARNATION,
} from "../../../mod/config/wire/locks.ts";
import { Tree } from "../../../mod/config/state/tree.ts";
import type { MemberHealth, Operation } from "../../../mod/streams.ts";
import { transactionOf } from "../lone.ts";

const RETRY_MS = 100;

/** Node 1 with its lock table, and what it sent. */
class Desk {
  table = new LockTable();
  readonly sent: LocksEntry[] = [];
  readonly results: LockResult[] = [];
  lead: Lead = { now: instant(0), leader: 2, term: 1, retryMs: RETRY_MS };
  taken = true;
  readonly courier: LockCourier;

  constructor(table = new LockTable()) {
    this.table = table;
    let lives = 0;
    this.courier = new LockCourier({
      ...{ self: 1, table: () => this.table, lead: () => this.lead },
      newIncarnation: () => `${++lives}`.padStart(16, "a"),
      send: (entry) => {
        if (this.taken) this.sent.push(entry);
        return this.taken;
      },
    });
  }

  submit(ino: number, kind: LockCommand["kind"] = "write"): () => boolean {
    const withdraw = this.courier.submit([command(ino, kind)], (outcomes) => {
      this.results.push(...outcomes.map(({ result }) => result));
    });
    this.courier.turn();
    return withdraw;
  }

  apply(entry: LocksEntry): void {
    this.courier.onApplied(entry, this.table.run(entry));
    this.courier.turn();
  }

  last(): LocksEntry {
    return this.sent.at(-1) ?? assert.fail("something is sent");
  }
}

function command(ino: number, kind: LockCommand["kind"] = "write"): LockCommand {
  return { type: "posix", kind, ino, owner: 1n, start: 0n, end: 9n, pid: 0 };
}

Deno.test("LockCourier: one entry is in flight at a time; later commands go into the next one", () => {
  const desk = new Desk();
  desk.submit(1);
  desk.submit(2);
  const withdraw = desk.submit(3);
  desk.submit(4);
  assert.deepEqual(desk.sent.map(({ commands }) => commands.length), [1]);
  assert.ok(withdraw(), "it never was sent");
  desk.apply(desk.last());
  assert.deepEqual(desk.sent.map(({ commands }) => commands.map(({ ino }) => ino)), [[1], [2, 4]]);
  assert.ok(!withdraw());
  desk.apply(desk.last());
  assert.deepEqual(desk.results, ["done", "done", "done"]);
});

Deno.test("LockCourier: entries are bounded, and a submission is never split", () => {
  const desk = new Desk();
  desk.submit(1);
  for (let ino = 2; ino <= COMMANDS_MAX; ino++) desk.submit(ino);
  desk.courier.submit([command(998), command(999)], () => {});
  desk.apply(desk.last());
  assert.equal(desk.last().commands.length, COMMANDS_MAX - 1);
  desk.apply(desk.last());
  assert.deepEqual(desk.last().commands.map(({ ino }) => ino), [998, 999]);
});

Deno.test("LockCourier: an entry is resent with the same number until it is applied", () => {
  const desk = new Desk();
  desk.lead = { ...desk.lead, leader: null };
  desk.submit(1);
  assert.equal(desk.sent.length, 0, "nobody leads");
  desk.taken = false;
  desk.lead = { ...desk.lead, leader: 2 };
  desk.courier.turn();
  desk.taken = true;
  desk.courier.turn();
  desk.courier.turn();
  assert.equal(desk.sent.length, 1);
  assert.equal(desk.courier.deadline(), RETRY_MS);
  desk.lead = { ...desk.lead, now: instant(RETRY_MS) };
  desk.courier.turn();
  desk.lead = { ...desk.lead, leader: 3, term: 2 };
  desk.courier.turn();
  assert.deepEqual(desk.sent.map(({ seq }) => seq), [1, 1, 1]);
  // A command that is in our own log stays there until another node leads.
  desk.lead = { ...desk.lead, leader: 1, term: 3 };
  desk.courier.turn();
  desk.lead = { ...desk.lead, now: instant(99 * RETRY_MS) };
  desk.courier.turn();
  assert.equal(desk.sent.length, 4);
  for (const entry of desk.sent) desk.apply(entry);
  assert.deepEqual(desk.results, ["done"], "applied once");
});

Deno.test("LockCourier: a new incarnation automatically releases the locks of the previous one", () => {
  const former = {
    node: 1,
    incarnation: "b".repeat(16),
    before: NO_INCARNATION,
    seq: 5,
    commands: [command(7)],
  };
  const table = new LockTable();
  table.run(former);
  const desk = new Desk(table);
  desk.courier.turn();
  assert.deepEqual([desk.last().before, desk.last().commands], [former.incarnation, []]);
  desk.apply(desk.last());
  assert.equal(table.count(1), 0);
  assert.deepEqual(desk.table.run({ ...former, seq: 6 }).changed, [], "that one is over");
});

Deno.test("LockCourier: if another incarnation came in between, it succeeds that one", () => {
  const desk = new Desk();
  desk.submit(1);
  const refused = desk.last();
  // The first entry of an earlier run was still on its way.
  const between = {
    node: 1,
    incarnation: "c".repeat(16),
    before: NO_INCARNATION,
    seq: 1,
    commands: [command(1)],
  };
  desk.apply(between);
  desk.apply(refused);
  assert.equal(desk.last().before, between.incarnation);
  desk.apply(desk.last());
  assert.deepEqual(desk.results, ["done"]);
  assert.equal(desk.table.count(1), 1);
});

Deno.test("LockCourier: when declared dead, it reports the loss and continues as a new incarnation", () => {
  const desk = new Desk();
  let lost = 0;
  desk.courier.onLost = () => lost++;
  desk.submit(1);
  const { incarnation } = desk.last();
  desk.apply(desk.last());
  desk.submit(1, "unlock");
  desk.submit(2);
  desk.courier.onApplied(null, desk.table.release(1, incarnation));
  desk.courier.turn();
  assert.equal(lost, 1);
  assert.deepEqual(desk.results, ["done", "done"], "what was to be given back is");
  assert.notEqual(desk.last().incarnation, incarnation);
  assert.deepEqual(desk.last().commands.map(({ ino }) => ino), [2]);
  desk.apply(desk.last());
  assert.deepEqual(desk.results, ["done", "done", "done"]);
});

const TIMING = timingOf("standard");
const PROOF_MS = TIMING.deadMs + TIMING.fenceWaitMs;

function health(over: Partial<MemberHealth>, armed = true): MemberHealth {
  const rest = { load: 0, memory: 0, ioDelay: 0, guardMarginMs: 0, diskLocks: 0, resources: 0 };
  return {
    ...{ node: nodeId(1), state: "down", boot: bootId("0".repeat(16)) },
    ...{ lastHeard: instant(500), silentMs: PROOF_MS, silentUntil: instant(500 + PROOF_MS) },
    vitals: { ...rest, armed },
    ...over,
  };
}

Deno.test("LockCourier: it continues as a new incarnation if a snapshot shows that the first one ended", () => {
  const desk = new Desk();
  const lost: number[] = [];
  desk.courier.onLost = () => lost.push(desk.sent.length);
  desk.submit(1);
  const [first] = desk.sent;
  assert.ok(first);
  const leaders = new LockTable();
  leaders.run(first);
  leaders.release(1, first.incarnation);
  desk.table = new LockTable(leaders.stored());
  desk.courier.onApplied(null, null);
  desk.courier.turn();
  assert.deepEqual(lost, [1]);
  assert.equal(desk.last().before, first.incarnation);
  desk.apply(desk.last());
  assert.deepEqual(desk.results, ["done"]);
  assert.equal(desk.sent.length, 2);
});

Deno.test("LockDeaths: a node is due only if it was armed, is down, and a majority saw it silent long enough", () => {
  const table = new LockTable();
  const incarnation = "d".repeat(16);
  table.run({ node: 1, incarnation, before: NO_INCARNATION, seq: 1, commands: [command(1)] });
  const due = (each: MemberHealth) => {
    const deaths = new LockDeaths();
    deaths.note(each);
    return deaths.due({ table, tree: treeOf({}) }, TIMING, 1);
  };
  assert.deepEqual(due(health({})), [{ node: 1, incarnation }]);
  assert.deepEqual(due(health({ silentMs: PROOF_MS - 1 })), []);
  assert.deepEqual(due(health({ silentMs: -Infinity })), []);
  assert.deepEqual(due(health({}, false)), []);
  assert.deepEqual(due(health({ vitals: null })), []);
  for (const state of ["online", "isolated", "unknown"] as const) {
    assert.deepEqual(due(health({ state })), [], state);
  }
  assert.deepEqual(due(health({ node: nodeId(2) })), [], "it has no locks");
});

function treeOf(files: Readonly<Record<string, string>>): Tree {
  const tree = new Tree([]);
  const operations = Object.entries(files).flatMap(([path, text]): Operation[] => [
    { op: "create", path },
    { op: "write", path, offset: 0, data: encodeText(text) },
  ]);
  const transaction = transactionOf(1, [{ op: "mkdir", path: "ha" }, ...operations]);
  assert.ok(!("code" in tree.apply(transaction, { index: 1, writer: 1 })));
  return tree;
}

Deno.test("LockDeaths: a node is not due if it may have released its watchdog since its last report", () => {
  const table = new LockTable();
  const incarnation = "d".repeat(16);
  table.run({ node: 1, incarnation, before: NO_INCARNATION, seq: 1, commands: [command(1)] });
  const due = (files: Readonly<Record<string, string>>) => {
    const deaths = new LockDeaths();
    deaths.note(health({}));
    return deaths.due({ table, tree: treeOf(files) }, TIMING, 1).length;
  };
  const status = (entry: object) => JSON.stringify({ form: 1, nodes: { 1: entry }, services: {} });
  const guarded = status({ state: "online" });
  const marked = status({ state: "online", unguarded: true });
  const [file, decisions] = ["ha/disarmed", "ha/manager_status"];
  assert.equal(due({ [decisions]: guarded }), 1);
  assert.equal(due({ [file]: "arming\n", [decisions]: guarded }), 1, "it is guarded again");
  assert.equal(due({ [decisions]: status({}) }), 1);
  const open: readonly Readonly<Record<string, string>>[] = [
    { [file]: "disarmed\n", [decisions]: marked },
    { [file]: "disarmed\n", [decisions]: guarded },
    { [file]: "arming\n", [decisions]: marked },
    { [decisions]: marked },
    { [file]: "arming\n" },
    { [file]: "arming\n", [decisions]: JSON.stringify({ nodes: {} }) },
    { [decisions]: "{" },
    { [decisions]: "null" },
  ];
  for (const files of open) assert.equal(due(files), 0, JSON.stringify(files));
});

Deno.test("LockDeaths: a node confirmed dead by an administrator is due once its lease has expired", () => {
  const table = new LockTable();
  const incarnation = "d".repeat(16);
  table.run({ node: 1, incarnation, before: NO_INCARNATION, seq: 1, commands: [command(1)] });
  const due = (confirmed: boolean, over: Partial<MemberHealth> = {}) => {
    const deaths = new LockDeaths();
    deaths.note(health({ silentMs: TIMING.leaseMs + TIMING.slackMs, vitals: null, ...over }));
    const status = JSON.stringify({ form: 1, nodes: { 1: { state: "dead", confirmed } } });
    return deaths.due({ table, tree: treeOf({ "ha/manager_status": status }) }, TIMING, 1).length;
  };
  assert.equal(due(true), 1);
  assert.equal(due(false), 0);
  assert.equal(due(true, { silentMs: TIMING.leaseMs }), 0);
  assert.equal(due(true, { state: "unheard" }), 0, "somebody hears it");
});

Deno.test("LockDeaths: each incarnation is released once per term, and again under a new leader", () => {
  const table = new LockTable();
  const incarnation = "d".repeat(16);
  table.run({ node: 1, incarnation, before: NO_INCARNATION, seq: 1, commands: [command(1)] });
  const deaths = new LockDeaths();
  deaths.note(health({}));
  const [dead] = deaths.due({ table, tree: treeOf({}) }, TIMING, 1);
  assert.ok(dead);
  assert.equal(
    deaths.due({ table, tree: treeOf({}) }, TIMING, 1).length,
    1,
    "it is not in the log yet",
  );
  deaths.proposed(dead, 1);
  assert.equal(deaths.due({ table, tree: treeOf({}) }, TIMING, 1).length, 0);
  assert.equal(deaths.due({ table, tree: treeOf({}) }, TIMING, 2).length, 1);
  table.release(1, incarnation);
  assert.equal(deaths.due({ table, tree: treeOf({}) }, TIMING, 3).length, 0);
});

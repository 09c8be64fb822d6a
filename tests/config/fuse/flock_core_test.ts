/**
 * File locks on complete replicas, despite lost messages, crashes, dead nodes and elections.
 */
import assert from "node:assert/strict";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { bootId, nodeId } from "../../../mod/base/id.ts";
import { reason } from "../../../mod/base/reason.ts";
import { instant } from "../../../mod/base/time.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { CONFIG_LIMITS, type ConfigLimits } from "../../../mod/config/raft/compaction.ts";
import { LockTable } from "../../../mod/config/state/lock_table.ts";
import { type OpenFile, SimProgram } from "../../sim/harness/fuse/program.ts";
import type { Outcome } from "../../sim/harness/fuse/walk.ts";
import type { Node } from "../cluster.ts";
import { CALLER, World } from "./world.ts";

const { deadMs, fenceWaitMs } = timingOf("fast");
const WRITE = { kind: "write", flock: true, wait: true } as const;

/** A cluster with one file, where each program is a separate process. */
class LockWorld extends World {
  #pids = 1;

  constructor(seed = 1, limits: ConfigLimits | null = null) {
    super(3, seed, limits);
    const made = this.wait<null>((done) => this.program(1).writeFile("f", encodeText("0"), done));
    assert.ok(made.ok);
    this.desk.run(200);
  }

  override program(id: number): SimProgram {
    return new SimProgram(this.kernel(id), { ...CALLER, pid: this.#pids++ });
  }

  /** A program on a node requests a lock on the file; it may still be waiting afterwards. */
  lock(id: number): { program: SimProgram; file: OpenFile; outcome: Outcome<null> | null } {
    const program = this.program(id);
    const opened = this.wait<OpenFile>((done) =>
      program.open("f", { read: true, write: true }, done)
    );
    assert.ok(opened.ok);
    const held = { program, file: opened.value, outcome: null as Outcome<null> | null };
    program.lock(opened.value, WRITE, (outcome) => held.outcome = outcome);
    return held;
  }

  follower(not = 0): Node {
    const leader = this.desk.leader()?.id;
    return this.desk.nodes.find(({ id, core }) => id !== leader && id !== not && core !== null) ??
      assert.fail();
  }

  /** All nodes receive the same heartbeat view of a member. */
  silent(id: number, silenceMs: number, armed: boolean): void {
    for (const node of this.desk.nodes) {
      const vitals = {
        ...{ load: 0, memory: 0, ioDelay: 0, armed, guardMarginMs: 0, diskLocks: 0, resources: 0 },
      };
      const health = {
        ...{ node: nodeId(id), state: "down", boot: bootId("0".repeat(16)), vitals } as const,
        ...{ lastHeard: instant(1000), silentUntil: instant(1000 + silenceMs) },
        silentMs: silenceMs === 0 ? -Infinity : silenceMs,
      };
      const fact = { fact: "heartbeat.member", health, because: reason("heartbeat.view") } as const;
      this.desk.feed(node, { kind: "fact", fact });
    }
  }

  locksOf(node: number): readonly number[] {
    return this.desk.nodes.filter(({ core }) => core !== null).map(({ database }) =>
      new LockTable(database.content.locks).count(node)
    );
  }
}

function isDone(outcome: Outcome<null> | null): boolean {
  return outcome !== null && outcome.ok;
}

/** Reads a number under the lock, and writes the next one; reports whether that was committed. */
function increment(program: SimProgram, done: (ok: boolean) => void): void {
  program.open("f", { read: true, write: true }, (opened) => {
    if (!opened.ok) return done(false);
    const file = opened.value;
    program.lock(file, WRITE, (locked) => {
      if (!locked.ok) return program.close(file, () => done(false));
      program.read(file, 0, 100, (read) => {
        if (!read.ok) return program.close(file, () => done(false));
        const next = encodeText(`${1 + Number(decodeText(read.value))}`);
        program.write(file, 0, next, (written) => {
          program.close(file, (closed) => done(written.ok && closed.ok));
        });
      });
    });
  });
}

Deno.test("after acquiring a lock, a reader sees the current content, not the version it started with", () => {
  const world = new LockWorld();
  const text = (program: SimProgram, file: OpenFile, offset: number) => {
    const read = world.wait<Uint8Array>((done) => program.read(file, offset, 4, done));
    assert.ok(read.ok);
    return decodeText(read.value);
  };
  const put = (line: string) => {
    const done = world.wait<null>((then) =>
      world.program(2).writeFile("f", encodeText(line), then)
    );
    assert.ok(done.ok);
    world.desk.run(200);
  };
  put("old1old2old3");
  const program = world.program(1);
  const opened = world.wait<OpenFile>((done) =>
    program.open("f", { read: true, write: true }, done)
  );
  assert.ok(opened.ok);
  assert.equal(text(program, opened.value, 0), "old1");
  put("new1new2new3");
  assert.equal(text(program, opened.value, 4), "old2", "a version is read to its end");
  const locked = world.wait<null>((done) => program.lock(opened.value, WRITE, done));
  assert.ok(locked.ok);
  assert.equal(text(program, opened.value, 8), "new3");
});

for (const seed of [1, 2, 3]) {
  Deno.test(`programs on all nodes increment a counter in one file, and no increment is lost (${seed})`, () => {
    const world = new LockWorld(seed);
    world.desk.loss = 0.1;
    let counted = 0;
    let refused = 0;
    const run = (id: number, left: number): void => {
      if (left === 0) return;
      increment(world.program(id), (ok) => {
        if (ok) counted++;
        else refused++;
        run(id, left - 1);
      });
    };
    for (const id of [1, 2, 3, 1]) run(id, 8);
    world.desk.run(300);
    const leader = world.desk.leader();
    assert.ok(leader);
    const programs = 4 * 8;
    // The node's programs die with it; those on the other nodes continue under another leader.
    world.desk.crash(leader);
    world.desk.run(50);
    world.desk.start(leader);
    world.mount(leader.id);
    world.desk.run(60_000);
    const text = world.wait<Uint8Array>((done) => world.program(1).readFile("f", done));
    assert.ok(text.ok);
    const value = Number(decodeText(text.value));

    assert.ok(counted > 0 && counted + refused <= programs, `${counted}, ${refused}`);
    // Increments with an unknown outcome may have been applied, but nothing else may.
    assert.ok(value >= counted && value <= programs, `${value} of ${counted}, ${refused} refused`);
    for (const id of [1, 2, 3]) assert.ok(world.locksOf(id).every((count) => count === 0));
    const crcs = world.desk.nodes.map(({ core }) => core?.view().stateCrc);
    assert.equal(new Set(crcs).size, 1);
  });
}

Deno.test("a restarted node releases the locks of its previous incarnation", () => {
  const world = new LockWorld();
  const node = world.follower();
  assert.equal((world.lock(node.id), world.desk.run(500), world.locksOf(node.id)[0]), 1);
  const waiting = world.lock(world.follower(node.id).id);
  world.desk.run(500);
  world.desk.crash(node);
  world.desk.run(5000);
  assert.equal(waiting.outcome, null, "it may live, cut off");
  world.desk.start(node);
  world.desk.until(() => waiting.outcome !== null);
  assert.ok(isDone(waiting.outcome));
});

Deno.test("a snapshot carries the locks to a node that was offline", () => {
  const world = new LockWorld(1, {
    ...CONFIG_LIMITS,
    tailBytes: 1,
    tailEntries: 1,
    tailBytesMax: 64,
  });
  const away = world.follower();
  const holder = world.follower(away.id);
  world.desk.crash(away);
  assert.equal((world.lock(holder.id), world.desk.run(500), world.locksOf(holder.id)[0]), 1);
  for (let number = 1; number <= 20; number++) world.desk.propose(holder, number);
  world.desk.run(1000);
  world.desk.start(away);
  world.mount(away.id);
  const waiting = world.lock(away.id);
  world.desk.run(3000);
  assert.ok(away.database.installs > 0);
  assert.equal(waiting.outcome, null);
  assert.deepEqual(world.locksOf(holder.id), [1, 1, 1]);
  world.desk.crash(away);
  world.desk.start(away);
  world.desk.run(1000);
  assert.deepEqual(world.locksOf(holder.id), [1, 1, 1], "and they are on its disk");
});

Deno.test("a dead node's locks are released only once it can no longer write", () => {
  const world = new LockWorld();
  const node = world.follower();
  world.lock(node.id);
  world.desk.run(500);
  const waiting = world.lock(world.follower(node.id).id);
  world.desk.crash(node);
  const proof = deadMs + fenceWaitMs;
  for (const [silenceMs, armed] of [[0, true], [proof - 1, true], [10 * proof, false]] as const) {
    world.silent(node.id, silenceMs, armed);
    world.desk.run(5000);
    assert.equal(waiting.outcome, null, `${silenceMs} ms, armed: ${armed}`);
  }
  world.silent(node.id, proof, true);
  world.desk.until(() => waiting.outcome !== null);
  assert.ok(isDone(waiting.outcome) && world.locksOf(node.id).every((count) => count === 0));
});

Deno.test("a lost mount releases all its locks, even if its programs still have files open", () => {
  const world = new LockWorld();
  const node = world.follower();
  world.lock(node.id);
  world.desk.run(500);
  const waiting = world.lock(world.follower(node.id).id);
  world.desk.run(500);
  assert.equal(waiting.outcome, null);
  world.desk.feed(node, { kind: "fuse", bytes: new Uint8Array(0) });
  world.desk.run(100);
  // The node stopped cleanly, so no node declares it dead or revokes its locks.
  world.desk.crash(node);
  world.desk.until(() => waiting.outcome !== null);
  assert.ok(isDone(waiting.outcome));
});

Deno.test("a removed node loses its locks", () => {
  const world = new LockWorld();
  const node = world.follower();
  world.lock(node.id);
  world.desk.run(500);
  const waiting = world.lock(world.follower(node.id).id);
  world.desk.crash(node);
  world.desk.run(1000);
  assert.equal(waiting.outcome, null);
  const leader = world.desk.leader();
  assert.ok(leader);
  const change = { change: "remove", node: node.id } as const;
  const request = { request: "config.change-spec", tag: "api:1", change } as const;
  world.desk.feed(leader, { kind: "request", request });
  world.desk.until(() => waiting.outcome !== null);
  assert.ok(isDone(waiting.outcome));
});

Deno.test("a leader that is committing its own removal gets no more locks", () => {
  const world = new LockWorld();
  const leader = world.desk.leader();
  assert.ok(leader);
  const change = { change: "remove", node: leader.id } as const;
  const request = { request: "config.change-spec", tag: "api:1", change } as const;
  const program = world.program(leader.id);
  const how = { read: true, write: true };
  const opened = world.wait<OpenFile>((done) => program.open("f", how, done));
  assert.ok(opened.ok);
  world.desk.feed(leader, { kind: "request", request });
  program.lock(opened.value, WRITE, () => {});
  world.desk.run(2000);
  assert.deepEqual(world.locksOf(leader.id), [0, 0, 0], "nobody would ever give it back");
});

Deno.test("a lock released without quorum becomes free when quorum returns", () => {
  const world = new LockWorld();
  const node = world.follower();
  const held = world.lock(node.id);
  world.desk.run(500);
  assert.ok(isDone(held.outcome));
  for (const { id } of world.desk.nodes) world.desk.cut.add(`${id}-${node.id}`);
  for (const { id } of world.desk.nodes) world.desk.cut.add(`${node.id}-${id}`);
  const waiting = world.lock(world.follower(node.id).id);
  assert.ok(world.wait<null>((done) => held.program.close(held.file, done)).ok);
  world.desk.run(3000);
  assert.equal(waiting.outcome, null);
  world.desk.cut.clear();
  world.desk.until(() => waiting.outcome !== null);
  assert.ok(isDone(waiting.outcome));
});

Deno.test("F_GETLK reports a lock that was just granted on another node", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = new LockWorld(seed);
    const [taker, requester] = [world.desk.leader()?.id ?? 0, world.follower().id];
    const opened = world.wait<OpenFile>((done) =>
      world.program(requester).open("f", { read: true, write: true }, done)
    );
    assert.ok(opened.ok);
    const program = world.program(taker);
    const file = world.wait<OpenFile>((done) => program.open("f", { write: true }, done));
    assert.ok(file.ok);
    let found: string | null = null;
    const range = { kind: "write", start: 0n, end: 9n, pid: 1 } as const;
    program.lock(file.value, { ...WRITE, flock: false }, () => {
      const { node, handle } = opened.value;
      const call = { call: "getlk", handle, owner: 99n, range } as const;
      world.kernel(requester).call({ node, caller: CALLER, call }, (result) => {
        found = result.reply === "lock" ? result.range.kind : result.reply;
      });
    });
    world.desk.until(() => found !== null);
    assert.equal(found, "write");
  }
});

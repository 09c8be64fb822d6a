/** A new mount releases the locks of the previous one, but only after that one's writes. */
import assert from "node:assert/strict";
import { encodeText, equalBytes } from "../../../mod/base/codec/bytes.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { UNCOMMITTED_BYTES_MAX } from "../../../mod/config/client/write_queue.ts";
import type { ConfigEffect, ConfigEvent } from "../../../mod/config/mod.ts";
import { OFFSET_MAX } from "../../../mod/config/wire/locks.ts";
import { encodeEntry, type Entry, FILE_BYTES_MAX } from "../../../mod/config/wire/messages.ts";
import { SimKernel } from "../../sim/harness/fuse/kernel.ts";
import { type OpenFile, SimProgram } from "../../sim/harness/fuse/program.ts";
import type { Done } from "../../sim/harness/fuse/walk.ts";
import type { Operation } from "../../../mod/streams.ts";
import { entryOfTerm, Lone, transactionOf } from "../lone.ts";
import { CALLER } from "./world.ts";

const CREATE: Operation = { op: "create", path: "f" };

/** Node 1 with a mount and one program; node 2 leads, and the test controls its log. */
class Follower extends Lone {
  #requests: Uint8Array[] = [];
  #kernel = new SimKernel(() => {});
  program = new SimProgram(this.#kernel, CALLER);
  #length = 0;

  mount(): void {
    this.#kernel.abort();
    this.#kernel = new SimKernel((bytes) => this.#requests.push(bytes));
    this.program = new SimProgram(this.#kernel, CALLER);
    this.#kernel.start();
    this.#serve();
  }

  /** The result of a program's call; null if it does not return immediately. */
  run<T>(begin: (done: Done<T>) => void): T | null {
    let value: T | null = null;
    begin((outcome) => value = outcome.ok ? outcome.value : null);
    this.#serve();
    return value;
  }

  commit(entry: Entry): void {
    const before = { prevIndex: this.#length, prevTerm: Math.min(1, this.#length) };
    this.#length++;
    const entries = [entryOfTerm(1, entry)];
    this.hear(2, { kind: "append", term: 1, ...before, entries, commit: this.#length, round: 0 });
    this.#serve();
  }

  /** How often the node sent lock commands to the leader. */
  get asks(): number {
    return this.sent.filter(({ message }) => message.kind === "locks").length;
  }

  override step(event: ConfigEvent): ConfigEffect[] {
    const effects = super.step(event);
    for (const effect of effects) {
      if (effect.kind === "fuse-reply") this.#kernel.write(effect.bytes);
    }
    return effects;
  }

  #serve(): void {
    for (let bytes = this.#requests.shift(); bytes; bytes = this.#requests.shift()) {
      this.step({ kind: "fuse", bytes });
    }
  }
}

/** A follower whose program wrote under a lock, and whose write is still unanswered. */
function writing(): Follower {
  const node = new Follower();
  node.commit({ kind: "transaction", writer: 2, transaction: transactionOf(1, [CREATE]) });
  node.mount();
  const how = { read: true, write: true };
  const file = node.run<OpenFile>((done) => node.program.open("f", how, done)) ?? assert.fail();
  const lock = { kind: "write", flock: true, wait: true } as const;
  node.run<null>((done) => node.program.lock(file, lock, done));
  node.commit(node.last(2, "locks") ?? assert.fail("the lock is asked for"));
  node.run<number>((done) => node.program.write(file, 0, encodeText("mine"), done));
  node.run<null>((done) => node.program.close(file, done));
  return node;
}

Deno.test("a new mount releases the old mount's locks once the outcome of its writes is known", () => {
  const node = writing();
  const write = node.last(2, "forward")?.ask;
  assert.ok(write?.kind === "propose");
  const before = node.asks;
  node.mount();
  node.passBeat();
  assert.equal(node.asks, before, "it may be sent again, and would come behind another's write");
  const { transaction } = write;
  node.commit({ kind: "transaction", writer: 1, transaction: transaction as never });
  const { id } = node.last(2, "forward") ?? assert.fail();
  node.hear(2, { kind: "forward-reply", id, answer: { kind: "done", index: 3, crc32: 0 } });
  assert.equal(node.asks, before + 1);
});

Deno.test("a new mount also waits for writes that the old one sent only as it shut down", () => {
  const node = new Follower();
  node.commit({ kind: "transaction", writer: 2, transaction: transactionOf(1, [CREATE]) });
  node.mount();
  const open = (truncate: boolean) =>
    node.run<OpenFile>((done) => node.program.open("f", { write: true, truncate }, done)) ??
      assert.fail();
  const [emptied, written] = [open(true), open(false)];
  const lock = { kind: "write", flock: true, wait: true } as const;
  node.run<null>((done) => node.program.lock(emptied, lock, done));
  node.commit(node.last(2, "locks") ?? assert.fail("the lock is asked for"));
  node.run<number>((done) => node.program.write(written, 0, encodeText("text"), done));
  while (node.core.view().leader !== null) node.passBeat();
  // No leader accepts the first write, and the second one waits for its turn.
  for (const file of [written, emptied]) node.run<null>((done) => node.program.close(file, done));
  const before = node.asks;
  node.mount();
  const term = node.core.view().term + 1;
  const rest = { prevIndex: 2, prevTerm: 1, entries: [], commit: 2, round: 0 };
  node.hear(2, { kind: "append", term, ...rest });
  node.passBeat();
  assert.equal(node.last(2, "forward")?.ask.kind, "propose");
  assert.equal(node.asks, before, "it may be sent again, and would come behind another's write");
});

Deno.test("a stopping node releases all locks even if the outcome of a write is unknown", () => {
  const node = writing();
  const before = node.asks;
  node.request({ request: "ha.shutdown", tag: "stop", how: "stop" });
  node.step({ kind: "fuse", bytes: new Uint8Array(0) });
  assert.equal(node.asks, before + 1, "it is gone in a moment, and nobody takes it for dead");
  const { length } = node.sent;
  node.pass(1000);
  const again = node.sent.slice(length).filter(({ message }) => message.kind === "forward");
  assert.deepEqual(again, [], "nothing comes behind that");
});

/** A leader whose log has no room for the last write of node 3. */
function crowded(): Lone {
  const lone = new Lone();
  lone.lead(2);
  const size = FILE_BYTES_MAX;
  const many = UNCOMMITTED_BYTES_MAX / size;
  for (let at = 1; at <= many + 1; at++) {
    const operations = [
      { op: "create", path: `f${at}` },
      { op: "write", path: `f${at}`, offset: 0, data: new Uint8Array(size) },
    ] as const;
    const ask = { kind: "propose", transaction: transactionOf(at, operations) } as never;
    lone.hear(3, { kind: "forward", id: at, ask });
  }
  return lone;
}

function commitAll(lone: Lone): void {
  while (lone.core.view().committed < lone.core.view().lastIndex) {
    lone.acknowledge(2, lone.core.view().lastIndex);
  }
}

const LIFE = { node: nodeId(3), incarnation: "a".repeat(16), before: "0".repeat(16), seq: 1 };

Deno.test("a leader appends a node's lock commands after that node's earlier writes", () => {
  const lone = crowded();
  const full = lone.core.view().lastIndex;
  const message = { kind: "locks", ...LIFE, commands: [] } as const;
  lone.hear(3, message);
  assert.equal(lone.core.view().lastIndex, full, "a write waits for room");
  commitAll(lone);
  const last = lone.database.content.entries.at(-1);
  assert.ok(last && equalBytes(last.body, encodeEntry(message)));
});

Deno.test("a node that is removed while its lock commands wait for log space gets no lock", () => {
  const lone = crowded();
  const range = { start: 0n, end: OFFSET_MAX } as const;
  const lock = { ino: 1, type: "flock", owner: 1n, kind: "write", pid: 1, ...range } as const;
  lone.hear(3, { kind: "locks", ...LIFE, commands: [lock] });
  lone.request({
    request: "config.change-spec",
    tag: "x",
    change: { change: "remove", node: nodeId(3) },
  });
  commitAll(lone);
  assert.ok(lone.outcomes.get("x")?.ok);
  assert.deepEqual(lone.database.content.locks, [], "nobody would ever give it back");
});

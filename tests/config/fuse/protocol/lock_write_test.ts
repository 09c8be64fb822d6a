/**
 * Programs write only what they have locked, and share descriptors with their children. Meanwhile
 * there are signals, refusals, lost leaders and snapshots, and duplicate messages arrive late. Each
 * write goes into the log while its program holds the lock, or never; and a program that was
 * granted a lock holds it.
 */
import assert from "node:assert/strict";
import { Prng } from "../../../../mod/base/prng.ts";
import { OFFSET_MAX } from "../../../../mod/config/wire/locks.ts";
import type { FuseCall } from "../../../../mod/config/fuse/protocol/requests.ts";
import type { Outcome } from "../../../../mod/streams.ts";
import { Bench, type Seat, word } from "../bench.ts";
import { runsOf } from "../../../support/runs.ts";
import { type Fd, System, WRITE } from "../system.ts";

const SEEDS = runsOf(2500);
const STEPS = 200;
const REFUSALS = ["config.unknown-outcome", "api.busy", "config.no-quorum"] as const;

interface Asked {
  readonly unique: number;
  readonly what: string;
  readonly told: (answer: string) => void;
}

/**
 * A program and its children: one open file and one owner; the next program gets the same number.
 */
class Program {
  readonly seat: Seat;
  readonly name: string;
  readonly flock: boolean;
  readonly owner: bigint;
  fd: Fd | null = null;
  /** The lock was granted, and the program has not begun to release it. */
  has = false;
  /** Its FLUSH is still unanswered. */
  closing = false;
  asked: Asked[] = [];

  constructor(seat: Seat, at: number, flock: boolean) {
    this.seat = seat;
    this.flock = flock;
    this.owner = BigInt(10 + (at >> 1));
    this.name = String.fromCharCode(65 + at);
  }

  look(): void {
    const open = this.asked;
    this.asked = [];
    for (const each of open) {
      const answer = this.seat.answers.get(each.unique);
      if (answer === undefined) this.asked.push(each);
      else each.told(word(answer));
    }
  }

  ask(call: object, told: (answer: string) => void = () => {}): void {
    assert.ok(this.fd);
    const { node, handle } = this.fd;
    const what = (call as FuseCall).call;
    const unique = this.seat.ask(node, { handle, ...call } as FuseCall);
    this.asked.push({ unique, what, told });
    this.look();
  }

  open(): void {
    if (this.fd !== null || this.closing) return;
    const fd = new System(this.seat).open("f", WRITE);
    if (typeof fd !== "string") this.fd = fd;
  }

  lock(wait: boolean): void {
    if (this.fd === null || this.closing) return;
    const { owner, flock } = this;
    const range = { kind: "write", start: 0n, end: OFFSET_MAX, pid: 7 };
    this.ask({ call: "setlk", owner, flock, wait, range }, (answer) => {
      if (answer === "ok") this.has = true;
    });
  }

  get #locks(): boolean {
    return this.asked.some(({ what }) => what === "setlk");
  }

  unlock(): void {
    if (this.fd === null || this.closing || this.#locks) return;
    this.has = false;
    const { owner, flock } = this;
    const range = { kind: "unlock", start: 0n, end: OFFSET_MAX, pid: 7 };
    this.ask({ call: "setlk", owner, flock, wait: false, range });
  }

  write(): void {
    if (!this.has || this.closing) return;
    this.ask({ call: "write", offset: 0, data: new TextEncoder().encode(this.name) });
  }

  sync(): void {
    if (this.fd !== null && !this.closing) this.ask({ call: "fsync" });
  }

  /** A child closes its copy of the descriptor. */
  part(): void {
    if (this.fd !== null && !this.closing) this.ask({ call: "flush", owner: 3n });
  }

  close(): void {
    if (this.fd === null || this.closing || this.asked.length > 0) return;
    this.closing = true;
    const { flock, owner } = this;
    if (!flock) this.has = false;
    this.ask({ call: "flush", owner: flock ? 1n : owner }, () => {
      this.has = false;
      this.ask({ call: "release", flockOwner: flock ? owner : null });
      this.fd = null;
      this.closing = false;
    });
  }

  interrupt(at: number): void {
    const target = this.asked[Math.floor(at * this.asked.length)]?.unique;
    if (target === undefined) return;
    this.seat.ask(0, { call: "interrupt", target });
  }
}

class Play {
  readonly bench = new Bench(2);
  readonly prng: Prng;
  readonly flock: boolean;
  readonly programs: readonly Program[];
  readonly #ino: number;
  #late = false;
  #answers: { readonly tag: string; readonly outcome: Outcome }[] = [];

  constructor(seed: number) {
    this.prng = new Prng(seed);
    this.flock = this.prng.chance(0.5);
    this.bench.elsewhere({ op: "create", path: "f" });
    this.#ino = new System(this.bench.first).node("f");
    this.bench.auto = false;
    this.programs = [0, 1, 2, 3].map((at) =>
      new Program(this.bench.seat(1 + at % 2), at, this.flock)
    );
  }

  #pick<T>(all: readonly T[]): T {
    return all[Math.floor(this.prng.fraction() * all.length)] ?? assert.fail();
  }

  step(): void {
    const { bench, prng } = this;
    const program = this.#pick(this.programs);
    this.#pick([
      () => program.open(),
      () => program.lock(prng.chance(0.7)),
      () => program.lock(prng.chance(0.7)),
      () => program.write(),
      () => program.write(),
      () => program.sync(),
      () => program.part(),
      () => program.unlock(),
      () => program.close(),
      () => program.interrupt(prng.fraction()),
      () => program.interrupt(prng.fraction()),
      () => bench.pass(5000),
      () => this.#delay(),
      () => bench.pass(this.#pick([100, 1000, 5000])),
      () => bench.reachable = !bench.reachable,
      () => this.#delay(),
      () => bench.waiting[0]?.from && bench.refuse(this.#pick(REFUSALS)),
      () => this.#late = true,
      () => this.catchUp(),
      () => prng.chance(0.1) && this.#freeze(),
      ...Array.from({ length: 6 }, () => () => this.commit()),
    ])();
    this.check();
  }

  #freeze(): void {
    const seat = this.#pick(this.bench.seats);
    seat.setFrozen(seat.frozen === null);
  }

  /** The oldest proposal was lost, and is sent again after the others. */
  #delay(): void {
    const first = this.bench.waiting.shift();
    if (first !== undefined) this.bench.waiting.push(first);
  }

  check(): void {
    for (const each of this.programs) {
      each.look();
      if (each.has) assert.ok(this.#isHolder(each), `${each.name} has no lock`);
    }
  }

  #isHolder({ seat, owner, flock }: Program): boolean {
    const type = flock ? "flock" : "posix";
    const { locks } = this.bench.first.replica;
    return locks.held(this.#ino, { node: seat.id, type, owner }).length > 0;
  }

  commit(): void {
    const { bench } = this;
    const [next] = bench.waiting;
    if (next === undefined) return;
    const before = bench.first.replica.tree.find("f")?.version;
    const seat = next.from;
    if (!this.#late) bench.commit();
    else {
      bench.commit([bench.first]);
      if (seat === bench.seat(2)) {
        const refused = bench.first.replica.outcomeOf(next.transaction.request) ?? null;
        const done: Outcome = { ok: true, index: bench.index, crc32: 0 };
        const outcome = refused === null ? done : { ok: false as const, problem: refused };
        this.#answers.push({ tag: next.tag, outcome });
      }
    }
    if (bench.first.replica.tree.find("f")?.version === before) return;
    const text = bench.first.text("f");
    const writer = this.programs.find(({ name }) => name === text);
    if (writer !== undefined) assert.ok(this.#isHolder(writer), `${text} wrote without its lock`);
  }

  catchUp(): void {
    if (!this.#late) return;
    this.#late = false;
    this.bench.seat(2).catchUp(this.bench.first, this.#answers.splice(0));
  }

  end(): void {
    const { bench } = this;
    this.catchUp();
    bench.reachable = true;
    for (const seat of bench.seats) if (seat.frozen !== null) seat.setFrozen(false);
    for (let round = 0; round < 40; round++) {
      while (bench.waiting.length > 0) this.commit();
      bench.pass(1000);
      this.check();
      for (const each of this.programs) {
        if (round % 4 === 1) each.interrupt(0);
        each.close();
      }
    }
    for (const each of this.programs) assert.deepEqual([each.asked, each.fd], [[], null]);
    const { locks } = bench.first.replica;
    assert.deepEqual([locks.count(1), locks.count(2)], [0, 0], "locks that are left");
  }
}

Deno.test("a write made under a lock is committed only while the lock is held, in any interleaving", () => {
  for (let seed = 0; seed < SEEDS; seed++) {
    const play = new Play(seed);
    try {
      for (let step = 0; step < STEPS; step++) play.step();
      play.end();
    } catch (error) {
      throw new Error(`Seed ${seed}: ${String(error)}`, { cause: error });
    }
  }
});

/**
 * Random programs on two nodes lock one file, are interrupted, write and close, and are followed by
 * others whose owners have the same numbers. In the end, each program has exactly the locks that it
 * was granted.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { OFFSET_MAX } from "../../../../mod/config/wire/locks.ts";
import type { FuseCall } from "../../../../mod/config/fuse/protocol/requests.ts";
import type { Outcome } from "../../../../mod/streams.ts";
import { Bench, type Seat, word } from "../bench.ts";
import { CUT, type Fd, System, WRITE } from "../system.ts";

type Kind = "read" | "write" | "unlock";

type Act =
  | { readonly step: "open"; readonly who: number; readonly cut: boolean }
  | { readonly step: "lock"; readonly who: number; readonly kind: Kind; readonly wait: boolean }
  | { readonly step: "write" | "close" | "interrupt"; readonly who: number };
/** `late`: the second node gets no more entries from the log until it gets the whole tree. */
type Event = "commit" | "pass" | "late" | "tree";
type Step = Act | { readonly step: Event; readonly who: null };

const WHO = fc.nat(3);
const STEP: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ step: fc.constant("open" as const), who: WHO, cut: fc.boolean() }),
  fc.record({
    ...{ step: fc.constant("lock" as const), who: WHO, wait: fc.boolean() },
    kind: fc.constantFrom("read" as const, "write" as const, "unlock" as const),
  }),
  fc.record({ step: fc.constantFrom("write", "close", "interrupt"), who: WHO }),
  fc.record({
    step: fc.constantFrom("commit", "commit", "commit", "commit", "pass", "late", "tree"),
    who: fc.constant(null),
  }),
);

/** A program that does one thing at a time; when it starts again, its owner has the same number. */
class Program {
  readonly seat: Seat;
  readonly owner: bigint;
  readonly flock: boolean;
  fd: Fd | null = null;
  /** The lock that it was granted; null if a signal or an error makes that uncertain. */
  has: Kind | null = "unlock";
  #asked: { readonly unique: number; readonly kind: Kind | null } | null = null;

  constructor(seat: Seat, owner: bigint, flock: boolean) {
    this.seat = seat;
    this.owner = owner;
    this.flock = flock;
  }

  /** Reads the answer to its last request; true while there is none. */
  waits(): boolean {
    const answer = this.#asked && this.seat.answers.get(this.#asked.unique);
    if (this.#asked === null) return false;
    if (answer === undefined || answer === null) return true;
    const { kind } = this.#asked;
    this.#asked = null;
    if (kind === null) {
      this.#release();
      return false;
    }
    if (word(answer) === "ok") this.has = kind;
    // Converting a flock may lose it; a fcntl(2) lock stays unchanged.
    else if (this.flock && this.has !== "unlock") this.has = null;
    return false;
  }

  do(step: Act): void {
    if (step.step === "interrupt") {
      if (this.#asked === null) return;
      this.seat.ask(0, { call: "interrupt", target: this.#asked.unique });
      return;
    }
    if (this.waits()) return;
    const system = new System(this.seat);
    if (step.step === "open") {
      this.fd ??= system.opened("f", step.cut ? CUT : WRITE);
      return;
    }
    if (this.fd === null) return;
    const { node, handle } = this.fd;
    const { owner, flock } = this;
    if (step.step === "write") {
      system.write(this.fd, "x");
    } else if (step.step === "lock") {
      const { kind, wait } = step;
      const range = { kind, start: 0n, end: OFFSET_MAX, pid: 7 };
      this.#ask(node, { call: "setlk", handle, owner, flock, wait, range }, kind);
    } else {
      this.#ask(node, { call: "flush", handle, owner: flock ? 1n : owner }, null);
    }
  }

  /** The kernel sends RELEASE once its FLUSH is answered, whatever the answer is. */
  #release(): void {
    const { fd, owner, flock } = this;
    assert.ok(fd);
    const { node, handle } = fd;
    this.seat.ask(node, { call: "release", handle, flockOwner: flock ? owner : null });
    this.has = "unlock";
    this.fd = null;
  }

  #ask(node: number, call: FuseCall, kind: Kind | null): void {
    this.#asked = { unique: this.seat.ask(node, call), kind };
  }
}

/** Two nodes; the second may fall behind. */
class Cluster {
  readonly bench = new Bench(2);
  #isLate = false;
  /** The leader's answers to the node that has fallen behind. */
  #answers: { readonly tag: string; readonly outcome: Outcome }[] = [];

  constructor() {
    this.bench.elsewhere({ op: "create", path: "f" });
    this.bench.auto = false;
  }

  do(event: Event): void {
    if (event === "late") this.#isLate = true;
    else if (event === "tree") this.catchUp();
    else if (event === "pass") this.bench.pass(1500);
    else if (this.bench.waiting.length > 0) this.#commit();
  }

  catchUp(): void {
    if (!this.#isLate) return;
    this.#isLate = false;
    this.bench.seat(2).catchUp(this.bench.first, this.#answers.splice(0));
  }

  #commit(): void {
    const { bench } = this;
    const [next] = bench.waiting;
    if (!this.#isLate || next === undefined) return bench.commit();
    bench.commit([bench.first]);
    if (next.from !== bench.seat(2)) return;
    const refused = bench.first.replica.outcomeOf(next.transaction.request) ?? null;
    const done: Outcome = { ok: true, index: bench.index, crc32: 0 };
    const outcome = refused === null ? done : { ok: false as const, problem: refused };
    this.#answers.push({ tag: next.tag, outcome });
  }
}

for (const flock of [false, true]) {
  const type = flock ? "flock" : "posix";
  Deno.test(`${type} locks: in any interleaving, each program holds exactly the locks it was granted`, async () => {
    await fc.assert(
      fc.property(fc.array(STEP, { maxLength: 60, size: "max" }), (steps) => {
        const cluster = new Cluster();
        const { bench } = cluster;
        const programs = [0, 1, 2, 3].map((at) =>
          new Program(bench.seat(1 + at % 2), BigInt(10 + at), flock)
        );
        for (const { step, who, ...rest } of steps) {
          if (who === null) cluster.do(step);
          else programs[who]?.do({ step, who, ...rest } as Act);
        }
        cluster.catchUp();
        for (const program of programs) program.do({ step: "interrupt", who: 0 });
        // One round for requests that still wait, and one for the closes that follow them.
        for (let round = 0; round < 2; round++) {
          bench.pass(60_000);
          bench.commitAll();
          for (const program of programs) assert.equal(program.waits(), false);
        }
        const ino = new System(bench.first).node("f");
        for (const { has, owner, seat } of programs) {
          const held = bench.first.replica.locks.held(ino, { node: seat.id, type, owner });
          if (has === null) continue;
          assert.deepEqual(held.map(({ kind }) => kind), has === "unlock" ? [] : [has]);
        }
      }),
      { numRuns: 500 },
    );
  });
}

/**
 * Whatever happens to the programs' writes and locks, every lock is free once they have exited.
 */
import assert from "node:assert/strict";
import { Prng } from "../../../../mod/base/prng.ts";
import { OFFSET_MAX } from "../../../../mod/config/wire/locks.ts";
import type { FuseCall } from "../../../../mod/config/fuse/protocol/requests.ts";
import { Bench, type Seat } from "../bench.ts";
import { CUT, type Fd, System, WRITE } from "../system.ts";

const SEEDS = 400;
const STEPS = 60;
const OWNERS = [1n, 2n, 3n];
const REFUSALS = ["config.unknown-outcome", "api.busy", "config.no-quorum"] as const;

/** A program with one open file; several programs may have the same owner. */
class Program {
  readonly seat: Seat;
  readonly fd: Fd;
  readonly owner: bigint;
  readonly flockOwner: bigint;
  readonly #asked: number[] = [];

  constructor(seat: Seat, fd: Fd, { owner, flockOwner }: { owner: bigint; flockOwner: bigint }) {
    this.seat = seat;
    this.fd = fd;
    this.owner = owner;
    this.flockOwner = flockOwner;
  }

  /** Requests that are still waiting. */
  get open(): readonly number[] {
    return this.#asked.filter((unique) => !this.seat.answers.has(unique));
  }

  ask(call: object): void {
    const { node, handle } = this.fd;
    this.#asked.push(this.seat.ask(node, { handle, ...call } as FuseCall));
  }

  lock(kind: "read" | "write" | "unlock", flock: boolean, wait: boolean): void {
    const owner = flock ? this.flockOwner : this.owner;
    const range = { kind, start: 0n, end: OFFSET_MAX, pid: 7 };
    this.ask({ call: "setlk", owner, flock, wait, range });
  }

  interrupt(target: number | undefined): void {
    if (target !== undefined) this.seat.ask(0, { call: "interrupt", target });
  }
}

/** Two nodes and their programs, generated from a seed. */
class Play {
  readonly #bench = new Bench(2);
  readonly #prng: Prng;
  readonly #programs: Program[] = [];

  constructor(seed: number) {
    this.#prng = new Prng(seed);
    for (const path of ["f", "g"]) this.#bench.elsewhere({ op: "create", path });
    this.#bench.auto = false;
    for (let count = 0; count < 5; count++) this.#begin(BigInt(100 + count));
  }

  #pick<const T>(all: readonly [T, ...T[]]): T {
    return all[Math.floor(this.#prng.fraction() * all.length)] ?? all[0];
  }

  #begin(flockOwner: bigint): void {
    const seat = this.#bench.seat(this.#pick([1, 2]));
    const fd = new System(seat).opened(this.#pick(["f", "g"]), this.#pick([WRITE, CUT]));
    const owner = this.#pick([1n, 2n, 3n]);
    this.#programs.push(new Program(seat, fd, { owner, flockOwner }));
  }

  step(): void {
    const bench = this.#bench;
    const [first, ...others] = this.#programs;
    assert.ok(first);
    const program = this.#pick([first, ...others]);
    const { owner } = program;
    const kind = this.#pick(["read", "write", "write", "unlock"]);
    const data = new Uint8Array([65]);
    this.#pick([
      () => program.lock(kind, this.#prng.chance(0.5), this.#prng.chance(0.5)),
      () => program.ask({ call: "write", offset: 0, data }),
      () => program.ask({ call: "flush", owner }),
      () => program.ask({ call: "fsync" }),
      () => program.interrupt(program.open[0]),
      () => bench.pass(this.#pick([100, 1000, 5000])),
      () => bench.reachable = !bench.reachable,
      () => bench.waiting[0]?.from && bench.refuse(this.#pick(REFUSALS)),
      () => bench.reachable && bench.waiting.length > 0 && bench.commit(),
    ])();
  }

  #settle(): void {
    for (let round = 0; round < 20; round++) {
      this.#bench.commitAll();
      this.#bench.pass(1000);
    }
  }

  /**
   * Kills all programs: a signal interrupts what they wait for, and then their files are closed.
   */
  end(): void {
    this.#bench.reachable = true;
    for (const each of this.#programs) for (const unique of each.open) each.interrupt(unique);
    this.#settle();
    for (const each of this.#programs) each.ask({ call: "flush", owner: each.owner });
    this.#settle();
    for (const each of this.#programs) {
      assert.deepEqual(each.open, [], "nobody hangs");
      each.ask({ call: "release", flockOwner: each.flockOwner });
    }
    this.#settle();
    const { locks } = this.#bench.first.replica;
    assert.deepEqual([locks.count(1), locks.count(2)], [0, 0], "locks that are left");
  }

  /** Checks that all locks are free, also for new programs whose owners have the same numbers. */
  assertFree(): void {
    for (const seat of this.#bench.seats) {
      for (const path of ["f", "g"]) {
        const fd = new System(seat).opened(path, WRITE);
        for (const owner of OWNERS) {
          const next = new Program(seat, fd, { owner, flockOwner: 0n });
          next.lock("write", false, true);
          this.#settle();
          assert.deepEqual(next.open, [], `owner ${owner} waits for "${path}"`);
          next.lock("unlock", false, false);
          this.#settle();
        }
      }
    }
  }
}

Deno.test("all locks are free after the programs exit, whatever they did and whatever the outcome", () => {
  for (let seed = 0; seed < SEEDS; seed++) {
    try {
      const play = new Play(seed);
      for (let step = 0; step < STEPS; step++) play.step();
      play.end();
      play.assertFree();
    } catch (error) {
      throw new Error(`Seed ${seed}: ${String(error)}`, { cause: error });
    }
  }
});

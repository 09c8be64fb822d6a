/** When a node verifies its database. */
import assert from "node:assert/strict";
import { after, instant } from "../../../mod/base/time.ts";
import type { Raft } from "../../../mod/config/raft/state.ts";
import { Replica } from "../../../mod/config/state/state_machine.ts";
import {
  Verification,
  VERIFY_FIRST_MS,
  VERIFY_PATIENCE_MS,
} from "../../../mod/config/raft/verification.ts";

const EMPTY = { rows: [], requests: [], locks: [], applied: { index: 0, term: 0, stateCrc: 0 } };

/** A node that gets a turn ten times a second while many entries arrive. */
class Rush {
  readonly #raft = { now: instant(0), log: { last: 0 }, effects: [] as unknown[], doubt: null };
  readonly #verification: Verification;

  constructor() {
    const replica = new Replica(
      { ...EMPTY } as unknown as ConstructorParameters<typeof Replica>[0],
    );
    this.#verification = new Verification(this.#raft as unknown as Raft, replica);
  }

  /** Returns whether the node started a verification meanwhile. */
  pass(ms: number, entriesASecond: number): boolean {
    const before = this.#raft.effects.length;
    for (let passed = 0; passed < ms; passed += 100) {
      this.#raft.now = after(this.#raft.now, 100);
      this.#raft.log.last += entriesASecond / 10;
      this.#verification.tend();
    }
    return this.#raft.effects.length > before;
  }

  ask(): void {
    this.#verification.onRequest("t");
  }
}

Deno.test("verification waits for a burst of writes to end, but not for a few writes", () => {
  assert.ok(new Rush().pass(VERIFY_FIRST_MS, 100));
  const rush = new Rush();
  assert.ok(!rush.pass(2 * VERIFY_FIRST_MS, 1000));
  assert.ok(rush.pass(3000, 100));
});

Deno.test("a requested verification starts immediately, and no burst postpones one forever", () => {
  const asked = new Rush();
  assert.ok(!asked.pass(5000, 1000));
  asked.ask();
  assert.ok(asked.pass(100, 1000));
  const endless = new Rush();
  assert.ok(!endless.pass(VERIFY_FIRST_MS + VERIFY_PATIENCE_MS - 1000, 1000));
  assert.ok(endless.pass(2000, 1000));
});

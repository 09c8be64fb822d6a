import assert from "node:assert/strict";
import { Ledger } from "../ledger.ts";
import type { Side } from "../side.ts";

Deno.test("a return and its undo exchange the rows, and forget those of uncertain times", () => {
  const ledger = new Ledger({} as Side);
  const write = () => ledger.acknowledged[ledger.acknowledged.push(ledger.next++) - 1];
  const passMoment = () => {
    const end = ledger.beginMoment();
    write();
    return end();
  };

  const first = write();
  const snapshot = passMoment();
  const second = write();
  const restore = passMoment();
  const third = write();
  ledger.returnTo(snapshot, restore);
  assert.deepEqual([ledger.acknowledged, ledger.revoked], [[first, third], [second]]);

  ledger.returnTo(restore, passMoment());
  assert.deepEqual([ledger.acknowledged, ledger.revoked], [restore.present, [third]]);
  assert.ok(second !== undefined && ledger.acknowledged.includes(second));
});

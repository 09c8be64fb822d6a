/** When the keeper kills: at the end of the lease, and again while any process remains. */
import assert from "node:assert/strict";
import { instant } from "../../../mod/base/time.ts";
import { KeeperDuty } from "../../../mod/host/linux/keeper/deadlines.ts";

Deno.test("an incomplete kill is retried with increasing delays of up to a second", () => {
  const duty = new KeeperDuty();
  duty.lease(instant(1000), instant(0));
  assert.equal(duty.due(instant(999)), null);
  assert.equal(duty.due(instant(1000)), "kill");
  let now = 1000;
  for (const pause of [50, 100, 200, 400, 800, 1000, 1000]) {
    duty.failed(instant(now));
    // Another request during the pause does not bring the next attempt forward.
    duty.want();
    assert.equal(duty.due(instant(now + pause - 1)), null, `${pause} ms`);
    now += pause;
    assert.equal(duty.due(instant(now)), "kill", `${pause} ms`);
  }
  assert.ok(!duty.held(instant(now)), "nothing starts meanwhile");
});

Deno.test("after a complete kill, the next one is due immediately", () => {
  const duty = new KeeperDuty();
  duty.lease(instant(1000), instant(0));
  duty.want();
  duty.failed(instant(10));
  duty.killed(duty.begin(instant(10)));
  assert.equal(duty.due(instant(11)), null);
  assert.ok(duty.held(instant(11)));
  duty.want();
  assert.equal(duty.due(instant(11)), "kill");
});

Deno.test("a renewal that was sent in time counts until the kill has begun", () => {
  const duty = new KeeperDuty();
  duty.lease(instant(1000), instant(0));
  assert.equal(duty.due(instant(1100)), "kill");
  duty.started(instant(1100));
  duty.lease(instant(5000), instant(900));
  assert.equal(duty.due(instant(1100)), null);
  assert.ok(duty.held(instant(1100)));
  // One that was sent too late does not.
  duty.lease(instant(9000), instant(5000));
  assert.equal(duty.due(instant(5100)), "kill");
  duty.killed(duty.begin(instant(5100)));
  assert.ok(duty.held(instant(5100)));
  const begun = duty.begin(instant(9000));
  duty.lease(instant(20_000), instant(8900));
  assert.equal(duty.due(instant(9100)), "kill", "it has begun");
  duty.killed(begun);
  assert.equal(duty.due(instant(9100)), null);
  assert.ok(duty.held(instant(9100)));
});

Deno.test("a process started after the kill at lease expiry is killed as well", () => {
  const duty = new KeeperDuty();
  duty.started(instant(0));
  assert.equal(duty.due(instant(0)), "kill", "there was no lease");
  duty.killed(duty.begin(instant(0)));
  duty.lease(instant(1000), instant(0));
  duty.killed(duty.begin(instant(1000)));
  assert.equal(duty.due(instant(1100)), null);
  duty.started(instant(1100));
  assert.equal(duty.due(instant(1100)), "kill");
});

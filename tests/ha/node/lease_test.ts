/** The lease, and the watchdog that depends on it. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { bootId, nodeId } from "../../../mod/base/id.ts";
import { instant, NEVER } from "../../../mod/base/time.ts";
import { Arming } from "../../../mod/ha/node/watchdog.ts";
import { WatchdogDriver } from "../../../mod/ha/node/watchdog_driver.ts";
import type { HaEvent } from "../../../mod/ha/mod.ts";
import type { Watchdog, WatchdogPort } from "../../../mod/host/ports.ts";
import { HaContext } from "../../../mod/ha/context.ts";
import { Guard } from "../../../mod/ha/node/lease.ts";
import { specOf, TIMING } from "../desk.ts";

const LEASE = 1000;
const at = instant;

Deno.test("Guard: the lease counts from when the proven beat was sent, not from the echo", () => {
  const lease = new Guard();
  assert.equal(lease.prove(at(100), LEASE, at(900)), "began");
  assert.equal(lease.until, 1100);
  assert.equal(lease.prove(at(100), LEASE, at(950)), "none");
  assert.equal(lease.prove(at(300), LEASE, at(1000)), "advanced");
  assert.equal(lease.prove(at(200), LEASE, at(1001)), "none", "an older proof takes nothing back");
  assert.equal(lease.deadline(), 1300);
  assert.equal(lease.check(at(1299)), "none");
  assert.equal(lease.check(at(1300)), "lapsed");
  assert.equal(lease.check(at(1301)), "none", "told once");
  assert.equal(lease.deadline(), NEVER);
});

Deno.test("Guard: a proof whose lease has already expired does not start a tenure", () => {
  const lease = new Guard();
  assert.equal(lease.prove(at(100), LEASE, at(1100)), "none");
  assert.equal(lease.held, false);
});

Deno.test("Guard: a new tenure requires a beat sent after the lapse, and a completed cleanup", () => {
  const lease = new Guard();
  lease.prove(at(100), LEASE, at(100));
  assert.equal(lease.check(at(1100)), "lapsed");
  assert.equal(lease.prove(at(1150), LEASE, at(1200)), "none", "killed resources may be there yet");
  lease.clean();
  assert.equal(lease.prove(at(1099), LEASE, at(1200)), "began", "1150 is known by now");
  assert.equal(lease.tenure, 2);
  lease.lapse(at(1300));
  lease.clean();
  assert.equal(lease.prove(at(1300), LEASE, at(1350)), "none", "sent before the lapse");
  assert.equal(lease.prove(at(1301), LEASE, at(1350)), "began");
});

Deno.test("Guard: a suspended lease is not resumed on a proof that is about to expire", () => {
  const lease = new Guard();
  lease.prove(at(0), 10 * LEASE, at(10));
  lease.suspend();
  lease.limit(LEASE);
  assert.equal(lease.resume(at(976), 400), false);
  assert.equal(lease.check(at(1001)), "none", "the resources keep running");
  lease.prove(at(1000), LEASE, at(1100));
  assert.deepEqual([lease.resume(at(1100), 400), lease.deadline()], [true, 2000]);
});

Deno.test("Guard: a lapse outside a tenure still requires a cleanup", () => {
  const lease = new Guard();
  assert.equal(lease.lapse(at(50)), "none");
  assert.equal(lease.dirty, true);
  assert.equal(lease.prove(at(100), LEASE, at(100)), "none", "the kill is under way");
  lease.clean();
  assert.equal(lease.prove(at(100), LEASE, at(101)), "began");
});

Deno.test("Guard: under any events, it is held only within the lease of a proven beat", async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant("prove" as const), ago: fc.nat(3 * LEASE), ms: fc.nat(800) }),
    fc.record({
      kind: fc.constantFrom("check", "lapse", "clean"),
      ago: fc.nat(0),
      ms: fc.nat(800),
    }),
  );
  await fc.assert(fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
    const lease = new Guard();
    let now = 10_000;
    let newest = -Infinity;
    let lapsedAt = -Infinity;
    for (const { kind, ago, ms } of steps) {
      now += ms;
      if (lease.check(at(now)) === "lapsed") lapsedAt = now;
      if (kind === "prove") {
        newest = Math.max(newest, now - ago);
        lease.prove(at(now - ago), LEASE, at(now));
      } else if (kind === "lapse") {
        lease.lapse(at(now));
        lapsedAt = now;
      } else if (kind === "clean") lease.clean();
      if (!lease.held) continue;
      assert.ok(now < lease.until && lease.until <= newest + LEASE);
      assert.ok(!lease.dirty && newest > lapsedAt);
    }
  }));
});

function arming() {
  const context = new HaContext(nodeId(1), bootId("00000000000000aa"), {
    ...{ spec: specOf(1), now: at(1000) },
  });
  return { context, arming: new Arming(context) };
}

function portWith(parts: Partial<WatchdogPort>): WatchdogPort {
  return {
    open: () => assert.fail(),
    probe: () => assert.fail(),
    mayBeRunning: () => false,
    ...parts,
  };
}

Deno.test("Arming: an idle node counts as armed, but its watchdog runs only while it is needed", () => {
  const { context, arming: it } = arming();
  const state = () => {
    it.pet(true);
    return [context.take().map(({ kind }) => kind).join(), it.report, it.isRunning];
  };
  it.follow(false);
  assert.deepEqual(state(), ["watchdog-probe", "opening", false]);
  it.onOpened("softdog");
  assert.deepEqual([...state(), it.deadline(true)], ["", "armed", false, NEVER]);
  it.follow(true);
  assert.deepEqual(state(), ["watchdog-open", "armed", false]);
  it.onOpened("softdog");
  assert.deepEqual(state(), ["watchdog-pet", "armed", true]);
  it.follow(false);
  assert.deepEqual(state(), ["watchdog-disarm", "armed", false]);
  it.follow(true);
  it.onOpened(null, "another program is using the watchdog");
  assert.deepEqual(state().slice(1), ["none", false]);
});

Deno.test("Arming: the watchdog is petted periodically while the guard is held, never after", () => {
  const { context, arming: it } = arming();
  it.follow(true);
  it.follow(true);
  it.onOpened("softdog");
  it.pet(true);
  it.pet(true);
  const kinds = () => context.take().map(({ kind }) => kind);
  assert.deepEqual(kinds(), ["watchdog-open", "watchdog-pet"]);
  assert.equal(it.deadline(true), 1000 + TIMING.petMs);
  context.now = at(1000 + TIMING.petMs);
  it.pet(false);
  assert.deepEqual(kinds(), [], "the guard has lapsed");
  assert.equal(it.deadline(false), NEVER);
  it.pet(true);
  assert.deepEqual(kinds(), ["watchdog-pet"]);
});

Deno.test("Arming: the watchdog can be disarmed while opening, and reopened immediately", () => {
  const { context, arming: it } = arming();
  it.follow(true);
  it.close();
  it.onOpened("softdog");
  assert.deepEqual([it.armed, it.isMissing, it.report], [false, false, "opening"]);
  it.follow(true);
  it.onOpened("softdog");
  assert.ok(it.armed);
  assert.deepEqual(context.take().map(({ kind }) => kind), [
    ...["watchdog-open", "watchdog-disarm", "watchdog-open"],
  ]);
});

Deno.test("Arming: a watchdog that becomes available later is armed while resources run", () => {
  const { context, arming: it } = arming();
  const kinds = () => context.take().map(({ kind }) => kind);
  it.follow(true);
  it.onOpened(null, "corosync is running");
  context.take();
  it.pet(true);
  const next = it.deadline(true);
  assert.deepEqual([kinds(), it.deadline(false)], [[], NEVER]);
  context.now = next;
  it.pet(false);
  assert.deepEqual(kinds(), [], "the lease has lapsed");
  it.pet(true);
  it.pet(true);
  assert.deepEqual([kinds(), it.report, it.isMissing], [["watchdog-open"], "none", true]);
  it.onOpened("softdog");
  assert.deepEqual([it.armed, it.why], [true, null]);
  context.take();
  it.pet(true);
  assert.deepEqual(kinds(), ["watchdog-pet"]);
});

Deno.test("Arming: a late watchdog that opens after close() is disarmed", () => {
  const { context, arming: it } = arming();
  it.follow(true);
  it.onOpened(null);
  context.now = it.deadline(true);
  it.pet(true);
  context.take();
  it.close();
  it.onOpened("softdog");
  assert.deepEqual([context.take().map(({ kind }) => kind), it.armed], [
    ["watchdog-disarm"],
    false,
  ]);
});

Deno.test("WatchdogDriver: a watchdog that opens after being abandoned is disarmed without a core", () => {
  const waiting: ((watchdog: Watchdog | null) => void)[] = [];
  const events: HaEvent[] = [];
  let disarmed = 0;
  const driver = new WatchdogDriver(
    portWith({ open: (_timeoutMs, done) => void waiting.push(done) }),
    (event) => events.push(event),
  );
  const device = {
    identity: "softdog",
    pet: () => {},
    prolong() {},
    disarm: () => void disarmed++,
  };
  const [open, disarm] = [
    () => driver.perform({ kind: "watchdog-open", timeoutMs: 1000 }),
    () => driver.perform({ kind: "watchdog-disarm" }),
  ];
  open();
  disarm();
  waiting.shift()?.(device);
  assert.deepEqual([disarmed, events], [1, []]);
  // If the watchdog is requested again before it has opened, it is opened only once and stays
  // armed.
  open();
  disarm();
  open();
  assert.equal(waiting.length, 1);
  waiting.shift()?.(device);
  assert.deepEqual([disarmed, events], [1, [{ kind: "watchdog", identity: "softdog" }]]);
  disarm();
  assert.equal(disarmed, 2);
});

Deno.test("WatchdogDriver: a watchdog that an earlier daemon left running is taken over", () => {
  for (const [isRunning, expected] of [[true, ["probe"]], [false, []]] as const) {
    const log: string[] = [];
    const driver = new WatchdogDriver(
      portWith({
        mayBeRunning: () => isRunning,
        probe(_timeoutMs, done) {
          log.push("probe");
          done("softdog");
        },
      }),
      (event) => log.push(event.kind),
    );
    driver.perform({ kind: "watchdog-release", timeoutMs: 10_000 });
    assert.deepEqual(log, expected);
  }
});

Deno.test("Arming: a missing device is reported, and retried in the next tenure", () => {
  const { context, arming: it } = arming();
  it.follow(true);
  it.onOpened(null);
  assert.deepEqual([it.armed, it.isMissing, it.report], [false, true, "none"]);
  it.pet(true);
  it.lookAgain();
  it.follow(true);
  assert.deepEqual(context.take().map(({ kind }) => kind), ["watchdog-open", "watchdog-open"]);
});

Deno.test("WatchdogDriver: a watchdog that opens with an outdated timeout is reopened", () => {
  const log: string[] = [];
  const openings: (() => void)[] = [];
  const driver = new WatchdogDriver(
    portWith({
      open: (timeoutMs, done) =>
        openings.push(() =>
          done({
            identity: `${timeoutMs}`,
            pet() {},
            prolong() {},
            disarm: () => log.push(`disarm ${timeoutMs}`),
          })
        ),
    }),
    (event) => log.push(event.kind === "watchdog" ? `armed ${event.identity}` : event.kind),
  );
  driver.perform({ kind: "watchdog-open", timeoutMs: 10_000 });
  driver.perform({ kind: "watchdog-disarm" });
  driver.perform({ kind: "watchdog-open", timeoutMs: 2000 });
  for (const open of openings) open();
  assert.deepEqual(log, ["disarm 10000", "armed 2000"]);
});

/** Orders of events that a sample of the enumeration or of the seeds would miss. */
import assert from "node:assert/strict";
import { drawLayout, type PairPlan, parseOrder } from "../harness/pairs/plan.ts";
import { type PairResult, playPair } from "../harness/pairs/run.ts";
import { drawPair } from "../harness/pairs/seeds.ts";

function play(order: string, layout: Partial<PairPlan> = {}): PairResult {
  const services = { disk: "active", database: "active", plain: "active" } as const;
  const result = playPair({ ...drawLayout(1), services, ...layout, steps: parseOrder(order) });
  assert.deepEqual(result.violations, []);
  return result;
}

Deno.test("a host that was removed while the witness was away starts nothing when both return", () => {
  const { seen } = play("witness+active force-single:0 confirm-dead active+witness:45000");
  assert.equal(seen.get("force-single"), 1);
});

Deno.test("a sole owner is overruled only after its confirmed death", () => {
  const { seen, outcome } = play("active-link link accept-loss confirm-dead accept-loss");
  assert.equal(seen.get("accept-loss"), 1);
  assert.deepEqual(new Set(Object.values(outcome.services)), new Set(["is taken over"]));
});

Deno.test("the image of a sole owner starts nothing", () => {
  const { seen } = play("witness snapshot:0 witness active restore:0 active+switch:45000");
  assert.equal(seen.get("restore"), 1);
});

Deno.test("a host that shuts down on a suspended disk is not reset", () => {
  play("link+active-link:2000 shutdown-active:30000");
});

Deno.test("a daemon that starts cut off pauses before its predecessor's watchdog fires", () => {
  play("crash-active:0 switch:20000 switch");
});

Deno.test("a daemon that starts without a quorum saves its host even if nothing can pause", () => {
  for (const fault of ["switch:100", "switch:7000", "link:1000", "standby:1000"]) {
    play(`${fault} crash-active`, { services: { plain: "active" } });
  }
});

Deno.test("a service that uses up its restarts just after the standby's death is restarted", () => {
  play("fail standby:6300 fail", { hasWitness: false });
});

Deno.test("a host that dies long after its last visit to the witness is still taken over", () => {
  const { outcome } = play("active", drawLayout(804));
  assert.equal(outcome.services.disk, "is taken over");
});

Deno.test("a writer that is ahead of its rebooted heir follows only after an overwrite", () => {
  const { seen } = play("site active+witness", drawLayout(435));
  assert.equal(seen.get("overwrite"), 1);
});

Deno.test("a sole owner's new daemon restarts what has failed in its absence", () => {
  play("standby crash-active:100 fail", { hasWitness: false });
  play("standby witness crash-active:100 fail", { services: { plain: "active" } });
});

Deno.test("a sole owner stays one when the other host loses the witness too", () => {
  play("active-link standby-link:3000 link", drawLayout(2047));
  play("snapshot:4000 active-link rollback switch", drawLayout(2047));
});

Deno.test("a daemon that crashes just after a late renewal leaves the next one time to pause", () => {
  play("switch:7660 link:1920 crash-active:1950 switch", drawPair(2212));
});

Deno.test("a paused writer that stays connected ends, and returns with the heartbeats", () => {
  assert.equal(play("witness:4162 udp:20000", drawPair(421)).outcome.services.disk, "is down");
});

Deno.test("a paused database outlasts a writer that must make way", () => {
  const { outcome } = play("witness:2012 udp", drawPair(901988763));
  assert.deepEqual([outcome.services.disk, outcome.services.database], ["is down", "pauses"]);
});

Deno.test("a paused writer waits until a standby that has rebooted is accepted", () => {
  play("snapshot:4000 standby:6489 rollback@7 standby", drawPair(877));
  // This standby is back before it counts as down.
  play("switch:13858 link@11 standby@6 standby@9", drawPair(901987162));
});

Deno.test("a sole owner lets the other host resume when the network returns", () => {
  play("witness:7926 udp switch@3 mute-standby@8", drawPair(901989263));
});

Deno.test("a simulated database does not take the answer to a disk's request for its own", () => {
  play("switch:10502 link@19 active@7 switch@12", drawPair(901987292));
});

Deno.test("a plan always gives the same history", () => {
  assert.equal(play("switch@8").trace, play("switch@8").trace);
});

Deno.test("a sole owner goes on writing if it loses its peer while its daemon restarts", () => {
  play("restart-active:0 link", { hasWitness: false });
  play("witness restart-active:1000 standby");
});

Deno.test("a manager's new daemon keeps the sole owner until it knows about the witness", () => {
  play("witness restart-active:5000 standby", drawLayout(2));
  play("standby-link crash-active:5000 link+active-link", drawLayout(2));
});

Deno.test("a standby that returns without the witness does not end the sole ownership", () => {
  play("standby-link link link:4000 switch", drawLayout(2));
  play("standby-link standby standby:12000 switch", drawLayout(2));
});

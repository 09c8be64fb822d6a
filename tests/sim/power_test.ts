/** Hosts lose and regain power, through their fence devices and otherwise. @module */
import assert from "node:assert/strict";
import type { OperationResult } from "../../mod/host/ports.ts";
import type { SimSite } from "./harness/mod.ts";
import { ask, host, makeSite } from "./fixture.ts";

/** Lets the fence agent carry out one action; returns its exit code. */
function fence(site: SimSite, plug: string, action: string): number | null {
  const call = { agent: "fence_sim", input: `plug=${plug}\naction=${action}`, timeoutMs: 1000 };
  return ask<OperationResult>(site, (done) => site.power.run(call, done)).status;
}

Deno.test("SimHost.powerCut() without a reboot cancels a pending boot", () => {
  const site = makeSite(1);
  const a = host(site, 0);
  a.shutDown(5000);
  a.powerCut(null);
  site.world.runUntil(10_000);
  assert.equal(a.powered, false);
  a.powerOn();
  a.powerCut(5000);
  assert.equal(fence(site, "a", "off"), 0);
  site.world.runUntil(20_000);
  assert.equal(a.powered, false, "the fence device has the last word");
});

Deno.test("SimPower: a host runs only while one of its outlets is on", () => {
  const site = makeSite(1);
  const a = host(site, 0);
  const outlets = () => ["a.1", "a.2"].map((plug) => fence(site, plug, "status") === 0);
  fence(site, "a.1", "off");
  assert.deepEqual([a.powered, outlets()], [true, [false, true]]);
  fence(site, "a.2", "off");
  assert.deepEqual([a.powered, outlets()], [false, [false, false]]);
  fence(site, "a", "on");
  a.powerOn();
  assert.deepEqual([a.powered, outlets()], [false, [false, false]]);
  fence(site, "a.2", "on");
  assert.deepEqual([a.powered, outlets()], [true, [false, true]]);
});

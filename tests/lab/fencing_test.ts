/**
 * Two nodes with local disks, a witness server, and a management board for each node: the real
 * `fence_ipmilan` proves a node dead long before its lease and watchdog expire.
 */
import assert from "node:assert/strict";
import { Prng } from "../../mod/base/prng.ts";
import { labMissing } from "../../scripts/lab/missing.ts";
import { until } from "../../scripts/lab/shell.ts";
import { boardMissing } from "../host/ipmi_board.ts";
import { testSeed } from "../support/seed.ts";
import { Boards, boardState } from "./boards.ts";
import { BEGIN_SECONDS } from "./forming.ts";
import type { LabNode } from "./lab_node.ts";
import {
  LATE_SECONDS,
  phasesOf,
  PROFILE,
  ROUNDS,
  takeoversOf,
  TIMING,
  type Trio,
  trioTests,
} from "./trio.ts";

const prng = new Prng(testSeed());

const lab = trioTests("two machines with management boards", labMissing() ?? boardMissing());

const boards = new Boards();
Deno.test.afterAll(() => boards.close());

/** Simulates a failure of the active node, and waits until its board has powered it on again. */
async function takeover(trio: Trio, fail: (owner: LabNode) => Promise<void>): Promise<void> {
  await trio.whole();
  const owner = await trio.serving();
  const heir = trio.other(owner);
  const knows = async () => await boardState(heir, owner.name) === "on";
  await until(`${heir.name} knows the other board`, BEGIN_SECONDS + LATE_SECONDS, knows);
  const earlier = await takeoversOf(heir);
  await new Promise((done) => setTimeout(done, prng.fraction() * 2 * TIMING.beatMs));
  const at = Date.now();
  await fail(owner);
  assert.equal(await trio.serving(at), heir);
  const [before, now] = trio.beacons.lives.slice(-2);
  const ms = (now?.from ?? 0) - (before?.to ?? 0);
  const phases = await phasesOf(heir, earlier);
  console.log(`${owner.name} failed: the service was out for ${ms} ms (${phases})`);
  // An agent may take three seconds on a loaded lab host. With `fast`, the lease and the watchdog
  // have expired by then.
  if (PROFILE === "standard") assert.match(phases, /proof=fence-agent/);
  await until("its board switches it on", LATE_SECONDS, () => owner.host.pid() !== null);
  await owner.host.ready();
  owner.hangUp();
}

lab("the active node loses power, and its board confirms it", async (trio) => {
  await boards.give(trio.lab, trio.nodes);
  for (let round = 1; round <= ROUNDS; round++) await takeover(trio, ({ host }) => host.cut());
});

lab("the active node is isolated, and its board powers it off", async (trio) => {
  await boards.give(trio.lab, trio.nodes);
  const { network } = trio.lab;
  for (let round = 1; round <= ROUNDS; round++) {
    await takeover(trio, async ({ name }) => {
      await network.block(name, "any");
      await network.block("any", name);
    });
  }
});

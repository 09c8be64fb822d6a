/**
 * Two nodes with local disks, a witness server, and a management board for each node: the real
 * `fence_ipmilan` proves a node dead long before its lease and watchdog expire.
 *
 * Each board has its own power supply, and starts or kills the process of its lab host.
 */
import assert from "node:assert/strict";
import { labMissing } from "../../scripts/lab/missing.ts";
import { until } from "../../scripts/lab/shell.ts";
import { boardMissing, IpmiBoard } from "../host/ipmi_board.ts";
import type { LabNode } from "./lab_node.ts";
import {
  BEGIN_SECONDS,
  LATE_SECONDS,
  phasesOf,
  PROFILE,
  ROUNDS,
  TIMING,
  type Trio,
  trioTests,
} from "./trio.ts";

/** A fence agent starts slowly on a lab host. */
const AGENT_SECONDS = 60;
const lab = trioTests("two machines with management boards", labMissing() ?? boardMissing());

const boards: IpmiBoard[] = [];
Deno.test.afterAll(async () => {
  for (const board of boards) await board.close();
});

/** Gives each node a board, and adds a fence device for it to the cluster. */
async function giveBoards({ lab: { network }, nodes }: Trio): Promise<void> {
  if (boards.length > 0) return;
  const place = { address: network.outside(0), prefix: network.prefix };
  for (const { name, host } of nodes) {
    const board = new IpmiBoard(
      `case "$*" in
*"get power") ${host.switch} state && echo power:1 || echo power:0 ;;
*"set power 0") ${host.switch} off ;;
*"set power 1") ${host.switch} on ;;
esac
`,
      place,
    );
    boards.push(board);
    const given = board.parameters.map((each) => each.split("=") as [string, string]);
    // By default, the agent waits two seconds after each command.
    const parameters = { ...Object.fromEntries(given), power_wait: "0" };
    const device = { name, node: name, agent: "fence_ipmilan", timeout: AGENT_SECONDS, parameters };
    await nodes[0].ask("POST", "/v1/fence-devices", device, BEGIN_SECONDS);
  }
}

/** Waits until `node` has seen that the board of the other node, `name`, has power. */
async function knows(node: LabNode, name: string): Promise<void> {
  await until(`${node.name} knows the board of ${name}`, BEGIN_SECONDS + LATE_SECONDS, async () => {
    const { devices } = await node.ask("GET", "/v1/fence-devices");
    return devices.some((each: { name: string; state: string }) => {
      return each.name === name && each.state === "on";
    });
  });
}

/** Simulates a failure of the active node, and waits until its board has powered it on again. */
async function takeover(trio: Trio, fail: (owner: LabNode) => Promise<void>): Promise<void> {
  await trio.whole();
  const owner = await trio.serving();
  const heir = trio.other(owner);
  await knows(heir, owner.name);
  await new Promise((done) => setTimeout(done, Math.random() * 2 * TIMING.beatMs));
  const at = Date.now();
  await fail(owner);
  assert.equal(await trio.serving(at), heir);
  const [before, now] = trio.beacons.lives.slice(-2);
  const ms = (now?.from ?? 0) - (before?.to ?? 0);
  const phases = await phasesOf(heir);
  console.log(`${owner.name} failed: the service was out for ${ms} ms (${phases})`);
  // An agent takes three seconds on a lab host. With `fast`, the lease and the watchdog have
  // expired by then.
  if (PROFILE === "standard") assert.match(phases, /proof=fence-agent/);
  await until("its board switches it on", LATE_SECONDS, () => owner.host.pid() !== null);
  await owner.host.ready();
  owner.hangUp();
}

lab("the active node loses power, and its board confirms it", async (trio) => {
  await giveBoards(trio);
  for (let round = 1; round <= ROUNDS; round++) await takeover(trio, ({ host }) => host.cut());
});

lab("the active node is isolated, and its board powers it off", async (trio) => {
  await giveBoards(trio);
  const { network } = trio.lab;
  for (let round = 1; round <= ROUNDS; round++) {
    await takeover(trio, async ({ name }) => {
      await network.block(name, "any");
      await network.block("any", name);
    });
  }
});

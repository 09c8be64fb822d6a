/**
 * Two nodes with local disks, and `pentad witness serve` on a third machine, each with its own
 * kernel. Whatever fails, the service runs on one of the two nodes, and never on both.
 */
import assert from "node:assert/strict";
import { Prng } from "../../mod/base/prng.ts";
import { labMissing } from "../../scripts/lab/missing.ts";
import { until } from "../../scripts/lab/shell.ts";
import { testSeed } from "../support/seed.ts";
import { failHolders } from "./addresses/faults.ts";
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

const lab = trioTests("two machines and a witness", labMissing());

/** Turns the padding on or off, and waits until each node knows that it is so for both. */
async function setPadding({ nodes }: Trio, isOn: boolean): Promise<void> {
  if (PROFILE !== "standard") return;
  await nodes[0].ask("PUT", "/v1/heartbeat/padding", { padding: isOn }, BEGIN_SECONDS);
  for (const node of nodes) {
    await node.until(
      `the padding is ${isOn ? "on" : "off"}`,
      (status) => status.nodes.every(({ padding }) => (padding ?? true) === isOn),
      LATE_SECONDS,
    );
  }
}

/** Fails the node of the service, as often as there are rounds. */
async function takeOver(trio: Trio, fail: (owner: LabNode) => Promise<void>): Promise<void> {
  for (let round = 1; round <= ROUNDS; round++) {
    await trio.whole();
    await setPadding(trio, false);
    // Within a lease of holding the witness vote, a node's silence counts only from the tie-break.
    if (ROUNDS > 1) {
      await new Promise((done) => setTimeout(done, TIMING.leaseMs + 3 * TIMING.beatMs));
    }
    const owner = await trio.serving();
    const earlier = await takeoversOf(trio.other(owner));
    await new Promise((done) => setTimeout(done, prng.fraction() * 2 * TIMING.beatMs));
    const at = Date.now();
    await fail(owner);
    const heir = await trio.serving(at);
    assert.equal(heir, trio.other(owner));
    const [before, now] = trio.beacons.lives.slice(-2);
    const [ended, began] = [(before?.to ?? 0) - at, (now?.from ?? 0) - at];
    const phases = await phasesOf(heir, earlier);
    console.log(
      `${owner.name} ran for ${ended} ms more, ${heir.name} from ${began} ms (${phases})`,
    );
    await owner.host.gone(LATE_SECONDS);
    trio.beacons.assertAlone();
  }
  // Later tests share these hosts. Without padding, waiting would compete with their own proofs.
  await trio.whole();
  await setPadding(trio, true);
}

lab("the active node loses power, and the other node takes over", async (trio) => {
  await takeOver(trio, ({ host }) => host.cut());
});

const FREEZE = "d=$(pgrep -o -f '[d]aemon --settings'); kill -STOP $d $(pgrep -f '[k]eeper')";

/** Defines a test in which a script fails the active node, so that only softdog ends its service. */
function hang(what: string, script: string): void {
  lab(`${what}: softdog ends the service before the takeover`, async (trio) => {
    await takeOver(trio, async ({ host }) => {
      await host.must(`(${script}) < /dev/null > /dev/null 2>&1 &`);
    });
  });
}

hang("daemon and keeper freeze", FREEZE);

// The kernel restarts the countdown when the daemon dies. That leaves so little time to spare that
// a lab host whose clock lags would fail, so it is only part of a long series.
if (ROUNDS > 1) {
  hang(
    "the node is cut off and freezes, and its daemon is killed",
    `ip link set eth1 down; sleep 6; ${FREEZE}; sleep $((3 + RANDOM % 3)); kill -KILL $d`,
  );
}

/**
 * If the two nodes lose contact, the one that runs more resources claims the vote first, so it
 * usually continues.
 */
const MANY = ["exec:a", "exec:b", "exec:c"];

/** Moves these resources to a node. */
async function weigh(node: LabNode): Promise<void> {
  await until("they run there", LATE_SECONDS, async () => {
    const { resources = [] } = await node.status() ?? {};
    const running = resources.filter(({ id, state }) => MANY.includes(id) && state === "started");
    for (const { id, node: place } of running) {
      if (place === node.name) continue;
      // An unanswered order is sent again if it had no effect.
      await node.api("POST", `/v1/ha/resources/${id}/migrate`, { node: node.name }).catch(() => {});
    }
    return running.filter((each) => each.node === node.name).length === MANY.length;
  });
  // The other node learns from heartbeats how many there are.
  await new Promise((done) => setTimeout(done, 5 * TIMING.beatMs));
}

lab(
  "the pair is partitioned: one node continues, and the other stops its resources",
  async (trio) => {
    const [first] = trio.nodes;
    for (const id of MANY) {
      await first.ask("POST", "/v1/ha/resources", { id, command: "sleep 1000000" }, BEGIN_SECONDS);
    }
    for (let round = 1; round <= ROUNDS; round++) {
      await trio.whole();
      const owner = await trio.serving();
      await weigh(trio.other(owner));
      const names = trio.nodes.map(({ name }) => name) as [string, string];
      await trio.lab.network.block(...names);
      await trio.lab.network.block(names[1], names[0]);
      // Until the nodes notice the partition, either both can write or neither can.
      const goesOn = async (node: LabNode) => {
        const status = await node.status();
        return status?.config.writable === true &&
          status.nodes.some(({ state }) => state === "down");
      };
      let winner: LabNode | null = null;
      await until("one of them goes on", LATE_SECONDS, async () => {
        for (const node of trio.nodes) if (await goesOn(node)) winner = node;
        return winner !== null;
      });
      await until("the service runs there", LATE_SECONDS + TIMING.fenceWaitMs / 1000, async () => {
        return await trio.serving() === winner;
      });
      console.log(`cut: ${owner.name} served, ${(winner as LabNode | null)?.name} goes on`);
      trio.beacons.assertAlone();
    }
    await trio.whole();
    for (const id of MANY) {
      await first.ask("DELETE", `/v1/ha/resources/${id}`, undefined, BEGIN_SECONDS);
    }
  },
);

lab(
  "the witness dies, and then the standby: the survivor's service keeps running",
  async (trio) => {
    const owner = await trio.serving();
    const before = trio.beacons.lives.length;
    await trio.lab.host(3).cut();
    await owner.until(
      "it is the sole owner",
      ({ ha }) => ha.sole_owners?.includes(owner.name) === true,
      LATE_SECONDS,
    );
    await trio.other(owner).host.cut();
    await owner.until("it is alone", ({ config }) => !config.writable, LATE_SECONDS);
    const { leaseMs, watchdogMs } = TIMING;
    const end = Date.now() + 2 * (leaseMs + watchdogMs);
    await until("the service outlives every lease", LATE_SECONDS, () => {
      return (trio.beacons.lives.at(-1)?.to ?? 0) > end;
    });
    assert.equal(trio.beacons.lives.length, before, "the service ran all the time");
    await trio.whole();
  },
);

// Each fault costs a reboot, so these are only part of a long series.
if (ROUNDS > 1) {
  lab("the holder of an address fails, and only one host answers for it", failHolders);
}

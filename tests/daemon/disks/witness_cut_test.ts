/**
 * The network between two nodes is cut, and both still reach the witness on another machine: one
 * node continues, the other stops its resources, and nothing ever runs twice.
 *
 * PENTAD_CUT_ROUNDS: the number of cuts.
 */
import assert from "node:assert/strict";
import { LocalCluster, type LocalNode, pause } from "../../support/local_cluster.ts";
import { assertAlone, ledgerOf } from "../../support/ledger.ts";
import { ServerWorld } from "../../host/witness/server_world.ts";

const ROUNDS = Number(Deno.env.get("PENTAD_CUT_ROUNDS") || 2);
/** Each node runs the service that is named after it. */
const HOMES = { "exec:a": "nodeA", "exec:b": "nodeB" } as const;
const SETTLED_MS = 120_000;

/**
 * Waits until both nodes have recovered from a cut: each runs its own service, and the witness
 * counts.
 */
async function whole({ nodes }: LocalCluster): Promise<void> {
  for (const node of nodes) {
    await node.until(
      "the pair is whole",
      (status) =>
        status.armed && status.config.writable && status.guard.state === "held" &&
        status.nodes.every(({ state, role }) => state === "online" && role === "voter") &&
        Object.entries(HOMES).every(([id, home]) =>
          status.resources.some((each) =>
            each.id === id && each.state === "started" && each.node === home
          )
        ),
      SETTLED_MS,
    );
    while ((await node.witness()).votes !== true) await pause(25);
  }
}

/** The node that can write although the other one is down. */
async function winner({ nodes }: LocalCluster): Promise<LocalNode> {
  for (;; await pause(25)) {
    for (const node of nodes) {
      const status = await node.status();
      const isAlone = status?.nodes.some(({ state }) => state === "down") === true;
      if (isAlone && status?.config.writable === true) return node;
    }
  }
}

Deno.test("after a network partition one of two nodes continues, and nothing runs twice", async () => {
  const server = new ServerWorld();
  const names = Object.values(HOMES);
  const cluster = new LocalCluster({ names, disk: false, watchdog: "process" });
  try {
    // The loser sends no keepalive while it kills its resources. With `fast`, a busy machine may need
    // more than the watchdog's 2 s for that, and nothing here restarts a daemon that was killed.
    await cluster.form("standard");
    await cluster.turnOffPadding();
    const [first] = cluster.nodes;
    assert.ok(first);
    await first.run("storage", "witness", "set", server.ticket());
    for (const [id, home] of Object.entries(HOMES)) {
      await first.run("ha", "add", id, "--command", ledgerOf(cluster, id));
      const rule = ["node-affinity", `of-${home}`, "--resources", id, "--nodes", home];
      await first.run("ha", "rules", "add", ...rule);
    }
    for (let round = 0; round < ROUNDS; round++) {
      await whole(cluster);
      cluster.cut();
      const survivor = await winner(cluster);
      await survivor.until(
        "it runs both",
        ({ resources }) =>
          resources.every(({ state, node }) => state === "started" && node === survivor.name),
        SETTLED_MS,
      );
      for (const id of Object.keys(HOMES)) assert.ok(assertAlone(cluster, id) > 0);
      cluster.mend();
    }
  } finally {
    await cluster.close();
    await server.close();
  }
});

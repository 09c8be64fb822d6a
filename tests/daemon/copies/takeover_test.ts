/** Three daemons, two of them on hosts with btrfs: a resource moves with its scheduled copy. */
import assert from "node:assert/strict";
import { parseScheduled, type ScheduledCopy } from "../../../mod/base/cluster/scheduled_copy.ts";
import { until } from "../../../scripts/lab/shell.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import type { LocalNode } from "../../support/local_cluster.ts";
import type { SshHosts } from "../../support/ssh_hosts.ts";
import { withHosts } from "../members/ssh_world.ts";
import { copyHostsMissing } from "./copy_hosts.ts";

const missing = await copyHostsMissing();
if (missing !== null) console.log(`skipped  takeovers of scheduled copies: ${missing}`);

const ID = "disk:shop";
const LIMIT_MS = 60_000;
const ORDERS = "/mnt/shop/orders";

/** Runs a shell command on a host; returns what it printed. */
async function on(hosts: SshHosts, at: number, script: string): Promise<string> {
  const { code, out, err } = await hosts.shell(at, script);
  assert.equal(code, 0, `${script}: ${err}`);
  return out.trim();
}

async function runsOn(asked: LocalNode, name: string): Promise<void> {
  const isThere = ({ resources }: StatusDocument) =>
    resources.some(({ id, state, node }) => id === ID && state === "started" && node === name);
  await asked.until(`${ID} runs on ${name}`, isThere, LIMIT_MS);
}

async function recordOf(node: LocalNode): Promise<ScheduledCopy | null> {
  const answer = await node.api("GET", "/v1/config/ha/copies/shop");
  return parseScheduled(new Uint8Array(await answer.arrayBuffer()));
}

Deno.test("the resource fails over to the copy, and moves back without data loss", {
  ignore: missing !== null,
}, async () => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const images = await Deno.makeTempDir({ prefix: "pentad-btrfs-" });
  const test = withHosts(names, async ({ hosts, cluster, join }) => {
    const [nodeA, nodeB, nodeC] = [cluster.node(0), cluster.node(1), cluster.node(2)];
    for (const at of [0, 1]) {
      const image = `${images}/${at}`;
      await on(hosts, at, `truncate -s 200M ${image}; mkfs.btrfs -q ${image}; mount ${image} /mnt`);
    }
    try {
      assert.equal((await join()).code, 0);
      const ticket = await nodeA.run("join", "ticket", "new");
      await nodeC.run("join", "--ticket", ticket);
      await nodeA.until(
        "all vote",
        ({ nodes }) =>
          nodes.length === 3 &&
          nodes.every(({ state, role }) => state === "online" && role === "voter"),
      );

      await on(hosts, 0, `btrfs subvolume create /mnt/shop; echo 1 > ${ORDERS}`);
      const schedule = ["--every", "1m", "--max-loss", "1h", "--on", "nodeA,nodeB"];
      await nodeA.run("disk", "add", "shop", "--from", "/mnt/shop", ...schedule);
      await runsOn(nodeA, "nodeA");
      await on(hosts, 0, `echo 2 >> ${ORDERS}`);

      await nodeA.powerCut();
      await nodeB.until("it notices", ({ nodes }) => nodes.some(({ state }) => state === "down"));
      await nodeB.run("node", "confirm-dead", "nodeA", "--yes");
      await runsOn(nodeB, "nodeB");
      assert.equal(await on(hosts, 1, `cat ${ORDERS}`), "1");
      await on(hosts, 1, `echo 3 >> ${ORDERS}`);

      await nodeA.start();
      await nodeA.until("it is back", ({ quorate }) => quorate);
      // Snapshots of the second source begin with 2.
      await until("nodeA has a copy again", LIMIT_MS / 1000, async () => {
        return (await recordOf(nodeB))?.snapshots.nodeA?.id.startsWith("2-") === true;
      });
      assert.equal(await on(hosts, 0, "cat /mnt/.pentad/*/not-taken-over-*/data/orders"), "1\n2");

      await nodeB.run("ha", "migrate", ID, "nodeA");
      await runsOn(nodeB, "nodeA");
      assert.equal(await on(hosts, 0, `cat ${ORDERS}`), "1\n3");
      assert.equal((await recordOf(nodeA))?.isWhole, true);

      // An emptied source does not start again, and the other copy can be chosen.
      await nodeB.run("ha", "stop", ID, "--wait", "60");
      await on(hosts, 0, `rm ${ORDERS}`);
      await nodeB.cli("ha", "start", ID);
      const isRefused = ({ record_faults: [fault] = [], resources }: StatusDocument) =>
        fault?.why === '"/mnt/shop" on nodeA was emptied' &&
        resources.some(({ id, state }) => id === ID && state === "error");
      await nodeB.until("no node may start", isRefused, LIMIT_MS);
      await nodeB.run("disk", "use", "shop", "--on", "nodeB", "--accept-loss");

      // The command chooses the data, not the node: the resource may move back to nodeA with it.
      const { resources: [shop] } = await nodeB.until(
        `${ID} runs again`,
        ({ resources: [shop] }) => shop?.state === "started",
        LIMIT_MS,
      );
      assert.equal(await on(hosts, names.indexOf(shop?.node ?? ""), `cat ${ORDERS}`), "1\n3");
    } finally {
      for (const node of cluster.nodes) await node.powerCut();
      for (const at of [0, 1]) await hosts.shell(at, "umount -l /mnt");
    }
  });
  await test.finally(() => Deno.remove(images, { recursive: true }));
});

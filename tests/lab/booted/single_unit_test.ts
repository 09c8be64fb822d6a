/**
 * README's command for a single unit, with its drill, a power cut under writes, and `unprotect`. nginx
 * has a second site, which accepts uploads into a directory with synchronous writes.
 */
import assert from "node:assert/strict";
import { findAddress } from "../../../scripts/lab/debian/machines.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { promised } from "../../support/promised.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { Client } from "../protect/case.ts";
import { NGINX, SITE } from "../protect/nginx.ts";
import {
  bootAfterReset,
  cutPower,
  findInlineCommand,
  formCluster,
  log,
  testAsReader,
  typeLine,
  waitUntilEmpty,
  waitUntilProtected,
} from "./reader.ts";

const PROTECT = `nodeA# ${findInlineCommand("pentad protect nginx ")}`;
const ADDRESS = /--address ([\d.]+)/.exec(PROTECT)?.[1] ?? "";

testAsReader({
  name: "README's commands protect nginx, which survives a drill and a power cut",
  prepareNodeA: `apt-get install -y nginx\n${SITE}`,
}, async (lab, [a, b]) => {
  const client = new Client({ lab }, NGINX);
  await client.goOn(findAddress("nodeA"));

  const { drill } = await formCluster(lab);
  await typeLine(lab, "nodeB# apt install nginx");
  const screen = await client.writeDuring(findAddress("nodeA"), typeLine(lab, PROTECT));
  assert.match(screen, /survives the loss of any one host/);
  // nginx confirms an upload without flushing it, so a single server would lose some too.
  await a.host.must("chattr +S +D /var/www/orders && sync -f /var/www/orders");
  await client.goOn(ADDRESS);

  await client.writeDuring(ADDRESS, bootAfterReset(a, typeLine(lab, drill)));
  await assertServes(b, a);
  await client.goOn(ADDRESS);

  await waitUntilProtected(a);
  await client.writeDuring(ADDRESS, cutDuringWrites(client, b, a));
  await client.goOn(ADDRESS);
  await b.boot();
  await waitUntilProtected(b);
  await assertServes(a, b);

  await client.writeDuring(ADDRESS, typeLine(lab, "nodeA# pentad unprotect nginx"));
  await client.goOn(findAddress("nodeA"));
  assert.deepEqual(await observe(a), { runs: true, hasDisk: false, hasAddress: false });
  await a.host.must("systemctl is-enabled nginx");
  await waitUntilEmpty(b);
  log(`${client.count} confirmed writes are there`);
});

async function cutDuringWrites(client: Client, victim: LabNode, heir: LabNode): Promise<void> {
  const { count } = client;
  await until("the client writes", BEGIN_SECONDS, () => client.count > count + 2);
  await cutPower(victim, heir);
}

async function assertServes(active: LabNode, standby: LabNode): Promise<void> {
  const all = { runs: true, hasDisk: true, hasAddress: true };
  assert.deepEqual(await observe(active), all, "the other host has taken over");
  const left = await observe(standby);
  promised(!Object.values(left).includes(true), `the standby is idle: ${JSON.stringify(left)}`);
}

/** Asks the host's kernel, not pentad. */
async function observe({ host }: LabNode) {
  const seen = await host.must("ps -e -o comm=; cat /proc/mounts; ip -o addr");
  return {
    runs: /^nginx$/m.test(seen),
    hasDisk: /^\/dev\/\S*drbd\d+\S* \/var\/www /m.test(seen),
    hasAddress: seen.includes(` ${ADDRESS}/`),
  };
}

/** What two daemons tell each other on behalf of Proxmox VE: status, log and replication results. */
import assert from "node:assert/strict";
import type { ResourceStatus } from "../../../mod/node/view.ts";
import { STATE_FILE } from "../../../mod/proxmox/readiness/replication_state.ts";
import { LibqbClient, libqbMissing, ROOT } from "../../proxmox/ipc/libqb_client.ts";
import { isSkipped } from "../../support/skip.ts";
import { pacer } from "../../support/pace.ts";
import { PveHosts, pveHostsMissing } from "./pve_hosts.ts";

const ignore = isSkipped("the status of Proxmox VE", libqbMissing() ?? await pveHostsMissing());
const SYNCED_AT = 1_700_000_000;

function field(text: string): string {
  return text.padEnd(256, "\0");
}

async function untilMatch(read: () => Promise<string>, pattern: RegExp): Promise<void> {
  const rest = pacer(100);
  for (const end = performance.now() + 120_000;; await rest()) {
    const text = await read();
    if (pattern.test(text) || performance.now() > end) return assert.match(text, pattern);
  }
}

async function publish(hosts: PveHosts): Promise<void> {
  await using pve = new LibqbClient("pve2", ROOT, hosts.prefix(0));
  assert.equal(await pve.ask(4, `${field("tasklist")}["backup"]\0`), "");
  assert.equal(await pve.ask(4, `${field("rrd/pve2-node/pve1")}7::8\0`), "");
  assert.equal(await pve.ask(7, "\x06\x08\x04ann@pve\0web\0logged in\0"), "");
}

async function secondHostKnows(hosts: PveHosts): Promise<void> {
  await using pve = new LibqbClient("pve2", ROOT, hosts.prefix(1));
  const file = (name: string) => () => Deno.readTextFile(hosts.path(1, `/etc/pve/${name}`));
  await untilMatch(() => pve.ask(5, field("tasklist") + field("pve1")), /^\["backup"\]\0$/);
  for (const read of [() => pve.ask(10), file(".rrd")]) {
    await untilMatch(read, /^pve2-node\/pve1:7::8\n\0$/);
  }
  for (const read of [() => pve.ask(1), file(".version")]) {
    await untilMatch(read, /"pve1":\s*\{\s*"tasklist":\s*\d+/);
  }
  for (const read of [() => pve.ask(2), file(".members")]) {
    await untilMatch(read, /"online":\s*1,\s*"ip":\s*"192\.0\.2\.71"/);
  }
  for (const read of [() => pve.ask(8, `${"\0".repeat(16)}ann@pve\0`), file(".clusterlog")]) {
    await untilMatch(read, /"node":\s*"pve1",\s*"user":\s*"ann@pve",\s*"msg":\s*"logged in"/);
  }
}

async function readinessFollows(hosts: PveHosts): Promise<void> {
  const write = (path: string, text: string) => Deno.writeTextFile(hosts.path(0, path), text);
  const second = hosts.cluster.node(1);
  const ofSecond = async () => {
    const answer = await second.api("GET", "/v1/ha/resources/ct:100");
    const { readiness = [] }: Partial<ResourceStatus> = await answer.json();
    return JSON.stringify(readiness.find(({ node }) => node === "pve2") ?? null);
  };
  await hosts.must(0, "mkdir", "-p", "/etc/pve/nodes/pve1/lxc", "/var/lib/pve-manager");
  await write("/etc/pve/storage.cfg", "zfspool: tank\n\tpool tank\n");
  await write("/etc/pve/nodes/pve1/lxc/100.conf", "rootfs: tank:subvol-100-disk-0\n");
  await hosts.cluster.node(0).run("ha", "add", "ct:100", "--state", "stopped");
  await untilMatch(ofSecond, /no copy of its volumes in the local storage/);
  const job = { last_sync: SYNCED_AT, fail_count: 0, storeid_list: ["tank"] };
  await write(STATE_FILE, JSON.stringify({ 100: { "local/pve2": job } }));
  await write("/etc/pve/replication.cfg", "local: 100-0\n\ttarget pve2\n\tsource pve1\n");
  await untilMatch(ofSecond, /"state":"ready"/);
  assert.deepEqual((await second.status())?.replicas, [
    { id: "ct:100", node: "pve2", as_of: new Date(1000 * SYNCED_AT).toISOString() },
  ]);
  // As after a takeover: pve1 must not get the guest back before a run in the other direction.
  await hosts.must(0, "mkdir", "-p", "/etc/pve/nodes/pve2/lxc");
  await hosts.must(0, "mv", "/etc/pve/nodes/pve1/lxc/100.conf", "/etc/pve/nodes/pve2/lxc/");
  const ofAll = async () => await (await second.api("GET", "/v1/ha/resources/ct:100")).text();
  await untilMatch(ofAll, /"node":"pve1","state":"not-ready"[^}]*has not yet made a copy/);
}

Deno.test("status and replication results reach the other host", { ignore }, async (test) => {
  const hosts = await PveHosts.make({ names: ["pve1", "pve2"] });
  try {
    await Deno.writeTextFile(hosts.path(0, "/etc/hosts"), "127.0.1.1 pve1\n192.0.2.71 pve1\n");
    await hosts.form();
    await publish(hosts);
    await test.step("through the IPC and the mount", () => secondHostKnows(hosts));
    await test.step("again after its daemon has restarted", async () => {
      await hosts.cluster.node(1).crash();
      await hosts.cluster.node(1).start();
      await hosts.untilServing(1);
      await secondHostKnows(hosts);
    });
    await test.step("readiness follows the replication", () => readinessFollows(hosts));
    await test.step("a host cannot be renamed", async () => {
      const first = hosts.cluster.node(0);
      assert.equal((await first.status())?.serves_proxmox, true);
      const answer = await first.api("POST", "/v1/config-members/pve2/rename", {
        body: JSON.stringify({ name: "pve3" }),
        headers: { "content-type": "application/json" },
      });
      assert.match(await answer.text(), /pentad deploy pve3 --accept-risk replace-services/);
    });
  } finally {
    await hosts.close();
  }
});

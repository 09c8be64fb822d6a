/**
 * Real daemons on hosts that have Proxmox VE's programs: pentad says that it cannot take their
 * guests over, and harms neither the guests nor `/etc/pve`.
 */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import { warningsOf } from "../../../mod/explain/mod.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import { defineGuest, installQm, PIDS } from "../../host/process/qm_stand_in.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";
import { pentad } from "../../support/pentad_command.ts";
import { isSkipped } from "../../support/skip.ts";

const ignore = isSkipped("pentad beside Proxmox VE", Deno.uid() === 0 ? null : "needs root");
/** An ID that no machine on this host has. */
const VMID = 991_000_000 + Deno.pid % 1_000_000;
const ID = `vm:${VMID}`;
const PID_FILE = `${PIDS}/${VMID}.pid`;
/** Adds the files below `$0` to a private view of the host: pmxcfs is installed, but stopped. */
const ENTER = "for each in /usr/bin /etc; do " +
  'mount -t overlay overlay -o "lowerdir=$0$each:$each" "$each" || exit; done; exec "$@"';

interface Hosts {
  readonly owner: LocalNode;
  readonly other: LocalNode;
  /** Proxmox VE's configuration. */
  readonly pve: string;
}

async function withProxmoxHosts(body: (hosts: Hosts) => Promise<void>): Promise<void> {
  const root = Deno.makeTempDirSync({ prefix: "pentad-proxmox-" });
  const pve = `${root}/pve`;
  for (const folder of [`${root}/usr/bin`, `${root}/etc/pve`, `${pve}/ha`]) {
    Deno.mkdirSync(folder, { recursive: true });
  }
  Deno.writeTextFileSync(`${root}/usr/bin/pmxcfs`, "");
  Deno.writeTextFileSync(`${pve}/ha/resources.cfg`, `vm: ${VMID}\n\tstate started\n`);
  defineGuest(pve, { vmid: VMID, node: "nodeA" });
  const cluster = new LocalCluster({
    names: ["nodeA", "nodeB", "nodeC"],
    disk: false,
    watchdog: "process",
    command: ["unshare", "--mount", "sh", "-c", ENTER, root, ...pentad()],
  });
  const [owner, other] = [cluster.node(0), cluster.node(1)];
  try {
    for (const { name, folder } of cluster.nodes) {
      installQm(runPaths(`${folder}/run`).standIns, { pve, node: name });
    }
    const settings = JSON.parse(Deno.readTextFileSync(other.settings));
    Deno.writeTextFileSync(other.settings, JSON.stringify({ ...settings, mount: "/etc/pve" }));
    await cluster.form("standard");
    await body({ owner, other, pve });
  } finally {
    await cluster.close();
    await Deno.remove(root, { recursive: true });
    // The directory stays, because a test in another step may be using it.
    await Deno.remove(PID_FILE).catch(() => {});
  }
}

async function expect(node: LocalNode, line: string, code: number, words: RegExp): Promise<void> {
  const { code: exit, stdout, stderr } = await node.cli(...line.split(" "));
  assert.match(stdout + stderr, words, `${line}: ${stdout}${stderr}`);
  assert.equal(exit, code, `${line}: ${stdout}${stderr}`);
}

Deno.test("beside Proxmox VE, pentad promises no takeover", { ignore }, async (test) => {
  await withProxmoxHosts(async ({ owner, other, pve }) => {
    await test.step("the tree is not mounted over the directory of a stopped pmxcfs", async () => {
      const status = await other.until("the mount is refused", ({ mount }) => {
        return mount.why === '"/etc/pve" belongs to Proxmox VE on this host';
      });
      const warning = warningsOf(status).find(({ code }) => code === "config.not-mounted");
      assert.match(warning?.fix ?? "", /^set "mount" in the settings to another directory/);
    });

    await test.step("adopt refuses the guests, and changes nothing", async () => {
      const refusal = /leave the guests to Proxmox VE's HA manager[^]*import\.no-adoption/;
      await expect(owner, `adopt ${pve}`, EXIT.unsafe, refusal);
      await expect(owner, `adopt ${pve} --dry-run`, EXIT.unsafe, refusal);
      const status = await owner.status();
      assert.deepEqual([status?.resources, status?.ha.mode], [[], "armed"]);
    });

    await owner.run("import", pve, "--apply");
    await owner.run("ha", "arm");
    await owner.until("the guest runs", ({ resources, ha }) => {
      return ha.mode === "armed" && resources[0]?.state === "started";
    });
    const pid = Deno.readTextFileSync(PID_FILE);
    const assertUntouched = () => {
      assert.equal(Deno.readTextFileSync(PID_FILE), pid);
      assert.match(Deno.readTextFileSync(`/proc/${pid.trim()}/cmdline`), /kvm/);
    };

    await test.step("status, rehearsals and simulations predict the outage", async () => {
      await expect(owner, "status", EXIT.degraded, /vm:\d+ cannot be taken over or moved/);
      const why = /Proxmox VE keeps its definition on nodeA/;
      await expect(owner, "drill rehearse nodeA", EXIT.degraded, why);
      await expect(owner, "simulate --power-off nodeA", EXIT.degraded, why);
    });

    await test.step("neither a relocation nor maintenance shuts the guest down", async () => {
      const why = /nodeB cannot start vm:\d+, whose definition Proxmox VE keeps/;
      await expect(owner, `ha relocate ${ID} nodeB --wait 60`, EXIT.failed, why);
      await owner.cli("node", "maintenance", "nodeA", "on", "--wait", "1");
      await owner.until("the guest stays", ({ resources }) => why.test(resources[0]?.reason ?? ""));
      assertUntouched();
    });

    await test.step("nor does a restart of the daemon, as in an upgrade", async () => {
      await owner.crash();
      await owner.start();
      await owner.until("the guest is reported again", (status) => {
        return warningsOf(status).some(({ code }) => code === "ha.proxmox-guest");
      });
      assert.doesNotMatch(await owner.run("ha", "log", ID), /relocate/);
      assertUntouched();
    });

    await test.step("ha-manager remove leaves the guest running", async () => {
      await expect(owner, `ha-manager remove ${ID}`, EXIT.ok, /keeps running/);
      await owner.until("it is ignored", ({ resources }) => resources[0]?.wanted === "ignored");
      assertUntouched();
    });
  });
});

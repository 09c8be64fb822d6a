/** `protect` and `unprotect` of guests, with real daemons and jobs. The volumes are only names. */
import assert from "node:assert/strict";
import { PLUGIN_FILE } from "../../../mod/base/proxmox/storages.ts";
import { StandIns } from "../../proxmox/stand_ins/stand_ins.ts";
import { isSkipped } from "../../support/skip.ts";
import { GuestHost } from "./guest_host.ts";
import { PveHosts, pveHostsMissing } from "./pve_hosts.ts";

const INSTALL = String.raw`set -e
mkdir -p /run/extra/bin /run/extra/upper/PVE/Storage/Custom /run/extra/work
cd /run/extra
mount -t overlay -o lowerdir=/usr/share/perl5,upperdir=upper,workdir=work perl /usr/share/perl5
touch ${PLUGIN_FILE} bin/drbdadm
printf '#!/bin/sh\n%s\n' "echo 'pve;data;twi-aotz--;107374182400;1.00;4194304'" >bin/lvs
cat >bin/pvesm <<'END'
#!/bin/sh
if grep -q ": $3$" /etc/pve/storage.cfg; then echo "$3 is defined" >&2; exit 1; fi
printf '\n%s: %s\n%s\n' "$2" "$3" "$(shift 3; printf '\t%s %s\n' "$@" | tr -d -)" >>/etc/pve/storage.cfg
END
chmod +x bin/*
mount --bind bin /usr/local/sbin`;
const STORAGE = "lvmthin: local-lvm\n\tvgname pve\n\tthinpool data\n";
const DRIVE = "local-lvm:vm-100-disk-0,size=1G";

/** Runs a command to its end; returns what it has printed. */
async function run(host: GuestHost, command: string, exit = 0): Promise<string> {
  const { code, stdout, stderr } = await host.node.cli(...command.split(" "));
  assert.equal(code, exit, stdout + stderr);
  return stdout + stderr;
}

async function moveRunningMachine(owner: GuestHost, other: GuestHost): Promise<void> {
  await owner.define("vm:100", `kvm: 0\nscsi0: ${DRIVE}\nscsi1: local-lvm:vm-100-disk-1,size=1G\n`);
  await owner.must("qm start 100");
  const task = owner.pve.hold(0, "qmmove");
  assert.match(await run(other, "protect vm:100 --from pve/data --dry-run", 10), /keeps running/);
  const body = JSON.stringify({ service: "vm:100" });
  const { id } = await (await other.node.api("POST", "/v1/protect", { body })).json();
  const read = async () => await (await owner.node.api("GET", `/v1/operations/${id}`)).text();
  await owner.until("the move has begun", task.isReached);
  await owner.send("DELETE", `/v1/operations/${id}`);
  await owner.until("the undo waits", async () => (await read()).includes("waiting for the task"));
  task.release();
  await owner.until("it has ended", async () => (await read()).includes("already moved: scsi0;"));
  assert.match(await owner.must("qm config 100"), /0: pentad:.*writethrough\nscsi1: local-lvm/);
  await run(other, "unprotect vm:100 --yes");
  assert.doesNotMatch(await owner.must("qm config 100"), /pentad/);
  await owner.add("vm:100");
  await owner.is("vm:100", "started");
  await run(other, "unprotect vm:100 --yes");
  await owner.untilStatus("it has left HA", ({ resources }) => resources.length === 0);
  assert.deepEqual(owner.pve.journal(100), ["pve1 boot"]);
}

async function moveContainer(host: GuestHost): Promise<void> {
  await host.define("ct:101", "rootfs: local-lvm:vm-101-disk-0,size=1G\n");
  assert.match(await run(host, "protect ct:101 --yes"), /is in HA, and stays stopped/);
  await run(host, "unprotect ct:101 --yes");
  await host.define("ct:101", "rootfs: pentad:vm-101-disk-0,size=1G\n");
  await host.must("pct start 101");
  assert.match(await run(host, "unprotect ct:101 --yes"), /ct:101 is shut down for/);
  assert.deepEqual(host.pve.journal(101), ["pve1 boot", "pve1 shutdown", "pve1 boot"]);
}

async function setCacheMode(owner: GuestHost, other: GuestHost): Promise<void> {
  await owner.define("vm:102", "scsi0: pentad:vm-102-disk-0\nscsi1: /dev/pentad/a,cache=none\n");
  await owner.until(
    "it is set",
    async () => /disk-0,aio=threads,cache=writethrough\n/.test(await owner.must("qm config 102")),
  );
  await other.untilStatus("the fault shows", (status) => status.drive_faults?.length === 1);
  assert.match(await run(other, "status", 3), /scsi1 of vm:102 has cache=none/);
  assert.equal(await owner.must("cat /etc/pve/ha/storage_offer"), "offered\n");
}

Deno.test({
  name: "guests move between plain and replicated storage through Proxmox VE's API",
  ignore: isSkipped("guests on Proxmox VE hosts", await pveHostsMissing()),
}, async () => {
  const hosts = await PveHosts.make({ names: ["pve1", "pve2"], disk: true, watchdog: "process" });
  const pve = await StandIns.install(hosts);
  const [owner, other] = [new GuestHost(hosts, pve, 0), new GuestHost(hosts, pve, 1)];
  try {
    for (const at of [0, 1]) await hosts.must(at, "sh", "-c", INSTALL);
    await hosts.form();
    await hosts.must(0, "sh", "-c", 'printf %s "$0" >/etc/pve/storage.cfg', STORAGE);
    await moveRunningMachine(owner, other);
    await moveContainer(owner);
    await setCacheMode(owner, other);
  } finally {
    await pve.close();
    await hosts.close();
  }
});

/** `pentad deploy` adds a second Proxmox VE host over SSH, with real daemons, systemd and sshd. */
// deno-lint-ignore-file no-await-in-loop -- one thing happens after the other
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import { corosyncNodes } from "../../../mod/proxmox/adoption/corosync_conf.ts";
import {
  PMXCFS_DATABASE,
  readPmxcfsDatabase,
} from "../../../mod/proxmox/adoption/pmxcfs_database.ts";
import { textIn } from "../../../mod/proxmox/adoption/tree.ts";
import { executable } from "../../support/pentad_command.ts";
import { isSkipped } from "../../support/skip.ts";
import { SystemdHost } from "../../support/systemd_host.ts";
import { build } from "../built.ts";
import { pveUnitsMissing, unitLog } from "./pve_units.ts";
import { setUpSingleHost, sh, until } from "./single_host.ts";

const NAME = "a second Proxmox VE host is adopted over SSH";
const PENTAD = "/given/pentad --wait 180";
const CONSENT = "--accept-risk replace-services";
const GUEST = "nodes/pve2/qemu-server/200.conf";
const JOB = "vzdump: nightly\n\tschedule 02:00\n\tvmid 200";
const CONF = "/etc/pve/corosync.conf";

interface Pair {
  readonly given: string;
  readonly first: SystemdHost;
  readonly second: SystemdHost;
}

function listNodes(text: string): readonly string[] {
  return corosyncNodes(text).map(({ name, rings }) => [name, ...rings.values()].join(" "));
}

async function adoptFirst({ given, first, second }: Pair): Promise<void> {
  await first.connect(second);
  const key = await sh(first, 'ssh-keygen -q -t rsa -N "" -f /root/id_rsa; cat /root/id_rsa.pub');
  await setUpSingleHost(first, { given, number: 1, files: { "priv/authorized_keys": `${key}\n` } });
  const files = { [GUEST]: "memory: 64\n", "jobs.cfg": `${JOB}\n` };
  await setUpSingleHost(second, { given, number: 2, files });
  await sh(second, `echo "${key}" >> /root/.ssh/authorized_keys`);
  await sh(first, `mv /root/id_rsa* /root/.ssh; ${PENTAD} adopt /etc/pve ${CONSENT}`);
  await until(first, `grep "name: pve1" ${CONF}`);
}

async function deploySecond({ first, second }: Pair): Promise<void> {
  const [, fingerprint] = (await sh(second, "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub"))
    .split(" ");
  const deploy = `${PENTAD} deploy 192.0.2.2 --fingerprint ${fingerprint}`;
  const refused = await first.run("sh", "-c", deploy);
  assert.match(refused.err, /import\.replaces-services/);
  assert.equal(refused.code, EXIT.unsafe);
  await sh(second, "systemctl is-active corosync; test ! -e /var/lib/pentad");

  assert.match(await sh(first, `${deploy} ${CONSENT} 2>&1`), /backup job "nightly" is kept/);
  for (const host of [first, second]) {
    assert.equal(await sh(host, "findmnt -no FSTYPE /etc/pve"), "fuse.pentad");
    assert.equal(await sh(host, `cd /etc/pve; cat ${GUEST} jobs.cfg`), `memory: 64\n${JOB}`);
    assert.equal((await host.run("systemctl", "is-enabled", "corosync")).out, "masked");
  }
  const { ha, votes } = JSON.parse((await second.run("pentad", "status", "--json")).out);
  assert.deepEqual([ha.mode, votes.present], ["armed", 2]);
}

async function refuseSave({ second }: Pair): Promise<void> {
  await until(second, `test $(grep -c "quorum_votes: 1" ${CONF}) = 2`);
  const save = `sed s/pve2/pve3/ ${CONF} > ${CONF}.new; mv ${CONF}.new ${CONF}`;
  assert.match((await second.run("sh", "-c", save)).err, /not permitted/);
  assert.deepEqual(listNodes(await sh(second, `cat ${CONF}`)), [
    "pve1 192.0.2.1",
    "pve2 192.0.2.2",
  ]);
}

async function noticeUpdate({ second }: Pair): Promise<void> {
  await sh(second, "systemctl unmask pve-ha-crm");
  await until(second, "pentad status | grep 'proxmox.host-changed.*pve-ha-crm'");
  await sh(second, "pentad install");
  await until(
    second,
    `pentad status --json | tee /root/status | grep serves_proxmox
    ! grep proxmox_host_faults /root/status`,
  );
}

async function revertBoth({ given, first, second }: Pair): Promise<void> {
  await sh(first, `${PENTAD} adopt /etc/pve --revert`);
  for (const host of [first, second]) {
    await sh(host, `systemctl is-active corosync; cp ${PMXCFS_DATABASE} /given/after.db`);
    const conf = textIn(readPmxcfsDatabase(`${given}/after.db`).tree, "corosync.conf");
    assert.deepEqual(listNodes(conf), ["pve1 192.0.2.1", "pve2 192.0.2.2"]);
    assert.doesNotMatch(conf, /pentad/);
    assert.deepEqual((await unitLog(host)).filter((line) => line.includes("RESET")), []);
  }
}

const STEPS = {
  "the first host is adopted alone": adoptFirst,
  "the second joins only with consent, and keeps its guest and its backup job": deploySecond,
  "corosync.conf lists both, and Proxmox VE cannot save it": refuseSave,
  "status notices a mask that an update has removed, and its repair": noticeUpdate,
  "both go back as one corosync cluster": revertBoth,
};

Deno.test(NAME, { ignore: isSkipped(NAME, await pveUnitsMissing()) }, async (t) => {
  await using cleanUp = new AsyncDisposableStack();
  const given = Deno.makeTempDirSync({ prefix: "pentad-second-host-" });
  cleanUp.defer(() => Deno.removeSync(given, { recursive: true }));
  const program = executable();
  if (program === null) await build(`${given}/pentad`);
  else Deno.copyFileSync(program, `${given}/pentad`);
  const boot = async () => cleanUp.adopt(await SystemdHost.make({ given }), (each) => each.close());
  const pair = { given, first: await boot(), second: await boot() };
  for (const [what, step] of Object.entries(STEPS)) {
    if (!await t.step(what, () => step(pair))) break;
  }
});

/**
 * README's commands for Proxmox VE, typed word for word at a terminal, and the way back. These hosts have
 * no DRBD, so the guest has no volume.
 */
// deno-lint-ignore-file no-await-in-loop -- one thing happens after the other
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import { corosyncNodes } from "../../../mod/proxmox/adoption/corosync_conf.ts";
import {
  PMXCFS_DATABASE,
  readPmxcfsDatabase,
} from "../../../mod/proxmox/adoption/pmxcfs_database.ts";
import { textIn } from "../../../mod/proxmox/adoption/tree.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import type { SystemdHost } from "../../support/systemd_host.ts";
import { typeCommand } from "../terminal.ts";
import { bootFreshHosts, type FreshHosts, PASSWORD } from "./fresh_hosts.ts";
import { putFile, pveUnitsMissing, unitLog } from "./pve_units.ts";
import { sh, until } from "./single_host.ts";

const NAME = "README's commands make a pair of two fresh Proxmox VE hosts";
const README = Deno.readTextFileSync(new URL("../../../README.md", import.meta.url));
const [ADOPT = "", DEPLOY = "", PROTECT = "", ...MORE] = README.match(/(?<=^pve1# ).*/gm) ?? [];
const GUEST = "nodes/pve2/qemu-server/200.conf";
const JOB = "vzdump: nightly\n\tschedule 02:00\n\tvmid 200";
const CONF = "/etc/pve/corosync.conf";

function listNodes(text: string): readonly string[] {
  return corosyncNodes(text).map(({ name, rings }) => [name, ...rings.values()].join(" "));
}

/** Types a command, which must ask one question, then exactly these hosts' passwords. Returns the screen. */
async function type(
  host: SystemdHost,
  command: string,
  { reply = "yes", logins = [] as readonly string[], succeeds = true } = {},
): Promise<string> {
  const asked: string[] = [];
  const terminal = [...host.prefix, "script", "/dev/null", "-qec"];
  const { code, screen } = await typeCommand(terminal, `cd; ${command}`, (prompt) => {
    const login = /root@(\w+)'s password/.exec(prompt)?.[1];
    asked.push(login ?? "question");
    return login === undefined ? reply : PASSWORD;
  });
  assert.deepEqual([code === 0, asked], [succeeds, ["question", ...logins]], screen);
  return screen;
}

function readFingerprint(host: SystemdHost): Promise<string> {
  return sh(host, "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d ' ' -f 2");
}

async function adoptFirst({ first }: FreshHosts): Promise<void> {
  assert.deepEqual(MORE, []);
  assert.match((await first.run("apt-get", "update")).err, / 401 /);
  await sh(first, "rm -r /var/lib/apt/lists/*");
  assert.match(await type(first, ADOPT), /drbd-utils[^]*Risk: pentad will replace[^]*yes\/no/);
  await until(first, `grep "name: pve1" ${CONF}`);
}

async function refuseDeployment({ first, second, witness }: FreshHosts): Promise<void> {
  const plan = await type(first, DEPLOY, { reply: "no", succeeds: false });
  assert.match(plan, /Risk: .*read-only on this host/);
  for (const host of [second, witness]) assert.ok(plan.includes(await readFingerprint(host)), plan);

  await putFile(witness, "/usr/local/bin/uname", "#!/bin/sh\necho Linux riscv64\n");
  await sh(witness, "chmod +x /usr/local/bin/uname");
  const foreign = await type(first, DEPLOY, { logins: ["pve2", "witness"], succeeds: false });
  assert.match(foreign, /"witness" is "Linux riscv64"/);
  await sh(witness, "rm /usr/local/bin/uname; ! command -v pentad");

  // A script has a key, and nobody to ask.
  await putFile(second, "/root/.ssh/authorized_keys", await sh(first, "cat /root/.ssh/id_rsa.pub"));
  const refused = await first.run(
    "pentad",
    "deploy",
    "pve2",
    "--fingerprint",
    await readFingerprint(second),
  );
  assert.match(refused.err, /import\.replaces-services/);
  assert.equal(refused.code, EXIT.unsafe);
  await putFile(second, "/root/.ssh/authorized_keys", "");
  await sh(
    second,
    "systemctl is-active corosync; test ! -e /var/lib/pentad -a ! -e /etc/drbd.conf",
  );
}

async function deploySecond({ first, second }: FreshHosts): Promise<void> {
  const screen = await type(first, DEPLOY, { logins: ["pve2", "witness"] });
  assert.match(screen, /backup job "nightly" is kept[^]*vote: the witness votes/);
  for (const host of [first, second]) {
    assert.equal(await sh(host, "findmnt -no FSTYPE /etc/pve"), "fuse.pentad");
    assert.equal(await sh(host, `cd /etc/pve; cat ${GUEST} jobs.cfg`), `memory: 64\n${JOB}`);
    await sh(host, "dpkg --status drbd-utils");
    assert.equal((await host.run("systemctl", "is-enabled", "corosync")).out, "masked");
  }
  const { ha, votes } = JSON.parse((await second.run("pentad", "status", "--json")).out);
  assert.deepEqual([ha.mode, votes.expected], ["armed", 3]);
}

async function protectGuest({ first }: FreshHosts): Promise<void> {
  await sh(first, "systemd-run --service-type=oneshot --remain-after-exit qm start 100");
  assert.match(await type(first, PROTECT), /vm:100 survives the loss of any one host/);
}

async function refuseSave({ second }: FreshHosts): Promise<void> {
  await until(second, `test $(grep -c "quorum_votes: 1" ${CONF}) = 2`);
  const save = `sed s/pve2/pve3/ ${CONF} > ${CONF}.new; mv ${CONF}.new ${CONF}`;
  assert.match((await second.run("sh", "-c", save)).err, /not permitted/);
  assert.deepEqual(listNodes(await sh(second, `cat ${CONF}`)), [
    "pve1 192.0.2.1",
    "pve2 192.0.2.2",
  ]);
}

async function refreshAfterRestart({ second }: FreshHosts): Promise<void> {
  const certificate = "/etc/pve/nodes/pve2/pve-ssl.pem";
  const call = JSON.stringify({ run: null, method: "refreshProxmox", args: [] });
  await sh(second, `rm ${certificate}; systemctl restart pentad`);
  assert.equal((await sh(second, `echo '${call}' | pentad adoption-step`)).trim(), "{}");
  assert.equal(await sh(second, `cat ${certificate}`), "certificate");
}

async function noticeUpdate({ second }: FreshHosts): Promise<void> {
  await sh(second, "systemctl unmask pve-ha-crm");
  await until(second, "pentad status | grep 'proxmox.host-changed.*pve-ha-crm'");
  await sh(second, "pentad install");
  await until(
    second,
    `pentad status --json | tee /root/status | grep serves_proxmox
    ! grep proxmox_host_faults /root/status`,
  );
}

async function revertBoth({ given, first, second }: FreshHosts): Promise<void> {
  await sh(first, "pentad --wait 180 adopt /etc/pve --revert");
  assert.equal(await sh(first, "cat /given/journal"), "100 pve1 boot");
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
  "nothing changes without consent, or with an unfit witness": refuseDeployment,
  "the second joins, and keeps its guest and its backup job": deploySecond,
  "a running guest is protected": protectGuest,
  "corosync.conf lists both, and Proxmox VE cannot save it": refuseSave,
  "a host whose daemon has just restarted waits for its quorum, and gets its certificate":
    refreshAfterRestart,
  "status notices a mask that an update has removed, and its repair": noticeUpdate,
  "both go back as one corosync cluster": revertBoth,
};

const missing = programsMissing("script", "apt-get") ?? await namespacesMissing() ??
  await pveUnitsMissing();

Deno.test(NAME, { ignore: isSkipped(NAME, missing) }, async (t) => {
  await using cleanUp = new AsyncDisposableStack();
  const pair = await bootFreshHosts(cleanUp, [
    { "nodes/pve1/qemu-server/100.conf": "kvm: 0\nmemory: 64\n" },
    { [GUEST]: "memory: 64\n", "jobs.cfg": `${JOB}\n` },
  ]);
  for (const [what, step] of Object.entries(STEPS)) {
    if (!await t.step(what, () => step(pair))) break;
  }
});

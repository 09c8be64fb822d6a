/**
 * A source with its own kernel, which has bonds and VLANs, and the data worker beside it. There is no
 * cluster. This machine's kernel may lack bonds and VLANs, so the switch is a network namespace of the
 * guest. The source's two cards lead to it, and it leads to the worker. `vec0` would be silenced with
 * all else, so the test's own commands enter through the switch too.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { SourceVerbs } from "../../../../mod/base/server/source/verbs.ts";
import { REQUEST_VARIABLE } from "../../../../mod/base/shell/data_verbs.ts";
import { TRY_AGAIN } from "../../../../mod/base/shell/data_worker.ts";
import { shellWord } from "../../../../mod/base/text/shell_word.ts";
import { chrootCommand, runWithPrivateMounts } from "../../../../scripts/lab/debian/chroot.ts";
import { provideMinimalImage } from "../../../../scripts/lab/debian/image.ts";
import { MARK_UPDATED } from "../../../../scripts/lab/debian/machines.ts";
import type { LabHost } from "../../../../scripts/lab/host.ts";
import type { Lab } from "../../../../scripts/lab/lab.ts";
import { must, ran, until } from "../../../../scripts/lab/shell.ts";
import { provideOrdinaryRoot } from "../../../twin/servers/ordinary/root.ts";

export const ADDRESS = "10.77.1.1";
export const ADDRESS_6 = "2001:db8::1";
export const CARDS = { eth0: "52:54:00:00:00:10", eth1: "52:54:00:00:00:11" };
const LIMIT_S = 180;
const WORKER = new URL("../../../twin/servers/source/worker_main.ts", import.meta.url).pathname;

/** Reads /etc/switch, which leaves the link `lan` that carries the source's frames without a tag. */
const SWITCH = String.raw`[ -d /proc/sys/net/ipv6 ] || modprobe ipv6
modprobe -a veth bridge bonding 8021q
ip netns add switch
ip link set vec0 netns switch; ip link set vec1 netns switch
for number in 0 1; do
  ip -n switch link add port$number type veth peer name card$number address 52:54:00:00:00:1$number
done
ip netns exec switch sh -ec '
  ip address add 10.77.0.1/24 dev vec0; ip link set vec0 up
  echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6
  ip link add core type bridge; ip link set core up; ip link set vec1 master core up
  . /etc/switch'
# With /etc/late, the second card comes late, and neither has its name.
if [ -e /etc/late ]; then
  ip -n switch link set card0 netns 1
  (sleep 20; ip -n switch link set card1 netns 1) &
else
  for number in 0 1; do ip -n switch link set card$number netns 1 name eth$number; done
fi
mkdir -p /run/sshd
exec nsenter --net=/run/netns/switch /usr/sbin/sshd -D -oUsePAM=no -oPidFile=none \
  -oForceCommand='exec nsenter -t1 -n sh -c "$SSH_ORIGINAL_COMMAND"'`;

/** Its name makes it a unit that a parked machine runs. */
const SWITCH_UNIT = `[Unit]
DefaultDependencies=no
After=local-fs.target
Before=sysinit.target network-pre.target
[Service]
ExecStart=sh -e /etc/start-switch
ExecStartPost=sh -c 'until [ -e /run/sshd ]; do sleep 0.2; done'
[Install]
WantedBy=sysinit.target`;

/** Gives the only host of a lab a Debian 13 with all network managers, none of them enabled. */
export async function installGuest(lab: Lab): Promise<void> {
  const { disk } = lab.host(1);
  await must("cp", "--sparse=always", (await provideMinimalImage()).disk, disk);

  const script = `echo office > /etc/hostname; echo 127.0.0.1 localhost office > /etc/hosts
    echo ${crypto.randomUUID().replaceAll("-", "")} > /etc/machine-id
    cp /mnt/keys/h1 /etc/ssh/ssh_host_ed25519_key
    install -Dm 600 /mnt/keys/lab.pub /root/.ssh/authorized_keys
    echo ${shellWord(SWITCH)} > /etc/start-switch; : > /etc/switch
    echo ${shellWord(SWITCH_UNIT)} > /etc/systemd/system/kmod-switch.service
    cp /media/etc/apt/sources.list /etc/apt/; cp /media/var/lib/apt/lists/*_* /var/lib/apt/lists/
    cp /media/var/cache/apt/archives/*.deb /var/cache/apt/archives/
    apt-get install -y --no-install-recommends -o DPkg::Options::=--force-unsafe-io \\
      ifenslave bridge-utils network-manager netplan.io mdadm
    apt-get clean
    systemctl enable kmod-switch; systemctl disable NetworkManager networking
    ${MARK_UPDATED}`;
  const root = `${disk}.mounted`;
  await runWithPrivateMounts([
    ["mount", "--mkdir", "-o", "loop", disk, root],
    ["mount", "--bind", lab.share, `${root}/mnt`],
    ["mount", "--bind", "-o", "ro", await provideOrdinaryRoot(), `${root}/media`],
    ["cp", "/etc/hosts", "/etc/resolv.conf", `${root}/etc`],
    chrootCommand(root, script),
    ["umount", "--recursive", root],
  ]);
}

export class StackedGuest {
  readonly host: LabHost;
  readonly #lab: Lab;

  constructor(lab: Lab) {
    this.host = lab.host(1);
    this.#lab = lab;
  }

  /** Prepares the worker, its disk, and root's login at the source's address. */
  async open(): Promise<void> {
    const { folder, share } = this.#lab;
    await must(Deno.execPath(), "bundle", "--quiet", "--output", `${folder}/worker.js`, WORKER);
    await must("rm", "-rf", `${folder}/disk`);
    await must("mkdir", "-p", `${folder}/disk`, `${folder}/bin`);
    await must("mkfs.ext4", "-qF", `${folder}/disk.img`, "32M");

    const options = `-i ${share}/keys/lab -oUserKnownHostsFile=${share}/known_hosts`;
    const ssh = `#!/bin/sh
case "$*" in *" -F "*) exec /usr/bin/ssh "$@" ;; esac
exec /usr/bin/ssh -F none ${options} "$@"`;
    await Deno.writeTextFile(`${folder}/bin/ssh`, ssh, { mode: 0o755 });
    await this.outside(`ip address replace 2001:db8::fe/64 dev br1 nodad`);
  }

  /** Runs a script where the worker and the clients are. */
  async outside(script: string): Promise<string> {
    return (await must(...this.#lab.network.prefix, "sh", "-ec", script)).trim();
  }

  /** Calls a verb as the operation does: again, for as long as the verb asks for that. */
  async call(verb: keyof SourceVerbs): Promise<string> {
    const { folder } = this.#lab;
    const request = { root: `${folder}/disk`, login: { host: ADDRESS, port: null } };
    const worker = `${REQUEST_VARIABLE}=${shellWord(JSON.stringify(request))}
      export ${REQUEST_VARIABLE} PATH=${folder}/bin:$PATH
      ${Deno.execPath()} run -A --no-config ${folder}/worker.js call ${verb}`;
    let printed = "";
    await until(verb, LIMIT_S, async () => {
      const { code, out, err } = await this.#withDisk(worker);
      printed = out + err;
      assert.ok(code === 0 || code === TRY_AGAIN, printed);
      return code === 0;
    });
    return printed;
  }

  /** Waits until the cluster's access works. */
  async expectAccess(): Promise<void> {
    const ssh = `ssh -oConnectTimeout=3 -F ${this.#lab.folder}/disk/source/ssh_config source true`;
    await until("the access works", LIMIT_S, async () => (await this.#withDisk(ssh)).code === 0);
  }

  async expectServing(): Promise<void> {
    for (const address of [ADDRESS, ADDRESS_6]) {
      const ask = `timeout 3 bash -c 'head -c 3 < /dev/tcp/${address}/22' || :`;
      await until(`${address} answers`, LIMIT_S, async () => await this.outside(ask) === "SSH");
    }
    await this.host.must("systemctl is-system-running --wait || :");
  }

  async reset(): Promise<void> {
    await this.host.must("sync");
    await this.host.cut();
    await this.host.boot();
  }

  #withDisk(script: string) {
    const { folder, network } = this.#lab;
    const mounted = `mount -o loop ${folder}/disk.img ${folder}/disk\n${script}`;
    return ran([...network.prefix, "unshare", "--mount", "sh", "-ec", mounted]);
  }
}

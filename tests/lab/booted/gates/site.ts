/** A booted pair with a small whole server and a guest, each on a replicated disk and behind a gate. @module */
import { MOUNTS_FOLDER } from "../../../../mod/base/requirements/places.ts";
import type { StatusDocument } from "../../../../mod/node/view.ts";
import { RECOMMENDED } from "../../../../scripts/build/packages/deb.ts";
import { provideImage } from "../../../../scripts/lab/debian/image.ts";
import { ROUTER } from "../../../../scripts/lab/debian/machines.ts";
import { GUESTS } from "../../../host/guests.ts";
import { BEGIN_SECONDS, isWhole } from "../../forming.ts";
import { BootedSite, type BootedSiteOptions, NODE_NAMES, type NodeName } from "../site.ts";

export const SERVER_ADDRESS = "192.0.2.20";
export const GATED = ["server:office", "vm:100"] as const;

/** A daemon that the test has killed or frozen must stay so. */
const PREPARE_HOST = String.raw`
sed -i 's/^auto vec0 vec1/auto vec0 vmbr0/; s/^iface vec1/iface vmbr0/' /etc/network/interfaces
printf '  pre-up ip link %s\n' 'add vmbr0 address $(cat /sys/class/net/vec1/address) type bridge' \
  'set vec1 master vmbr0 up' >> /etc/network/interfaces
mkdir -p /etc/systemd/system/pentad.service.d
printf '[Service]\nRestart=no\nWatchdogSec=0\n' > /etc/systemd/system/pentad.service.d/test.conf`;

/** The server has only systemd, Perl and what pentad's scripts call, so that its disk is small. */
const MAKE_SERVER = String.raw`top=/server/rootfs; mkdir -p $top; cd $top
mkdir -p usr/bin usr/sbin usr/lib usr/lib64 etc/systemd/system/multi-user.target.wants var tmp root
ln -s usr/bin usr/sbin usr/lib usr/lib64 .; ln -s dash usr/bin/sh; ln -s ../bin/ip usr/sbin/ip || :
files=$(dpkg -L dash coreutils util-linux mount grep sed iproute2 perl-base systemd libsystemd-shared |
  grep -E '^/usr/(bin|lib)/' | while read -r path; do [ -d "$path" ] || echo "$path"; done)
libraries=$(ldd $(echo "$files" | grep -E '/bin/|/systemd/systemd[^/]*$|\.so$') 2> /dev/null |
  grep -P '^\t' | grep -oE '/[^ ]+' | sed 's,^/lib,/usr/lib,' | sort -u)
cp -d --parents --remove-destination $files .; cp -L --parents --remove-destination $libraries .
cp -L /etc/os-release /etc/passwd /etc/group etc; tr -d - < /proc/sys/kernel/random/uuid > etc/machine-id
echo 0 > number; mv /root/talker.pl .
printf '[Service]\nExecStart=/usr/bin/perl /talker.pl ${ROUTER}\n' > etc/systemd/system/talker.service
ln -s ../talker.service etc/systemd/system/multi-user.target.wants
for unit in ldconfig.service systemd-logind.service getty.target timers.target; do
  ln -s /dev/null etc/systemd/system/$unit
done
cd /root; mkfs.ext4 -q -d /server server.raw 120M; rm -r /server`;

/** The BIOS lets the guest's timer run while it waits for a SATA disk, and not always for virtio. */
const DEFINE = String.raw`
for disk in office:server guest:guest; do
  name=${"${disk%:*}"}; image=/root/${"${disk#*:}"}.raw
  pentad disk add $name --size $(($(stat -c %s $image) / 1048576 + 15))M
  until drbdadm role $name | grep -q Primary; do sleep 1; done
  drbdadm role $name | grep -q ^Primary || pentad ha relocate disk:$name nodeA
  until drbdadm role $name | grep -q ^Primary; do sleep 1; done
  dd if=$image of=$(drbdadm sh-dev $name) bs=1M oflag=direct
done
pentad ha stop disk:guest --wait 120; pentad ha remove disk:guest
mkdir -p /etc/pve/nodes/nodeA/qemu-server
printf '%s\n' 'memory: 32' 'kvm: 0' 'vga: none' 'boot: order=sata0' 'sata0: disk:guest' \
  'net0: rtl8139=02:72:00:00:00:01,bridge=vmbr0' > /etc/pve/nodes/nodeA/qemu-server/100.conf
pentad ha add vm:100 --network-gate 1 --stop-timeout 1

pentad ha add ocf:office-files --state stopped --agent heartbeat:Filesystem \
  --param device=$(drbdadm sh-dev office) directory=${MOUNTS_FOLDER}/office fstype=ext4 force_unmount=safe
pentad ha add server:office --state stopped --address ${SERVER_ADDRESS}/24 --addressing static --network-gate 1
pentad ha add group:office --members disk:office,ocf:office-files,server:office
pentad ha start group:office; sync`;

/** Boots new machines that have the images of the server and the guest, but no cluster yet. */
export async function makeGatesSite(options: BootedSiteOptions): Promise<BootedSite> {
  const image = await provideImage("gates", [
    ...RECOMMENDED,
    "systemd-container",
    "qemu-system-x86",
  ]);
  const put = (name: string, bytes: Uint8Array) =>
    `echo ${bytes.toBase64()} | base64 -d > /root/${name}`;
  const nodeA = [
    PREPARE_HOST,
    put("guest.raw", buildGuest()),
    "truncate -s 1M /root/guest.raw",
    put("talker.pl", Deno.readFileSync(`${import.meta.dirname}/talker.pl`)),
    MAKE_SERVER,
  ].join("\n");
  return await BootedSite.makeBare(
    { ...options, image, scripts: { nodeA, nodeB: PREPARE_HOST } },
    0,
  );
}

/** Forms the cluster and defines both resources, unless an earlier run has done that. */
export async function defineGated(site: BootedSite): Promise<void> {
  await site.protect([]);
  const { resources } = await site.nodes.nodeA.mustStatus();
  if (resources.length === 0) await site.run("nodeA", DEFINE);
}

/** Waits until both run on one node, and the other one counts on their gates. Returns the first. */
export async function settle(site: BootedSite, isGated = true): Promise<NodeName> {
  const hasSettled = (status: StatusDocument) =>
    isWhole(status) && status.ha.sole_owners === undefined &&
    status.disks?.every(({ current }) => current.length === NODE_NAMES.length) === true &&
    status.resources.every(({ state }) => state === "started");
  const { resources } = await site.nodes.nodeA.until("both run", hasSettled, BEGIN_SECONDS);
  const [node, other] = GATED.map((id) =>
    resources.find((each) => each.id === id)?.node as NodeName
  );
  if (node === undefined) throw new Error("The server is not defined");
  if (other !== node) await site.run("nodeA", `pentad ha relocate vm:100 ${node}`);

  const isReady = (status: StatusDocument) =>
    hasSettled(status) && status.resources.every((each) => each.node === node) &&
    (!isGated || status.ungated === undefined);
  await site.nodes[peerOf(node)].until("the standby is ready", isReady, BEGIN_SECONDS);
  return node;
}

export function peerOf(node: NodeName): NodeName {
  return node === "nodeA" ? "nodeB" : "nodeA";
}

/** Returns the guest's first three blocks: its code, its number, and a frame of each kind. */
function buildGuest(): Uint8Array {
  const disk = new Uint8Array(3 * 512);
  disk.set(GUESTS.talks);
  disk.set([0x55, 0xaa], 510);

  const ipv4 = (protocol: string) => `08004500007200000000 40${protocol}0000c0000215c00002fe`;
  const marker = new TextEncoder().encode("gate-test-data").toHex();
  const bodies = [`${ipv4("11")}00090009005e0000${marker}`, ipv4("06"), "08060001", "86dd60"];
  for (const [at, body] of bodies.entries()) {
    const frame = `ffffffffffff027200000001${body}`.replaceAll(" ", "");
    disk.set(Uint8Array.fromHex(frame), 1024 + 128 * at);
  }
  return disk;
}

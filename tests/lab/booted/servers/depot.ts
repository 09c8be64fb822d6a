/**
 * A source that differs from the hosts in all that it can: Debian 12 on an emulated PC, with GRUB, an
 * initramfs, swap, a separate /var, and an address that systemd-networkd gets by DHCP. It was
 * installed without security updates, which apt has downloaded since, a kernel among them.
 *
 * @module
 */
import { readableText } from "../../../../mod/host/linux/fs/readable.ts";
import { chrootCommand, runWithPrivateMounts } from "../../../../scripts/lab/debian/chroot.ts";
import { ROUTER } from "../../../../scripts/lab/debian/machines.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { provideFormerRoot } from "../../../twin/servers/source/former_root.ts";
import { CONFIGURE_REDIS } from "./ledger.ts";
import { DROP_DOCUMENTS, type Source } from "./source.ts";

const MAC = "52:54:00:77:01:05";
const ROOT_OFFSET = 1024 ** 2;
const PARTITION = `truncate -s 3G "$0"; printf '1M,1500M,L,*\\n,1G,L\\n,,S\\n' | sfdisk -q "$0"`;

/** Takes the disk's device in `$disk`. */
const INSTALL = `find /etc/systemd/system -lname /dev/null -delete
printf 'LABEL=root / ext4 errors=remount-ro 0 1\\nLABEL=var /var ext4 defaults 0 2\\n' > /etc/fstab
echo 'LABEL=depot-swap none swap sw 0 0' >> /etc/fstab
printf '[Match]\\nName=ens3\\n[Network]\\nDHCP=ipv4\\n' > /etc/systemd/network/lan.network
mkdir -p /etc/initramfs-tools/conf.d /etc/default/grub.d
printf 'MODULES=list\\nRESUME=none\\nCOMPRESSLEVEL=1\\n' > /etc/initramfs-tools/conf.d/small
printf 'GRUB_TIMEOUT=0\\nGRUB_CMDLINE_LINUX="console=ttyS0 mitigations=off"\\n' > /etc/default/grub.d/lab.cfg

get='apt-get -y --no-install-recommends -o DPkg::Options::=--force-unsafe-io'
$get update
$get install --purge initramfs-tools zstd grub-pc redis-server ifupdown- isc-dhcp-client-
printf 'virtio_pci\\nvirtio_blk\\n' >> /etc/initramfs-tools/modules
$get install linux-image-cloud-amd64
grub-install $disk; update-grub
sed -i 's/root=[^ ]* ro /root=LABEL=root ro /' /boot/grub/grub.cfg
echo grub-pc grub-pc/install_devices multiselect /dev/vda | debconf-set-selections

sed -nE 's|^(deb \\S*[^/ ])/? bookworm .*|\\1-security bookworm-security main|p' /etc/apt/sources.list \\
  > /etc/apt/sources.list.d/security.list
$get clean; $get update; $get --download-only full-upgrade; $get --download-only reinstall grub-pc
printf 'APT::Install-Recommends "0";\\nDir::Cache::srcpkgcache "";\\n' > /etc/apt/apt.conf.d/small
systemctl enable systemd-networkd; systemctl mask timers.target
${CONFIGURE_REDIS}
${DROP_DOCUMENTS}
rm -f /etc/ssh/ssh_host_* /var/lib/dbus/machine-id /var/lib/apt/lists/*Translation* /var/cache/apt/*.bin
: > /etc/resolv.conf`;

/** Installs the machine. The shell swallows the arguments that the lab has for a user-mode kernel. */
export async function installDepot(depot: Source): Promise<void> {
  const { disk, name } = depot.host;
  const qemu = "exec qemu-system-x86_64 -nodefaults -vga std -display none -serial stdio -m 768 " +
    `-drive file=${disk},format=raw,if=virtio -netdev tap,id=lan,ifname=${name}.1,script=no ` +
    `-device virtio-net-pci,netdev=lan,mac=${MAC},addr=3,romfile= -device virtio-rng-pci`;
  const image = { disk: await provideDisk(), kernel: ["sh", "-c", qemu], offset: ROOT_OFFSET };
  await depot.install(image, "");
}

/** Starts a DHCP server that answers only the machine's MAC, with the shortest lease that it has. */
export function serveDhcp({ lab, address }: Source): AsyncDisposable {
  const dnsmasq = [
    ...["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--interface=br1"],
    ...[
      `--dhcp-range=${ROUTER},static`,
      `--dhcp-host=${MAC},${address},2m`,
      "--dhcp-authoritative",
    ],
    `--dhcp-leasefile=${lab.folder}/leases`,
  ];
  const args = ["--pdeathsig=KILL", ...lab.network.prefix, ...dnsmasq];
  return new Deno.Command("setpriv", { args, stderr: "null" }).spawn();
}

/** Returns the disk, which is made once, and kept in the user's cache. */
async function provideDisk(): Promise<string> {
  const files = await provideFormerRoot();
  const disk = `${files}.disk`;
  const stamp = `${disk}.recipe`;
  if (readableText(stamp) === INSTALL) return disk;

  await must("rm", "-f", stamp, disk);
  await must("sh", "-ec", PARTITION, disk);
  const device = (await must("losetup", "--find", "--show", "--partscan", disk)).trim();
  const root = `${disk}.mounted`;
  try {
    await runWithPrivateMounts([
      ["partx", "--update", device],
      ["mkfs.ext4", "-q", "-L", "root", `${device}p1`],
      ["mkfs.ext4", "-q", "-L", "var", `${device}p2`],
      ["mkswap", "-L", "depot-swap", `${device}p3`],
      ["mount", "--mkdir", `${device}p1`, root],
      ["mount", "--mkdir", `${device}p2`, `${root}/var`],
      ["cp", "-aT", files, root],
      ["cp", "/etc/hosts", "/etc/resolv.conf", `${root}/etc`],
      // GRUB sees no other disk of this machine.
      ["cp", "-a", device, `${device}p1`, `${root}/dev`],
      ["mount", "-t", "sysfs", "-o", "ro", "sysfs", `${root}/sys`],
      chrootCommand(root, `disk=${device}\n${INSTALL}\nrm $disk*`),
      ["umount", "--recursive", root],
    ]);
  } finally {
    await must("losetup", "--detach", device);
  }
  Deno.writeTextFileSync(stamp, INSTALL);
  return disk;
}

if (import.meta.main) console.log(await provideDisk());

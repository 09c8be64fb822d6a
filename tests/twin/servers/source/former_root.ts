/** The file system of a small machine with Debian 12. @module */
import { folderOf } from "../../../../mod/host/linux/fs/files.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { MASKED, provideDebianRoot } from "../../bed/debian_root.ts";

const PACKAGES = "systemd-sysv,dbus,procps,iproute2,ifupdown,isc-dhcp-client,openssh-server," +
  "rsync,cron,nftables,acl,attr,libcap2-bin";
const BUILD = `[ ! -e "$0" ] || exit 0
rm -rf --one-file-system "$0.new"
unshare --mount debootstrap --variant=minbase --include=${PACKAGES} bookworm "$0.new"
chroot "$0.new" systemctl mask ${MASKED}
: > "$0.new/etc/resolv.conf"
mv -T "$0.new" "$0"`;

/** Returns the root, which is made once, next to that of the hosts. Nobody may modify it. */
export async function provideFormerRoot(): Promise<string> {
  const root = `${folderOf(await provideDebianRoot())}/bookworm`;
  await must("flock", `${root}.lock`, "sh", "-ec", BUILD, root);
  return root;
}

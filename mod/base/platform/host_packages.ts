/** What a host needs besides pentad. The Debian package recommends it, and `deploy` installs it. @module */

/** The packages that `join` and `protect` need, by Debian's names, each with one of its programs. */
export const HOST_PACKAGES: Readonly<Record<string, string>> = {
  "dmsetup": "dmsetup",
  "drbd-utils": "drbdadm",
  "e2fsprogs": "mkfs.ext4",
  "iproute2": "ip",
  "kmod": "modprobe",
  "openssh-client": "ssh",
  "openssh-server": "sshd",
  "psmisc": "fuser",
  "restic": "restic",
  "rsync": "rsync",
  "systemd-container": "systemd-nspawn",
  "thin-provisioning-tools": "thin_dump",
};

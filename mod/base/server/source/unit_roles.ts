/**
 * Tells the units that belong to a machine from those that belong to the server on it. Only the
 * former are listed, so a unit that nobody has heard of is parked, and expected in the container.
 *
 * The lists name units as drop-in directories do (systemd.unit(5)): `a@.service` covers the
 * instances of a template, and `a-.service` every name with that prefix. Pure.
 *
 * @module
 */

export const GATED_TYPES = ["service", "socket", "timer", "path"] as const;

/** A parked machine needs these to boot, mount its disks, offer a console, and shut down. */
export const BASE_UNITS = [
  ...nameUnits("service", "systemd- pentad- dbus dbus-broker kmod- modprobe@ ldconfig apparmor"),
  ...nameUnits("service", "getty@ getty- serial-getty@ console- keyboard-setup plymouth- grub-"),
  ...nameUnits("service", "emergency rescue lvm- lvm2- dm-event blk-availability multipathd"),
  ...nameUnits("service", "mdadm- mdmon@ zfs-import- zfs-load- zfs-mount zfs-volume-wait"),
  ...nameUnits("service", "acpid watchdog wd_keepalive qemu-guest-agent open-vm-tools vgauth hv-"),
  ...nameUnits("socket", "systemd- dbus lvm2- dm-event multipathd acpid"),
  ...nameUnits("timer", "mdadm-"),
];

/** These have the prefix of a base unit, but configure the network, serve, or write to /var. */
export const BASE_EXCEPTIONS = [
  ...nameUnits("service", "systemd-networkd systemd-networkd- systemd-nspawn@ systemd-journal-"),
  ...nameUnits("socket", "systemd-networkd systemd-networkd- systemd-journal-"),
];

/** These look after the hardware, the kernel, the clock and the links, which a container lacks. */
const HARDWARE_UNITS = [
  ...nameUnits("service", "networking ifup@ ifupdown- dhcpcd dhcpcd@ networkd-dispatcher netplan-"),
  ...nameUnits("service", "NetworkManager NetworkManager- wpa_supplicant ModemManager cloud-"),
  ...nameUnits("service", "wpa_supplicant@ iwd connman teamd@ ovs- ovsdb-server openvswitch-"),
  ...nameUnits("service", "chrony ntpsec openntpd smartmontools irqbalance thermald lm-sensors"),
  ...nameUnits("service", "mdmonitor mdmonitor- zfs- fstrim e2scrub_all e2scrub_reap udisks2"),
  ...nameUnits("service", "auditd audit-rules haveged binfmt-support kdump-tools drbd drbd- drbd@"),
  ...nameUnits("service", "iscsid open-iscsi pentad user-runtime-dir@"),
  ...nameUnits("timer", "systemd- fstrim e2scrub_all mdcheck_start mdcheck_continue mdmonitor-"),
  ...nameUnits("socket", "cloud- iscsid sshd-"),
  ...nameUnits("path", "systemd- acpid"),
];

const HOUSEKEEPING = "apt- dpkg- logrotate man-db";

/** A node goes on running these, although its server has them too. */
const SHARED_UNITS = [
  ...nameUnits(
    "service",
    `ssh ssh@ sshd@ sshd- polkit rsyslog unattended-upgrades ${HOUSEKEEPING}`,
  ),
  ...nameUnits("socket", "ssh syslog"),
  ...nameUnits("timer", HOUSEKEEPING),
];

/** True if a unit is of a type that runs or starts programs. */
export function hasGatedType(unit: string): boolean {
  return GATED_TYPES.some((type) => unit.endsWith(`.${type}`));
}

/** True if a parked machine runs this unit. */
export function isBaseUnit(unit: string): boolean {
  return isListed(unit, BASE_UNITS) && !isListed(unit, BASE_EXCEPTIONS);
}

/** True if nobody misses this unit in a container. */
export function isMachineUnit(unit: string): boolean {
  if (unit.startsWith("systemd-nspawn@")) return false;
  return isListed(unit, BASE_UNITS) || isListed(unit, HARDWARE_UNITS);
}

/** True if a node keeps this unit when its server moves out. */
export function isNodeUnit(unit: string): boolean {
  return isMachineUnit(unit) || isListed(unit, SHARED_UNITS);
}

function isListed(unit: string, list: readonly string[]): boolean {
  return list.some((entry) => {
    const [stem = "", type] = entry.split(".");
    return /[-@]$/.test(stem) ? unit.startsWith(stem) && unit.endsWith(`.${type}`) : unit === entry;
  });
}

function nameUnits(type: string, stems: string): string[] {
  return stems.split(" ").map((stem) => `${stem}.${type}`);
}

/**
 * Finds what a guest's definition lets it do past its gate and its replicated disks. A setting that
 * is not known to be harmless counts, so a new one of Proxmox VE cannot open a way unnoticed. Pure.
 *
 * @module
 */
import { type Drive, findSetting, isUnused, listDrives } from "../../base/proxmox/drives.ts";
import { mainValue, propertyIn } from "../../base/text/property_string.ts";
import type { GuestAction } from "../agents/action.ts";
import { isReplicatedOrDisc } from "../agents/vm/disk_links.ts";

/** These are without their numbers. Drives are judged by where they are. */
const HARMLESS: ReadonlySet<string> = new Set(
  `acpi affinity agent allow-ksm amd-sev arch audio autostart balloon bios boot bootdisk cicustom
  cipassword citype ciupgrade ciuser cmode console cores cpu cpulimit cpuunits debug delete
  description efidisk entrypoint env features freeze hookscript hostname hotplug hugepages ide
  intel-tdx ipconfig keephugepages keyboard kvm localtime lxc.idmap machine memory meta
  migrate_downtime migrate_speed mp name nameserver numa onboot ostype parent protection reboot rng
  rootfs sata scsi scsihw searchdomain shares smbios smp sockets spice_enhancements sshkeys startdate
  startup swap tablet tags tdf template timezone tpmstate tty unprivileged unused vcpus vga virtio
  vmgenid vmstatestorage watchdog`.split(/\s+/),
);
const KEY_MAX = 40;

/** Returns why the gate does not silence a guest with this definition; null if it does. */
export function findGuestExit(action: GuestAction): string | null {
  if (action.file === null) return "it has no definition";
  const { text } = action.file;
  if (action.kind === "ct" && findSetting(text, "unprivileged") !== "1") {
    return "it is a privileged container";
  }
  const lock = findSetting(text, "lock");
  if (lock !== null) return "a task of Proxmox VE has locked it";

  const isOpen = (drive: Drive) =>
    drive.snapshot === null && !isUnused(drive) && !isReplicatedOrDisc(action, drive);
  const drive = listDrives(text).find(isOpen);
  if (drive !== undefined) return `its drive ${drive.key} is not on a replicated disk`;

  const [key] = listSettings(text).find(([key, value]) => !isHarmless(key, value)) ?? [];
  if (key === undefined) return null;
  return `its setting ${key.replace(/[^ -~]/g, "").slice(0, KEY_MAX)} may lead past the gate`;
}

/** Returns the settings that are in force or pending, without those of snapshots. */
function listSettings(text: string): (readonly [key: string, value: string])[] {
  const sections = text.split(/^(?=\[)/m)
    .filter((section) => !section.startsWith("[") || /^\[(pve:)?pending\]/i.test(section));
  return sections.flatMap((section) => section.split("\n")).flatMap((line) => {
    const [, key, value = ""] = /^\s*([^\s#[][^:=]*?)\s*[:=]\s*(.*?)\s*$/.exec(line) ?? [];
    return key === undefined ? [] : [[key, value] as const];
  });
}

function isHarmless(key: string, value: string): boolean {
  const name = key.replace(/\d+$/, "");
  // Without a bridge, QEMU sends a card's packets through sockets of the host.
  if (name === "net") return Boolean(propertyIn(value, "bridge"));
  if (name === "serial") return value === "socket";
  if (name === "usb") return mainValue(value, "host") === "spice";
  if (name === "dev") return mainValue(value, "path") === "/dev/net/tun";
  return HARMLESS.has(name) || name.startsWith("lxc.prlimit.");
}

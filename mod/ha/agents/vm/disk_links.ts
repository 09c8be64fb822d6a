/**
 * Replicated disks in definitions that Proxmox VE reads. Its parser takes `disk:NAME` for a volume
 * on a storage, but keeps the path of a device. So such a definition names a link, which the driver
 * creates before the start: `scsi0: /dev/pentad/NAME,shared=1`.
 *
 * @module
 */
import { isDiskName } from "../../../base/cluster/replicated_disk.ts";
import type { GuestAction } from "../action.ts";
import { type Drive, listStartDrives } from "../../../base/proxmox/drives.ts";
import { propertyIn } from "../../../base/text/property_string.ts";

export const DISK_LINKS = "/dev/pentad";

/** Returns the replicated disks that the guest's next start opens by their links. */
export function linkedDisks({ file }: GuestAction): readonly string[] {
  if (!file?.text.includes(DISK_LINKS)) return [];
  const names = listStartDrives(file.text).filter(isLink)
    .map(({ source }) => source.slice(DISK_LINKS.length + 1));
  return [...new Set(names.filter(isDiskName))];
}

/** Returns the disks of the guest's volumes on storages of the type `pentad`. */
export function listVolumeDisks({ file }: GuestAction): readonly string[] {
  return Object.values(file?.volumes ?? {});
}

/** True if the running guest may write to anything but replicated disks, or drives real hardware. */
export function hasForeignDevices(action: GuestAction): boolean {
  const [inForce = ""] = (action.file?.text ?? "").split(/^\[/m);
  const isHarmless = (drive: Drive) => isReplicatedOrDisc(action, drive);
  return /^(hostpci|virtiofs)\d+:/m.test(inForce) || !listStartDrives(inForce).every(isHarmless);
}

export function isReplicatedOrDisc({ file }: GuestAction, drive: Drive): boolean {
  return propertyIn(drive.value, "media") === "cdrom" || drive.storage === "disk" ||
    isLink(drive) || Object.hasOwn(file?.volumes ?? {}, drive.source);
}

function isLink({ source }: Drive): boolean {
  return source.startsWith(`${DISK_LINKS}/`);
}

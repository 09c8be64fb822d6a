/**
 * Replicated disks in definitions that Proxmox VE reads. Its parser takes `disk:NAME` for a volume
 * on a storage, but keeps the path of a device. So such a definition names a link, which the driver
 * creates before the start: `scsi0: /dev/pentad/NAME,shared=1`.
 *
 * @module
 */
import { isDiskName } from "../../../base/cluster/replicated_disk.ts";
import { findDiskOfVolumeId, STORAGE_TYPE } from "../../../base/volumes/volume.ts";
import type { GuestAction } from "../action.ts";

export const DISK_LINKS = "/dev/pentad";

const DRIVE = /^((?:ide|sata|scsi|virtio|efidisk|tpmstate|mp)\d+|rootfs):[ \t]*(\S+)/gm;
const VOLUME = new RegExp(`(?:^|,)(?:file=|volume=)?${DISK_LINKS}/([^,]+)`);

/** Returns the replicated disks that the guest's next start opens by their links. */
export function linkedDisks({ file }: GuestAction): readonly string[] {
  if (!file?.text.includes(DISK_LINKS)) return [];
  const names = listDrives(file.text).map((value) => VOLUME.exec(value)?.[1] ?? "");
  return [...new Set(names.filter(isDiskName))];
}

/** Returns the disks of the guest's volumes on storages of the type `pentad`. */
export function listVolumeDisks({ file }: GuestAction): readonly string[] {
  if (!file?.text.includes(STORAGE_TYPE)) return [];
  return listDrives(file.text).flatMap((value) => value.split(","))
    .flatMap((part) => findDiskOfVolumeId(part.replace(/^(file|volume)=/, "")) ?? []);
}

/** True if the running guest may write to anything but replicated disks, or drives real hardware. */
export function hasForeignDevices({ file }: GuestAction): boolean {
  const [inForce = ""] = (file?.text ?? "").split(/^\[/m);
  const isHarmless = (part: string) =>
    part === "media=cdrom" || part.startsWith("disk:") || part.startsWith(`${DISK_LINKS}/`) ||
    findDiskOfVolumeId(part) !== null;
  const isForeign = (drive: string) =>
    !drive.split(",").some((part) => isHarmless(part.replace(/^(file|volume)=/, "")));
  return /^(hostpci|virtiofs)\d+:/m.test(inForce) || listDrives(inForce).some(isForeign);
}

/** Returns the values of the drives in a definition, after its pending changes. */
function listDrives(definition: string): readonly string[] {
  const sections = definition.split(/^(?=\[)/m);
  const inForce = sections.filter((text) => /^(?!\[)|^\[(pve:)?pending\]/i.test(text));
  const drives = new Map<string, string>();
  for (const [, key = "", value = ""] of inForce.join("").matchAll(DRIVE)) drives.set(key, value);
  return [...drives.values()];
}

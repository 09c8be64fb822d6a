/** What the definition of a guest on replicated disks should say. Pure. @module */
import { STORAGE_ID } from "../../base/volumes/volume.ts";
import {
  AIO_MODE,
  CACHE_MODE,
  describeHarm,
  type Drive,
  findGuestAt,
  findSetting,
  findUnfitMode,
  type GuestPlace,
  isHardDisk,
  isUnused,
  listDrives,
  nameProgram,
  takesCacheMode,
} from "../../base/proxmox/drives.ts";
import type { Storage } from "../../base/proxmox/storages.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import { propertyIn } from "../../base/text/property_string.ts";
import { DISK_LINKS } from "../../ha/agents/vm/disk_links.ts";
import type { DriveFault } from "../../node/view.ts";

/**
 * Returns the definition with the modes that its replicated drives lack; null if nothing is to change.
 * A task that has written a `lock:` line may work from a copy of the definition, so that waits.
 */
export function addCacheMode(text: string): string | null {
  if (findSetting(text, "lock") !== null) return null;
  const lines = text.split("\n");
  for (const drive of listCachedDrives(text)) {
    const missing = [
      ...propertyIn(drive.value, "aio") === null ? [AIO_MODE] : [],
      ...takesCacheMode(drive) ? [CACHE_MODE] : [],
    ];
    if (missing.length > 0) lines[drive.line] = [lines[drive.line]?.trimEnd(), ...missing].join();
  }
  const edited = lines.join("\n");
  return edited === text ? null : edited;
}

/** Returns the replicated hard disks whose line has a cached mode, or will get one. */
export function listCachedDrives(text: string): readonly Drive[] {
  return listDrives(text).filter((each) =>
    isReplicated(each) && isHardDisk(each) && findUnfitMode(each) === null
  );
}

/** Describes a drive that QEMU opened before its line had the cache mode. */
export function describeDirectDrive({ id, vmid }: GuestPlace, { key }: Drive): DriveFault {
  return {
    code: "ha.cache-mode",
    what: `${key} of ${id} still uses direct I/O, so its copies can differ`,
    fix: `migrate the guest, or run qm reboot ${vmid}`,
  };
}

export function listDriveFaults(
  path: string,
  text: string,
  storages: ReadonlyMap<string, Storage>,
): readonly DriveFault[] {
  const [guest, drives] = [findGuestAt(path), listDrives(text)];
  if (guest === null || !drives.some(isReplicated)) return [];
  const set = `on ${guest.node}, run ${nameProgram(guest)} set ${guest.vmid}`;
  const unfit = drives.filter((each) => isReplicated(each) && findUnfitMode(each) !== null);
  const local = drives.filter((each) =>
    isUnused(each) && each.snapshot === null && !isReplicated(each) &&
    !storages.get(each.storage)?.isShared
  );
  return [
    ...unfit.map((drive) => {
      const { key, value } = drive;
      const mode = findUnfitMode(drive);
      const harm = describeHarm(mode);
      const kept = value.split(",").filter((each) => !/^(cache=|aio=native)/.test(each));
      const isMended = drives.some((each) =>
        each.key === key && each.isPending && !unfit.includes(each)
      );
      const edit = `${set} --${key} ${shellWord([...kept, CACHE_MODE].join())}; then `;
      const fix = `${isMended ? "" : edit}reboot the guest through Proxmox VE`;
      return { code: "ha.cache-mode", what: `${key} of ${guest.id} has ${mode}, so ${harm}`, fix };
    }),
    ...local.map(({ key, source }) => ({
      code: "ha.unused-volume",
      what: `${guest.id} still has the unused local volume ${source}, which hinders its migrations`,
      fix: `to destroy it: ${set} --delete ${key}`,
    })),
  ];
}

function isReplicated({ storage, source, snapshot }: Drive): boolean {
  return snapshot === null && (STORAGE_ID.test(storage) || source.startsWith(`${DISK_LINKS}/`));
}

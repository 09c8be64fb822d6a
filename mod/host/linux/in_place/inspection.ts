/** Finds out whether a volume can be protected in place, and changes nothing. @module */
import { basename } from "node:path";
import { isStablePath } from "../../../base/cluster/disk_facts.ts";
import {
  isFormerMount,
  OVERRIDES_FOLDER,
  type OwnVolume,
  type VolumeFinding,
} from "../../../base/replication/in_place.ts";
import { HOST_OWN, isWithin } from "../../../base/requirements/places.ts";
import type { DataRequest, DataResult } from "../../../base/shell/data_verbs.ts";
import { formatBytes } from "../../../base/size.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { run } from "../data/programs.ts";
import { isInFstab } from "../data/volumes.ts";
import { showsBlankDevice } from "../disk/signature.ts";
import { infoAt, isThere } from "../fs/files.ts";
import { readableText } from "../fs/readable.ts";
import { isRedirectable } from "../fs/resolver.ts";
import { type Mount, mountBelow, readMounts } from "../fuse/mountinfo.ts";
import { outputOf } from "../system/command.ts";
import { UNITS_FOLDER } from "./boot_mount.ts";
import { listDevicesWith, readUuid, resolveSource } from "./devices.ts";
import { countEntries, listRenameObstacles } from "./layout.ts";

/** These links follow the device, unlike those that name its content. The best kind is first. */
const STABLE_LINKS = [
  "mapper/",
  "zvol/",
  "md/",
  "disk/by-id/",
  "disk/by-partuuid/",
  "disk/by-path/",
];
/** With these, it is not simply mounted at boot, or has parts that could not move along. */
const UNFIT_OPTION = /^(ro|noauto|r?bind|_netdev|.*automount|.*quota.*|(logdev|rtdev|dax)\b.*)$/;

/** Returns a finding for each directory that is not on one of the system's own file systems. */
export async function inspectVolumes(
  { paths }: DataRequest<"inspect-volumes">,
): Promise<VolumeFinding[]> {
  const findings: VolumeFinding[] = [];
  for (const path of paths) {
    const mount = mountBelow(readMounts(), path);
    if (!mount?.source.startsWith("/dev/")) continue;
    if (HOST_OWN.some((own) => isWithin(own, mount.target))) continue;

    const { bytes = 0, freeBytes = 0 } = capacitySync(path) ?? {};
    const room = { path, usedBytes: bytes - freeBytes, freeBytes };
    const volume = await describeVolume(path, mount).catch(messageOf);
    if (typeof volume === "string") findings.push({ ...room, obstacle: volume });
    else findings.push({ ...room, volume, topEntries: await countEntries(path) });
  }
  return findings;
}

/** Returns the reason if the volume does not qualify. */
async function describeVolume(path: string, mount: Mount): Promise<OwnVolume | string> {
  const { type, target } = mount;
  if (type !== "ext4" && type !== "xfs") return `it is on ${type}, not on ext4 or XFS`;
  if (target !== path) return `it is only a part of the volume at ${target} (see --data)`;
  const other = readMounts().find((each) =>
    each.id !== mount.id && (each.device === mount.device || isWithin(each.target, path))
  );
  if (other !== undefined) return `the mount at ${other.target} uses its volume`;
  if (await isRedirectable(path)) return "a user can change a directory above it";

  const name = basename(Deno.realPathSync(`/sys/dev/block/${mount.device}`));
  const kind = (await run("lsblk", "-dnr", "-o", "TYPE", `/dev/${name}`)).trim();
  if (!/^(disk|part|lvm|raid\d+)$/.test(kind) || /^(drbd|loop|nbd|rbd|z?ram)/.test(name)) {
    return `${mount.source} is no local disk, partition, array or logical volume`;
  }
  if (type === "ext4" && !isThere(`/proc/fs/jbd2/${name}-8`)) {
    return "its file system has no journal of its own";
  }
  const [obstacle] = await listRenameObstacles({ path });
  if (obstacle !== undefined) return `${obstacle.what} (${obstacle.remedy})`;
  if (!await isInstalled("dmsetup")) return "dmsetup is not installed";

  const uuid = await readUuid(`/dev/${name}`);
  const unit = (await run("systemd-escape", "--path", "--suffix=mount", path)).trim();
  if (!isFormerMount({ uuid, unit })) return "it has no UUID, or its path is too long";
  const twin = (await listDevicesWith(uuid)).find((each) => each !== name);
  if (twin !== undefined) return `/dev/${twin} has the same UUID`;

  const entry = await readEntry(path, unit);
  if (entry === null || await resolveSource(entry.source) !== name) {
    return `it needs either one line in /etc/fstab, or a mount unit in ${UNITS_FOLDER}`;
  }
  const unfit = entry.options.split(",").find((option) => UNFIT_OPTION.test(option));
  if (unfit !== undefined) return `it is mounted with the option ${unfit}`;

  const device = await findStablePath(name);
  const token = crypto.randomUUID().slice(-12);
  return { path, device, ...await measureDevice(device), type, uuid, unit, entry, token };
}

/** Returns what mounts the path at boot; null unless that is exactly one thing that pentad can disable. */
async function readEntry(path: string, unit: string): Promise<OwnVolume["entry"] | null> {
  const hasUnit = isThere(`${UNITS_FOLDER}/${unit}`);
  if (hasUnit === isInFstab(path) || isThere(`${OVERRIDES_FOLDER}/${unit}`)) return null;

  if (hasUnit) {
    // For a unit that is mounted, `systemctl show` reports what the kernel has.
    const text = await run("systemctl", "cat", "--", unit);
    const read = (key: string) =>
      [...text.matchAll(new RegExp(`^ *${key} *=(.*)`, "gm"))].at(-1)?.[1]?.trim() ?? "";
    return { source: read("What"), options: read("Options") || "defaults", pass: 0 };
  }
  const table = await run(
    "findmnt",
    "--fstab",
    "--json",
    "-o",
    "SOURCE,OPTIONS,PASSNO",
    "-M",
    path,
  );
  const [{ source, options, passno }, ...others] = JSON.parse(table).filesystems;
  return others.length > 0
    ? null
    : { source, options: options ?? "defaults", pass: Number(passno) };
}

async function findStablePath(name: string): Promise<string> {
  const links = (await run("udevadm", "info", "--query=symlink", `/dev/${name}`)).split(/\s+/)
    .sort();
  // As for any disk, the last one of a kind is preferred, which is `wwn-`.
  return STABLE_LINKS.flatMap((kind) => links.filter((link) => link.startsWith(kind)).reverse())
    .map((link) => `/dev/${link}`).find(isStablePath) ?? `/dev/${name}`;
}

/** Returns what keeps this host from mounting a copy of the volume, or from keeping one on `device`. */
export async function checkVolumeStandby(
  { volume: { type, bytes, uuid }, device }: DataRequest<"check-volume-standby">,
): Promise<DataResult<"check-volume-standby">> {
  const lack = (what: string, remedy: string) => [{ what, remedy }];
  const isKnown = readableText("/proc/filesystems")?.includes(`\t${type}\n`) ||
    (await outputOf(["modprobe", "--dry-run", type])).code === 0;
  if (!isKnown) return lack(`the kernel cannot mount ${type}`, "boot one that can");
  if (device === null) return [];

  const another = "choose another --standby-device";
  if (!infoAt(device)?.isBlockDevice) return lack(`there is no device ${device}`, another);
  const { code, out } = await outputOf(["blkid", "-p", device]);
  if (!showsBlankDevice(code, out)) {
    return lack(`${device} is not empty`, `run wipefs -a ${device}, if its data is not needed`);
  }
  const offered = await measureDevice(device);
  if (offered.bytes < bytes) {
    return lack(`${device} is smaller than the volume's ${formatBytes(bytes)}`, another);
  }
  const [twin] = await listDevicesWith(uuid);
  if (twin !== undefined) return lack(`/dev/${twin} has the volume's UUID`, "give it a new one");
  return await isInstalled("dmsetup") ? [] : lack("dmsetup is not installed", "install it");
}

async function measureDevice(device: string): Promise<Pick<OwnVolume, "bytes" | "sectorBytes">> {
  const [bytes, sectorBytes] = (await run("blockdev", "--getsize64", "--getss", device)).split(
    "\n",
  );
  return { bytes: Number(bytes), sectorBytes: Number(sectorBytes) };
}

function isInstalled(program: string): Promise<boolean> {
  return outputOf([program, "--help"]).then(() => true, () => false);
}

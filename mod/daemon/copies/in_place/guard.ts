/**
 * Keeps a host from mounting a volume behind DRBD's back. With external metadata, a copy looks like
 * any file system, and only the kernel's exclusive claim stops a mount, whatever name that uses.
 * DRBD has the claim while the copy is attached. Otherwise a small mapping of the device mapper has
 * it, which udev creates before it tells systemd of the device.
 *
 * A mount that fails would halt the boot, so the former mount unit is also replaced by an idle one.
 *
 * @module
 */
import {
  type FormerMount,
  OVERRIDES_FOLDER,
  RULES_FOLDER,
} from "../../../base/replication/in_place.ts";
import { locateInSysfs } from "../../../host/linux/disk/device_paths.ts";
import {
  listFolder,
  makeFolder,
  pathExists,
  readSmallText,
  removePath,
  statPath,
  writeDurably,
} from "../../../host/linux/fs/off_thread.ts";
import { readableNames, readableValue } from "../../../host/linux/fs/readable.ts";
import { must } from "../programs.ts";

const DMSETUP = "/sbin/dmsetup";

/** Installs the guards. `device` is null for a copy with internal metadata, which hides its UUID. */
export async function guardVolume(
  name: string,
  { uuid, unit }: FormerMount,
  device: string | null,
): Promise<void> {
  const idle = "[Unit]\nConditionPathExists=!/\n\n[Mount]\nWhat=none\n";
  await install(OVERRIDES_FOLDER, unit, formatHeading(name) + idle);
  if (device === null) return await removeRule(name);

  const file = `${RULES_FOLDER}/${nameRule(name)}`;
  if (!await pathExists(file) && !await pathExists(DMSETUP)) {
    throw new Error(`${DMSETUP} is not installed`);
  }
  // A snapshot of a logical volume has the same UUID, and must stay usable.
  const mapping = readableValue(`${locateInSysfs((await statPath(device))?.rdev ?? 0)}/dm/name`);
  const rule = [
    'ACTION!="remove", SUBSYSTEM=="block", KERNEL!="drbd*|loop*"',
    `ENV{ID_FS_UUID}=="${uuid}", ENV{DM_NAME}=="${mapping ?? ""}"`,
    // udev keeps a rule for some seconds after its file is gone.
    `TEST=="${file}"`,
    `RUN+="${DMSETUP} create ${
      prefixClaim(name)
    }%k --readonly --noudevsync --table '0 8 linear %M:%m 8'"`,
  ];
  await install(RULES_FOLDER, nameRule(name), `${formatHeading(name)}${rule.join(", ")}\n`);
}

/** Has udev claim a device that nothing holds. Its rule decides whether that is still the volume. */
export async function renewClaim(name: string, device: string): Promise<void> {
  if (!await pathExists(`${RULES_FOLDER}/${nameRule(name)}`)) return;
  const number = (await statPath(device))?.rdev;
  if (!number || readableNames(`${locateInSysfs(number)}/holders`).length > 0) return;
  await must("udevadm", "trigger", "--settle", device);
}

/** Ends udev's claim, so that DRBD can take the device. */
export async function releaseClaim(name: string): Promise<void> {
  for (const device of readableNames("/sys/block")) {
    const mapping = readableValue(`/sys/block/${device}/dm/name`);
    if (!mapping?.startsWith(prefixClaim(name))) continue;
    await must(DMSETUP, "remove", "--retry", mapping).catch((error) => {
      // A claim that fails, because DRBD has the device, exists for a moment too.
      if (readableValue(`/sys/block/${device}/dm/name`) === mapping) throw error;
    });
  }
}

/** Removes the guards of a disk, if it has any. */
export async function removeGuards(name: string): Promise<void> {
  const units = (await listFolder(OVERRIDES_FOLDER)).filter((each) => each.endsWith(".mount"));
  for (const path of units.map((unit) => `${OVERRIDES_FOLDER}/${unit}`)) {
    const text = await readSmallText(path).catch(() => null);
    if (!text?.startsWith(formatHeading(name))) continue;
    await removeRule(name);
    await removePath(path);
  }
}

async function removeRule(name: string): Promise<void> {
  await removePath(`${RULES_FOLDER}/${nameRule(name)}`);
  await releaseClaim(name);
}

async function install(folder: string, file: string, text: string): Promise<void> {
  if (await readSmallText(`${folder}/${file}`) === text) return;
  await makeFolder(folder, 0o755);
  await writeDurably(`${folder}/${file}`, text, 0o644);
}

function formatHeading(name: string): string {
  return `# pentad replicates this volume as the disk ${name}, so only DRBD may use it.\n`;
}

function nameRule(name: string): string {
  return `99-pentad-volume-${name}.rules`;
}

function prefixClaim(name: string): string {
  return `pentad-claim.${name}.`;
}

/**
 * Takes a volume from its host, so that DRBD can attach it, and gives it back. Both work on the bare
 * volume, which the kernel refuses to mount while DRBD has it. So the way back needs nothing of DRBD.
 *
 * @module
 */
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../../base/problem/message_of.ts";
import {
  listMountOptions,
  OVERRIDES_FOLDER,
  type OwnVolume,
  RULES_FOLDER,
  type VolumeHandover,
} from "../../../base/replication/in_place.ts";
import type { DataRequest } from "../../../base/shell/data_verbs.ts";
import { TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import { run } from "../data/programs.ts";
import { unsealDirectory } from "../data/seal.ts";
import { removeMountPoint } from "../data/set_aside.ts";
import { findDevice } from "../data/volumes.ts";
import { DataWorkerError } from "../data/worker_call.ts";
import { folderOf, infoAt, isThere } from "../fs/files.ts";
import { readableNames, readableValue } from "../fs/readable.ts";
import { openDirectory } from "../fs/resolver.ts";
import { outputOf } from "../system/command.ts";
import { disableBootMount, enableBootMount } from "./boot_mount.ts";
import { findKernelName, readUuid } from "./devices.ts";
import { nestContent, restoreContent } from "./layout.ts";

/** A process that is exiting, or an unread event of the observer, has let go after this. */
const PATIENCE_MS = 3000;
const POLL_MS = 50;
const RETRY_MS = 1000;

/** Leaves the volume unmounted, also at boot, without a mount point, and with the layout of a service's disk. */
export async function takeVolume({ volume, root }: VolumeHandover): Promise<void> {
  await mustHoldFileSystem(volume);
  await disableBootMount(volume);

  for (const path of [volume.path, locateWorkMount(root)]) await unmount(volume, path);
  if (!await becomesTrue(async () => !await isMountedAnywhere(volume))) {
    throw new Error(
      `${volume.device} is still mounted elsewhere, as in a container; stop that first`,
    );
  }
  await removeMountPoint(volume.path);

  await useWorkMount({ volume, root }, (top) => nestContent(top, volume));
}

/**
 * Reverses {@link takeVolume}, or any part of it, on this copy of the volume. It never gives up,
 * because no other command could finish its work. What is in the way is shown as its progress.
 */
export async function returnVolume(request: DataRequest<"return-volume">): Promise<void> {
  while (true) {
    try {
      return await attemptReturn(request);
    } catch (error) {
      console.log(`trying again, because ${messageOf(error).split("\n")[0]}`);
      await delay(RETRY_MS);
    }
  }
}

async function attemptReturn(
  { volume, root, copies }: DataRequest<"return-volume">,
): Promise<void> {
  const { path, device } = volume;
  if (!await becomesTrue(() => isReleased(volume))) {
    throw new Error(`DRBD has not released ${device} yet`);
  }
  await mustHoldFileSystem(volume);

  await useWorkMount({ volume, root }, (top) => restoreContent(top, volume, copies));
  await revealFileSystem(device);
  await unsealDirectory(path);
  await removeMountPoint(path);

  // A guard that came back after a power cut would keep the volume from being mounted.
  await outputOf(["sync", OVERRIDES_FOLDER, RULES_FOLDER]);
  await enableBootMount(volume);
  if (!await isMountedAt(volume, path)) await mount(volume, path);
}

/** After a boot, the device may be late, or another one may have its name. */
async function mustHoldFileSystem({ device, uuid }: OwnVolume): Promise<void> {
  if (await readUuid(device) === uuid) return;
  throw new DataWorkerError(`${device} does not hold the file system ${uuid}`, TRY_AGAIN);
}

async function isReleased(volume: OwnVolume): Promise<boolean> {
  if (isThere(`${OVERRIDES_FOLDER}/${volume.unit}`)) return false;
  const name = await findKernelName(volume.device);
  if (name === null || await isMountedAnywhere(volume)) return true;
  return !infoAt(volume.device)?.isFile &&
    readableNames(`/sys/class/block/${name}/holders`).length === 0;
}

/** On a volume that pentad has created, DRBD's signature hides the file system from udev and fsck. */
async function revealFileSystem(device: string): Promise<void> {
  const { out } = await outputOf(["blkid", "-p", "-s", "TYPE", "-o", "value", device]);
  if (out.trim() === "drbd") await run("wipefs", "--all", "--types", "drbd", device);
  // udev has not seen what DRBD wrote.
  if (!device.startsWith("/dev/") || !isThere("/run/udev/control")) return;
  await outputOf(["udevadm", "trigger", "--settle", device]);
}

function locateWorkMount(root: string): string {
  return `${root}.handover/top`;
}

/** Mounts the volume where no user can reach it. */
async function useWorkMount(
  { volume, root }: VolumeHandover,
  work: (top: string) => Promise<void>,
): Promise<void> {
  const top = locateWorkMount(root);
  await run("mkdir", "-p", "-m", "700", folderOf(top));
  if (!await isMountedAt(volume, top)) await mount(volume, top);

  await work(top);

  await run("sync", "-f", top);
  await unmount(volume, top);
  await run("rmdir", top, folderOf(top));
}

async function mount(volume: OwnVolume, path: string): Promise<void> {
  using target = await openDirectory(path, { create: 0o755 });
  const options = ["-t", volume.type, "-o", ["rw", ...listMountOptions(volume)].join()];
  await run("mount", "--no-canonicalize", ...options, "--", volume.device, target.mountPoint);
}

async function unmount(volume: OwnVolume, path: string): Promise<void> {
  const isUnmounted = async () =>
    !await isMountedAt(volume, path) || (await outputOf(["umount", path])).code === 0;
  if (await becomesTrue(isUnmounted)) return;
  throw new Error(`cannot unmount ${path}; stop what uses it (see fuser -vm)`);
}

async function isMountedAt({ device }: OwnVolume, path: string): Promise<boolean> {
  const number = readableValue(`/sys/class/block/${await findKernelName(device)}/dev`);
  return number !== null && isThere(path) && findDevice(Deno.realPathSync(path)) === number;
}

/** Unlike the table of mounts, sysfs knows of all namespaces. */
async function isMountedAnywhere({ device, type }: OwnVolume): Promise<boolean> {
  const name = await findKernelName(device);
  return name !== null && isThere(`/sys/fs/${type}/${name}`);
}

async function becomesTrue(holds: () => Promise<boolean>): Promise<boolean> {
  const end = performance.now() + PATIENCE_MS;
  while (!await holds()) {
    if (performance.now() > end) return false;
    await delay(POLL_MS);
  }
  return true;
}

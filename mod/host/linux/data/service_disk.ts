/** Creates, opens, grows and deletes the file system on a service's replicated disk. @module */
import type { DataRequest } from "../../../base/shell/data_verbs.ts";
import { TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import { sizeVolumeIn } from "../../../base/snapshots/layout.ts";
import { findPoolDevice } from "../../../base/snapshots/mappings.ts";
import { infoAt, isThere } from "../fs/files.ts";
import { nullIfAbsent, removePath } from "../fs/off_thread.ts";
import { openDirectory, openEntry, type PathHandle } from "../fs/resolver.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { cancelPool, createPool, erasePool, growPool } from "../pool/creation.ts";
import { measureDevice } from "../pool/header.ts";
import { outputOf } from "../system/command.ts";
import { run } from "./programs.ts";
import { DataWorkerError } from "./worker_call.ts";
import { fillWithZeros, isOnDirectFile } from "./zero_fill.ts";

const ZVOLS = "/dev/zvol/";

/** Opens the disk that is mounted at `root`. It cannot be unmounted while the handle is open. */
export async function openDisk(root: string): Promise<PathHandle> {
  const disk = await openDirectory(root).catch(nullIfAbsent);
  if (disk !== null && disk.info.dev !== Deno.statSync(`${disk.pinned}/..`).dev) return disk;
  disk?.[Symbol.dispose]();
  throw new DataWorkerError(`the disk is not mounted at ${root}`, TRY_AGAIN);
}

/** Creates the file system on a device that nothing else has used yet. */
export async function formatDisk(
  { device, inodes, isZeroed, isInFiles, volumeBytes }: DataRequest<"format-disk">,
): Promise<void> {
  const isWritable = infoAt(device)?.isBlockDevice &&
    await Deno.open(device, { write: true }).then((file) => file.close()).then(
      () => true,
      () => false,
    );
  if (!isWritable) throw new DataWorkerError(`${device} is not writable on this host`, TRY_AGAIN);

  await erasePool(device);
  const isFilled = isInFiles && isOnDirectFile(device) && await fillWithZeros(device, console.log);
  const volume = volumeBytes === undefined ? device : await createPool(device, volumeBytes);

  const layout = ["-b", "4096", "-m", "0", "-N", String(inodes)];
  const format = (options: string) =>
    run("mkfs.ext4", "-q", "-F", ...layout, "-e", "remount-ro", "-E", options, volume);
  if (!isZeroed && !isFilled && volume === device) return void await format("nodiscard");

  // Zeroing the journal and the inode tables would take gigabytes of a thin pool, and mark those
  // blocks of a file as unwritten again. e2fsprogs has this option since 1.47.
  await format("nodiscard,assume_storage_prezeroed=1").catch(() => format("nodiscard"));
}

/** Grows the mounted file system to the size of its device, or of its volume in a pool. */
export async function growFileSystem(
  { root, device, volumeBytes }: DataRequest<"grow-file-system">,
): Promise<void> {
  using disk = await openDisk(root);
  const { type, source = "" } = mountAt(readMounts(), disk.path) ?? {};
  if (type === "xfs") return void await run("xfs_growfs", root);

  const hasPool = findPoolDevice(source) !== null;
  if (hasPool) await growPool(root, volumeBytes ?? sizeVolumeIn(await measureDevice(device)));
  // The file system will overwrite a conversion that has been prepared behind it.
  else await cancelPool(root);

  // resize2fs prints its version first, so the error keeps every line.
  const { code, err } = await outputOf(["resize2fs", "--", hasPool ? source : device]);
  if (code !== 0) throw new Error(err.trim());
}

/** Deletes this host's volume of a disk that has been removed, and the disk's mount point. */
export async function deleteVolume(
  { disk, volume, root }: DataRequest<"delete-volume">,
): Promise<void> {
  const loops = await outputOf(["losetup", "--associated", volume]);
  if (isThere(`/etc/drbd.d/${disk}.res`) || loops.out !== "") {
    throw new DataWorkerError(`the disk ${disk} is still in use`, TRY_AGAIN);
  }

  if (!volume.startsWith("/dev/") || !infoAt(volume)?.isBlockDevice) {
    using file = await openEntry(volume).catch(nullIfAbsent);
    if (file !== null) await removePath(file.at);
  } else if (volume.startsWith(ZVOLS) && volume.includes("/", ZVOLS.length)) {
    await run("zfs", "destroy", "-r", volume.slice(ZVOLS.length));
  } else await run("lvremove", "--yes", "--", volume);
  await outputOf(["rmdir", "--", root]);
}

/** The file that holds DRBD's metadata for a copy whose device has no room for that. @module */
import { FILES_FOLDER } from "../../../base/cluster/disk_place.ts";
import type { ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";
import { pathExists } from "../../../host/linux/fs/off_thread.ts";
import { createVolume, deleteVolume, openVolume, volumeBytes } from "../volumes.ts";

/** Returns the file's loop device. First creates the file, or enlarges it for a disk that grows. */
export async function openMetadataFile(
  name: string,
  { size, growth }: ReplicatedDisk,
): Promise<string> {
  const bytes = growth?.size ?? size ?? 0;
  await createVolume(locateFile(name), volumeBytes(bytes) - bytes, FILES_FOLDER);
  return await openVolume(locateFile(name));
}

/** Metadata that outlived its copy could later vouch for other data. */
export async function deleteMetadataFile(name: string): Promise<void> {
  // A daemon without root's rights cannot look there, and has no such file.
  if (await pathExists(locateFile(name)).catch(() => false)) await deleteVolume(locateFile(name));
}

function locateFile(name: string): string {
  return `${FILES_FOLDER}${name}.metadata`;
}

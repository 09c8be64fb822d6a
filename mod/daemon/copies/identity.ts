/**
 * Recognizes the device that holds this host's copy of a disk. A name such as /dev/sdb may belong to
 * another device after the next boot.
 *
 * @module
 */
import { type CopyIdentity, isStablePath, isUuid } from "../../base/cluster/disk_facts.ts";
import { showsBlankDevice } from "../../host/linux/disk/signature.ts";
import { listFolder, offThread, statPath } from "../../host/linux/fs/off_thread.ts";
import { run } from "./programs.ts";

const BY_ID = "/dev/disk/by-id";
/** These names in /dev/disk/by-id follow the content of a device, not the device itself. */
const BY_CONTENT = /^lvm-pv-uuid-/;

/** What blkid(8) finds on a device. */
export interface Signature {
  readonly isBlank: boolean;
  /** The device UUID in DRBD's metadata; null if there is none. */
  readonly uuid: string | null;
  readonly text: string;
}

export async function signatureOf(device: string): Promise<Signature> {
  const { code, said } = await run("blkid", "-p", device);
  const uuid = / TYPE="drbd"/.test(said)
    ? / UUID="(\w+)"/.exec(said)?.[1]?.padStart(16, "0")
    : null;
  return {
    isBlank: showsBlankDevice(code, said),
    uuid: isUuid(uuid) ? uuid : null,
    text: said || `blkid exited with ${code}`,
  };
}

/** Returns the identity of the copy on `device`, which is or backs `place`; null if it has none. */
export async function identityOf(
  place: string,
  device: string,
  uuid: string | null,
): Promise<CopyIdentity | null> {
  if (uuid === null) return null;
  // A link, such as that of a logical volume, already follows its device. So does a file.
  const isKernelName = place.startsWith("/dev/") && await targetOf(place) === place;
  return { uuid, path: isKernelName ? await stablePathOf(device) : null };
}

/**
 * Returns the present name of the device that was called `place` when it got this identity; null if
 * that device is gone.
 */
export async function locate(place: string, identity: CopyIdentity | null): Promise<string | null> {
  if (identity === null || identity.path === null) return place;
  const target = await targetOf(identity.path);
  if (target !== null) return target;
  // Another controller, or another version of udev, may give the same device another id.
  const isThere = await statPath(place) !== null;
  return isThere && (await signatureOf(place)).uuid === identity.uuid ? place : null;
}

async function stablePathOf(device: string): Promise<string | null> {
  const paths = (await listFolder(BY_ID)).filter((name) => !BY_CONTENT.test(name))
    .map((name) => `${BY_ID}/${name}`).filter(isStablePath);
  const targets = await Promise.all(paths.map(targetOf));
  // The names are sorted, so this prefers `wwn-`, which does not depend on the bus.
  return paths.findLast((_, at) => targets[at] === device) ?? null;
}

async function targetOf(path: string): Promise<string | null> {
  return await statPath(path) === null ? null : await offThread(path, Deno.realPath);
}

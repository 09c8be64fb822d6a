/** Sets up this host's copy of a replicated disk with DRBD's own programs, and takes it down. @module */
import { isFilePath, isToBeMade } from "../../base/cluster/disk_place.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { formatBytes } from "../../base/size.ts";
import { bytesDurable } from "../../host/linux/fs/atomic_write.ts";
import { isThere, smallText } from "../../host/linux/fs/files.ts";
import type { DrbdState } from "../../storage/mod.ts";
import { answersPath } from "./helper.ts";
import { type CopyPlaces, installHelper, link } from "./places.ts";
import { must, run } from "./programs.ts";
import { readMarker, removeMarker, writeMarker } from "./marker.ts";
import { deviceIn, pairIn, resourceText } from "./resource_file.ts";
import {
  bytesOf,
  closeVolume,
  deleteVolume,
  growVolume,
  makeVolume,
  openVolume,
  planVolume,
  volumeBytes,
} from "./volumes.ts";

const FILES = "/etc/drbd.d";
/** Suffix for the backup of a resource file that existed before pentad; DRBD reads only `*.res`. */
const FORMER = ".before-pentad";
/**
 * The module parameter that names the program that DRBD runs for each event. The default is
 * drbdadm, which looks up the configured handlers.
 */
const HELPER_PARAMETER = "/sys/module/drbd/parameters/usermode_helper";
/** Exit status of blkid(8) if it finds no known signature. */
const BLANK = 2;
const SECTOR = 512;

/** The device that should contain a current copy is empty: it was replaced, or wiped. */
export class EmptyDeviceError extends Error {}

/** The path of the DRBD resource file of a disk. */
export function resourceFile(name: string): string {
  return `${FILES}/${name}.res`;
}

/**
 * Returns the id of the node pair ({@link pairOf}) in this host's DRBD resource file for a disk;
 * null if pentad has written no such file.
 */
export function configuredPair(name: string): string | null {
  const path = resourceFile(name);
  return isThere(path) ? pairIn(smallText(path)) : null;
}

/**
 * Loads DRBD, and configures it to query pentad. Throws an Error with the reason if this host has
 * no DRBD.
 */
export async function prepareHost(places: CopyPlaces): Promise<void> {
  installHelper(places);
  if (!isThere("/proc/drbd")) await must("modprobe", "drbd");
  Deno.writeTextFileSync(HELPER_PARAMETER, places.helper);
}

/** What {@link setUpCopy} needs to know besides the disk. */
export interface CopyParts {
  readonly places: CopyPlaces;
  /** The IP address of each node. */
  readonly hosts: Readonly<Record<string, string>>;
  readonly self: string;
  readonly state: DrbdState | null;
}

/** A copy that is set up. */
export interface SetUpCopy {
  /** Path of the device or file that holds the copy. */
  readonly place: string;
  /**
   * Size of this host's backing device, if the disk is new and its size is derived from the backing
   * devices; otherwise null.
   */
  readonly offered: number | null;
  /** False if part of the setup must be retried shortly. */
  readonly isComplete: boolean;
}

/**
 * Creates this host's copy according to the disk's description, and connects it. Throws an Error
 * with the reason if that is impossible.
 */
export async function setUpCopy(
  name: string,
  disk: ReplicatedDisk,
  parts: CopyParts,
): Promise<SetUpCopy> {
  const { places, hosts, self, state } = parts;
  const path = resourceFile(name);
  const old = isThere(path) ? smallText(path) : null;
  // When pentad adopts an existing DRBD disk, back up its resource file before replacing it.
  if (old !== null && !isOurs(old) && !disk.isNew) Deno.copyFileSync(path, `${path}${FORMER}`);
  else if (old !== null && !isOurs(old)) {
    throw new Error(
      `"${path}" was not written by pentad; to adopt the disk, run pentad disk adopt ${name}`,
    );
  }
  if (disk.rejected.includes(self)) {
    if (state !== null) await must("drbdadm", "down", name);
    throw new Error(
      "This copy has writes that were abandoned; to overwrite it, run pentad disk replace",
    );
  }
  const { place, device } = await volumeOf(name, disk, parts);
  const minor = `minor-${disk.minor}`;
  Deno.writeTextFileSync(`${places.known}/${minor}`, "");
  link(answersPath(places.run, name), answersPath(places.run, minor));
  const text = resourceText(name, disk, { hosts, helper: places.helper, self, device });
  const isAttached = state !== null && state.own !== "" && state.own !== "Diskless";
  const former = old === null ? "" : deviceIn(old);
  const isMoved = former !== "" && former !== device;
  const isAnew = isMoved || disk.overwritten.includes(self);
  if (old !== text || !isAttached || isAnew) {
    if (isAttached && isAnew) await must("drbdadm", "detach", name);
    bytesDurable(path, new TextEncoder().encode(text));
    if (!isAttached || isAnew) await provideMetadata(name, { disk, place, device, parts });
    await must("drbdadm", "adjust", name);
  }
  const offered = disk.isNew && disk.size === null ? await bytesOf(device) : null;
  return { place, offered, isComplete: await enlarge(name, disk) };
}

/** Opens the volume with this host's copy; first creates or enlarges it if pentad manages it. */
async function volumeOf(
  name: string,
  disk: ReplicatedDisk,
  { places, self }: CopyParts,
): Promise<{ readonly place: string; readonly device: string }> {
  const { size, isNew } = disk;
  const wish = disk.devices[self] ?? "";
  const isMade = !isToBeMade(wish);
  const { made, goes, blank, chosen } = readMarker(places, name);
  const begun = chosen?.wish === wish ? chosen.place : "";
  const place = isMade ? wish : await planVolume(name, wish, { size: size ?? 0, begun });
  // The volume of a new disk has never been used, so it can be deleted if creating the disk fails.
  writeMarker(places, name, {
    made,
    goes: isNew && (!isMade || goes === place) ? place : "",
    blank: isNew ? blank : "",
    chosen: isMade ? null : { wish, place },
  });
  if (!isMade) await makeVolume(place, size ?? 0);
  const device = await openVolume(place);
  if (size === null || await bytesOf(device) >= volumeBytes(size)) return { place, device };
  await growVolume(place, size);
  await openVolume(place);
  const bytes = await bytesOf(device);
  if (bytes >= volumeBytes(size)) return { place, device };
  const needed = `${formatBytes(size)} and DRBD's metadata`;
  throw new Error(`"${place}" is only ${formatBytes(bytes)}, too small for ${needed}`);
}

/**
 * Prepares a device for DRBD. Refuses a device that contains data, which DRBD would damage, and an
 * empty device that should hold a current copy.
 */
async function provideMetadata(
  name: string,
  { disk, place, device, parts: { places, self } }: {
    readonly disk: ReplicatedDisk;
    readonly place: string;
    readonly device: string;
    readonly parts: CopyParts;
  },
): Promise<void> {
  const marker = readMarker(places, name);
  const { made } = marker;
  if (!disk.overwritten.includes(self)) {
    // Reuse DRBD metadata on the device if this host created it, or if the disk is not new and this
    // host has no record of a copy, as after a reinstallation. DRBD itself rejects a copy of
    // another disk.
    const mayBeOurs = made === place || (made === "" && !disk.isNew);
    if (mayBeOurs && (await run("drbdadm", "apply-al", name)).code === 0) return;
    const { code, said } = await run("blkid", "-p", device);
    if (code !== BLANK) {
      const what = said || `blkid exited with ${code}`;
      throw new Error(
        `"${device}" is not empty (${what}); if its data is not needed, run wipefs -a ${device}`,
      );
    }
    if (!disk.isNew && disk.current.includes(self)) {
      throw new EmptyDeviceError(`"${device}" is empty: the copy there is lost`);
    }
  }
  await must("drbdadm", "create-md", "--force", name);
  writeMarker(places, name, { ...marker, made: place, blank: disk.isNew ? place : "" });
}

/**
 * Resizes a DRBD disk after its backing devices have grown; returns whether the disk has reached
 * its configured size. DRBD refuses this during a resynchronization, and both devices must have
 * grown, so the call is retried.
 */
async function enlarge(name: string, { size, minor, isNew }: ReplicatedDisk): Promise<boolean> {
  if (size === null || isNew || diskBytes(minor) >= size) return true;
  await run("drbdadm", "resize", name);
  return diskBytes(minor) >= size;
}

/** Returns the usable size of the DRBD device; 0 if it does not exist yet. */
export function diskBytes(minor: number): number {
  const path = `/sys/block/drbd${minor}/size`;
  return isThere(path) ? Number(smallText(path)) * SECTOR : 0;
}

/**
 * Declares this node's copy authoritative, so that DRBD copies it to the other node. Use this only
 * for a new disk with two empty copies, because DRBD does not ask pentad for permission here. If
 * both copies are new files, they contain only zeros, so nothing is copied.
 */
export async function beginFirstSync(name: string, disk: ReplicatedDisk | null): Promise<void> {
  if (disk !== null && disk.size !== null && Object.values(disk.devices).every(isFilePath)) {
    return void await must("drbdadm", "new-current-uuid", "--clear-bitmap", name);
  }
  await useOldCopy(name);
}

/**
 * Forces DRBD to treat this node's copy as authoritative, regardless of what it knows about the
 * other copy.
 */
export async function useOldCopy(name: string): Promise<void> {
  await must("drbdadm", "primary", "--force", name);
  await must("drbdadm", "secondary", name);
}

/** Disconnects the copy of a disk that was removed; the device keeps its data. */
export async function takeDownCopy(name: string, places: CopyPlaces): Promise<void> {
  const path = `${FILES}/${name}.res`;
  const text = isThere(path) ? smallText(path) : "";
  if (isOurs(text)) {
    await must("drbdadm", "down", name);
    const minor = /\/dev\/drbd(\d+);/.exec(text)?.[1];
    const answers = [name, `minor-${minor}`].map((each) => answersPath(places.run, each));
    for (const left of [...answers, `${places.known}/minor-${minor}`, path]) {
      if (isThere(left)) Deno.removeSync(left);
    }
  }
  const { made, goes, blank } = readMarker(places, name);
  await closeVolume(made);
  if (goes !== "") await deleteVolume(goes);
  // Wipe DRBD's signature, or the next attempt to create the disk would reject the device as not
  // empty.
  else if (blank !== "") await run("wipefs", "--all", "--types", "drbd", blank);
  removeMarker(places, name);
}

function isOurs(text: string): boolean {
  return text.startsWith("# pentad writes this file");
}

/** Decides whether a device may be used as it is, or may get new DRBD metadata. @module */
import type { CopyIdentity } from "../../base/cluster/disk_facts.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { type DrbdState, showsPeerCurrent } from "../../storage/mod.ts";
import { type Signature, signatureOf } from "./identity.ts";
import { chooseAttachment } from "./in_place/attachment.ts";
import { type CopyMarker, readMarker, writeMarker } from "./marker.ts";
import type { CopyPlaces } from "./places.ts";
import { must, run } from "./programs.ts";
import { type LocalCopy, readDeviceUuid, readSeal } from "./sealing.ts";
import { mustTakeSectors } from "./sectors.ts";

/** How often, and how many times, to look for the peer before a copy is overwritten. */
const [LOOK_MS, LOOKS] = [250, 20];

/** The device does not hold the copy that it should: it was replaced, wiped or mistaken. */
export class LostCopyError extends Error {}
/** Nothing is wrong with this host's copy, but it cannot be set up yet. */
export class NotYetError extends Error {}

/** What {@link provideMetadata} needs from the daemon. */
export interface MetadataParts {
  readonly places: CopyPlaces;
  readonly self: string;
  /** The state of the disk according to DRBD's latest events. */
  readonly state: () => DrbdState | null;
  /**
   * Records that this host's copy is about to be destroyed. Returns false if the record has changed
   * since it asked for that.
   */
  readonly giveUpCopy: () => Promise<boolean>;
  /** Receives the seal of the copy that is about to be attached; null if it has none. */
  readonly onSeal: (boot: string | null) => void;
}

/** The device for this host's copy. */
export interface CopyDevice {
  /** Path of the device or file, as the record names it. */
  readonly place: string;
  readonly device: string;
  /** The device for its metadata, if that is external. */
  readonly metadata?: string | undefined;
  /** Null if the record knows none. */
  readonly identity: CopyIdentity | null;
  /** True if an administrator has asked for a new copy in place of the one on this device. */
  readonly isOverwritten: boolean;
  /** The size of the device. */
  readonly bytes: number;
  /** True if this host has just cloned it, so that it has data, but no metadata. */
  readonly isFreshClone?: boolean;
  /** Why the device is too small for the disk; null if it is not. */
  readonly shortage: string | null;
}

interface MetadataSubject {
  readonly disk: ReplicatedDisk;
  readonly copy: CopyDevice;
  readonly parts: MetadataParts;
}

/**
 * Prepares a device for DRBD. Refuses a device that contains other data, which DRBD would damage,
 * and an empty device that should hold a current copy.
 */
export async function provideMetadata(
  name: string,
  { disk, copy, parts }: MetadataSubject,
): Promise<void> {
  if (copy.metadata !== undefined) return await provideExternal(name, { disk, copy, parts });
  const { places, self } = parts;
  const { place, device, identity, isOverwritten } = copy;
  const marker = await readMarker(places, name);
  const found = await signatureOf(device);
  if (isKnown(identity, marker) && found.uuid !== null && found.uuid !== identity.uuid) {
    throw notEmpty(device, found, "holds another DRBD disk, not this copy");
  }
  const isBlank = found.isBlank || copy.isFreshClone === true;
  // drbdadm may erase the seal.
  parts.onSeal(isBlank ? null : await readSeal({ name, device, places }));
  if (!isOverwritten) {
    // Without an identity, reuse DRBD metadata on the device if this host created it, or if the disk
    // is not new and this host has no record of a copy, as after a reinstallation.
    const { made } = marker;
    const mayBeOurs = identity !== null || made === place || (made === "" && !disk.isNew);
    if (mayBeOurs && (await run("drbdadm", "apply-al", name)).code === 0) return;
    if (!isBlank) throw notEmpty(device, found, "is not empty");
    const isExpected = disk.current.length === 0 || disk.current.includes(self);
    if (!disk.isNew && isExpected) throw empty(device);
  }
  await createMetadata(name, { disk, copy, parts }, isBlank);
}

async function provideExternal(name: string, subject: MetadataSubject): Promise<void> {
  const { disk, copy, parts } = subject;
  const { place, device, metadata, identity, isOverwritten } = copy;
  const local = { name, device, metadata, places: parts.places };
  const marker = await readMarker(parts.places, name);
  const found = await signatureOf(device);
  const uuid = await readDeviceUuid(local);

  const isOwn = found.text.includes(` UUID="${disk.inPlace?.uuid}"`);
  const content = isOwn ? "own" : found.isBlank ? "blank" : "foreign";
  const hasMetadata = uuid !== null &&
    (isKnown(identity, marker) ? uuid === identity.uuid : marker.made === place);
  const attachment = chooseAttachment({ content, hasMetadata, isOverwritten }, disk, parts.self);
  if (attachment === "refuse") {
    if (!isOwn) throw found.isBlank ? empty(device) : notEmpty(device, found, "is not empty");
    throw new LostCopyError(
      `DRBD's metadata for "${device}" is gone; to fill that from the other copy, run ` +
        `pentad disk replace ${name} --on ${parts.self}`,
    );
  }

  parts.onSeal(attachment === "keep" ? await readSeal(local) : null);
  if (attachment !== "keep") await createMetadata(name, subject, attachment === "begin");
}

/** Unless `isBlank`, this gives up a copy, so the other one must be whole. */
async function createMetadata(
  name: string,
  { disk, copy, parts }: MetadataSubject,
  isBlank: boolean,
): Promise<void> {
  const { places } = parts;
  const { place, device, metadata, identity, shortage } = copy;
  const marker = await readMarker(places, name);
  if (shortage !== null) throw new Error(shortage);
  await mustTakeSectors(copy, disk);
  const mayGo = isBlank ||
    (disk.current.length > 0 && await hasWholePeer(name, parts) && await parts.giveUpCopy());
  if (!mayGo) throw new NotYetError();
  const former = identity?.uuid ?? "";
  await writeMarker(places, name, { ...marker, replaced: former });
  await must("drbdadm", "create-md", "--force", name);
  // drbdadm keeps the UUID of the metadata that it overwrites.
  const replaced = await readCopyUuid({ name, device, metadata, places }) === former ? "" : former;
  const blank = disk.isNew && metadata === undefined ? place : "";
  await writeMarker(places, name, { ...marker, made: place, blank, replaced });
}

/** Returns the device UUID in a copy's metadata; null if there is none. */
export async function readCopyUuid(copy: LocalCopy): Promise<string | null> {
  if (copy.metadata !== undefined) return await readDeviceUuid(copy);
  return (await signatureOf(copy.device)).uuid;
}

/** True if the record has an identity for this host's copy, and that identity still applies. */
export function isKnown(
  identity: CopyIdentity | null,
  { replaced }: CopyMarker,
): identity is CopyIdentity {
  return identity !== null && identity.uuid !== replaced;
}

export function empty(device: string): LostCopyError {
  return new LostCopyError(`"${device}" is empty: the copy there is lost`);
}

function notEmpty(device: string, { text }: Signature, what: string): LostCopyError {
  return new LostCopyError(
    `"${device}" ${what} (${text}); if its data is not needed, run wipefs -a ${device}`,
  );
}

/**
 * Connects to the other node without a device, and returns true if DRBD finds the copy there whole.
 * The record alone is no proof of that: the other node may be gone for good.
 */
async function hasWholePeer(name: string, { state }: MetadataParts): Promise<boolean> {
  // Each of these fails if it has been done before.
  for (const verb of ["new-resource", "new-minor", "connect"]) await run("drbdadm", verb, name);
  for (let looks = 0; looks < LOOKS && state()?.peer !== "UpToDate"; looks++) {
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
  return showsPeerCurrent(await must("drbdsetup", "events2", "--now", name), name);
}

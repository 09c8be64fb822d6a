/**
 * What a copy must have in common with the storage that its data comes from: encryption, and sectors
 * that are no larger. Whatever creates or replaces a copy judges them with these functions. Pure.
 *
 * @module
 */
import type { ReplicatedDisk } from "../cluster/replicated_disk.ts";
import { bool, type Infer, list, option, struct, text, u64 } from "../codec/schema.ts";
import { matchesWaiver } from "../requirements/record.ts";

export const SECTOR_BYTES_MIN = 512;
export const SOURCES_MAX = 64;
/** The keys of the two waivers. The key `encryption` stands for both. */
export const PLAIN_COPY = "encryption:copy";
export const PLAIN_LINK = "encryption:link";

/** `partial`: some of the devices below are encrypted, and others are not. */
export const ENCRYPTION_STATES = ["encrypted", "partial", "plain", "unknown"] as const;
export type EncryptionState = typeof ENCRYPTION_STATES[number];

export interface Encryption {
  readonly state: EncryptionState;
  /** What encrypts the data, such as `dm-crypt vault`, or why that is unknown. Empty if it is plain. */
  readonly detail: string;
}

/** `subject` names a directory, a volume or a link in a sentence. */
export interface EncryptionFinding extends Encryption {
  readonly subject: string;
}

/** What lies below a directory, a device, a volume group or a dataset. */
export interface StorageTraits extends Encryption {
  /** The smallest write that it takes; null if that is unknown. */
  readonly sectorBytes: number | null;
}

/** Where a host has a copy, or would create one. */
export interface PlaceTraits extends StorageTraits, EncryptionFinding {
  /** As in the record of a disk. */
  readonly place: string;
  /** True if the copy is a file, whose loop device can have sectors of any size. */
  readonly isFile: boolean;
}

/** What a member is asked about its host. The encoding is part of the wire format. */
export const STORAGE_QUESTION = struct({
  /** Each is a path, a volume group, a thin pool or a dataset. */
  sources: list(text(4096), SOURCES_MAX),
  copy: option(struct({ place: text(4096), size: u64, prefersEncrypted: bool })),
  /** The two ends of a link. The first is this host's. */
  link: option(struct({ from: text(255), to: text(255) })),
});
export type StorageQuestion = Infer<typeof STORAGE_QUESTION>;

export interface StorageReport {
  readonly sources: readonly EncryptionFinding[];
  readonly copy: PlaceTraits | null;
  readonly link: Encryption | null;
}

export const PLAIN: Encryption = { state: "plain", detail: "" };

export function unknownBecause(detail: string): StorageTraits {
  return { state: "unknown", detail, sectorBytes: null };
}

/** Returns the encryption of something that is spread over these parts. */
export function combineEncryption(parts: readonly Encryption[]): Encryption {
  const [first = PLAIN] = parts;
  if (parts.every(({ state }) => state === first.state)) return first;

  const encrypted = parts.find(hasEncryptedData);
  if (encrypted !== undefined) return { state: "partial", detail: encrypted.detail };
  return parts.find(({ state }) => state === "unknown") ?? PLAIN;
}

/** A source counts if any part of it is encrypted, whereas a copy counts only if all of it is. */
export function hasEncryptedData({ state }: Encryption): boolean {
  return state === "encrypted" || state === "partial";
}

/** Says that a copy or a link is not known to be encrypted; null if it is. */
export function describeExposure({ subject, state, detail }: EncryptionFinding): string | null {
  switch (state) {
    case "encrypted":
      return null;
    case "partial":
      return `only a part of ${subject} is encrypted`;
    case "plain":
      return `${subject} is not encrypted`;
    case "unknown":
      return `pentad could not find out whether ${subject} is encrypted (${detail})`;
  }
}

export function isExposureWaived(key: string, waivers: readonly string[] = []): boolean {
  return waivers.some((waiver) => waiver === "encryption" || matchesWaiver(key, waiver));
}

/** Says why a place cannot hold a copy of a disk with sectors of `sectorBytes`; null if it can. */
export function whySectorsTooLarge(
  copy: Pick<PlaceTraits, "subject" | "sectorBytes" | "isFile">,
  sectorBytes: number | undefined,
): string | null {
  if (copy.isFile || copy.sectorBytes === null || sectorBytes === undefined) return null;
  if (copy.sectorBytes <= sectorBytes) return null;
  return `${copy.subject} has sectors of ${copy.sectorBytes} bytes, so it would fail at the disk's ` +
    `first write of ${sectorBytes} bytes`;
}

/** Names the places that take such writes. */
export function describeFitPlaces(sectorBytes: number | undefined): string {
  return `a device or volume group with sectors of ${sectorBytes} bytes, or a directory`;
}

/** Returns the sector size for a new disk. Either copy may be the writer, so the smaller one counts. */
export function chooseSectorBytes(copies: readonly PlaceTraits[]): number | undefined {
  const devices = copies.filter(({ isFile }) => !isFile).flatMap((each) => each.sectorBytes ?? []);
  if (devices.length > 0) return Math.min(...devices);
  if (!copies.every(({ isFile }) => isFile)) return undefined;
  return Math.min(...copies.map(({ sectorBytes }) => sectorBytes ?? SECTOR_BYTES_MIN));
}

type DiskSectors = Pick<ReplicatedDisk, "nodes" | "current" | "identities" | "sectorBytes">;

/**
 * Returns the sector size of an existing disk. Version 0.4.0 records none, and drops it from a record
 * that it rewrites, so the copies' own sizes stand in for it once the current ones are known.
 */
export function findSectorBytes(disk: DiskSectors): number | undefined {
  const sizeOn = (node: string) => disk.identities[node]?.sectorBytes;
  const known = disk.nodes.flatMap((node) => sizeOn(node) ?? []);
  if (disk.sectorBytes === undefined) {
    const isMeasured = disk.current.length > 0 && disk.current.every((node) => sizeOn(node));
    return isMeasured ? Math.min(...known) : undefined;
  }

  // Once both copies have smaller sectors, whatever uses the disk may come to rely on them.
  if (known.length < disk.nodes.length) return disk.sectorBytes;
  return Math.min(disk.sectorBytes, Math.max(...known));
}

/** Returns the record with its sector size, so that the size outlasts the identity of a copy. */
export function withSectorBytes(disk: ReplicatedDisk): ReplicatedDisk {
  const sectorBytes = findSectorBytes(disk);
  return sectorBytes === undefined ? disk : { ...disk, sectorBytes };
}

/** Returns the copies whose sectors differ from the disk's. */
export function listWrongSectors(
  disk: DiskSectors,
): { readonly node: string; readonly bytes: number; readonly wanted: number }[] {
  const wanted = findSectorBytes(disk);
  if (wanted === undefined) return [];
  return disk.nodes.flatMap((node) => {
    const bytes = disk.identities[node]?.sectorBytes ?? wanted;
    return bytes === wanted ? [] : [{ node, bytes, wanted }];
  });
}

/** True if the copy on `node` is encrypted. If that is unknown, the other copy speaks for it. */
export function needsEncryptedCopy(
  { identities }: Pick<ReplicatedDisk, "identities">,
  node: string,
): boolean {
  return identities[node]?.isEncrypted ??
    Object.values(identities).some(({ isEncrypted }) => isEncrypted === true);
}

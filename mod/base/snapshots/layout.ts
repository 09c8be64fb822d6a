/**
 * Where a pool lies on its replicated device, and how large that device must be. Pure.
 *
 * ```text
 * | label | the former file system, if converted | catalog | metadata | data | metadata | data | …
 * ```
 *
 * @module
 */

const MIB = 1024 ** 2;
/** The pool allocates and copies this much at a time. The label takes the device's first chunk. */
export const CHUNK_BYTES = 64 * 1024;
export const METADATA_BLOCK_BYTES = 4096;
export const CATALOG_BYTES = MIB;
/** The kernel can use a little less than 16 GiB of metadata. */
const METADATA = { least: 8 * MIB, most: 15 * 1024 * MIB, divisor: 64 } as const;
/** The room beyond two whole file systems is for the snapshots of a disk that is nearly full. */
const MARGIN = { least: 64 * MIB, divisor: 8 } as const;
/** Above this, the kernel's metadata cannot describe a file system and its snapshots. */
export const VOLUME_BYTES_MAX = 4 * 1024 ** 4;

/** A range of the replicated device. */
export interface Extent {
  readonly offset: number;
  readonly bytes: number;
}

/** The extents that make up the pool's two devices, in their order. */
export interface PoolLayout {
  readonly metadata: readonly Extent[];
  readonly data: readonly Extent[];
}

/** Returns how large a replicated device must be for a file system of this size with snapshots. */
export function sizeDeviceFor(volumeBytes: number): number {
  const volume = roundUp(volumeBytes);
  const rest = 2 * volume + Math.max(MARGIN.least, roundUp(volume / MARGIN.divisor)) + 2 * MIB;
  let device = rest;
  while (device < rest + sizeMetadata(device)) device = rest + sizeMetadata(device);
  return device;
}

/** Returns the size of the largest file system that this device holds with snapshots; 0 if none. */
export function sizeVolumeIn(deviceBytes: number): number {
  let [fits, tooLarge] = [0, Math.ceil(deviceBytes / MIB)];
  while (tooLarge - fits > 1) {
    const middle = Math.floor((fits + tooLarge) / 2);
    if (sizeDeviceFor(middle * MIB) <= deviceBytes) fits = middle;
    else tooLarge = middle;
  }
  return fits * MIB;
}

/** Returns where the catalog begins, behind a former file system of this size. A new disk has none. */
export function locateCatalog(formerBytes = 0): number {
  return Math.max(MIB, roundUp(formerBytes));
}

/** Lays out a new pool. Its data begins with all that lies between the label and the catalog. */
export function planLayout(catalogOffset: number, deviceBytes: number): PoolLayout {
  const former = { offset: CHUNK_BYTES, bytes: catalogOffset - CHUNK_BYTES };
  return appendFrom(catalogOffset + CATALOG_BYTES, { metadata: [], data: [former] }, deviceBytes);
}

/** Adds what the device has gained. No extent moves, so the pool can go on running. */
export function extendLayout(layout: PoolLayout, deviceBytes: number): PoolLayout {
  const ends = [...layout.metadata, ...layout.data].map(({ offset, bytes }) => offset + bytes);
  return appendFrom(Math.max(...ends), layout, deviceBytes);
}

export function sumBytes(extents: readonly Extent[]): number {
  return extents.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Rounds up to whole MiB. */
export function roundUp(bytes: number): number {
  return Math.ceil(bytes / MIB) * MIB;
}

function appendFrom(
  offset: number,
  { metadata, data }: PoolLayout,
  deviceBytes: number,
): PoolLayout {
  const end = Math.floor(deviceBytes / MIB) * MIB;
  const border = Math.min(end, offset + Math.max(0, sizeMetadata(end) - sumBytes(metadata)));
  return {
    metadata: append(metadata, { offset, bytes: border - offset }),
    data: append(data, { offset: border, bytes: end - Math.max(border, offset) }),
  };
}

function append(extents: readonly Extent[], added: Extent): readonly Extent[] {
  return added.bytes > 0 ? [...extents, added] : extents;
}

function sizeMetadata(deviceBytes: number): number {
  const share = Math.floor(deviceBytes / METADATA.divisor / MIB) * MIB;
  return Math.min(METADATA.most, Math.max(METADATA.least, share));
}

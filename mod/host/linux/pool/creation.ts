/** Gives a disk a pool, on a new device or around its plain file system, and enlarges it. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { formatBytes } from "../../../base/size.ts";
import {
  CHUNK_BYTES,
  extendLayout,
  locateCatalog,
  METADATA_BLOCK_BYTES,
  planLayout,
  type PoolLayout,
  roundUp,
  sizeDeviceFor,
  sumBytes,
  VOLUME_BYTES_MAX,
} from "../../../base/snapshots/layout.ts";
import { findPoolDevice, locateMapping } from "../../../base/snapshots/mappings.ts";
import { SECTOR_BYTES } from "../../../base/volumes/fields.ts";
import { openPath } from "../fs/resolver.ts";
import { describeTables } from "./activation.ts";
import {
  createMappings,
  readPoolStatus,
  releaseMappings,
  reloadMappings,
  runTool,
  tellPool,
} from "./device_mapper.ts";
import {
  type Catalog,
  eraseCatalog,
  measureDevice,
  readContents,
  readPreparation,
  writeAt,
  writeCatalog,
  writeLabel,
} from "./header.ts";
import { findSource, PoolSession, takeLock } from "./session.ts";

const FIRST_VOLUME = 0;
/** The metadata of a large disk is too much for memory. */
const SCRATCH_FOLDER = "/var/tmp";

/** Lets go of a pool that an earlier attempt or a removed disk has left on a device, and erases it. */
export async function erasePool(device: string): Promise<void> {
  const contents = await readContents(device).catch(() => null);
  if (contents?.kind === "plain") return;
  await releaseMappings(device);
  await writeAt(device, 0, new Uint8Array(CHUNK_BYTES));
  await eraseCatalog(device, locateCatalog());
}

/** Creates a pool on a device that nothing uses. Returns its volume, which reads as zeros. */
export async function createPool(device: string, volumeBytes: number): Promise<string> {
  const deviceBytes = await measureDevice(device);
  mustFit(volumeBytes, deviceBytes);
  const catalogOffset = locateCatalog();
  const catalog = describeNew(planLayout(catalogOffset, deviceBytes), volumeBytes);

  await writeAt(device, 0, new Uint8Array(CHUNK_BYTES));
  await writeAt(device, catalog.metadata[0]?.offset ?? 0, new Uint8Array(METADATA_BLOCK_BYTES));
  await writeCatalog(device, { catalogOffset, catalog });
  await writeLabel(device, catalogOffset);

  const tables = describeTables(device, catalog);
  await createMappings(device, tables.slice(0, -1));
  await tellPool(device, `create_thin ${FIRST_VOLUME}`);
  await createMappings(device, tables.slice(-1));
  return locateMapping(device, "live");
}

/**
 * Gives the pool whatever its device has gained, and enlarges the volume to `volumeBytes`. The catalog
 * changes first: the kernel accepts devices that are larger than its metadata says, but no smaller ones.
 */
export async function growPool(root: string, volumeBytes = 0): Promise<void> {
  using session = await PoolSession.open(root);
  const { device, catalog } = session;
  const deviceBytes = await measureDevice(device);
  if (volumeBytes > catalog.volumeBytes) mustFit(volumeBytes, deviceBytes);

  const layout = extendLayout(catalog, deviceBytes);
  const { poolBytes, metadataBytes } = await readPoolStatus(device);
  const hasAll = poolBytes + metadataBytes === sumBytes([...layout.data, ...layout.metadata]);
  if (hasAll && volumeBytes === 0) return;

  await session.commit({
    ...layout,
    volumeBytes: Math.max(catalog.volumeBytes, roundUp(volumeBytes)),
  });
  const tables = describeTables(device, { ...session.catalog, live: await session.findMounted() });
  await reloadMappings(device, volumeBytes === 0 ? tables.slice(0, -1) : tables);
}

/**
 * Writes a pool's metadata and catalog behind a mounted plain file system. That metadata maps each
 * chunk to where it is, so it stays true whatever the service writes until the next mount.
 */
export async function preparePool(root: string): Promise<void> {
  using plain = await openPlainDisk(root);
  if (plain === null || await readPreparation(plain.device, plain.bytes) !== null) return;

  const { device, bytes } = plain;
  const deviceBytes = await measureDevice(device);
  mustFit(bytes, deviceBytes);
  const catalogOffset = locateCatalog(bytes);
  const catalog = describeNew(planLayout(catalogOffset, deviceBytes), bytes);

  await writeMetadata(device, catalog);
  await writeCatalog(device, { catalogOffset, catalog: { ...catalog, isPrepared: true } });
}

/** Takes a preparation back. Returns false if the disk has been converted already. */
export async function cancelPool(root: string): Promise<boolean> {
  using plain = await openPlainDisk(root);
  if (plain !== null && await readPreparation(plain.device, plain.bytes) !== null) {
    await eraseCatalog(plain.device, locateCatalog(plain.bytes));
  }
  return plain !== null;
}

/** A plain disk under the pool's lock. It stays mounted, so no mount can convert it meanwhile. */
interface PlainDisk extends Disposable {
  readonly device: string;
  readonly bytes: number;
}

/** Returns null for a disk with a pool. */
async function openPlainDisk(root: string): Promise<PlainDisk | null> {
  using held = new DisposableStack();
  held.use(await Deno.open(root));
  const device = findSource(root);
  if (findPoolDevice(device) !== null) return null;
  held.use(await takeLock(device, "main.lock"));

  // The superblock on the device may lag behind a file system that has just grown.
  await runTool("sync", "-f", root);
  const contents = await readContents(device);
  const bytes = contents.kind === "plain" ? contents.fileSystemBytes : null;
  if (bytes === null) throw new Error(`${device} does not hold an ext4 file system`);

  const owned = held.move();
  return { device, bytes, [Symbol.dispose]: () => owned.dispose() };
}

/** The mounted file system has claimed the device, so thin_restore writes to a file without a name. */
async function writeMetadata(device: string, catalog: Catalog): Promise<void> {
  const { offset = 0, bytes = 0 } = catalog.metadata[0] ?? {};
  using description = await openScratchFile();
  using image = await openScratchFile();
  await Deno.writeTextFile(description.path, describeMappings(catalog));
  await runTool("truncate", `--size=${bytes}`, image.path);
  await runTool("thin_restore", "-q", "-i", description.path, "-o", image.path);

  // No block of the metadata consists of zeros, so dd may skip those.
  const options = ["conv=sparse,nocreat,notrunc,fsync", "oflag=seek_bytes", "status=none"];
  await runTool("dd", `if=${image.path}`, `of=${device}`, "bs=1M", `seek=${offset}`, ...options);
}

/** The first chunk has no mapping, because the label will take its place. */
function describeMappings({ data, volumeBytes }: Catalog): string {
  const [chunks, mapped] = [sumBytes(data) / CHUNK_BYTES, volumeBytes / CHUNK_BYTES - 1];
  const sizes = `data_block_size="${CHUNK_BYTES / SECTOR_BYTES}" nr_data_blocks="${chunks}"`;
  const times = 'transaction="0" creation_time="0" snap_time="0"';
  return `<superblock uuid="" time="0" transaction="0" version="2" ${sizes}>
  <device dev_id="${FIRST_VOLUME}" mapped_blocks="${mapped}" ${times}>
    <range_mapping origin_begin="1" data_begin="0" length="${mapped}" time="0"/>
  </device>
</superblock>
`;
}

/** Creates a file that ends with this process. Its children reach it through `path`. */
async function openScratchFile(): Promise<{ readonly path: string } & Disposable> {
  const name = await Deno.makeTempFile({ dir: SCRATCH_FOLDER, prefix: "pentad-pool-" });
  const file = await openPath(name);
  await Deno.remove(name);
  return { path: file.pinned, [Symbol.dispose]: () => file[Symbol.dispose]() };
}

function describeNew(layout: PoolLayout, volumeBytes: number): Catalog {
  return {
    ...layout,
    isPrepared: false,
    volumeBytes: roundUp(volumeBytes),
    live: FIRST_VOLUME,
    nextId: FIRST_VOLUME + 1,
    snapshots: [],
    loose: [],
    notes: "",
  };
}

function mustFit(volumeBytes: number, deviceBytes: number): void {
  if (volumeBytes > VOLUME_BYTES_MAX) {
    throw new Error(
      `a file system with snapshots may have ${formatBytes(VOLUME_BYTES_MAX)} at most`,
    );
  }
  const needed = sizeDeviceFor(volumeBytes);
  if (needed <= deviceBytes) return;
  const why = `a file system of ${formatBytes(volumeBytes)} with snapshots needs a disk of ` +
    `${formatBytes(needed)}, but this one has ${formatBytes(deviceBytes)}`;
  throw new ProblemError("storage.pool-full", why);
}

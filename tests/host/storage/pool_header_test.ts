/** The layout, the label and the catalog of a pool, on a file in the place of a device. */
import assert from "node:assert/strict";
import {
  CATALOG_BYTES,
  CHUNK_BYTES,
  extendLayout,
  locateCatalog,
  planLayout,
  sizeDeviceFor,
  sizeVolumeIn,
  sumBytes,
  VOLUME_BYTES_MAX,
} from "../../../mod/base/snapshots/layout.ts";
import { activateDisk } from "../../../mod/host/linux/pool/activation.ts";
import {
  type Catalog,
  completeHeader,
  readAt,
  readContents,
  readHeader,
  SNAPSHOTS_MAX,
  writeAt,
  writeCatalog,
  writeLabel,
} from "../../../mod/host/linux/pool/header.ts";

const MIB = 1024 ** 2;
const catalogOffset = locateCatalog();
const SECOND_SLOT = catalogOffset + CATALOG_BYTES / 2;
const CATALOG: Catalog = {
  ...planLayout(catalogOffset, sizeDeviceFor(MIB)),
  isPrepared: false,
  volumeBytes: MIB,
  live: 0,
  nextId: 1,
  snapshots: [],
  loose: [],
  notes: "",
};

async function withDevice(use: (device: string) => Promise<void>): Promise<void> {
  const device = await Deno.makeTempFile();
  try {
    await writeCatalog(device, { catalogOffset, catalog: CATALOG });
    await writeLabel(device, catalogOffset);
    await use(device);
  } finally {
    await Deno.remove(device);
  }
}

Deno.test("a pool holds its file system twice, new or converted, and its extents tile the device", () => {
  for (let volume = MIB; volume <= VOLUME_BYTES_MAX; volume = 3 * volume + MIB) {
    const device = sizeDeviceFor(volume);
    assert.equal(sizeVolumeIn(device), volume);
    assert.equal(sizeVolumeIn(device - 1), volume - MIB);

    for (const offset of [locateCatalog(), locateCatalog(volume)]) {
      const first = planLayout(offset, device);
      assert.ok(sumBytes(first.data) >= 2 * volume + 64 * MIB);
      assert.deepEqual(extendLayout(first, device + MIB - 1), first);

      const { data, metadata } = extendLayout(first, 3 * device);
      assert.deepEqual(data.slice(0, first.data.length), first.data);
      const extents = [{ offset, bytes: CATALOG_BYTES }, ...data, ...metadata];
      let end = CHUNK_BYTES;
      for (const extent of extents.toSorted((a, b) => a.offset - b.offset)) {
        assert.equal(extent.offset, end);
        end += extent.bytes;
      }
      assert.equal(end, 3 * device);
    }
  }
});

Deno.test("once a new catalog has been seen, no damage to one copy brings the old one back", () =>
  withDevice(async (device) => {
    const old = await readAt(device, SECOND_SLOT, 4096);
    await writeCatalog(device, { catalogOffset, catalog: { ...CATALOG, live: 7 } });
    // This is the state after a power cut between the two writes.
    await writeAt(device, SECOND_SLOT, old);
    assert.equal((await completeHeader(device, await readHeader(device))).live, 7);

    for (let at = 0; at < 100; at++) {
      const [byte = 0] = await readAt(device, catalogOffset + at, 1);
      await writeAt(device, catalogOffset + at, new Uint8Array([byte ^ 1]));
      assert.deepEqual((await readHeader(device)).catalog, { ...CATALOG, live: 7 });
      await writeAt(device, catalogOffset + at, new Uint8Array([byte]));
    }
  }));

Deno.test("a superblock that e2fsck has put back does not make the disk plain", () =>
  withDevice(async (device) => {
    const superblock = new Uint8Array(1024);
    superblock.set([0x53, 0xef], 0x38);
    await writeAt(device, 1024, superblock);
    await assert.rejects(readContents(device), /overwritten its label/);
  }));

Deno.test("a converted disk whose start is erased is refused, also after it has grown", () =>
  withDevice(async (device) => {
    await writeAt(device, 0, new Uint8Array(3 * MIB));
    await Deno.truncate(device, 2 * sizeDeviceFor(20 * MIB));
    const header = { catalogOffset: locateCatalog(20 * MIB), catalog: CATALOG };
    await writeCatalog(device, { ...header, catalog: { ...CATALOG, isPrepared: true } });
    assert.equal(await activateDisk(device), device);

    await writeCatalog(device, header);
    await assert.rejects(activateDisk(device), /its label has been erased/);
  }));

Deno.test("the largest catalog fits its slot, and a larger one changes nothing", () =>
  withDevice(async (device) => {
    const [name, token] = ["n".repeat(64), "t".repeat(128)];
    const snapshot = { id: 1, takenAt: 1, origin: "request", name, token } as const;
    const catalog = {
      ...CATALOG,
      snapshots: Array(SNAPSHOTS_MAX).fill(snapshot),
      notes: "x".repeat(32 * 1024),
    };
    await writeCatalog(device, { catalogOffset, catalog });
    await assert.rejects(
      writeCatalog(device, { catalogOffset, catalog: { ...catalog, notes: `${catalog.notes}x` } }),
    );
    assert.deepEqual(await readHeader(device), { catalogOffset, catalog, isWhole: true });
  }));

/** Real loop devices, btrfs and fscrypt. `tests/lab/protect/storage_test.ts` has LUKS and SCSI disks. */
import assert from "node:assert/strict";
import type { ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { adaptSectors, mustTakeSectors } from "../../../mod/daemon/copies/sectors.ts";
import { checkNeed } from "../../../mod/daemon/members/successor_check.ts";
import { measureTree } from "../../../mod/host/linux/data/copy/measure.ts";
import { StorageStack, THIS_HOST } from "../../../mod/host/linux/disk/storage_stack.ts";
import { inspectLink } from "../../../mod/host/linux/net/link_encryption.ts";
import { surveyEncryption } from "../../../mod/host/linux/server/source/encryption.ts";
import { Machine } from "../../../mod/host/linux/server/source/machine.ts";
import { type Bed, testCopy } from "../copy/bed.ts";

/** Adds a key to the file system, and makes it the policy of an empty directory (linux/fscrypt.h). */
const ENCRYPT = `import fcntl, os, struct, sys
folder = os.open(sys.argv[1], os.O_RDONLY)
key = bytearray(struct.pack("II32sI36x", 2, 0, b"", 64) + os.urandom(64))
fcntl.ioctl(folder, 0xc0506617, key)
fcntl.ioctl(folder, 0x800c6613, struct.pack("BBBB4x16s", 2, 1, 4, 0, bytes(key[8:24])))`;

function encryptDirectory(bed: Bed, path: string): void {
  bed.sh(
    "umount host; tune2fs -O encrypt host.img; mount -o loop host.img host; mkdir -p $1",
    path,
  );
  bed.sh('/usr/bin/python3 -Sc "$@"', ENCRYPT, path);
}

/** Attaches a new file to a loop device, until the result is disposed of. */
function attach(bed: Bed, file: string, sectorBytes = 512): Disposable & { device: string } {
  const script = `truncate -s 120M $1; losetup --find --show --sector-size ${sectorBytes} $1`;
  const device = bed.sh(script, file).trim();
  return { device, [Symbol.dispose]: () => void bed.sh("losetup --detach $1", device) };
}

async function findState(path: string): Promise<string> {
  return (await new StorageStack().inspectPath(path)).state;
}

testCopy("fscrypt is found at the top of a tree, inside it, and on a whole server", async (bed) => {
  const layout = { fileSystems: [`${bed.top}/host`], excluded: [], obstacles: [] };
  const surveyServer = () => surveyEncryption(Machine.atLogin(null), layout);
  assert.deepEqual(await surveyServer(), []);
  assert.equal((await measureTree(`${bed.top}/host/data`)).firstEncrypted, null);

  encryptDirectory(bed, "host/data/vault");
  assert.equal(await findState(`${bed.top}/host/data`), "plain");
  assert.equal(await findState(`${bed.top}/host/data/vault/not/there/yet`), "encrypted");
  assert.match((await measureTree(`${bed.top}/host/data`)).firstEncrypted ?? "", /data\/vault"$/);
  assert.deepEqual((await surveyServer()).map(({ detail }) => detail), ["fscrypt"]);
});

testCopy(
  "the stack is followed through loop files, and through each device of btrfs",
  async (bed) => {
    encryptDirectory(bed, "host/vault");
    using encrypted = attach(bed, "host/vault/image");
    using plain = attach(bed, "image", 4096);
    assert.equal(await findState(encrypted.device), "encrypted");
    assert.equal(await findState(plain.device), "plain");

    bed.sh(
      'mkfs.btrfs -q -m single "$@"; mkdir both; mount $1 both',
      plain.device,
      encrypted.device,
    );
    const { state, sectorBytes } = await new StorageStack().inspectPath(`${bed.top}/both`);
    bed.sh("umount both; rm image");
    assert.deepEqual([state, sectorBytes], ["partial", 4096]);
    assert.equal(await findState(plain.device), "unknown", "its file is gone");
  },
);

Deno.test("what cannot be followed is unknown", async () => {
  for (const path of ["/proc", "/dev/no-such-device"]) {
    assert.equal(await findState(path), "unknown");
  }
  const failing = { ...THIS_HOST, run: () => Promise.resolve(null) };
  assert.equal((await new StorageStack(failing).inspectPath("/var/lib")).state, "unknown");
  assert.equal((await inspectLink("127.0.0.1", "127.0.0.2")).state, "encrypted");
});

testCopy(
  "a file takes the disk's sector size, and a device with larger sectors is refused",
  async (bed) => {
    using loop = attach(bed, "image", 4096);
    const { device } = loop;
    const disk = { sectorBytes: 512 } as ReplicatedDisk;
    await adaptSectors({ place: device, device }, disk);
    await assert.rejects(
      mustTakeSectors({ place: device, device }, disk),
      /has sectors of 4096 bytes/,
    );

    const need = {
      kind: "disk",
      name: "data",
      place: device,
      bytes: 1,
      spare: 0,
      address: null,
    } as const;
    await assert.rejects(
      checkNeed({ ...need, sector_bytes: 512 }, []),
      /4096 bytes.*--place data=/,
    );

    const file = { place: `${bed.top}/image`, device };
    await adaptSectors(file, disk);
    await mustTakeSectors(file, disk);
  },
);

testCopy("a host that replaces another needs encrypted places for encrypted data", async (bed) => {
  encryptDirectory(bed, "host/vault");
  const refusal =
    /the data is encrypted, but .*\/host\/? is not encrypted; .* --waive encryption:copy/;
  const disk = { kind: "disk", name: "data", bytes: 1, spare: 0, address: null } as const;
  await assert.rejects(
    checkNeed({ ...disk, place: `${bed.top}/host/`, encrypted: true }, []),
    refusal,
  );

  const database = {
    kind: "database",
    name: "shop",
    engine: "redis",
    nodes: [],
    parameters: {},
  } as const;
  await assert.rejects(checkNeed({ ...database, encryptedData: `${bed.top}/host` }, []), refusal);
  await checkNeed({ ...database, encryptedData: `${bed.top}/host/vault` }, []);
});

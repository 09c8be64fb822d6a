/** How a witness is stored in a directory, and which directories are refused. @module */
import assert from "node:assert/strict";
import { openWorkerDisk } from "../../../mod/host/linux/disk/block_device.ts";
import { parseMounts } from "../../../mod/host/linux/fuse/mountinfo.ts";
import { isFailure } from "../../../mod/host/linux/disk/worker_disk.ts";
import { FolderDisk, isOwnMount } from "../../../mod/host/witness/folder_disk.ts";
import { FolderHome, KEPT } from "../../../mod/host/witness/folder_home.ts";
import { shortMemory } from "../../../mod/host/witness/revision_file.ts";
import { type HomeAnswer, printCopy } from "../../../mod/host/witness/shared_volume.ts";
import { localType } from "../../../mod/host/witness/try_home.ts";
import { EMPTY_VOLUME } from "../../../mod/host/witness/volume.ts";

const NAME = `pentad-${"c1".repeat(16)}`;
const KEY = "00000000000000a1";
const ROOT = Deno.uid() === 0;
if (!ROOT) console.log("skipped: a witness on a full or read-only file system: not root");

/** Runs a test with a temporary parent directory for the witness. */
async function around(body: (folder: string) => void | Promise<void>): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-folder-" });
  try {
    await body(folder);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

function opened(path: string): FolderDisk {
  const disk = FolderDisk.open(path, { nexus: "a".repeat(16), memory: shortMemory() });
  assert.ok(!isFailure(disk), JSON.stringify(disk));
  return disk;
}

function run(program: string, ...args: string[]): void {
  const { success, stderr } = new Deno.Command(program, { args }).outputSync();
  assert.ok(success, new TextDecoder().decode(stderr));
}

/** Replaces revision `over` by an empty one. */
function replace(home: FolderHome, over: number): HomeAnswer {
  const revision = over + 1;
  const bytes = printCopy({ volume: { ...EMPTY_VOLUME, revision }, changes: [String(revision)] });
  return home.perform({ step: "swap", over: over === 0 ? null : String(over), revision, bytes });
}

Deno.test("a change that arrives after its successors were removed does not take effect", () =>
  around((folder) => {
    const home = new FolderHome(`${folder}/${NAME}`, 2);
    for (let over = 0; over < 10; over++) assert.equal(replace(home, over).answer, "done");
    const names = () => [...Deno.readDirSync(`${folder}/${NAME}`)].map(({ name }) => name).sort();
    const before = names();
    assert.deepEqual(before, ["begun", "revision-10", "revision-8", "revision-9"]);
    for (const over of [0, 1, 4, 6]) assert.equal(replace(home, over).answer, "lost", `${over}`);
    for (const over of [7, 8, 9]) assert.equal(replace(home, over).answer, "conflict", `${over}`);
    assert.deepEqual(names(), before);
    const found = home.perform({ step: "read" });
    assert.equal(found.answer === "found" && found.version, "10");
  }));

Deno.test("only leftovers of killed processes are removed from a witness directory", () =>
  around((folder) => {
    const disk = opened(`${folder}/${NAME}`);
    assert.equal(disk.drain(), null);
    const left = `new-1-${"0".repeat(16)}`;
    const others = ["notes.txt", "revision-x", "new-1-mine"];
    for (const name of [left, ...others]) Deno.writeTextFileSync(`${folder}/${NAME}/${name}`, "");
    for (let count = 0; count < KEPT + 2; count++) assert.equal(disk.drain(), null);
    const names = new Set([...Deno.readDirSync(`${folder}/${NAME}`)].map(({ name }) => name));
    assert.ok(!names.has(left));
    for (const name of others) assert.ok(names.has(name), name);
  }));

Deno.test("a directory that cannot be a witness is refused with the reason", async () => {
  await around((folder) => {
    const missing = openWorkerDisk(`${folder}/nas/${NAME}`, KEY);
    assert.ok(isFailure(missing));
    assert.deepEqual(missing.failure, "absent");
    assert.match(missing.detail, /check that the file system is mounted/);
    Deno.mkdirSync(`${folder}/${NAME}`);
    Deno.writeTextFileSync(`${folder}/${NAME}/revision-7`, "Not a copy");
    const damaged = openWorkerDisk(`${folder}/${NAME}`, KEY);
    assert.ok(isFailure(damaged) && damaged.detail.includes("is damaged"));
  });
  const mounts = parseMounts(
    "1 0 0:1 / / rw - ext4 /dev/vda rw\n2 1 0:2 / /srv/files rw - fuse.pentad pentad rw\n",
  );
  assert.ok(isOwnMount(mounts, "/srv/files/a"));
  assert.ok(isOwnMount(mounts, "/etc/pve"));
  assert.ok(!isOwnMount(mounts, "/srv"));
});

Deno.test({
  name: "a witness on a full or read-only file system reports the cause",
  ignore: !ROOT,
  fn: () =>
    around((folder) => {
      run("mount", "-t", "tmpfs", "-o", "size=64k", "none", folder);
      try {
        const disk = opened(`${folder}/${NAME}`);
        assert.equal(disk.drain(), null);
        assert.throws(() => Deno.writeFileSync(`${folder}/filler`, new Uint8Array(256 * 1024)));
        assert.match(disk.drain()?.detail ?? "", /is full/);
        run("mount", "-o", "remount,ro", folder);
        const refused = disk.drain();
        assert.equal(refused?.failure, "denied");
        assert.match(refused?.detail ?? "", /is read-only/);
      } finally {
        run("umount", folder);
      }
    }),
});

Deno.test("localType() identifies a file system that is local to this node", () => {
  const mounts = parseMounts(
    "1 0 0:1 / / rw - ext4 /dev/vda rw\n2 1 0:2 / /mnt/nas rw - nfs4 nas:/votes rw\n",
  );
  assert.equal(localType(mounts, `/mnt/${NAME}`), "ext4");
  assert.equal(localType(mounts, `/mnt/nas/${NAME}`), null);
});

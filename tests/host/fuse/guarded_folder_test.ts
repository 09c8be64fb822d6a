/**
 * The directory under the mount: no files can be created in it unless it has been released or
 * already contains some.
 */
import assert from "node:assert/strict";
import { setImmutable } from "../../../mod/host/ffi/fuse_device.ts";
import { freeMountPoint, noteMountPoint } from "../../../mod/host/linux/fuse/guarded_folder.ts";
import { freeFolder, prepareTarget } from "../../../mod/host/linux/fuse/mount_point.ts";
import { FuseServer, whyNoFuse } from "../fuse_world.ts";

const FUSE_MISSING = whyNoFuse();
if (FUSE_MISSING !== null) console.log(`skipped: a former mount point in use: ${FUSE_MISSING}`);

/**
 * Whether temporary files are on a file system with the immutable attribute, and this process may
 * use it.
 */
const isPossible = await inFolder(async (folder) => await setImmutable(folder, true));
if (!isPossible) console.log("skipped: immutable folders: not possible here");

async function inFolder<T>(body: (folder: string) => Promise<T>): Promise<T> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-bare-" });
  try {
    return await body(folder);
  } finally {
    for (const name of ["", "/a", "/b"]) await freeFolder(`${folder}${name}`);
    Deno.removeSync(folder, { recursive: true });
  }
}

function prepare(target: string) {
  return prepareTarget({ target, source: "pentad", guardFolder: true });
}

function test(name: string, body: (folder: string) => Promise<void>, more = true): void {
  Deno.test({ name, ignore: !isPossible || !more, fn: () => inFolder(body) });
}

test("no files can be created in a mount point until it is released", async (folder) => {
  const [state, target] = [folder, `${folder}/a`];
  assert.equal(await noteMountPoint(state, target), true);
  assert.equal(await prepare(target), target);
  assert.throws(() => Deno.writeTextFileSync(`${target}/x`, ""), /Operation not permitted/);
  assert.equal(await prepare(`${target}/`), target, "it is still an empty folder");
  // The settings name a different directory.
  await noteMountPoint(state, `${folder}/b`);
  Deno.removeSync(target);
  await prepare(`${folder}/b`);
  await freeMountPoint(state);
  Deno.removeSync(`${folder}/b`);
  assert.deepEqual([...Deno.readDirSync(state)], []);
});

test(
  "a former mount point is remembered until it is no longer served, then released",
  async (folder) => {
    const [former, next] = [`${folder}/a`, `${folder}/b`];
    await noteMountPoint(folder, former);
    await prepare(former);
    const server = await FuseServer.start(former);
    assert.equal(await noteMountPoint(folder, next), false);
    assert.equal(await freeMountPoint(folder), false);
    await server.kill("SIGKILL");
    // The dead mount is still there.
    assert.equal(await noteMountPoint(folder, next), true);
    Deno.removeSync(former);
  },
  FUSE_MISSING === null,
);

test("a mount point that already contains files can be emptied", async (folder) => {
  const target = `${folder}/a`;
  Deno.mkdirSync(target);
  Deno.writeTextFileSync(`${target}/x`, "");
  for (const isImmutable of [false, true]) {
    await setImmutable(target, isImmutable);
    assert.equal((await prepare(target) as { failure: string }).failure, "occupied");
    Deno.renameSync(`${target}/x`, `${target}/y`);
    Deno.renameSync(`${target}/y`, `${target}/x`);
  }
});

Deno.test("a file system without the immutable attribute, or a missing directory, is tolerated", async () => {
  assert.equal(await setImmutable("/proc/self", true), false);
  assert.equal(await setImmutable("/nowhere", true), false);
  await freeFolder("/nowhere/at/all");
  await freeFolder("no path");
  assert.equal(await noteMountPoint("/nowhere", "/mnt"), false);
  await freeMountPoint("/nowhere");
});

/** The directory underneath a real daemon's mount, while nothing is mounted on it. */
import assert from "node:assert/strict";
import { setImmutable } from "../../../mod/host/ffi/fuse_device.ts";
import { freeFolder } from "../../../mod/host/linux/fuse/mount_point.ts";
import { mounted, test } from "./mount_world.ts";

const probe = Deno.makeTempDirSync({ prefix: "pentad-probe-" });
const isPossible = await setImmutable(probe, true) && await setImmutable(probe, false);
Deno.removeSync(probe);
if (!isPossible) console.log("skipped: immutable folders: not possible here");

async function refuses(folder: string): Promise<void> {
  await assert.rejects(Deno.writeTextFile(`${folder}/stray`, "x"), /Operation not permitted/);
}

/** Temporary folders are never guarded, so the mount points of this test lie elsewhere. */
async function elsewhere(body: (home: string) => Promise<void>): Promise<void> {
  const home = Deno.makeTempDirSync({ dir: "/var/lib", prefix: "pentad-bare-" });
  try {
    await body(home);
  } finally {
    for (const { name } of [...Deno.readDirSync(home)]) await freeFolder(`${home}/${name}`);
    Deno.removeSync(home, { recursive: true });
  }
}

test(
  "without the daemon, the mount point refuses files that would not be replicated",
  ["solo"],
  async (cluster) => {
    const solo = cluster.node(0);
    const begin = async (mount: string) => {
      const settings = JSON.parse(Deno.readTextFileSync(solo.settings));
      Deno.writeTextFileSync(solo.settings, JSON.stringify({ ...settings, mount }));
      await solo.start();
      if (mount !== "off") await mounted(solo);
    };
    await solo.stop();
    await Deno.writeTextFile(`${solo.mount}/x`, "a temporary folder stays as it is");
    await elsewhere(async (home) => {
      const [one, other] = [`${home}/one`, `${home}/other`];
      await begin(one);
      await Deno.writeTextFile(`${one}/a`, "one");
      await solo.stop();
      await refuses(one);
      // With another mount point in the settings, the old one is an ordinary folder again.
      await begin(other);
      assert.equal(await Deno.readTextFile(`${other}/a`), "one");
      Deno.removeSync(one);
      await solo.stop();
      await refuses(other);
      await begin("off");
      await solo.until("it works", ({ config }) => config.writable);
      Deno.removeSync(other);
    });
  },
  !isPossible,
);

test(
  "after a node has left the cluster, its mount point is no longer protected",
  ["nodeA", "nodeB"],
  async (cluster) => {
    const gone = cluster.node(1);
    await gone.run("leave");
    Deno.removeSync(gone.mount);
  },
  !isPossible,
);

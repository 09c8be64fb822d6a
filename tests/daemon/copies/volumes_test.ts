/**
 * Volumes in files, with real loop devices. Logical volumes are tested in
 * `tests/lab/copies_test.ts`.
 */
import assert from "node:assert/strict";
import {
  bytesOf,
  deleteVolume,
  growVolume,
  makeVolume,
  openVolume,
  planVolume,
  remakeVolume,
  volumeBytes,
  whyNoRoom,
} from "../../../mod/daemon/copies/volumes.ts";
import { listFasterPlaces } from "../../../mod/daemon/copies/host/faster_place.ts";
import { fillWithZeros } from "../../../mod/host/linux/data/zero_fill.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { NO_TRIAL } from "../../../mod/base/platform/trial.ts";
import { runTrial } from "../../../mod/daemon/requirements/trial.ts";

const MIB = 1024 ** 2;
const hasLoops = Deno.uid() === 0 &&
  await Deno.stat("/dev/loop-control").then(() => true, () => false);
if (!hasLoops) {
  console.log("skipped  loop devices: not root, or no /dev/loop-control");
}

Deno.test({
  name: "a file becomes a volume, grows while open, and is removed without a trace",
  ignore: !hasLoops,
  async fn() {
    const folder = `${await Deno.makeTempDir({ prefix: "pentad volume ü " })}/`;
    try {
      const path = await planVolume("data", folder, { size: 8 * MIB, begun: "" });
      await makeVolume(path, 8 * MIB);
      const device = await openVolume(path);
      assert.equal(await openVolume(path), device, "a volume is opened once");
      assert.equal(await whyNoRoom(path, device, 16 * MIB), null);
      assert.match(await whyNoRoom(path, device, 2 ** 50) ?? "", /has room for .* is needed/);
      assert.equal(await bytesOf(device), volumeBytes(8 * MIB));
      await growVolume(path, 16 * MIB);
      await openVolume(path);
      assert.equal(await bytesOf(device), volumeBytes(16 * MIB));
      const again = { size: 8 * MIB, begun: "" };
      await assert.rejects(
        planVolume("data", folder, again),
        /may hold the data of a removed disk/,
      );
      assert.equal(await planVolume("data", folder, { ...again, begun: path }), path);
      await deleteVolume(path);
      await remakeVolume("other", path, 8 * MIB);
      await assert.rejects(openVolume(path), /is missing/, "only a disk's own file is made again");
      await remakeVolume("data", path, 8 * MIB);
      assert.equal(await bytesOf(await openVolume(path)), volumeBytes(8 * MIB));
      await deleteVolume(path);
      assert.deepEqual([...Deno.readDirSync(folder)], []);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});

Deno.test(
  "a disk is filled with zeros, but never while it is mounted",
  { ignore: !hasLoops },
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const folder = cleanup.adopt(Deno.makeTempDirSync(), (path) => Deno.remove(path));
    const file = cleanup.adopt(`${folder}/data.img`, deleteVolume);
    await makeVolume(file, 8 * MIB);
    const device = await openVolume(file);
    await must("shred", "--iterations=1", device);

    assert.ok(await fillWithZeros(device, () => {}));
    assert.ok(Deno.readFileSync(device).every((byte) => byte === 0));

    await must("mkfs.ext4", "-q", device);
    await must("mount", device, folder);
    await assert.rejects(
      fillWithZeros(device, () => {}).finally(() => must("umount", folder)),
      /busy/,
    );
  },
);

Deno.test("planVolume() reports what is missing", async () => {
  const size = 2 ** 50;
  await assert.rejects(
    planVolume("data", "/var/lib/", { size, begun: "" }),
    /has room for .* needed/,
  );
  const group = planVolume("data", "no-such-group", { size: MIB, begun: "" });
  await assert.rejects(group, /there is no volume group "no-such-group"/);
});

Deno.test("openVolume() refuses a path that is not a device", async () => {
  await assert.rejects(openVolume("/dev/no-such-device"), /there is no device/);
  await assert.rejects(openVolume("/dev/null"), /is not a block device/);
  await assert.rejects(openVolume("/var/lib/no-such-file.img"), /is missing/);
});

/** `body` gets the directory that holds the stand-in. */
async function withStandIn(
  name: string,
  script: string,
  body: (folder: string) => Promise<void>,
): Promise<void> {
  const [folder, path] = [Deno.makeTempDirSync(), Deno.env.get("PATH") ?? ""];
  try {
    Deno.writeTextFileSync(`${folder}/${name}`, `#!/bin/sh\nPATH=\${PATH#*:}\n${script}`, {
      mode: 0o755,
    });
    Deno.env.set("PATH", `${folder}:${path}`);
    await body(folder);
  } finally {
    Deno.env.set("PATH", path);
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("a full volume group gives way to a file, unless it was named", async () => {
  await withStandIn("vgs", 'echo "  system 0 $0"', async (folder) => {
    Deno.symlinkSync("/bin/true", `${folder}/lvs`);
    const wish = { size: MIB, begun: "" };
    assert.equal(await planVolume("example", "*", wish), "/var/lib/pentad-disks/example.img");
    await assert.rejects(planVolume("example", "system", wish), /"system" has room for 0/);
  });
});

Deno.test("a trial reports the largest room that its place allows", async () => {
  const free = 2 ** 45;
  await withStandIn("vgs", `echo "small 4096 $0"; echo "large ${free} $0"`, async (folder) => {
    const pool = `large;data;twi-aotz--;;${4 * free};50.00;1.00`;
    Deno.writeTextFileSync(`${folder}/lvs`, `#!/bin/sh\necho '${pool}'`, { mode: 0o755 });
    for (const [from, room] of [["small", 4096], ["large", 2 * free], ["*", 2 * free]] as const) {
      const { roomBytes } = await runTrial({ ...NO_TRIAL, volume: { from, size: 2 ** 50 } });
      assert.equal(roomBytes, room, from);
    }
  });
});

Deno.test("only an empty local disk is offered in place of a file", async () => {
  const rows = [
    "zram0 9 disk 0 0    ",
    "sdza 9 disk 0 0 sata  gpt ",
    "sdzb 9 disk 0 0 iscsi   ",
    "sdzc 9 disk 0 1 sata   ",
    "vdzd 9 disk 0 0  ext4  /",
    "vdze 9 disk 0 0    ",
    "nvme99n1 9 disk 0 0 nvme   ",
  ];
  await withStandIn("lsblk", `echo '${rows.join("\n")}'`, async (folder) => {
    Deno.symlinkSync("/bin/true", `${folder}/vgs`);
    Deno.writeTextFileSync(`${folder}/cmp`, "#!/bin/sh\n[ $3 != /dev/vdze ]", { mode: 0o755 });
    assert.deepEqual(await listFasterPlaces(), [{ name: "/dev/nvme99n1", roomBytes: 9 }]);
  });
});

Deno.test(
  "a trial volume does without direct I/O, and leaves nothing",
  { ignore: !hasLoops },
  async () => {
    for (
      const [refused, failures] of [["--nothing", 0], ["--direct-io", 0], ["--find", 2]] as const
    ) {
      await withStandIn(
        "losetup",
        `case $* in *${refused}*) exit 1; esac; exec losetup "$@"`,
        async (folder) => {
          const trial = { ...NO_TRIAL, volume: { from: `${folder}/new/`, size: MIB } };
          const reports = await Promise.all([runTrial(trial), runTrial(trial)]);
          const found = reports.flatMap(({ findings }) => findings).filter(({ isMinor }) =>
            !isMinor
          );
          assert.equal(found.length, failures, JSON.stringify(found));
          assert.deepEqual([...Deno.readDirSync(folder)].map(({ name }) => name), ["losetup"]);
        },
      );
    }
  },
);

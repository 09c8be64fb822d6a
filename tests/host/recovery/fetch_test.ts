/** Restores with the real restic, which is the first one in PATH, into real scratch file systems. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { Backup } from "../../../mod/base/backups/layout.ts";
import { fetchBackup, measureBackup } from "../../../mod/host/linux/recovery/fetch.ts";
import { writeInventory } from "../../../mod/host/linux/recovery/inventory.ts";
import { mustSpare } from "../../../mod/host/linux/recovery/scratch.ts";
import { tryBackup } from "../../../mod/host/linux/recovery/trial.ts";
import { catchProblem, SERIES, type Site, testRepository } from "../restic/repositories.ts";

const HERE = new URL(".", import.meta.url).pathname;
const GIB = 1024 ** 3;

/** `forge` edits the inventory before it is saved. */
async function save(site: Site, forge = (lines: string[]) => lines): Promise<Backup> {
  const file = `${site.folder}/definition/inventory`;
  await writeInventory(`${site.folder}/files`, file);
  const lines = Deno.readTextFileSync(file).trimEnd().split("\n");
  Deno.writeTextFileSync(file, forge(lines).join("\n"));
  return await site.save();
}

function restore(site: Site, backup: Backup, paths: string[] = [], place = "out"): Promise<void> {
  const target = `${site.folder}/${place}`;
  return fetchBackup({ access: site.access, backup, target, paths, onProgress() {} });
}

async function listTree(site: Site, place: string): Promise<string[]> {
  return (await site.run(`python3 ${HERE}list_tree.py ${place}`)).split("\n");
}

testRepository(
  "local",
  "every file returns as it was, on a disk that its holes would fill",
  async (site) => {
    await site.run(
      `python3 ${HERE}make_odd_files.py files/odd 100; chown 3:4 files; chmod 751 files`,
    );
    const backup = await save(site);

    await site.run("mkfs.ext4 -q -b 4096 -I 256 image 32M; mkdir small; mount -o loop image small");
    try {
      await restore(site, backup, [], "small/out");
      assert.deepEqual(await listTree(site, "small/out"), await listTree(site, "files"));
    } finally {
      await site.run("umount small");
    }
  },
);

testRepository("local", "only the chosen paths are restored", async (site) => {
  await site.run(
    `cd files; mkdir -p 'a/b [1]/c' a/other z; echo 1 > z/first; truncate -s 80M a/other/holes
    for name in 'a/b [1]/c/link' 'a/b [1]/left' z/left; do ln z/first "$name"; done
    ln a/other/holes 'a/b [1]/c/holes'`,
  );
  await restore(site, await save(site), ["/a/b [1]/c", "/z/first", "/a/b [1]/c/link"]);

  const found = await site.run("cd out; find . -type f -printf '%p %s %b\\n' | sort");
  assert.equal(found, "./a/b [1]/c/holes 83886080 0\n./a/b [1]/c/link 2 8\n./z/first 2 8\n");
});

testRepository("local", "a forged list of files reaches nothing outside the tree", async (site) => {
  await site.run(`mkdir host; echo secret > host/file; ln -s ${site.folder}/host files/link`);
  const before = await listTree(site, "host");
  const entry = { mode: 0o104777, uid: 1, gid: 1, mtime: [0, 0], size: 7 };
  const paths = [["..", "host", "file"], ["link", "file"], ["link/file"]];

  for (const [at, path] of paths.entries()) {
    const backup = await save(site, (lines) => [...lines, JSON.stringify({ ...entry, path })]);
    const { code } = await catchProblem(restore(site, backup, [], `out${at}`));
    assert.deepEqual(await listTree(site, "host"), before);
    assert.equal(code, "backup.bad-backup");
  }
});

testRepository("local", "a missing file and a damaged pack each fail the restore", async (site) => {
  await site.run("head -c 2M /dev/urandom > files/large");
  const lacking = await save(site, (lines) => [...lines, `${lines[0]?.replace("large", "lost")}`]);
  assert.match((await catchProblem(restore(site, lacking))).why, /lacks all or part of "\/lost"/);

  const backup = await save(site);
  await site.run("printf damage | dd of=$(find nas -size +1M) bs=1 seek=5000 conv=notrunc");
  assert.equal((await catchProblem(restore(site, backup, [], "second"))).code, "backup.damaged");
});

testRepository("local", "a damaged pack in the list of files is reported as that", async (site) => {
  await site.run("touch files/empty");
  const pad = (line: string) =>
    `${line.slice(0, -1)},"pad":"${randomBytes(3000).toString("hex")}"}`;
  const backup = await save(site, ([line = ""]) => Array.from({ length: 1000 }, () => pad(line)));
  await site.run(`pack=$(find nas -size +1M | head -n 1)
    printf damage | dd of=$pack bs=1 seek=$(($(stat -c %s $pack) - 5000)) conv=notrunc`);

  const { code } = await catchProblem(measureBackup({ access: site.access, backup }));
  assert.equal(code, "backup.damaged");
});

Deno.test("a copy leaves its host a tenth of the file system", () => {
  const host = { bytes: 100 * GIB, availableBytes: 30 * GIB };
  mustSpare(20 * GIB, host);
  assert.throws(() => mustSpare(21 * GIB, host), /needs 21 GiB .* 30 GiB free and keeps 10 GiB/);
});

testRepository(
  "local",
  "a trial fails with a sentence if the service has no backup",
  async (site) => {
    const trial = { ...SERIES, waived: [], onProgress() {} };
    const { code, why } = await catchProblem(tryBackup(site.access, trial));
    assert.deepEqual([code, why], [
      "backup.no-such-backup",
      "the repository has no backup of office, nor of any other service",
    ]);
  },
);

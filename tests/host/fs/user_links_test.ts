/**
 * A service's user replaces each path that it can change by a link, before and during each step that
 * copies or moves its data. Nothing outside the service may change, and nothing from there be copied.
 */
import assert from "node:assert/strict";
import {
  closeVolume,
  growVolume,
  makeVolume,
  openVolume,
} from "../../../mod/daemon/copies/volumes.ts";
import { CopySandbox, SOURCE, TARGET } from "../../../mod/host/linux/data/copy_sandbox.ts";
import { copyToDisk } from "../../../mod/host/linux/data/disk_copies.ts";
import { removeTree } from "../../../mod/host/linux/data/remove_tree.ts";
import { putBack, setAside, setEntriesAside } from "../../../mod/host/linux/data/set_aside.ts";
import { dropStaged, stageFromDisk, useStaged } from "../../../mod/host/linux/data/staging.ts";
import { copyTree } from "../../../mod/host/linux/data/tree_copy.ts";
import { openDirectory } from "../../../mod/host/linux/fs/resolver.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing, ROOT_MISSING } from "../../support/skip.ts";

const ignore = isSkipped("users' links", ROOT_MISSING ?? programsMissing("python3"));
const USER = 65_534;
const AS_USER = `setpriv --reuid=${USER} --regid=${USER} --clear-groups`;

/** These are below the user's home. Root has the same names below `outside`, so each link fits. */
const DIRECTORIES = [
  "app",
  "app/data",
  "app/data/sub",
  "app/data.before-pentad",
  "app/data.before-pentad/sub",
  "app/data.pentad-copy",
  "app/data.from-pentad",
  "app/data.set-aside",
];
const FILES = [
  "app/data/sub/file",
  "app/data.from-pentad.stamp",
  "app/data.from-pentad.stamp.next",
];
const SCENE = `mkdir -p disk outside home/app/data/sub; mount -t tmpfs -o mode=755 none disk
echo mine > home/app/data/sub/file; chown -R ${USER}:${USER} home
cd outside
for each in ${DIRECTORIES.join(" ")} app/data.pentad-copy/files; do
  mkdir -m 700 $each; echo SECRET > $each/file
done
for each in ${FILES.join(" ")}; do echo SECRET > $each; done`;
/** Any change to a file moves its ctime. */
const PICTURE =
  `find outside -printf '%p %i %y %m %U %s %C@\\n' | sort; grep -rl SECRET home disk || :`;

const SAVE = "rm -rf saved; mkdir saved; cp -a home disk saved";
const RESTORE = "find home disk -mindepth 1 -delete; cp -a saved/. .";
/** Takes a path and the link's target, and prints something unless the path's directory is missing. */
const PLANT = `[ -d "\${1%/*}" ] || exit 0
[ ! -e "$1" ] || ${AS_USER} mv "$1" "$1.moved"; ${AS_USER} ln -s "$2" "$1"; echo planted`;

/** Exchanges each path with a link as fast as it can: renameat2(2) with RENAME_EXCHANGE. */
const RACE = `import ctypes, os, sys
libc, target, paths = ctypes.CDLL(None), sys.argv[1].encode(), [each.encode() for each in sys.argv[2:]]
print(flush=True)
while True:
    for path in paths:
        libc.symlink(target, path + b".link")
        libc.renameat2(-100, path, -100, path + b".link", 2)`;

type Shell = (script: string, ...args: readonly string[]) => Promise<string>;

function test(name: string, body: (top: string, sh: Shell) => Promise<void>): void {
  Deno.test({ name, ignore }, async () => {
    await using stack = new AsyncDisposableStack();
    const top = stack.adopt(await Deno.makeTempDir({ dir: "/tmp" }), Deno.remove);
    await must("mount", "-t", "tmpfs", "-o", "mode=755", "none", top);
    stack.defer(async () => void await must("umount", "--lazy", top));
    const sh: Shell = (script, ...args) =>
      must("sh", "-euc", `cd "$0"; umask 022; ${script}`, top, ...args);

    await sh(SCENE);
    await body(top, sh);
  });
}

/** Returns the steps of `protect` and `unprotect` in order, each with its undo. */
function listSteps(top: string, path: string): Record<string, () => Promise<void>> {
  const kept = `${path}.before-pentad`;
  const live = {
    root: `${top}/disk`,
    directories: [{ path, place: "data" }],
    pass: "live",
  } as const;
  const originals = [{ path: kept, place: "data" }];
  return {
    "the first copy": () => copyToDisk(live),
    "setting aside": () => setAside(path, kept),
    "the last copy": () => copyToDisk({ ...live, directories: originals, pass: "last" }),
    "putting back": () => putBack(path, kept),
    "the first copy back": () => stageFromDisk(live),
    "dropping that": () => dropStaged({ paths: [path] }),
    "the last copy back": () => stageFromDisk({ ...live, pass: "last" }),
    "putting in place": () => useStaged({ paths: [path] }),
    "setting a database's files aside": () => setEntriesAside(path, kept, []),
    "deleting": () => removeTree(kept),
  };
}

test("no step follows a link that the user has put at any of its paths", async (top, sh) => {
  const before = await sh(PICTURE);
  for (const [step, take] of Object.entries(listSteps(top, `${top}/home/app/data`))) {
    await sh(SAVE);
    for (const path of [...DIRECTORIES, ...FILES]) {
      if (await sh(PLANT, `home/${path}`, `${top}/outside/${path}`) === "") continue;
      const scene = `${step}, with a link at ${path}`;
      await take().catch((error) =>
        assert.equal(error.link, `${top}/home/${path}`, `${scene}: ${error}`)
      );
      assert.equal(await sh(`${PICTURE}; ${RESTORE}`), before, scene);
    }
    await take();
  }
});

test("every step follows a link that root has made", async (top, sh) => {
  await sh("ln -s home/app link");
  for (const [step, take] of Object.entries(listSteps(top, `${top}/link/data`))) {
    await take();
    if (step === "the last copy") await sh("echo newer >> disk/data/sub/file");
    if (step !== "putting in place") continue;
    assert.equal(
      await sh("cd home/app; ls; cat data/sub/file"),
      "data\ndata.set-aside\nmine\nnewer\n",
    );
  }
});

test("the user can neither enter a prepared copy nor supply its directory", async (top, sh) => {
  const steps = listSteps(top, `${top}/home/app/data`);
  const stage = steps["the first copy back"] ?? assert.fail();
  await steps["the first copy"]?.();
  await stage();
  await assert.rejects(sh(`${AS_USER} ls home/app/data.pentad-copy/files`), /Permission denied/);

  await sh(
    `cd home/app; ${AS_USER} sh -c 'mv data.pentad-copy old; mkdir -m 700 data.pentad-copy'`,
  );
  await assert.rejects(stage(), /data.pentad-copy is in the way/);
});

test("a copying program can follow no link in either tree", async (top, sh) => {
  await sh("for each in home/app disk; do ln -s $PWD/outside/app $each/link; done");
  using from = await openDirectory(`${top}/home/app`);
  using to = await openDirectory(`${top}/disk`);
  await using sandbox = await CopySandbox.open(from, to);
  await sandbox.run(["cat", `${SOURCE}/data/sub/file`]);
  for (const tree of [SOURCE, TARGET]) {
    await assert.rejects(sandbox.run(["cat", `${tree}/link/file`]), /levels of symbolic links/);
  }

  await sh(PLANT, "home/app", `${top}/outside/app`);
  await assert.rejects(CopySandbox.open(from, to), /has been replaced/);
});

test(
  "a copy stays inside while the user swaps directories of both trees for links",
  async (top, sh) => {
    await sh(`for each in $(seq 100); do
      echo mine > home/app/data/sub/$each; echo SECRET > outside/app/$each
    done; cp -a home/app/data home/copy`);
    const before = await sh(PICTURE);
    using from = await openDirectory(`${top}/home/app/data`);
    using to = await openDirectory(`${top}/home/copy`);
    const copy = { from, to, stamp: `${top}/stamp` };

    for (const tree of [from, to]) {
      const args = ["-c", RACE, `${top}/outside/app`, `${tree.path}/sub`];
      const options = { args, cwd: "/", uid: USER, gid: USER, stdout: "piped" } as const;
      await using racer = new Deno.Command("/usr/bin/python3", options).spawn();
      const output = racer.stdout.getReader();
      assert.ok((await output.read()).value, "the race has begun");
      await output.cancel();

      for (let round = 0; round < 4; round++) {
        await copyTree({ ...copy, pass: "live" }).catch((error) =>
          assert.match(error.message, /^cannot .*"\/tmp\//)
        );
        assert.equal(await sh(PICTURE), before);
      }
    }

    await copyTree({ ...copy, pass: "last" });
    await sh("diff -r --no-dereference home/app/data home/copy");
  },
);

test("a link in the place of a disk's file is neither enlarged nor attached", async (top, sh) => {
  const before = await sh(PICTURE);
  const file = `${top}/home/app/disk.img`;
  const size = 1024 ** 2;
  await makeVolume(file, size);
  try {
    assert.equal(await openVolume(file), await openVolume(file));
  } finally {
    await closeVolume(file);
  }

  await sh(PLANT, file, `${top}/outside/app/file`);
  for (const call of [makeVolume, growVolume, openVolume]) {
    await assert.rejects(call(file, size), { link: file });
  }
  assert.equal(await sh(PICTURE), before);
});

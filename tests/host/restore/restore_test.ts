/**
 * The copies of a restore, on a real ext4. A plain directory plays the snapshot, and `rootfs` in both
 * is a server's. `outside` stands for the host, which no link may lead to.
 */
import assert from "node:assert/strict";
import type { PathStaging } from "../../../mod/base/snapshots/restore_verbs.ts";
import { NoRoomError } from "../../../mod/host/linux/data/room.ts";
import { openDirectory } from "../../../mod/host/linux/fs/resolver.ts";
import { carryOver, makeReadOnly } from "../../../mod/host/linux/restore/carry_over.ts";
import {
  checkPaths,
  dropStagedPaths,
  placePaths,
  stagePaths,
} from "../../../mod/host/linux/restore/paths.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing, ROOT_MISSING } from "../../support/skip.ts";

const ignore = isSkipped("restores", ROOT_MISSING ?? programsMissing("python3", "mkfs.ext4"));

const SCENE = `for name in disk snapshot; do
  mkfs.ext4 -q -m 0 -b 4096 $name.img 32M; mount --mkdir -o loop $name.img $name
  mkdir -p $name/rootfs/etc/postfix; echo $name > $name/rootfs/etc/postfix/main.cf
done
mkdir -p outside/postfix; echo SECRET > outside/postfix/main.cf`;

/** Makes a tree with everything that a file can have. */
const FURNISH = `import os, struct, sys
os.chdir(sys.argv[1]); os.makedirs("mail/new"); os.chown("mail", 8, 12); os.chmod("mail", 0o2750)
open("mail/a", "w").write("a"); os.link("mail/a", "mail/new/b"); os.link("mail/a", "alias")
os.chown("alias", 1000, 100); os.chmod("alias", 0o4751); os.setxattr("alias", "user.tag", b"\\0x")
with open("mail/sparse", "w") as file: file.seek(1 << 30); file.write("end")
os.symlink(b"/no/\\xff", b"mail/link\\xfe"); os.lchown(b"mail/link\\xfe", 5, 5); os.mkfifo("mail/pipe")
entries = [(1, 7, -1), (2, 5, 1000), (4, 5, -1), (16, 5, -1), (32, 0, -1)]
acl = struct.pack("I", 2) + b"".join(struct.pack("HHi", *each) for each in entries)
for kind in ("access", "default"): os.setxattr("mail/new", "system.posix_acl_" + kind, acl)`;

const DESCRIBE = `import os, sys
os.chdir(sys.argv[1]); first = {}
for path in sorted(os.path.join(top, each) for top, *names in os.walk(b".") for each in sum(names, [])):
    it = os.lstat(path); own = dict(follow_symlinks=False)
    attributes = [(each, os.getxattr(path, each, **own)) for each in sorted(os.listxattr(path, **own))]
    content = os.readlink(path) if os.path.islink(path) else os.path.isfile(path) and open(path, "rb").read(99)
    print(path, it.st_mode, it.st_uid, it.st_gid, it.st_size, it.st_blocks, it.st_mtime_ns, attributes, content,
        first.setdefault(it.st_ino, path))`;

/** Exchanges each path with a link as fast as it can. */
const RACE = `import ctypes, sys
libc, target, paths = ctypes.CDLL(None), sys.argv[1].encode(), [each.encode() for each in sys.argv[2:]]
print(flush=True)
while True:
    for path in paths:
        libc.symlink(target, path + b".link")
        libc.renameat2(-100, path, -100, path + b".link", 2)`;
/** Any change to a file moves its ctime. */
const OUTSIDE = `find outside -printf '%p %i %y %m %s %C@\\n'; grep -rl SECRET disk || :`;

class Scene {
  readonly top: string;
  /** What /etc/postfix/main.cf held at each snapshot. */
  readonly snapshots: string[] = [];

  constructor(top: string) {
    this.top = top;
  }

  async sh(script: string, ...args: readonly string[]): Promise<string> {
    return (await must("sh", "-euc", `cd "$0"; umask 022; ${script}`, this.top, ...args)).trim();
  }

  describe(folder: string): Promise<string> {
    return this.sh(`python3 -c "$1" "$2"`, DESCRIBE, folder);
  }

  stage(paths: readonly string[], options: Partial<PathStaging> = {}): Promise<void> {
    const request = { ...this.#locate(paths), mayRemove: false, stopsFirst: false, ...options };
    return stagePaths(`${this.top}/snapshot`, request);
  }

  check(paths: readonly string[]): Promise<void> {
    const request = { ...this.#locate(paths), mayRemove: false, stopsFirst: false };
    return checkPaths(`${this.top}/snapshot`, request);
  }

  place(paths: readonly string[]): Promise<number> {
    return placePaths(this.#locate(paths), async () => {
      return this.snapshots.push(await this.sh("cat disk/rootfs/etc/postfix/main.cf || :"));
    });
  }

  async restore(paths: readonly string[], options: Partial<PathStaging> = {}): Promise<void> {
    try {
      await this.stage(paths, options);
      await this.place(paths);
    } finally {
      await dropStagedPaths(this.#locate(paths));
    }
  }

  /** Starts a script, and returns once it has printed something. */
  async start(script: string, ...args: readonly string[]): Promise<AsyncDisposable> {
    const child = new Deno.Command("sh", {
      args: ["-euc", script, "sh", ...args],
      cwd: this.top,
      stdout: "piped",
    }).spawn();
    for await (const _ of child.stdout) break;
    return child;
  }

  #locate(paths: readonly string[]) {
    const located = paths.map((path) => ({ path, place: `rootfs${path}` }));
    return { root: `${this.top}/disk`, token: "restore-1", paths: located };
  }
}

function test(name: string, body: (scene: Scene) => Promise<void>): void {
  Deno.test({ name, ignore }, async () => {
    await using stack = new AsyncDisposableStack();
    const top = stack.adopt(await Deno.makeTempDir({ dir: "/tmp" }), Deno.remove);
    await must("mount", "-t", "tmpfs", "-o", "mode=755", "none", top);
    stack.defer(async () => void await must("umount", "--lazy", top));

    const scene = new Scene(top);
    await scene.sh(SCENE);
    await body(scene);
  });
}

test("paths come back with all their attributes, and nothing else changes", async (scene) => {
  await scene.sh(`mkdir -p snapshot/rootfs/srv disk/rootfs/srv/mail`);
  await scene.sh(`python3 -c "$1" snapshot/rootfs/srv`, FURNISH);
  await scene.sh("cd disk/rootfs/srv; echo later > mail/later; mkdir alias");

  await scene.restore(["/srv/mail", "/srv/alias"]);
  const wanted = await scene.describe("snapshot/rootfs/srv");
  assert.match(wanted, /posix_acl_default/);
  assert.equal(await scene.describe("disk/rootfs/srv"), wanted);
  const rest = await scene.sh("cat disk/rootfs/etc/postfix/main.cf; ls -A disk");
  assert.equal(rest, "disk\nlost+found\nrootfs");
});

test("a check refuses what a restore would, and writes nothing", async (scene) => {
  const before = await scene.describe("disk");
  await scene.check(["/etc/postfix"]);
  await assert.rejects(scene.check(["/etc/none"]), /the snapshot has no \/etc\/none/);
  assert.equal(await scene.describe("disk"), before);

  await scene.sh("ln -s etc disk/rootfs/link");
  await assert.rejects(scene.check(["/link/postfix"]), /symbolic link/);
});

test("the missing directories above a path come back too, without their other files", async (scene) => {
  await scene.sh(`mkdir -p snapshot/rootfs/srv/é; python3 -c "$1" snapshot/rootfs/srv/é`, FURNISH);
  await scene.restore(["/srv/é/mail/new/b", "/srv/é/mail/a"]);

  const list = "cd $1/rootfs/srv; stat -c '%n %U %G %a' . é é/mail é/mail/new é/mail/a";
  assert.equal(await scene.sh(list, "disk"), await scene.sh(list, "snapshot"));
  assert.equal(await scene.sh("cd disk/rootfs/srv/é; ls . mail"), ".:\nmail\n\nmail:\na\nnew");
});

test("a path that the snapshot lacks is refused, or removed by an undo", async (scene) => {
  await scene.sh("mkdir -p disk/rootfs/srv/new; touch disk/rootfs/srv/new/file");
  const paths = ["/etc/postfix", "/srv/new", "/srv/never"];
  await assert.rejects(scene.restore(paths), /the snapshot has no \/srv\/new;/);
  assert.equal(await scene.sh("cd disk/rootfs; cat etc/postfix/*; ls srv"), "disk\nnew");

  await scene.restore(paths, { mayRemove: true });
  assert.equal(await scene.sh("cd disk/rootfs; cat etc/postfix/*; ls srv"), "snapshot");
});

test("the snapshot is taken after the copy, and a repetition keeps later writes", async (scene) => {
  const paths = ["/etc/postfix", "/etc/hosts"];
  const read = () => scene.sh("cd disk/rootfs/etc; cat postfix/main.cf hosts");
  await scene.sh("for name in disk snapshot; do echo $name > $name/rootfs/etc/hosts; done");
  await scene.stage(paths);
  await scene.sh("cd disk/rootfs/etc; echo meanwhile > postfix/main.cf; chattr +i hosts");

  await assert.rejects(scene.place(paths), /cannot replace .*etc\/hosts.*not permitted/);
  assert.equal(await read(), "snapshot\ndisk");

  await scene.sh("cd disk/rootfs/etc; echo later > postfix/main.cf; chattr -i hosts");
  assert.deepEqual([await scene.place(paths), await scene.place(paths)], [1, 1]);
  assert.equal(await read(), "later\nsnapshot");
  assert.deepEqual(scene.snapshots, ["meanwhile", "later"]);
});

test("a copy that does not fit is refused, and a small one fits on a nearly full disk", async (scene) => {
  await scene.sh(`head -c 3M /dev/urandom > snapshot/rootfs/large
    fallocate -l $(($(df --output=avail disk | tail -1) - 500))K disk/rootfs/ballast`);
  await assert.rejects(scene.restore(["/etc", "/large"]), (error) => {
    assert.ok(error instanceof NoRoomError);
    assert.match(error.message, /^the copy needs 4\.\d MiB .* has \d+ KiB free; delete files/);
    return true;
  });
  assert.deepEqual(scene.snapshots, []);

  await scene.restore(["/etc"]);
  assert.equal(await scene.sh("cat disk/rootfs/etc/postfix/main.cf"), "snapshot");
});

test("a program that would be left with the old files is named", async (scene) => {
  const holders = [
    ["writes to", "exec 3>> disk/rootfs/etc/postfix/main.cf; echo; exec sleep 600"],
    ["has a mount", `exec unshare -m sh -ec "$1 outside disk/rootfs/etc/postfix; $2"`],
    ["has a mount", `exec unshare -m sh -ec "$1 disk/rootfs/etc/postfix outside; $2"`],
  ] as const;
  for (const [use, script] of holders) {
    await scene.stage(["/etc"]);
    await using _holder = await scene.start(script, "mount --bind", "echo; exec sleep 600");
    const refusal = new RegExp(`\\(process \\d+.*\\) ${use} .*/etc, and would be left`);
    await assert.rejects(scene.place(["/etc"]), refusal);
    await assert.rejects(scene.stage(["/etc"]), refusal);
    assert.deepEqual(scene.snapshots, []);
  }

  await using _reader = await scene.start(
    "cd disk/rootfs/etc; echo; exec sleep 600 < postfix/main.cf",
  );
  await scene.restore(["/etc"]);
});

test("no link is followed, at any depth, in the snapshot or on the disk", async (scene) => {
  const before = await scene.sh(OUTSIDE);
  const links = { "etc": "outside", "etc/postfix": "outside/postfix" };
  const file = "/etc/postfix/main.cf";

  for (const tree of ["snapshot", "disk"]) {
    for (const [place, target] of Object.entries(links)) {
      const path = `${tree}/rootfs/${place}`;
      await scene.stage([file]);
      await scene.sh(`mv ${path} ${path}.real; ln -s "$PWD/${target}" ${path}`);
      const refusal = new RegExp(`, /${place} is a symbolic link`);
      if (tree === "disk") await assert.rejects(scene.place([file]), refusal);
      await assert.rejects(scene.restore([file], { mayRemove: true }), refusal);

      // A link that is named, or is below what is named, is only a link.
      await scene.restore(["/etc"]);
      const list = "cd $1/rootfs; find etc -printf '%p %y %l\\n' | sort";
      assert.equal(await scene.sh(list, "disk"), await scene.sh(list, "snapshot"));
      assert.equal(await scene.sh(OUTSIDE), before, path);
      await scene.sh(`[ ! -L ${path} ] || { rm ${path}; mv ${path}.real ${path}; }
        rm -rf disk/rootfs; cp -a snapshot/rootfs disk`);
    }
  }
});

test("no link is followed that takes a directory's place during the restore", async (scene) => {
  const before = await scene.sh(OUTSIDE);
  const swapped = ["disk/rootfs/etc", "snapshot/rootfs/etc"];
  let refusals = 0;
  {
    const race = [RACE, `${scene.top}/outside`, ...swapped];
    await using _racer = await scene.start('exec python3 -c "$@"', ...race);
    for (let round = 0; round < 60; round++) {
      const path = round % 2 === 0 ? "/etc/postfix" : "/etc/postfix/main.cf";
      await scene.restore([path], { mayRemove: true, stopsFirst: true }).catch(() => refusals++);
    }
  }

  assert.ok(refusals > 0, "the restore has met the link");
  assert.equal(await scene.sh(OUTSIDE), before);
});

test("a return keeps pentad's own files, and the directories that were added later", async (scene) => {
  await scene.sh(`for name in disk snapshot; do
      mkdir -p $name/source $name/var/www $name/var/later $name/.restore
      for file in source/key var/www/index var/later/half .restore/x; do echo $name > $name/$file; done
    done
    touch disk/.unconfigured-x disk/var/later/new snapshot/source/old snapshot/var/later/gone snapshot/stale`);
  using disk = await openDirectory(`${scene.top}/disk`);
  using clone = await openDirectory(`${scene.top}/snapshot`);
  const places = ["rootfs", "var/www", "var/later"];

  const lacking = { places: [...places, "srv"], laterPlaces: [] };
  await assert.rejects(carryOver(disk, clone, lacking), /the snapshot lacks srv/);
  await carryOver(disk, clone, { places, laterPlaces: ["var/later"] });
  assert.deepEqual(
    (await scene.sh("cd snapshot; grep -r . | sort; find -empty -type f | sort")).split("\n"),
    [
      "rootfs/etc/postfix/main.cf:snapshot",
      "source/key:disk",
      "var/later/half:disk",
      "var/www/index:snapshot",
      "./.unconfigured-x",
      "./var/later/new",
    ],
  );
});

test("the volume that is replaced refuses writes, also through its other mounts", async (scene) => {
  await scene.sh("mount --bind disk/rootfs outside");
  using disk = await openDirectory(`${scene.top}/disk`);
  await makeReadOnly(disk);
  await assert.rejects(scene.sh("touch outside/file"), /Read-only file system/);
});

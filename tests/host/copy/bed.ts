/** Two real file systems on loop devices, between which a test copies a tree. @module */
import assert from "node:assert/strict";
import type { CopyPass } from "../../../mod/base/shell/data_verbs.ts";
import { Descriptor } from "../../../mod/host/linux/data/copy/descriptor.ts";
import { copyTree } from "../../../mod/host/linux/data/tree_copy.ts";
import { openDirectory } from "../../../mod/host/linux/fs/resolver.ts";
import { isSkipped, programsMissing, ROOT_MISSING } from "../../support/skip.ts";

/** Prints everything that a copy must keep. For an inode it prints the first of its names. */
const PICTURE = `import hashlib, os, stat, sys
first = {}
def show(path):
    s = os.lstat(path)
    names = sorted(n for n in os.listxattr(path, follow_symlinks=False) if "SGI_ACL" not in n)
    content = os.readlink(path) if stat.S_ISLNK(s.st_mode) else s.st_rdev
    if stat.S_ISREG(s.st_mode): content = hashlib.sha256(open(path, "rb").read()).hexdigest()
    print(path, first.setdefault(s.st_ino, path), oct(s.st_mode), s.st_uid, s.st_gid, s.st_mtime_ns,
        content, [(n, os.getxattr(path, n, follow_symlinks=False).hex()) for n in names])
    if stat.S_ISDIR(s.st_mode):
        for name in sorted(os.listdir(path)): show(path + b"/" + name)
os.chdir(sys.argv[1]); show(b".")`;

const IMAGE_SIZES = { ext4: "64M", xfs: "300M", btrfs: "120M" };
const HOUR_MS = 3_600_000;

export type FileSystem = keyof typeof IMAGE_SIZES;

export interface PassOptions {
  /** Called after each system call of the copy. */
  readonly onCall?: (verb: string) => void;
  /** How far the copy's clock is ahead. By default no file looks new, so all times are trusted. */
  readonly aheadMs?: number;
}

export class Bed {
  readonly top = Deno.makeTempDirSync({ dir: "/tmp", prefix: "pentad-copy-" });

  /** Runs a script beside the mount points `host` and `disk`, each of which has a directory `data`. */
  sh(script: string, ...args: readonly string[]): string {
    const options = { args: ["-euc", script, "sh", ...args], cwd: this.top };
    const { code, stdout, stderr } = new Deno.Command("sh", options).outputSync();
    assert.equal(code, 0, `${script}: ${new TextDecoder().decode(stderr)}`);
    return new TextDecoder().decode(stdout);
  }

  async copy(pass: CopyPass, { onCall, aheadMs = HOUR_MS }: PassOptions = {}): Promise<void> {
    using from = await openDirectory(`${this.top}/host/data`);
    using to = await openDirectory(`${this.top}/disk/data`);
    const { now } = Date;
    const { call } = Descriptor.prototype;
    Date.now = () => now() + aheadMs;
    Descriptor.prototype.call = function (make, verb, options) {
      const result = call.call(this, make, verb, options);
      onCall?.(verb);
      return result;
    };

    try {
      await copyTree({ from, to, stamp: `${this.top}/disk/stamp`, pass });
    } finally {
      Date.now = now;
      Descriptor.prototype.call = call;
    }
  }

  picture(side: "host" | "disk"): readonly string[] {
    return this.sh('/usr/bin/python3 -Sc "$@"', PICTURE, `${side}/data`).split("\n");
  }

  expectEqual(): void {
    assert.deepEqual(this.picture("disk"), this.picture("host"));
  }
}

/** Defines a test whose `host` and `disk` have these file systems. */
export function testCopy(
  name: string,
  body: (bed: Bed) => Promise<void>,
  [host, disk]: readonly [FileSystem, FileSystem] = ["ext4", "ext4"],
): void {
  const missing = ROOT_MISSING ??
    programsMissing("python3", "xfs_io", `mkfs.${host}`, `mkfs.${disk}`);
  Deno.test({ name, ignore: isSkipped(name, missing) }, async () => {
    using stack = new DisposableStack();
    const bed = stack.adopt(new Bed(), ({ top }) => Deno.removeSync(top));
    bed.sh('mount -t tmpfs -o mode=700 none "$PWD"');
    stack.defer(() => void bed.sh('umount --lazy "$PWD"'));

    for (const [side, type] of Object.entries({ host, disk })) {
      const format = type === "ext4" ? "mkfs.ext4 -q -b 4096 -I 256" : `mkfs.${type} -q`;
      bed.sh(
        `truncate -s ${IMAGE_SIZES[type]} $1.img; ${format} $1.img
        mkdir $1; mount -o loop $1.img $1; mkdir $1/data`,
        side,
      );
    }
    await body(bed);
  });
}

/** Whatever a service does between the passes and during a live one, the last copy equals its tree. */
import { Prng } from "../../../mod/base/prng.ts";
import { testSeed } from "../../support/seed.ts";
import { type Bed, testCopy } from "./bed.ts";

const ROUNDS = 25;

/** Takes a seed and a number, and makes so many changes. Few names make them meet often. */
const CHANGE = String.raw`import ctypes, mmap, os, random, shutil, stat, struct, sys
draw = random.Random(int(sys.argv[1])); libc = ctypes.CDLL(None); os.chdir("host/data")
NAMES = [b"a", b"b", b"c", b"-n\nline", b"caf\xe9", b"#x *", b"...", b".a", b"L" * 255]
SIZES = [0, 1, 4095, 4096, 4097, 131072, 140000, 400000]
def pick(test=bool):
    paths = [top + b"/" + name for top, a, b in os.walk(b".") for name in a + b]
    return draw.choice(sorted(p for p in paths if test(os.lstat(p).st_mode)))
def file(): return pick(stat.S_ISREG)
def folder(): return b"." if draw.random() < .3 else pick(stat.S_ISDIR)
def fresh(): return folder() + b"/" + draw.choice(NAMES)
def real(): return draw.choice([file, folder])()
def size(): return draw.choice(SIZES)
def data(): return draw.choice([draw.randbytes, draw.randbytes, bytes])(size())
def opened(): return os.open(file(), os.O_RDWR)
def create(): open(fresh(), "xb").write(data())
def mkdir(): os.mkdir(fresh())
def link(): os.link(pick(), fresh(), follow_symlinks=False)
def backdate():
    fd = opened(); s = os.fstat(fd)
    os.pwrite(fd, draw.randbytes(1), draw.randrange(s.st_size)); os.utime(fd, ns=(0, s.st_mtime_ns))
def mapped():
    with mmap.mmap(opened(), 0) as pages: pages[draw.randrange(len(pages))] ^= 255
def split(): path = file(); shutil.copy2(path, b"new"); os.rename(b"new", path)
def join():
    path = file(); os.link(file(), b"new"); os.rename(b"new", path); os.unlink(b"new")
def acl():
    entries = [(1, 7, -1), (2, 5, draw.randrange(999)), (4, 4, -1), (16, 7, -1), (32, 0, -1)]
    value = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *each) for each in entries)
    os.setxattr(real(), "system.posix_acl_" + draw.choice(["access", "default"]), value)
def strip(): path = real(); os.removexattr(path, draw.choice(sorted(os.listxattr(path))))
CHANGES = 3 * [create, mkdir, link] + [backdate, mapped, split, join, acl, strip,
    lambda: os.pwrite(opened(), data(), size()),
    lambda: os.truncate(file(), size()),
    lambda: libc.fallocate(opened(), draw.choice([0, 3, 3]), ctypes.c_long(size()), ctypes.c_long(size())),
    lambda: os.rename(pick(), fresh()),
    lambda: os.rename(folder(), fresh()),
    lambda: libc.renameat2(-100, pick(), -100, pick(), 2),
    lambda: libc.renameat2(-100, folder(), -100, folder(), 2),
    lambda: os.unlink(pick()),
    lambda: draw.random() < .3 and shutil.rmtree(pick(stat.S_ISDIR)),
    lambda: os.symlink(draw.choice(NAMES), fresh()),
    lambda: os.mknod(fresh(), draw.choice([stat.S_IFIFO, stat.S_IFSOCK, stat.S_IFCHR]), os.makedev(60, 70000)),
    lambda: os.chmod(real(), draw.randrange(0o10000)),
    lambda: os.lchown(pick(), draw.randrange(2 ** 32 - 1), draw.randrange(99)),
    lambda: os.utime(pick(), ns=(0, draw.randrange(-10 ** 18, 2 * 10 ** 18)), follow_symlinks=False),
    lambda: os.setxattr(pick(), draw.choice([b"user.\xff", b"trusted.a"]), data()[:99], follow_symlinks=False),
    lambda: os.setxattr(file(), "security.capability", struct.pack("<5I", 2 << 24, 1024, 0, 0, 0))]
for _ in range(int(sys.argv[2])):
    try: draw.choice(CHANGES)()
    except (OSError, IndexError, ValueError): pass`;

class Interruption extends Error {}

async function playRounds(bed: Bed, prng: Prng): Promise<void> {
  const change = (count: number) =>
    bed.sh('/usr/bin/python3 -Sc "$@"', CHANGE, `${prng.u32()}`, `${count}`);
  change(120);

  for (let round = 0; round < ROUNDS; round++) {
    const disturbance = prng.pick(["none", "changes", "changes", "interruption"] as const);
    let calls = prng.between(1, 250);
    const onCall = (verb: string) => {
      // An error just after an open would leak the descriptor.
      if (verb === "open" && disturbance === "interruption") return;
      if (--calls !== 0) return;
      if (disturbance === "interruption") throw new Interruption();
      change(15);
    };

    change(prng.between(1, 25));
    if (disturbance !== "none") {
      await bed.copy("live", { onCall }).catch((error) => {
        if (!(error instanceof Interruption)) throw error;
      });
    }
    await bed.copy(prng.chance(0.2) ? "last" : "live");
    bed.expectEqual();
  }
}

for (const [index, types] of ([["ext4", "xfs"], ["xfs", "ext4"]] as const).entries()) {
  const seed = testSeed();
  const name = `drawn changes reach the copy, from ${types.join(" to ")} (seed ${seed})`;
  testCopy(name, (bed) => playRounds(bed, new Prng(2 * seed + index)), types);
}

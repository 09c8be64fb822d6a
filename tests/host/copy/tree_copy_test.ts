/** What a pass may trust, and how little it reads and writes. */
import assert from "node:assert/strict";
import { mustBeUnused } from "../../../mod/host/linux/data/set_aside.ts";
import { type Bed, type PassOptions, testCopy } from "./bed.ts";

/** Python's mapping keeps a descriptor of its own, so this closes both. */
const MAPPER = `import mmap, os
pages = mmap.mmap(os.open("host/data/file", os.O_RDWR), 0); os.closerange(3, 99)
for text in [b"one", b"two", b"end"]:
    open("go").read(); pages[:3] = text; open("done", "w").close()`;
const OVERLAY = `cd host; mkdir lower upper work
  mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work none data`;
/**
 * The device keeps its number, and so each file keeps its status. The mount point is removed, because
 * the mount's copies in other tests' namespaces would keep the file system in use.
 */
const REMOUNT = `device=$(findmnt -no SOURCE host); exec 3< $device
  umount host; rmdir host
  while [ -e /sys/fs/ext4/$(basename $device) ]; do sleep 0.05; done
  mkdir host; mount $device host`;

/** Makes a last pass, and returns how many system calls of each kind it has made. */
async function countCalls(bed: Bed): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  await bed.copy("last", { onCall: (verb) => counts[verb] = (counts[verb] ?? 0) + 1 });
  return counts;
}

/** Runs a script once, at the first call of this kind. */
function runAt(bed: Bed, scripts: Record<string, string>): PassOptions {
  return {
    onCall(verb) {
      if (scripts[verb] !== undefined) bed.sh(scripts[verb]);
      delete scripts[verb];
    },
  };
}

testCopy("an unchanged file is not opened", async (bed) => {
  bed.sh("cd host/data; mkdir sub; seq 500 | split -l 1 - sub/");
  await bed.copy("live");
  bed.sh("echo more >> host/data/sub/aa");
  assert.ok(((await countCalls(bed)).open ?? 0) < 30);
  bed.expectEqual();
});

testCopy("only the changed block of a file is written, also under a new name", async (bed) => {
  bed.sh("cd host/data; mkdir sub; head -c 32M /dev/urandom > sub/large");
  await bed.copy("live");
  bed.sh("cd host/data; ln sub/large new; echo row | dd of=new bs=1M seek=9 conv=notrunc");
  assert.equal((await countCalls(bed)).write, 1);
  bed.expectEqual();
});

testCopy("a sparse file of terabytes costs only its data", async (bed) => {
  const write = (tib: number) => `echo ${tib} | dd of=file bs=1M seek=${tib}M conv=notrunc`;
  bed.sh(`cd host/data; truncate -s 4T file; ${write(1)}; ${write(2)}`);
  await bed.copy("live");
  bed.sh(`cd host/data; fallocate -p -o 1T -l 4K file; ${write(3)}`);
  await bed.copy("last");

  const read =
    "for at in 1 2 3; do dd if=file bs=1 skip=${at}T count=1; done; stat -c ' %s %b' file";
  assert.equal(bed.sh(`cd disk/data; ${read}`), `\x0023 ${4 * 1024 ** 4} 16\n`);
});

for (const type of ["ext4", "tmpfs", "overlayfs"]) {
  testCopy(`a page of ${type} that is mapped and dirty shows its next change`, async (bed) => {
    if (type === "tmpfs") bed.sh("mount -t tmpfs none host/data");
    if (type === "overlayfs") bed.sh(OVERLAY);
    bed.sh("mkfifo go done; echo old > host/data/file");
    await using _mapper = new Deno.Command("/usr/bin/python3", {
      args: ["-c", MAPPER],
      cwd: bed.top,
    })
      .spawn();
    const write = "echo > go; cat done";
    bed.sh(write);
    await bed.copy("live", runAt(bed, { inspect: write }));
    bed.sh(write);
    await bed.copy("last");
    assert.equal(bed.sh("cat disk/data/file"), "end\n");
  });
}

testCopy("directories may change places during a pass, and back", async (bed) => {
  const swap = "cd host/data; mv a c; mv b a; mv c b";
  bed.sh("cd host/data; mkdir a b; echo a > a/page; echo b > b/page; touch -d @1000 */page");
  await bed.copy("live", runAt(bed, { "set the owner of": swap }));
  bed.sh(swap);
  await bed.copy("last");
  bed.expectEqual();
});

testCopy("hard links are split, joined, and moved with their directory", async (bed) => {
  const changes = [
    "mkdir d; echo one > a; ln a b; ln a d/c",
    "mv d e",
    "cp -p b new; mv new b",
    "echo two >> b",
    "ln -f b a",
  ];
  for (const change of changes) {
    bed.sh(`cd host/data; ${change}`);
    await bed.copy("live");
    bed.expectEqual();
  }
});

testCopy("a copy is compared again if its record may be wrong", async (bed) => {
  const doubts = {
    "the clock has stepped back": () => bed.copy("live", { aheadMs: -3_600_000 }),
    "the service may have run on the copy": () => after(":").then(() => bed.copy("last")),
    "the host has booted": () => after("printf other | dd of=disk/stamp bs=1 seek=15 conv=notrunc"),
    "the source may have been on the other host": () => after(REMOUNT),
    "an older version has made a pass": () => after("printf '12 file\\0' > disk/stamp"),
    "0.4.0 has made a pass": () => after("printf 2 | dd of=disk/stamp bs=1 seek=13 conv=notrunc"),
    "an older version was interrupted": () => after("touch disk/stamp.next"),
    "the stamp is cut off": () => after("truncate -s -9 disk/stamp"),
    "somebody has changed the directory": () => after("touch disk/data/stray"),
  };
  const after = (script: string) => bed.copy("live").then(() => bed.sh(script));

  for (const [doubt, arise] of Object.entries(doubts)) {
    bed.sh("echo good > host/data/file");
    await arise();
    bed.sh("echo torn > disk/data/file; touch -r host/data/file disk/data/file");
    await bed.copy("live");
    assert.equal(bed.sh("cd disk/data; ls; cat file"), "file\ngood\n", doubt);
  }
});

testCopy("the last pass fails if a file vanishes", async (bed) => {
  bed.sh("cd host/data; echo > a; echo > b");
  await assert.rejects(bed.copy("last", runAt(bed, { write: "rm host/data/*" })), /has vanished/);
});

testCopy("a subvolume with files is refused", async (bed) => {
  bed.sh("btrfs subvolume create host/data/sub");
  await bed.copy("live");
  bed.sh("echo row > host/data/sub/file");
  await assert.rejects(bed.copy("live"), /data\/sub", because it is a subvolume/);
}, ["btrfs", "ext4"]);

testCopy("a writer beside a tree is found only if its file has a name inside", async (bed) => {
  const check = () => mustBeUnused([`${bed.top}/host/data`], ({ usage }) => usage === "writes");
  using _log = Deno.createSync(`${bed.top}/host/log`);
  bed.sh("touch -a -d @1000 host/data");
  await check();
  assert.equal(bed.sh("stat -c %X host/data"), "1000\n", "the tree has not been walked");

  for (const change of ["ln host/log host/data/log", "rm host/log"]) {
    bed.sh(change);
    await assert.rejects(check(), /writes to/);
  }
});

testCopy("a mount that the kernel repeats below a bind mount is nobody's use", async (bed) => {
  const check = () => mustBeUnused([`${bed.top}/srv/www`], ({ usage }) => usage === "mounts");
  bed.sh(`mkdir srv www host/data/www; mount --make-shared host; mount --bind host/data srv
    mount --bind disk/data srv/www; mountpoint host/data/www`);
  await check();

  bed.sh("mount --bind srv/www www");
  await assert.rejects(check(), /has a bind mount/);
});

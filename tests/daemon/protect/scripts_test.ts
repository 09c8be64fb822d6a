/** The scripts and verbs that inspect and move directories, on real ext4 in a mount namespace. */
import assert from "node:assert/strict";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { type CopyPass, parseDataResult } from "../../../mod/base/shell/data_verbs.ts";
import { workerEnvironment } from "../../../mod/host/linux/data/worker_command.ts";
import type { Asking } from "../../../mod/operations/calls.ts";
import type { Cluster } from "../../../mod/operations/operation.ts";
import {
  inspectDirectory,
  measure,
  measureTrees,
  resolveDirectories,
} from "../../../mod/operations/protect/directories.ts";
import type { HostCommand } from "../../../mod/operations/protect/host_calls.ts";
import type { Plan } from "../../../mod/operations/protect/plan.ts";
import { outcomeOf } from "../../../mod/operations/protect/plan_text.ts";
import { recipeFor } from "../../../mod/operations/protect/recipes.ts";
import { TRY_AGAIN } from "../../../mod/operations/protect/task.ts";
import { type Ran, ran, until } from "../../../scripts/lab/shell.ts";
import { asScript } from "./as_script.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const missing = Deno.uid() === 0
  ? programsMissing("mkfs.ext4", "setfacl", "setfattr", "python3", "busybox", "systemctl")
  : "not root";

const DATA = "/mnt/host/my site";
const DISK = "/mnt/disk";
const COPY = `${DISK}/site`;
/** Two small file systems. The namespace and its loop devices go when the input is closed. */
const HOST = `mount -t tmpfs -o mode=755 tmpfs /mnt; cd /mnt
for each in host disk; do
  truncate -s 32M $each.img; mkfs.ext4 -q $each.img; mkdir $each; mount -o loop $each.img $each
done
mkdir "${DATA}"; echo ready; exec cat`;

const FILL = `cd "${DATA}"; mkdir -m 2750 sub; echo one > 'a file'; ln 'a file' sub/same
ln -s '../a file' sub/link; ln -s /nowhere broken; mkfifo pipe; echo x > '-n
line'
truncate -s 40M sparse; echo end >> sparse; chown 12345:54321 'a file' sub; chmod 4711 'a file'
setfacl -m u:777:r,d:g:888:rx sub; setfattr -n user.colour -v red 'a file'
setfattr -n trusted.mark -v 1 .`;

/** Everything that a copy must keep. */
const PICTURE = `cd "$1"; find . -printf '%p %y %m %U:%G %n %l %T@\\n' | sort
find . -type f -size -2M -exec sha256sum {} + | sort
find . -print0 | sort -z | xargs -0 getfattr -hdm- -e hex`;

const LIST_USERS = asScript({ verb: "list-users", request: { paths: [DATA], scope: {} } }).script;
const USE_STAGED = asScript({ verb: "use-staged", request: { paths: [DATA] } }).script;
const DROP_STAGED = asScript({ verb: "drop-staged", request: { paths: [DATA] } }).script;

function copy(verb: "copy-to-disk" | "stage-from-disk", pass: CopyPass, path = DATA): string {
  const request = { root: DISK, directories: [{ path, place: "site" }], pass };
  return asScript({ verb, request }).script;
}

function rename(verb: "set-aside" | "put-back", kept = `${DATA}.old`): string {
  return asScript({ verb, request: { originals: [{ path: DATA, kept }] } }).script;
}

class Host {
  readonly #pid: number;

  constructor(pid: number) {
    this.#pid = pid;
  }

  /** As under the daemon, what a script leaves in the background ends with it. */
  run(script: string, ...args: readonly string[]): Promise<Ran> {
    const group = 'setsid sh -euc "$@" & wait $!; code=$?; kill -KILL -$! 2> /dev/null; exit $code';
    return ran([
      "env",
      `PENTAD_DATA_WORKER=${workerEnvironment().PENTAD_DATA_WORKER}`,
      "nsenter",
      "-m",
      "-t",
      String(this.#pid),
      "sh",
      "-c",
      group,
      "sh",
      script,
      "sh",
      ...args,
    ]);
  }

  async must(script: string, ...args: readonly string[]): Promise<string> {
    const { code, out, err } = await this.run(script, ...args);
    assert.equal(code, 0, err);
    return out;
  }

  toDisk(when: CopyPass): Promise<Ran> {
    return this.run(copy("copy-to-disk", when));
  }

  /** Waits until the data is so old that a copy trusts its times. */
  async settle(): Promise<void> {
    const recent = `find "${DATA}" -newerct '3 seconds ago'`;
    await until("the files have aged", 60, async () => await this.must(recent) === "");
  }

  async answer<Result>(asking: Asking<Result>): Promise<Result> {
    let next = asking.next();
    while (!next.done) {
      const { script, args } = asScript(next.value?.args[0] as HostCommand);
      next = asking.next(await this.run(script, ...args));
    }
    return next.value;
  }
}

function test(name: string, body: (host: Host) => Promise<void>): void {
  Deno.test({ name, ignore: isSkipped(name, missing) }, async () => {
    const args = ["--mount", "--propagation", "private", "sh", "-euc", HOST];
    const holder = new Deno.Command("unshare", { args, stdin: "piped", stdout: "piped" }).spawn();
    const reader = holder.stdout.getReader();
    try {
      assert.ok((await reader.read()).value, "the file systems are mounted");
      await body(new Host(holder.pid));
    } finally {
      await holder.stdin.close();
      await reader.cancel();
      await holder.status;
    }
  });
}

test("files reach the disk and come back with all their attributes", async (host) => {
  await host.must(FILL);
  assert.equal((await host.toDisk("live")).code, 0);
  await host.must(
    `cd "${DATA}"; echo two >> 'a file'; rm broken pipe; mkdir pipe; echo new > pipe/new`,
  );
  const original = await host.must(PICTURE, DATA);
  for (const _ of ["once", "again"]) await host.must(rename("set-aside"));
  await host.must(copy("copy-to-disk", "last", `${DATA}.old`));
  assert.equal(await host.must(PICTURE, COPY), original);
  assert.equal(await host.must(`tail -c 4 ${COPY}/sparse`), "end\n");
  await host.must(`mkdir "${DATA}"; echo stray > "${DATA}/stray"`);
  for (const when of ["live", "last"] as const) {
    await host.must(copy("stage-from-disk", when));
  }
  for (const _ of ["once", "again"]) await host.must(USE_STAGED);
  assert.equal(await host.must(PICTURE, DATA), original);
  assert.equal(await host.must(PICTURE, `${DATA}.old`), original);
  assert.equal(await host.must(`cat "${DATA}.set-aside/stray"`), "stray\n");
});

test("the last copy finds changes that keep a file's size and time", async (host) => {
  // The mapping is written before the first copy, so its page is dirty already.
  const mapped = `import mmap, os, subprocess, sys
with open("${DATA}/mapped", "r+b") as file, mmap.mmap(file.fileno(), 0) as page:
    page[:3] = b"mid"
    subprocess.run(["sh", "-euc", sys.argv[1]], check=True)
    page[:3] = b"new"`;
  await host.must(`cd "${DATA}"; echo old > mapped; echo old > dated; touch -d @1000 dated`);
  await host.must('python3 -c "$1" "$2"', mapped, copy("copy-to-disk", "live"));
  await host.must(`cd "${DATA}"; echo new > dated; touch -d @1000 dated`);
  assert.equal((await host.toDisk("last")).code, 0);
  assert.equal(await host.must(`cat ${COPY}/mapped ${COPY}/dated`), "new\nnew\n");
});

test("the last copy finds directories that have changed places", async (host) => {
  await host.must(`cd "${DATA}"; mkdir live next; echo old > live/page; echo new > next/page
    touch -d @1000 */page`);
  await host.settle();
  await host.toDisk("live");
  await host.must(`cd "${DATA}"; mv live old; mv next live`);
  assert.equal((await host.toDisk("last")).code, 0);
  assert.equal(await host.must(`cat ${COPY}/live/page ${COPY}/old/page`), "new\nold\n");
});

test("no file of an interrupted copy is trusted", async (host) => {
  await host.must(`echo good > "${DATA}/file"`);
  await host.settle();
  await host.toDisk("live");
  await host.must(`cd ${DISK}; echo torn > site/file; touch -r "${DATA}/file" site/file
    mv .copied/1 .copied/1.next`);
  assert.equal((await host.toDisk("last")).code, 0);
  assert.equal(await host.must(`cat ${COPY}/file`), "good\n");
});

test("a copy fails without room, next to a writer, and without the disk", async (host) => {
  await host.must(`head -c 8M /dev/urandom > "${DATA}/large"`);
  const original = await host.must(PICTURE, DATA);
  const writing = await host.run(
    `exec 7>> "${DATA}/large"; ${copy("copy-to-disk", "last")}`,
  );
  assert.match(writing.err, /\(process \d+.*\) writes to \/mnt\/host\/my site/);
  await host.must(`fallocate -l 20M ${DISK}/ballast`);
  const full = await host.toDisk("live");
  assert.deepEqual([full.code, /No space left/.test(full.err)], [1, true], full.err);
  await host.must(`mv ${DISK}/ballast ${COPY}/`);
  const back = await host.run(copy("stage-from-disk", "live"));
  assert.match(back.err, /my site needs [\d.]+ MiB in \/mnt\/host/);
  await host.must(`umount --lazy ${DISK}`);
  assert.equal((await host.toDisk("live")).code, TRY_AGAIN);
  assert.equal(await host.must(`ls -A ${DISK}`), "");
  assert.equal(await host.must(PICTURE, DATA), original);
});

test("an original is put back, whether or not it was set aside", async (host) => {
  await host.must(`echo mine > "${DATA}/file"`);
  await host.must(rename("put-back"));
  await host.must(rename("set-aside"));
  await host.must(`mkdir "${DATA}"; mount --bind ${DISK} "${DATA}"`);
  assert.equal((await host.run(rename("put-back"))).code, TRY_AGAIN);
  await host.must(`umount "${DATA}"`);
  for (const _ of ["once", "again"]) await host.must(rename("put-back"));
  assert.equal(await host.must(`cd /mnt/host; ls; cat */file`), "lost+found\nmy site\nmine\n");
});

test("directories are resolved, measured, and refused if they cannot move", async (host) => {
  await host.must(`${FILL}; ln -s "${DATA}" /mnt/link; ln -s / /mnt/root; mkdir '/mnt/50%'`);
  const resolved = (...paths: string[]) =>
    host.answer(resolveDirectories(paths.map((path) => ({ path, role: "data" }))));
  const directories = await resolved("/mnt/link/sub", "/mnt/link/", DATA);
  assert.deepEqual(directories, [{ path: DATA, role: "data" }]);
  const refusals = [
    ["/", /each host needs its own/],
    ["/mnt/root", /"\/" cannot move/],
    ["/etc", /its own \/etc\//],
    ["/var/lib", /its own \/var\/lib\//],
    ["/mnt/50%", /cannot be a mount point/],
    [`${DATA}/a file`, /not a directory/],
    ["/mnt/none", /not a directory/],
  ] as const;
  for (const [path, why] of refusals) {
    await assert.rejects(
      resolved(path),
      (error) => error instanceof ProblemError && why.test(error.problem.why),
      path,
    );
  }
  const service = {
    name: "site",
    resource: "",
    units: [],
    packages: [],
    users: [],
    directories,
    details: null,
  };
  const { disk, owners } = await host.answer(measure(service, undefined));
  assert.deepEqual([disk?.files, disk?.size], [9, 1024 ** 3]);
  assert.deepEqual(owners.toSorted(), ["group 0", "group 54321", "user 0", "user 12345"]);
  await host.must(`mount -t tmpfs tmpfs "${DATA}/sub"; mkdir "${DATA}.before-pentad"`);
  const found = async (path: string) =>
    (await host.answer(inspectDirectory({ path, role: "data" }))).lacks.map(({ what }) => what);
  assert.deepEqual(await found(DATA), [
    `${DATA}.before-pentad is left from an earlier time`,
    `another file system is mounted at ${DATA}/sub, inside ${DATA}`,
  ]);
  assert.deepEqual(await found(DISK), [
    `${DISK} is a mount point, but not of a local volume with data in /etc/fstab`,
  ]);
  assert.deepEqual(await found("/mnt/link"), ["/mnt/link is a file, or leads through a link"]);
});

/**
 * Defines `start NAME SCRIPT`, which runs the script in a mount namespace of its own. There, `hold`
 * becomes a process of that name, and `contain` does so with /mnt/root as its root.
 */
const START = `cd /mnt; mkdir -p inside root/data; mkfifo ready; export DATA="${DATA}"
cp /bin/busybox root/sh
start() {
  unshare --mount --propagation slave sh -euc 'idle="printf $0 >/proc/self/comm; echo >&8; read _ <&9"
    hold() { eval "$idle"; }
    contain() { mkdir -p root/proc; mount -t proc none root/proc; exec chroot root /sh -c "$idle"; }
    eval "$1"' "$@" 8> ready 9<> never > /dev/null &
  read _ < ready
}
mkfifo never; mkdir -p "$DATA/sub"; echo old > "$DATA/file"`;

const MAP = `import ctypes, os
file = os.open("${DATA}/file", os.O_RDWR)
ctypes.CDLL(None).mmap(None, 4, 3, 1, file, 0)
os.close(file)
open("/proc/self/comm", "w").write("mapper")
os.write(8, b"\\n"); os.read(9, 1)`;

test("other users are found by device and inode, in every mount namespace", async (host) => {
  const scene = `${START}
    start writer 'mount --bind "$DATA" inside; exec 3>> inside/file; umount --lazy inside; hold'
    start worker 'cd "$DATA/sub"; hold'
    start reader 'exec 3< "$DATA/file"; hold'
    start mapper 'exec python3 -c "$2"' "$1"
    start idle 'mount --bind "$DATA/sub" root/data; contain'
    start manager 'mount --bind host root/data; contain'
    start backup 'mount --bind -o ro host root/data; contain'
    start sandbox 'mount --bind "$DATA" "$DATA"; hold'
    start namesake 'mount -t tmpfs none "$DATA"; cd "$DATA"; exec 3> file; hold'
    mount --make-shared host
    start follower 'mount --bind host root/data; contain'
    ${LIST_USERS}`;
  const users = parseDataResult<"list-users">(await host.must(scene, MAP));
  assert.deepEqual(users.map(({ name, usage }) => `${name.split(" ")[0]} ${usage}`).toSorted(), [
    "backup views",
    "idle mounts",
    "manager mounts-parent",
    "mapper writes",
    "reader reads",
    "worker works",
    "writer writes",
  ]);
});

test("a directory with other writers is not set aside", async (host) => {
  const scene = `${START}
    start container 'mount --bind "$DATA" inside; exec 3>> inside/db; hold'
    start uploader 'cd "$DATA"; hold'
    ${rename("set-aside")}`;
  const { code, err } = await host.run(scene);
  assert.equal(code, 1);
  assert.match(
    err,
    /^container .* has a bind mount of .*; container .* writes to .*; uploader .* works in/,
  );
  assert.equal(await host.must("ls /mnt/host"), "lost+found\nmy site\n");
});

test("the administrator's shell, the command itself and a sandbox are in nobody's way", async (host) => {
  const scene = `${START}
    mount --make-shared host; mkfifo go
    start sandbox 'mount --bind "$DATA" "$DATA"; echo >&8; read _ < go; echo new > "$DATA/late"; echo >&8'
    start command 'cd "$DATA"; sh -c "echo >&8; read _ <&9" pentad protect | cat'
    start terminal '{ echo "cd \\"$DATA\\"; echo > /mnt/ready"; read _ <&9; } |
      python3 -c "import pty; pty.spawn([\\"sh\\", \\"-i\\"])"'
    ${LIST_USERS}
    ${rename("set-aside")}
    mkdir "$DATA"; mount --bind disk "$DATA"; { echo > go; read _; } < ready`;
  const users = parseDataResult<"list-users">(await host.must(scene));
  assert.deepEqual(users.map(({ usage }) => usage), ["visits"]);
  assert.equal(await host.must(`cat ${DISK}/late`), "new\n");
});

test("a large file that keeps changing needs its room once, and counts for the pause", async (host) => {
  await host.must(`cd ${DISK}; mkdir -p site/db; head -c 16M /dev/urandom > site/db/app.db`);
  const changes = [
    ":",
    "echo row >> db/app.db",
    "mv db moved",
    // This name is not UTF-8.
    String.raw`mv moved "$(printf 'caf\351')"`,
    "echo row | tee -a caf*/app.db",
    `touch "${DATA}.pentad-copy/stamp.next"`,
  ];
  for (const change of changes) {
    await host.must(`cd ${COPY}; ${change}`);
    await host.must(copy("stage-from-disk", "live"));
    await host.must(`diff -r ${COPY} "${DATA}.pentad-copy/files"`);
  }
  await host.must(`head -c 1M /dev/urandom > ${COPY}/old; touch -d yesterday ${COPY}/old`);
  const { sums } = await host.answer(measureTrees([{ path: COPY }]));
  assert.equal(Math.round(sums.busyBytes / 1024 ** 2), 16);
  assert.ok(Number.isInteger(sums.copyMs));
  const pause = (copyMs: number) =>
    outcomeOf({ ...DATABASE, disk: { ...sums, size: 0, copyMs } }, [], null).pause_s;
  assert.equal(pause(100_000) - pause(0), 100);
});

test("a plan names the files whose copies are not immutable or append-only", async (host) => {
  const trees = [{ path: COPY }, { path: `${DISK}/absent` }];
  await host.must(`mkdir -p ${COPY}/logs; cd ${COPY}; touch "a key" logs/audit plain`);
  assert.deepEqual((await host.answer(measureTrees(trees))).notes, []);

  await host.must(`cd ${COPY}; chattr +i "a key"; chattr +a logs logs/audit; chattr +A plain`);
  const { notes, sums } = await host.answer(measureTrees(trees));
  assert.equal(sums.files, 5);
  assert.deepEqual(notes, [
    `"${COPY}/a key" and 2 other files will no longer be immutable or append-only; ` +
    "set that again afterwards, with chattr",
  ]);
});

const DATABASE: Plan = {
  recipe: "mariadb",
  request: { service: "mariadb", data: [], config: [] },
  service: {
    name: "shop",
    resource: "ocf:shop",
    units: [],
    packages: [],
    users: [],
    directories: [],
    details: {
      unit: "mariadb",
      config: "/mnt/etc",
      owner: "root",
      user: "root",
      data: DATA,
      pid_file: "/mnt/pid",
      stamp: "now",
    },
  },
  address: null,
  source: "a",
  standby: "b",
  hosts: {},
  disk: null,
};

test("a standby's copy on a volume of its own leaves it only if there is room", async (host) => {
  await host.must(`mount --bind /bin/true /usr/bin/systemctl; mkdir /mnt/etc
    mount -t tmpfs none "${DATA}"; cd "${DATA}"; mkdir mysql shop; fallocate -l 40M shop/orders.ibd`);
  const notes: string[] = [];
  const cluster = { note: (line: string) => void notes.push(line) } as unknown as Cluster;
  const retire = () =>
    host.answer(recipeFor("mariadb").unprotect(DATABASE).at(-1)?.run(cluster) as Asking<unknown>);
  await retire();
  assert.match(notes.splice(0).join(), /copy stays in .* needs 4[\d.]+ MiB in \/mnt\/host,/);
  assert.equal(await host.must("cd /mnt/host; ls -d my*/*"), "my site/mysql\nmy site/shop\n");
  await host.must(`truncate -s 1M "${DATA}/shop/orders.ibd"`);
  for (const _ of ["once", "again"]) await retire();
  assert.deepEqual(notes, []);
  assert.equal(
    await host.must("cd /mnt/host; ls -d my*/*"),
    "my site.unprotected.now/mysql\nmy site.unprotected.now/shop\n",
  );
});

const [KEPT, STAGED] = [`${DATA}.before-pentad`, `${DATA}.pentad-copy/files`];
/** The namespace gets an /etc of its own, and no systemd. */
const VOLUME = `cd /mnt; mkdir upper work; mount -t tmpfs tmpfs /run
mount -t overlay -o lowerdir=/etc,upperdir=upper,workdir=work overlay /etc
truncate -s 8M own.img; mkfs.ext4 -q own.img
printf '%s\\n' '# mine' '/mnt/own.img\t/mnt/host/my\\040site/ ext4 loop,nofail 0 2' > /etc/fstab
mount -a; echo old > "${DATA}/file"`;

async function expectVolumeAt(host: Host, path: string): Promise<void> {
  const script = "findmnt -sno TARGET | sed 's,/$,,'; findmnt -lno TARGET | grep 'my site'";
  assert.equal((await host.must(script)).trim(), `${path}\n${path}`);
}

test("a volume is set aside and put back, also after an interruption", async (host) => {
  await host.must(VOLUME);
  assert.deepEqual((await host.answer(inspectDirectory({ path: DATA, role: "data" }))).lacks, []);
  const steps = [
    'mkdir "$2"',
    'mount --bind "$1" "$2"',
    "sed -i 's,site/*,site.before-pentad,' /etc/fstab",
  ];
  for (const done of [1, 2, 3]) {
    for (const isFinished of [true, false]) {
      await host.must(steps.slice(0, done).join("\n"), DATA, KEPT);
      if (isFinished) {
        await host.must(rename("set-aside", KEPT));
        await expectVolumeAt(host, KEPT);
      }
      await host.must(rename("put-back", KEPT));
      await expectVolumeAt(host, DATA);
    }
  }
  assert.match(await host.must(`cat "${DATA}/file" /etc/fstab`), /^old\n# mine\n/);
});

test("a volume that a boot has not mounted is not taken for an empty directory", async (host) => {
  await host.must(VOLUME);
  assert.equal((await host.toDisk("live")).code, 0);
  await host.must(`umount "${DATA}"`);
  assert.equal((await host.toDisk("last")).code, TRY_AGAIN);
  await host.must(`grep old ${COPY}/file`);
});

test("the data returns to its volume only if that has been emptied", async (host) => {
  await host.must(`${VOLUME}; mkdir ${COPY}; echo new > ${COPY}/file`);
  await host.must(rename("set-aside", KEPT));
  for (const place of [KEPT, STAGED]) {
    await host.must(copy("stage-from-disk", "live"));
    await expectVolumeAt(host, place);
    await host.must(DROP_STAGED);
    await expectVolumeAt(host, KEPT);
    if (place === KEPT) await host.must(`rm "${KEPT}/file"`);
  }
  await host.must(copy("stage-from-disk", "last"));
  await host.must(USE_STAGED);
  await expectVolumeAt(host, DATA);
  await host.must(`grep new "${DATA}/file"`);
});

test("an unprotect that 0.3.0 has begun ends with the last copy, whichever version made that", async (host) => {
  const former = `${DATA}.from-pentad`;
  const stage = `mkdir "${former}"; echo former > "${former}/file"; touch "${former}.stamp"`;
  await host.must(`${stage}; ${USE_STAGED}`);
  assert.equal(await host.must("cd /mnt/host; ls; cat */file"), "lost+found\nmy site\nformer\n");

  await host.must(`${stage}; mkdir ${COPY}; echo last > ${COPY}/file`);
  await host.must(`${copy("stage-from-disk", "last")}; ${USE_STAGED}; ${USE_STAGED}`);
  assert.equal(await host.must(`cat "${DATA}/file" "${former}.old/file"`), "last\nformer\n");
});

test("a directory may become a link in the middle of a pass, and a directory again", async (host) => {
  await host.must(`cd "${DATA}"; mkdir current; echo one > current/page`);
  await host.must(copy("copy-to-disk", "live"));
  // The deployment comes after the changed files have been listed.
  const sync = `#!/bin/sh
    [ -e ${DISK}/.copied/1 ] || (cd "${DATA}"; [ -L current ] || { mv current v1; ln -s v1 current; })
    PATH=\${PATH#*:} exec sync "$@"`;
  await host.must(`echo "$1" | install -D /dev/stdin /mnt/bin/sync`, sync);

  await host.must(
    `echo two > "${DATA}/current/page"; PATH=/mnt/bin:$PATH; ${copy("copy-to-disk", "live")}`,
  );
  assert.equal(await host.must(PICTURE, COPY), await host.must(PICTURE, DATA));
  await host.must(`(cd "${DATA}"; rm current; cp -r v1 current); ${copy("copy-to-disk", "last")}`);
  assert.equal(await host.must(PICTURE, COPY), await host.must(PICTURE, DATA));
});

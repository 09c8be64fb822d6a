/** Abandons a stand-in for a DRBD device, as the first process of its own namespaces. @module */
import assert from "node:assert/strict";
import { abandonDisk } from "../../../mod/host/linux/pause/abandon.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import { must } from "../../../scripts/lab/shell.ts";

assert.equal(Deno.pid, 1, "this program replaces /dev, so only abandon_test.ts may start it");
// A tmpfs stands in for the file system of a pool, two mappings above the disk.
await must(
  "sh",
  "-ec",
  `mount -t tmpfs none /dev; mknod /dev/null c 1 3; mount -t tmpfs none /proc/fs
  mknod /dev/drbd0 b 147 0; mknod /dev/pool b 253 300; mknod /dev/other b 253 44
  mkdir /dev/live; mount -t tmpfs none /dev/live; cp /bin/sh /dev/live; live=$(mountpoint -d /dev/live)
  mount -t tmpfs none /sys/dev/block; cd /sys/dev/block
  mkdir -p 147:0/holders/pool 253:300/holders/live $live/holders
  echo 253:300 > 147:0/holders/pool/dev; echo $live > 253:300/holders/live/dev`,
);

/** Returns a process that has printed a line, and then waits for its input. */
async function start(program: string, ...args: string[]): Promise<Deno.ChildProcess> {
  const child = new Deno.Command(program, { args, stdin: "piped", stdout: "piped" }).spawn();
  await child.stdout.getReader().read();
  return child;
}

/** The flag is O_PATH, which opens a node without its driver. */
function holdNode(path: string): Promise<Deno.ChildProcess> {
  const script = 'sysopen F, $ARGV[0], 010000000 or die; syswrite STDOUT, "\\n"; <STDIN>';
  return start("perl", "-e", script, path);
}

const users = [
  await holdNode("/dev/drbd0"),
  await holdNode("/dev/pool"),
  await start("sh", "-c", "exec 3> /dev/live/file; echo; read _"),
  await start("/dev/live/sh", "-c", "echo; read _"),
];
const bystander = await holdNode("/dev/other");
const statusFiles = users.map(({ pid }) => `/proc/${pid}/status`).join(" ");

// SIGKILL stays pending until the process has been reaped, which also resets its count of threads.
const drbdsetup = `#!/bin/sh
grep -Pzqs 'Threads:\\t1\\n(?s).*ShdPnd:\\t0+\\n' ${statusFiles} && echo alive >> /dev/calls
echo "$*" >> /dev/calls
if [ "$1" = events2 ]; then
  echo "exists device name:other volume:0 minor:10 disk:Diskless"
  echo "exists device name:r0 volume:0 minor:0 disk:$(head -n 1 /dev/states)"
  sed -i '1{$!d}' /dev/states
fi
[ "$1" != "$(cat /dev/failing)" ]
`;
Deno.writeTextFileSync("/dev/drbdsetup", drbdsetup, { mode: 0o755 });
Deno.env.set("PATH", `/dev:${Deno.env.get("PATH")}`);
Deno.mkdirSync("/proc/fs/nfsd");

/**
 * Returns the calls of `drbdsetup`, followed by `refused` if the attempt has failed. The copy shows
 * its `states` in turn, and stays in the last.
 */
async function abandon({ nfsThreads = 0, failing = "", states = ["Diskless"] }): Promise<string> {
  Deno.writeTextFileSync("/dev/states", states.join("\n"));
  Deno.writeTextFileSync("/proc/fs/nfsd/threads", `${nfsThreads}\n`);
  Deno.writeTextFileSync("/dev/failing", failing);
  Deno.writeTextFileSync("/dev/calls", "");
  const result = await abandonDisk(0, runPaths("/dev")).then(() => "", () => "refused");
  return Deno.readTextFileSync("/dev/calls") + result;
}

assert.equal(await abandon({ nfsThreads: 8 }), "refused");
assert.equal(await abandon({}), "detach 0 --force\nevents2 --now\nresume-io 0\n");
for (const user of users) assert.equal((await user.status).signal, "SIGKILL");
await bystander.stdin.close();
assert.ok((await bystander.status).success);
assert.equal(await abandon({ failing: "detach" }), "detach 0 --force\nrefused");
assert.equal(
  await abandon({ states: ["Failed", "Diskless"] }),
  "detach 0 --force\nevents2 --now\nevents2 --now\nresume-io 0\n",
);
assert.match(
  await abandon({ states: ["Failed"] }),
  /^detach 0 --force\n(?:events2 --now\n)+refused$/,
);

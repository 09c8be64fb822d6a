/** Abandons a stand-in for a DRBD device, as the first process of its own namespaces. @module */
import assert from "node:assert/strict";
import { abandonDisk } from "../../../mod/host/linux/pause/abandon.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import { must } from "../../../scripts/lab/shell.ts";

assert.equal(Deno.pid, 1, "this program replaces /dev, so only abandon_test.ts may start it");
await must(
  "sh",
  "-ec",
  "mount -t tmpfs none /dev; mknod /dev/null c 1 3; mount -t tmpfs none /proc/fs",
);

const args = ["-c", "exec 3> /dev/drbd0; echo; exec sleep 1000"];
const user = new Deno.Command("sh", { args, stdout: "piped" }).spawn();
await user.stdout.getReader().read();

// SIGKILL stays pending until the process has been reaped, which also resets its count of threads.
const drbdsetup = `#!/bin/sh
grep -Pzqs 'Threads:\\t1\\n(?s).*ShdPnd:\\t0+\\n' /proc/${user.pid}/status && echo alive >> /dev/calls
echo "$*" >> /dev/calls
[ "$1" != "$(cat /dev/failing)" ]
`;
Deno.writeTextFileSync("/dev/drbdsetup", drbdsetup, { mode: 0o755 });
Deno.env.set("PATH", `/dev:${Deno.env.get("PATH")}`);
Deno.mkdirSync("/proc/fs/nfsd");

/** Returns the calls of `drbdsetup`, followed by `refused` if the attempt has failed. */
async function abandon({ nfsThreads = 0, failing = "" }): Promise<string> {
  Deno.writeTextFileSync("/proc/fs/nfsd/threads", `${nfsThreads}\n`);
  Deno.writeTextFileSync("/dev/failing", failing);
  Deno.writeTextFileSync("/dev/calls", "");
  const result = await abandonDisk(0, runPaths("/dev")).then(() => "", () => "refused");
  return Deno.readTextFileSync("/dev/calls") + result;
}

assert.equal(await abandon({ nfsThreads: 8 }), "refused");
assert.equal(await abandon({}), "detach 0 --force\nresume-io 0\n");
assert.equal((await user.status).signal, "SIGKILL");
assert.equal(await abandon({ failing: "detach" }), "detach 0 --force\nrefused");

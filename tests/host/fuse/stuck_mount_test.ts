/** A daemon is dead but does not exit, and programs are blocked on its mount. */
import assert from "node:assert/strict";
import { MNT_DETACH, unmount } from "../../../mod/host/ffi/fuse_device.ts";
import { mountAt, readMounts } from "../../../mod/host/linux/fuse/mountinfo.ts";
import { isUndead, readStat } from "../../../mod/host/linux/process/proc.ts";
import { endStuckMount } from "../../../mod/host/linux/fuse/abort_mount.ts";
import { whyNoFuse } from "../fuse_world.ts";
import { isSkipped } from "../../support/skip.ts";

/**
 * Mounts, waits for the end of its input, and then terminates only its main thread:
 * asm/unistd_64.h, __NR_exit.
 */
function undead(target: string): string {
  return `
import { LinuxFusePort } from ${
    JSON.stringify(new URL("../../../mod/host/linux/fuse/port.ts", import.meta.url))
  };
const handlers = { onRequest() {}, onRest() {}, onClosed() {} };
const options = { target: ${JSON.stringify(target)}, source: "pentad" };
new LinuxFusePort({ device: "/dev/fuse" }).mount(options, handlers, (result) => {
  if ("failure" in result) throw new Error(result.detail);
  console.log("mounted");
  Deno.stdin.readSync(new Uint8Array(1));
  const exit = { parameters: ["i64", "i64"], result: "i64" };
  Deno.dlopen("libc.so.6", { syscall: exit }).symbols.syscall(60n, 0n);
});
`;
}

Deno.test({
  name: "the mount of a killed daemon that does not exit is aborted",
  ignore: isSkipped("a mount that hangs", whyNoFuse()),
  async fn() {
    const target = Deno.makeTempDirSync({ prefix: "pentad-stuck-" });
    const code = `${target}.ts`;
    Deno.writeTextFileSync(code, undead(target));
    const child = new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "-A",
        "--quiet",
        "--no-check",
        "--config",
        new URL("../../../deno.json", import.meta.url).pathname,
        code,
      ],
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    const daemon = { pid: child.pid, start: readStat(child.pid)?.start ?? 0 };
    try {
      const reader = child.stdout.getReader();
      await reader.read();
      assert.equal(await endStuckMount({ daemon, target }), false, "it lives");
      await child.stdin.close();
      while (await isUndead(daemon) !== true) await new Promise((done) => setTimeout(done, 1));
      assert.equal(mountAt(readMounts(), target)?.type, "fuse.pentad");
      assert.equal(await endStuckMount({ daemon, target: `${target}/` }), true);
      // The mount is dead, or gone if it was unused: either way, nothing is blocked on it.
      await Deno.stat(target).catch((error) => assert.match(String(error), /not connected/));
      await reader.cancel();
    } finally {
      child.kill("SIGKILL");
      await child.status;
      await unmount(target, MNT_DETACH);
      Deno.removeSync(target);
      Deno.removeSync(code);
    }
  },
});
